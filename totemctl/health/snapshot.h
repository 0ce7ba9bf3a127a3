// Snapshot: what the daemons tell at one moment, and the problems that follow from it.
#pragma once

#include <chrono>
#include <cstdint>
#include <future>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "health/health.h"
#include "totemctl/health/files_status.h"

namespace totemctl::health {

// The names of the nodelist, as the file has them.
using NodeNames = std::map<totem::NodeId, std::string>;

struct RingAnswer {
    std::optional<View> view;  // empty: the ring daemon gave none
    std::string error;         // why not; empty if it kept silent
    Keys keys;                 // the records, ring statistics, quorum options and members' versions
};

struct Snapshot {
    RingAnswer ring;
    FilesStatus files;
    std::map<std::uint32_t, FilesStatus> member_files;  // of the others that could be asked
    std::string mount;
    std::string cfsd_socket;
    NodeNames names;
    std::string records_problem;  // why their file cannot be read; empty if it can, or is absent
    // What `config check` says of the line expected_votes. It is no finding, since the cluster
    // works as that line asks, and monitoring is not to turn yellow for it.
    std::string votes_warning;
    ::health::Facts facts;
    ::health::Health health;

    // Null if the present state has no such event.
    [[nodiscard]] const ::health::Stamped<::health::Peer>* peer(totem::NodeId node) const;
    [[nodiscard]] std::vector<const ::health::Stamped<::health::Path>*> paths(
        totem::NodeId node) const;
    // Of `pvecm status`: 0 with quorum, 2 without, and 1 if the ring daemon does not answer.
    [[nodiscard]] int exit_status() const;
};

// The client libraries wait for a frozen daemon without end, so it is asked on another thread.
class SnapshotSource {
  public:
    struct Options {
        std::chrono::seconds ring_timeout{3};
        bool ask_members = true;   // false: the list has only what this node knows by itself
        bool check_starts = true;  // false: no program is run
        // While the daemons run, the results of those programs are used again for this long.
        std::chrono::seconds reuse_start_checks{0};
    };

    SnapshotSource(Sources sources, Options options)
        : sources_(std::move(sources)), options_(options) {}
    explicit SnapshotSource(Sources sources) : sources_(std::move(sources)) {}

    [[nodiscard]] Snapshot take();
    void set_ask_members(bool ask) { options_.ask_members = ask; }

  private:
    [[nodiscard]] RingAnswer ask_ring();
    void ask_members(Snapshot& snapshot) const;
    void check_starts(Snapshot& snapshot);

    Sources sources_;
    Options options_;
    std::future<RingAnswer> pending_;  // valid while the daemon owes an answer
    ::health::HostFacts checked_;      // by the last start checks
    std::chrono::steady_clock::time_point next_check_;
};

}  // namespace totemctl::health
