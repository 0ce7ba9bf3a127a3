// KnownVotes: the fewest votes that each node may expect, where those need not be the sum of its
// node list: the file states another number, or an administrator has set votes at run time.
//
// As on corosync, a node starts with its file's number, and then expects all votes that it has seen
// in a ring. Only a command lowers that, or a member that knows of fewer. A reload that no
// administrator has asked for stops at the listed votes. Losing a member lowers nothing, but a
// smaller file may take effect only then: it waits for a member with more votes than it lists.
#pragma once

#include <cstdint>
#include <limits>
#include <map>
#include <optional>
#include <vector>

#include "sim/checkers/configured_votes.h"
#include "sim/trace/checker.h"

namespace sim {

class KnownVotes {
  public:
    explicit KnownVotes(const Options& options);

    void on(const FaultChanged& event);
    void on(const ConfigLoaded& event);
    void on(const QuorumInput& event);
    void on(const QuorumView& event);

    // False in a run with tidy files, or with an option that lowers the expected votes.
    [[nodiscard]] bool in_use() const;
    [[nodiscard]] std::uint32_t least(std::uint32_t node) const;
    // Whether the node may know of fewer votes than the cluster has.
    [[nodiscard]] bool falls_short(std::uint32_t node) const;

  private:
    static constexpr std::uint32_t kAny = std::numeric_limits<std::uint32_t>::max();
    struct Ring {
        std::uint32_t brought = kAny;  // the least of any member
        // A command may be delivered only when the ring breaks, so it counts in the next one too.
        std::uint32_t commanded = kAny;
    };
    struct Node {
        std::optional<RingId> ring;
        std::uint32_t at_start = 0;
        std::uint32_t seen = 0;                    // in this ring
        std::optional<std::uint32_t> set_to{};     // its own votes, until it loads a file
        std::uint32_t most = 0;                    // that it was given, until all are without them
        std::uint32_t expected = 0;                // in its last synchronised view
        std::optional<std::uint32_t> lowers_to{};  // by a smaller file, which is yet to take effect
    };

    void command(std::uint32_t node, std::uint32_t votes);
    void follow_smaller_files(const QuorumView& event);

    Options options_;
    ConfiguredVotes votes_;
    std::vector<Node> nodes_;
    std::map<RingId, Ring> rings_;
    NodeMask asked_to_reload_ = 0;
    bool untidy_;
};

}  // namespace sim
