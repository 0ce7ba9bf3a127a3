// door_bench: round trips a second through the doors of a daemon, by the unmodified libraries.
//
//   door_bench WHAT CLIENTS
//
// So many processes connect. For each number of seconds on the standard input, a slice, they begin
// together and do WHAT again and again:
//
//   send      cpg_mcast_joined of 64 bytes until it returns CS_OK, tries again included; what is
//             delivered meanwhile is read, in a group of its own for each client
//   echo      the same, and until the message has been delivered to its sender
//   string    cmap_get of a string (the name of the cluster)
//   integer   cmap_get of an integer (the node's own id)
//   track     quorum_trackstart with CS_TRACK_CURRENT, until the notification has been dispatched
//   votes     votequorum_getinfo of the own node
//   local     corosync_cfg_local_get
//   status    corosync_cfg_node_status_get of the own node
//
// Prints the round trips a second of each slice, of all clients together. A slice lasts until all
// that was sent in it is delivered: a long queue is not speed. Any answer but the right one ends it
// with status 1.
#include <array>
#include <chrono>
#include <corosync/cfg.h>
#include <corosync/cmap.h>
#include <corosync/cpg.h>
#include <corosync/quorum.h>
#include <corosync/votequorum.h>
#include <cstdint>
#include <functional>
#include <iostream>
#include <map>
#include <optional>
#include <poll.h>
#include <span>
#include <string>
#include <string_view>
#include <sys/uio.h>
#include <sys/wait.h>
#include <unistd.h>
#include <vector>

#include "tests/clients/calls.h"

namespace {

using clients::done;

using Clock = std::chrono::steady_clock;
// One round trip; false: the answer was wrong.
using Trip = std::function<bool()>;

// ---- cpg ----------------------------------------------------------------------------------------

struct Member {
    cpg_handle_t handle = 0;
    std::uint64_t sent = 0;
    std::uint64_t delivered = 0;
};
Member member;  // NOLINT: libcpg's callbacks have no other way in a process of one

void dispatch_messages(int timeout_ms) {
    int fd = -1;
    cpg_fd_get(member.handle, &fd);
    pollfd ready{fd, POLLIN, 0};
    if (::poll(&ready, 1, timeout_ms) > 0) {
        cpg_dispatch(member.handle, CS_DISPATCH_ALL);
    }
}

bool join() {
    cpg_callbacks_t callbacks{};
    callbacks.cpg_deliver_fn = [](cpg_handle_t, const cpg_name*, std::uint32_t, std::uint32_t,
                                  void*, std::size_t) { ++member.delivered; };
    callbacks.cpg_confchg_fn = [](cpg_handle_t, const cpg_name*, const cpg_address*, std::size_t,
                                  const cpg_address*, std::size_t, const cpg_address*,
                                  std::size_t) {};
    const std::string group = "quorate-doors-" + std::to_string(::getpid());
    const cpg_name name = clients::group_named(group);
    return done([&] { return cpg_initialize(&member.handle, &callbacks); }) &&
           done([&] { return cpg_join(member.handle, &name); });
}

bool send() {
    std::array<char, 64> content{};
    const iovec part{content.data(), content.size()};
    cs_error_t result = cpg_mcast_joined(member.handle, CPG_TYPE_AGREED, &part, 1);
    while (result == CS_ERR_TRY_AGAIN) {
        dispatch_messages(1);
        result = cpg_mcast_joined(member.handle, CPG_TYPE_AGREED, &part, 1);
    }
    ++member.sent;
    return result == CS_OK;
}

// False: not all that was sent has come back, or more.
bool await_deliveries() {
    const auto deadline = Clock::now() + std::chrono::seconds(5);
    while (member.delivered < member.sent && Clock::now() < deadline) {
        dispatch_messages(100);
    }
    return member.delivered == member.sent;
}

Trip sending() {
    return !join() ? Trip() : [] {
        constexpr std::uint64_t kBetweenLooks = 16;
        if (member.sent % kBetweenLooks == 0) {
            dispatch_messages(0);
        }
        return send();
    };
}

Trip echoing() {
    return !join() ? Trip() : [] { return send() && await_deliveries(); };
}

// ---- cmap ---------------------------------------------------------------------------------------

Trip getting(const char* key, cmap_value_types_t wanted) {
    cmap_handle_t handle = 0;
    if (!done([&] { return cmap_initialize(&handle); })) {
        return {};
    }
    return [handle, key, wanted] {
        std::array<char, 256> value{};
        std::size_t size = value.size();
        cmap_value_types_t type{};
        return cmap_get(handle, key, value.data(), &size, &type) == CS_OK && type == wanted &&
               size > 0;
    };
}

// ---- quorum, votequorum, cfg --------------------------------------------------------------------

Trip tracking() {
    static bool notified = false;
    quorum_callbacks_t callbacks{};
    callbacks.quorum_notify_fn = [](quorum_handle_t, std::uint32_t quorate, std::uint64_t,
                                    std::uint32_t members,
                                    std::uint32_t*) { notified = quorate == 1 && members > 0; };
    quorum_handle_t handle = 0;
    std::uint32_t type = 0;
    if (!done([&] { return quorum_initialize(&handle, &callbacks, &type); })) {
        return {};
    }
    return [handle] {
        notified = false;
        return quorum_trackstart(handle, CS_TRACK_CURRENT) == CS_OK &&
               quorum_dispatch(handle, CS_DISPATCH_ONE) == CS_OK && notified;
    };
}

Trip counting_votes() {
    votequorum_handle_t handle = 0;
    votequorum_callbacks_t callbacks{};
    if (!done([&] { return votequorum_initialize(&handle, &callbacks); })) {
        return {};
    }
    return [handle] {
        votequorum_info info{};
        return votequorum_getinfo(handle, 0, &info) == CS_OK && info.node_votes == 1;
    };
}

Trip asking_cfg(bool status) {
    corosync_cfg_handle_t handle = 0;
    if (!done([&] { return corosync_cfg_initialize(&handle, nullptr); })) {
        return {};
    }
    unsigned int self = 0;
    corosync_cfg_local_get(handle, &self);
    return [handle, status, self] {
        if (status) {
            corosync_cfg_node_status_v1 node{};
            return corosync_cfg_node_status_get(handle, self, CFG_NODE_STATUS_V1, &node) == CS_OK &&
                   node.nodeid == self;
        }
        unsigned int id = 0;
        return corosync_cfg_local_get(handle, &id) == CS_OK && id == self && id != 0;
    };
}

Trip trip_of(std::string_view what) {
    const std::map<std::string_view, std::function<Trip()>> all{
        {"send", sending},
        {"echo", echoing},
        {"string", [] { return getting("totem.cluster_name", CMAP_VALUETYPE_STRING); }},
        {"integer",
         [] { return getting("runtime.votequorum.this_node_id", CMAP_VALUETYPE_UINT32); }},
        {"track", tracking},
        {"votes", counting_votes},
        {"local", [] { return asking_cfg(false); }},
        {"status", [] { return asking_cfg(true); }}};
    const auto found = all.find(what);
    return found == all.end() ? Trip() : found->second();
}

// ---- all clients --------------------------------------------------------------------------------

struct Pipe {
    int read = -1;
    int write = -1;
    Pipe() {
        std::array<int, 2> ends{};
        if (::pipe(ends.data()) == 0) {
            read = ends[0];
            write = ends[1];
        }
    }
};

template <typename Value>
bool put(const Pipe& pipe, const Value& value, std::size_t times = 1) {
    const std::vector<Value> values(times, value);
    const auto bytes = std::as_bytes(std::span(values));
    return ::write(pipe.write, bytes.data(), bytes.size()) == std::ssize(bytes);
}

template <typename Value>
bool get(const Pipe& pipe, Value& value) {
    return ::read(pipe.read, &value, sizeof value) == sizeof value;
}

// None: an answer was wrong.
using Count = std::optional<std::uint64_t>;

Count trips_until(const Trip& trip, Clock::time_point end) {
    std::uint64_t trips = 0;
    for (; Clock::now() < end; ++trips) {
        if (!trip()) {
            return std::nullopt;
        }
    }
    return await_deliveries() ? Count(trips) : std::nullopt;
}

struct Race {
    Pipe ends;    // when a slice is over, once for each client
    Pipe counts;  // of each client when it is ready, and for each end that it has read
};

void be_client(const std::string& what, const Race& race) {
    ::close(race.ends.write);
    const Trip trip = trip_of(what);
    Count count = trip && trip() && await_deliveries() ? Count(1) : std::nullopt;
    Clock::time_point end;
    while (put(race.counts, count) && count && get(race.ends, end)) {
        count = trips_until(trip, end);
    }
}

Count sum_of(const Pipe& counts, std::size_t clients) {
    std::uint64_t sum = 0;
    for (std::size_t i = 0; i < clients; ++i) {
        Count each;
        if (!get(counts, each) || !each) {
            return std::nullopt;
        }
        sum += *each;
    }
    return sum;
}

// One clock times all: rates of clients that got a processor one after the other, each timed by
// itself, would add up to many times what the daemon has done.
bool measure_slice(const Race& race, std::size_t clients, std::chrono::duration<double> length) {
    const Clock::time_point start = Clock::now();
    const Clock::time_point end = start + std::chrono::duration_cast<Clock::duration>(length);
    const Count trips = put(race.ends, end, clients) ? sum_of(race.counts, clients) : std::nullopt;
    const std::chrono::duration<double> taken = Clock::now() - start;
    if (trips) {
        std::cout << static_cast<double>(*trips) / taken.count() << std::endl;
    }
    return trips.has_value();
}

bool run(const std::string& what, std::size_t clients) {
    const Race race;
    for (std::size_t i = 0; i < clients; ++i) {
        if (::fork() == 0) {
            be_client(what, race);
            ::_exit(0);
        }
    }
    ::close(race.counts.write);
    bool good = sum_of(race.counts, clients).has_value();
    for (double seconds = 0; good && std::cin >> seconds;) {
        good = measure_slice(race, clients, std::chrono::duration<double>(seconds));
    }
    ::close(race.ends.write);
    while (::wait(nullptr) > 0) {
    }
    return good;
}

}  // namespace

int main(int argc, char** argv) {
    const std::vector<std::string> words(argv + 1, argv + argc);
    if (words.size() != 2) {
        std::cerr << "door_bench WHAT CLIENTS\n";
        return 2;
    }
    if (!run(words[0], std::stoul(words[1]))) {
        std::cerr << "door_bench: " << words[0] << " got no answer, or a wrong one\n";
        return 1;
    }
    return 0;
}
