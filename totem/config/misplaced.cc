#include "totem/config/misplaced.h"

#include <algorithm>
#include <cstddef>
#include <string>
#include <string_view>

#include "totem/config/schema.h"

namespace totem::config {

namespace {

constexpr unsigned kTyposMax = 2;

std::string lower_case(std::string text) {
    std::ranges::transform(text, text.begin(), [](char c) {
        return c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
    });
    return text;
}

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
    return within_edits(lower_case(key.name.substr(key.name.rfind('.') + 1)), option, kTyposMax);
}

bool asks_for_sealing(const Key& key) {
    return (resembles(key, "secauth") || resembles(key, "crypto_cipher") ||
            resembles(key, "crypto_hash")) &&
           !is_word("off|no|none|false|0", lower_case(key.text));
}

bool asks_for_quorum(const Key& key) {
    return lower_case(key.text).find("votequorum") != std::string::npos ||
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

void check_misplaced(const FlatConfig& flat, const ClusterConfig& config, Report& report) {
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
    if (!config.quorum.provider.empty()) {
        return;
    }
    const auto unknown = std::ranges::find_if(flat.unknown, asks_for_quorum);
    const Key* key = unknown != flat.unknown.end() ? &*unknown : quorum_option(config);
    if (key != nullptr) {
        report.problem(Stage::kTotem, key->line,
                       "'" + key->name +
                           "' does not switch quorum on, so every part of a split cluster would be "
                           "quorate. Write 'provider: corosync_votequorum' in a top-level section "
                           "quorum, or remove this line");
    }
}

}  // namespace totem::config
