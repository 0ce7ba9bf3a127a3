#include "sim/world/true_problems.h"

#include <algorithm>
#include <vector>

#include "sim/model/quorum_rules.h"

namespace sim {

namespace {

using health::Cause;

// The nodes that the entries of one cause must name, and the further ones that they may.
struct TrueEntry {
    Cause cause{};
    NodeMask must = 0;
    NodeMask may = 0;
    bool critical = true;  // on a node that it names
};

void add_true_votes(const SimNode& host, NodeMask self, const Options& options,
                    std::vector<TrueEntry>& entries) {
    const ClusterConfig& config = host.stack()->config();
    const votequorum::Ballot& ballot = host.stack()->votes().ballot();
    const NodeMask missing = config.listed & ~host.configuration()->members;
    const auto expected = ballot.tally().highest_expected;
    const auto configured = ballot.expected_by_file();
    const bool tracks = options.quorum.tracks_votes || options.quorum.downscale_to != 0;
    entries.push_back({Cause::kNoQuorum, ballot.quorate() ? 0 : self});
    entries.push_back(
        {Cause::kOverride, expected < configured && missing != 0 ? self : 0, 0, false});
    const bool raised = configured > config.total() || expected > config.total();
    entries.push_back({Cause::kVotesRaised, raised && !tracks ? self : 0, 0, false});
    // With one vote each and a plain majority, every missing node costs a spare one.
    const bool plain = config.version == 1 && config.same_votes({1, config.listed, {}}) &&
                       expected == count_of(config.listed) && expected == config.total() &&
                       expected == configured &&
                       ballot.tally().total == count_of(config.listed & ~missing) &&
                       !options.quorum.tie_breaker.on();
    entries.push_back({Cause::kLowRedundancy, plain && ballot.quorate() ? missing : 0,
                       ballot.quorate() ? all_nodes(options.nodes) : 0, false});
}

// Another member's cfsd that does not answer may be listed under the likely cause of that.
void add_true_files(const SimNodes& nodes, NodeMask self, NodeMask members,
                    std::vector<TrueEntry>& entries) {
    using cfs::Obstacle;
    NodeMask down = 0;
    NodeMask hung = 0;
    NodeMask starting = 0;
    NodeMask no_quorum = 0;
    NodeMask behind = 0;
    NodeMask read_only = 0;
    for (std::uint32_t index = 0; index < nodes.size(); ++index) {
        const NodeMask node = mask_of(index) & members;
        const cfs::Replica* const replica = nodes[index]->files()->replica();
        if (replica == nullptr || nodes[index]->client(kCfsd).paused()) {
            (replica == nullptr ? down : hung) |= node;
            continue;
        }
        switch (replica->status().obstacle) {
            case Obstacle::kNone:
            case Obstacle::kExchange:
                break;
            case Obstacle::kStarting:
                starting |= node;
                break;
            case Obstacle::kNoQuorum:
                no_quorum |= node;
                break;
            case Obstacle::kBehind:
                behind |= node;
                break;
            default:
                read_only |= node;
        }
    }
    const NodeMask asked = ((down | hung | starting) & self) != 0 ? self : members;
    entries.push_back({Cause::kFilesDown, down & self, down});
    entries.push_back({Cause::kFilesHung, hung & self, hung});
    entries.push_back({Cause::kCatchingUp, behind & asked, hung});
    entries.push_back({Cause::kReadOnly, read_only & asked, starting | no_quorum});
}

std::optional<std::string> compare_entry(const health::Health& list, const TrueEntry& entry,
                                         NodeMask self) {
    const std::string cause{to_string(entry.cause)};
    NodeMask named = 0;
    for (const auto& finding :
         entry.cause == Cause::kLowRedundancy ? list.warnings : list.problems) {
        if (finding.cause != entry.cause || finding.past) {
            continue;
        }
        const NodeMask nodes = mask_of_ids(finding.nodes);
        named |= nodes;
        const bool critical = finding.severity == health::Severity::kCritical;
        if (critical != (entry.critical && (nodes & self) != 0)) {
            return "its list has " + cause + " with the wrong severity";
        }
    }
    if (const NodeMask lacking = entry.must & ~named; lacking != 0) {
        return "its list lacks " + cause + " of " + members_text(lacking);
    }
    if (const NodeMask blamed = named & ~(entry.must | entry.may); blamed != 0) {
        return "its list falsely has " + cause + " of " + members_text(blamed);
    }
    return std::nullopt;
}

}  // namespace

std::optional<std::string> wrong_entry(const health::Health& list, std::uint32_t self,
                                       const SimNodes& nodes, const Options& options) {
    const SimNode& host = *nodes[self];
    const NodeMask own = mask_of(self);
    const bool answers = host.alive() && !host.paused() && host.configuration();
    std::vector<TrueEntry> entries{{Cause::kRingDown, host.alive() ? 0 : own},
                                   {Cause::kRingHung, host.alive() && !answers ? own : 0}};
    if (answers) {
        add_true_votes(host, own, options, entries);
    }
    if (options.files.on) {
        add_true_files(nodes, own, answers ? host.configuration()->members : own, entries);
    }
    for (const TrueEntry& entry : entries) {
        if (auto wrong = compare_entry(list, entry, own)) {
            return wrong;
        }
    }
    return std::nullopt;
}

}  // namespace sim
