#include "reconfig/change/change.h"

#include <algorithm>
#include <utility>

#include "reconfig/change/forecast.h"
#include "totem/core/check.h"

namespace reconfig::change {

namespace {

Nodes missing_in(const Layout& layout, const Observation& seen) {
    return without(layout.ids(), seen.online(layout.ids()));
}

// `layout`, and the spare link with the addresses that `link` has in `target`.
Layout with_spare(Layout layout, const Layout& target, LinkId link) {
    for (auto& [id, node] : layout.nodes) {
        if (target.nodes.contains(id) && target.nodes.at(id).addresses.contains(link)) {
            node.addresses[spare_link(link)] = target.nodes.at(id).addresses.at(link);
        }
    }
    return layout;
}

// votequorum always expects the device's votes, so no override outweighs a silent device.
bool outvoted_by_device(const Layout& layout, const Observation& seen, NodeId joining) {
    return layout.device_votes != 0 && !seen.device_voting && !can_override(layout, seen, joining);
}

SetExpected expect_only_members(const Layout& layout, const Observation& seen) {
    return {static_cast<std::uint32_t>(votes_present(layout, seen))};
}

}  // namespace

Change::Change(Request request)
    : request_(std::move(request)),
      current_{Stage::kOrigin, request_.from},
      version_(request_.version) {
    const Layout& to = request_.to;
    if (request_.origin) {
        way_back_.push_back({Stage::kOrigin, *request_.origin});
    }
    if (request_.written) {
        current_.stage = Stage::kTarget;
        return;
    }
    if (request_.tested_link && to.links() == std::set{*request_.tested_link}) {
        const Write added{Stage::kSpareAdded, with_spare(request_.from, to, *request_.tested_link)};
        const Write moved{Stage::kMoved, with_spare(to, to, *request_.tested_link)};
        if (request_.from == moved.layout) {
            current_ = moved;
        } else if (request_.from == added.layout) {
            current_ = added;
            steps_ = {moved};
        } else if (!disconnected(request_.from, to).empty()) {
            steps_ = {added, moved};
        }
    }
    steps_.push_back({Stage::kTarget, to});
}

Action Change::next(const Observation& seen) {
    std::optional<Action> action = wrote_ || request_.written ? std::nullopt : admit(seen);
    // The way back does not wait for the stage that has failed.
    if (!action && (undoing_ ? steps_.empty() : current_.stage != Stage::kOrigin)) {
        action = settle(seen);
    }
    if (!action && steps_.empty()) {
        return Done{};
    }
    if (!action) {
        Check check = seen.writable ? Check{} : Obstacle{Obstacle::Kind::kReadOnly};
        if (!check && !request_.force && !reverting_) {
            check = check_ready(current_.layout, version_, steps_.front().layout, seen);
        }
        action = check ? Action{Wait{*check}} : Action{steps_.front()};
    }
    const auto* wait = std::get_if<Wait>(&*action);
    unreached_ = wait != nullptr && wait->why.kind == Obstacle::Kind::kUnreached;
    return *action;
}

void Change::written(std::uint64_t version) {
    TOTEM_CHECK(!steps_.empty());
    way_back_.insert(way_back_.begin(), std::exchange(current_, steps_.front()));
    steps_.erase(steps_.begin());
    version_ = version;
    wrote_ = true;
    reverting_ = false;
}

bool Change::undo() {
    if (undoing_ || !request_.tested_link || way_back_.empty() ||
        way_back_.back().stage != Stage::kOrigin) {
        return false;
    }
    // Once the link has moved, the way forward is shorter, unless the addresses do not work.
    const bool moved = current_.stage == Stage::kMoved ||
                       (current_.stage == Stage::kTarget && way_back_.size() > 1);
    if (moved && (!unreached_ || steps_.empty())) {
        return false;
    }
    steps_ = std::exchange(way_back_, {});
    undoing_ = true;
    reverting_ = wrote_;
    return true;
}

std::optional<Action> Change::admit(const Observation& seen) {
    using Kind = Obstacle::Kind;
    const Layout& from = request_.from;
    const Layout& to = request_.to;
    const bool needs_all = !request_.force && (request_.concerns_all || takes_address(from, to));
    if (const Nodes offline = without(staying(from, to), seen.online(from.ids()));
        needs_all && !offline.empty()) {
        return Refuse{{Kind::kOffline, offline}};
    }
    if (!seen.quorate) {
        return regain_quorum(seen);
    }
    if (!seen.writable) {
        return Wait{{Kind::kReadOnly}};
    }
    if (request_.force) {
        return std::nullopt;
    }
    if (const Check check = check_result(seen)) {
        // A replica that has just started may still be catching up.
        return check->kind == Kind::kTooFewReplicas ? Action{Wait{*check}} : Refuse{*check};
    }
    excused_.reset();
    // After an override, cfsd does not count a node with a new database.
    const NodeId counted = seen.lowered_to == 0 ? request_.joining : kNoNode;
    if (!same_votes(from, to) && forecast(from, to, seen, counted) != Forecast::kQuorate) {
        excused_ = missing_in(to, seen);
    }
    Check check;
    if (request_.concerns_all) {
        check = blocked_by(Kind::kNotRunning, not_running(from.ids(), version_, seen));
    }
    // What a later step would wait for is better found out before the first.
    if (!check && needs_all) {
        check = blocked_by(Kind::kNotStored, not_stored(staying(from, to), version_, seen));
    }
    return check ? std::optional<Action>{Wait{*check}} : std::nullopt;
}

std::optional<Action> Change::regain_quorum(const Observation& seen) const {
    const Layout& from = request_.from;
    if (outvoted_by_device(from, seen, kNoNode)) {
        return Refuse{{Obstacle::Kind::kNeedsDevice, missing_in(from, seen)}};
    }
    if (only_off_nodes_missing(from, seen) && votes_present(from, seen) != 0) {
        return expect_only_members(from, seen);
    }
    // With all nodes present, the ring is only between two memberships.
    const Obstacle obstacle{Obstacle::Kind::kNoQuorum, missing_in(from, seen)};
    return obstacle.nodes.empty() ? Action{Wait{obstacle}} : Refuse{obstacle};
}

Check Change::check_result(const Observation& seen) const {
    using Kind = Obstacle::Kind;
    const Layout& from = request_.from;
    const Layout& to = request_.to;
    if (Check check = blocked_by(Kind::kDisconnects, disconnected(from, steps_.front().layout))) {
        return check;
    }
    if (same_votes(from, to)) {
        return std::nullopt;
    }
    const NodeId joining = request_.joining;
    const std::uint64_t votes = votes_present(to, seen, joining);
    const Forecast result = forecast(from, to, seen, joining);
    if (result != Forecast::kQuorate) {
        const Nodes missing = without(missing_in(to, seen), {joining});
        if (outvoted_by_device(to, seen, joining)) {
            return Obstacle{Kind::kNeedsDevice, missing};
        }
        const bool overridden =
            seen.lowered_to != 0 &&
            totem::Votes{votes, seen.lowered_to}.is_majority(totem::Tie::kLoses);
        if (!overridden && (votes == 0 || !only_off_nodes_missing(to, seen))) {
            const Kind kind =
                result == Forecast::kWaitsForAll ? Kind::kWaitsForAll : Kind::kLosesQuorum;
            return Obstacle{kind, missing, votes, to.expected()};
        }
    }
    Check check = check_old_majority(from, to, seen);
    if (!check && result == Forecast::kQuorate) {
        check = check_old_replicas(from, to, seen);
    }
    return check ? check : check_replicas(to, seen, joining);
}

std::optional<Action> Change::settle(const Observation& seen) {
    if (!current_.layout.nodes.contains(seen.self)) {
        return std::nullopt;  // it has removed itself, and will hear no more of the others
    }
    Nodes behind = not_running(without(current_.layout.ids(), {request_.joining}), version_, seen);
    // A member that cannot get the file now catches up later, unless the ring needs it to know.
    if (seen.writable && request_.joining == kNoNode && !request_.concerns_all &&
        !request_.tested_link && !needs_all_members(request_.from, request_.to)) {
        std::erase_if(behind, [&](NodeId id) { return !seen.follows(id); });
    }
    if (!behind.empty()) {
        return Wait{{Obstacle::Kind::kNotRunning, behind}};
    }
    if (auto action = keep_override(seen)) {
        return action;
    }
    const Check check = check_new_addresses(seen);
    return check ? std::optional<Action>{Wait{*check}} : std::nullopt;
}

std::optional<Action> Change::keep_override(const Observation& seen) {
    const Layout& layout = current_.layout;
    if (request_.written && only_off_nodes_missing(layout, seen)) {
        excused_ = request_.off;
    }
    if (!excused_ || forecast(request_.from, layout, seen) == Forecast::kQuorate) {
        return std::nullopt;
    }
    const Nodes missing = missing_in(layout, seen);
    if (!without(missing, *excused_).empty()) {
        return Wait{{Obstacle::Kind::kNoQuorum, missing}};
    }
    // The quorum seen right after the reload may still be that of the old override.
    if (!std::exchange(override_set_, true) || !seen.quorate) {
        return expect_only_members(layout, seen);
    }
    return seen.writable ? std::nullopt : std::optional<Action>{Wait{{Obstacle::Kind::kReadOnly}}};
}

Check Change::check_new_addresses(const Observation& seen) const {
    if (!request_.tested_link || request_.force || undoing_) {
        return std::nullopt;
    }
    const LinkId link = current_.stage == Stage::kSpareAdded ? spare_link(*request_.tested_link)
                                                             : *request_.tested_link;
    Nodes nodes =
        without(seen.online(without(current_.layout.ids(), request_.untested)), {seen.self});
    std::erase_if(nodes, [&](NodeId id) { return seen.members.at(id).links.contains(link); });
    return blocked_by(Obstacle::Kind::kUnreached, nodes);
}

bool Change::only_off_nodes_missing(const Layout& layout, const Observation& seen) const {
    const Nodes missing = without(missing_in(layout, seen), {request_.joining});
    return !missing.empty() && without(missing, request_.off).empty();
}

}  // namespace reconfig::change
