#include "sim/world/health_check.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <string>

#include "cfs/core/replica/obstacle_word.h"
#include "health/health.h"
#include "health/recorder.h"
#include "health/redundancy.h"
#include "sim/model/profile.h"
#include "sim/trace/promise_record.h"
#include "sim/world/true_problems.h"
#include "totem/core/text.h"

namespace sim {

namespace {

constexpr std::chrono::seconds kFailingFor{10};
constexpr std::chrono::milliseconds kCheckEvery{500};

health::Device device_of(const votequorum::Ballot& ballot, NodeId node) {
    const std::uint32_t flags = ballot.device_flags(node);
    if (!ballot.options().device) {
        return health::Device::kNone;
    }
    if ((flags & votequorum::kFlagDeviceAlive) == 0) {
        return health::Device::kDown;
    }
    return (flags & votequorum::kFlagDeviceVotes) != 0 ? health::Device::kVotes
                                                       : health::Device::kNoVote;
}

void add_votes(const StackMachine& machine, NodeMask members, health::Facts& facts) {
    const votequorum::Ballot& ballot = machine.votes().ballot();
    const ClusterConfig& config = machine.config();
    for (std::uint32_t node = 0; node < kNodesMax; ++node) {
        const auto voter = ballot.voters().find(id_of(node));
        if ((members & mask_of(node)) != 0 && voter != ballot.voters().end()) {
            facts.nodes.push_back(
                {id_of(node), {}, voter->second.votes, true, device_of(ballot, id_of(node))});
        } else if ((config.listed & mask_of(node)) != 0) {
            facts.nodes.push_back(
                {id_of(node), {}, config.votes_of(mask_of(node)), (members & mask_of(node)) != 0});
        }
    }
    const auto number = [](votequorum::Votes votes) { return static_cast<std::int64_t>(votes); };
    facts.votes = {.counted = true,
                   .quorate = ballot.quorate(),
                   .present = number(ballot.tally().total),
                   .needed = number(ballot.threshold()),
                   .expected = number(ballot.tally().highest_expected),
                   .configured = ballot.expected_by_file(),
                   .device = config.device_votes,
                   .two_node = ballot.two_node(),
                   .tracking = ballot.most_expected().has_value(),
                   .tie_breaker = ballot.options().tie_breaker.on(),
                   .tie_break = id_of(machine.tie_break())};
    // `configured` includes the tracked votes here.
    facts.votes.listed = facts.votes.tracking ? 0 : config.total();
}

// The newest heartbeat stands in for the node's clock.
health::Records present_of(const StackMachine& machine, NodeId self) {
    const health::Observation seen{machine.stack().paths(), machine.stack().contacts()};
    Instant now{};
    for (const totem::link::PathStatus& path : seen.paths) {
        now = std::max(now, path.heard_at.value_or(now));
    }
    health::Journal journal(self);
    journal.set_clock(now, health::to_millis(now.time_since_epoch()));
    return {self, health::Recorder(journal).present(seen)};
}

// A path that has failed repeatedly is reported for up to 16 s after it has begun to work again.
bool may_be_held_down(const Options& options, const health::Finding& finding) {
    using health::Cause;
    constexpr std::chrono::seconds kHoldDownMax{16};
    constexpr std::array kOfPaths{Cause::kInterfaceDown, Cause::kNetworkCut, Cause::kOneWay,
                                  Cause::kLoss,          Cause::kLatency,    Cause::kNoMulticast,
                                  Cause::kLastNetwork};
    return (options.networks.count > 1 || !options.lasting_cuts.empty()) &&
           options.duration - options.whole_at < kHoldDownMax &&
           std::ranges::contains(kOfPaths, finding.cause);
}

// The causes that are not past, such as "cfsd_down 3, no_quorum 1".
std::string ongoing(const std::vector<health::Finding>& findings) {
    std::string text;
    for (const health::Finding& finding : findings) {
        if (!finding.past) {
            text.append(text.empty() ? "" : ", ").append(to_string(finding.cause));
            text += (finding.variant.empty() ? " of " : '/' + finding.variant + " of ") +
                    members_text(mask_of_ids(finding.nodes));
        }
    }
    return text;
}

// A node whose reboot is called safe, although the writable replicas would be too few without it.
std::optional<NodeId> unsafe_reboot(const health::Facts& facts, const SimNodes& nodes) {
    const SimNode& host = *nodes[totem::raw(facts.self) - 1];
    if (facts.ring != health::Presence::kRunning || host.files() == nullptr) {
        return std::nullopt;
    }
    const ClusterConfig& config = host.stack()->config();
    const auto has_other_votes = [&config](const health::NodeFacts& node) {
        const NodeMask self = mask_of_ids({&node.id, 1});
        return node.votes != config.votes_of(self) || (config.listed & self) == 0;
    };
    if (std::ranges::any_of(facts.nodes, has_other_votes) ||
        host.stack()->highest_expected() != config.total()) {
        return std::nullopt;
    }
    const bool device_votes =
        std::ranges::contains(facts.nodes, health::Device::kVotes, &health::NodeFacts::device);
    const std::uint32_t of_device = device_votes ? config.device_votes : 0;
    // A cfsd that has died counts until its leave is delivered.
    NodeMask working = 0;
    for (const NodeId id : facts.members()) {
        const cfs::Replica* const replica = nodes[totem::raw(id) - 1]->files()->replica();
        const bool in_group = health::contains(facts.replicas.front().members, id);
        working |=
            (replica == nullptr ? in_group : replica->writable()) ? mask_of_ids({&id, 1}) : 0;
    }
    for (const NodeId id : facts.members()) {
        const NodeMask rest = working & ~mask_of_ids({&id, 1});
        const bool tie = config.device_votes == 0 &&
                         (facts.votes.two_node || (rest & mask_of(host.stack()->tie_break())) != 0);
        const std::uint32_t votes = config.votes_of(rest) + of_device;
        if (2 * votes + (tie ? 1 : 0) <= config.total() &&
            outlook_without(facts, id).result == health::Outlook::Result::kSafe) {
            return id;
        }
    }
    return std::nullopt;
}

}  // namespace

void HealthCheck::on(const Started& event) {
    records_.emplace_back(health::Started{}, health::Stamp{id_of(event.where.node)});
}

void HealthCheck::on(const ContactChanged& event) {
    if (event.kind != totem::TraceKind::kRelayed) {
        return;
    }
    const health::Stamped<health::Relay> relay{
        {id_of(event.where.node)}, {event.peer, NodeId{static_cast<std::uint32_t>(event.value)}}};
    std::erase_if(records_, [&relay](const health::Event& old) {
        return old.stamp().node == relay.node && old.peer() == relay.peer;
    });
    records_.emplace_back(relay);
}

// The link layer drops an unlisted peer without a trace. totemd's recorder needs none to notice
// that the relay has ended.
void HealthCheck::on(const ConfigLoaded& event) {
    std::erase_if(records_, [&event](const health::Event& old) {
        const NodeId peer = old.peer();
        return old.is<health::Relay>() && old.stamp().node == id_of(event.where.node) &&
               (event.config.listed & mask_of_ids({&peer, 1})) == 0;
    });
}

void HealthCheck::on(const FileAsked& event) {
    Writer& writer = writers_[event.where.node];
    writer.waiting[event.ticket] = ++writer.submitted;
    writer.watch.on_submit(event.where.at, writer.submitted);
    writer.failing_since = writer.failing_since.value_or(event.where.at);
}

void HealthCheck::on(const FileAnswered& event) {
    Writer& writer = writers_[event.where.node];
    const bool failed = event.refusal != cfs::Refusal::kNone;
    writer.watch.on_answer(event.where.at, writer.waiting[event.ticket], failed);
    writer.waiting.erase(event.ticket);
    if (failed) {
        check_failing(event.where, event.refusal == cfs::Refusal::kNotWritable);
    } else {
        writer.failing_since.reset();
    }
}

void HealthCheck::on(const FileRead& event) {
    const Writer& writer = writers_[event.where.node];
    if (writer.watch.report(event.where.at).waiting >= health::to_millis(kFailingFor)) {
        check_failing(event.where, false);
    }
}

// A refusal must have its cause in the list, and not only the fact that writes fail.
void HealthCheck::check_failing(const Where& where, bool refused) {
    Writer& writer = writers_[where.node];
    if (!writer.failing_since || where.at - *writer.failing_since < kFailingFor ||
        where.at < writer.next_check) {
        return;
    }
    applies("D1");
    writer.next_check = where.at + kCheckEvery;
    const std::string since = "writes have failed on " + members_text(mask_of(where.node)) +
                              " for " + text(where.at - *writer.failing_since);
    // The step that refused may already have begun the next exchange.
    const health::Facts own = facts_of(where.node, where.at);
    if (refused && own.replicas.front().reason != "exchange" && assess(own).blocker() == nullptr) {
        violate(where, "D1", since + ", and its list does not say why");
    }
    for (std::uint32_t node = 0; node < options_->nodes; ++node) {
        if (ongoing(assess(facts_of(node, where.at)).problems).empty() &&
            ((*nodes_)[node]->stack()->config().listed & mask_of(where.node)) != 0) {
            violate(where, "D1",
                    since + ", and " + members_text(mask_of(node)) + " lists no problem");
        }
    }
}

// Other checkers judge whether a cluster must have quorum and be writable by now.
bool HealthCheck::works(std::uint32_t node) const {
    const SimNode& host = *(*nodes_)[node];
    if (host.stack() == nullptr) {
        return false;
    }
    const votequorum::Ballot& ballot = host.stack()->votes().ballot();
    const ClusterConfig& config = host.stack()->config();
    const cfs::Replica* replica = host.files() == nullptr ? nullptr : host.files()->replica();
    return ballot.quorate() && ballot.tally().highest_expected == config.total() &&
           (options_->quorum.expected_votes == 0 ||
            options_->quorum.expected_votes == config.total()) &&
           config.expected_in_cmap == 0 && ballot.self().votes == config.votes_of(mask_of(node)) &&
           (host.files() == nullptr || (replica != nullptr && replica->writable()));
}

void HealthCheck::check_entries(Instant now, NodeMask nodes) {
    for (std::uint32_t node = 0; node < options_->nodes; ++node) {
        if (options_->layer != Layer::kStack || (nodes & mask_of(node)) == 0 || !applies("D3")) {
            continue;
        }
        const health::Facts facts = facts_of(node, now);
        const Where where{now, node, (*nodes_)[node]->life()};
        if (const auto wrong = wrong_entry(assess(facts), node, *nodes_, *options_)) {
            violate(where, "D3", *wrong);
        } else if (const auto needed = unsafe_reboot(facts, *nodes_)) {
            violate(where, "D3",
                    totem::text("it calls a reboot safe that ends all writing, of node {}",
                                totem::raw(*needed)));
        }
    }
}

// A fault has its full effect just before it ends.
void HealthCheck::on(const FaultChanged& event) {
    if (!event.begins && event.fault->lasts > Duration{}) {
        check_entries(event.where.at, all_nodes(options_->nodes));
    }
}

void HealthCheck::on(const Settled& event) {
    check_entries(event.where.at, event.members);
    const StackMachine* machine = (*nodes_)[event.where.node]->stack();
    if (!event.quiet || machine == nullptr || event.members != machine->config().listed) {
        return;
    }
    std::vector<std::uint32_t> members;
    for (std::uint32_t node = 0; node < options_->nodes; ++node) {
        if ((event.members & mask_of(node)) != 0) {
            members.push_back(node);
        }
    }
    if (!std::ranges::all_of(members, [this](std::uint32_t node) { return works(node); }) ||
        !applies("D2")) {
        return;
    }
    const bool recovering = std::ranges::any_of(members, [this](std::uint32_t node) {
        return std::ranges::any_of((*nodes_)[node]->stack()->stack().paths(),
                                   &totem::link::PathStatus::recovering);
    });
    // A node without the link layer is one of an older release.
    const bool mixed = !std::ranges::all_of(members, [this](std::uint32_t node) {
        return runs_totemd(*options_, node, (*nodes_)[node]->life());
    });
    for (const std::uint32_t node : members) {
        health::Facts facts = facts_of(node, event.where.at);
        facts.records = {facts.self, records_};
        std::erase_if(facts.records.events,
                      [node](const auto& each) { return each.stamp().node == id_of(node); });
        health::Health health = assess(facts);
        health.problems.insert(health.problems.end(), health.warnings.begin(),
                               health.warnings.end());
        std::erase_if(health.problems, [&](const health::Finding& finding) {
            return (mixed && finding.cause == health::Cause::kMixedReleases) ||
                   (recovering && may_be_held_down(*options_, finding));
        });
        if (const std::string listed = ongoing(health.problems); !listed.empty()) {
            violate(Where{event.where.at, node, (*nodes_)[node]->life()}, "D2",
                    "long after the last fault it lists " + listed);
        }
    }
}

health::ReplicaFacts HealthCheck::replica_of(std::uint32_t node, Instant now) const {
    SimNode& host = *(*nodes_)[node];
    const cfs::Replica* replica = host.files()->replica();
    if (replica == nullptr || host.client(kCfsd).paused()) {
        return {id_of(node),
                replica == nullptr ? health::Presence::kDown : health::Presence::kNoAnswer};
    }
    const cfs::Status& status = replica->status();
    return {.node = id_of(node),
            .presence = health::Presence::kRunning,
            .reason = word_of(status.obstacle),
            .waiting_for = status.waiting_for,
            .members = status.members,
            .synced = status.synced,
            .lagging = status.lagging,
            .slow_disks = status.slow_disks,
            .writes = writers_[node].watch.report(now)};
}

health::Facts HealthCheck::facts_of(std::uint32_t node, Instant now) const {
    const SimNode& host = *(*nodes_)[node];
    health::Facts facts{.self = id_of(node)};
    if (host.files() != nullptr) {
        facts.replicas.push_back(replica_of(node, now));
    }
    if (!host.alive() || host.paused() || !host.configuration()) {
        facts.ring = host.alive() ? health::Presence::kNoAnswer : health::Presence::kDown;
        return facts;
    }
    facts.ring = health::Presence::kRunning;
    facts.recording = true;
    facts.present = present_of(*host.stack(), facts.self);
    const NodeMask members = host.configuration()->members;
    add_votes(*host.stack(), members, facts);
    const bool asks = !facts.replicas.empty() &&
                      facts.replicas.front().presence == health::Presence::kRunning &&
                      facts.replicas.front().reason != "starting";
    for (std::uint32_t other = 0; asks && other < options_->nodes; ++other) {
        if (other != node && (members & mask_of(other)) != 0) {
            facts.replicas.push_back(replica_of(other, now));
        }
    }
    return facts;
}

}  // namespace sim
