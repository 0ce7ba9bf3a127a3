// door_bench: round trips a second through the doors of a daemon, by the unmodified libraries.
//
//   door_bench WHAT --clients N --seconds S
//
// N processes, each with a connection of its own, begin together and do WHAT again and again:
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
// Prints "WHAT ROUND_TRIPS_PER_S", of all clients together. Any answer but the right one ends it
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
#include <poll.h>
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

std::uint64_t delivered = 0;  // NOLINT: libcpg's callbacks have no other way in a process of one

void dispatch_messages(cpg_handle_t handle, int timeout_ms) {
    int fd = -1;
    cpg_fd_get(handle, &fd);
    pollfd ready{fd, POLLIN, 0};
    if (::poll(&ready, 1, timeout_ms) > 0) {
        cpg_dispatch(handle, CS_DISPATCH_ALL);
    }
}

cpg_handle_t join() {
    cpg_callbacks_t callbacks{};
    callbacks.cpg_deliver_fn = [](cpg_handle_t, const cpg_name*, std::uint32_t, std::uint32_t,
                                  void*, std::size_t) { ++delivered; };
    callbacks.cpg_confchg_fn = [](cpg_handle_t, const cpg_name*, const cpg_address*, std::size_t,
                                  const cpg_address*, std::size_t, const cpg_address*,
                                  std::size_t) {};
    cpg_handle_t handle = 0;
    const std::string group = "quorate-doors-" + std::to_string(::getpid());
    const cpg_name name = clients::group_named(group);
    const bool good = done([&] { return cpg_initialize(&handle, &callbacks); }) &&
                      done([&] { return cpg_join(handle, &name); });
    return good ? handle : 0;
}

bool send(cpg_handle_t handle) {
    std::array<char, 64> content{};
    const iovec part{content.data(), content.size()};
    cs_error_t result = cpg_mcast_joined(handle, CPG_TYPE_AGREED, &part, 1);
    while (result == CS_ERR_TRY_AGAIN) {
        dispatch_messages(handle, 1);
        result = cpg_mcast_joined(handle, CPG_TYPE_AGREED, &part, 1);
    }
    return result == CS_OK;
}

Trip sending() {
    const cpg_handle_t handle = join();
    return handle == 0 ? Trip() : [handle, sent = std::uint64_t{0}]() mutable {
        constexpr std::uint64_t kBetweenLooks = 16;
        if (++sent % kBetweenLooks == 0) {
            dispatch_messages(handle, 0);
        }
        return send(handle);
    };
}

Trip echoing() {
    const cpg_handle_t handle = join();
    return handle == 0 ? Trip() : [handle] {
        const std::uint64_t before = delivered;
        const bool sent = send(handle);
        const auto deadline = Clock::now() + std::chrono::seconds(5);
        while (sent && delivered == before && Clock::now() < deadline) {
            dispatch_messages(handle, 100);
        }
        return delivered == before + 1;
    };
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
    if (!done([&] { return votequorum_initialize(&handle, nullptr); })) {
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

// Round trips a second; negative: an answer was wrong.
double measure(const Trip& trip, double seconds) {
    std::uint64_t trips = 0;
    const auto start = Clock::now();
    const auto end = start + std::chrono::duration<double>(seconds);
    while (Clock::now() < end) {
        if (!trip()) {
            return -1;
        }
        ++trips;
    }
    return static_cast<double>(trips) / std::chrono::duration<double>(Clock::now() - start).count();
}

bool put(const Pipe& results, double rate) {
    return ::write(results.write, &rate, sizeof rate) == sizeof rate;
}

// The clients pass both gates together, when the end for writing is closed.
struct Race {
    Pipe start;
    Pipe finish;
    Pipe results;
};

bool pass(const Pipe& gate) {
    char none = 0;
    return ::read(gate.read, &none, 1) == 0;
}

// Says that it is ready, waits until all are, and gives its rate. It stays until all have: to end a
// process and its connection takes milliseconds, which would count as the last trip of the others.
void be_client(const std::string& what, double seconds, const Race& race) {
    ::close(race.start.write);
    ::close(race.finish.write);
    const Trip trip = trip_of(what);
    const bool ready = trip && trip();
    if (put(race.results, ready ? 0 : -1) && pass(race.start)) {
        put(race.results, ready ? measure(trip, seconds) : -1);
    }
    ::close(race.results.write);
    pass(race.finish);
}

// Of what `count` clients give; negative when one could not.
double sum_of(const Pipe& results, int count) {
    double sum = 0;
    bool good = true;
    for (int i = 0; i < count; ++i) {
        double each = -1;
        good = ::read(results.read, &each, sizeof each) == sizeof each && each >= 0 && good;
        sum += each;
    }
    return good ? sum : -1;
}

int run(const std::string& what, int clients, double seconds) {
    const Race race;
    for (int i = 0; i < clients; ++i) {
        if (::fork() == 0) {
            be_client(what, seconds, race);
            ::_exit(0);
        }
    }
    ::close(race.results.write);
    const bool ready = sum_of(race.results, clients) >= 0;
    ::close(race.start.write);
    const double rate = sum_of(race.results, clients);
    ::close(race.finish.write);
    while (::wait(nullptr) > 0) {
    }
    std::cout << what << " " << rate << std::endl;
    return ready && rate > 0 ? 0 : 1;
}

}  // namespace

int main(int argc, char** argv) {
    const std::vector<std::string> words(argv + 1, argv + argc);
    int clients = 1;
    double seconds = 1;
    for (std::size_t i = 1; i + 1 < words.size(); i += 2) {
        if (words[i] == "--clients") {
            clients = std::stoi(words[i + 1]);
        } else if (words[i] == "--seconds") {
            seconds = std::stod(words[i + 1]);
        }
    }
    if (words.empty()) {
        std::cerr << "door_bench WHAT --clients N --seconds S\n";
        return 2;
    }
    return run(words[0], clients, seconds);
}
