#include "cfs/daemon/daemon.h"

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <filesystem>
#include <sys/mount.h>
#include <sys/random.h>
#include <unistd.h>
#include <utility>

#include "cfs/core/config/config_file.h"
#include "cfs/core/replica/promise_record.h"
#include "cfs/daemon/alerts/disk_name.h"
#include "cfs/daemon/alerts/long_path_alert.h"
#include "cfs/daemon/alerts/node_directories.h"
#include "cfs/daemon/file_group.h"
#include "cfs/daemon/instants.h"
#include "cfs/daemon/mount_guard.h"
#include "cfs/daemon/precedence.h"
#include "cfs/daemon/ring_start.h"
#include "cfs/daemon/systemd_watchdog.h"
#include "cfs/fuse/view_text.h"
#include "health/repeats.h"
#include "totem/core/text.h"
#include "totem/host/example_config.h"
#include "totem/host/thread_shortage.h"
#include "totem/process/read_file.h"
#include "totem/process/wait_until.h"

namespace cfs {

using std::chrono::steady_clock;
using totem::process::Failure;
using totem::process::PidFile;
using totem::process::Severity;

namespace {

constexpr std::chrono::milliseconds kLeaveAtMost{1200};  // then what is left is left
constexpr std::chrono::milliseconds kStoreAtLeast{300};
constexpr std::chrono::milliseconds kExportLonger{550};
constexpr std::chrono::seconds kEndAtMost{2};  // whatever hangs then, even the log
constexpr std::chrono::seconds kFetchAtMost{5};
constexpr std::chrono::seconds kRepairAtMost{10};
constexpr std::chrono::milliseconds kLook{250};
constexpr std::chrono::milliseconds kGlance{10};  // while everything is opened

Life random_life() {
    std::uint64_t number = 0;
    while (::getrandom(&number, sizeof number, 0) != sizeof number) {
    }
    return Life{number};
}

sigset_t our_signals() {
    sigset_t set{};
    ::sigemptyset(&set);
    for (const int signal : {SIGTERM, SIGINT, SIGHUP}) {
        ::sigaddset(&set, signal);
    }
    return set;
}

}  // namespace

Daemon::Daemon(CommandLine line, totem::process::Log& log) : line_(std::move(line)), log_(log) {}

Daemon::~Daemon() = default;

void Daemon::say(Severity severity, const std::string& text) { log_.write(severity, "MAIN", text); }

void Daemon::set_debug(bool on) {
    totem::config::LoggingConfig logging;
    logging.target.to_stderr = true;  // in the background, until it has started
    logging.target.to_syslog = !line_.foreground;
    logging.target.debug = on ? totem::config::LogDebug::kOn : totem::config::LogDebug::kOff;
    log_.configure(logging, [](const std::string&) {});
}

// ---- opening ------------------------------------------------------------------------------------

totem::Result<void, Failure> Daemon::open() {
    // Every other thread is to leave these to us.
    const sigset_t signals = our_signals();
    ::pthread_sigmask(SIG_BLOCK, &signals, nullptr);
    set_debug(line_.debug);
    if (auto locked = lock(); !locked) {
        return locked;
    }
    const std::jthread listener([this](const std::stop_token& opened) { listen(opened); });
    return open_all();
}

// Takes the signals to stop while what comes next may hang, and cannot be told to stop.
void Daemon::listen(const std::stop_token& opened) {
    totem::process::become_helper("cfsd-signals");
    sigset_t ends{};
    ::sigemptyset(&ends);
    ::sigaddset(&ends, SIGTERM);
    ::sigaddset(&ends, SIGINT);
    const timespec glance{0, std::chrono::nanoseconds(kGlance).count()};
    while (!opened.stop_requested()) {
        if (const int signal = ::sigtimedwait(&ends, nullptr, &glance); signal > 0) {
            on_signal(signal);
        }
        if (stopping_ && steady_clock::now() > leave_at_) {
            leave_behind({opening_.load()});
        }
    }
}

totem::Result<void, Failure> Daemon::open_all() {
    opening_ = "reading pmxcfs's database; the next start repeats that";
    if (auto met = meet_pmxcfs(); !met) {
        return met;
    }
    opening_ = "opening the database (the disk does not answer)";
    if (auto opened = open_store(); !opened) {
        return opened;
    }
    opening_ = "mounting the files";
    if (auto checked = refuse_strange_files(); !checked) {
        return checked;
    }
    decide_mode();
    warn_of_dangling_links();
    published_ = std::make_unique<Published>(line_.node_name(), loaded_->state.snapshot(),
                                             [this](bool on) { set_debug(on); });
    web_access_.emplace(line_, *published_, log_);
    cluster_id_.emplace(line_, *published_, log_);
    store_alerts_.attach(published_->alerts(), takeover_);
    MountOptions options;
    options.path = line_.mount_path();
    options.started = static_cast<std::uint64_t>(std::time(nullptr));
    options.on_failed = [this](const std::string& path, int error, const std::string& why) {
        say(Severity::kWarning,
            totem::text("writing to {} failed: {}{}", json_quoted(line_.mount_path() + path),
                        std::generic_category().message(error), why.empty() ? "" : "; " + why));
    };
    options.on_ended = [this] { fail(line_.mount_path() + " was unmounted"); };
    // A directory that --mount names may be a typing error, so it is left as it is.
    if (line_.mount.empty()) {
        options.rules.guard = [this] { guard_mount_point(line_, log_); };
    }
    options.user = ::geteuid();
    if (const auto group = file_group()) {
        options.group = *group;
    } else {
        say(Severity::kWarning, "there is no group www-data: the files belong to group root");
    }
    mount_ = std::make_unique<Mount>(*published_, options);
    make_history();
    make_control();
    make_group();
    if (!files_lost_ && !local_ && ring_daemon_runs(line_)) {
        catch_up_.emplace(clock_now(), [this](const auto& text) { say(Severity::kWarning, text); });
        holds_readers_ = true;
    }
    if (const auto done = files_lost_ ? totem::Result<void>{} : mount_->open_session(); !done) {
        return std::unexpected{Failure{done.error(), kExitStart}};
    }
    start_host_files();
    group_->start(*store_, std::move(*loaded_));
    loaded_.reset();
    history_->start();
    control_->start(*store_);
    wait_until_ready();
    return {};
}

// A ring daemon that does not run yet waits for this start. It brings no files meanwhile, and needs
// its corosync.conf afterwards.
void Daemon::wait_until_ready() {
    if (local_) {
        cluster_id_->generate_at_start();
    }
    fetch_by_ = steady_clock::now() + kFetchAtMost;
    const bool ring_runs = catch_up_ || ring_daemon_runs(line_);
    const auto is_ready = [&] {
        serve_files();
        return stopping_ || failed_ || local_ ||
               (ring_runs ? api_ != nullptr
                          : !host_config_awaits_repair(line_, *published_->snapshot()));
    };
    const auto with_ring = catch_up_ ? CatchUpWait::kAtMost : kFetchAtMost;
    static_cast<void>(totem::process::wait_until(is_ready, ring_runs ? with_ring : kRepairAtMost));
}

// Starts all that shows the files, once they are there.
void Daemon::serve_files() {
    holds_readers_ = !api_ && catch_up_ &&
                     catch_up_->goes_on(clock_now(), published_->status(), published_->cluster());
    if (api_ || holds_readers_) {
        return;
    }
    if (files_lost_ && !published_->status().in_sync) {
        if (steady_clock::now() >= fetch_by_) {
            fetch_by_ = Deadline::max();
            store_alerts_.files_missing(line_);
        }
        return;
    }
    files_lost_ = false;
    if (const auto started = mount_->start(); !started) {
        fail(started.error());
        return;
    }
    store_alerts_.files_fetched();
    api_ =
        std::make_unique<ApiThread>(ApiThread::Around{line_, *published_, *mount_, log_}, local_);
    say(Severity::kNotice, totem::text("{} is mounted", line_.mount_path()));
}

totem::Result<void, Failure> Daemon::lock() {
    std::error_code error;
    const std::filesystem::path path = line_.pid_path();
    std::filesystem::create_directories(path.parent_path(), error);
    auto acquired = PidFile::acquire(path);
    if (!acquired) {
        const bool in_use = acquired.error().kind == totem::process::PidFileProblem::Kind::kInUse;
        return std::unexpected{
            Failure{in_use ? totem::text("another cfsd serves {} already", line_.mount_path())
                           : totem::text("{}: {}", path.string(), acquired.error().reason),
                    kExitStart}};
    }
    pid_file_ = std::make_unique<PidFile>(std::move(*acquired));
    return {};
}

totem::Result<void, Failure> Daemon::meet_pmxcfs() {
    takeover_ = take_over(line_);
    for (const std::string& text : takeover_.notices) {
        say(Severity::kNotice, text);
    }
    for (const std::string& text : takeover_.warnings) {
        say(Severity::kWarning, text);
    }
    return takeover_.refusal.empty() ? totem::Result<void, Failure>{}
                                     : std::unexpected{Failure{takeover_.refusal, kExitStart}};
}

totem::Result<void, Failure> Daemon::open_store() {
    const std::filesystem::path path = line_.database_path();
    auto opened =
        cfs::open_store(line_, [this](const StoreEvent& event) { store_alerts_.report(event); });
    if (!opened) {
        return std::unexpected{Failure{with_advice(opened.error(), line_), kExitStart}};
    }
    loaded_ = std::move(opened->loaded);
    replay_ = std::move(opened->replay);
    for (const std::string& problem : saved_.load(*opened->store, replay_.batches)) {
        say(Severity::kError, problem);
    }
    if (replay_.file == Replay::File::kFits) {
        say(Severity::kNotice, "the last run has left a backlog in " + line_.backlog_path());
    }
    files_lost_ = lacks_files(loaded_->state, loaded_->promise);
    disk_full_ = opened->store->disk_full();
    opened->store->start();
    if (disk_full_) {
        say(Severity::kError, totem::text("the disk of {} ({}) is full: starting read-only",
                                          path.string(), disk_name(path)));
    }
    opened_ = std::move(opened->store);
    return_freed_memory();  // loading has freed several megabytes between the files
    const Summary& summary = loaded_->state.tree().summary();
    say(Severity::kNotice,
        totem::text("{}: {} files and directories, {} bytes, version {}", path.string(),
                    summary.inodes - 1, summary.bytes, loaded_->state.tree().version()));
    return {};
}

void Daemon::decide_mode() {
    ModeFacts facts;
    facts.asked = line_.local;
    const auto host = totem::process::read_file(line_.corosync_conf());
    facts.host_config = host ? !totem::host::is_example_config(*host) : host.error() != ENOENT;
    // Release 0.1.0 copied Debian's example into the tree, and ran as a cluster of one with it.
    const EntryRef shared = loaded_->state.tree().child(kRootInode, "corosync.conf");
    const bool adopted_example = shared && totem::host::is_example_config(text_of(*shared));
    facts.tree_config = shared && !adopted_example;
    facts.was_in_cluster =
        !adopted_example && (loaded_->state.position().epoch != 0 || loaded_->promise.epoch != 0);
    const auto record = decode_promise_record(loaded_->promise.record);
    facts.written_locally = record && record->branch;
    facts.separated = local_config_.emplace(line_, loaded_->state.tree(), log_).separated();
    const Mode mode = mode_of(facts);
    local_ = mode.local;
    if (!local_) {
        local_config_->rejoin(facts.written_locally);
    }
    if (!mode.line.empty()) {
        say(Severity::kNotice, mode.line);
    }
}

void Daemon::make_history() {
    const auto retention = std::chrono::seconds(std::chrono::days(line_.history_days));
    HistoryThread::Options options{
        line_.history_path(),
        {static_cast<std::uint64_t>(retention.count()), std::uint64_t{line_.history_mib} << 20U},
        [this](const std::string& text) { say(Severity::kWarning, text); }};
    history_ = std::make_unique<HistoryThread>(std::move(options), published_->snapshot());
}

void Daemon::make_control() {
    ControlThread::Options options;
    options.local = local_;
    options.socket_path = line_.socket_path();
    options.door_suffix = line_.door_suffix();
    options.corosync_conf = line_.corosync_conf();
    options.database = line_.database_path();
    options.disk = disk_name(options.database);
    options.keep = [this](NodeId node, Files::Completion completion) {
        group_->keep(node, std::move(completion));
    };
    options.files_lost = [this] { return files_lost_.load(); };
    options.mount_hangs = [this] { return mount_->hangs(); };
    options.holds_readers = [this] { return holds_readers_.load(); };
    options.history = [this](const control::Request& request) { return history_->answer(request); };
    options.record_authors = [this](auto notes) { history_->record_authors(std::move(notes)); };
    control_ =
        std::make_unique<ControlThread>(std::move(options), std::move(saved_), *published_, log_);
}

void Daemon::warn_of_dangling_links() {
    const auto& tree = loaded_->state.tree();
    const EntryRef nodes = tree.child(kRootInode, "nodes");
    if (nodes && nodes->is_directory() && !tree.child(nodes->inode, line_.node_name())) {
        say(Severity::kWarning,
            totem::text("{}/nodes/{} does not exist, so the links local, qemu-server, lxc and "
                        "openvz lead nowhere. If this host was renamed, see 'Rename a node' in "
                        "Quorate's guide.md; otherwise run pvecm updatecerts",
                        line_.mount_path(), line_.node_name()));
    }
}

void Daemon::make_group() {
    GroupThread::Options options;
    options.disk_full = disk_full_;
    options.disk = disk_name(line_.database_path());
    options.local = local_;
    options.life = random_life();
    options.door_suffix = line_.door_suffix();
    options.root = line_.root;
    options.corosync_conf = line_.corosync_conf();
    const auto host_file = totem::process::read_file(line_.corosync_conf());
    if (host_file && !totem::host::is_example_config(*host_file)) {
        options.first_corosync_conf = *host_file;
    }
    options.on_failure = [this](const std::string& why) { fail(why); };
    options.on_status = [](const std::string& text) {
        totem::process::notify_systemd("STATUS=" + text + "\n");
    };
    group_ = std::make_unique<GroupThread>(
        std::move(options), GroupThread::Around{*published_, *mount_, *history_, log_});
    StoreThread::Listeners listeners{
        [this](StoreThread::Answer answer) { group_->stored(std::move(answer)); },
        [this](const Aside& aside) { control_->changes_were_saved(aside); }};
    store_ = std::make_unique<StoreThread>(
        std::move(opened_), Backlog(clock_now(), std::exchange(replay_, {}), disk_full_),
        BacklogFile(line_.backlog_path()), std::move(listeners));
    published_->set_forward([this](Wish& wish, Files::Completion& completion) {
        return group_->submit(wish, completion);
    });
    published_->set_on_caller([this](Published::CallerNews news) { group_->tell(news); });
}

void Daemon::start_host_files() {
    config_db_.emplace(line_, loaded_->state.tree(), published_->alerts(),
                       [this](Severity severity, const std::string& text) { say(severity, text); });
    const auto directories = std::make_shared<NodeDirectories>();
    host_files_.start("cfsd-host", [this, directories](bool last) {
        if (files_lost_) {
            return;
        }
        web_access_->log_opened_files();
        cluster_id_->read_host();
        const auto tree = published_->snapshot();
        if (local_) {
            local_config_->poll(*tree, last);
        }
        directories->check(*published_);
        check_path_lengths(*tree, published_->alerts());
        config_db_->poll(clock_now(), *tree, last);
    });
}

// ---- running ------------------------------------------------------------------------------------

int Daemon::run() {
    if (!stopping_) {
        totem::process::notify_systemd("READY=1\n");
    }
    const sigset_t signals = our_signals();
    const timespec look{0, std::chrono::nanoseconds(kLook).count()};
    health::Stalls stalls;
    SystemdWatchdog watchdog;
    for (bool warned = false; !stopping_ && !failed_;) {
        const int signal = ::sigtimedwait(&signals, nullptr, &look);
        if (signal > 0) {
            on_signal(signal);
        }
        watchdog.feed(group_->rounds());
        mount_->watch();
        cluster_id_->poll();
        if (stalls.on_progress(clock_now(), group_->rounds())) {
            published_->alerts().raise({Alerts::Cause::kFilesHung, "repeated"},
                                       clock_now() + health::Repeats::kGoesOn);
        }
        const bool served = totem::host::gets_threads([this] { serve_files(); });
        if (!served && !std::exchange(warned, true)) {
            say(Severity::kError, "cannot start a thread to serve the files; trying again");
        }
    }
    return stop();
}

void Daemon::on_signal(int signal) {
    if (signal == SIGHUP) {
        log_.reopen([](const std::string&) {});
        say(Severity::kNotice, "log reopened");
        return;
    }
    say(Severity::kNotice, totem::text("stopping: {}", signal == SIGTERM ? "SIGTERM" : "SIGINT"));
    begin_to_stop();
}

// From the first word of it on there is one deadline, whatever is under way.
void Daemon::begin_to_stop() {
    if (!stopping_) {
        totem::process::end_within(kEndAtMost, kExitStuck);
        leave_at_ = steady_clock::now() + kLeaveAtMost;
        stopping_ = true;
    }
}

void Daemon::fail(const std::string& why) {
    if (!failed_.exchange(true)) {
        say(Severity::kCrit, "cannot go on: " + why);
    }
}

// ---- stopping -----------------------------------------------------------------------------------

int Daemon::stop() {
    totem::process::notify_systemd("STOPPING=1\n");
    begin_to_stop();
    std::vector<std::string> stuck;
    control_->begin_to_stop();
    if (api_) {
        api_->begin_to_stop();
    }
    if (!group_->stop(leave_at_)) {
        stuck.emplace_back("leaving the group (the ring daemon does not answer)");
    }
    host_files_.begin_to_stop();
    if (!control_->stop(leave_at_)) {
        stuck.emplace_back("answering pvecm (the disk does not answer)");
    }
    if (api_ && !api_->stop(leave_at_)) {
        stuck.emplace_back("disconnecting the clients of pve2");
    }
    // What was acknowledged is in the database or in the backlog, so a slow disk is no failure.
    const bool only_disk = stuck.empty() && published_->follow_quorum().on;
    if (!store_->stop(std::max(leave_at_, steady_clock::now() + kStoreAtLeast))) {
        stuck.emplace_back("storing the last changes (the disk does not answer)");
    }
    if (!history_->stop(std::max(leave_at_, steady_clock::now() + kStoreAtLeast / 3))) {
        stuck.emplace_back("storing the history of files (the disk does not answer)");
    }
    mount_->stop();
    if (store_->lag().reported_since) {
        say(Severity::kWarning, "changes that are not on disk stay in " + line_.backlog_path());
    }
    const int status = failed_ ? kExitStart : 0;
    const bool host_ended = stuck.empty() && host_files_.ends_by(leave_at_ + kExportLonger);
    config_db_->end();
    if (!stuck.empty()) {
        leave_behind(stuck, only_disk ? status : kExitStuck);
    }
    if (!host_ended) {
        leave_behind({"updating config.db or corosync.conf; the next start does that"}, status);
    }
    return status;
}

// Threads still run that use what we own: there is no way to end but this one.
void Daemon::leave_behind(const std::vector<std::string>& stuck, int status) {
    for (const std::string& what : stuck) {
        say(status == 0 ? Severity::kWarning : Severity::kError, "not done in time: " + what);
    }
    say(Severity::kNotice, "exiting anyway");
    pid_file_.reset();
    log_.flush();
    ::_exit(status);
}

}  // namespace cfs
