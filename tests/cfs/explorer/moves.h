// The clusters that the explorer searches, the moves that a story is made of, and their wording.
#pragma once

#include <bit>
#include <cstdint>
#include <string>
#include <string_view>

namespace cfs::explorer {

// A set of nodes. Node 1 is the lowest bit.
using NodeSet = std::uint8_t;
// A set of files. Each write creates the next file; file 0 is corosync.conf.
using FileSet = std::uint32_t;

[[nodiscard]] constexpr NodeSet only(unsigned node) {
    return static_cast<NodeSet>(1U << (node - 1));
}
[[nodiscard]] constexpr unsigned lowest(NodeSet nodes) {
    return static_cast<unsigned>(std::countr_zero(nodes)) + 1;
}

struct Configuration {
    enum class Quorum : std::uint8_t {
        kMajority,
        kDevice,   // it has one vote less than the nodes together
        kTwoNode,  // with wait_for_all, which is its default
    };
    unsigned nodes = 3;  // 2 or 3, with one vote each
    Quorum quorum = Quorum::kMajority;
    bool files_follow_quorum = false;
    bool long_absences = false;  // allows Move::Kind::kLongRun, which takes as long as 200 others
    bool abandoned_writes = false;  // allows Move::Kind::kAbandonedWrites; needs 2 nodes

    [[nodiscard]] NodeSet all() const { return static_cast<NodeSet>((1U << nodes) - 1); }
};

struct Move {
    enum class Kind : std::uint8_t {
        kWrite,             // on this node
        kConnect,           // these nodes form a ring, the others are alone, and all are on
        kOverride,          // `pvecm expected` on this ring
        kKeep,              // `pvecm conflict keep` with this node
        kPowerLoss,         // of a node or a whole ring; the nodes stay off until kConnect
        kBacklogLoss,       // the same, and each disk is as before its files last changed
        kInterruptedWrite,  // the ring loses power when only this node has stored its write
        kAbandonedWrites,   // this node is cut off when only the others have applied its writes
        kRollback,          // the node is off, and its disk is as before the story
        kEmpty,             // the node is off, and has no database
        kImport,            // the node is off, and has only its files, as from a config.db
        kLongRun,  // this node's ring goes on until it has forgotten its history; no move follows
    };
    Kind kind{};
    NodeSet nodes = 0;
    NodeSet device = 0;  // of kConnect: the ring that gets the device's vote
};

[[nodiscard]] std::string file_name(unsigned file);
// The set with the file of this name or path. Empty for the root directory.
[[nodiscard]] FileSet file_named(std::string_view name);

[[nodiscard]] std::string nodes_text(NodeSet nodes);
[[nodiscard]] std::string files_text(FileSet files);
[[nodiscard]] std::string text(const Configuration& configuration);
[[nodiscard]] std::string text(const Move& move, const Configuration& configuration);

}  // namespace cfs::explorer
