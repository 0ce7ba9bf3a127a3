// Quorum, and expected votes that differ from the configured ones.
#include <array>

#include "health/checks.h"
#include "totem/core/text.h"

namespace health {

namespace {

// No missing node is to blame if there is none, or if the device's vote would be enough and another
// member has it. Nor is one while qnetd has not decided: an override removes the device, and so
// would leave its vote to a removed node.
bool lacks_only_device(const Facts& facts) {
    const VoteFacts& votes = facts.votes;
    const NodeFacts* self = facts.find(facts.self);
    if (self == nullptr || self->device == Device::kNone || self->device == Device::kVotes ||
        votes.present + votes.device < votes.needed) {
        return false;
    }
    return facts.absent().empty() || self->device == Device::kWaiting ||
           (device_daemon_is_unneeded(facts) &&
            std::ranges::contains(facts.nodes, Device::kVotes, &NodeFacts::device));
}

// The votes of a device stay expected while it does not vote. Without our pvecm, no command removes
// it, so this node takes on the votes of the missing ones instead.
Step override_step(const Facts& facts) {
    const VoteFacts& votes = facts.votes;
    const NodeFacts* self = facts.find(facts.self);
    if (self == nullptr || self->device == Device::kVotes || votes.present > votes.device) {
        return expect_votes(facts, facts.self, votes.present);
    }
    if (facts.has_pvecm) {
        return {facts.self, "pvecm qdevice remove"};
    }
    const std::int64_t wanted = std::max(votes.expected - votes.device, votes.device + 1);
    return {facts.self,
            totem::text("corosync-quorumtool -v {}", self->votes + wanted - votes.present)};
}

// A member that runs another file may have its votes from there.
void check_node_votes(const Facts& facts, Findings& found) {
    const NodeFacts* self = facts.find(facts.self);
    if (self == nullptr || has(found, Cause::kRivalConfig)) {
        return;
    }
    Findings changed;
    std::int64_t after_reload = facts.votes.present;
    for (const NodeFacts& node : facts.nodes) {
        if (node.unlisted_votes != 0 && node.version == self->version) {
            after_reload -= node.unlisted_votes;
            merge(changed,
                  {.cause = node.unlisted_votes > 0 ? Cause::kVotesRaised : Cause::kVotesChanged,
                   .nodes = {node.id},
                   .variant = "node",
                   .readings = {{node.id, node.votes, node.votes - node.unlisted_votes}}});
        }
    }
    if (!changed.empty() && 2 * after_reload > facts.votes.configured) {
        changed.front().remedy = {{facts.self, "corosync-cfgtool -R"}};
    }
    found.insert(found.end(), changed.begin(), changed.end());
}

Nodes absent_keepers(const Facts& facts) {
    return facts.where([](const NodeFacts& node) { return node.keeper && !node.member; });
}

// A sleeper knows the keeper only if there was one when it went off.
void name_nodes_to_start(const Facts& facts, Finding& finding) {
    const Nodes keepers = absent_keepers(facts);
    finding.variant = contains(facts.sleepers(), facts.self) ? "asleep" : "missing";
    if (!keepers.empty()) {
        finding.variant = "keeper";
        finding.others = keepers;
    }
}

// A wrong expected_votes can be edited in /etc/pve only with quorum.
std::vector<Step> unlock_config(const Facts& facts) {
    const VoteFacts& votes = facts.votes;
    if (votes.configured <= votes.listed) {
        return {};
    }
    return {expect_votes(facts, facts.self, std::max(votes.listed, votes.present))};
}

void check_votes(const Facts& facts, Findings& found) {
    const VoteFacts& votes = facts.votes;
    const Reading reading{facts.self, votes.expected, votes.configured};
    if (votes.listed != 0 && votes.configured > votes.listed) {
        found.push_back({.cause = Cause::kVotesRaised,
                         .nodes = {facts.self},
                         .variant = "configured",
                         .readings = {{facts.self, votes.configured, votes.listed}}});
    }
    const std::size_t known = found.size();
    check_node_votes(facts, found);
    const bool explained = found.size() > known;
    // Members raise a lower number by joining.
    const std::int64_t usual = std::max(votes.configured, votes.listed);
    if (votes.expected < votes.configured && !facts.absent().empty()) {
        // What the keeper wrote while all members slept can give its files the higher version.
        const Nodes keepers = absent_keepers(facts);
        const bool behind =
            !keepers.empty() && std::ranges::includes(facts.sleepers(), facts.members());
        found.push_back({.cause = Cause::kOverride,
                         .nodes = {facts.self},
                         .others = behind ? keepers : facts.absent(),
                         .variant = behind ? "keeper" : "",
                         .readings = {reading}});
    } else if (votes.configured != 0 && votes.expected > usual && !votes.tracking && !explained) {
        const std::int64_t lowest = std::max(usual, votes.present);
        Finding finding{.cause = Cause::kVotesRaised, .nodes = {facts.self}, .readings = {reading}};
        if (lowest < votes.expected) {
            finding.remedy = {expect_votes(facts, facts.self, lowest)};
        }
        found.push_back(finding);
    }
}

}  // namespace

Step expect_votes(const Facts& facts, NodeId node, std::int64_t votes) {
    return {node,
            totem::text("{}{}", facts.has_pvecm ? "pvecm expected " : "corosync-quorumtool -e ",
                        votes)};
}

bool missing_may_be_off(const Facts& facts, const Findings& found) {
    constexpr std::array kUnheard{Cause::kSilent, Cause::kIsolated, Cause::kCleanStop};
    const Nodes missing = facts.missing();
    return !missing.empty() && passes_own_checks(facts, found) &&
           std::ranges::all_of(missing, [&](NodeId node) {
               return std::ranges::any_of(found, [&](const Finding& finding) {
                   return std::ranges::contains(kUnheard, finding.cause) &&
                          (contains(finding.nodes, node) || contains(finding.others, node));
               });
           });
}

void check_quorum(const Facts& facts, Findings& found) {
    if (!facts.votes.counted || is_removed(facts, found)) {
        return;
    }
    if (!facts.votes.quorate) {
        Finding finding{
            .cause = Cause::kNoQuorum, .nodes = {facts.self}, .others = facts.missing()};
        if (facts.votes.after_boot) {
            finding.variant = "boot";
        } else if (facts.votes.returns_by_itself()) {
            finding.variant = facts.votes.suspended ? "suspended" : "forming";
        } else if (facts.votes.present == 0 && missing_may_be_off(facts, found)) {
            finding.variant = "no-votes";
        } else if (lacks_only_device(facts) && facts.votes.expected <= facts.votes.listed) {
            finding.variant = "device";
        } else if (missing_may_be_off(facts, found)) {
            name_nodes_to_start(facts, finding);
            finding.remedy = {override_step(facts)};
        } else if (facts.missing().empty() && facts.votes.listed != 0 &&
                   facts.votes.expected > facts.votes.listed) {
            finding.variant = "votes";
            finding.remedy = unlock_config(facts);
        } else if (!passes_own_checks(facts, found)) {
            finding.variant = "own";
        }
        found.push_back(finding);
    }
    // In this order, since corosync-qdevice with ffsplit exits while an even number is expected.
    check_votes(facts, found);
    check_device(facts, found);
}

}  // namespace health
