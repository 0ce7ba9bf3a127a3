#include "totem/ipc/clients_thread.h"

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <fcntl.h>
#include <fstream>
#include <poll.h>
#include <sys/statvfs.h>
#include <system_error>
#include <unistd.h>
#include <utility>

#include "totem/core/text.h"
#include "totem/ipc/descriptors.h"
#include "totem/ipc/lost_memory.h"

namespace totem::ipc {

// NOLINTNEXTLINE(cppcoreguidelines-avoid-non-const-global-variables): of its thread
thread_local ClientsThread* ClientsThread::current_ = nullptr;

namespace {

ClientsThread& of(qb_ipcs_connection_t* handle) {
    return *static_cast<ClientsThread*>(qb_ipcs_connection_service_context_get(handle));
}

group::ServiceId service_of(qb_ipcs_connection_t* handle) {
    return static_cast<group::ServiceId>(qb_ipcs_service_id_get(handle));
}

std::int32_t on_accept(qb_ipcs_connection_t* handle, uid_t uid, gid_t gid) {
    const OwnCode own;
    return of(handle).accept(handle, uid, gid);
}
void on_created(qb_ipcs_connection_t* handle) {
    const OwnCode own;
    of(handle).created(handle);
}
std::int32_t on_request(qb_ipcs_connection_t* handle, void* data, std::size_t size) {
    const OwnCode own;
    ClientsThread& clients = of(handle);
    clients.request(handle, {static_cast<const std::byte*>(data), size});
    return clients.takes_more() ? 0 : -1;  // -1: taken, but no more for now
}
std::int32_t on_closed(qb_ipcs_connection_t* handle) {
    const OwnCode own;
    of(handle).closed(handle);
    return 0;
}
void on_destroyed(qb_ipcs_connection_t* /*handle*/) {}

std::int32_t add_job(qb_loop_priority /*priority*/, void* data, qb_loop_job_dispatch_fn run) {
    const OwnCode own;
    ClientsThread::current().loop().add_job(run, data);
    return 0;
}
template <Lane lane>
std::int32_t watch(qb_loop_priority /*priority*/, std::int32_t fd, std::int32_t events, void* data,
                   qb_ipcs_dispatch_fn_t dispatch) {
    const OwnCode own;
    ClientsThread::current().loop().add({fd, static_cast<short>(events), lane, data, dispatch});
    return 0;
}
template <Lane lane>
std::int32_t rewatch(qb_loop_priority /*priority*/, std::int32_t fd, std::int32_t events,
                     void* data, qb_ipcs_dispatch_fn_t dispatch) {
    const OwnCode own;
    auto* handle = static_cast<qb_ipcs_connection_t*>(data);
    ClientsThread::set_bytes_left(handle, (events & POLLOUT) != 0);
    const bool known =
        of(handle).loop().modify({fd, static_cast<short>(events), lane, data, dispatch});
    return known ? 0 : -ENOENT;
}
std::int32_t unwatch(std::int32_t fd) {
    const OwnCode own;
    return ClientsThread::current().loop().remove(fd) ? 0 : -ENOENT;
}

template <Lane lane>
qb_ipcs_poll_handlers handlers_of_lane() {
    return {add_job, watch<lane>, rewatch<lane>, unwatch};
}

bool descriptors_left(int reserve) {
    const int probe = ::fcntl(STDERR_FILENO, F_DUPFD_CLOEXEC, 0);
    if (probe < 0) {
        return false;
    }
    ::close(probe);
    return !is_among_last(probe, reserve);
}

// Whether libqb can make the three buffers that it shares with a client, and their heads. It would
// find out by itself, but tell nobody except the client.
bool room_for_buffers(std::uint64_t buffer_bytes) {
    constexpr std::uint64_t kHeadBytes = 16384;
    struct statvfs memory {};
    const bool bounded = ::statvfs("/dev/shm", &memory) == 0 && memory.f_blocks > 0;
    return !bounded || memory.f_bavail * memory.f_frsize >= 3 * (buffer_bytes + kHeadBytes);
}

std::string process_name(std::uint32_t pid) {
    std::string name;
    std::ifstream comm(totem::text("/proc/{}/comm", pid));
    std::getline(comm, name);
    return name.empty() ? "?" : name;
}

}  // namespace

ClientsThread::ClientsThread(const ServerOptions& options, Channel& channel)
    : options_(options), channel_(channel) {}

ClientsThread::~ClientsThread() = default;

std::string ClientsThread::open() {
    current_ = this;
    // Nothing to do for it: round() looks at everything after each wake-up.
    const auto bell = [](std::int32_t, std::int32_t, void*) -> std::int32_t { return 0; };
    loop_.add({channel_.clients_bell.fd(), POLLIN, Lane::kLocal, nullptr, bell});
    for (const ServiceEntry& entry : options_.services) {
        if (const Door* other = find_door(entry.id)) {
            return "The IPC services " + other->name + " and " + entry.name + " have the same id";
        }
        auto door = std::make_unique<Door>(Door{entry});
        door->handlers = {on_accept, on_created, on_request, on_closed, on_destroyed};
        door->poll_handlers = door->lane == Lane::kOrdered ? handlers_of_lane<Lane::kOrdered>()
                                                           : handlers_of_lane<Lane::kLocal>();
        std::string problem = open_door(*door);
        if (!problem.empty()) {
            return problem;
        }
        doors_.push_back(std::move(door));
    }
    return {};
}

ClientsThread::Door* ClientsThread::find_door(group::ServiceId id) const {
    const auto door = std::ranges::find_if(doors_, [id](const auto& d) { return d->id == id; });
    return door == doors_.end() ? nullptr : door->get();
}

std::string ClientsThread::open_door(Door& door) {
    const std::string name = door.name + options_.name_suffix;
    door.service = qb_ipcs_create(name.c_str(), static_cast<std::int32_t>(door.id), QB_IPC_NATIVE,
                                  &door.handlers);
    if (door.service == nullptr) {
        return "Can't create the IPC service " + name;
    }
    qb_ipcs_service_context_set(door.service, this);
    qb_ipcs_poll_handlers_set(door.service, &door.poll_handlers);
    options_.log(LogLevel::kInfo, "QB", "server name: " + name);
    const std::int32_t result = qb_ipcs_run(door.service);  // destroys the service when it fails
    if (result == 0) {
        return {};
    }
    const std::string reason = std::generic_category().message(-result);
    return "Can't listen on the IPC socket " + name + ": " + reason +
           (result == -EADDRINUSE ? " (another cluster daemon runs in this network namespace)"
                                  : "");
}

void ClientsThread::run() {
    const std::lock_guard awake(awake_);
    while (!channel_.stop.load(std::memory_order_acquire)) {
        round();
    }
    // What was sent before the stop: whoever asked for it waits for the answer.
    take_outgoing();
}

void ClientsThread::round() {
    take_outgoing();
    retry_backlogs();
    watch_readers();
    disconnect_doomed();
    post_overflow();
    apply_gates();
    channel_.clients_bell.arm();
    // Of clients whose memory is gone each round meets one, and tells the others when it is closed.
    const bool busy =
        !doomed_.empty() || channel_.outgoing.front() != nullptr ||
        channel_.stop.load(std::memory_order_acquire) ||
        must_close(Lane::kOrdered) != gate_closed_.at(static_cast<std::size_t>(Lane::kOrdered));
    ring_protocol();  // what was posted above does not wait for a client
    wait_for_work(busy || resting_ ? 0 : timeout());
    loop_.dispatch();
    channel_.clients_bell.disarm();
    ring_protocol();
    rest();
}

void ClientsThread::wait_for_work(int timeout) {
    if (timeout == 0) {
        loop_.wait(loop_.prepare(0));
        return;
    }
    const int prepared = loop_.prepare(timeout);
    awake_.unlock();
    loop_.wait(prepared);
    awake_.lock();
}

// Waking up for each message of a client that sends one after the other would cost more than the
// messages themselves, and where this thread goes before clients it would stop them each time.
void ClientsThread::rest() {
    resting_ = streaming_.looked(unanswered_) && channel_.coming.load(std::memory_order_acquire);
    channel_.streaming.store(resting_, std::memory_order_release);
    if (resting_) {
        unanswered_ = 0;
        ++rests_;
        const timespec moment{0, kRestNs};
        ::nanosleep(&moment, nullptr);
    }
}

// Ordered requests wait for the token anyway; when the protocol is coming for them, it is not
// woken.
void ClientsThread::ring_protocol() {
    const bool local = std::exchange(posted_.at(static_cast<std::size_t>(Lane::kLocal)), false);
    const bool ordered = std::exchange(posted_.at(static_cast<std::size_t>(Lane::kOrdered)), false);
    std::atomic_thread_fence(std::memory_order_seq_cst);
    if (local || (ordered && !channel_.coming.load(std::memory_order_seq_cst))) {
        channel_.protocol_bell.ring();
    }
}

bool ClientsThread::overflows() const {
    return std::ranges::any_of(overflow_, [](const auto& lane) { return !lane.empty(); });
}

int ClientsThread::timeout() const {
    const bool rate_due = std::ranges::find(rate_due_, true) != rate_due_.end();
    if (behind_.empty() && unreturned_.empty() && !overflows() && !rate_due) {
        // A look at what clients have read is due in a while.
        const bool watched = options_.named_after.count() > 0 && !connections_.empty();
        return watched ? static_cast<int>(options_.named_after.count()) / 2 + 1 : -1;
    }
    return static_cast<int>(retry_.count());
}

void ClientsThread::close() {
    const std::lock_guard awake(awake_);
    for (auto& door : doors_) {
        options_.log(LogLevel::kInfo, "QB", "withdrawing server sockets");
        qb_ipcs_connection_t* handle = qb_ipcs_connection_first_get(door->service);
        while (handle != nullptr) {
            qb_ipcs_connection_t* next = qb_ipcs_connection_next_get(door->service, handle);
            qb_ipcs_disconnect(handle);
            watch_again_for_lost_memory();
            qb_ipcs_connection_unref(handle);
            watch_again_for_lost_memory();
            handle = next;
        }
        qb_ipcs_destroy(door->service);
        watch_again_for_lost_memory();
    }
    doors_.clear();
    loop_.wait(loop_.prepare(0));  // what libqb left to do
    loop_.dispatch();
    current_ = nullptr;
}

// ---- callbacks
// ------------------------------------------------------------------------------------

std::int32_t ClientsThread::accept(qb_ipcs_connection_t* handle, std::uint32_t uid,
                                   std::uint32_t gid) {
    loop_.note_progress();
    if (!channel_.ready.load(std::memory_order_acquire)) {
        return -EAGAIN;
    }
    accepted_ = {uid, gid};
    const auto [code, why] = refusal(handle, uid, gid);
    if (code != 0) {
        const std::string line =
            denied_.line(std::chrono::steady_clock::now(), uid,
                         totem::text("Denied connection attempt from {}:{}{}", uid, gid, why));
        if (!line.empty()) {
            options_.log(LogLevel::kError, "MAIN", line);
        }
    }
    return code;
}

ClientsThread::Refusal ClientsThread::refusal(qb_ipcs_connection_t* handle, std::uint32_t uid,
                                              std::uint32_t gid) {
    if (const Door* door = find_door(service_of(handle)); door != nullptr && door->admits) {
        if (!door->admits(uid, gid)) {
            return {-EACCES, ""};
        }
    } else if (uid != ::geteuid()) {  // a daemon without privileges serves its own user
        const std::lock_guard lock(channel_.access_mutex);
        if (!channel_.access[service_of(handle)].allows(uid, gid)) {
            return {-EACCES, ""};
        }
    }
    const std::int32_t buffer_bytes = qb_ipcs_connection_get_buffer_size(handle);
    if (buffer_bytes < 0 || buffer_bytes > kBufferBytesMax) {
        return {-EMSGSIZE, ": it asks for buffers of more than 4 MiB"};
    }
    if (!descriptors_left(kDescriptorReserve)) {
        return {-EMFILE, ": too many files are open (LimitNOFILE)"};
    }
    if (!room_for_buffers(static_cast<std::uint64_t>(buffer_bytes))) {
        return {-ENOSPC, ": /dev/shm has no room for its buffers"};
    }
    return {0, ""};
}

void ClientsThread::created(qb_ipcs_connection_t* handle) {
    loop_.note_progress();
    Door* const door = find_door(service_of(handle));
    if (door == nullptr) {
        return;
    }
    const bool ordered = door->lane == Lane::kOrdered;
    const BacklogLimits limits{
        ordered ? options_.backlog_bytes_max
                : std::min(options_.backlog_bytes_max, options_.local_backlog_bytes_max),
        options_.backlog_messages_max};
    auto connection = std::make_unique<Connection>(group::ConnectionId{next_id_++}, *door, handle,
                                                   limits, kept_bytes_);
    connection->message_bytes_max = static_cast<std::size_t>(
        std::max<std::int32_t>(qb_ipcs_connection_get_buffer_size(handle), 0));
    // Not its successor, which looks into the memory that is shared.
    qb_ipcs_connection_stats stats{};
    qb_ipcs_connection_stats_get(handle, &stats, 0);
    connection->reader.since = connection->reader.kept_since = Clock::now();
    connection->pid = static_cast<std::uint32_t>(stats.client_pid);
    connection->uid = accepted_.uid;
    connection->process = process_name(connection->pid);
    if (door->make_filter) {
        connection->filter = door->make_filter();
    }
    qb_ipcs_context_set(handle, connection.get());
    tell_counters(*connection, false);
    accepted_.message_bytes_max = static_cast<std::uint32_t>(connection->message_bytes_max);
    post(door->lane, connection->head_of(RecordHead::Kind::kOpened),
         std::as_bytes(std::span(&accepted_, 1)));
    const auto lane = static_cast<std::size_t>(door->lane);
    // The flag that clients read was set only on the connections of that moment.
    rate_due_.at(lane) = rate_due_.at(lane) || gate_closed_.at(lane);
    connections_.emplace(static_cast<std::uint32_t>(connection->id), std::move(connection));
}

void ClientsThread::closed(qb_ipcs_connection_t* handle) {
    loop_.note_progress();
    auto* connection = static_cast<Connection*>(qb_ipcs_context_get(handle));
    if (connection == nullptr) {
        return;
    }
    qb_ipcs_context_set(handle, nullptr);
    tell_why(*connection);
    tell_counters(*connection, true);
    forget_unread(*connection);
    post(connection->door->lane, connection->head_of(RecordHead::Kind::kClosed), {});
    connections_.erase(static_cast<std::uint32_t>(connection->id));
}

// ---- flow control ---------------------------------------------------------------------------

void ClientsThread::set_gate(Lane lane, bool close) {
    const auto i = static_cast<std::size_t>(lane);
    gate_closed_.at(i) = close;
    rate_due_.at(i) = true;
    loop_.set_gate(lane, close);
}

void ClientsThread::apply_gates() {
    for (std::size_t i = 0; i < kLanes; ++i) {
        const auto lane = static_cast<Lane>(i);
        const bool close = must_close(lane);
        if (close != gate_closed_.at(i)) {
            set_gate(lane, close);
        }
        rate_due_.at(i) =
            rate_due_.at(i) && !set_rate(lane, close ? QB_IPCS_RATE_OFF_2 : QB_IPCS_RATE_FAST);
    }
}

bool ClientsThread::must_close(Lane lane) {
    if (!overflow_.at(static_cast<std::size_t>(lane)).empty()) {
        return true;
    }
    if (lane != Lane::kOrdered) {
        return false;
    }
    const bool closed = gate_closed_.at(static_cast<std::size_t>(lane));
    const ByteRing::Load& most = closed ? Channel::kRequestsLow : Channel::kRequestsHigh;
    bool full = channel_.ordered_beyond(most);
    if (full) {
        channel_.ring_awaited.store(true, std::memory_order_seq_cst);
        full = channel_.ordered_beyond(most);
    }
    return full || channel_.ordered_stopped.load(std::memory_order_acquire);
}

bool ClientsThread::set_rate(Lane lane, qb_ipcs_rate_limit rate) {
    bool all = true;
    for (auto& door : doors_) {
        if (door->lane == lane &&
            !survives([&] { qb_ipcs_request_rate_limit(door->service, rate); })) {
            doom_untold(*door, rate);
            all = false;
        }
    }
    return all;
}

// libqb tells one connection after the other, so it was left at the first that has not been told,
// which it had taken hold of.
void ClientsThread::doom_untold(Door& door, qb_ipcs_rate_limit rate) {
    constexpr std::int32_t kStopped = 2;
    const std::int32_t told = rate == QB_IPCS_RATE_OFF_2 ? kStopped : 0;
    qb_ipcs_connection_t* handle = qb_ipcs_connection_first_get(door.service);
    for (bool found = false; handle != nullptr && !found;) {
        qb_ipcs_connection_stats stats{};
        qb_ipcs_connection_stats_get(handle, &stats, 0);
        found = stats.flow_control_state != told;
        auto* connection = static_cast<Connection*>(qb_ipcs_context_get(handle));
        if (found && connection != nullptr) {
            doom(*connection, kTookMemory);
        }
        qb_ipcs_connection_t* next =
            found ? nullptr : qb_ipcs_connection_next_get(door.service, handle);
        for (int held = found ? 2 : 1; held > 0; --held) {
            qb_ipcs_connection_unref(handle);
        }
        handle = next;
    }
}

}  // namespace totem::ipc
