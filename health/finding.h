// Finding: a cause, the nodes that it concerns, the evidence, and the commands that end it.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "health/catalogue.h"
#include "health/event.h"
#include "health/report.h"

namespace health {

// Evidence that is no event. The cause defines the fields.
struct Reading {
    NodeId node = kNoNode;
    std::int64_t value = 0;
    std::int64_t limit = 0;
    std::string text{};
};

// A shell command for root.
struct Step {
    NodeId node = kNoNode;
    std::string command;
    std::string host{};  // instead of `node`: a machine that is no node
};

struct Finding {
    Cause cause{};
    Nodes nodes{};
    Nodes others{};
    std::vector<Event> evidence{};
    std::string variant{};  // of the cause; with kReadOnly, cfsd's read-only reason
    std::string detail{};   // what the sentence names besides nodes, such as a network
    std::vector<Reading> readings{};
    std::vector<Step> remedy{};            // in order; empty if no command can help
    std::vector<Step> otherwise{};         // a second choice
    Severity severity = Severity::kMinor;  // on this node; assess() sets it
    bool past = false;  // it is over, and is listed for a while so that monitoring sees it
    Report report{};    // if a daemon has reported it: its words, as patterns
    std::vector<std::string> notes{};  // follow the row's advice
    bool swapped = false;              // the row's remedy has become the second choice
};

// Its row of the catalogue, or the one that was reported. It lives as long as the finding.
[[nodiscard]] Problem problem_of(const Finding& finding);

// A problem that a daemon has found on its own node.
struct Raised {
    Cause cause{};
    std::string variant{};
    std::string detail{};
    std::string evidence{};  // a sentence
};
[[nodiscard]] Report report_of(const Raised& raised);
[[nodiscard]] Finding finding_of(NodeId node, const Report& report);

// Adds a finding, or merges it into one with the same wording and the same nodes on one side.
void merge(std::vector<Finding>& findings, const Finding& finding);

// What one event shows by itself.
[[nodiscard]] Finding finding_of(const Stamped<Started>& event);
[[nodiscard]] Finding finding_of(const Stamped<Stopped>& event);
[[nodiscard]] Finding finding_of(const Stamped<Paused>& event);
[[nodiscard]] Finding finding_of(const Stamped<Disk>& event);
[[nodiscard]] Finding finding_of(const Stamped<Interface>& event);
[[nodiscard]] Finding finding_of(const Stamped<Withdrawn>& event);
[[nodiscard]] Finding finding_of(const Stamped<Key>& event);
[[nodiscard]] Finding finding_of(const Stamped<DuplicateId>& event);
[[nodiscard]] Finding finding_of(const Stamped<StaleConfig>& event);
[[nodiscard]] Finding finding_of(const Stamped<Firewall>& event);
[[nodiscard]] Finding finding_of(const Stamped<Killed>& event);
[[nodiscard]] Finding finding_of(const Stamped<Offload>& event);
[[nodiscard]] Finding finding_of(const Stamped<Invariant>& event);
// The same for any event; empty if it is of none of those kinds.
[[nodiscard]] std::optional<Finding> shown_by(const Event& event);
// Whether frames still pass in a direction of the path, but many are lost.
[[nodiscard]] bool loses_many(const Path& path);
// The faults that a Path event shows, leaving out the silence of the whole peer.
[[nodiscard]] std::vector<Finding> path_findings(const Stamped<Path>& path);

}  // namespace health
