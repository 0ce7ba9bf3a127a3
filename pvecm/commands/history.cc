// `pvecm log|show|diff|revert`: the history of the files in /etc/pve, and undo.
//
// Exit status: 0 done; 1 cfsd refuses or does not answer, or there is no such version; 255 for a
// wrong command line.
#include <algorithm>
#include <ctime>
#include <filesystem>
#include <nlohmann/json.hpp>
#include <ostream>
#include <ranges>
#include <set>
#include <sys/prctl.h>

#include <boost/algorithm/hex.hpp>

#include "pvecm/commands/all.h"
#include "pvecm/conflict/comparison.h"
#include "pvecm/conflict/files_report.h"
#include "pvecm/history/directory_revert.h"
#include "pvecm/history/file_lock.h"
#include "pvecm/history/history_run.h"
#include "pvecm/history/period.h"
#include "pvecm/history/undo.h"
#include "pvecm/history/unified_diff.h"
#include "pvecm/membership/node_directory.h"
#include "pvecm/tree_path.h"
#include "totem/core/parse_number.h"
#include "totem/core/text.h"
#include "totem/host/follow_quorum.h"

namespace pvecm {

namespace history {
namespace {

namespace control = cfs::control;
namespace fs = std::filesystem;

// ---- the command line ---------------------------------------------------------------------------

Named split_version(const std::string& typed) {
    const std::size_t at = typed.rfind('@');
    if (at == std::string::npos) {
        return {typed, std::nullopt};
    }
    const auto number = totem::parse_number<std::uint64_t>(typed.substr(at + 1));
    return {number ? typed.substr(0, at) : typed, number};
}

std::optional<std::uint32_t> chosen_node(const Values& values, const FilesStatus& status) {
    const std::string* wanted = values.find("node");
    if (wanted == nullptr) {
        return 0;
    }
    const auto ids = status.names | std::views::transform(&control::NodeName::id);
    return node_called(*wanted, status, {ids.begin(), ids.end()});
}

Result<control::HistoryFilter> filter_of(const Values& values) {
    const std::string* by = values.find("by");
    control::HistoryFilter filter{.guest = values.number("guest"), .by = by != nullptr ? *by : ""};
    const std::time_t now = std::time(nullptr);
    for (const std::string option : {"since", "until"}) {
        const std::string* text = values.find(option);
        const auto period = text != nullptr ? parse_period(*text, now) : Period{};
        if (!period) {
            return std::unexpected{'-' + option + ": '" + printable_path(values.text(option)) +
                                   "' is no time. Examples: " + std::string(kTimeExamples)};
        }
        filter.since = option == "since" ? period->first : filter.since;
        filter.until = option == "until" ? period->last : filter.until;
    }
    if (filter.until != 0 && filter.until < filter.since) {
        return std::unexpected{"-until (" + file_time_text(filter.until) + ") is before -since (" +
                               file_time_text(filter.since) + ')'};
    }
    return filter;
}

// Reads at most `Most` paths, asks cfsd for its state, and runs `Body`.
template <int (*Body)(Run&), std::size_t Most>
int with_history(Context& context, const Values& values) {
    const Cfsd cfsd(context);
    const auto reply = cfsd.call({.command = std::string(control::kState)});
    const FilesStatus status = reply ? reply->state : FilesStatus{};
    const auto node = chosen_node(values, status);
    Run run{context, values, cfsd, status, {cfsd, status, node.value_or(0)}, {}};
    std::vector<std::string> words = values.rest();
    if (const std::string* path = values.find("path")) {
        words.insert(words.begin(), *path);
    }
    if (words.size() > Most) {
        return run.fail("too many arguments: '" + printable_path(words[Most]) + "'", kFailed);
    }
    const auto filter = filter_of(values);
    if (!filter) {
        return run.fail(filter.error(), kFailed);
    }
    run.filter = *filter;
    if (status.follows_quorum || totem::host::follow_quorum(std::nullopt, context.root).on) {
        run.rules = cfs::AccessRules::kProxmox;
    }
    if (!reply) {
        return run.fail(reply.error().text);
    }
    if (!node) {
        return run.fail("there is no node '" + values.text("node") + "': see pvecm nodes", kFailed);
    }
    for (const std::string& word : words) {
        if (word.ends_with('@')) {
            return run.fail("'" + printable_path(word) + "' lacks a version after the @", kFailed);
        }
        const Named typed = split_version(word);
        const auto path = path_in_tree(cfsd.mount(), typed.path);
        if (!path) {
            return run.fail("'" + printable_path(word) + "' is no path in " + cfsd.mount(),
                            kFailed);
        }
        run.named.push_back({*path, typed.number});
    }
    return Body(run);
}

// ---- show and diff ------------------------------------------------------------------------------

Cfsd::Result<FileContent> content_of(const Run& run, const Named& named) {
    const auto version = run.history.find(named.path, named.number);
    return version ? run.history.read(*version) : std::unexpected{version.error()};
}

// As "content" if it is UTF-8, else as "content_hex".
void add_content(Json& json, const std::string& bytes) {
    const Json text = bytes;
    if (text.dump(-1, ' ', false, Json::error_handler_t::ignore) ==
        text.dump(-1, ' ', false, Json::error_handler_t::replace)) {
        json["content"] = text;
        return;
    }
    json["content_hex"] = boost::algorithm::hex_lower(bytes);
}

int show(Run& run) {
    const auto content = content_of(run, run.named.front());
    if (!content) {
        return run.fail(content.error().text);
    }
    const FileVersion& version = content->version;
    if (!version.exists) {
        return run.fail(version_label(version) + " is a removal, and has no content" +
                        run.history.see_log(version.path));
    }
    Json json = run.json_of(version);
    if (run.values.flag("json")) {
        add_content(json, content->bytes);
    }
    return run.print(content->bytes, json);
}

Cfsd::Result<FileContent> content_before(const Run& run, const FileVersion& version) {
    const auto change = run.history.change_of(version);
    if (!change) {
        return std::unexpected{change.error()};
    }
    return change->before;
}

int diff(Run& run) {
    if (run.filter.since != 0) {
        return print_diff_since(run);
    }
    if (run.named.empty()) {
        return run.fail("name a file, or a time as in: pvecm diff -since 2h", kFailed);
    }
    const Named& first = run.named.front();
    const bool one = run.named.size() == 1;
    if (!one && run.values.flag("change")) {
        return run.fail("-change takes one version", kFailed);
    }
    const bool change = one && (!first.number || run.values.flag("change"));
    const auto to = content_of(run, one && !change ? Named{first.path, {}} : run.named.back());
    if (!to) {
        return run.fail(to.error().text);
    }
    const auto from = change ? content_before(run, to->version) : content_of(run, first);
    if (!from) {
        return run.fail(from.error().text);
    }
    const auto diffs = unified_diffs(run.context, {{*from, *to}});
    if (!diffs) {
        return run.fail(diffs.error().text);
    }
    const std::string& text = diffs->front();
    const FileVersion& old = from->version;
    if (text.empty() && !run.values.flag("json")) {
        const bool mode = run.is_closed(old) != run.is_closed(to->version);
        run.context.err << "The contents are equal" << (mode ? "; the modes differ.\n" : ".\n");
    }
    return run.print(text, {{"from", old.number != 0 ? run.json_of(old) : Json()},
                            {"to", run.json_of(to->version)},
                            {"diff", text}});
}

// ---- revert -------------------------------------------------------------------------------------

std::string revert_text(const Run& run, const Reverted& done) {
    const std::string file = printable_path(run.cfsd.mount() + done.to.path);
    if (done.result == "unchanged") {
        return file + " is as " + version_label(done.to) + " already.";
    }
    if (done.result == "moved") {
        return "Moved " + printable_path(run.cfsd.mount() + done.moved_from) + " back to " + file +
               '.';
    }
    return done.result == "removed" ? "Removed " + file + ", which did not exist then."
                                    : totem::text("Restored {} to version {} of {}.", file,
                                                  done.to.number, file_time_text(done.to.time));
}

int revert_one_file(Run& run, const FileVersion& last) {
    const Named& named = run.named.front();
    if (run.values.flag("dry-run")) {
        return run.fail("-dry-run is for a directory. For a file, see " +
                            run.history.command("diff", named.path, named.number),
                        kFailed);
    }
    // Undoing a rename changes its other end too.
    const std::string this_node = membership::local_node_name(run.context);
    std::vector<FileLock> locks;
    for (const std::string& name :
         std::set{lock_for_file(named.path, this_node),
                  lock_for_file(named.number ? "" : last.other, this_node)}) {
        auto lock = FileLock::take(run.context, name);
        if (!lock) {
            return run.fail(lock.error());
        }
        locks.push_back(std::move(*lock));
    }
    FileWriter writer(run.cfsd.mount(), FileWriter::Target::kMount);
    const auto done = revert_file(run.history, writer, named.path, named.number);
    run.context.err << writer.closed_text();
    if (!done) {
        return run.fail(done.error().text);
    }
    if (!done->to.owner_only && !run.values.flag("json")) {
        run.context.err << writer.still_closed_text({done->to.path});
    }
    const std::string text = revert_text(run, *done);
    if (done->result != "unchanged") {
        run.context.host.log("revert by " + run.context.host.operator_name() + ": " + text);
    }
    if (done->result == "restored" && !done->moved_from.empty()) {
        run.context.err << "That change was a rename, and its other end is left as it is"
                        << run.history.see_log(done->moved_from) << '\n';
    }
    return run.print(text + '\n',
                     {{"path", done->to.path},
                      {"result", done->result},
                      {"version", done->to.number != 0 ? Json(done->to.number) : Json()}});
}

int revert_path(Run& run) {
    const Named& named = run.named.front();
    if (named.path == "/corosync.conf") {
        return run.fail(
            "corosync.conf needs a check and a higher config_version: run\n"
            "    pvecm show corosync.conf@N >FILE && pvecm config apply FILE",
            kFailed);
    }
    if (!run.values.flag("dry-run") && !run.cfsd.takes_writes(run.status)) {
        return run.fail(run.cfsd.mount() + " is read-only (" + run.status.reason_text +
                        "): see pvecm status");
    }
    const bool directory =
        named.path.empty() ||
        FileWriter(run.cfsd.mount(), FileWriter::Target::kMount).is_directory(named.path);
    const auto file = run.history.find(named.path, std::nullopt);
    if (file && !directory) {
        return revert_one_file(run, *file);
    }
    const std::uint32_t node = chosen_node(run.values, run.status).value_or(0);
    const auto removals = find_removal_run(run.cfsd, run.status, {named.path, named.number, node});
    if (!removals) {
        return run.fail(removals.error().text);
    }
    // Nothing shows that it was a directory, unless it is `nodes` or a node's.
    if (!directory && removals->removals.empty() && named.path != "/nodes" &&
        fs::path(named.path).parent_path() != "/nodes") {
        return run.fail(file.error().text);
    }
    return revert_directory(run.context, run.values, run.status, *removals);
}

int revert(Run& run) {
    ::prctl(PR_SET_NAME, "pvecm revert");  // the program that the history shows
    const int exit_code = revert_path(run);
    // The history has the public half of Proxmox's key for login tickets, and not the private one.
    std::error_code error;
    if (exit_code != kFailed && fs::exists(run.cfsd.mount() + "/authkey.pub", error) &&
        !fs::exists(run.cfsd.mount() + "/priv/authkey.key", error)) {
        run.context.err << "priv/authkey.key is missing, so logins to the web interface fail. "
                           "Restore it from a backup, or make a new one: pvecm updatecerts\n";
    }
    return exit_code;
}

std::vector<Command> table() {
    const Parameter json{"json", Format::kFlag, "Print JSON."};
    const Parameter node{"node", Format::kText, "Use only the history of this node (name or id)."};
    const Parameter limit{"limit", Format::kInteger,
                          "Show at most this many changes, or all with 0. The default is 30."};
    const Parameter change{"change", Format::kFlag, "Compare PATH@N with what it replaced."};
    const Parameter path{"path", Format::kText,
                         "A file in /etc/pve, or PATH@N for a version that pvecm log shows."};
    const Parameter since{"since", Format::kText,
                          "Only changes from this time on, such as '2027-01-05 02:03', 14:40, "
                          "yesterday, 1h30m or '2 days ago'."};
    const Parameter until{"until", Format::kText,
                          "Only changes up to this time. A date includes its whole day."};
    const Parameter guest{"guest", Format::kInteger,
                          "Only the configuration and firewall file of this guest, on any node.",
                          1};
    const Parameter by{"by", Format::kText,
                       "Only the changes of this Proxmox user, login, program or type of task."};
    const Parameter moment{
        "since", Format::kText,
        "Show all that differs from this time, such as '2027-01-05 02:03', 14:40, yesterday, "
        "1h30m or '2 days ago'."};
    return {
        {"log",
         "List the changes of a file, of a directory or of all /etc/pve, newest first, with "
         "their authors.",
         {.options = {since, until, guest, by, limit, node, json}, .rest = "path"},
         with_history<print_log, 1>},
        {"show",
         "Print a version of a file.",
         {.arguments = {path}, .options = {node, json}},
         with_history<show, 1>},
        {"diff",
         "Show the last change of PATH, or compare PATH@N with the current file or with a "
         "second path. With -since, compare a file, a directory or all /etc/pve with an earlier "
         "time.",
         {.options = {moment, change, node, json}, .rest = "path"},
         with_history<diff, 2>},
        {"revert",
         "Undo the last change of a file, or go back to PATH@N. For a directory, bring back "
         "the files that were last removed below it.",
         {.arguments = {{"path", Format::kText, "A file or directory in /etc/pve, or PATH@N."}},
          .options = {{"dry-run", Format::kFlag, "For a directory: only list what would change."},
                      node,
                      {"yes", Format::kFlag, "For a directory: do not ask."},
                      json}},
         with_history<revert, 1>}};
}

}  // namespace
}  // namespace history

std::vector<Command> history_commands() { return history::table(); }

}  // namespace pvecm
