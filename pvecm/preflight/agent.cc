#include "pvecm/preflight/agent.h"

#include <array>
#include <chrono>
#include <iterator>
#include <sstream>
#include <thread>
#include <utility>

#include "pvecm/preflight/prober.h"
#include "totem/core/text.h"

namespace pvecm::preflight {

namespace {

using Probers = std::vector<Prober>;

constexpr std::size_t kSmallPacket = 100;
// Those of common tunnels and links.
constexpr std::array<std::size_t, 20> kUsualMtus{9000, 8192, 4000, 2000, 1500, 1496, 1492,
                                                 1480, 1476, 1460, 1450, 1440, 1420, 1400,
                                                 1380, 1300, 1280, 1200, 1000, 576};

std::optional<Prober::Options> prober_options(const Message& request, std::size_t network) {
    std::istringstream words(request.text(totem::text("network.{}", network)));
    Prober::Options options;
    options.token = request.number("token").value_or(0) + network;
    options.self = request.number("self").value_or(0);
    unsigned ttl = 0;
    words >> options.port >> ttl;
    options.ttl = static_cast<std::uint8_t>(ttl);
    for (std::string word; words >> word;) {
        const auto address = totem::net::IpAddress::parse(word);
        if (!address) {
            return std::nullopt;
        }
        options.addresses.push_back(*address);
    }
    return options.self < options.addresses.size() ? std::optional(options) : std::nullopt;
}

void send_each(Prober& prober, const std::vector<Probe>& kinds) {
    for (const Probe kind : kinds) {
        prober.send(kind, kSmallPacket);
    }
}

void send_paced(Probers& probers, const std::vector<Probe>& kinds, std::uint64_t count,
                std::chrono::milliseconds gap) {
    auto next = std::chrono::steady_clock::now();
    for (std::uint64_t i = 0; i < count; ++i) {
        for (Prober& prober : probers) {
            send_each(prober, kinds);
            prober.receive();
        }
        next += gap;
        std::this_thread::sleep_until(next);
    }
}

void send_sizes(Prober& prober, std::size_t mtu) {
    prober.send(Probe::kSize, mtu);
    for (const std::size_t size : kUsualMtus) {
        if (size < mtu) {
            prober.send(Probe::kSize, size);
        }
    }
}

void take_step(Probers& probers, const Message& step, std::size_t mtu) {
    const std::string name = step.text("request");
    if (name == "ports") {
        for (std::size_t i = 0; i < probers.size(); ++i) {
            std::istringstream words(step.text(totem::text("ports.{}", i)));
            probers[i].set_ports({std::istream_iterator<std::uint16_t>(words), {}});
        }
    } else if (name == "round") {
        send_paced(probers, {Probe::kUnicast, Probe::kMulticast}, kProbesPerRound,
                   std::chrono::milliseconds(1000 / kProbesPerSecond));
        for (Prober& prober : probers) {
            send_sizes(prober, mtu);
        }
    } else {
        send_paced(probers, {name == "late" ? Probe::kLongLate : Probe::kLongEarly},
                   kProbesPerLongRound, std::chrono::milliseconds(50));
    }
}

Message arrivals_report(Probers& probers, std::size_t machines) {
    Message report;
    for (std::size_t i = 0; i < probers.size(); ++i) {
        probers[i].receive();
        for (std::size_t machine = 0; machine < machines; ++machine) {
            const Arrivals got = probers[i].arrivals_from(machine);
            std::ostringstream words;
            words << got.unicast << ' ' << got.multicast << ' ' << got.long_early << ' '
                  << got.long_late << ' ' << got.largest << ' ' << got.delay_ns;
            report.set(totem::text("{}.{}", i, machine), words.str());
        }
    }
    return report;
}

}  // namespace

Reply answer_interfaces(Context& context, const Message& /*request*/, Channel& /*caller*/) {
    std::ostringstream words;
    for (const totem::config::HostInterface& one : context.host.facts_for({}).interfaces) {
        if (one.up) {
            words << one.name << ' ' << one.address.without_scope().to_string() << ' ' << one.prefix
                  << ' ';
        }
    }
    return Message{{"name", context.host.host_name()}, {"interfaces", words.str()}};
}

Reply answer_probe(Context& /*context*/, const Message& request, Channel& caller) {
    Probers probers;
    Message reply;
    std::size_t machines = 0;
    while (request.has(totem::text("network.{}", probers.size()))) {
        const std::string number = std::to_string(probers.size());
        auto options = prober_options(request, probers.size());
        if (!options || (machines != 0 && machines != options->addresses.size())) {
            return std::unexpected{"invalid addresses for network " + number};
        }
        machines = options->addresses.size();
        if (const auto done = probers.emplace_back().open(std::move(*options)); !done) {
            return std::unexpected{done.error()};
        }
        reply.set("port." + number, std::to_string(probers.back().port()));
    }
    const auto mtu = static_cast<std::uint16_t>(request.number("mtu").value_or(0));
    for (; caller.send(reply); reply = {}) {
        const auto step = caller.receive(RemoteHost::kReplyTimeout);
        if (!step) {
            return std::unexpected{step.error()};
        }
        if (step->text("request") == "report") {
            return arrivals_report(probers, machines);
        }
        take_step(probers, *step, mtu);
    }
    return std::unexpected<std::string>{"the connection was closed"};
}

}  // namespace pvecm::preflight
