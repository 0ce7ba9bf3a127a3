#include "totemd/report/knet_statistics.h"

#include <utility>
#include <vector>

#include "totem/api/cmap_door.h"

namespace totem::daemon {

namespace {

group::CmapValue counter_value(const net::KnetCounter& counter) {
    using group::CmapValue;
    if (counter.bytes == sizeof(std::uint8_t)) {
        return CmapValue::u8(static_cast<std::uint8_t>(counter.value));
    }
    return counter.bytes == sizeof(std::uint32_t)
               ? CmapValue::u32(static_cast<std::uint32_t>(counter.value))
               : CmapValue::u64(counter.value);
}

void write_counters(group::CmapStore& stats, const std::string& prefix, std::string_view about,
                    const std::vector<net::KnetCounter>& counters) {
    for (const net::KnetCounter& counter : counters) {
        if (const std::string key = prefix + std::string(counter.name); key.starts_with(about)) {
            stats.set_internal(key, counter_value(counter));
        }
    }
}

}  // namespace

void KnetStatistics::fill(group::CmapStore& stats, std::string_view about,
                          const net::KnetTransport& knet) {
    if (const std::string prefix = std::string(kPrefix) + "handle."; ipc::concerns(about, prefix)) {
        write_counters(stats, prefix, about, knet.counters());
    }
    std::set<std::string> gone = shown_;
    std::erase_if(gone, [&](const std::string& prefix) { return !ipc::concerns(about, prefix); });
    const net::KnetSample none;
    const net::KnetSample* hosts = knet.sampler().current();
    for (const auto& [node, status] : hosts != nullptr ? *hosts : none) {
        const std::string host = std::string(kPrefix) + "node" + std::to_string(raw(node)) + '.';
        if (!ipc::concerns(about, host)) {
            continue;
        }
        for (const auto& link : status.links) {
            const std::string prefix =
                host + "link" + std::to_string(static_cast<unsigned>(link.link)) + '.';
            write_counters(stats, prefix, about, link.counters);
            shown_.insert(prefix);
            gone.erase(prefix);
        }
    }
    for (const std::string& prefix : gone) {
        stats.erase_prefix_internal(prefix);
        shown_.erase(prefix);
    }
}

}  // namespace totem::daemon
