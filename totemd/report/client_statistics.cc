#include "totemd/report/client_statistics.h"

#include <array>
#include <string>
#include <utility>

#include "totem/api/cmap_door.h"
#include "totem/core/text.h"

namespace totem::daemon {

namespace {

using group::CmapValue;

constexpr std::string_view kPrefix = "stats.ipcs.";

// In the order in which corosync adds them.
constexpr std::array<std::string_view, 13> kKeys{
    "queueing",     "queued",       "invalid_request",   "overload",   "sent",
    "procname",     "requests",     "responses",         "dispatched", "send_retries",
    "recv_retries", "flow_control", "flow_control_count"};

std::string prefix_of(const ipc::ClientCounters& client) {
    return totem::text("{}service{}.{}.{:#x}.", kPrefix, static_cast<unsigned>(client.service),
                       client.pid, static_cast<std::uint32_t>(client.connection));
}

}  // namespace

void ClientStatistics::on_counters(const ipc::ClientCounters& counters) {
    const auto [at, added] = clients_.try_emplace(counters.connection);
    at->second.now = counters;
    active_ += added ? 1 : 0;
    news_ = news_ || added || counters.gone;
    if (counters.gone) {
        --active_;
        ++closed_;
        if (!at->second.shown) {
            clients_.erase(at);
        }
    }
}

void ClientStatistics::count_invalid(group::ConnectionId client) {
    if (const auto at = clients_.find(client); at != clients_.end()) {
        ++at->second.invalid;
    }
}

void ClientStatistics::count_overload(group::ConnectionId client) {
    if (const auto at = clients_.find(client); at != clients_.end()) {
        ++at->second.overload;
    }
}

bool ClientStatistics::take_news() { return std::exchange(news_, false); }

void ClientStatistics::fill(group::CmapStore& stats, std::string_view about) {
    if (!ipc::concerns(about, kPrefix)) {
        return;
    }
    stats.set_internal("stats.ipcs.global.active", CmapValue::u64(active_));
    stats.set_internal("stats.ipcs.global.closed", CmapValue::u64(closed_));
    for (auto at = clients_.begin(); at != clients_.end();) {
        Client& client = at->second;
        const std::string prefix = prefix_of(client.now);
        if (client.now.gone || ipc::concerns(about, prefix)) {
            show(client, prefix, stats);
            client.shown = true;
        }
        if (!client.now.gone) {
            ++at;
            continue;
        }
        for (const std::string_view key : kKeys) {
            stats.erase_internal(prefix + std::string(key));
        }
        at = clients_.erase(at);
    }
}

void ClientStatistics::show(const Client& client, std::string_view prefix,
                            group::CmapStore& stats) {
    const ipc::ClientCounters& now = client.now;
    const ipc::ClientCounters& zero = client.zero;
    const std::uint64_t events = now.events - zero.events;
    const std::array<CmapValue, kKeys.size()> values{
        CmapValue::i32(now.queued == 0 ? 0 : 1),
        CmapValue::u32(now.queued),
        CmapValue::u64(client.invalid),
        CmapValue::u64(client.overload),
        CmapValue::u32(static_cast<std::uint32_t>(events)),
        CmapValue::text(now.process.data()),
        CmapValue::u64(now.requests - zero.requests),
        CmapValue::u64(now.responses - zero.responses),
        CmapValue::u64(events),
        CmapValue::u64(now.send_retries - zero.send_retries),
        CmapValue::u64(now.recv_retries - zero.recv_retries),
        CmapValue::u32(now.flow_control),
        CmapValue::u64(now.flow_control_count - zero.flow_control_count)};
    for (std::size_t i = 0; i < kKeys.size(); ++i) {
        stats.set_internal(std::string(prefix) + std::string(kKeys.at(i)), values.at(i));
    }
}

// Those that are connected stay so.
void ClientStatistics::clear() {
    closed_ = 0;
    for (auto& [id, client] : clients_) {
        client.zero = client.now;
        client.invalid = 0;
        client.overload = 0;
    }
}

}  // namespace totem::daemon
