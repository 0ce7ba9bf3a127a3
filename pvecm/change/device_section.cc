#include "pvecm/change/device_section.h"

#include "reconfig/edit/device_section.h"
#include "totem/config/device.h"

namespace pvecm {

QnetdAddress qnetd_at(const std::string& host, const totem::config::ClusterConfig& config) {
    const std::string port = device_net_option(config, "port");
    return port.empty() ? QnetdAddress{host} : QnetdAddress{host, port};
}

void remove_device_section(ConfigChange& change) {
    reconfig::edit::expect_device_votes(change.editor(), change.config(), 0);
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
