#include "pvecm/offline/node_steps.h"

#include <ostream>

#include "pvecm/cfsd.h"
#include "pvecm/change/node_sessions.h"
#include "pvecm/change/qdevice_tools.h"
#include "pvecm/change/staged_change.h"
#include "pvecm/lowered_votes.h"
#include "pvecm/offline/journal.h"
#include "pvecm/offline/node_check.h"
#include "totem/config/device.h"
#include "totem/host/config_file.h"
#include "totem/host/durable_file.h"

namespace pvecm::offline {

namespace {

// A full or read-only disk is found before the daemons stop.
Result<void> check_can_store(const Context& context, const std::string& text) {
    const std::string trial = context.config.path() + ".pvecm-new";
    auto saved = totem::host::save_config_copy(context.config.path(), trial, text);
    totem::host::remove_file(trial);
    return saved;
}

Result<void> prepare_node(Context& context, const Message& request,
                          std::optional<Journal> journal) {
    const std::string host = host_file(context);
    if (host != request.text("host")) {
        return std::unexpected{context.config.path() + " was changed meanwhile"};
    }
    const std::string tree = tree_file(context, "corosync.conf").value_or("");
    auto done = check_can_store(context, request.text("text"));
    if (!journal || !journal->is_unfinished(host, tree)) {
        const auto file = totem::config::parse(request.text("text"), "").draft;
        const std::string state = file ? file->system.state_dir : "";
        journal = Journal{.original = host.empty() ? tree : host,
                          .uses_cfsd = Cfsd(context).status().reason != kCfsdUnused,
                          .state_directory = state.empty() ? context.var_lib + "/corosync" : state};
        done = done ? journal->read_records() : done;
    }
    journal->run = request.text("run");
    journal->found = host;
    journal->wanted = request.text("text");
    return done ? journal->save(context) : done;
}

Result<void> stop_node(Context& context, const Journal& journal) {
    auto done = journal.uses_cfsd ? context.daemons.stop(Daemon::kFiles) : Result<void>{};
    done = done ? context.daemons.stop(Daemon::kQdevice) : done;
    return done ? context.daemons.stop(Daemon::kRing) : done;
}

Result<void> put_host_file(Context& context, const std::string& text) {
    context.host.log("corosync.conf replaced by pvecm config apply -offline");
    return totem::host::replace_config_file(context.config.path(), text, "pvecm");
}

Result<void> install_wanted(Context& context, const Journal& journal) {
    return put_host_file(context, journal.wanted);
}

Result<void> restore_original(Context& context, const Journal& journal) {
    if (!journal.is_unfinished(host_file(context), {})) {
        return {};
    }
    const auto done = journal.restore_records();
    return done ? put_host_file(context, journal.original) : done;
}

bool lists_device(Context& context) {
    const auto file = installed_config(context);
    return file && !file->quorum.device.model.empty();
}

Result<void> start_ring(Context& context, const Journal& /*journal*/) {
    if (auto done = context.daemons.start(Daemon::kRing); !done) {
        return done;
    }
    const bool device = lists_device(context);
    // The nodes may have quorum without the device.
    if (const auto done = device ? context.daemons.start(Daemon::kQdevice) : Result<void>{};
        !done) {
        context.err << "warning: " << context.host.host_name() << ": " << done.error() << '\n';
    }
    return {};
}

Result<void> start_files(Context& context, const Journal& journal) {
    Journal::remove(context);
    return journal.uses_cfsd ? context.daemons.start(Daemon::kFiles) : Result<void>{};
}

Result<void> check_device_votes(Context& context) {
    const auto view = context.cluster.look();
    if (!view) {
        return std::unexpected{view.error().text};
    }
    return (view->sums.flags & totemctl::kDeviceCastsVote) != 0
               ? Result<void>{}
               : std::unexpected{
                     "the QDevice does not vote. Check its host's address in the file. "
                     "If it is lost, delete the section quorum.device"};
}

// The daemon of a device that has left the file would fail at each boot. A paused one needs its
// certificates again later.
Result<void> settle_device(Context& context, Channel& caller) {
    if (lists_device(context)) {
        return check_device_votes(context);
    }
    const auto file = installed_config(context);
    if (!has_device_store() || (file && has_paused_device(*file))) {
        return {};
    }
    const Reply removed = answer_qdevice_step(context, {{"step", "remove"}}, caller);
    return removed ? Result<void>{} : std::unexpected{removed.error()};
}

Result<void> check_ring(Context& context, const Message& request) {
    const auto view = context.cluster.look();
    if (!view) {
        return std::unexpected{view.error().text};
    }
    if (view->members.size() != request.number("nodes")) {
        return std::unexpected{"its ring lacks " + to_string(missing_nodes(*view))};
    }
    if (view->quorate) {
        return {};
    }
    const auto votes = lists_device(context) ? check_device_votes(context) : Result<void>{};
    return std::unexpected{"its ring has no quorum" + (votes ? "" : ": " + votes.error())};
}

Result<void> check_files(Context& context, const Message& request) {
    const FilesStatus status = Cfsd(context).status();
    if (!status.writable && status.reason != kCfsdUnused) {
        return std::unexpected{"the files are read-only: " + status.reason_text};
    }
    if (request.has("text") && check_mounted(context) &&
        tree_file(context, "corosync.conf") != request.text("text")) {
        return std::unexpected{context.shared_config_path + " is not the new file"};
    }
    return {};
}

Result<void> change_node(Context& context, const std::string& step, const Message& request) {
    static const std::map<std::string, Result<void> (*)(Context&, const Journal&)> steps{
        {"stop", stop_node},        {"install", install_wanted},  {"restore", restore_original},
        {"start-ring", start_ring}, {"start-files", start_files},
    };
    // The cluster's lock needs quorum. But each change also holds this one, on its own node.
    const auto lock = LocalLock::take(change_lock(context).local_path);
    if (!lock) {
        return std::unexpected{"another pvecm is changing the cluster: " + lock.error()};
    }
    const auto journal = Journal::load(context);
    if (!journal) {
        return std::unexpected{journal.error()};
    }
    if (step == "prepare") {
        return prepare_node(context, request, *journal);
    }
    if (!*journal || (*journal)->run != request.text("run")) {
        return std::unexpected{"another pvecm config apply -offline has taken over"};
    }
    return steps.contains(step)
               ? steps.at(step)(context, **journal)
               : std::unexpected{"unknown step '" + step + "'. Install the same release there"};
}

}  // namespace

void resume_files(Context& context, const std::optional<std::string>& run) {
    const auto lock = LocalLock::take(change_lock(context).local_path);
    const auto journal = Journal::load(context);
    if (!lock || !journal || !*journal || !(*journal)->uses_cfsd ||
        (run && run != (*journal)->run)) {
        return;
    }
    if (const auto done = context.daemons.start(Daemon::kFiles); !done) {
        context.host.log("cfsd does not start after an interrupted pvecm config apply -offline: " +
                         done.error());
    }
}

Reply answer_step(Context& context, const Message& request, Channel& caller) {
    const std::string step = request.text("step");
    if (step == "check") {
        return check_node(context, request);
    }
    const auto done = step == "ring"     ? check_ring(context, request)
                      : step == "files"  ? check_files(context, request)
                      : step == "device" ? settle_device(context, caller)
                                         : change_node(context, step, request);
    return reply_of(done);
}

}  // namespace pvecm::offline
