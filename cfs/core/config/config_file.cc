#include "cfs/core/config/config_file.h"

#include <algorithm>

#include "cfs/core/tree/operation.h"
#include "totem/config/editor.h"

namespace cfs {

namespace config = totem::config;

namespace {

// A database outlives the cluster that it was made in, and nobody renames a running one.
std::string other_cluster(const config::LoadResult& tree, const config::LoadResult& host) {
    const std::string theirs = tree.draft ? tree.draft->totem.cluster_name : std::string();
    const std::string ours = host.draft ? host.draft->totem.cluster_name : std::string();
    return theirs.empty() || ours.empty() || theirs == ours
               ? std::string()
               : "of cluster '" + theirs + "', and this node is in '" + ours + "'";
}

}  // namespace

std::string text_of(const Entry& file) {
    std::string text(file.content.size(), '\0');
    file.content.read(0, std::as_writable_bytes(std::span(text)));
    return text;
}

std::optional<std::uint64_t> config_version_of(const config::LoadResult& file) {
    if (!file.draft || file.draft->find("totem.config_version") == nullptr) {
        return std::nullopt;
    }
    return file.draft->totem.config_version;
}

std::optional<std::uint64_t> config_version_of(std::string_view text) {
    return config_version_of(config::parse(text, "corosync.conf"));
}

std::string strange_cluster(std::string_view tree, std::string_view host) {
    return other_cluster(config::parse(tree, "corosync.conf"),
                         config::parse(host, "corosync.conf"));
}

std::string out_of_line(const Succession& files) {
    const std::uint64_t version = config_version_of(files.present).value_or(0);
    const std::uint64_t fresh = config_version_of(files.wanted).value_or(0);
    if (const std::string other = other_cluster(files.wanted, files.present); !other.empty()) {
        return "it is " + other;
    }
    if (files.wanted.draft && (fresh < version || (fresh == version && !files.present_is_copy))) {
        return "its totem.config_version must be above " + std::to_string(version) +
               ". pvecm config apply FILE raises it";
    }
    return {};
}

std::string splits_cluster(const Succession& files, std::span<const NodeId> members) {
    if (!files.wanted.draft || !files.present.draft) {
        return {};
    }
    const auto& kept = files.wanted.draft->nodes;
    const auto id = &config::NodeConfig::nodeid;
    if (kept.empty() || std::ranges::count(kept, 0U, id) != 0) {
        return {};  // only the host can tell which nodes those are
    }
    std::uint64_t total = 0;
    std::uint64_t dropped = 0;
    std::string names;
    for (const config::NodeConfig& node : files.present.draft->nodes) {
        total += node.quorum_votes;
        if (std::ranges::count(members, NodeId{node.nodeid}) != 0 &&
            std::ranges::count(kept, node.nodeid, id) == 0) {
            dropped += node.quorum_votes;
            names += (names.empty() ? "" : ", ") + std::to_string(node.nodeid);
        }
    }
    return 2 * dropped > total ? "it removes running nodes that have quorum by themselves: " + names
                               : std::string();
}

std::optional<RaisedConfig> raise_above(const Entry& file, const SavedConfig& saved) {
    if (saved.version == 0 || file.is_directory() || file.content.digest() == saved.content) {
        return std::nullopt;
    }
    const std::string present = text_of(file);
    if (config_version_of(present).value_or(0) > saved.version) {
        return std::nullopt;
    }
    config::ConfigEditor editor(present);
    const std::uint64_t version = editor.raise_version(saved.version);
    const auto edited = editor.text();
    if (!edited || version <= saved.version ||
        std::max(edited->size(), present.size()) > kOperationDataMax) {
        return std::nullopt;
    }
    RaisedConfig raised{version, *edited};
    raised.text.resize(std::max(raised.text.size(), present.size()), '\n');
    return raised;
}

}  // namespace cfs
