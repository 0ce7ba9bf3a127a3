#include "cfs/daemon/control/control_thread.h"

#include <algorithm>
#include <sys/statvfs.h>
#include <utility>

#include "cfs/control/clock.h"
#include "cfs/control/history.h"
#include "cfs/control/snapshot.h"
#include "cfs/control/start_check.h"
#include "cfs/core/replica/obstacle_word.h"
#include "cfs/daemon/control/file_pages.h"
#include "cfs/daemon/instants.h"
#include "cfs/daemon/status_text.h"
#include "totem/core/text.h"
#include "totem/host/mount_table.h"
#include "totem/host/thread_shortage.h"
#include "totem/process/process.h"

namespace cfs {

using totem::process::Severity;

namespace {

constexpr std::chrono::seconds kPeerTimeout{10};
constexpr std::chrono::seconds kDiskTimeout{2};

control::Nodes node_numbers(const std::vector<NodeId>& nodes) {
    control::Nodes numbers;
    for (const NodeId node : nodes) {
        numbers.push_back(totem::raw(node));
    }
    return numbers;
}

control::PmxcfsNodes pmxcfs_nodes(const Status& status, const PmxcfsStates& states) {
    std::map<PmxcfsState, control::Nodes> nodes;
    for (const auto& [node, state] : states) {
        nodes[state].push_back(totem::raw(node));
    }
    return {node_numbers(status.foreign), nodes[PmxcfsState::kDenied], nodes[PmxcfsState::kStopped],
            nodes[PmxcfsState::kQuorate]};
}

control::Space space_of(const std::string& name, const std::string& path) {
    struct statvfs room {};
    if (::statvfs(path.c_str(), &room) != 0) {
        return {};
    }
    return {name, static_cast<std::int64_t>(room.f_bavail * room.f_frsize),
            static_cast<std::int64_t>(room.f_blocks * room.f_frsize),
            room.f_files != 0 && room.f_ffree == 0};
}

std::string error_reply(std::string text) {
    return control::encode(control::Reply{std::move(text)});
}

// Empty if the side was kept.
std::string keep_error(const Done& done) {
    if (done.refusal == Refusal::kBusy) {
        return "another pvecm conflict keep is under way on this node";
    }
    if (done.refusal != Refusal::kNone) {
        return "the choice was not confirmed in time, or another side was kept: see pvecm status";
    }
    if (done.outcome.error == Errno::kNotFound) {
        return "that node is on no side of the conflict";
    }
    return done.outcome.error == Errno::kOk ? "" : "there is no conflict";
}

}  // namespace

ControlThread::ControlThread(Options options, SavedChanges saved, Published& files,
                             totem::process::Log& log)
    : options_(std::move(options)),
      files_(files),
      log_(log),
      saved_(std::move(saved)),
      peers_(options_.door_suffix) {}

// The future waits for the thread.
ControlThread::~ControlThread() { begin_to_stop(); }

void ControlThread::start(StoreThread& store) {
    store_ = &store;
    if (const std::string problem = socket_.listen(options_.socket_path); !problem.empty()) {
        log(Severity::kWarning, "pvecm cannot reach this cfsd: " + problem);
    }
    // noexcept: an exception must end the process, not wait unseen in the future.
    // NOLINTNEXTLINE(bugprone-exception-escape)
    thread_ = std::async(std::launch::async, [this]() noexcept { run(); });
}

void ControlThread::changes_were_saved(const Aside& aside) {
    static_cast<void>(newly_saved_.push(Aside(aside)));
}

void ControlThread::begin_to_stop() { static_cast<void>(wakeups_.push({Wakeup::Kind::kStop})); }

bool ControlThread::stop(std::chrono::steady_clock::time_point deadline) {
    return thread_.wait_until(deadline) == std::future_status::ready;
}

// ---- the loop -----------------------------------------------------------------------------------

void ControlThread::run() {
    totem::process::become_helper("cfsd-control");
    if (!options_.local) {
        peers_.join(clock_now());
    }
    peers_.announce(clock_now(), saved_.sets());
    while (take_wakeups()) {
        const Instant now = clock_now();
        refresh_saved(now);
        for (const ControlPeers::Message& message : peers_.run(now)) {
            on_message(now, message);
        }
        for (const ControlSocket::Received& received : socket_.receive(now)) {
            on_request(now, received);
        }
        fail_lost_requests(now);
        reissue_.run(now, saved_.config());
        authors_.run(now);
        wait();
    }
    authors_.flush(clock_now());
}

// False: the thread is to end.
bool ControlThread::take_wakeups() {
    bool running = true;
    for (const Wakeup& wakeup : wakeups_.take()) {
        if (wakeup.kind == Wakeup::Kind::kKept) {
            socket_.reply(wakeup.ticket, error_reply(keep_error(wakeup.done)));
        }
        running = running && wakeup.kind != Wakeup::Kind::kStop;
    }
    return running;
}

void ControlThread::wait() {
    std::optional<Instant> wake = totem::earlier(peers_.wake_at(), socket_.wake_at());
    wake = totem::earlier(wake, reissue_.wake_at());
    wake = totem::earlier(wake, authors_.wake_at());
    wake = totem::earlier(wake, snapshots_.expire(clock_now()));
    if (!forwarded_.empty()) {
        wake = totem::earlier(wake, std::optional(forwarded_.begin()->second.deadline));
    }
    const Instant now = clock_now();
    const auto left = std::chrono::ceil<std::chrono::milliseconds>(wake.value_or(now) - now);
    std::vector<pollfd> polled = socket_.descriptors();
    polled.push_back({wakeups_.fd(), POLLIN, 0});
    polled.push_back({newly_saved_.fd(), POLLIN, 0});
    polled.push_back({peers_.fd(), POLLIN, 0});
    polled.push_back({authors_.fd(), POLLIN, 0});
    ::poll(polled.data(), polled.size(), wake ? std::max(static_cast<int>(left.count()), 0) : -1);
}

void ControlThread::on_request(Instant now, const ControlSocket::Received& received) {
    const auto request = control::decode_request(received.bytes);
    if (!request) {
        socket_.reply(received.ticket, error_reply(request.error().text));
        return;
    }
    const std::uint32_t node = request->node;
    if (request->command == control::kKeep) {
        keep(received.ticket, node);
        return;
    }
    if (request->command == control::kSnapshot) {
        const control::Reply lost{"this node's database was damaged, and it has no files yet"};
        socket_.reply(received.ticket,
                      control::encode(
                          options_.files_lost() ? lost : snapshots_.answer(now, *request, files_)));
        return;
    }
    if (node == 0 || node == peers_.self()) {
        socket_.reply(received.ticket, answer(now, *request));
        return;
    }
    forwarded_[received.ticket] = {node, now + kPeerTimeout};
    if (peers_.reaches(node)) {
        peers_.send(now, {ControlPeers::Kind::kRequest, node, received.ticket, received.bytes});
    }
}

void ControlThread::on_message(Instant now, const ControlPeers::Message& message) {
    if (message.kind == ControlPeers::Kind::kRequest) {
        const auto request = control::decode_request(message.body);
        peers_.send(now, {ControlPeers::Kind::kReply, message.node, message.ticket,
                          request ? answer(now, *request) : error_reply(request.error().text)});
    } else if (message.kind == ControlPeers::Kind::kAuthors) {
        authors_.on_message(message);
    } else if (message.ticket == ConfigReissue::kTicket) {
        reissue_.on_reply(message.node, message.body);
    } else if (message.kind == ControlPeers::Kind::kReply && forwarded_.erase(message.ticket) > 0) {
        socket_.reply(message.ticket, message.body);
    }
}

void ControlThread::fail_lost_requests(Instant now) {
    for (auto each = forwarded_.begin(); each != forwarded_.end();) {
        const auto& [ticket, request] = *each;
        const bool reachable = peers_.reaches(request.node);
        if (reachable && now < request.deadline) {
            ++each;
            continue;
        }
        socket_.reply(ticket,
                      error_reply(totem::text(
                          "cfsd on {} {}", name_of(request.node),
                          reachable ? "does not answer" : "is stopped, cut off or too old")));
        each = forwarded_.erase(each);
    }
}

// ---- requests -----------------------------------------------------------------------------------

std::string ControlThread::answer(Instant now, const control::Request& request) {
    std::string bytes = control::encode(perform(now, request));
    return bytes.size() <= control::kReplyBytesMax ? bytes : error_reply("the reply is too long");
}

control::Reply ControlThread::perform(Instant now, const control::Request& request) {
    // In this order: a node that reports it has caught up has announced what it saved on the way.
    const Status status = files_.status();
    refresh_saved(now);
    if (request.command == control::kState) {
        return {.state = state(status)};
    }
    if (request.command == control::kList) {
        return request.set.empty() ? list_page(*files_.snapshot(), request.offset)
                                   : saved_.list(request);
    }
    if (request.command == control::kHistoryList || request.command == control::kHistoryRead ||
        request.command == control::kHistoryGaps) {
        authors_.flush(now);
        return ask_history(request);
    }
    if (request.command == ConfigReissue::kCommand) {
        return reissue_.answer();
    }
    if (request.command == control::kStartCheck) {
        return start_check_.answer(request);
    }
    if (request.command == control::kRead) {
        return saved_.read(request);
    }
    if (request.command != control::kDismiss) {
        return {"cfsd does not know the command '" + request.command + "'"};
    }
    return dismiss(now, request.set);
}

// The history stores what is queued before it answers, which may wait for the disk.
control::Reply ControlThread::ask_history(const control::Request& request) {
    const auto ends_within = [this](std::chrono::seconds time) {
        return history_.wait_for(time) == std::future_status::ready;
    };
    if (!history_.valid() || ends_within({})) {
        if (!totem::host::gets_threads(
                [&] { history_ = std::async(std::launch::async, options_.history, request); })) {
            return {"cfsd cannot start a thread, since its host is out of tasks or memory"};
        }
        if (ends_within(kDiskTimeout)) {
            return history_.get();
        }
    }
    return {std::string(control::kHistoryBusy)};
}

void ControlThread::keep(std::uint64_t ticket, std::uint32_t node) {
    log(Severity::kNotice, "an administrator asks to keep the files of " + name_of(node));
    options_.keep(NodeId{node}, [this, ticket](const Done& done) {
        static_cast<void>(wakeups_.push({Wakeup::Kind::kKept, ticket, done}));
    });
}

control::State ControlThread::state(const Status& status) const {
    control::State state{.node = peers_.self(),
                         .writable = status.obstacle == Obstacle::kNone,
                         .reason = word_of(status.obstacle),
                         .reason_text = reason_text(status),
                         .waiting_for = node_numbers(status.waiting_for),
                         .saved = peers_.saved(),
                         .release = QUORATE_RELEASE,
                         .local = status.local,
                         .members = node_numbers(status.members),
                         .synced = node_numbers(status.synced),
                         .lagging = node_numbers(status.lagging),
                         .writes = files_.writes(),
                         .storing_ms = files_.storing() / std::chrono::milliseconds(1)};
    const auto setting = files_.follow_quorum();
    state.follows_quorum = setting.on;
    state.follows_why = setting.why;
    state.not_following = node_numbers(status.not_following);
    state.slow_disks = node_numbers(status.slow_disks);
    state.alerts = files_.alerts().raised(clock_now());
    state.measures = files_.alerts().measures();
    state.measures.push_back({control::kClockMeasure, "The clock that dates this node's writes.",
                              control::wall_seconds()});
    state.pmxcfs = pmxcfs_nodes(status, files_.pmxcfs());
    state.unknown_requests = files_.shared_status().use(
        [](const StatusStore& store) { return store.unknown.recent(clock_now()); });
    state.space = space_of(options_.disk, options_.database);
    state.shared_memory = space_of("the disk of /dev/shm", "/dev/shm");
    const auto mount = totem::host::read_mount_table("/etc/pve");
    state.mount_fault = mount.fault.empty() && options_.mount_hangs() ? "hung" : mount.fault;
    state.mount_path = mount.path;
    state.holds_readers = options_.holds_readers();
    state.hides_witnesses = true;
    for (const auto& side : status.sides) {
        state.sides.push_back(node_numbers(side.nodes));
        state.holders.push_back(totem::raw(side.holder));
    }
    state.rule = status.verdict.rule.name;
    state.rule_text = status.verdict.rule.reason;
    state.kept = totem::raw(status.verdict.kept);
    if (status.obstacle == Obstacle::kDiskFull || status.obstacle == Obstacle::kStoreFailed) {
        state.disk = options_.disk;
    }
    for (const ClusterNode& node : files_.cluster().nodes) {
        state.names.push_back({totem::raw(node.id), node.name});
    }
    if (state.node == 0) {
        state.names.push_back({0, files_.node_name()});
    }
    return state;
}

std::string ControlThread::name_of(std::uint32_t node) const {
    return control::name_of(state({}), node);
}

// ---- saved changes ------------------------------------------------------------------------------

void ControlThread::refresh_saved(Instant now) {
    for (const Aside& aside : newly_saved_.take()) {
        saved_.add(aside);
        peers_.announce(now, saved_.sets());
    }
}

// A slow disk deletes the set later. If that fails, the set is back after the next start.
control::Reply ControlThread::dismiss(Instant now, const std::string& id) {
    if (std::string error = saved_.missing(id); !error.empty()) {
        return {std::move(error)};
    }
    if (store_->lag().saves_changes) {
        return {"the disk has not stored the saved changes yet: try again later"};
    }
    const auto result = std::make_shared<std::promise<std::string>>();
    auto deleted = result->get_future();
    store_->post([this, id, result](Store& store) {
        const std::string error = SavedChanges::delete_from(store, id);
        log(error.empty() ? Severity::kNotice : Severity::kError,
            totem::text("saved changes {} were {}", id,
                        error.empty() ? "dismissed" : "not dismissed: " + error));
        result->set_value(error);
    });
    std::string error =
        deleted.wait_for(kDiskTimeout) == std::future_status::ready ? deleted.get() : "";
    if (error.empty()) {
        saved_.forget(id);
        peers_.announce(now, saved_.sets());
    }
    return {std::move(error)};
}

void ControlThread::log(Severity severity, const std::string& text) {
    log_.write(severity, "CFS", text);
}

}  // namespace cfs
