#include "sim/model/promise.h"

#include <algorithm>
#include <chrono>
#include <span>
#include <variant>

#include "sim/model/graph.h"
#include "sim/model/quorum_rules.h"

namespace sim {

namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr milliseconds kSlowMemberWait{100};
// For its Hello, and then for its proposal.
constexpr Duration kSilentMemberWait = milliseconds{200 + 300};
constexpr Duration kSilentDonorWait = seconds{2};
// Traffic leaves a failing path at the latest when it has missed one regular round of heartbeats.
constexpr milliseconds kPathFailover{100};
// The simulated administrator ends a conflict within this time.
constexpr Duration kChoiceOfSide = seconds{7};
constexpr int kRememberedRounds = 64;
constexpr std::uint32_t kModerateLossPerMille = 100;

Duration rotation(const Options& options) {
    return (options.latency.least + options.latency.scale + options.service) * options.nodes;
}

class Promises {
  public:
    Promises(const Options& options, Duration lasts, Exclusion exclusion)
        : options_(&options),
          exclusion_(exclusion),
          lasts_(lasts),
          everybody_(all_nodes(options.nodes)),
          fast_(options.networks.detection.count() != 0),
          contact_(contact_timeout(options)) {}

    [[nodiscard]] Promise none() const {
        const Transition any{std::nullopt, recovery_bound(*options_)};
        return {.begin = any, .end = any};
    }
    [[nodiscard]] Promise healthy() const { return masked({}, {}); }

    template <typename Kind>
    Promise operator()(const Kind& /*fault*/) const {
        return none();
    }

    Promise operator()(const fault::Crash& crash) const { return lost(crash.nodes, silence()); }
    Promise operator()(const fault::Leave& leave) const { return lost(leave.nodes, ring_change()); }
    Promise operator()(const fault::HostPause& pause) const {
        Promise promise = is_stall() ? stall() : lost(pause.nodes, silence());
        // The tie-break node may have stored a write that the other lacks, and nobody fenced it.
        if (options_->two_node && pause.nodes == mask_of(0) && !promise.end.keeps_ring) {
            promise.end = {std::nullopt, promise.end.lasts + kChoiceOfSide};
        }
        return promise;
    }
    Promise operator()(const fault::Pause& pause) const {
        Promise promise = (*this)(fault::HostPause{pause.nodes});
        promise.refusing = has_lease() && promise.served != 0 ? everybody_ & ~promise.served : 0;
        return promise;
    }

    Promise operator()(const fault::ClientCrash& crash) const {
        return beside(crash.nodes, exchange(), exchange() + seconds{1});
    }
    Promise operator()(const fault::ClientPause& pause) const {
        Promise promise = beside(pause.nodes, kSlowMemberWait, seconds{1});
        promise.end.pause = kSlowMemberWait + exchange();  // it may have missed an epoch
        return promise;
    }
    Promise operator()(const fault::SlowDisk& slow) const {
        return beside(slow.nodes, kSlowMemberWait, 6 * slow.sync + seconds{1});
    }
    // It tries again after 2 s, and then doubles that time.
    Promise operator()(const fault::DiskFull& full) const {
        return beside(full.nodes, kSlowMemberWait + exchange(), lasts_ + seconds{3});
    }
    Promise operator()(const fault::ArbiterCrash& /*crash*/) const {
        return masked({}, seconds{1});
    }

    Promise operator()(const fault::Cut& cut) const {
        return spares_a_network(cut.paths.network) ? other_network() : cuts({{.kind = cut}});
    }
    Promise operator()(const fault::InterfaceDown& down) const {
        if (spares_a_network(down.network)) {
            return other_network();
        }
        return is_stall() ? stall() : none();
    }
    Promise operator()(const fault::RemoveNetwork& removal) const {
        return spares_a_network(removal.network) ? other_network() : none();
    }
    Promise operator()(const fault::NoMulticast& filter) const {
        return spares_a_network(filter.paths.network) ? other_network() : bridged();
    }
    Promise operator()(const fault::Mtu& mtu) const {
        if (!spares_a_network(mtu.paths.network)) {
            return bridged();
        }
        // Traffic leaves a preferred network after two lost probes, which may be ten rounds apart.
        const Duration probing = 22 * heartbeat_interval(*options_);
        return is_preferred(*mtu.paths.network) ? masked(probing, probing + contact_ / 2)
                                                : other_network();
    }
    Promise operator()(const fault::Loss& loss) const {
        if (spares_a_network(loss.paths.network)) {
            Promise promise = other_network();
            promise.begin = {contact_ / 4, lasts_, true};  // until the path counts as lossy
            // While it remembers losses, a fault of the other path looks like an overloaded peer.
            promise.end.lasts += kRememberedRounds * heartbeat_interval(*options_);
            return promise;
        }
        if (loss.per_mille > kModerateLossPerMille || one_end(loss.paths) == 0) {
            return none();
        }
        Promise promise = masked(contact_ / 3, contact_);
        promise.begin.lasts = lasts_;
        promise.slowdown = 3;
        return promise;
    }
    // A slow member stays, and slows all writes.
    Promise operator()(const fault::Latency& slow) const {
        if (spares_a_network(slow.paths.network)) {
            Promise promise = other_network();
            promise.begin.pause = promise.end.pause = kPathFailover + slow.delay;
            return promise;
        }
        if (!fast_ || one_end(slow.paths) == 0 || slow.delay > contact_ / 4) {
            return none();
        }
        const Transition both{std::nullopt, 4 * contact_};
        return {.served = everybody_,
                .slowdown = 1 + static_cast<int>(8 * slow.delay / usual_write(*options_)),
                .begin = both,
                .end = both};
    }

    // All of `faults` are cuts on every network.
    [[nodiscard]] Promise cuts(const Schedule& faults) const {
        OneWayCuts cuts;
        for (const Fault& fault : faults) {
            const auto& cut = std::get<fault::Cut>(fault.kind);
            cuts.push_back({cut.paths.from, cut.paths.to});
            cuts.push_back({cut.both_ways ? cut.paths.to : 0, cut.paths.from});
        }
        return is_stall() ? stall() : partition(graph_with(options_->nodes, cuts));
    }

    // The cluster has adapted to `first`, and then a node, its cfsd or its device client stops.
    [[nodiscard]] Promise both(const Fault& first, const Fault& second) const {
        const Promise before = std::visit(Promises(*options_, first.lasts, exclusion_), first.kind);
        if (second.is<fault::DeviceCrash>() && has_device() && before.served == second.nodes()) {
            // The half that has survived needs the vote, which ends with the device's timeout.
            Promise promise = none();
            promise.refusing = before.served;
            promise.notice = options_->quorum.device_timeout * 11 / 10;
            promise.begin = {Duration{}, promise.notice};
            return promise;
        }
        if (!second.is<fault::Crash, fault::Leave, fault::ClientCrash>() || before.served == 0 ||
            (second.nodes() & ~before.served) != 0 ||
            first.at + first.lasts <= second.at + lasts_) {
            return none();
        }
        Promise promise = std::visit(*this, second.kind);
        const auto* const slow = first.as<fault::Latency>();
        if (slow != nullptr && !spares_a_network(slow->paths.network)) {
            const Transition again{std::nullopt, recovery_bound(*options_) + 10 * slow->delay};
            return {.served = promise.served,
                    .slowdown = before.slowdown,
                    .begin = again,
                    .end = again};
        }
        promise.served &= before.served;
        if (!before.begin.keeps_ring || !is_majority(promise.served)) {
            return none();
        }
        const bool hangs = before.served != everybody_;
        for (Transition* const each : {&promise.begin, &promise.end}) {
            const Duration more = hangs ? kSilentMemberWait : *before.begin.pause;
            each->pause = *each->pause + more;
            each->lasts += more;
        }
        promise.end.lasts += hangs ? kSilentDonorWait : Duration{};
        promise.slowdown = before.slowdown;
        return promise;
    }

  private:
    [[nodiscard]] bool is_majority(NodeMask nodes) const {
        return 2 * options_->votes.of_all(nodes) > first_config(*options_).total();
    }
    [[nodiscard]] bool has_device() const { return options_->quorum.device_votes != 0; }
    [[nodiscard]] bool has_lease() const { return fast_ && !has_device() && !options_->two_node; }
    [[nodiscard]] bool spares_a_network(fault::Network network) const {
        return network && options_->networks.count > 1;
    }
    [[nodiscard]] bool is_preferred(std::uint32_t network) const {
        const auto all = std::span(options_->networks.priorities).first(options_->networks.count);
        return std::ranges::count_if(all, [&](auto each) { return each >= all[network]; }) == 1;
    }
    [[nodiscard]] bool is_stall() const { return fast_ && lasts_ < contact_ * 4 / 5; }
    // The node if these are all the paths from or to one node, or else none.
    [[nodiscard]] NodeMask one_end(const fault::Paths& paths) const {
        const bool whole = (paths.from | paths.to) == everybody_;
        const NodeMask end = count_of(paths.from) == 1 ? paths.from : paths.to;
        return whole && count_of(end) == 1 ? end : 0;
    }

    // The replicas agree on an epoch, and one may fetch what it lacks.
    [[nodiscard]] Duration exchange() const { return 4 * usual_write(*options_); }
    [[nodiscard]] Duration ring_change() const {
        const Duration device = has_device() ? 2 * options_->quorum.arbiter_timeout() : Duration{};
        return 2 * options_->ring.join + 12 * rotation(*options_) + exchange() + device;
    }
    [[nodiscard]] Duration silence() const {
        return ring_change() + (fast_ && exclusion_ != Exclusion::kByTimers
                                    ? contact_ * 23 / 20
                                    : Duration{options_->ring.token + options_->ring.consensus});
    }

    // An arbiter decides when all its clients report their new rings. A part that even its vote
    // would not give quorum keeps the old ring until Totem's timers run out.
    [[nodiscard]] Duration device_verdict(NodeMask majority) const {
        const bool waits = has_device() && 2 * count_of(majority) > options_->nodes;
        return waits ? ring_change() + options_->ring.token + options_->ring.consensus : Duration{};
    }

    [[nodiscard]] Promise masked(Duration pause, Duration lasts) const {
        const Transition both{pause, lasts, true};
        return {.served = everybody_, .begin = both, .end = both};
    }
    [[nodiscard]] Promise other_network() const { return masked(kPathFailover, contact_ / 2); }
    // Fragments or unicast copies take the place of what does not pass.
    [[nodiscard]] Promise bridged() const {
        Promise promise = masked(contact_ / 2, contact_);
        promise.slowdown = 2;
        return promise;
    }
    // An idle token may have rested before the stall, and is repeated up to D / 10 after it.
    [[nodiscard]] Promise stall() const {
        Promise promise = masked(lasts_ + contact_ / 4, lasts_ + contact_);
        const Duration unseen = options_->ring.hold + lasts_ + contact_ / 10 + rotation(*options_);
        promise.begin.token_may_expire = unseen >= options_->ring.token;
        promise.end = promise.begin;
        return promise;
    }

    // The ring goes on without `nodes`, after `pause`.
    [[nodiscard]] Promise lost(NodeMask nodes, Duration pause) const {
        const NodeMask rest = everybody_ & ~nodes;
        const bool half = (has_device() || options_->two_node) && count_of(nodes) == count_of(rest);
        if ((!is_majority(rest) && !half) || lasts_ < pause) {
            return none();
        }
        // A node that returns may have to wait out the grants of its last ring.
        Promise promise{
            .served = rest,
            .notice = contact_,
            .begin = {pause, pause},
            .end = {ring_change() + contact_ / 2, formation_bound(*options_) / 2 + pause}};
        if (half && has_device()) {
            promise.end.pause.reset();  // read-only while the other half is back without its cfsd
        }
        return promise;
    }

    // The ring stays whole, but the replicas on `nodes` do not keep up.
    [[nodiscard]] Promise beside(NodeMask nodes, Duration pause, Duration return_takes) const {
        if (!is_majority(everybody_ & ~nodes)) {
            return none();
        }
        Promise promise = masked(pause, return_takes);
        promise.served &= ~nodes;
        promise.begin.lasts = seconds{2};
        return promise;
    }

    // Several parts return just as their `consensus` expires. One may then hear the other give it
    // up, and come to the majority with a larger fail set (protocol.md, GATHER).
    [[nodiscard]] bool may_accuse_each_other(const std::vector<NodeMask>& parts,
                                             NodeMask majority) const {
        const Duration expires = options_->ring.token + options_->ring.consensus;
        const auto is_one_of_several = [&](NodeMask part) {
            return part != majority && (part | majority) != everybody_;
        };
        return std::chrono::abs(lasts_ - expires) <= options_->ring.hold + ring_change() &&
               std::ranges::any_of(parts, is_one_of_several);
    }

    [[nodiscard]] Promise partition(const Graph& graph) const {
        const std::vector<NodeMask> parts = components_of(graph, everybody_);
        const auto largest = std::ranges::find_if(parts, [this](NodeMask part) {
            // Of two halves, a quorum device votes for that with the lowest id.
            return is_majority(part) ||
                   (has_device() && (part & 1U) != 0 && 2 * count_of(part) == options_->nodes);
        });
        if (largest == parts.end()) {
            return none();
        }
        bool relayed = false;
        bool heard = false;
        for (std::uint32_t node = 0; node < options_->nodes; ++node) {
            const NodeMask reaches = (graph[node] | mask_of(node)) & *largest;
            relayed = relayed || (parts[node] == *largest && reaches != *largest);
            heard = heard || (parts[node] != *largest && reaches != 0);
        }
        // Relaying starts after a quarter of the detection time, or else half the token timeout.
        const Duration relay = contact_ * (fast_ ? 2 : 3) / 5 + contact_ / 10;
        const Duration pause = std::max(silence() + (heard ? contact_ * 11 / 10 : Duration{}),
                                        device_verdict(*largest));
        Promise promise =
            *largest == everybody_ ? masked(relay, contact_) : lost(everybody_ & ~*largest, pause);
        promise.slowdown = relayed ? 2 : 1;
        promise.refusing = has_lease() && promise.served != 0 ? everybody_ & ~*largest : 0;
        if (promise.end.pause && may_accuse_each_other(parts, *largest)) {
            *promise.end.pause += options_->ring.consensus;
        }
        if (!one_relay_suffices(graph, parts) || (heard && !fast_)) {
            promise.begin = promise.end = none().begin;
        }
        return promise;
    }

    const Options* options_;
    Exclusion exclusion_;
    Duration lasts_;
    NodeMask everybody_;
    bool fast_;         // exclusion
    Duration contact_;  // the detection time, or else the token timeout
};

}  // namespace

bool has_promises(const Options& options) {
    return options.usual_cluster && options.nodes > 1 &&
           options.networks.link_layer == all_nodes(options.nodes);
}

Promise promise_for(const Options& options, const Schedule& faults, Exclusion exclusion) {
    const Promises promises(options, faults.empty() ? Duration{} : faults.back().lasts, exclusion);
    if (faults.size() <= 1) {
        return faults.empty() ? promises.healthy() : std::visit(promises, faults.front().kind);
    }
    const bool one_partition = std::ranges::all_of(faults, [&faults](const Fault& fault) {
        const auto* const cut = fault.as<fault::Cut>();
        return cut != nullptr && !cut->paths.network && fault.at == faults.front().at &&
               fault.lasts == faults.front().lasts;
    });
    if (one_partition) {
        return promises.cuts(faults);
    }
    return faults.size() == 2 ? promises.both(faults[0], faults[1]) : promises.none();
}

// A rotation each to order the write, to report it and to report it as stored, one to wait for the
// token, and two commits, as one may be under way.
Duration usual_write(const Options& options) {
    return 4 * rotation(options) + 2 * options.files.disk_latency + milliseconds{2};
}

// With an empty bucket of rounds, a search has one probe an interval. It begins within ten, and
// takes six lost probes and ten halvings of up to four. Each step may also wait for a report.
Duration report_bound(const Options& options, const Fault& fault) {
    constexpr int kIntervals = 10 + (6 + 1) + 10 * (4 + 1) + 3;
    return fault.is<fault::Mtu>() ? kIntervals * heartbeat_interval(options)
                                  : Duration{options.ring.token} * 3 / 2;
}

Duration recovery_bound(const Options& options) {
    return formation_bound(options) + options.networks.detection + seconds{1};
}

}  // namespace sim
