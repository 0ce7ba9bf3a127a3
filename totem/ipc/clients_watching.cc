// ClientsThread, what it looks at once in a while: who leaves events unread. The log names
// them before anybody else has to suffer for it.
#include <algorithm>
#include <cstdlib>
#include <memory>
#include <utility>

#include "totem/core/text.h"
#include "totem/ipc/clients_thread.h"
#include "totem/ipc/lost_memory.h"

namespace totem::ipc {

namespace {

struct Free {
    void operator()(void* memory) const noexcept { std::free(memory); }  // NOLINT: libqb's malloc
};

}  // namespace

bool ClientsThread::tell_of(const Connection& connection, LineLimit& limit, LogLevel level,
                            const std::string& what) {
    const std::string line =
        limit.line(Clock::now(), connection.pid,
                   totem::text("client {} (pid {}) of {} {}", connection.process, connection.pid,
                               connection.door->name, what));
    if (!line.empty()) {
        options_.log(level, "QB", line);
    }
    return !line.empty();
}

void ClientsThread::watch_readers() {
    const Clock::time_point now = Clock::now();
    if (options_.named_after.count() == 0) {
        return;
    }
    for (const std::uint32_t id : behind_) {
        const auto found = connections_.find(id);
        if (found != connections_.end() && !found->second->doomed &&
            found->second->events.bytes() > options_.named_bytes) {
            watch_reader(*found->second, now);
        }
    }
    if (now < next_look_) {
        return;
    }
    next_look_ = now + options_.named_after / 2;
    for (const auto& [id, connection] : connections_) {
        if (!connection->doomed) {
            watch_reader(*connection, now);
        }
    }
}

void ClientsThread::watch_reader(Connection& connection, Clock::time_point now) {
    Reader& reader = connection.reader;
    std::unique_ptr<qb_ipcs_connection_stats_2, Free> stats;
    if (connection.events_given != reader.read &&
        !survives([&] { stats.reset(qb_ipcs_connection_stats_get_2(connection.handle, 0)); })) {
        doom(connection, kTookMemory);
        return;
    }
    // The client's memory says how many lie there, and it may say anything, to its own blame.
    const std::uint64_t in_ring =
        stats ? std::min<std::uint64_t>(stats->event_q_length, connection.events_given) : 0;
    const std::uint64_t read = connection.events_given - in_ring;
    const bool all_read = in_ring == 0 && connection.events.empty();
    if (all_read || read != reader.read) {
        reader.since = now;
    }
    reader.read = read;
    if (connection.events.empty()) {
        reader.kept_since = now;
    }
    // Of one who gets events all the time the latest is nearly always unread.
    const bool caught_up = all_read || read >= reader.had;
    reader.had = connection.events_given + connection.events.size();
    if (caught_up && std::exchange(reader.behind, false) && std::exchange(reader.named, false)) {
        tell_of(connection, caught_up_, LogLevel::kNotice, "has read its events again");
    }
    if (!reader.behind && falls_behind(connection, now)) {
        reader.behind = true;
        const std::uint64_t unread = in_ring + connection.events.size();
        reader.named =
            tell_of(connection, named_, LogLevel::kWarning,
                    totem::text("does not keep up: {} events unread, {} KiB kept beyond its buffer",
                                unread, connection.events.bytes() / 1024));
    }
}

bool ClientsThread::falls_behind(const Connection& connection, Clock::time_point now) const {
    // Only messages keep coming. News of the cluster's state may lie unread: corosync-quorumtool
    // takes one of two, then looks up the names of all nodes.
    const bool messages = connection.door->lane == Lane::kOrdered;
    return (messages && now - connection.reader.since >= options_.named_after) ||
           now - connection.reader.kept_since >= options_.named_after ||
           connection.events.bytes() > options_.named_bytes;
}

}  // namespace totem::ipc
