#include "sim/cluster/link_move.h"

#include <algorithm>
#include <iterator>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "sim/cluster/config_editor.h"
#include "sim/trace/promise_record.h"
#include "totem/core/check.h"

namespace sim {

namespace {

constexpr totem::LinkId kMovedLink{0};
// Three steps, each with a period in which only the early nodes have reloaded.
constexpr std::uint32_t kMovePeriods = 7;

reconfig::change::Request move_request(const Options& options, const ClusterConfig& config) {
    reconfig::change::Request request{
        .from = layout_of(options, config), .version = 1, .tested_link = kMovedLink};
    request.to = request.from;
    for (auto& [id, node] : request.to.nodes) {
        node.addresses[kMovedLink] += " moved";
    }
    return request;
}

std::uint32_t network_of(totem::LinkId link, const Options& options, const fault::MoveLink& move) {
    return (move.network.value_or(0) + (link == kMovedLink ? 0 : 1)) % options.networks.count;
}

// Empty if the file lacks the link.
std::string addresses_on(const reconfig::change::Layout& file, totem::LinkId link) {
    std::string all;
    for (const auto& [id, node] : file.nodes) {
        all += node.addresses.contains(link) ? node.addresses.at(link) : "";
    }
    return all;
}

// A fault for each link that some nodes lack, or on whose addresses the two files differ.
std::vector<FaultKind> unusable_links(const Options& options, const fault::MoveLink& move,
                                      const reconfig::change::Layout& of_early,
                                      const reconfig::change::Layout& of_late) {
    const NodeMask late = all_nodes(options.nodes) & ~move.early;
    std::vector<FaultKind> kinds;
    for (const totem::LinkId link : {kMovedLink, reconfig::change::spare_link(kMovedLink)}) {
        const std::uint32_t network = network_of(link, options, move);
        const std::string ahead = addresses_on(of_early, link);
        const std::string behind = addresses_on(of_late, link);
        const NodeMask lacking = (ahead.empty() ? move.early : 0) | (behind.empty() ? late : 0);
        if (lacking != 0) {
            kinds.emplace_back(fault::RemoveNetwork{lacking, network});
        } else if (ahead != behind) {
            kinds.emplace_back(fault::Cut{{move.early, late, network}, true});
        }
    }
    return kinds;
}

}  // namespace

void LinkMoves::begin(Instant now, const Fault& fault) {
    if (!fault.is<fault::MoveLink>()) {
        return;
    }
    const auto host = std::ranges::find_if(
        *nodes_, [](const auto& node) { return node->stack() != nullptr && !node->paused(); });
    if (host == nodes_->end()) {
        world_.recorder.tell_checkers(CommandRefused{{now, 0, 0}, &fault});
        return;
    }
    const auto request = move_request(world_.options, (*host)->stack()->config());
    moves_.push_back({fault, static_cast<std::uint32_t>(host - nodes_->begin()),
                      reconfig::change::Change(request), request.from, request.from, now,
                      now + fault.lasts});
}

void LinkMoves::heal(Instant now) {
    for (const Move& move : std::exchange(moves_, {})) {
        finish(now, move);
    }
}

void LinkMoves::finish(Instant now, const Move& move) const {
    if (move.version == 1) {
        world_.recorder.log(now, "pvecm has not moved the link");
        world_.recorder.tell_checkers(CommandRefused{{now, 0, 0}, &move.fault});
    }
}

// Nothing if its totemd does not answer.
std::optional<reconfig::change::Action> LinkMoves::ask_planner(Move& move) const {
    const SimNode& host = *(*nodes_)[move.on];
    if (host.stack() == nullptr || host.paused() || !host.configuration()) {
        return std::nullopt;
    }
    const NetworkState state = world_.wire.network().state();
    const bool quorate = host.stack()->votes().ballot().quorate();
    reconfig::change::Observation seen{
        .self = id_of(move.on), .quorate = quorate, .writable = quorate};
    for (std::uint32_t node = 0; node < state.nodes; ++node) {
        if ((host.configuration()->members & mask_of(node)) == 0) {
            continue;
        }
        reconfig::change::Member& member = seen.members[id_of(node)];
        member.running = move.version;
        const auto reaches_it = [&](totem::LinkId link) {
            const Direction path{
                network_of(link, world_.options, *move.fault.as<fault::MoveLink>()), move.on, node};
            return std::max(state.paths[path], state.paths[path.reversed()]) < PathCondition::kDead;
        };
        std::ranges::copy_if(move.of_late.links(), std::inserter(member.links, member.links.end()),
                             reaches_it);
    }
    return move.change.next(seen);
}

bool LinkMoves::add_period(Instant now, Move& move, Schedule& steps) const {
    if (move.of_early != move.of_late) {
        move.of_late = move.of_early;
    } else if (const auto action = ask_planner(move)) {
        const auto* const write = std::get_if<reconfig::change::Write>(&*action);
        if (std::holds_alternative<reconfig::change::Refuse>(*action)) {
            return false;
        }
        // The first period shows the cluster before the move.
        if (write != nullptr && move.periods != 0) {
            move.of_early = write->layout;
            move.change.written(++move.version);
        }
    }
    const auto kinds = unusable_links(world_.options, *move.fault.as<fault::MoveLink>(),
                                      move.of_early, move.of_late);
    TOTEM_CHECK(kinds.size() < 2);  // one of the two links must carry the ring
    const Instant begins = std::max(now, move.next_period);
    move.next_period += move.fault.lasts / kMovePeriods;
    for (const FaultKind& kind : kinds) {
        // The periods overlap, so that no network returns between two that lack it.
        const Duration lasts = std::max(begins, move.next_period) - begins + Duration{1};
        steps.push_back({begins.time_since_epoch(), lasts, kind});
    }
    return ++move.periods < kMovePeriods;
}

void LinkMoves::add_due_steps(Instant now, Schedule& steps) {
    for (auto move = moves_.begin(); move != moves_.end();) {
        const bool due = now >= move->next_period - move->fault.lasts / (4 * kMovePeriods);
        if (due && (now > move->ends || !add_period(now, *move, steps))) {
            finish(now, *move);
            move = moves_.erase(move);
        } else {
            ++move;
        }
    }
}

}  // namespace sim
