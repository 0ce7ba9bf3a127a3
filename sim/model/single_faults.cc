#include "sim/model/single_faults.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <utility>

#include "sim/model/profile.h"
#include "sim/model/promise.h"
#include "sim/model/random.h"

namespace sim {

namespace {

using std::chrono::microseconds;
using std::chrono::milliseconds;
using std::chrono::seconds;

class SingleFaults {
  public:
    explicit SingleFaults(const Options& options)
        : options_(&options),
          draws_(options.seed, Purpose::kSingleFaults, 1),
          everybody_(all_nodes(options.nodes)),
          // Each kind takes its turn, so that a few seeds meet them all.
          turn_(static_cast<std::uint32_t>(options.seed) * kKindsPerSeed) {}

    // It lasts for a while after the cluster has adapted to it, unless it is a stall.
    Fault next(Duration at) {
        const std::uint32_t index = draws_.below(options_->nodes);
        node_ = mask_of(index);
        peer_ = mask_of((index + 1 + draws_.below(options_->nodes - 1)) % options_->nodes);
        const bool redundant = options_->networks.count > 1;
        // Two nodes with a quorum device first lose each other, which is what it is there for.
        const bool pair = options_->nodes == 2 && options_->quorum.device_votes != 0;
        const std::uint32_t turn = std::exchange(first_, false) && pair ? kIsolation : turn_++;
        if (!redundant && turn % kKinds >= kLastingKinds) {
            const std::uint32_t per_mille = draws_.chance(500) ? 790 : draws_.between(50, 790);
            return {at, contact_timeout(*options_) * per_mille / 1000, stall()};
        }
        Fault fault{at, options_->duration,
                    redundant && draws_.chance(850) ? of_a_network(turn) : lasting(turn)};
        const Transition begin = promise_for(*options_, {fault}).begin;
        const Duration adapts = begin.lasts == fault.lasts ? Duration{} : begin.lasts;
        fault.lasts = std::chrono::ceil<milliseconds>(adapts) +
                      milliseconds{options_->timers == Timers::kShipped ? 4500 : 1500};
        if (redundant && fault.is<fault::Mtu>()) {
            fault.lasts = std::max(fault.lasts, report_bound(*options_, fault));
        }
        return fault;
    }

    // A node or its cfsd stops for a while, when the cluster has adapted to `first`.
    Fault second_to(const Fault& first) {
        FaultKind kind = draws_.pick(std::array<FaultKind, 3>{
            fault::Crash{peer_}, fault::Leave{peer_}, fault::ClientCrash{peer_, kCfsd}});
        if (first.is<fault::Latency>()) {
            kind = fault::Crash{peer_};
        } else if (options_->nodes == 2) {
            kind = draws_.chance(500) ? FaultKind{fault::Crash{mask_of(0)}}
                                      : fault::DeviceCrash{mask_of(0)};
        }
        return {first.at + first.lasts, std::chrono::ceil<milliseconds>(recovery_bound(*options_)),
                kind};
    }

  private:
    static constexpr std::uint32_t kLastingKinds = 15;
    static constexpr std::uint32_t kIsolation = 3;  // among them
    static constexpr std::uint32_t kKinds = 17;
    static constexpr std::uint32_t kKindsPerSeed = 7;

    [[nodiscard]] NodeMask others() const { return everybody_ & ~node_; }
    fault::Paths from_or_to_node() {
        return draws_.chance(500) ? fault::Paths{node_, others()} : fault::Paths{others(), node_};
    }

    FaultKind stall() {
        return draws_.pick(std::array<FaultKind, 5>{
            fault::HostPause{node_}, fault::Pause{node_}, fault::InterfaceDown{node_},
            fault::Cut{{node_, others()}, true}, fault::Cut{{everybody_, everybody_}}});
    }

    FaultKind lasting(std::uint32_t turn) {
        const fault::Paths paths = from_or_to_node();
        const bool either = draws_.chance(500);
        const bool device = options_->quorum.device_votes != 0;
        const std::array<FaultKind, kLastingKinds> kinds{
            fault::Crash{node_, either ? DiskFate::kKept : DiskFate::kPowerCut},
            fault::Cut{{node_, peer_}, either},
            fault::ClientPause{node_, kCfsd},
            fault::Cut{{node_, others()}, true},
            fault::Loss{paths, 100},
            fault::Leave{node_},
            fault::DiskFull{node_},
            fault::Cut{paths},
            fault::Mtu{paths, draws_.pick(std::array{576U, 576U, 700U, 1400U})},
            fault::Pause{node_},
            fault::SlowDisk{node_, milliseconds{either ? 50 : 400}},
            fault::ClientCrash{node_, kCfsd},
            device ? FaultKind{fault::ArbiterCrash{}} : fault::HostPause{node_},
            options_->networks.multicast && either ? FaultKind{fault::NoMulticast{paths}}
                                                   : fault::Cut{{node_, peer_}, true},
            fault::Latency{paths,
                           std::chrono::floor<milliseconds>(contact_timeout(*options_) / 5)}};
        return kinds.at(turn % kKinds % kLastingKinds);
    }

    FaultKind of_a_network(std::uint32_t turn) {
        fault::Paths paths =
            draws_.chance(400) ? fault::Paths{everybody_, everybody_} : from_or_to_node();
        const fault::Paths everywhere = paths;
        paths.network = draws_.below(options_->networks.count);
        const std::array<FaultKind, 10> kinds{
            fault::Cut{paths, true},
            fault::Latency{paths, milliseconds{draws_.pick(std::array{30, 200})}},
            fault::NoMulticast{paths},
            fault::Cut{paths},
            fault::Mtu{paths, draws_.pick(std::array{576U, 1000U, 1400U})},
            fault::InterfaceDown{node_, paths.network},
            fault::Loss{paths, 300},
            fault::Cut{{node_, peer_, paths.network}, true},
            fault::RemoveNetwork{node_, paths.network},
            fault::NoMulticast{everywhere}};
        return kinds.at(turn % kinds.size());
    }

    const Options* options_;
    Draws draws_;
    NodeMask everybody_;
    std::uint32_t turn_;
    bool first_ = true;
    // Of the fault that is being drawn.
    NodeMask node_ = 0;
    NodeMask peer_ = 0;
};

// If something is promised for both, the first fault is made to outlast the second. Of two nodes
// with a quorum device, the one that has lost the vote must not write when the other stops.
void add_second(const Options& options, Fault second, Schedule& episode) {
    Fault first = episode.front();
    first.lasts = options.duration;
    const Promise promise = promise_for(options, {first, second});
    const bool promised = (promise.served | promise.refusing) != 0 ||
                          (options.quorum.device_votes != 0 && first.is<fault::Cut>());
    if (promised && episode.front().lasts > contact_timeout(options)) {
        second.lasts = std::chrono::ceil<milliseconds>(promise.begin.lasts) + seconds{2};
        const Duration recovery =
            promise.end.pause ? promise.end.lasts + seconds{1} : milliseconds{1};
        first.lasts =
            second.at - first.at + second.lasts + std::chrono::ceil<milliseconds>(recovery);
        episode = {second, first};
    }
}

// The cfsd that has returned is slow to fetch what it lacks, and by then its likely donor hangs.
void add_hanging_donor(const Options& options, Schedule& episode) {
    const NodeMask late = episode.front().nodes();
    const Duration back = episode.front().at + episode.front().lasts;
    episode.push_back(
        {back + microseconds{500}, milliseconds{900}, fault::ClientPause{late, kCfsd}});
    episode.push_back({back + milliseconds{700},
                       std::chrono::ceil<milliseconds>(recovery_bound(options)) + seconds{1},
                       fault::ClientPause{mask_of(late == mask_of(0) ? 1 : 0), kCfsd}});
}

// One message of each size, so that a frame ends at every place in its second or third fragment.
void add_every_size(const Fault& fault, Schedule& schedule) {
    constexpr std::uint32_t kSizes = 700;
    const auto* const mtu = fault.as<fault::Mtu>();
    for (std::uint32_t size = 0; mtu != nullptr && !mtu->paths.network && size < kSizes; ++size) {
        const NodeMask sender = mtu->paths.from & ~(mtu->paths.from - 1);
        schedule.push_back({fault.at + fault.lasts - size * milliseconds{2},
                            {},
                            fault::LargeMessage{sender, 600 + size}});
    }
}

}  // namespace

void draw_healthy_cluster(Options& options) {
    Draws draws(options.seed, Purpose::kSingleFaults);
    options.usual_cluster = true;
    const totem::RingConfig defaults;
    options.ring.window_size = defaults.window_size;
    options.ring.max_messages = defaults.max_messages;
    options.ring.fail_recv_const = defaults.fail_recv_const;
    options.ring.miss_count_const = defaults.miss_count_const;
    options.ring.send_join = defaults.send_join;
    const microseconds hop{draws.pick(std::array{200, 500, 1000})};
    options.latency = {hop * 3 / 4, hop / 4, Tail::kExponential};
    options.load.burst_max = 3;
    options.load.large_per_mille = 8;

    options.core = all_nodes(options.nodes);
    options.votes = {};
    options.wait_for_all = false;
    const bool even = options.nodes % 2 == 0;
    options.quorum.device_votes = even && !options.two_node && draws.chance(800) ? 1 : 0;

    FileLoad& files = options.files;
    files.callers = 2;
    files.think = milliseconds{50} * std::min(options.nodes, 5U);
    files.bytes_max = 1024;
    files.readers = 0;
    files.disk_latency = microseconds{draws.pick(std::array{200, 1000, 5000})};
    files.acknowledger_stays_down = false;
    // The last fault has been recovered from before the heal.
    files.settle = seconds{2};
    files.cut_at = options.duration - std::min<Duration>(seconds{6}, options.duration / 2);
    options.whole_at = files.cut_at - files.settle;
    options.heal_at = options.whole_at - files.settle;
}

void draw_single_faults(const Options& options, Schedule& schedule) {
    if (!one_fault_at_a_time(options.profile) || !has_promises(options)) {
        return;
    }
    constexpr milliseconds kHealthy{700};
    SingleFaults faults(options);
    Draws draws(options.seed, Purpose::kSingleFaults, 2);
    for (Duration at = recovery_bound(options) + kHealthy; at < options.heal_at;) {
        Schedule episode{faults.next(std::chrono::ceil<milliseconds>(at))};
        if (episode.front().is<fault::ClientCrash>() && options.nodes > 2) {
            add_hanging_donor(options, episode);
        } else if (draws.chance(options.nodes == 2 || episode.front().is<fault::Latency>() ? 800
                                                                                           : 250)) {
            add_second(options, faults.second_to(episode.front()), episode);
        }
        const Fault& fault = episode.back();  // which ends last
        const Promise promise = promise_for(options, {fault});
        // After several faults, the cluster may need its whole time.
        const Duration least = episode.size() > 1 ? recovery_bound(options) : Duration{};
        const Duration over = fault.at + fault.lasts + std::max(promise.end.lasts, least);
        if (promise.served != 0 && over < options.heal_at) {
            schedule.insert(schedule.end(), episode.begin(), episode.end());
            add_every_size(fault, schedule);
            at = over + kHealthy;
        } else {
            at += kHealthy / 10;
        }
    }
    std::ranges::stable_sort(schedule, {}, &Fault::at);
}

}  // namespace sim
