#include "totemctl/health/own_addresses.h"

#include <charconv>
#include <ifaddrs.h>
#include <map>
#include <net/if.h>

#include "health/daemon_report.h"
#include "totem/host/facts.h"

namespace totemctl::health {

namespace {

// Whether each has a carrier. Empty if the kernel does not tell.
std::map<std::string, bool> host_addresses() {
    std::map<std::string, bool> addresses;
    ifaddrs* list = nullptr;
    if (::getifaddrs(&list) != 0) {
        return addresses;
    }
    for (const ifaddrs* entry = list; entry != nullptr; entry = entry->ifa_next) {
        if (const auto address = totem::host::to_address(entry->ifa_addr)) {
            bool& running = addresses[address->to_string()];
            running = running || (entry->ifa_flags & IFF_RUNNING) != 0;
        }
    }
    ::freeifaddrs(list);
    return addresses;
}

}  // namespace

void check_own_addresses(totem::diagnosis::Facts& facts) {
    using totem::diagnosis::Event;
    const auto addresses = host_addresses();
    const std::string prefix = totem::diagnosis::address_setting(facts.self);
    std::vector<Event>& events = facts.present.events;
    for (const auto& [name, address] : facts.host.running) {
        // The loopback interface answers for addresses that it does not list.
        if (!name.starts_with(prefix) || address.starts_with("127.") || addresses.empty() ||
            events.empty()) {
            continue;
        }
        std::int64_t network = 0;
        std::from_chars(name.data() + prefix.size(), name.data() + name.size(), network);
        const auto found = addresses.find(address);
        const Event seen{.kind = totem::diagnosis::Kind::kInterface,
                         .node = facts.self,
                         .time = events.front().time,
                         .what = found != addresses.end() && found->second ? "up" : "down",
                         .text = found == addresses.end() ? address : "",
                         .network = network};
        const auto known = std::ranges::find_if(events, [&seen](const Event& event) {
            return event.kind == seen.kind && event.network == seen.network;
        });
        if (known == events.end()) {
            events.push_back(seen);
        } else if (seen.what == "down") {
            *known = seen;
        }
    }
}

}  // namespace totemctl::health
