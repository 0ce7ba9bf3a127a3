#include "totemd/knet_setup.h"

#include <array>
#include <chrono>
#include <functional>
#include <utility>

#include "totemd/link_config.h"
#include "totemd/state/key_ring.h"

namespace totem::daemon {

KnetSetup::KnetSetup(const Parts& parts)
    : services_(&parts.services),
      log_(&parts.log),
      transport_(parts.io, parts.networks, parts.pool,
                 [this](const net::KnetLogLine& line) { write_log(line); }) {}

knet::Protection KnetSetup::protection() const {
    return keys_.empty() ? knet::Protection{} : keys_.at(configured_).cipher->protection();
}

std::string KnetSetup::configure(const Configuration& configuration, const net::KnetCrypto& crypto,
                                 std::vector<net::LinkConfig> links, net::LinkListener& listener) {
    auto cipher = net::KnetCipher::make(crypto);
    if (!cipher) {
        return cipher.error();
    }
    const Key key{
        crypto.key ? crypto.model + '/' + crypto.cipher + '/' + crypto.hash : "no encryption",
        std::make_shared<net::KnetCipher>(std::move(*cipher))};
    const bool starts = keys_.empty();
    if (starts) {
        transport_.use_keys(key.cipher, nullptr);
    }
    if (std::string error = configure(configuration, std::move(links), listener); !error.empty()) {
        return error;
    }
    configured_ = group::KeyName{static_cast<std::uint32_t>(crypto.id)};
    keys_.insert_or_assign(configured_, key);
    if (!starts) {
        services_->change_key(configured_);
        return {};
    }
    log_->write(process::Severity::kInfo, "TOTEM", "totemknet initialized with " + key.algorithms);
    services_->start_with_key(configured_, group::KeyRotation::Peers::kMayBeCorosync);
    show_key_ids();
    return {};
}

std::string KnetSetup::configure(const Configuration& configuration,
                                 std::vector<net::LinkConfig> links, net::LinkListener& listener) {
    const config::KnetConfig& options = configuration.cluster.totem.knet;
    knet::Config core = knet_config(configuration);
    core.compression = net::KnetCompression::number_of(options.compression_model).value_or(0);
    if (const auto done = transport_.configure(
            {std::move(links), std::move(core), options.compression_level}, listener);
        !done) {
        return done.error().text;
    }
    return {};
}

void KnetSetup::use_keys() {
    const group::KeyRotation::Keys names = services_->keys();
    const Key sends = keys_.at(names.sends);
    transport_.use_keys(sends.cipher, names.also ? keys_.at(*names.also).cipher : nullptr);
    std::string step = "only the key of the configuration is accepted now";
    if (names.also) {
        step = names.sends == configured_
                   ? "sending with the new key; the old one is still accepted"
                   : "the new key is accepted, and used as soon as every member has it";
    }
    log_->write(process::Severity::kNotice, "TOTEM",
                "Key change: " + step + " (sending with " + sends.algorithms + ')');
    std::erase_if(keys_, [&](const auto& key) {
        return key.first != names.sends && key.first != names.also && key.first != configured_;
    });
    show_key_ids();
}

void KnetSetup::show_key_ids() {
    const group::KeyRotation::Keys names = services_->keys();
    if (names.also || !keys_.at(names.sends).cipher->is_clear()) {
        show_keys(names, services_->map());
    } else {
        services_->map().erase_internal("runtime.seal.key_ids");
    }
}

void KnetSetup::write_log(const net::KnetLogLine& line) {
    using process::Severity;
    constexpr std::array kSeverities{Severity::kError, Severity::kWarning, Severity::kInfo};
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
