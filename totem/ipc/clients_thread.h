// The thread of the clients: everything that touches libqb (ipc.md 1 to 4).
//
// While it sleeps, the protocol thread may send small messages in its place (send_meanwhile()).
//
// It only moves bytes: requests out of shared memory into the rings towards the protocol, answers
// and events the other way. What a request means is decided behind the doors, on the protocol
// thread.
#pragma once

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <mutex>
#include <span>
#include <string>
#include <sys/uio.h>
#include <unordered_map>
#include <vector>

#include <qb/qbipcs.h>

#include "totem/core/frame.h"
#include "totem/group/service.h"
#include "totem/ipc/backlog.h"
#include "totem/ipc/channel.h"
#include "totem/ipc/client_counters.h"
#include "totem/ipc/line_limit.h"
#include "totem/ipc/poll_loop.h"
#include "totem/ipc/server.h"
#include "totem/ipc/streaming.h"

namespace totem::ipc {

class ClientsThread {
  public:
    ClientsThread(const ServerOptions& options, Channel& channel);
    ~ClientsThread();
    ClientsThread(const ClientsThread&) = delete;
    ClientsThread& operator=(const ClientsThread&) = delete;
    ClientsThread(ClientsThread&&) = delete;
    ClientsThread& operator=(ClientsThread&&) = delete;

    // All three from the same thread. open() says what went wrong; empty: nothing.
    [[nodiscard]] std::string open();
    // Until Channel::stop.
    void run();
    void close();
    // By the protocol thread: sends what is queued for clients, if that is little, nobody it is for
    // is behind, and the clients' thread sleeps. Never waits. False: the clients' thread has to.
    [[nodiscard]] bool send_meanwhile();

    // libqb's callbacks arrive here.
    [[nodiscard]] std::int32_t accept(qb_ipcs_connection_t* handle, std::uint32_t uid,
                                      std::uint32_t gid);
    void created(qb_ipcs_connection_t* handle);
    void request(qb_ipcs_connection_t* handle, std::span<const std::byte> bytes);
    // After request(): whether libqb is to bring the same client's next one at once.
    [[nodiscard]] bool takes_more() { return loop_.next_is_announced() && !overflows(); }
    void closed(qb_ipcs_connection_t* handle);
    // libqb has bytes for the client's socket that it did not take.
    static void set_bytes_left(qb_ipcs_connection_t* handle, bool left);
    [[nodiscard]] PollLoop& loop() noexcept { return loop_; }
    // Whose calls into libqb this thread is making: its loop's callbacks get no context.
    [[nodiscard]] static ClientsThread& current() noexcept { return *current_; }

  private:
    struct Door : ServiceEntry {
        qb_ipcs_service_t* service = nullptr;
        qb_ipcs_service_handlers handlers{};
        qb_ipcs_poll_handlers poll_handlers{};
    };
    using Clock = std::chrono::steady_clock;
    // What the last looks at a client's unread events saw.
    struct Reader {
        std::uint64_t read = 0;        // events, until the last look
        std::uint64_t had = 0;         // events, read or not, until the last look
        Clock::time_point since;       // nothing was unread, or it had read some
        Clock::time_point kept_since;  // nothing had to be kept for it
        bool behind = false;           // and has not caught up since
        bool named = false;            // the log says so
    };
    struct Connection {
        Connection(group::ConnectionId connection, Door& of, qb_ipcs_connection_t* client,
                   const BacklogLimits& limits, std::size_t& kept_of_all)
            : id(connection),
              door(&of),
              handle(client),
              replies(limits, kept_of_all),
              events(limits, kept_of_all) {}

        group::ConnectionId id;
        Door* door;
        qb_ipcs_connection_t* handle;
        std::uint32_t pid = 0;
        std::uint32_t uid = 0;
        std::string process;                // its name when it connected
        std::size_t message_bytes_max = 0;  // as agreed at the connect, either way
        Backlog replies;
        Backlog events;
        std::unique_ptr<RequestFilter> filter{};  // null: its service has none
        std::string why{};                        // it is doomed; empty: nothing to tell
        std::uint64_t events_given = 0;           // to the ring that it shares
        Reader reader{};
        bool batches = false;        // it takes several events as one
        bool bytes_left = false;     // libqb may wait until its socket takes them
        std::size_t bytes_owed = 0;  // at most, of events, while there are some
        std::size_t unanswered = 0;  // requests since it was last sent anything, or left alone
        std::uint64_t rests = 0;     // how often all were left alone when it last asked
        bool doomed = false;         // to be disconnected; takes and gives nothing any more

        [[nodiscard]] std::size_t kept() const noexcept { return replies.bytes() + events.bytes(); }
        [[nodiscard]] RecordHead head_of(RecordHead::Kind kind) const noexcept {
            RecordHead head;
            head.kind = kind;
            head.service = door->id;
            head.connection = id;
            head.pid = pid;
            return head;
        }
    };
    enum class Sent : std::uint8_t { kDone, kFull, kGone };

    // What a client that may not connect is answered, and what the log adds to that.
    struct Refusal {
        std::int32_t code;  // 0: it may
        const char* why;
    };

    [[nodiscard]] Door* find_door(group::ServiceId id) const;  // null: there is none
    [[nodiscard]] std::string open_door(Door& door);
    [[nodiscard]] Refusal refusal(qb_ipcs_connection_t* handle, std::uint32_t uid,
                                  std::uint32_t gid);
    void round();
    void take_outgoing();
    // Whether the next message in the queue can wake this client also for the present one.
    [[nodiscard]] bool next_wakes(const Connection& connection);
    void deliver(Connection& connection, group::ClientMessage&& message);
    [[nodiscard]] static bool must_wait_for(const Connection& connection, const Outgoing& outgoing);
    [[nodiscard]] Sent send_now(Connection& connection, group::ClientMessage& message,
                                std::span<const std::byte> body);
    // Sends and pops the events at the front of the queue, if they make a batch. Gives their count.
    [[nodiscard]] std::size_t send_batch(Connection& connection);
    [[nodiscard]] Sent send_parts(Connection& connection, bool event, std::span<const iovec> parts);
    void retry_backlogs();
    [[nodiscard]] bool drain(Connection& connection, Backlog& backlog);
    void doom(Connection& connection, const std::string& why);
    void doom_all(const std::vector<void*>& handles, const char* why);
    void doom_furthest_behind();
    void forget_unread(Connection& connection);
    void tell_why(Connection& connection);
    void disconnect_doomed();
    void watch_readers();
    void watch_reader(Connection& connection, Clock::time_point now);
    [[nodiscard]] bool falls_behind(const Connection& connection, Clock::time_point now) const;
    void tell_counters(const Connection& connection, bool gone);
    void tell_all_counters();
    // False: `limit` had it counted only.
    bool tell_of(const Connection& connection, LineLimit& limit, LogLevel level,
                 const std::string& what);
    void give_back(FrameRef frame);
    void apply_gates();
    void set_gate(Lane lane, bool close);
    [[nodiscard]] bool must_close(Lane lane);
    // False: a client's memory was gone; it is doomed, and those after it are still to be told.
    [[nodiscard]] bool set_rate(Lane lane, qb_ipcs_rate_limit rate);
    void doom_untold(Door& door, qb_ipcs_rate_limit rate);
    void wait_for_work(int timeout);
    void ring_protocol();
    void rest();
    void count_answer(Connection& connection);
    void count_unanswered(Connection& connection);
    [[nodiscard]] bool overflows() const;
    [[nodiscard]] bool post_request(Connection& connection, std::span<const std::byte> bytes);
    bool post(Lane lane, const RecordHead& head, std::span<const std::byte> bytes);
    void post_overflow();
    [[nodiscard]] int timeout() const;

    static constexpr const char* kTookMemory = "took away the memory that it shares: disconnected";
    static constexpr std::size_t kOutgoingPerRound = 2048;
    // More than this the protocol thread leaves to the clients' thread, which can do it while the
    // token is elsewhere.
    static constexpr std::size_t kMeanwhileMessages = 32;
    static constexpr std::size_t kMeanwhileBytes = 4096;
    static constexpr std::size_t kBatchEvents = 32;
    static constexpr std::size_t kEventsPerWakeup = 128;
    // Where strangers have taken all that they may, the daemon's files need some, and accept() has
    // to succeed for the oldest of them to go.
    static constexpr int kDescriptorReserve = PollLoop::kStrangersMax + 32;
    // libqb makes three buffers of the size that the client names, and writes them full before it
    // does anything else. The client libraries ask for 1 MiB.
    static constexpr std::int32_t kBufferBytesMax = 4 * 1024 * 1024;
    // libqb keeps a byte for each event that the client's socket had no room for, and sends them
    // all with one call; when the kernel takes a part of them, it tries for ever. The least that
    // the kernel takes whole is 36544.
    static constexpr std::size_t kBytesOwedMax = 16384;
    // A turn of the token or two on a fast network: what clients ask for meanwhile leaves together.
    static constexpr long kRestNs = 300'000;
    static constexpr std::chrono::milliseconds kCountersEvery{1};
    static constexpr std::chrono::milliseconds kRetryFirst{1};
    static constexpr std::chrono::milliseconds kRetryMax{32};

    // NOLINTNEXTLINE(*-non-const-global-variables,*-identifier-naming): private, and of its thread
    static thread_local ClientsThread* current_;

    std::mutex awake_;  // held by the clients' thread but when it sleeps; guards all below
    const ServerOptions& options_;
    Channel& channel_;
    PollLoop loop_;
    std::vector<std::unique_ptr<Door>> doors_;
    std::size_t kept_bytes_ = 0;  // of all connections' backlogs
    std::unordered_map<std::uint32_t, std::unique_ptr<Connection>> connections_;
    std::vector<std::uint32_t> behind_;  // connections with a backlog
    std::vector<std::uint32_t> doomed_;
    std::vector<FrameRef> unreturned_;  // found the queue home full
    std::array<std::deque<std::vector<std::byte>>, kLanes> overflow_;
    std::array<bool, kLanes> gate_closed_{};
    std::array<bool, kLanes> rate_due_{};  // clients are to be told of the gate
    std::chrono::milliseconds retry_ = kRetryFirst;
    Clock::time_point next_look_{};  // at what clients have read
    Clock::time_point next_counters_{};
    std::uint32_t next_id_ = 1;
    ClientDetails accepted_;             // of the client that is created next
    std::array<bool, kLanes> posted_{};  // since the protocol's bell was last thought of
    // The most ordered requests of one client that wait, since something was last sent to any.
    std::size_t unanswered_ = 0;
    std::uint64_t rests_ = 0;
    Streaming streaming_;
    bool resting_ = false;  // the last round ended with a rest
    LineLimit denied_;      // lines about users who may not connect
    LineLimit put_out_;     // lines about clients that were disconnected
    LineLimit filtered_;    // warnings of request filters
    LineLimit named_;       // lines about clients that do not read
    LineLimit caught_up_;   // lines about those that do again
};

}  // namespace totem::ipc
