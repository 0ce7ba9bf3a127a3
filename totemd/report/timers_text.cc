#include "totemd/report/timers_text.h"

#include "totem/core/text.h"

namespace totem::daemon {

std::string timers_text(const Configuration& configuration, const group::Stack& stack) {
    const config::EffectiveTimers& timers = configuration.resolved.timers;
    const bool in_file = configuration.cluster.find("totem.fast_exclusion") != nullptr;
    const std::string client(stack.fencing_client());
    const auto off = [&timers](const std::string& why) {
        return totem::text(
            "Fast exclusion is off{}. Totem's timers apply: token {} ms, consensus {} ms", why,
            timers.token, timers.consensus);
    };
    if (!in_file && !client.empty()) {
        return off(" because " + client + ", which fences, has used this ring");
    }
    if (timers.detection == 0) {
        return off(in_file
                       ? ", as configured"
                       : " because the file sets consensus, or a token_coefficient of 650 or more");
    }
    if (!stack.contacts().fast_exclusion) {
        return off(" while a member lacks it, or has other timers or another node list");
    }
    return totem::text("Fast exclusion is on, with a detection time of {} ms{}", timers.detection,
                       client.empty() ? ""
                                      : ", as configured. After a longer stall, " + client +
                                            " may fence or block every node");
}

}  // namespace totem::daemon
