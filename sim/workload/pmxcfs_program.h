// PmxcfsProgram: a model of pmxcfs, for comparisons. It keeps no files.
//
// A write fails at once without quorum. Otherwise it is one message to the group, and succeeds if
// the node is still quorate when that comes back. It waits for this without a limit. It syncs only
// at a checkpoint of SQLite's log, and answers no request meanwhile.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "sim/workload/ha_agent.h"
#include "sim/workload/program.h"

namespace sim {

class PmxcfsProgram final : public Program {
  public:
    struct Write {
        Instant began{};
        std::optional<Instant> ended{};
        bool done = false;
        std::uint32_t bytes = 0;
        std::uint32_t changes_left = 1;
    };

    PmxcfsProgram(std::uint64_t seed, std::uint32_t node);

    void start(const GroupWhere& at) override;
    void crash(const GroupWhere& at) override;
    void step(const GroupWhere& at, const totem::client::Input& input, Doors& doors) override;
    [[nodiscard]] std::optional<Instant> deadline() const override;
    [[nodiscard]] std::optional<totem::client::Send> compose(const GroupWhere& /*at*/) override {
        return std::nullopt;
    }
    [[nodiscard]] const totem::client::GroupClient* client() const override {
        return client_.get();
    }

    // One more write of the workload. A replace is three changes.
    void submit(Instant now, std::uint32_t bytes, bool replace) {
        queued_.push_back(writes_.size());
        writes_.push_back({.began = now, .bytes = bytes, .changes_left = replace ? 3U : 1U});
    }
    [[nodiscard]] const std::vector<Write>& writes() const noexcept { return writes_; }
    // When each began, and when it ends.
    using Checkpoints = std::vector<std::pair<Instant, Instant>>;
    [[nodiscard]] const Checkpoints& checkpoints() const noexcept { return checkpoints_; }
    [[nodiscard]] HaAgent& ha() noexcept { return ha_; }
    void set_disk_latency(Duration latency) { sync_ = latency; }
    void stall_until(Instant end) { stalled_until_ = end; }

  private:
    // A checkpoint comes after 1000 pages, and a small change writes two or three.
    static constexpr std::uint32_t kChangesPerCheckpoint = 400;
    static constexpr int kSyncsPerCheckpoint = 3;

    void run(Instant now, const totem::client::Input& input, Doors& doors);
    void hear(Instant now, const totem::client::News& news);
    // A ticket is HA's, or else a place in writes_.
    void write(Instant now, std::uint64_t ticket, std::uint32_t bytes, Doors& doors);
    void finish(Instant now, std::uint64_t ticket, bool done);
    void fail_all(Instant now);
    [[nodiscard]] bool writable() const { return quorate_ && client_->joined(); }

    std::unique_ptr<totem::client::GroupClient> client_;
    totem::client::Effects effects_;  // of the last step
    HaAgent ha_;
    bool quorate_ = false;  // as the ring daemon said last
    std::uint32_t changes_;
    Duration sync_{};
    Instant stalled_until_{};
    Instant checkpoint_ends_{};
    Checkpoints checkpoints_;
    std::vector<std::pair<std::uint64_t, bool>> replies_;  // that wait for it: ticket and success
    std::vector<std::uint64_t> queued_;                    // tickets
    std::vector<std::uint64_t> open_;                      // tickets
    std::vector<Write> writes_;
};

}  // namespace sim
