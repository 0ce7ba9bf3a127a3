// The doors' server: libqb in a thread of its own, so that no client can hold up the protocol.
//
// The protocol thread owns a Server and calls everything here. Requests come out of next(), copied
// out of the memory that clients share; answers and events go in through send() and are moved,
// frames and all, to the clients' thread; the emptied frames come home through collect_frames().
//
// A client that does not read has its events kept up to a bound, then it is disconnected and named
// in the log; nobody else notices. Flow control towards clients is that of ipc.md 4.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include "totem/core/result.h"
#include "totem/group/service.h"
#include "totem/ipc/access.h"
#include "totem/ipc/client_counters.h"
#include "totem/ipc/lane.h"
#include "totem/ipc/service_table.h"

namespace totem::ipc {

enum class LogLevel : std::uint8_t { kError, kWarning, kNotice, kInfo, kDebug };

struct ServerOptions {
    ServiceTable services;
    // Behind each service name; not empty only where several daemons share a network namespace, and
    // then unmodified clients cannot find this one.
    std::string name_suffix;
    // What one client may leave unread, beyond its own event ring: some seconds of a ring at full
    // speed, which a healthy client may miss on a busy machine.
    std::size_t backlog_bytes_max = std::size_t{256} * 1024 * 1024;
    // The same of services that tell of changes only: nothing healthy leaves that much unread.
    std::size_t local_backlog_bytes_max = std::size_t{16} * 1024 * 1024;
    std::size_t backlog_messages_max = std::size_t{1024} * 1024;
    // What all of them together may: beyond it the one that is furthest behind is disconnected.
    std::size_t backlogs_bytes_max = std::size_t{512} * 1024 * 1024;
    // A client that leaves events unread for so long is named in the log, once, and once more when
    // it has read them; so is one that has more than `named_bytes` of them kept here. Zero: nobody.
    std::chrono::milliseconds named_after{0};
    std::size_t named_bytes = std::size_t{1024} * 1024;
    // Called by the clients' thread when it starts (its priority, its name).
    std::function<void()> on_thread_start = [] {};
    // Called from next(): a client came, went, or did more.
    std::function<void(const ClientCounters&)> on_counters = [](const ClientCounters&) {};
    // Called by either thread: level, subsystem, text.
    std::function<void(LogLevel, std::string_view, std::string)> log =
        [](LogLevel, std::string_view, const std::string&) {};
};

// What is known of a client when it connects.
struct ClientDetails {
    std::uint32_t uid = 0;  // effective
    std::uint32_t gid = 0;
    std::uint32_t message_bytes_max = 0;  // a longer message for it disconnects it
};

// What a client did. `bytes` stay valid until pop().
struct Incoming {
    enum class Kind : std::uint8_t { kOpened, kClosed, kRequest };
    Kind kind = Kind::kRequest;
    group::ServiceId service{};
    group::ConnectionId connection{};
    std::uint32_t pid = 0;
    std::span<const std::byte> bytes;
    ClientDetails client{};  // of kOpened only
};

struct Channel;
class ClientsThread;

class Server {
  public:
    explicit Server(ServerOptions options);
    ~Server();  // as stop()
    Server(const Server&) = delete;
    Server& operator=(const Server&) = delete;
    Server(Server&&) = delete;
    Server& operator=(Server&&) = delete;

    // Listens on every door. The error says which one could not be had and why.
    struct Started {};
    [[nodiscard]] Result<Started> start();
    // Begins to withdraw the doors and to disconnect everybody; ended() tells when that is done,
    // and until then what clients did last comes in as before.
    void withdraw();
    [[nodiscard]] bool ended() const;
    // As withdraw(), and waits for the end of the thread.
    void stop();

    // The oldest thing a client of this lane did, again and again until pop(lane).
    [[nodiscard]] std::optional<Incoming> next(Lane lane);
    void pop(Lane lane);

    // Before sleeping: from now on wake_fd() becomes readable when a client does something. Ask
    // next() after it, and sleep only when there is nothing.
    void arm();
    void disarm();
    [[nodiscard]] int wake_fd() const;

    // Queues for the client; flush() sends what was queued on its way.
    void send(group::ClientMessage message);
    // For a client that is too far behind, in what it reads or in what it asks; the log says so.
    static constexpr const char* kFellBehind = "fell too far behind: disconnected";
    void disconnect(group::ConnectionId connection, const char* why = kFellBehind);
    // The same, and take_lost() tells of it.
    void lose(group::ConnectionId connection, const char* why = kFellBehind);
    void flush();
    // Messages wait for the clients' thread; wake_fd() tells when there may be room. Meanwhile
    // nothing should be taken that brings more of them.
    [[nodiscard]] bool backed_up();
    // Connections that lost a message because the clients' thread took none for too long: they are
    // being disconnected. Cleared by the call.
    [[nodiscard]] std::vector<group::ConnectionId> take_lost();
    // Destroys the frames that came home.
    void collect_frames();

    // Whether clients may connect; before, they are told to try again.
    void set_ready(bool ready);
    // Whether requests that need the ring must wait (synchronisation, a full send queue).
    void set_ordered_stopped(bool stopped);
    // Replaces the access rules of one service, for new connections.
    void set_access(group::ServiceId service, const AccessRules& rules);
    // While set, the caller looks at next(kOrdered) at every turn of the token, and the token turns
    // without pause: requests gather meanwhile, and nobody is woken for each. After clearing it,
    // look once more.
    void set_coming(bool coming);
    // A client sends one ordered request after the other: to wait a little for the next ones keeps
    // the token from going round empty, at the cost of the very client that fills it.
    [[nodiscard]] bool streaming() const;
    // Waits for the next ordered request, at most so long; false when none came.
    bool await_request(std::chrono::nanoseconds at_most);

  private:
    static constexpr std::size_t kUnsentMax = 65536;
    static constexpr std::size_t kUnsentBytesMax = std::size_t{256} * 1024 * 1024;

    void take_counters(std::span<const std::byte> record);
    // Sleeps once, at most so long.
    [[nodiscard]] bool woken_by_client(std::chrono::nanoseconds at_most);
    void queue(group::ClientMessage&& message, const char* disconnect);
    void move_unsent();

    ServerOptions options_;
    std::unique_ptr<Channel> channel_;
    std::unique_ptr<ClientsThread> clients_;
    std::thread thread_;
    std::deque<std::pair<group::ClientMessage, const char*>> unsent_;
    std::size_t unsent_bytes_ = 0;  // of their bodies
    std::vector<group::ConnectionId> lost_;
    bool queued_any_ = false;
};

}  // namespace totem::ipc
