#include "pvecm/guests/firewall.h"

#include <algorithm>
#include <vector>

#include "pvecm/guests/definitions.h"

namespace pvecm::guests {

namespace {

using FirewallName = FirewallFile::Name;

void add_addresses(const std::string& list, std::vector<FirewallName>& names) {
    for (const std::string& part : split(list, ",! ")) {
        const bool set = part.starts_with('+');
        names.emplace_back(set ? "IP set" : "alias", part.substr(set ? 1 : 0));
    }
}

void add_names_of_rule(const std::string& rule, std::vector<FirewallName>& names) {
    std::string before;
    for (const std::string& word : split(rule, " ")) {
        if (before == "group") {
            names.emplace_back("group", word);
        } else if (is_one_of(before, "-source -dest")) {
            add_addresses(word, names);
        }
        before = word;
    }
}

// The names in the lines of a definition, with their scopes, such as "dc/office". Addresses are
// among them, but nothing defines those.
std::vector<FirewallName> names_in(const std::string& kind, const Lines& lines) {
    std::vector<FirewallName> names;
    for (const std::string& line : lines) {
        (kind == "IP set" ? add_addresses : add_names_of_rule)(line, names);
    }
    return names;
}

// In cluster.fw, "dc/office" and "office" are the same.
Lines unscoped(Lines lines) {
    for (std::string& line : lines) {
        for (std::size_t at = 0; (at = line.find("dc/", at)) != std::string::npos; ++at) {
            const bool starts = at == 0 || std::string_view(" ,+!").find(line[at - 1]) < 4;
            line.erase(at, starts ? 3 : 0);
        }
    }
    return lines;
}

bool means_the_same(const FirewallName& name, Lines own, Lines theirs) {
    if (name.first == "IP set" || name.first == "options") {
        std::ranges::sort(own);
        std::ranges::sort(theirs);
    }
    // The cluster may block more.
    return name == FirewallName{"IP set", "blacklist"} ? std::ranges::includes(theirs, own)
                                                       : own == theirs;
}

Lines with_enabled_rules(const std::vector<Guest>& guests, const Files& files) {
    Lines ids;
    for (const Guest& guest : guests) {
        if (FirewallFile(text_of(files, guest.firewall_path())).enabled()) {
            ids.push_back(guest.id);
        }
    }
    return ids;
}

}  // namespace

FirewallFile::FirewallFile(std::string_view text, bool enabled_by_default)
    : enabled_(enabled_by_default) {
    Name section;
    for (const std::string_view whole : lines_of(text)) {
        const std::string line = lowered(trimmed(whole.substr(0, whole.find('#'))));
        const Lines words = split(line, "[] \t");
        if (words.empty() || line.starts_with('|')) {
            continue;
        }
        if (line.starts_with('[')) {
            section = {words[0] == "ipset" ? "IP set" : words[0], words.back()};
            definitions_.try_emplace(section);
        } else {
            add(section, words);
        }
    }
}

void FirewallFile::add(const Name& section, Lines words) {
    if (section.first == "options") {
        words = split(joined(words, " "), ": ");
        enabled_ = words.size() == 2 && words[0] == "enable" ? is_on(words[1]) : enabled_;
        // Those that are not the default.
        if (const std::string option = joined(words, "=");
            option.starts_with("policy_") &&
            !is_one_of(option, "policy_in=drop policy_out=accept policy_forward=accept")) {
            definitions_[section].push_back(option);
        }
    } else if (section.first == "aliases") {
        definitions_[{"alias", words[0]}] = {words.back()};
    } else {
        for (std::string& word : words) {
            word.erase(0, word.starts_with("--") ? 1 : 0);
        }
        definitions_[section].push_back(joined(words, " "));
    }
}

const Lines* FirewallFile::find(const Name& name) const {
    const auto found = definitions_.find(name);
    return found != definitions_.end() ? &found->second : nullptr;
}

std::set<FirewallName> Firewalls::used_by(const FirewallFile& rules) const {
    std::vector<FirewallName> open;
    for (const auto& [definition, lines] : rules.definitions()) {
        std::ranges::copy_if(names_in(definition.first, lines), std::back_inserter(open),
                             [&](const FirewallName& name) { return rules.find(name) == nullptr; });
    }
    // No rule needs to name this one.
    const FirewallName blacklist{"IP set", "blacklist"};
    if (const Lines* lines = own_.find(blacklist);
        rules.enabled() && own_.enabled() && lines != nullptr && !lines->empty()) {
        open.push_back(blacklist);
    }
    std::set<FirewallName> used;
    while (!open.empty()) {
        const FirewallName name{open.back().first, unscoped({open.back().second})[0]};
        open.pop_back();
        if (const Lines* lines = own_.find(name); used.insert(name).second && lines != nullptr) {
            std::ranges::copy(names_in(name.first, *lines), std::back_inserter(open));
        }
    }
    return used;
}

Lines Firewalls::problems(const FirewallFile& rules) const {
    Lines problems;
    if (rules.enabled() && own_.enabled() && !cluster_.enabled()) {
        problems.emplace_back(
            "would lose its firewall, because the cluster's is off. Enable it in the cluster's "
            "firewall/cluster.fw");
    }
    for (const FirewallName& name : used_by(rules)) {
        const Lines* theirs = cluster_.find(name);
        if (own_.find(name) == nullptr) {
            std::ranges::copy(
                name.first == "IP set" ? sdn_set_problems(name.second, sides_) : Lines{},
                std::back_inserter(problems));
        } else if (theirs == nullptr ||
                   !means_the_same(name, unscoped(*own_.find(name)), unscoped(*theirs))) {
            problems.push_back("uses the firewall's " + name.first + " '" + name.second +
                               "', which the cluster " +
                               (theirs == nullptr ? "lacks" : "defines differently") +
                               ". Define it alike in firewall/cluster.fw on both sides");
        }
    }
    return problems;
}

Lines Firewalls::notes(const std::vector<Guest>& guests) const {
    if (own_.enabled() && !cluster_.enabled()) {
        return {"the cluster's firewall is off, so this node loses its own"};
    }
    if (!own_.enabled() && cluster_.enabled()) {
        const Lines ids = with_enabled_rules(guests, sides_.own);
        return {"the cluster's firewall is on, and will filter this node too" +
                (ids.empty()
                     ? ""
                     : ", and these guests, whose rules have no effect now: " + joined(ids))};
    }
    const auto lines = [](const FirewallFile& file, const FirewallName& name) {
        return file.find(name) != nullptr ? unscoped(*file.find(name)) : Lines{};
    };
    const auto differs = [&](const FirewallName& name) {
        return !means_the_same(name, lines(own_, name), lines(cluster_, name));
    };
    if (own_.enabled() && (differs({"rules", "rules"}) || differs({"options", "options"}) ||
                           differs({"IP set", "management"}))) {
        return {
            "the rules, the policies and the IP set 'management' of the cluster's firewall replace "
            "this node's, which differ"};
    }
    return {};
}

}  // namespace pvecm::guests
