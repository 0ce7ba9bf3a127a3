#include "sim/model/network_faults.h"

#include <algorithm>
#include <array>
#include <chrono>

#include "sim/model/draw_group.h"
#include "sim/model/network_state.h"
#include "sim/model/profile.h"
#include "sim/model/random.h"
#include "totem/core/text.h"

namespace sim {

namespace {

using std::chrono::microseconds;
using std::chrono::milliseconds;
using std::chrono::seconds;

// Each add_ function breaks things from `at` for `lasts`.
class NetworkFaults {
  public:
    NetworkFaults(const Options& options, Schedule& schedule)
        : options_(&options),
          schedule_(&schedule),
          draws_(options.seed, Purpose::kNetworks, 1),
          commands_(options.seed, Purpose::kNetworks, 5),
          everybody_(all_nodes(options.nodes)) {}

    // One episode after the other, each of which leaves every pair a working path.
    void draw_survivable() {
        draw_background();
        // The ring has formed by then.
        Duration at = seconds{3} + microseconds{draws_.below(1'000'000)};
        // During a key change, a restart would part the node from the others.
        bool restarts = !options_->sealed && commands_.chance(400);
        while (at < options_->heal_at) {
            if (restarts && at > options_->heal_at / 3 && at < options_->heal_at * 2 / 3) {
                add({at, milliseconds{1}, fault::Crash{mask_of(commands_.below(options_->nodes))}});
                at += seconds{2};
                restarts = false;
            }
            const Duration lasts = draw_length();
            const std::size_t first = schedule_->size();
            add_episode(at, lasts);
            // Frames that were delayed are still on their way, and hold up those behind them.
            const bool delays = std::any_of(
                schedule_->begin() + static_cast<std::ptrdiff_t>(first), schedule_->end(),
                [](const Fault& fault) { return fault.is<fault::Latency>(); });
            if (draws_.chance(500)) {
                add({at, {}, fault::Burst{draw_nodes(), 20}});
            }
            at += lasts + (delays ? kSlowBy : milliseconds{0});
            const milliseconds rest{draws_.pick(std::array{1, 50, 500, 3000, 8000})};
            if (rest >= seconds{3} && commands_.chance(300)) {
                add_command(at + rest / 3, rest / 2);
            }
            at += rest;
        }
    }

    // Episodes at any time, also on top of each other, and now and then all networks dead.
    void draw_any() {
        for (Fault& fault : *schedule_) {
            maybe_confine(fault);
        }
        const auto chaos_us = static_cast<std::uint64_t>(options_->heal_at / microseconds{1});
        for (std::uint32_t left = draws_.between(1, 8); left > 0; --left) {
            const Duration at = microseconds{draws_.chance(50) ? 0 : draws_.next() % chaos_us};
            const Duration lasts = draw_length();
            if (!draws_.chance(150)) {
                add_episode(at, lasts);
            } else if (draws_.chance(500)) {
                add({at, lasts, fault::Cut{{draw_nodes(), everybody_}, true}});
            } else {
                add({at, lasts, fault::InterfaceDown{draw_nodes()}});
            }
        }
        add_command(microseconds{commands_.next() % chaos_us}, seconds{4});
    }

  private:
    static constexpr milliseconds kSlowBy{200};

    void add(const Fault& fault) { schedule_->push_back(fault); }
    std::uint32_t draw_network() { return draws_.below(options_->networks.count); }
    void maybe_confine(Fault& fault) {
        for (const fault::Field& field : fault.fields()) {
            if (field.type == fault::Field::Type::kNetwork && draws_.chance(250)) {
                field.set(draw_network() + 1);
            }
        }
    }
    NodeMask draw_nodes() {
        return draws_.chance(400) ? everybody_ : draw_group(draws_, options_->nodes);
    }
    // A short burst, or up to several token timeouts.
    Duration draw_length() {
        const Duration token = options_->ring.token;
        const Duration most = draws_.pick(
            std::array<Duration, 5>{milliseconds{50}, token, 2 * token, seconds{3}, seconds{6}});
        return microseconds{most / microseconds{1} * draws_.between(500, 1000) / 1000};
    }

    void add_command(Duration at, Duration lasts) {
        const NodeMask nodes = draw_group(commands_, options_->nodes);
        const std::uint32_t network = commands_.below(options_->networks.count);
        if (commands_.chance(500)) {
            add({at, lasts, fault::MoveLink{nodes, network}});
        } else {
            add({at, lasts, fault::PreferNetwork{nodes, network}});
        }
    }

    // What no node may take for a fault: light loss everywhere, or one network a little slower.
    void draw_background() {
        if (draws_.chance(200)) {
            add({{}, options_->heal_at, fault::Loss{{everybody_, everybody_}, kLightLossPerMille}});
        }
        if (draws_.chance(400)) {
            const microseconds skew{draws_.between(100, kSkewMax / microseconds{1})};
            add({{},
                 options_->heal_at,
                 fault::Latency{{everybody_, everybody_, draw_network()}, skew}});
        }
    }

    void add_episode(Duration at, Duration lasts) {
        const std::uint32_t count = options_->networks.count;
        const std::uint32_t spared = draw_network();
        if (options_->nodes > 2 && draws_.chance(150)) {
            add_split(at, lasts, spared);
            return;
        }
        for (std::uint32_t next = 1; next < count; ++next) {
            if (next == 1 || draws_.chance(700)) {
                add_fault(at, lasts, (spared + next) % count);
            }
        }
    }

    // No network works for all pairs: two nodes reach each other on `spared` alone, and one of them
    // reaches a third on all but that.
    void add_split(Duration at, Duration lasts, std::uint32_t spared) {
        const std::uint32_t nodes = options_->nodes;
        const std::uint32_t one = draws_.below(nodes);
        const NodeMask other = mask_of((one + 1 + draws_.below(nodes - 1)) % nodes);
        const NodeMask rest = everybody_ & ~mask_of(one) & ~other;
        for (std::uint32_t network = 0; network < options_->networks.count; ++network) {
            const NodeMask cut_off = network == spared ? rest : other;
            add({at, lasts, fault::Cut{{mask_of(one), cut_off, network}, true}});
        }
    }

    void add_fault(Duration at, Duration lasts, std::uint32_t network) {
        const std::uint32_t which = draws_.below(11);
        const Fault fault{at, lasts, draw_kind(which, {draw_nodes(), draw_nodes(), network})};
        if (fault.is<fault::RemoveNetwork>() && fault.nodes() != everybody_) {
            // Nodes do not reload at the same moment.
            add({at + microseconds{lasts / microseconds{4}}, microseconds{lasts / microseconds{2}},
                 fault::RemoveNetwork{everybody_ & ~fault.nodes(), network}});
        }
        add(fault);
    }

    FaultKind draw_kind(std::uint32_t which, const fault::Paths& paths) {
        switch (which) {
            case 0:
            case 1:
            case 2:
                return fault::Cut{paths, draws_.chance(600)};
            case 3:
                return fault::Loss{paths, 300};
            case 4:
                return fault::Latency{paths, kSlowBy};
            case 5:
                return fault::Mtu{paths, draws_.pick(std::array{576U, 1000U, 1400U})};
            case 6:
                return fault::Corrupt{paths, 300};
            case 7:
                return fault::NoMulticast{paths};
            case 8:
                return fault::Flap{paths, milliseconds{draws_.pick(std::array{30, 200, 1000})}};
            case 9:
                return fault::InterfaceDown{paths.from, paths.network};
            default:
                return fault::RemoveNetwork{paths.from, paths.network};
        }
    }

    const Options* options_;
    Schedule* schedule_;
    Draws draws_;
    Draws commands_;  // of the administrator
    NodeMask everybody_;
};

}  // namespace

std::uint32_t default_networks(std::string_view profile) {
    return only_network_faults(profile) ? 2 : 1;
}

totem::Result<void> check_networks(const Options& options, std::uint32_t count) {
    if (count < 1 || count > kNetworksMax) {
        return std::unexpected{totem::text("networks must be 1 to {}", kNetworksMax)};
    }
    if (count == 1 && only_network_faults(options.profile)) {
        return std::unexpected{"the profile " + options.profile + " needs 2 or more networks"};
    }
    if (count > 1 && options.layer == Layer::kRing) {
        return std::unexpected{
            "the layer \"ring\" has no link layer; use the layer \"stack\" for several networks"};
    }
    if ((only_partitions(options.profile) || migrates(options)) && options.layer == Layer::kRing) {
        return std::unexpected{"the profile " + options.profile +
                               " needs the link layer; use the layer \"stack\""};
    }
    return {};
}

void draw_networks(Options& options, std::uint32_t count, std::optional<Transport> transport) {
    Draws draws(options.seed, Purpose::kNetworks);
    Draws of_knet(options.seed, Purpose::kNetworks, 3);
    const bool drawn_knet = (of_knet.chance(333) || migrates(options)) && can_run_knet(options);
    const bool knet = transport ? transport == Transport::kKnet : drawn_knet;
    Networks& networks = options.networks;
    networks.count = count;
    networks.multicast = draws.chance(500);
    networks.multicast = transport ? transport == Transport::kUdp : networks.multicast;
    networks.link_layer = options.layer == Layer::kStack ? all_nodes(options.nodes) : 0;
    // On one network, and on knet, some nodes may be a corosync or an older totemd.
    if ((count == 1 || knet) && draws.chance(400) && !only_partitions(options.profile) &&
        !only_network_faults(options.profile) && !runs_config(options) &&
        !is_healthy_cluster(options.profile) && !migrates(options)) {
        networks.link_layer &= ~draw_group(draws, options.nodes);
    }
    if (count > 1 && draws.chance(400)) {
        for (std::uint32_t network = 0; network < count; ++network) {
            networks.priorities.at(network) = static_cast<std::uint8_t>(draws.between(1, 4));
        }
    }
    if (knet) {
        using Mode = totem::knet::LinkMode;
        run_seed_on_knet(options, of_knet.pick(std::array{Mode::kPassive, Mode::kPassive,
                                                          Mode::kActive, Mode::kRoundRobin}));
    }
}

void draw_network_faults(const Options& options, Schedule& schedule) {
    if (options.networks.count == 1 || options.profile == "calm" || migrates(options) ||
        only_partitions(options.profile) || is_healthy_cluster(options.profile)) {
        return;
    }
    NetworkFaults faults(options, schedule);
    if (only_network_faults(options.profile)) {
        faults.draw_survivable();
    } else {
        faults.draw_any();
    }
    std::erase_if(schedule, [&](const Fault& fault) { return fault.at >= options.heal_at; });
    std::ranges::stable_sort(schedule, {}, &Fault::at);
}

}  // namespace sim
