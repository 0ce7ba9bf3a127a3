// Snapshot: what explain, metrics and status --watch learn from the daemons at one moment.
#pragma once

#include <chrono>
#include <cstdint>
#include <future>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "pvecm/cfsd.h"
#include "pvecm/command.h"
#include "totem/diagnosis/finding.h"
#include "totem/diagnosis/journal.h"

namespace pvecm {

namespace diagnosis = totem::diagnosis;

// The names of the nodelist, as the file has them.
using NodeNames = std::map<totem::NodeId, std::string>;

struct Snapshot {
    std::optional<View> view;  // empty: the ring daemon gave no answer
    bool running = false;      // its process exists
    bool recording = false;    // it keeps records, which corosync and totemd 0.1.0 do not
    // From the daemon, or else from its file.
    diagnosis::Records records;
    std::string records_problem;  // why the file cannot be read; empty if it can, or is absent
    diagnosis::Records present;
    MapKeys ring_statistics;  // stats.srp.*
    NodeNames names;
    diagnosis::Nodes members;
    diagnosis::Nodes missing;
    std::vector<diagnosis::Finding> problems;
    FilesStatus files;

    // Null if the present state has no such event.
    [[nodiscard]] const diagnosis::Event* peer(totem::NodeId node) const;
    [[nodiscard]] std::vector<const diagnosis::Event*> paths(totem::NodeId node) const;
    // Members and missing nodes.
    [[nodiscard]] diagnosis::Nodes nodes() const;
    // That of `pvecm status`.
    [[nodiscard]] int exit_status() const;
};

// The client libraries wait for a frozen daemon without end, so it is asked on another thread.
class SnapshotSource {
  public:
    static constexpr std::chrono::seconds kTimeout{3};

    explicit SnapshotSource(Context& context) : context_(&context) {}

    [[nodiscard]] Snapshot take();

  private:
    Context* context_;
    std::future<Snapshot> pending_;  // valid while the daemon owes an answer
};

// Writes the error if this node has no corosync.conf.
[[nodiscard]] bool require_cluster(Context& context);

}  // namespace pvecm
