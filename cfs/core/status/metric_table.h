// MetricTable: the newest sample of each node, guest and storage, for five minutes.
//
// A key belongs to no node: after a guest has migrated, its samples come from the new one.
#pragma once

#include <chrono>
#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "cfs/core/status/unsent_keys.h"
#include "cfs/core/tree/types.h"

namespace cfs {

inline constexpr std::size_t kMetricBytesMax = 4094;
// Of the whole cluster.
inline constexpr std::size_t kMetricKeysMax = 65536;
inline constexpr std::size_t kMetricTableBytesMax = std::size_t{16} << 20U;
inline constexpr std::chrono::seconds kMetricLifetime{300};

// Empty data removes the key.
struct MetricSample {
    std::string key;   // "pve2-node/pve1"
    std::string data;  // columns, separated by colons
    std::chrono::milliseconds age{0};
};

class MetricTable {
  public:
    // A sample taken on this node. kInvalid: it could not be shown as one line KEY:DATA.
    [[nodiscard]] Errno set(totem::Instant now, const MetricSample& sample);
    // Ignored if it is invalid, or older than a sample from another node.
    void receive(totem::Instant now, NodeId sender, const MetricSample& sample);

    [[nodiscard]] std::optional<MetricSample> take_unsent(totem::Instant now);
    // The samples that were taken on this node.
    void resend_all();

    // The samples that were new here since the last call. The host takes them after every step.
    [[nodiscard]] std::vector<MetricSample> take_new() { return std::exchange(new_, {}); }
    // The content of .rrd.
    [[nodiscard]] std::string text(totem::Instant now) const;

  private:
    struct Stored {
        std::string data;
        totem::Instant taken{};
        NodeId sender = totem::kNoNode;  // kNoNode: this node
    };

    [[nodiscard]] Errno put(totem::Instant now, NodeId sender, const MetricSample& sample);
    void expire(totem::Instant now);

    std::map<std::string, Stored> samples_;
    std::size_t bytes_ = 0;  // of keys and data
    totem::Instant next_expiry_{};
    UnsentKeys unsent_;
    std::vector<MetricSample> new_;
};

}  // namespace cfs
