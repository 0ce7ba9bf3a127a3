#include "totem/config/misplaced.h"

#include <algorithm>
#include <cstddef>
#include <string>
#include <string_view>

#include <boost/algorithm/string/case_conv.hpp>

#include "totem/config/schema.h"

namespace totem::config {

namespace {

constexpr unsigned kTyposMax = 2;

// Whether at most `edits` insertions, deletions or replacements turn `a` into `b`.
bool within_edits(std::string_view a, std::string_view b, unsigned edits) {
    while (!a.empty() && !b.empty() && a.front() == b.front()) {
        a.remove_prefix(1);
        b.remove_prefix(1);
    }
    if (a.empty() || b.empty()) {
        return a.size() + b.size() <= edits;
    }
    return edits > 0 &&
           (within_edits(a.substr(1), b, edits - 1) || within_edits(a, b.substr(1), edits - 1) ||
            within_edits(a.substr(1), b.substr(1), edits - 1));
}

bool resembles(const Key& key, std::string_view option) {
    return within_edits(boost::to_lower_copy(key.name.substr(key.name.rfind('.') + 1)), option,
                        kTyposMax);
}

bool asks_for_sealing(const Key& key) {
    const std::string value =
        boost::to_lower_copy(key.text.substr(0, key.text.find_first_of(" \t#")));
    return (resembles(key, "secauth") || resembles(key, "crypto_cipher") ||
            resembles(key, "crypto_hash")) &&
           !value.empty() && !is_word("off|no|none|false|0", value);
}

bool names_provider(const Key& key) {
    return boost::to_lower_copy(key.text).contains("corosync_votequorum") ||
           resembles(key, "provider");
}

// The first line of section quorum that switches something on.
const Key* quorum_option(const ClusterConfig& config) {
    const Key* first = nullptr;
    for (const auto& key : config.keys) {
        if (key.name.starts_with("quorum.") && key.text != "0" &&
            (first == nullptr || key.line < first->line)) {
            first = &key;
        }
    }
    return first;
}

}  // namespace

void check_misplaced_sealing(const FlatConfig& flat, const ClusterConfig& config, Report& report) {
    const auto sealing = std::ranges::find_if(flat.unknown, asks_for_sealing);
    const TotemConfig& totem = config.totem;
    const bool encrypted =
        totem.transport == Transport::kKnet ? totem.knet.encrypts() : totem.secauth;
    if (!encrypted && sealing != flat.unknown.end()) {
        report.problem(Stage::kTotem, sealing->line,
                       "'" + sealing->name +
                           "' is not an option, and frames would be sent unsealed. Write 'secauth: "
                           "on' directly in section totem, or remove this line");
    }
}

std::optional<Warning> missing_provider(const ClusterConfig& config) {
    if (!config.quorum.provider.empty()) {
        return std::nullopt;
    }
    const auto misplaced = std::ranges::find_if(config.keys, names_provider);
    const Key* key = misplaced != config.keys.end() ? &*misplaced : quorum_option(config);
    if (key == nullptr) {
        return std::nullopt;
    }
    return Warning{config.file, key->line,
                   "'" + key->name +
                       "' does not switch quorum on, so every part of a split cluster is quorate. "
                       "Write 'provider: corosync_votequorum' in a top-level section quorum, or "
                       "remove this line"};
}

}  // namespace totem::config
