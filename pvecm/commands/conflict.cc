// `pvecm conflict show|keep|restore|dismiss`: compare the sides that wrote while apart, choose one,
// and deal with the changes that were saved. All of them work on any node.
//
// Exit status: 0 done; 1 cfsd refuses or does not answer, or a file was not restored; 255
// otherwise.
#include <algorithm>
#include <cerrno>
#include <nlohmann/json.hpp>
#include <ostream>
#include <sys/stat.h>

#include "cfs/core/tree/ha_status.h"
#include "pvecm/backup/closed_files.h"
#include "pvecm/commands/all.h"
#include "pvecm/conflict/comparison.h"
#include "pvecm/conflict/files_report.h"
#include "pvecm/conflict/restore.h"
#include "pvecm/tree_path.h"
#include "totem/core/text.h"
#include "totem/process/wait_until.h"

namespace pvecm {

namespace conflict {
namespace {

namespace control = cfs::control;
using Json = nlohmann::ordered_json;

struct Run {
    Context& context;
    const Values& values;
    Cfsd cfsd;
    FilesStatus status;

    [[nodiscard]] int fail(const std::string& text, int exit_code = kRefused) const {
        context.err << text << '\n';
        return exit_code;
    }
    void print(const std::string& text, const Json& json) const {
        context.out << (values.flag("json") ? json_output(json) : text);
    }
    [[nodiscard]] std::string shown(const std::string& path) const {
        return printable_path(cfsd.mount() + path);
    }
};

// Asks cfsd for its state, and runs `Body` with it.
template <int (*Body)(Run&)>
int with_state(Context& context, const Values& values) {
    Run run{context, values, Cfsd(context), {}};
    auto reply = run.cfsd.call({.command = std::string(control::kState)});
    if (!reply) {
        return run.fail(reply.error().text);
    }
    run.status = std::move(reply->state);
    if (const std::string* id = values.find("set")) {
        std::erase_if(run.status.saved, [&](const auto& set) { return set.id != *id; });
        if (run.status.saved.empty()) {
            return run.fail("no reachable node has the set '" + *id + "': see pvecm conflict show",
                            kFailed);
        }
    }
    return Body(run);
}

// ---- show ---------------------------------------------------------------------------------------

std::string describe(const std::optional<control::File>& file) {
    if (!file) {
        return "absent";
    }
    return file->type == control::kRegular
               ? totem::text("{} bytes, {}", file->size, file_time_text(file->mtime))
               : file->type;
}

Json file_json(const std::optional<control::File>& file) {
    return file ? Json{{"type", file->type}, {"size", file->size}, {"mtime", file->mtime}} : Json();
}

std::string show_sides(const Run& run, const SideFiles& files, Json& json) {
    const auto& sides = run.status.sides;
    std::string text =
        run.cfsd.mount() +
        " is read-only: nodes changed it while they were apart. These files differ:\n\n";
    for (const auto& side : sides) {
        json["sides"].push_back(named_nodes_json(run.status, side));
    }
    for (const auto& [path, versions] : files) {
        text += run.shown(path) + '\n';
        Json listed = Json::array();
        for (std::size_t i = 0; i < sides.size(); ++i) {
            text += "    " + names_of(run.status, sides[i]) + ": " + describe(versions[i]) + '\n';
            listed.push_back(file_json(versions[i]));
        }
        json["differences"].push_back({{"path", path}, {"sides", listed}});
    }
    return text + (files.empty() ? "(none)\n" : "") +
           "\nEach node still shows its own side's files. Choose a side with pvecm conflict keep "
           "NODE.\nThe changes of the other sides are then saved, and can be restored.\n";
}

std::string show_set(const Run& run, const control::SavedSet& set,
                     const std::vector<SavedFile>& files, Json& json) {
    std::string text = "Set " + set.id + ": " + saved_set_text(run.status, set) + '\n';
    text += set.outdated ? "    These are probably only old versions, and no lost changes.\n" : "";
    Json listed = Json::array();
    for (const SavedFile& saved : files) {
        std::string current(saved.current);
        current.resize(SavedFile::kDiffers.size(), ' ');
        text += "    " + current + "  " + run.shown(saved.file.path) +
                " (saved: " + describe(saved.file) +
                (saved.moved_to.empty() ? "" : "; now " + run.shown(saved.moved_to)) + ")\n";
        Json file{{"path", saved.file.path}, {"current", std::string(saved.current)}};
        file.update(file_json(saved.file));
        listed.push_back(file);
    }
    json["saved"].push_back({{"id", set.id},
                             {"time", set.time},
                             {"outdated", set.outdated},
                             {"nodes", named_nodes_json(run.status, set.nodes)},
                             {"files", listed}});
    return text;
}

std::string show_verdict(const FilesStatus& status, Json& json) {
    if (status.rule.empty()) {
        json["verdict"] = nullptr;
        return "";
    }
    const Json kept = status.kept == 0 ? Json() : named_nodes_json(status, {status.kept}).front();
    json["verdict"] = {{"rule", status.rule}, {"reason", status.rule_text}, {"kept", kept}};
    return (status.kept == 0
                ? "\nNo side is kept yet"
                : "\nThe last verdict kept the files of " + names_of(status, {status.kept})) +
           ": " + status.rule_text + " (rule " + status.rule + ").\n";
}

int show(Run& run) {
    std::erase_if(run.status.saved, [](const auto& set) { return set.files == 0; });
    Json json{{"sides", Json::array()}, {"differences", Json::array()}, {"saved", Json::array()}};
    std::string text = run.status.saved.empty()
                           ? "There is no conflict.\n"
                           : "No side has to be chosen. The changes below were saved.\n";
    if (!run.status.sides.empty()) {
        const auto files = compare_sides(run.cfsd, run.status);
        if (!files) {
            return run.fail(files.error().text);
        }
        text = show_sides(run, *files, json);
    }
    text += show_verdict(run.status, json);
    int exit_code = kDone;
    for (const auto& set : run.status.saved) {
        const auto files = compare_saved(run.cfsd, run.status, set);
        if (files) {
            text += '\n' + show_set(run, set, *files, json);
        } else {
            exit_code = run.fail("set " + set.id + ": " + files.error().text);
        }
    }
    if (run.status.saved.empty()) {
        text += "No reachable node has saved changes.\n";
    } else if (std::ranges::all_of(run.status.saved, &control::SavedSet::outdated)) {
        text += "\nDelete them with pvecm conflict dismiss.\n";
    } else {
        text +=
            "\nBring files back with pvecm conflict restore, then run pvecm conflict dismiss.\n";
    }
    run.print(text, json);
    return exit_code;
}

// ---- keep ---------------------------------------------------------------------------------------

// So that the next command finds what `node` has saved.
bool has_caught_up(const Run& run, std::uint32_t node) {
    const auto writable = [&] {
        const auto reply = run.cfsd.call({std::string(control::kState), node});
        return reply && reply->state.writable;
    };
    return totem::process::wait_until(writable, std::chrono::seconds(10));
}

// The nodes of all sides. If removed nodes are waited for, the listed ones are the only side.
control::Nodes nodes_to_choose(const FilesStatus& status) {
    control::Nodes all;
    for (const auto& side : status.sides) {
        all.insert(all.end(), side.begin(), side.end());
    }
    if (all.empty() && status.reason == "earlier-votes") {
        for (const auto& node : status.names) {
            all.push_back(node.id);
        }
    }
    return all;
}

int keep(Run& run) {
    const std::string& wanted = run.values.text("node");
    const control::Nodes all = nodes_to_choose(run.status);
    const bool conflict = !run.status.sides.empty();
    if (all.empty()) {
        return run.fail("there is no conflict: see pvecm status");
    }
    const auto node = node_called(wanted, run.status, all);
    if (!node) {
        return run.fail("'" + wanted + "' is on no side of the conflict: name one of " +
                            names_of(run.status, all),
                        kFailed);
    }
    if (const auto kept = run.cfsd.call({std::string(control::kKeep), *node}); !kept) {
        return run.fail(kept.error().text +
                        (conflict ? ""
                                  : ". To go on without the removed nodes, start cfsd on all "
                                    "listed nodes first. If some are off: pvecm expected N"));
    }
    const std::string name = name_of(run.status, *node);
    run.context.host.log((conflict ? "the files of " + name + " were kept in a conflict, by "
                                   : "the files of the removed nodes were given up, by ") +
                         run.context.host.operator_name());
    for (const std::uint32_t each : all) {
        if (!has_caught_up(run, each)) {
            run.context.err << names_of(run.status, {each}) << " has not caught up yet\n";
        }
    }
    run.print(conflict
                  ? "The cluster continues with the files of " + name +
                        ".\nThe other changes were saved: see pvecm conflict show.\n"
                  : "The cluster continues with its newest files, without the removed nodes.\n",
              {{"kept", {{"id", *node}, {"name", name}}}});
    return kDone;
}

// ---- restore ------------------------------------------------------------------------------------

bool is_within(const SavedFile& saved, const std::string& path) {
    return (saved.file.path + '/').starts_with(path + '/');
}

struct Selection {
    control::SavedSet set;
    std::vector<SavedFile> files;

    [[nodiscard]] bool has(const std::string& path) const {
        return std::ranges::any_of(files,
                                   [&](const SavedFile& saved) { return is_within(saved, path); });
    }
};

// The paths in the tree that the command line names. Each has a saved file at or below it.
Cfsd::Result<std::vector<std::string>> named_paths(const Run& run,
                                                   const std::vector<Selection>& sets) {
    const auto is_saved = [&](const std::string& path) {
        return std::ranges::any_of(sets, [&](const Selection& each) { return each.has(path); });
    };
    std::vector<std::string> paths;
    for (const std::string& typed : run.values.rest()) {
        const auto path = find_in_tree(run.cfsd.mount(), typed, is_saved);
        if (!path) {
            return std::unexpected{control::Error{
                "'" + typed + "' is not among the saved files: see pvecm conflict show"}};
        }
        paths.push_back(*path);
    }
    return paths;
}

// The files that the command line names, which must all be in one set.
Cfsd::Result<Selection> select_files(const Run& run) {
    std::vector<Selection> sets;
    for (const auto& set : run.status.saved) {
        auto files = compare_saved(run.cfsd, run.status, set);
        if (!files) {
            return std::unexpected{files.error()};
        }
        sets.push_back({set, std::move(*files)});
    }
    const auto paths = named_paths(run, sets);
    if (!paths) {
        return std::unexpected{paths.error()};
    }
    const auto unwanted = [&](const SavedFile& saved) {
        return !paths->empty() && std::ranges::none_of(*paths, [&](const std::string& path) {
            return is_within(saved, path);
        });
    };
    for (Selection& each : sets) {
        std::erase_if(each.files, unwanted);
    }
    std::erase_if(sets, [](const Selection& each) { return each.files.empty(); });
    if (sets.size() > 1) {
        return std::unexpected{control::Error{"the sets " + sets[0].set.id + " and " +
                                              sets[1].set.id +
                                              " both match: choose one with -set"}};
    }
    return sets.empty() ? Selection{} : std::move(sets.front());
}

// Adds the results to `text` and `json`. Returns whether every file is back.
bool restore_set(const Run& run, const Selection& selection, std::string& text, Json& json) {
    const std::string* to = run.values.find("to");
    FileWriter writer = to != nullptr ? FileWriter(*to, FileWriter::Target::kCopy)
                                      : FileWriter(run.cfsd.mount(), FileWriter::Target::kMount);
    const RestoreOptions options{
        run.values.flag("force") || run.values.flag("all"), [&](const control::File& file) {
            return run.cfsd.read(holder_of(run.status, selection.set), selection.set.id, file);
        }};
    json = {{"id", selection.set.id}, {"files", Json::array()}};
    bool complete = true;
    const auto files = to != nullptr ? selection.files : kept_closed(run.context, selection.files);
    auto saved = files.begin();
    for (const RestoreResult& each : restore_files(run.context, writer, files, options)) {
        const std::string& path = writer.copies() ? saved->file.path : saved->current_path();
        ++saved;
        text += each.result + ": " + printable_path(writer.root() + path) +
                (each.reason.empty() ? "" : " (" + each.reason + ')') + '\n';
        json["files"].push_back({{"path", path}, {"result", each.result}, {"reason", each.reason}});
        complete = complete && each.reason.empty();
    }
    run.context.err << writer.closed_text();
    return complete;
}

int restore_selected(Run& run) {
    const auto selection = select_files(run);
    if (!selection || selection->files.empty()) {
        return run.fail(selection ? "no reachable node has saved files" : selection.error().text);
    }
    const std::string* to = run.values.find("to");
    if (to != nullptr && ::mkdir(to->c_str(), S_IRWXU) != 0) {
        const std::string why = std::generic_category().message(errno);
        return run.fail("-to needs a new directory: '" + *to + "': " + why, kFailed);
    }
    std::string text;
    Json json;
    const bool complete = restore_set(run, *selection, text, json);
    run.print(text, json);
    return complete ? kDone : kRefused;
}

// ---- dismiss ------------------------------------------------------------------------------------

// Asks first if that would drop a file that the cluster does not have.
bool may_dismiss(const Run& run) {
    std::size_t unrestored = 0;
    for (const auto& set : run.status.saved) {
        const auto files = compare_saved(run.cfsd, run.status, set);
        const auto differs = [](const auto& saved) { return saved.current != SavedFile::kSame; };
        unrestored +=
            files ? static_cast<std::size_t>(std::ranges::count_if(*files, differs)) : set.files;
    }
    if (unrestored == 0) {
        return true;
    }
    const std::string text = totem::text("Saved changes that are not in {}: {}. Delete them?",
                                         run.cfsd.mount(), unrestored);
    return dialog::agrees(run.context, {text, dialog::Unattended::kRefusesUnlessPiped, true});
}

// Returns the nodes that have dismissed it. A failure is reported, and sets `exit_code`.
control::Nodes dismiss_set(Run& run, const control::SavedSet& set, int& exit_code) {
    control::Nodes done;
    for (const std::uint32_t node : set.nodes) {
        const auto reply = run.cfsd.call({std::string(control::kDismiss), node, set.id});
        if (reply) {
            done.push_back(node);
        } else {
            exit_code = run.fail(names_of(run.status, {node}) + ": " + reply.error().text);
        }
    }
    return done;
}

int dismiss(Run& run) {
    if (!run.values.flag("yes") && !may_dismiss(run)) {
        return run.fail("nothing was dismissed (in scripts: pvecm conflict dismiss -yes)", kFailed);
    }
    std::string text = run.status.saved.empty() ? "No reachable node has saved changes.\n" : "";
    Json json{{"dismissed", Json::array()}};
    int exit_code = kDone;
    for (const auto& set : run.status.saved) {
        const control::Nodes done = dismiss_set(run, set, exit_code);
        if (!done.empty()) {
            text += "Dismissed set " + set.id + " on " + names_of(run.status, done) + ".\n";
            json["dismissed"].push_back(
                {{"id", set.id}, {"nodes", named_nodes_json(run.status, done)}});
        }
    }
    run.print(text, json);
    return exit_code;
}

// ---- restore -all -------------------------------------------------------------------------------

// Asks first if current files would be replaced or removed.
bool may_replace(const Run& run, const std::vector<SavedFile>& files) {
    std::string list;
    for (const SavedFile& saved : files) {
        if (saved.current == SavedFile::kDiffers || saved.current == SavedFile::kPresent) {
            list += "    " + run.shown(saved.current_path()) + " (saved: " + describe(saved.file) +
                    ")\n";
        }
    }
    return list.empty() || run.values.flag("force") ||
           dialog::agrees(run.context, {list + replacement_question(files),
                                        dialog::Unattended::kRefusesUnlessPiped, true});
}

// Oldest first, so that the later of two changes to a file stays.
int restore_all(Run& run) {
    std::string text;
    for (const auto& set : run.status.saved) {
        if (set.foreign && set.files > 0) {
            text +=
                "-all leaves out files from outside the cluster. For those: pvecm conflict restore "
                "-set " +
                set.id + '\n';
        }
    }
    std::erase_if(run.status.saved,
                  [](const auto& set) { return set.files == 0 || set.outdated || set.foreign; });
    text += text.empty() && run.status.saved.empty()
                ? "No reachable node has changes to bring back.\n"
                : "";
    Json json{{"sets", Json::array()}};
    int exit_code = kDone;
    for (const auto& set : run.status.saved) {
        auto files = compare_saved(run.cfsd, run.status, set);
        if (!files) {
            exit_code = run.fail("set " + set.id + ": " + files.error().text);
            continue;
        }
        std::erase_if(*files, [](const auto& saved) { return cfs::is_ha_status(saved.file.path); });
        if (!may_replace(run, *files)) {
            exit_code =
                run.fail("set " + set.id + " was not restored (in scripts: add -force)", kFailed);
        } else if (restore_set(run, {set, *files}, text, json["sets"].emplace_back())) {
            dismiss_set(run, set, exit_code);
        } else {
            text += "The set stays saved until: pvecm conflict dismiss -set " + set.id + '\n';
            exit_code = kRefused;
        }
    }
    run.print(text, json);
    return exit_code;
}

int restore(Run& run) {
    const bool all = run.values.flag("all");
    const bool copies = run.values.find("to") != nullptr;
    if (all && (copies || !run.values.rest().empty())) {
        return run.fail("-all restores every file in place: leave out -to and the paths", kFailed);
    }
    if (!copies && !run.cfsd.takes_writes(run.status) && !run.status.saved.empty()) {
        return run.fail(run.cfsd.mount() + " is read-only (" + run.status.reason_text +
                        "): see pvecm status, or copy the files elsewhere with -to");
    }
    return all ? restore_all(run) : restore_selected(run);
}

std::vector<Command> table() {
    const Parameter all{
        "all", Format::kFlag,
        "Restore all sets of saved changes, and dismiss each fully restored set. After a question, "
        "this replaces files that differ, and deletes those that the saved changes had deleted."};
    const Parameter json{"json", Format::kFlag, "Print JSON."};
    const Parameter set{"set", Format::kText, "Only this set of saved changes."};
    const Parameter force{
        "force", Format::kFlag,
        "Also replace files that differ, and delete those that the saved changes had deleted."};
    const Parameter to{"to", Format::kText, "Copy the files into this new directory instead."};
    const Parameter yes{"yes", Format::kFlag, "Do not ask about changes that were not restored."};
    return {{"conflict show",
             "List the files that differ between the sides of a conflict, and the saved changes.",
             {.options = {set, json}},
             with_state<show>},
            {"conflict keep",
             "End a conflict with the files of one node's side. The other changes are saved.",
             {.arguments = {{"node", Format::kText, "Name or id of a node."}}, .options = {json}},
             with_state<keep>},
            {"conflict restore",
             "Bring back the saved files that are missing, or only the named ones. Files that "
             "differ stay, unless you give -force or -all.",
             {.options = {set, all, force, to, json}, .rest = "path"},
             with_state<restore>},
            {"conflict dismiss",
             "Delete saved changes on all reachable nodes.",
             {.options = {set, yes, json}},
             with_state<dismiss>}};
}

}  // namespace
}  // namespace conflict

std::vector<Command> conflict_commands() { return conflict::table(); }

}  // namespace pvecm
