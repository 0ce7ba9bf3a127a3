#include "totem/config/dialect.h"

#include <algorithm>
#include <array>
#include <string>
#include <string_view>
#include <vector>

#include "totem/config/knet.h"
#include "totem/config/schema.h"
#include "totem/core/text.h"

namespace totem::config {

namespace {

constexpr std::array<std::string_view, 10> kOnlyIn3{
    "totem.link_mode",           "totem.knet_mtu",
    "totem.knet_pmtud_interval", "totem.knet_compression_model",
    "totem.crypto_model",        "totem.token_warning",
    "system.qb_ipc_type",        "totem.knet_compression_threshold",
    "logging.blackbox",          "totem.knet_compression_level",
};

constexpr std::array<std::string_view, 8> kOnlyIn24{
    "totem.rrp_mode",
    "totem.rrp_problem_count_timeout",
    "totem.rrp_problem_count_threshold",
    "totem.rrp_problem_count_mcast_threshold",
    "totem.rrp_token_expired_timeout",
    "totem.rrp_autorecovery_check_timeout",
    "totem.crypto_type",
    "qb.ipc_type",
};

struct Traits {
    std::vector<std::string> corosync3;  // options that only corosync 3 has
    std::vector<std::string> corosync2;  // options that only corosync 2 has; 3 ignores them
    // Lines that make no sense with knet. They count only for a missing transport line.
    std::vector<std::string> not_knet;
    bool no_nodelist = false;  // corosync 3 refuses that with any transport
    bool knet_refuses = false;
    bool several_networks = false;  // with udp or udpu, only corosync 2 runs that
};

void add_version_options(const FlatConfig& flat, Traits& traits) {
    const auto add = [](std::vector<std::string>& names, std::string_view key, bool present) {
        if (present) {
            names.emplace_back(key.starts_with("totem.") ? key.substr(key.find('.') + 1) : key);
        }
    };
    for (const auto key : kOnlyIn3) {
        add(traits.corosync3, key, flat.has(key));
    }
    add(traits.corosync3, "linknumber", flat.linknumber_line != 0);
    add(traits.corosync3, "ip_version", is_word("ipv4-6|ipv6-4", flat.text("totem.ip_version")));
    add(traits.corosync3, "logging.timestamp", flat.text("logging.timestamp") == "hires");
    add(traits.corosync2, "ringnumber", flat.ringnumber_line != 0);
    for (const auto key : kOnlyIn24) {
        add(traits.corosync2, key, flat.has(key));
    }
}

Traits find_traits(const FlatConfig& flat) {
    Traits traits;
    add_version_options(flat, traits);
    const auto any_interface = [&](const std::string& name, auto matches) {
        return std::ranges::any_of(flat.interfaces, [&](const auto& section) {
            const auto* key = flat.find(totem::text("totem.interface.{}.{}", section.number, name));
            return key != nullptr && matches(*key);
        });
    };
    for (const auto* name : {"bindnetaddr", "mcastaddr", "broadcast"}) {
        if (any_interface(name, [](const Key&) { return true; })) {
            traits.not_knet.emplace_back(name);
        }
    }
    for (const auto& node : flat.nodes) {
        const auto path = totem::text("nodelist.node.{}.", node.number);
        traits.several_networks |= flat.has(path + "ring0_addr") && flat.has(path + "ring1_addr");
    }
    traits.no_nodelist = flat.nodes.empty() && !flat.interfaces.empty();
    traits.knet_refuses =
        traits.no_nodelist || any_interface("ttl", [](const Key& key) { return key.number != 1; });
    return traits;
}

// One decision: the version whose default applies, and why.
struct Guess {
    bool corosync2 = true;
    std::string reason;
    History choice = History::kNone;  // what the host should remember
};

Guess by_options_of_2(const std::vector<std::string>& names) {
    return {true, "the file has options of corosync 2 (" + totem::joined(names) + ')',
            History::kCorosync2};
}

Guess by_history(History history) {
    return history == History::kCorosync2
               ? Guess{true, "totemd has read the file so on this host before", history}
               : Guess{false, "the state directory shows that corosync 3 ran on this host",
                       history};
}

Guess guess_transport(const Traits& traits, History history) {
    if (traits.knet_refuses) {
        return {true, "only corosync 2 runs such a file", History::kNone};
    }
    if (history != History::kNone) {
        return by_history(history);
    }
    if (!traits.corosync3.empty()) {
        return {false,
                "the file has options of corosync 3 (" + totem::joined(traits.corosync3) + ')',
                History::kCorosync3};
    }
    if (traits.corosync2.empty() && traits.not_knet.empty()) {
        return {false, "the file reads as one for corosync 3", History::kCorosync3};
    }
    return by_options_of_2(traits.corosync2.empty() ? traits.not_knet : traits.corosync2);
}

Guess guess_secauth(const Traits& traits, History history) {
    if (traits.no_nodelist) {
        return {true, "only corosync 2 runs such a file", History::kNone};
    }
    const bool only_3 = !traits.corosync3.empty() && traits.corosync2.empty();
    if (history == History::kCorosync2 || (history == History::kCorosync3 && !only_3)) {
        return by_history(history);
    }
    if (only_3 || (!traits.corosync3.empty() && !traits.several_networks)) {
        return {false,
                "the file has options of corosync 3 (" + totem::joined(traits.corosync3) + ')',
                History::kNone};
    }
    if (traits.corosync2.empty()) {
        return {true, "nothing in the file rules out sealing", History::kCorosync2};
    }
    return by_options_of_2(traits.corosync2);
}

class Reading {
  public:
    Reading(const FlatConfig& flat, History history, TotemConfig& totem, Report& report)
        : flat_(flat),
          traits_(find_traits(flat)),
          history_(history),
          totem_(totem),
          report_(report) {}

    void decide();

  private:
    // False: the file names no transport that exists.
    [[nodiscard]] bool transport();
    void read_knet();
    void read_udp();
    [[nodiscard]] bool secauth();
    [[nodiscard]] bool missing_secauth();
    void warn_of_crypto(const Key* secauth, bool sealed);
    void assume(const Guess& guess, const std::string& line);
    void warn_of_new_machines(const std::string& line, const std::string& theirs);

    const FlatConfig& flat_;
    Traits traits_;
    History history_;
    TotemConfig& totem_;
    Report& report_;
    std::vector<std::string> lines_;  // that would say what is assumed
    std::string reason_;
};

void Reading::assume(const Guess& guess, const std::string& line) {
    lines_.push_back('\'' + line + '\'');
    if (reason_.empty()) {
        reason_ = guess.reason;
    }
    if (guess.choice != History::kNone) {
        totem_.choice = guess.choice;
    }
}

// They have no history.
void Reading::warn_of_new_machines(const std::string& line, const std::string& theirs) {
    if (line != theirs) {
        report_.warning(flat_.line_of("totem.version"),
                        "a new or reinstalled machine would assume '" + theirs +
                            "', and could not join. Write '" + line + "' in section totem");
    }
}

bool Reading::transport() {
    if (const auto* key = flat_.find("totem.transport")) {
        for (const auto transport : {Transport::kUdp, Transport::kKnet}) {
            totem_.transport = key->text == to_string(transport) ? transport : totem_.transport;
        }
        return true;
    }
    if (flat_.is_bad("totem.transport")) {
        return false;
    }
    const Guess guess = guess_transport(traits_, history_);
    totem_.transport = guess.corosync2 ? Transport::kUdp : Transport::kKnet;
    const auto line = [](const Guess& each) {
        return each.corosync2 ? "transport: udp" : "transport: knet";
    };
    assume(guess, line(guess));
    warn_of_new_machines(line(guess), line(guess_transport(traits_, History::kNone)));
    return true;
}

// Only corosync 3 runs knet, so its defaults apply whatever else the file has.
void Reading::read_knet() {
    totem_.dialect = Dialect::kCorosync3;
    totem_.knet = build_knet(flat_, report_);
    totem_.secauth = totem_.knet.encrypts() || totem_.knet.crypto_hash != "none";
    if (!flat_.has("totem.secauth") && !flat_.has("totem.crypto_cipher") &&
        !flat_.has("totem.crypto_hash")) {
        assume({false, "that is the default with knet", History::kNone}, "secauth: off");
    }
}

bool Reading::missing_secauth() {
    const Guess guess = guess_secauth(traits_, history_);
    const auto line = [](const Guess& each) {
        return each.corosync2 ? "secauth: on" : "secauth: off";
    };
    assume(guess, line(guess));
    warn_of_new_machines(line(guess), line(guess_secauth(traits_, History::kNone)));
    return guess.corosync2;
}

void Reading::warn_of_crypto(const Key* secauth, bool sealed) {
    std::vector<std::string> given;
    std::uint32_t line = 0;
    for (const std::string name : {"crypto_cipher", "crypto_hash"}) {
        if (const auto* key = flat_.find("totem." + name)) {
            given.emplace_back(name + " '" + key->text + '\'');
            line = line == 0 ? key->line : line;
        }
    }
    if (secauth != nullptr && (secauth->text == "on") != sealed) {
        report_.warning(secauth->line, "'secauth: " + secauth->text + "' contradicts " +
                                           totem::joined(given, " with ") +
                                           ". totemd seals frames, as with 'secauth: on'. Remove "
                                           "the lines that do not apply");
    } else {
        report_.warning(line, totem::joined(given, " with ") +
                                  (sealed ? " is taken as 'secauth: on': totemd seals whole "
                                            "frames with its own authenticated cipher "
                                            "(libsodium)"
                                          : " is taken as 'secauth: off'"));
    }
}

bool Reading::secauth() {
    const auto* secauth = flat_.find("totem.secauth");
    const auto cipher = flat_.text("totem.crypto_cipher");
    const auto hash = flat_.text("totem.crypto_hash");
    const bool wanted = secauth != nullptr && secauth->text == "on";
    const bool has_cipher = !cipher.empty() && cipher != "none";
    const bool crypto_on = has_cipher || (!hash.empty() && hash != "none");
    // corosync 2 has a hash by default, corosync 3 only with secauth.
    const bool default_hash = wanted || traits_.no_nodelist ||
                              (secauth == nullptr && totem_.dialect == Dialect::kCorosync24);
    if (has_cipher && (hash.empty() ? !default_hash : hash == "none")) {
        report_.problem(Stage::kTotem, flat_.line_of("totem.crypto_cipher"),
                        "crypto_cipher requires crypto_hash with value other than none");
        return true;
    }
    if (crypto_on || (cipher == "none" && hash == "none")) {
        warn_of_crypto(secauth, crypto_on);
        return crypto_on || wanted;
    }
    if (secauth != nullptr) {
        return wanted;
    }
    return flat_.is_bad("totem.secauth") || flat_.is_bad("totem.crypto_cipher") ||
           flat_.is_bad("totem.crypto_hash") || missing_secauth();
}

void Reading::read_udp() {
    const bool for_2 =
        traits_.no_nodelist || (!traits_.corosync2.empty() && traits_.corosync3.empty());
    totem_.dialect = for_2 ? Dialect::kCorosync24 : Dialect::kCorosync3;
    totem_.secauth = secauth();
    if (totem_.choice == History::kCorosync3 && for_2) {
        totem_.dialect = Dialect::kCorosync3;  // the other nodes may still run it
    }
}

void Reading::decide() {
    const bool usable = transport();
    if (totem_.transport == Transport::kKnet) {
        read_knet();
    } else {
        read_udp();
    }
    if (usable && !lines_.empty()) {
        totem_.assumption = "assuming " + totem::joined(lines_) + " because " + reason_ + ". Add " +
                            (lines_.size() == 1 ? "this line" : "these lines") +
                            " to section totem to settle it";
    }
}

}  // namespace

bool means_knet(const FlatConfig& flat, History history) {
    if (flat.has("totem.transport") || flat.is_bad("totem.transport")) {
        return flat.text("totem.transport") == "knet";
    }
    return !guess_transport(find_traits(flat), history).corosync2;
}

void decide_reading(const FlatConfig& flat, History history, TotemConfig& totem, Report& report) {
    Reading{flat, history, totem, report}.decide();
}

}  // namespace totem::config
