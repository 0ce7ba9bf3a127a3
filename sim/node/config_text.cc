#include "sim/node/config_text.h"

#include <string_view>

#include "totem/config/load.h"
#include "totem/core/check.h"
#include "totem/core/parse_number.h"

namespace sim {

namespace {

constexpr std::string_view kEditMark = "# edit ";
constexpr std::string_view kRivalMark = "# nodes or votes were changed under an override\n";
constexpr std::string_view kNoDeviceMark = "# the quorum device was removed\n";
constexpr std::string_view kPausedMark = "# its section stays, so it is only paused\n";

}  // namespace

std::string config_text(const ClusterConfig& config, std::uint32_t edit) {
    using std::to_string;
    std::string text = std::string(kEditMark) + to_string(edit) + '\n';
    text += config.rival ? kRivalMark : "";
    text += config.device_removed ? kNoDeviceMark : "";
    text += config.device_paused ? kPausedMark : "";
    text += "totem {\nversion: 2\ncluster_name: simulated\ntransport: udpu\nsecauth: on\n";
    text += "config_version: " + to_string(config.version) + "\n}\nnodelist {\n";
    for (std::uint32_t node = 0; node < kNodesMax; ++node) {
        if ((config.listed & mask_of(node)) != 0) {
            text += "node {\nnodeid: " + to_string(node + 1) + "\nring0_addr: 10.0.0." +
                    to_string(node + 1) + "\nquorum_votes: " + to_string(config.votes.of(node)) +
                    '\n';
            text += (config.asleep & mask_of(node)) != 0 ? "asleep: yes\n" : "";
            text += (config.keepers & mask_of(node)) != 0
                        ? "own_votes: " + to_string(config.own_votes.of(node)) + "\n}\n"
                        : "}\n";
        }
    }
    return text + "}\n";
}

ClusterConfig config_in(const std::string& text, const Options& options) {
    const totem::config::LoadResult loaded = totem::config::parse(text, "corosync.conf");
    ClusterConfig config{0, 0, options.votes, options.quorum.device_votes};
    // Two writes in place can leave a text with errors. It lists nobody, so no host takes it.
    if (const auto& file = loaded.draft) {
        config.version = static_cast<std::uint32_t>(file->totem.config_version);
        for (const totem::config::NodeConfig& node : file->nodes) {
            config.listed |= mask_of(node.nodeid - 1);
            config.votes.give(node.nodeid - 1, node.quorum_votes);
            config.asleep |= node.asleep ? mask_of(node.nodeid - 1) : 0;
            config.keepers |= node.own_votes ? mask_of(node.nodeid - 1) : 0;
            config.own_votes.give(node.nodeid - 1, node.own_votes.value_or(1));
        }
    }
    config.rival = text.contains(kRivalMark);
    config.device_removed = text.contains(kNoDeviceMark);
    config.device_paused = text.contains(kPausedMark);
    config.device_votes = config.device_removed ? 0 : config.device_votes;
    if (text.starts_with(kEditMark)) {
        const std::string_view rest = std::string_view(text).substr(kEditMark.size());
        config.edit = totem::leading_number<decltype(config.edit)>(rest).value_or(config.edit);
    }
    return config;
}

}  // namespace sim
