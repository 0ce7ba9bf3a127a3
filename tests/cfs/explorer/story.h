// Story: a cluster after some moves, with what the oracle must know of its past.
#pragma once

#include <array>
#include <optional>
#include <string>
#include <vector>

#include "sim/oracle/files.h"
#include "tests/cfs/explorer/network.h"

namespace cfs::explorer {

// Equal values mean that two stories have reached the same state, apart from names.
struct Fingerprints {
    std::uint64_t ending = 0;  // of all that Story::end() depends on
    std::uint64_t state = 0;   // also of all that further moves depend on
};

class Story {
  public:
    // All nodes run, and have corosync.conf, A and B. A snapshot of each disk was taken before A.
    explicit Story(const Configuration& configuration);

    [[nodiscard]] std::vector<Move> moves() const;
    void play(const Move& move);
    // Only end() may follow.
    [[nodiscard]] Fingerprints take_fingerprints();
    // All nodes boot and meet. Returns the command that has ended a conflict, if there was one.
    std::optional<Move> end();

    // Needs end().
    [[nodiscard]] sim::oracle::Verdict violation() const;
    // A hash of what each node has and has saved.
    [[nodiscard]] std::uint64_t outcome() const;
    // A line for each node.
    [[nodiscard]] std::string nodes_state() const;
    [[nodiscard]] std::string_view broken_invariant() const;

  private:
    void add_connections(std::vector<Move>& moves) const;
    void add_moves_of_ring(NodeSet ring, std::vector<Move>& moves) const;
    void add_moves_of_node(const Machine& machine, std::vector<Move>& moves) const;
    void write(unsigned node, bool interrupted);
    void abandon_writes(unsigned node);
    void run_for_long(unsigned node);
    void lose_disks(const Move& move);
    [[nodiscard]] Disk disk_after(Move::Kind kind, const Machine& machine) const;
    [[nodiscard]] FileSet acknowledged() const;
    [[nodiscard]] FileSet destroyed() const;
    [[nodiscard]] sim::oracle::Meeting meeting() const;

    Network network_;
    std::vector<Disk> snapshots_;
    unsigned writes_ = 0;
    bool ran_for_long_ = false;
    // For each node, the files that its disk has had and that no fault has taken from it.
    std::array<FileSet, 3> held_{};
    FileSet taken_ = 0;         // from any disk, by a fault
    bool overridden_ = false;   // by the administrator, or automatically
    bool forked_ = false;       // a node has written while it lacked an earlier write
    bool rolled_back_ = false;  // a disk has lost its backlog, or returned to its snapshot
    bool replaced_ = false;     // a database was emptied or imported
    bool conflict_ = false;     // at the end
    FileSet abandoned_ = 0;     // never acknowledged, so they must beat no other write
};

}  // namespace cfs::explorer
