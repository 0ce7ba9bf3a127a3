#include "totemd/knet_agent.h"

#include <array>
#include <chrono>
#include <functional>
#include <utility>

#include "totem/config/knet.h"
#include "totemd/exit_codes.h"
#include "totemd/link_config.h"
#include "totemd/state/key_ring.h"

namespace totem::daemon {

namespace {

net::KnetLinkConfig knet_link(const net::LinkConfig& link, const config::KnetLinkConfig& options) {
    return {link.link,
            link.local,
            link.port,
            link.peers,
            {.priority = static_cast<std::uint8_t>(options.priority),
             .pong_count = static_cast<std::uint8_t>(options.pong_count),
             .ping_interval = options.ping_interval,
             .ping_timeout = options.ping_timeout,
             .ping_precision = options.ping_precision}};
}

net::KnetPolicy knet_policy(config::KnetLinkMode mode) {
    if (mode == config::KnetLinkMode::kActive) {
        return net::KnetPolicy::kActive;
    }
    return mode == config::KnetLinkMode::kRoundRobin ? net::KnetPolicy::kRoundRobin
                                                     : net::KnetPolicy::kPassive;
}

net::KnetConfig knet_config(const Configuration& configuration) {
    const config::KnetConfig& options = configuration.cluster.totem.knet;
    net::KnetConfig knet{.links = {},
                         .policy = knet_policy(options.link_mode),
                         .block_unlisted_ips = configuration.resolved.block_unlisted_ips,
                         .pmtud_interval = options.pmtud_interval,
                         .mtu = options.mtu,
                         .compression_model = options.compression_model,
                         .compression_threshold = options.compression_threshold,
                         .compression_level = options.compression_level};
    for (const net::LinkConfig& link : link_configs(configuration.resolved)) {
        knet.links.push_back(knet_link(link, configuration.resolved.links[knet.links.size()].knet));
    }
    return knet;
}

std::string algorithms_text(const net::KnetCrypto& crypto) {
    return crypto.key ? crypto.model + '/' + crypto.cipher + '/' + crypto.hash : "no encryption";
}

}  // namespace

std::optional<process::Failure> KnetAgent::open(const Configuration& configuration,
                                                const CommandLine& command_line,
                                                net::KnetTransport::Setup setup) {
    const auto crypto = knet_crypto(configuration.cluster, command_line.key_path());
    if (!crypto) {
        return process::Failure{crypto.error(), kExitConfiguration};
    }
    using Privileges = net::KnetHandle::Privileges;
    setup.self = configuration.resolved.self;
    setup.dscp = configuration.resolved.dscp;
    setup.privileges = configuration.cluster.totem.knet.allow_handle_fallback
                           ? Privileges::kIfPossible
                           : Privileges::kRequired;
    // The token passes through libknet's threads, so they need the protocol thread's priority.
    process::Scheduling scheduling = scheduling_of(configuration.cluster.system);
    scheduling.inherited = true;
    setup.on_thread_start = [scheduling] {
        process::become_helper("totemd-knet");
        static_cast<void>(process::set_scheduling(scheduling));
    };
    setup.log = [this](const net::KnetLogLine& line) { write_log(line); };
    log_->write(process::Severity::kNotice, "TOTEM", "Initializing transport (Kronosnet).");
    std::string error = transport_.open(std::move(setup), *crypto);
    if (error.empty()) {
        follow_log_level();
        error = configure(settings_of(configuration), pings_);
    }
    if (!error.empty()) {
        return process::Failure{error, kExitTotem};
    }
    log_->write(process::Severity::kInfo, "TOTEM",
                "totemknet initialized with " + algorithms_text(*crypto));
    add_key(*crypto);
    services_->start_with_key(configured_, group::KeyRotation::Peers::kMayBeCorosync);
    show_key_ids();
    return std::nullopt;
}

std::string KnetAgent::reconfigure(const Reloaded& fresh) {
    if (!transport_.is_open()) {
        return "totemd is stopping";
    }
    if (transport_.sampler().current() == nullptr) {
        return "libknet does not answer. Check the send queues of the interfaces: tc -s qdisc";
    }
    std::string error = transport_.check_key(fresh.knet_crypto);
    error = error.empty() ? configure(settings_of(fresh.configuration), pings_) : error;
    if (error.empty()) {
        add_key(fresh.knet_crypto);
        services_->change_key(configured_);
    }
    return error;
}

KnetAgent::Settings KnetAgent::settings_of(const Configuration& configuration) {
    Settings settings{knet_config(configuration), {}};
    for (const net::KnetLinkConfig& link : settings.usual.links) {
        settings.fast.push_back(
            config::fast_knet_link(configuration.cluster, static_cast<std::uint8_t>(link.link)));
    }
    return settings;
}

std::string KnetAgent::configure(Settings settings, Pings pings) {
    net::KnetConfig config = settings.usual;
    for (std::size_t i = 0; i < config.links.size() && pings != Pings::kUsual; ++i) {
        net::KnetLinkOptions& options = config.links[i].options;
        options.ping_interval = settings.fast[i].ping_interval;
        if (pings == Pings::kFast) {
            options.ping_timeout = settings.fast[i].ping_timeout;
        }
    }
    std::string error = transport_.configure(config);
    if (error.empty()) {
        settings_ = std::move(settings);
        pings_ = pings;
    }
    return error;
}

void KnetAgent::follow_fast_exclusion(const group::Stack& stack) {
    if (!transport_.is_open()) {
        return;
    }
    const Pings wanted = stack.contacts().fast_exclusion ? Pings::kFast : Pings::kUsual;
    // Configuring a stuck libknet would block.
    if (wanted == pings_ || transport_.sampler().current() == nullptr) {
        return;
    }
    const Pings next = pings_ == Pings::kFastInterval ? wanted : Pings::kFastInterval;
    if (const std::string error = configure(settings_, next); !error.empty()) {
        log_->write(process::Severity::kError, "TOTEM", error);
    }
}

void KnetAgent::add_key(const net::KnetCrypto& crypto) {
    configured_ = group::KeyName{static_cast<std::uint32_t>(crypto.id)};
    keys_.insert_or_assign(configured_, crypto);
}

bool KnetAgent::use_keys() {
    if (!transport_.is_open()) {
        return true;
    }
    const group::KeyRotation::Keys names = services_->keys();
    const net::KnetCrypto& sends = keys_.at(names.sends);
    const std::string error =
        transport_.use_keys(sends, names.also ? &keys_.at(*names.also) : nullptr);
    if (!error.empty()) {
        log_->write(process::Severity::kCrit, "TOTEM", error);
        return false;
    }
    std::string step = "only the key of the configuration is accepted now";
    if (names.also) {
        step = names.sends == configured_
                   ? "sending with the new key; the old one is still accepted"
                   : "the new key is accepted, and used as soon as every member has it";
    }
    log_->write(process::Severity::kNotice, "TOTEM",
                "Key change: " + step + " (sending with " + algorithms_text(sends) + ')');
    std::erase_if(keys_, [&](const auto& key) {
        return key.first != names.sends && key.first != names.also && key.first != configured_;
    });
    show_key_ids();
    return true;
}

void KnetAgent::show_key_ids() {
    const group::KeyRotation::Keys names = services_->keys();
    if (names.also || keys_.at(names.sends).key) {
        show_keys(names, services_->map());
    } else {
        services_->map().erase_internal("runtime.seal.key_ids");
    }
}

void KnetAgent::follow_log_level() {
    if (transport_.is_open()) {
        transport_.set_debug(log_->wants(process::Severity::kDebug, "KNET"));
    }
}

void KnetAgent::write_log(const net::KnetLogLine& line) {
    using process::Severity;
    constexpr std::array kSeverities{Severity::kError, Severity::kWarning, Severity::kInfo,
                                     Severity::kDebug};
    // A packet's size is part of the text, and must not make each packet a new source.
    const std::string source = line.text.substr(0, line.text.find(" (size "));
    const std::string text = line.per_packet
                                 ? line_limit_.line(std::chrono::steady_clock::now(),
                                                    std::hash<std::string>{}(source), line.text)
                                 : line.text;
    if (!text.empty()) {
        log_->write(kSeverities.at(static_cast<std::size_t>(line.level)), "KNET", text);
    }
}

}  // namespace totem::daemon
