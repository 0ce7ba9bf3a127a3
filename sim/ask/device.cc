#include "sim/ask/device.h"

#include <algorithm>
#include <iterator>

#include "reconfig/edit/device_section.h"
#include "sim/experiment/omissions.h"
#include "totem/config/editor.h"
#include "totem/config/load.h"
#include "totem/config/quorum_check.h"

namespace sim::ask {

namespace {

namespace config = totem::config;

constexpr const char* kFileName = "corosync.conf";

// All that the setup reads of a cluster without a file: how many nodes it has.
std::string plain_config(const Cluster& cluster) {
    std::string text = "totem {\nversion: 2\ntransport: udpu\n}\n";
    text += "quorum {\nprovider: corosync_votequorum\n}\nnodelist {\n";
    for (const ClusterNode& node : cluster.nodes) {
        const std::string id = std::to_string(node.id);
        text.append("node {\nnodeid: ").append(id);
        text.append("\nring0_addr: 192.0.2.").append(id).append("\n}\n");
    }
    return text + "}\n";
}

totem::Result<config::ClusterConfig> checked_config(const std::string& text) {
    const config::LoadResult loaded = config::parse(text, kFileName);
    if (!loaded.config) {
        return std::unexpected{loaded.problems.front().text};
    }
    config::Report report(kFileName);
    config::check_quorum(*loaded.config, true, report);
    if (!report.ok()) {
        return std::unexpected{report.problems().front().text};
    }
    return *loaded.config;
}

totem::Result<config::ClusterConfig> config_with_device(const std::string& text) {
    auto before = checked_config(text);
    if (!before) {
        return before;
    }
    if (!before->quorum.device.model.empty()) {
        return std::unexpected<std::string>{
            "the file has a quorum device already, which is simulated without this option"};
    }
    if (reconfig::edit::device_stays_paused(*before)) {
        return std::unexpected<std::string>{
            "the file has a quorum device already, which stays paused while the number of nodes "
            "is odd"};
    }
    config::ConfigEditor editor{text};
    reconfig::edit::set_device(editor, *before, "qnetd");
    const auto edited = editor.text();
    auto after = edited ? checked_config(*edited) : std::unexpected{edited.error()};
    if (!after) {
        return std::unexpected{"pvecm qdevice setup would be refused: " + after.error()};
    }
    return after;
}

}  // namespace

// The cluster keeps its other notes, whose line numbers are those of the user's file.
totem::Result<void> set_up_device(Cluster& cluster, const std::string& text) {
    const auto file = config_with_device(text.empty() ? plain_config(cluster) : text);
    if (!file) {
        return std::unexpected{file.error()};
    }
    cluster.quorum = file->quorum;
    if (auto read = read_device_net(*file, cluster.device); !read) {
        return read;
    }
    std::ranges::copy(device_notes(*file), std::back_inserter(cluster.notes));
    if (!cluster.device.ffsplit) {
        cluster.notes.emplace_back(
            "With an odd number of nodes, pvecm qdevice setup needs -force. The device then has "
            "the algorithm lms, and one vote fewer than there are nodes.");
    }
    return {};
}

}  // namespace sim::ask
