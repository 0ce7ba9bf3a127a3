// The quorum device: a member without its daemon, its certificates or its vote, and a pause that
// should have ended.
#include "health/checks.h"
#include "totem/core/quoting.h"

namespace health {

namespace {

Step device_repair(const Facts& facts) { return {facts.self, "pvecm qdevice repair"}; }

// It votes for an odd number of nodes, as after a join through Proxmox's web interface.
bool device_awaits_pause(const Facts& facts) {
    return can_repair_device(facts) && !facts.device.paused && !facts.device.should_vote;
}

// It needs all nodes. Without the pause, a setup would switch an odd number of nodes to lms.
std::vector<Step> new_certificates(const Facts& facts) {
    const std::string& host = facts.votes.device_host;
    if (!facts.has_pvecm || host.empty() || !facts.absent().empty()) {
        return {};
    }
    // A setup stops the device first, which one node cannot spare.
    if (facts.nodes.size() == 1 && facts.device.follows_rule) {
        return {{facts.self, "pvecm qdevice remove"}};
    }
    const Step setup{facts.self, "pvecm qdevice setup " + totem::shell_word(host) + " -force"};
    return device_awaits_pause(facts) ? std::vector{device_repair(facts), setup}
                                      : std::vector{setup};
}

// A repair copies the certificates from another member, and makes none.
bool repair_has_certificates(const Facts& facts) {
    return can_repair_device(facts) &&
           (!facts.device.lacks_certificates || facts.members().size() > 1);
}

Nodes members_whose_device(const Facts& facts, Device state) {
    return facts.where([state](const NodeFacts& node) { return node.device == state; });
}

// Only a member with the device's vote is sure to have quorum.
std::vector<Step> remove_absent_nodes(const Facts& facts) {
    const Nodes voters = members_whose_device(facts, Device::kVotes);
    if (voters.empty()) {
        return {};
    }
    std::vector<Step> steps;
    for (const NodeFacts& node : facts.nodes) {
        const std::string& word = node.name.empty() ? node.address : node.name;
        if (!node.member) {
            steps.push_back({contains(voters, facts.self) ? facts.self : voters.front(),
                             "pvecm delnode " + totem::shell_word(word)});
        }
    }
    return steps;
}

// qnetd decides for all clients of a cluster at once, so if one waits, the silent ones do too.
Nodes waiting_members(const Facts& facts) {
    if (members_whose_device(facts, Device::kWaiting).empty()) {
        return {};
    }
    return facts.where([](const NodeFacts& node) {
        return node.device == Device::kWaiting || node.device == Device::kSilent;
    });
}

// Where the remedy is a pause, it does not matter why a daemon is silent.
Nodes members_without_daemon(const Facts& facts) {
    const bool with_silent = device_awaits_pause(facts) && waiting_members(facts).empty();
    return facts.where([with_silent](const NodeFacts& node) {
        return node.device == Device::kDown || (with_silent && node.device == Device::kSilent);
    });
}

// A restart of a waiting daemon would leave qnetd to the removed node that it waits for.
void check_silent_daemons(const Facts& facts, Findings& found) {
    const Nodes waiting = waiting_members(facts);
    const Nodes silent = members_whose_device(facts, Device::kSilent);
    if (!waiting.empty()) {
        found.push_back({.cause = Cause::kDeviceNoVote, .nodes = waiting, .variant = "waiting"});
    } else if (!silent.empty() && !device_awaits_pause(facts)) {
        found.push_back({.cause = Cause::kDeviceDown, .nodes = silent, .variant = "silent"});
    }
}

void check_device_daemons(const Facts& facts, Findings& found) {
    Finding down{.cause = Cause::kDeviceDown, .nodes = members_without_daemon(facts)};
    if (down.nodes.empty()) {
        return;
    }
    if (!device_awaits_pause(facts)) {
        down.otherwise = repair_has_certificates(facts) ? std::vector{device_repair(facts)}
                                                        : new_certificates(facts);
    } else if (facts.absent().empty()) {
        down.variant = "odd";
        down.remedy = {device_repair(facts)};
    } else {
        down.variant = "odd-missing";
        down.others = facts.absent();
        down.remedy = remove_absent_nodes(facts);
    }
    found.push_back(down);
}

// In a split the device votes for one side only, and then qnetd works.
void check_device_votes(const Facts& facts, Findings& found) {
    Finding no_vote{.cause = Cause::kDeviceNoVote,
                    .nodes = members_whose_device(facts, Device::kNoVote),
                    .detail = facts.votes.device_host,
                    .otherwise = new_certificates(facts)};
    const bool reached =
        !members_whose_device(facts, Device::kVotes).empty() || !waiting_members(facts).empty();
    if (!reached && !facts.votes.device_host.empty()) {
        no_vote.remedy = {{kNoNode, "systemctl start corosync-qnetd", facts.votes.device_host}};
    }
    if (!no_vote.nodes.empty()) {
        found.push_back(no_vote);
    }
}

void check_device_pause(const Facts& facts, Findings& found) {
    if (!facts.device.paused || !facts.device.should_vote || !can_repair_device(facts)) {
        return;
    }
    Finding paused{.cause = Cause::kDevicePaused, .nodes = {facts.self}, .others = facts.absent()};
    paused.otherwise = {{facts.self, "pvecm qdevice remove"}};
    if (facts.device.qnetd_node != kNoNode) {
        paused.variant = "member";
        paused.others = {facts.device.qnetd_node};
        paused.remedy.swap(paused.otherwise);
    } else if (paused.others.empty()) {
        paused.remedy = {device_repair(facts)};
    } else {
        paused.variant = "missing";
    }
    found.push_back(paused);
}

}  // namespace

bool can_repair_device(const Facts& facts) {
    return facts.device.follows_rule && facts.has_pvecm && !facts.replicas.empty() &&
           facts.replicas.front().pmxcfs.running.empty();
}

bool device_daemon_is_unneeded(const Facts& facts) {
    return device_awaits_pause(facts) && contains(members_without_daemon(facts), facts.self);
}

void check_device_certificates(const Facts& facts, Findings& found) {
    if (!facts.device.lacks_certificates || device_daemon_is_unneeded(facts)) {
        return;
    }
    Finding finding{.cause = Cause::kDeviceCertificates, .nodes = {facts.self}};
    if (repair_has_certificates(facts)) {
        finding.remedy = {device_repair(facts)};
        finding.otherwise = new_certificates(facts);
    } else {
        finding.remedy = new_certificates(facts);
    }
    found.push_back(finding);
}

void check_device(const Facts& facts, Findings& found) {
    check_silent_daemons(facts, found);
    check_device_daemons(facts, found);
    check_device_votes(facts, found);
    check_device_pause(facts, found);
}

}  // namespace health
