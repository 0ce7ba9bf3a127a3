#include "totemctl/health/unfinished_join.h"

#include <algorithm>
#include <vector>

#include "totem/core/parse_number.h"
#include "totemctl/health/mount_probe.h"
#include "totemctl/health/stored_names.h"
#include "totemctl/health/unfinished_move.h"

namespace totemctl::health {

namespace {

// Each name and each value is written as LENGTH, a colon and the bytes.
Keys journal_fields(std::string_view text) {
    std::vector<std::string> parts;
    for (std::size_t colon = 0; (colon = text.find(':')) != std::string_view::npos;) {
        const std::size_t length = totem::leading_number<std::size_t>(text).value_or(0);
        parts.emplace_back(text.substr(colon + 1, length));
        text.remove_prefix(colon + 1 + parts.back().size());
    }
    Keys fields;
    for (std::size_t i = 1; i < parts.size(); i += 2) {
        fields[parts[i - 1]] = parts[i];
    }
    return fields;
}

// Repeating a change that another has overtaken would undo that one.
bool has_unfinished_apply(const Sources& sources) {
    Keys journal = journal_fields(text_or_empty(sources.var_lib + "/corosync/unfinished-apply"));
    if (journal.empty()) {
        return false;
    }
    const std::string host = text_or_empty(sources.config_path);
    return host == journal["found"] || host == journal["wanted"];
}

}  // namespace

void read_unfinished_join(const Sources& sources, ::health::Facts& facts) {
    const bool disk_hangs = std::ranges::any_of(
        facts.host.bad_paths, [](const ::health::PathFacts& path) { return path.error.empty(); });
    if (disk_hangs) {
        return;
    }
    if (is_this_host(sources)) {
        facts.host.move = read_unfinished_move();
    }
    if (!sources.whole_stack) {
        return;
    }
    if (is_this_host(sources)) {
        const StoredNames names = read_stored_names();
        facts.host.stored_name = names.at_boot;
        facts.host.former_name = names.former;
        facts.host.unfinished_rename = names.staged;
    }
    facts.host.unfinished_apply = has_unfinished_apply(sources);
    Keys journal = journal_fields(text_or_empty(sources.var_lib + "/pve-cluster/unfinished-join"));
    if (!journal.contains("host")) {
        return;
    }
    const std::string command = "pvecm add " + journal["host"];
    const bool separated_by_hand = journal.contains("installed") && !facts.config.exists;
    if (journal.contains("keep_guests")) {
        facts.host.unfinished_join = command + " -keep-guests";
        facts.host.guests_backup = journal["backup"];
    } else if (!separated_by_hand) {
        facts.host.unfinished_join = command;
    }
}

}  // namespace totemctl::health
