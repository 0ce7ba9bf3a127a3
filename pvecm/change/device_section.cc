#include "pvecm/change/device_section.h"

#include "totem/config/device.h"
#include "totem/config/quorum_check.h"

namespace pvecm {

namespace {

void expect_device_votes(ConfigChange& change, std::uint32_t votes) {
    const auto& quorum = change.config().quorum;
    const std::uint32_t old =
        quorum.device.model.empty() ? 0 : effective_device_votes(change.config());
    if (quorum.expected_votes && *quorum.expected_votes > old) {
        change.editor().set("quorum.expected_votes",
                            std::to_string(*quorum.expected_votes - old + votes));
    }
}

}  // namespace

QnetdAddress qnetd_at(const std::string& host, const totem::config::ClusterConfig& config) {
    const std::string port = device_net_option(config, "port");
    return port.empty() ? QnetdAddress{host} : QnetdAddress{host, port};
}

bool device_stays_paused(const totem::config::ClusterConfig& config) {
    return has_paused_device(config) &&
           device_kind(config) == totem::config::DeviceKind::kFfsplit &&
           !reconfig::change::device_should_vote(config.nodes.size(), true);
}

void set_device(ConfigChange& change, const std::string& host) {
    const totem::config::ClusterConfig& config = change.config();
    totem::config::ConfigEditor& editor = change.editor();
    const auto nodes = static_cast<std::uint32_t>(config.nodes.size());
    if (!device_stays_paused(config)) {
        const bool even = nodes % 2 == 0;
        const std::uint32_t votes = even ? 1 : nodes - 1;
        expect_device_votes(change, votes);
        editor.remove_key("quorum.two_node");
        editor.set("quorum.device.model", "net");
        if (even || config.quorum.expected_votes) {
            editor.set("quorum.device.votes", std::to_string(votes));
        } else {
            editor.remove_key("quorum.device.votes");
        }
        editor.set("quorum.device.net.algorithm", even ? "ffsplit" : "lms");
    }
    editor.set("quorum.device.net.host", host);
    if (device_tls(config) != totem::config::DeviceTls::kRequired) {
        editor.set("quorum.device.net.tls", "on");
    }
}

void remove_device_section(ConfigChange& change) {
    expect_device_votes(change, 0);
    change.editor().remove_section("quorum.device");
}

void switch_device(ConfigChange& change, const reconfig::change::Layout& target) {
    if (target.expected_votes != 0) {
        change.editor().set("quorum.expected_votes", std::to_string(target.expected_votes));
    }
    if (target.device_votes == 0) {
        change.editor().remove_key("quorum.device.model");
    } else {
        change.editor().set("quorum.device.model", "net");
    }
}

std::string manual_device_text(reconfig::change::ManualDevice why) {
    using reconfig::change::ManualDevice;
    const std::string text = "pvecm cannot fit the quorum device to the node list";
    const std::string by_hand =
        "'pvecm qdevice remove' on a member, and set the device up again once the number of nodes "
        "is even";
    if (why == ManualDevice::kSleep) {
        return text +
               " while a node is asleep. Wake it, and then repeat 'pvecm add' or run 'pvecm "
               "qdevice repair'. Or else run " +
               by_hand;
    }
    return text +
           (why == ManualDevice::kUnequalVotes
                ? ", because not every node has exactly one vote"
                : ", because that needs 'algorithm: ffsplit', 'votes: 1', and no option "
                  "such as two_node") +
           ". Run " + by_hand;
}

}  // namespace pvecm
