#include "pvecm/history/history_run.h"

#include <filesystem>
#include <utility>

#include "cfs/core/tree/web_paths.h"

namespace pvecm::history {

namespace {

Json text_or_null(const std::string& text) { return text.empty() ? Json() : Json(text); }

}  // namespace

Json Run::json_of(const FileVersion& version) const {
    const Json node{{"id", version.node}, {"name", node_of(version)}};
    const Json author{{"program", version.author.program},
                      {"login", version.author.login},
                      {"user", text_or_null(version.author.user)},
                      {"task", text_or_null(version.author.task)}};
    return {{"path", version.path},
            {"version", version.number},
            {"time", version.time},
            {"node", version.node != 0 ? node : Json()},
            {"action", version.action},
            {"other_path", text_or_null(version.other)},
            {"changes", version.changes},
            {"exact", version.exact},
            {"exists", version.exists},
            {"size", version.size},
            {"owner_only", is_closed(version)},
            {"content_kept", version.readable},
            {"author", version.author.is_known() ? author : Json()}};
}

bool Run::is_closed(const FileVersion& version) const {
    return version.owner_only && !cfs::is_web_certificate_path(version.path) &&
           (rules == cfs::AccessRules::kPlain || !cfs::is_web_path(version.path, false));
}

void Run::note_silence(const std::string& why) const {
    if (!why.empty() && !values.flag("json")) {
        context.out.flush();
        context.err << "No other node's history can be read, so what this node has missed may be "
                       "absent, or lack its time and author: "
                    << why << '\n';
    }
}

// Local mode writes as node 1, and reports this host's name under id 0.
std::string Run::node_of(const FileVersion& version) const {
    const bool local = status.node == 0 && status.writable && version.node == 1;
    return version.node == 0 ? "-" : name_of(status, local ? 0 : version.node);
}

int Run::check_known(const std::string& path) const {
    std::error_code error;
    if (std::filesystem::exists(cfsd.mount() + path, error)) {
        return kDone;
    }
    bool known = false;
    const auto note = [&known](const FileVersion& /*version*/) {
        known = true;
        return false;
    };
    if (const auto visited = history.visit(path, note); !visited) {
        return fail(visited.error().text);
    }
    for (const FileHistory::Other& other : history.others()) {
        if (!known) {
            std::ignore = history.on(other.node).visit(path, note);  // it may stop meanwhile
        }
    }
    if (!known) {
        note_silence(history.silence());
    }
    return known ? kDone : fail(file_label(path) + " does not exist, and has no history");
}

std::string author_text(const cfs::control::Author& author) {
    if (!author.is_known()) {
        return "unknown";
    }
    std::string text = author.user.empty() ? author.login : author.user;
    if (!author.user.empty() && author.shows_login()) {
        text += " (login " + author.login + ')';
    }
    const std::string what = author.task.empty() ? author.program : "task " + author.task;
    return printable_path(what.empty() ? text : text + ", " + what);
}

}  // namespace pvecm::history
