// StatusValues: the key-value pairs that each node publishes about itself.
//
// Only its owner changes a value. This node keeps its own values, and a copy of those of every
// other member. A copy stays until its owner changes or removes the value, even if the owner
// restarts: Proxmox's pvestatd publishes some values only once.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "cfs/core/status/unsent_keys.h"
#include "cfs/core/tree/types.h"

namespace cfs {

inline constexpr std::size_t kStatusKeyBytesMax = 255;
inline constexpr std::size_t kStatusValueBytesMax = std::size_t{32} * 1024;
// Of one node.
inline constexpr std::size_t kStatusKeysMax = 4096;
inline constexpr std::size_t kStatusBytesMax = std::size_t{8} << 20U;

// Empty data removes the key.
struct ValueUpdate {
    std::string key;
    std::string data;
};

// The values of one node.
class NodeValues {
  public:
    struct Value {
        // Empty: removed. The entry stays for its version: clients cache a value by version, so a
        // key that comes back must not count from 0 again.
        std::string data;
        std::uint64_t version = 0;  // changes since the first value, as seen by this daemon
    };
    using Table = std::map<std::string, Value, std::less<>>;

    // Empty: there is none.
    [[nodiscard]] std::string_view get(std::string_view key) const;
    void put(const std::string& key, std::string_view data);
    void clear();

    [[nodiscard]] const Table& table() const noexcept { return table_; }
    // Without the removed ones.
    [[nodiscard]] std::size_t keys() const noexcept { return keys_; }
    [[nodiscard]] std::size_t bytes() const noexcept { return bytes_; }

  private:
    Table table_;
    std::size_t keys_ = 0;
    std::size_t bytes_ = 0;
};

class StatusValues {
  public:
    // Changes a value of this node. kInvalid: the key; kFileTooBig: the value; kNoSpace: the limits
    // of a node.
    [[nodiscard]] Errno set(const std::string& key, std::string_view data);
    [[nodiscard]] const NodeValues& own() const noexcept { return own_; }

    // The next change for the other members. Removals come first, so that they make room in a copy.
    [[nodiscard]] std::optional<ValueUpdate> take_unsent();
    void resend_all();
    // Whether resend_all() covers every key that was removed since this daemon started.
    [[nodiscard]] bool resends_removals() const noexcept { return resends_removals_; }

    // False: the copy has kStatusKeysMax other keys, and is unchanged.
    bool receive(NodeId owner, const ValueUpdate& update);
    void forget(NodeId owner);
    [[nodiscard]] const std::map<NodeId, NodeValues>& others() const noexcept { return others_; }

  private:
    NodeValues own_;
    std::map<NodeId, NodeValues> others_;
    UnsentKeys changed_;
    UnsentKeys removed_;
    std::set<std::string> sent_;        // the keys of which this daemon has sent a value
    std::set<std::string> tombstones_;  // removed keys, at most kStatusKeysMax
    bool resends_removals_ = true;
};

}  // namespace cfs
