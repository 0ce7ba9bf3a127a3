#include "totemctl/health/device_probe.h"

#include <algorithm>
#include <chrono>
#include <string>
#include <vector>

#include "totem/host/facts.h"
#include "totemctl/health/load.h"

namespace totemctl::health {

namespace {

constexpr int kToolNotStarted = 127;

std::optional<totem::process::Probe::Outcome> device_status_by(const char* program) {
    constexpr std::chrono::seconds kStatusTimeout{2};
    totem::process::Probe tool(std::vector<std::string>{program, "-sv"});
    return tool.wait(under_load(kStatusTimeout));
}

}  // namespace

::health::Device device_of(const Member& member) {
    if ((member.flags & kDeviceRegistered) == 0) {
        return ::health::Device::kDown;
    }
    if ((member.flags & kDeviceAlive) == 0) {
        return ::health::Device::kSilent;
    }
    return (member.flags & kDeviceCastsVote) != 0 ? ::health::Device::kVotes
                                                  : ::health::Device::kNoVote;
}

::health::Device device_by_status(const std::optional<totem::process::Probe::Outcome>& status) {
    if (status && status->status == kToolNotStarted) {
        return ::health::Device::kSilent;
    }
    if (!status || status->status != 0) {
        return ::health::Device::kDown;
    }
    // The line is "State:", tabs, and the state of its connection.
    return status->output.contains("\tConnected\n") ? ::health::Device::kWaiting
                                                    : ::health::Device::kNoVote;
}

::health::Device ask_silent_device() {
    auto status = device_status_by("corosync-qdevice-tool");
    // The PATH of cron, and of su without a dash, lacks /usr/sbin.
    if (status && status->status == kToolNotStarted) {
        status = device_status_by("/usr/sbin/corosync-qdevice-tool");
    }
    return device_by_status(status);
}

void probe_own_device(::health::Facts& facts) {
    const auto self = std::ranges::find(facts.nodes, facts.self, &::health::NodeFacts::id);
    if (self != facts.nodes.end() && self->device == ::health::Device::kSilent) {
        self->device = ask_silent_device();
    }
    // A name is not looked up, since the resolver may hang.
    const auto qnetd = totem::config::IpAddress::parse(facts.votes.device_host);
    if (qnetd && std::ranges::count(totem::host::facts_for({}).interfaces, *qnetd,
                                    &totem::config::HostInterface::address) != 0) {
        facts.device.qnetd_node = facts.self;
    }
}

}  // namespace totemctl::health
