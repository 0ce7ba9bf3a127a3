#include "reconfig/edit/device_section.h"

#include "reconfig/change/device_upkeep.h"
#include "totem/config/device.h"
#include "totem/config/quorum_check.h"

namespace reconfig::edit {

bool device_stays_paused(const totem::config::ClusterConfig& config) {
    return has_paused_device(config) &&
           device_kind(config) == totem::config::DeviceKind::kFfsplit &&
           !change::device_should_vote(config.nodes.size(), true);
}

void set_device(totem::config::ConfigEditor& editor, const totem::config::ClusterConfig& config,
                const std::string& host) {
    const auto nodes = static_cast<std::uint32_t>(config.nodes.size());
    if (!device_stays_paused(config)) {
        const bool even = nodes % 2 == 0;
        const std::uint32_t votes = even ? 1 : nodes - 1;
        expect_device_votes(editor, config, votes);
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

void expect_device_votes(totem::config::ConfigEditor& editor,
                         const totem::config::ClusterConfig& config, std::uint32_t votes) {
    const auto& quorum = config.quorum;
    const std::uint32_t old = quorum.device.model.empty() ? 0 : effective_device_votes(config);
    if (quorum.expected_votes && *quorum.expected_votes > old) {
        editor.set("quorum.expected_votes", std::to_string(*quorum.expected_votes - old + votes));
    }
}

}  // namespace reconfig::edit
