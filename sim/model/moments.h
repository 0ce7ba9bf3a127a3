// The moments that can set off a fault. Each is an event of one node, as the checkers get it;
// sim/world/strikes.h says which.
#pragma once

#include <cstddef>
#include <string_view>

#include "sim/model/schedule.h"

namespace sim {

inline constexpr std::string_view kMomentNames =
    // totemd and its ring
    "started, stopped, woke, pause-noticed, operational, gather, commit, recovery, transitional, "
    "ring-id-asked, ring-id-stored, token-taken, token-sent, commit-token-sent, join-sent, "
    "message-sent, message-held, message-delivered, message-safe, path-changed, contact-changed, "
    // its services and their clients
    "synchronising, quorate, inquorate, quorum-input, device-vote, reloaded, config-written, "
    "config-asked, config-fetched, config-stored, config-confirmed, client-started, client-sent, "
    "client-received, group-changed, "
    // cfsd
    "cfsd-started, cfsd-stopped, write-asked, write-ordered, store-began, stored, store-failed, "
    "backlog-written, write-shown, write-answered, exchange, promise-stored, epoch-opened, "
    "catching-up, donating, adopted, writable, read-only, replica-notice, side-chosen";

// An unknown name does not compile.
consteval Moment moment(std::string_view name) {
    std::size_t place = 0;
    for (std::string_view rest = kMomentNames; rest.substr(0, rest.find(',')) != name; ++place) {
        rest = rest.substr(rest.find(',')).substr(2);
    }
    return static_cast<Moment>(place);
}

}  // namespace sim
