// SteadyWriter: the writes of an experiment on one node. Each overwrites the node's own file, or
// replaces it as Proxmox does. For the fault add-files, it makes new files instead.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>

#include "sim/workload/file_callers.h"

namespace sim {

class SteadyWriter {
  public:
    explicit SteadyWriter(std::uint32_t node)
        : node_(node), first_ticket_(kTickets * (node + 1) + kTickets / 2) {}

    void set_bytes(std::uint32_t bytes) { bytes_ = bytes; }
    // One more write, whether earlier ones have their reply or not.
    void submit() { ++queued_; }
    // The same for a replace.
    void submit_replace(Instant now) { ready_.push_back({++replaces_, now}); }
    // From now on, a new write whenever fewer are under way.
    void keep_in_flight(std::uint32_t writes) { wanted_ = writes; }
    // Creates and writes so many files, one after the other.
    void add_files(std::uint32_t files, std::uint32_t bytes) {
        adding_ = 2 * files;
        bytes_ = bytes;
    }
    // The node's cfsd has restarted: writes in progress are gone.
    void start() {
        queued_ = in_flight_ = adding_ = 0;
        ready_.clear();
        waiting_.clear();
    }

    [[nodiscard]] std::optional<Instant> due() const;
    // The next write, if one is due. `tree` is the state at `place`. The first creates the file.
    // `defers`: see may_defer().
    [[nodiscard]] std::optional<FileCallers::Act> act(Instant now, const cfs::TreeView& tree,
                                                      const FilePlace& place, bool defers);
    // Replies to other callers are ignored.
    void answered(Instant now, const cfs::Answer& answer);

  private:
    struct Replace {
        enum class Step : std::uint8_t { kPut, kCreate, kWrite, kRename };
        std::uint64_t number = 0;
        Instant began{};
        Step step = Step::kPut;  // the next one, or that which is under way
    };

    [[nodiscard]] FileCallers::Act next_step(const cfs::TreeView& tree, const FilePlace& place,
                                             bool defers);

    std::uint32_t node_;
    std::uint64_t first_ticket_;  // above those of FileCallers
    std::uint64_t writes_ = 0;
    std::uint32_t bytes_ = 0;
    std::uint32_t queued_ = 0;
    std::uint32_t wanted_ = 0;
    std::uint32_t adding_ = 0;  // requests that are left, two for each file
    std::uint32_t in_flight_ = 0;
    Instant retry_at_{};  // of a flood, after a refusal
    std::uint64_t replaces_ = 0;
    std::deque<Replace> ready_;
    std::map<std::uint64_t, Replace> waiting_;  // by ticket
};

}  // namespace sim
