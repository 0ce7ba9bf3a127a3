#include "pvecm/preflight/session.h"

#include <algorithm>
#include <chrono>
#include <sstream>
#include <thread>
#include <utility>

#include "pvecm/change/node_sessions.h"
#include "pvecm/preflight/agent.h"
#include "pvecm/remote/node_login.h"
#include "totem/core/text.h"

namespace pvecm::preflight {

namespace {

constexpr unsigned kRounds = 8;
// A probe that takes longer counts as lost.
constexpr std::chrono::milliseconds kLastArrival{250};

// A machine that is not in the node list has only its name.
std::vector<std::string> targets_of_name(Context& context, const std::string& name) {
    std::vector<std::string> addresses;
    if (const auto installed = installed_config(context)) {
        const auto node =
            std::ranges::find(installed->nodes, name, &totem::config::NodeConfig::name);
        if (node != installed->nodes.end()) {
            std::ranges::transform(node->addresses, std::back_inserter(addresses),
                                   &totem::config::RingAddress::text);
        }
    }
    return login_targets(context, name, addresses);
}

}  // namespace

Result<void> Session::connect(Context& context, const std::vector<std::string>& peers) {
    auto done = add(RemoteHost::local(context.host.host_name()));
    for (auto peer = peers.begin(); done && peer != peers.end(); ++peer) {
        // An address is taken as typed, since the administrator may be avoiding a bad network.
        const std::string name = node_name_of(context, *peer);
        done = add(log_in_to_node(
            context, name, name == *peer ? targets_of_name(context, name) : std::vector{*peer}));
    }
    if (done && hosts_.size() < 2) {
        return std::unexpected{"name at least one machine other than this one"};
    }
    return done;
}

Result<void> Session::add(Result<RemoteHost> host) {
    if (!host) {
        return std::unexpected{host.error()};
    }
    const Reply reply = host->call("preflight-interfaces");
    if (!reply) {
        return std::unexpected{reply.error()};
    }
    if (std::ranges::contains(descriptions_, *reply)) {
        return {};
    }
    Machine machine{reply->text("name"), {}};
    if (std::ranges::contains(machines_, machine.name, &Machine::name)) {
        return std::unexpected{host->name() + " has the host name '" + machine.name +
                               "', like another machine. Every node needs a name of its own"};
    }
    std::istringstream words(reply->text("interfaces"));
    totem::config::HostInterface one;
    for (std::string text; words >> one.name >> text >> one.prefix;) {
        if (const auto address = totem::config::IpAddress::parse(text)) {
            one.address = *address;
            machine.interfaces.push_back(one);
        }
    }
    hosts_.push_back(std::move(*host));
    machines_.push_back(std::move(machine));
    descriptions_.push_back(*reply);
    return {};
}

Result<void> Session::ask_all(const std::string& request, Message arguments) {
    for (std::size_t i = 0; i < hosts_.size(); ++i) {
        arguments.set("self", std::to_string(i));
        if (auto done = hosts_[i].send(request, arguments); !done) {
            return done;
        }
    }
    replies_.clear();
    for (RemoteHost& host : hosts_) {
        Reply reply = host.receive();
        if (!reply) {
            return std::unexpected{reply.error()};
        }
        replies_.push_back(std::move(*reply));
    }
    return {};
}

Result<void> Session::open_sockets(Survey& survey, std::uint64_t token) {
    Message request{{"token", std::to_string(token)}, {"mtu", std::to_string(survey.mtu)}};
    for (std::size_t i = 0; i < survey.networks.size(); ++i) {
        const Network& network = survey.networks[i];
        std::string words = totem::text("{} {}", network.port, network.ttl);
        for (const totem::config::IpAddress& address : network.addresses) {
            words.append(" ").append(address.to_string());
        }
        request.set(totem::text("network.{}", i), words);
    }
    if (auto done = ask_all("preflight-probe", request); !done) {
        return done;
    }
    Message ports;
    for (std::size_t i = 0; i < survey.networks.size(); ++i) {
        std::string words;
        for (const Message& reply : replies_) {
            const std::uint64_t port = reply.number(totem::text("port.{}", i)).value_or(0);
            survey.networks[i].ports.push_back(static_cast<std::uint16_t>(port));
            words += totem::text("{} ", port);
        }
        ports.set(totem::text("ports.{}", i), words);
    }
    return ask_all("ports", ports);
}

Result<void> Session::measure(Survey& survey, const Run& run) {
    if (auto done = open_sockets(survey, run.token); !done) {
        return done;
    }
    const unsigned late = (run.long_seconds + 9) / 10;
    std::vector<std::string> rounds(kRounds, "round");
    rounds.insert(rounds.end(), run.long_seconds - late, "early");
    rounds.insert(rounds.end(), late, "late");
    survey.sent.unicast = kRounds * kProbesPerRound;
    survey.sent.multicast = kRounds * kProbesPerRound;
    survey.sent.long_early = (run.long_seconds - late) * kProbesPerLongRound;
    survey.sent.long_late = late * kProbesPerLongRound;
    for (std::size_t i = 0; i < rounds.size(); ++i) {
        run.progress(static_cast<double>(i) / static_cast<double>(rounds.size()));
        if (auto done = ask_all(rounds[i]); !done) {
            return done;
        }
    }
    run.progress(1);
    std::this_thread::sleep_for(kLastArrival);
    return collect(survey);
}

Result<void> Session::collect(Survey& survey) {
    if (auto done = ask_all("report"); !done) {
        return done;
    }
    const std::size_t count = hosts_.size();
    for (std::size_t i = 0; i < survey.networks.size(); ++i) {
        auto& arrivals = survey.networks[i].arrivals;
        arrivals.assign(count, std::vector<Arrivals>(count));
        for (std::size_t pair = 0; pair < count * count; ++pair) {
            const std::size_t from = pair / count;
            const std::size_t to = pair % count;
            std::istringstream words(replies_[to].text(totem::text("{}.{}", i, from)));
            Arrivals& got = arrivals[from][to];
            words >> got.unicast >> got.multicast >> got.long_early >> got.long_late >>
                got.largest >> got.delay_ns;
        }
    }
    return {};
}

}  // namespace pvecm::preflight
