#include "pvecm/rename/steps.h"

#include <filesystem>
#include <ostream>
#include <set>
#include <system_error>

#include "cfs/backup/pmxcfs_writer.h"
#include "pvecm/backup/snapshot.h"
#include "pvecm/change/staged_change.h"
#include "pvecm/conflict/file_writer.h"
#include "pvecm/guests/text.h"
#include "pvecm/history/file_lock.h"
#include "pvecm/membership/local_state.h"
#include "pvecm/membership/witness.h"
#include "pvecm/rename/host_files.h"
#include "pvecm/rename/mentions.h"
#include "pvecm/rename/node_files.h"
#include "pvecm/rename/refusals.h"
#include "pvecm/sleep/preview.h"
#include "totem/core/text.h"
#include "totem/host/config_file.h"
#include "totem/host/durable_file.h"
#include "totemctl/health/mount_probe.h"

namespace pvecm::renaming {

namespace fs = std::filesystem;
using totemctl::health::text_or_empty;

namespace {

std::string hosts_path(const Context& context) { return context.root + "/etc/hosts"; }

std::string new_hosts_text(const std::string& text, const Request& request) {
    return hosts_with_new_name(hosts_with_new_name(text, request.from, request.to), request.host,
                               request.to);
}

bool changes_hosts(const Context& context, const Request& request) {
    const std::string text = text_or_empty(hosts_path(context));
    return new_hosts_text(text, request) != text;
}

std::string name_key(std::uint32_t position) {
    return totem::text("nodelist.node.{}.name", position);
}

std::string guests_text(const Context& context, const std::string& node) {
    const guests::Lines ids = guests_of_node(context, node);
    return ids.empty() ? "which has no guests" : "with the guests " + totem::joined(ids);
}

bool reboot_costs_quorum(const View& view) {
    const auto self = std::ranges::find(view.members, view.self, &Member::id);
    return view.members.size() > 1 && self != view.members.end() &&
           view.sums.total - self->votes < view.sums.threshold;
}

Result<void> save_backup(Context& context) {
    const fs::path directory =
        membership::LocalState(context, context.key_path).new_backup_path("before-rename");
    const auto state = fetch_tree(Cfsd(context));
    if (!state) {
        return std::unexpected{state.error().text};
    }
    std::error_code error;
    if (fs::create_directories(directory, error)) {
        fs::permissions(directory, fs::perms::owner_all, error);
    }
    if (error) {
        return std::unexpected{"cannot create '" + directory.string() + "' - " + error.message()};
    }
    const std::string path = directory / "config.db";
    cfs::DatabaseDraft draft(path);
    auto written = draft.write(state->tree(), cfs::DatabaseDraft::Purpose::kBackup);
    written = written ? draft.publish(false) : written;
    if (!written) {
        return std::unexpected{written.error().text};
    }
    context.out << "Saved a backup of " << membership::mount_of(context).string() << " to " << path
                << ".\n"
                << std::flush;
    return {};
}

// The new name is written first, so that the last step is a rename, which a full disk allows.
// Until then, `pvecm explain` and a repeated command learn both names from these files.
Result<void> stage_host_name(const Context& context, const Request& request) {
    constexpr unsigned kReadableByAll = 0644;
    const std::string text = text_or_empty(context.root + totemctl::health::kHostnamePath);
    using totem::host::overwrite_file;
    const auto done = overwrite_file(context.root + totemctl::health::kFormerHostnamePath,
                                     kReadableByAll, request.from + '\n');
    return done ? overwrite_file(context.root + totemctl::health::kStagedHostnamePath,
                                 kReadableByAll, hostname_with_new_name(text, request.to))
                : done;
}

Result<void> edit_setting(Context& context, const Request& request, const Mention& found) {
    const std::string path = '/' + std::string(found.place->path);
    const auto lock = FileLock::take(context, lock_for_file(path, request.to));
    if (!lock) {
        return std::unexpected{lock.error()};
    }
    const Mention now = search_file(*found.place, found.path, request.from);
    if (now.matches.empty()) {
        return now.error.empty() ? Result<void>{} : std::unexpected{now.error};
    }
    std::error_code ignored;
    const bool owner_only =
        (fs::status(now.path, ignored).permissions() & fs::perms::group_read) == fs::perms::none;
    FileWriter tree(membership::mount_of(context), FileWriter::Target::kMount);
    const auto written =
        tree.write(path, with_new_name(now.text, now.matches, request.from, request.to),
                   {.owner_only = owner_only, .replaces = true});
    return written ? Result<void>{}
                   : std::unexpected{"cannot write '" + now.path + "' - " +
                                     write_error_text(written.error())};
}

// A lock that a dead program has left lasts for two minutes, which is longer than a step waits.
// They are released again, since a step takes only the one that it needs.
Result<void> try_locks(Context& context, const Request& request) {
    std::set<std::string> names;
    for (const Mention& found : with_action(find_mentions(context, request.from), Action::kEdit)) {
        names.insert(lock_for_file('/' + std::string(found.place->path), request.to));
    }
    for (const std::string& name : names) {
        if (const auto lock = FileLock::take(context, name); !lock) {
            return std::unexpected{lock.error()};
        }
    }
    if (!request.position) {
        return {};
    }
    const auto lock = ClusterLock::take(config_lock(context), context.err);
    return lock ? Result<void>{} : std::unexpected{lock.error()};
}

// The members let a node rejoin only if their file has its name, or if its own file gives it none.
// So without a name, it can return whether or not the cluster's file has changed. The version
// stays, and nothing reloads.
Result<void> drop_name_on_host(Context& context, const View& view) {
    const std::string path = context.config.path();
    const auto text = read_text(path);
    const auto file = text ? membership::parse_config(*text) : std::unexpected{text.error()};
    if (!file) {
        return std::unexpected{file.error()};
    }
    const auto* entry = own_entry(context, file->config, view);
    if (entry == nullptr || entry->name.empty()) {
        return {};
    }
    totem::config::ConfigEditor editor{*text, path};
    editor.remove_key(name_key(entry->pos));
    const auto edited = editor.text();
    return edited ? totem::host::replace_config_file(path, *edited, "pvecm")
                  : std::unexpected{edited.error()};
}

// A host's file that has lost the name gets it back only with a new version, so that is written
// even if the name stays, as when an interrupted rename is undone.
bool writes_config(const Context& context, const Request& request) {
    return request.position && (request.listed != request.to ||
                                text_or_empty(context.config.path()) != request.file->text);
}

Result<void> plan_config(Context& context, const Request& request, StagedChange& change) {
    auto draft = ConfigChange::begin(context);
    if (!draft) {
        return std::unexpected{draft.error()};
    }
    if (draft->text() != request.file->text) {
        return std::unexpected{"corosync.conf was changed meanwhile: repeat the command"};
    }
    const std::string& name = draft->config().nodes.at(*request.position).name;
    draft->editor().set(name_key(*request.position),
                        request.to + name.substr(short_name(name).size()));
    return change.plan(*draft, {.request = {.written = !writes_config(context, request)}});
}

// The host name comes last, so that a host that boots before then finds no guest to start.
Result<void> do_steps(Context& context, const Request& request, StagedChange& change) {
    auto done = move_node_files(context, request.from, request.to);
    for (const Mention& found : with_action(find_mentions(context, request.from), Action::kEdit)) {
        done = done ? change.renew_lock() : done;
        done = done ? edit_setting(context, request, found) : done;
    }
    if (done && request.position) {
        done = request.listed == request.to ? Result<void>{}
                                            : drop_name_on_host(context, *request.view);
        done = done ? change.run() : done;
    }
    done = done ? membership::make_witness_certificate(context, request.to) : done;
    if (done && changes_hosts(context, request)) {
        const std::string path = hosts_path(context);
        done = totem::host::replace_config_file(path, new_hosts_text(text_or_empty(path), request),
                                                "pvecm");
    }
    return done ? totem::host::rename_durably(context.root + totemctl::health::kStagedHostnamePath,
                                              context.root + totemctl::health::kHostnamePath)
                : done;
}

}  // namespace

bool has_steps_left(Context& context, const Request& request) {
    if (request.from.empty()) {
        return false;
    }
    // Until the reboot, Proxmox's programs make the old directory again.
    std::error_code ignored;
    const bool has_files =
        request.from == request.host
            ? !own_files_of(context, request.from).empty()
            : fs::exists(membership::node_directory(context, request.from), ignored);
    return has_files || !request.boots_with_new_name() || !request.stored.staged.empty() ||
           changes_hosts(context, request) ||
           !with_action(find_mentions(context, request.from), Action::kEdit).empty();
}

std::string preview_text(Context& context, const Request& request) {
    const std::string& to = request.to;
    std::string text = "This renames " + request.from + " to " + to + ". It moves " +
                       membership::node_directory(context, request.from).string() + ", " +
                       guests_text(context, request.from) + ". It writes the new name into " +
                       (request.position ? "corosync.conf, " : "") +
                       "/etc/hosts and /etc/hostname.";
    text = paragraphs_text({text}) +
           mentions_text("It changes the name in these lines:",
                         with_action(find_mentions(context, request.from), Action::kEdit));
    if (!request.resumes()) {
        text += mentions_text("These lines have the new name already, and will apply to this node:",
                              with_action(find_mentions(context, to), Action::kEdit));
    }
    std::vector<std::string> notes{
        "The node must then be rebooted. Until it is, Proxmox VE finds neither its host.fw nor its "
        "certificate, so use ssh or the console instead of the web interface."};
    const std::string hosts = new_hosts_text(text_or_empty(hosts_path(context)), request);
    if (addresses_in_hosts(hosts, to).empty() && context.host.look_up(to).empty()) {
        notes.push_back("Warning: " + to +
                        " does not resolve. Add it to DNS or /etc/hosts before the reboot.");
    }
    if (request.view && reboot_costs_quorum(*request.view)) {
        notes.emplace_back("Warning: the other nodes have no quorum while this one reboots.");
    }
    return text + paragraphs_text(notes);
}

Result<void> carry_out_rename(Context& context, const Request& agreed, const std::string& shown) {
    StagedChange change{context, "rename " + agreed.to};
    if (!change.locked()) {
        return change.locked();
    }
    const auto request = Request::read(context, agreed.to, agreed.from_is_given ? agreed.from : "");
    auto done = request ? Result<void>{} : std::unexpected{request.error()};
    if (done && request->from == agreed.from) {
        done = check_rename(context, *request);
    }
    if (done && (request->from != agreed.from || preview_text(context, *request) != shown)) {
        done = std::unexpected{
            "the node or its settings have changed meanwhile, so nothing was changed. Repeat "
            "the command"};
    }
    if (const auto locked = done ? try_locks(context, *request) : Result<void>{}; !locked) {
        return std::unexpected{locked.error() + "\nNothing was changed. Repeat the command"};
    }
    done = !done || !request->position ? done : plan_config(context, *request, change);
    done = done ? save_backup(context) : done;
    done = done ? stage_host_name(context, *request) : done;
    if (!done) {
        return done;
    }
    context.host.log("renaming node " + request->from + " to " + request->to + ", by " +
                     context.host.operator_name());
    if (done = do_steps(context, *request, change); !done) {
        return std::unexpected{
            done.error() + "\nThe rename is unfinished. To finish it, run: " + request->command()};
    }
    change.finish();
    return {};
}

}  // namespace pvecm::renaming
