#include "pvecm/membership/join.h"

#include <algorithm>
#include <filesystem>
#include <iterator>
#include <ostream>
#include <system_error>
#include <utility>

#include "pvecm/cfsd.h"
#include "pvecm/change/device_repair.h"
#include "pvecm/change/staged_change.h"
#include "pvecm/config_change.h"
#include "pvecm/membership/join_journal.h"
#include "pvecm/membership/kept_guests.h"
#include "pvecm/membership/own_files.h"
#include "pvecm/membership/sponsor.h"
#include "pvecm/membership/witness.h"
#include "pvecm/proxmox/proxmox.h"
#include "totem/core/text.h"
#include "totem/host/durable_file.h"
#include "totem/host/history.h"
#include "totem/process/wait_until.h"

namespace pvecm::membership {

namespace {

constexpr std::chrono::seconds kQuorumTimeout{45};
// Longer than the member waits for its locks, a reload and writable files.
constexpr std::chrono::minutes kMemberTimeout{4};

// Makes this host read a file without a transport line as knet, like the members.
Result<void> record_knet(const Context& context, const totem::config::ClusterConfig& config) {
    const std::string& configured = config.system.state_dir;
    const std::string directory = configured.empty() ? context.var_lib + "/corosync" : configured;
    std::error_code ignored;  // the write reports it
    std::filesystem::create_directories(directory, ignored);
    return totem::host::record_history(directory, totem::config::History::kCorosync3);
}

std::string unfinished_text(const Context& context, const Message& journal) {
    return "This node has joined, but some of its guests may still be only in '" +
           journal.text("backup") + "'. To bring them, repeat 'pvecm add " + journal.text("host") +
           " -keep-guests'. To go back to this node's own files, run 'pvecm leave'. To leave "
           "those guests in the backup, remove '" +
           LocalState::journal_path(context).string() + '\'';
}

// corosync.conf is installed last, and the journal says so only after that.
bool has_config_of_cluster(const Context& context, const Message& journal) {
    const std::filesystem::path backup = journal.text("backup");
    const auto text = read_text(context.config.path());
    const auto old_text = read_text(backup / "corosync.conf");
    if (std::error_code ignored; !text || !std::filesystem::exists(backup, ignored)) {
        return false;
    }
    const auto file = parse_config(*text);
    return file && file->config.totem.cluster_name == journal.text("cluster") &&
           file->config.nodes.size() > 1 && !(old_text && *old_text == *text);
}

// So that `pvecm add HOST` alone repeats a join.
void add_missing_options(const Message& journal, NewNode& node) {
    for (unsigned network = 0; network <= totem::config::kLinkMax; ++network) {
        if (const std::string field = totem::text("ring{}", network); journal.has(field)) {
            node.addresses.emplace(network, journal.text(field));
        }
    }
    for (const auto& [field, value] :
         {std::pair{"nodeid", &node.id}, std::pair{"votes", &node.votes}}) {
        if (const auto number = journal.number(field); number && !value->has_value()) {
            *value = static_cast<std::uint32_t>(*number);
        }
    }
}

}  // namespace

void Join::step(const std::string& line) { steps_ << line << '\n' << std::flush; }

LocalState Join::local_state() const {
    const std::string key_path = journal_.text("key_path");
    return {context_, key_path.empty() ? context_.key_path : key_path};
}

Result<void> Join::prepare() {
    auto done = load_journal();
    if (done && options_.node.witness) {
        done = check_may_be_witness(context_, options_.node, options_.keep_guests);
    }
    done = !done || journal_.has("cluster") ? done : check_before_login();
    done = done ? log_in() : done;
    return done ? resume_or_begin() : done;
}

Result<void> Join::run() {
    auto done = prepare();
    if (!done) {
        return done;
    }
    // Only a run that has found the cluster's files here can find new guests among them.
    const std::string copy_reason = journal_.has("installed") ? "before-undo" : "";
    const auto joined = finish();
    const auto complete = joined ? keep_guests() : joined;
    if (!joined && members_need_its_vote()) {
        return std::unexpected{
            complete.error() +
            "\nThis node stays, because the cluster has lost another node and needs its vote. "
            "Bring that node back, or remove it with pvecm delnode. Then repeat 'pvecm add " +
            options_.host + '\''};
    }
    if (!complete && !journal_.has("guests_begun")) {
        return undo(complete.error(), copy_reason);
    }
    std::ignore = member_->call("done");  // the end of the session releases the locks too
    const auto proxmox = Proxmox::of(context_);
    done = proxmox && joined ? proxmox->after_join(steps_) : Result<void>{};
    // While the journal exists, so that repeating the command finishes this too.
    if (joined && options_.node.witness) {
        announce_witness(context_, *member_, options_.node.name);
    } else if (joined) {
        fit_device_to_nodes(context_, steps_,
                            FreshJoin{totem::NodeId{cluster_.member_id}, &*member_, runs_device_});
    }
    if (!complete) {
        return std::unexpected{(done ? "" : done.error() + '\n') + complete.error() + '\n' +
                               unfinished_text(context_, journal_)};
    }
    totem::host::remove_file(LocalState::journal_path(context_));
    if (done) {
        step("successfully added node '" + options_.node.name + "' to cluster.");
    }
    return done;
}

Result<bool> Join::has_guests_in_backup() {
    // A journal that cannot be read must not keep the node from leaving.
    if (!load_journal() && !journal_.has("cluster")) {
        return false;
    }
    std::error_code ignored;
    if (!journal_.has("keep_guests") ||
        !std::filesystem::exists(journal_.text("backup"), ignored)) {
        return false;
    }
    if (const auto done = OwnFiles(context_, journal_, local_state(), steps_).check(); !done) {
        return std::unexpected{done.error()};
    }
    return true;
}

Result<void> Join::give_up() { return end_with_own_files("before-leave"); }

Result<void> Join::load_journal() {
    const std::string path = LocalState::journal_path(context_);
    const auto journal = read_join_journal(path);
    if (!journal) {
        return std::unexpected{journal.error()};
    }
    journal_ = *journal;
    options_.keep_guests = options_.keep_guests || journal_.has("keep_guests");
    const bool separated_by_hand = journal_.has("installed") && !context_.config.exists();
    if (separated_by_hand && journal_.has("keep_guests")) {
        journal_.erase("installed");
        journal_.set("replaced", "1");
    } else if (separated_by_hand) {
        totem::host::remove_file(path);
        journal_ = {};
    } else if (journal_.has("cluster") && has_config_of_cluster(context_, journal_)) {
        journal_.set("installed", "1");
    }
    if (journal_.has("witness")) {
        options_.node.witness = options_.agreed = true;
    }
    return {};
}

Result<void> Join::save_journal() { return save_join_journal(context_, journal_); }

// Before ssh asks for a password.
Result<void> Join::check_before_login() {
    // A witness runs no guests. Any that it has are a copy from an earlier cluster.
    Problems problems = old_state_problems(context_, options_.keep_guests || options_.node.witness);
    const Problems addresses = address_problems(context_, options_.node);
    problems.insert(problems.end(), addresses.begin(), addresses.end());
    return judge(context_, problems, options_.force && addresses.empty());
}

Result<void> Join::log_in() {
    step("Establishing ssh connection with host '" + options_.host + '\'');
    const bool is_new = !journal_.has("cluster");
    const Login login(options_.host, {.proxmox_prompts = true,
                                      .key_only = options_.key_only && is_new,
                                      .fingerprint = options_.fingerprint});
    auto member = RemoteHost::connect(login);
    if (!member) {
        lacks_only_trust_ = is_new && login.lacked_trust();
        return std::unexpected{member.error()};
    }
    member_.emplace(std::move(*member));
    step("Login succeeded.");
    auto cluster = ask_cluster_info(*member_);
    if (!cluster) {
        return std::unexpected{cluster.error()};
    }
    cluster_ = std::move(*cluster);
    return {};
}

Result<void> Join::resume_or_begin() {
    if (!journal_.has("cluster")) {
        return begin(false);
    }
    if (journal_.text("cluster") != cluster_name() || journal_.text("name") != options_.node.name) {
        return std::unexpected{"the join of '" + journal_.text("name") + "' to cluster '" +
                               journal_.text("cluster") +
                               "' was interrupted. Finish it with 'pvecm add " +
                               journal_.text("host") + "', or give it up with 'pvecm leave'"};
    }
    if (find_node(cluster_.file.config, options_.node.name) != nullptr) {
        return resume();
    }
    add_missing_options(journal_, options_.node);
    Result<void> done;
    if (journal_.has("installed") && !journal_.has("keep_guests") &&
        Cfsd(context_).takes_writes()) {
        // It works, in a cluster of that name.
        totem::host::remove_file(LocalState::journal_path(context_));
    } else {
        step("Undoing the interrupted join");
        done = end_with_own_files("before-undo");
    }
    journal_ = {};
    done = done ? check_before_login() : done;
    return done ? begin(true) : done;
}

Result<void> Join::resume() {
    if (journal_.has("installed") && options_.keep_guests && !journal_.has("keep_guests")) {
        return std::unexpected{
            "the interrupted join was begun without -keep-guests. Repeat it as it was"};
    }
    if (options_.node.witness && !journal_.has("witness")) {
        return std::unexpected{
            "the interrupted join was begun without -witness, and has listed this node. First give "
            "it up with 'pvecm leave'"};
    }
    step("Resuming the interrupted join");
    if (auto done = journal_.has("installed") ? Result<void>{} : start_from_own_files(); !done) {
        return done;
    }
    // Its repair of the quorum device may have left the lock, for which the member would wait.
    ClusterLock::free_abandoned(change_lock(context_));
    Message request = journal_;
    request.set("resume", "1");
    return ask_to_join(std::move(request));
}

// The node may have run since its backup was made, and may have new guests.
Result<void> Join::start_from_own_files() {
    if (auto done = OwnFiles(context_, journal_, local_state(), steps_).restore("before-undo");
        !done) {
        return done;
    }
    journal_.set("backup", local_state().new_backup_path("before-join"));
    auto done = save_journal();
    if (!done || journal_.has("keep_guests") || options_.node.witness) {
        return done;
    }
    if (!options_.keep_guests) {
        return judge(context_, guest_problems(context_), options_.force);
    }
    journal_.set("keep_guests", "1");
    done = check_guests();
    return done ? save_journal() : done;
}

Result<void> Join::check_guests() {
    if (!options_.keep_guests) {
        return {};
    }
    if (auto done = preview_guests(context_, *member_, options_.node.name, steps_); !done) {
        return done;
    }
    const dialog::Question question{"Join cluster '" + cluster_name() + "'?",
                                    dialog::Unattended::kAgreesWithoutTerminal};
    return options_.ask ? dialog::confirm(context_, question) : Result<void>{};
}

Result<void> Join::ask_to_join(Message request) {
    request.set("hides_witnesses", "1");
    const Reply offer = member_->call("join", std::move(request), kMemberTimeout);
    if (!offer) {
        return std::unexpected{"An error occurred on the cluster node " + offer.error() +
                               "\nCluster join aborted!"};
    }
    offer_ = *offer;
    node_id_ = static_cast<std::uint32_t>(offer_.number("nodeid").value_or(0));
    return {};
}

Result<void> Join::check_against_cluster() {
    step("Checking this node against cluster '" + cluster_name() + '\'');
    context_.err << ignored_priorities(cluster_.file.config, options_.node);
    auto done = add_default_address(context_, cluster_, options_.node);
    done = done ? judge(context_, address_problems(context_, options_.node), false) : done;
    repeat_first_address(cluster_.file.config, options_.node);
    if (done) {
        Problems problems = cluster_problems(cluster_, options_.host);
        std::ranges::move(device_problems(context_, cluster_, options_.node),
                          std::back_inserter(problems));
        done = judge(context_, problems, options_.force && !is_too_old(cluster_.release));
    }
    done = done ? check_role(context_, *member_, options_.node) : done;
    done = done && options_.node.witness && !options_.agreed ? confirm_trust(context_) : done;
    return done ? check_guests() : done;
}

Result<void> Join::begin(bool was_interrupted) {
    const auto given = options_.node.addresses;
    auto done = check_against_cluster();
    Message request = to_message(options_.node);
    if (was_interrupted || options_.force) {
        request.set("force", "1");  // the interrupted request may have arrived only now
    }
    done = done ? ask_to_join(std::move(request)) : done;
    if (!done) {
        return done;
    }
    const auto resolved = resolve_here(context_, offer_.text("config"));
    if (!resolved || resolved->self != totem::NodeId{node_id_}) {
        return std::unexpected{
            "totemd would not start as the new node here: " +
            (resolved ? "this host has the address of another node" : resolved.error())};
    }
    for (const auto& [network, address] : options_.node.addresses) {
        const bool is_given = given.empty() ? network == options_.node.addresses.begin()->first
                                            : given.contains(network);
        if (is_given || !options_.node.witness) {
            step(totem::text("Testing UDP on ring {}, from and to {}", network, address));
        }
    }
    done =
        judge(context_, network_problems(*member_, cluster_.member_id, *resolved), options_.force);
    if (!done) {
        return done;
    }
    journal_ = to_message(options_.node);
    journal_.set("format", join_journal_format(journal_));
    journal_.set("cluster", cluster_name());
    journal_.set("host", options_.host);
    journal_.set("key_path", resolved->secauth ? key_path_of(context_, cluster_.file.config) : "");
    journal_.set("backup", local_state().new_backup_path("before-join"));
    journal_.set("added", offer_.text("listed") == "1" ? "0" : "1");
    journal_.set("ring_ran", context_.daemons.is_running(Daemon::kRing) ? "1" : "0");
    journal_.set("files_ran", context_.daemons.is_running(Daemon::kFiles) ? "1" : "0");
    if (options_.keep_guests) {
        journal_.set("keep_guests", "1");
    }
    return save_journal();
}

Result<void> Join::finish() {
    step("Request addition of this node");
    const Reply files = member_->call("commit", {}, kMemberTimeout);
    if (!files) {
        return std::unexpected{files.error()};
    }
    step("Join request OK, finishing setup locally");
    // The configuration or the key may have changed since an interrupted run installed them.
    const auto config = read_text(context_.config.path());
    const auto key = read_text(journal_.text("key_path"));
    const bool current = journal_.has("installed") && config && *config == files->text("config") &&
                         (key ? *key : "") == files->text("key");
    if (auto done = current ? Result<void>{} : install(*files); !done) {
        return done;
    }
    step("starting totemd and cfsd");
    auto done = start_daemons(context_);
    done = done ? wait_for_cluster(*files) : done;
    done = done ? make_node_directory(context_, options_.node.name) : done;
    return done && options_.node.witness ? make_witness_certificate(context_, options_.node.name)
                                         : done;
}

Result<void> Join::install(const Message& files) {
    step("stopping pve-cluster service");
    auto done = stop_daemons(context_);
    if (done && !journal_.has("installed")) {
        const LocalState state = local_state();
        step("backup old database to '" + journal_.text("backup") + '\'');
        done = options_.keep_guests ? context_.daemons.store_backlog() : Result<void>{};
        done = done ? state.back_up(journal_.text("backup")) : done;
        done = done ? state.remove_configuration() : done;
        done = done ? state.remove_database() : done;
    }
    if (done && offer_.has("assumes_knet")) {
        done = record_knet(context_, cluster_.file.config);
    }
    if (!done) {
        return done;
    }
    step("writing the cluster's key and corosync.conf");
    if (const std::string path = journal_.text("key_path"); !path.empty()) {
        done = totem::host::overwrite_file(path, 0400, files.text("key"));
    }
    // A file that holds the key must be private.
    const unsigned mode = cluster_.file.config.totem.key.empty() ? 0644 : 0600;
    done = done ? totem::host::overwrite_file(context_.config.path(), mode, files.text("config"))
                : done;
    if (!done) {
        return done;
    }
    journal_.set("installed", "1");
    return save_journal();
}

Result<void> Join::wait_for_cluster(const Message& files) {
    steps_ << "waiting for quorum..." << std::flush;
    bool met = false;
    const auto joined = [&] {
        const auto view = context_.cluster.look();
        const bool in_ring = view && is_member(*view, cluster_.member_id);
        // No sooner, or this node alone could compete with the member for the device's vote.
        if (in_ring && !std::exchange(met, true)) {
            runs_device_ = start_device_with(context_, files);
        }
        return in_ring && view->quorate;
    };
    const bool quorate = totem::process::wait_until(joined, kQuorumTimeout);
    step(quorate ? "OK" : "failed");
    if (!quorate) {
        return std::unexpected{"this node did not form a quorate ring with " + options_.host +
                               ". 'pvecm preflight' tests the network to all nodes"};
    }
    steps_ << "waiting for the cluster's files..." << std::flush;
    auto done = wait_writable(context_);
    step(done ? "OK" : "failed");
    return done;
}

// Beside a quorum device, members that have lost their quorum could not take this node off the
// list.
bool Join::members_need_its_vote() {
    const auto view = context_.cluster.look();
    if (!view || !is_member(*view, cluster_.member_id)) {
        return false;
    }
    const auto others = static_cast<std::uint32_t>(view->members.size() - 1);
    return cluster_.file.config.quorum.device.model == "net" &&
           view->members.size() < view->listed.size() && others + 1 < view->sums.threshold;
}

Result<void> Join::keep_guests() {
    if (!options_.keep_guests) {
        return {};
    }
    step("adding this node's guests and storages to the cluster");
    return bring_guests(context_, journal_, steps_);
}

Result<void> Join::undo(const std::string& why, const std::string& copy_reason) {
    context_.err << why << '\n';
    std::ignore = member_->call("done");
    Result<void> done;
    if (journal_.text("added") == "1") {
        // While the connection is lost, the local state stays, so that a later run can finish.
        if (const auto reachable = ask_cluster_info(*member_); !reachable) {
            done = std::unexpected{reachable.error()};
        }
        step(done ? "Undoing the join" : "The join cannot be undone now");
        done = done ? stop_daemons(context_) : done;
        const Reply reply = done ? member_->call("withdraw", journal_, kMemberTimeout)
                                 : std::unexpected{done.error()};
        done = reply ? Result<void>{} : std::unexpected{reply.error()};
    }
    done = done ? end_with_own_files(copy_reason) : done;
    if (done) {
        return std::unexpected{
            "Cluster join aborted! This node and the node list are as they were"};
    }
    return std::unexpected{
        done.error() +
        "\nThe cluster may count this node's vote already, and lack quorum without " +
        "it. Repeat 'pvecm add " + options_.host + "' to finish the join"};
}

Result<void> Join::end_with_own_files(const std::string& copy_reason) {
    auto done = OwnFiles(context_, journal_, local_state(), steps_).restore(copy_reason);
    if (done) {
        totem::host::remove_file(LocalState::journal_path(context_));
    }
    return done;
}

}  // namespace pvecm::membership
