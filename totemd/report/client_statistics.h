// The clients that are connected, and what each has done: stats.ipcs.* for other clients to read.
//
// Source: ipc.md 13; order and types of the keys as corosync 3.1.7 tells them. Where corosync names
// the address of a connection, this has its number, which is never used again.
#pragma once

#include <cstdint>
#include <map>
#include <string_view>

#include "totem/group/cmap_store.h"
#include "totem/ipc/client_counters.h"

namespace totem::daemon {

class ClientStatistics {
  public:
    // What the doors' server tells.
    void on_counters(const ipc::ClientCounters& counters);
    // A request of this client made no sense, or had to wait for room in the ring's queue.
    void count_invalid(group::ConnectionId client);
    void count_overload(group::ConnectionId client);

    // A client came or went since the last call.
    [[nodiscard]] bool take_news();

    // Brings the keys up to date of all clients, or of those that `about` is about. Of a client
    // that went they show its last numbers before they go.
    void fill(group::CmapStore& stats, std::string_view about);
    // Counts anew from here.
    void clear();

  private:
    struct Client {
        ipc::ClientCounters now;
        ipc::ClientCounters zero;  // what they were when last cleared
        std::uint64_t invalid = 0;
        std::uint64_t overload = 0;
        bool shown = false;  // it has keys in the map
    };

    static void show(const Client& client, std::string_view prefix, group::CmapStore& stats);

    std::map<group::ConnectionId, Client> clients_;
    std::uint64_t active_ = 0;
    std::uint64_t closed_ = 0;
    bool news_ = false;
};

}  // namespace totem::daemon
