#include "sim/checkers/config_reloads.h"

#include <algorithm>
#include <chrono>
#include <string>
#include <utility>

#include "sim/model/quorum_rules.h"
#include "sim/trace/config_record.h"
#include "totem/core/text.h"

namespace sim {

namespace {

// For so long a reload waits for a member that gains votes.
constexpr std::chrono::seconds kReloadWaitsFor{10};

}  // namespace

ConfigReloads::ConfigReloads(Findings& findings, const Options& options)
    : Checker("reloads", findings),
      options_(options),
      overridden_(options.nodes),
      nodes_(options.nodes) {}

void ConfigReloads::on(const Started& event) {
    overridden_.on(event);
    nodes_[event.where.node] = {};
}

void ConfigReloads::on(const Configured& event) {
    nodes_[event.where.node].leaves_ring = !event.regular;
}

void ConfigReloads::on(const ConfigStep& event) {
    if (event.kind == ConfigStep::Kind::kWritten) {
        written_at_.try_emplace(event.file.identity(), event.where.at);
    }
}

void ConfigReloads::add_file(Ring& ring, const ClusterConfig& file) {
    const auto is_alike = [&file](const ClusterConfig& known) { return known.same_votes(file); };
    if (std::ranges::none_of(ring.files, is_alike)) {
        ring.files.push_back(file);
    }
}

void ConfigReloads::on(const ConfigLoaded& event) {
    Node& node = nodes_[event.where.node];
    const ClusterConfig before = std::exchange(node.file, event.config);
    files_.try_emplace(event.config.identity(), event.config);
    if (!event.reload) {
        node.former_version = event.config.version;
    } else if (!before.same_votes(event.config)) {
        // The expected votes rise with a reload's message, which a broken ring holds back.
        const bool pending = node.view.members != 0 && node.view.expected < before.total();
        node.former_version = std::min(
            {pending ? node.former_version : before.version, before.version, event.config.version});
        node.loaded_at = event.where.at;
        Ring& ring = rings_[node.view.node_ring];
        ring.orderly = ring.orderly && !node.view.synchronising && !node.leaves_ring;
        add_file(ring, event.config);
    }
}

void ConfigReloads::on(const QuorumInput& event) {
    overridden_.on(event);
    if (event.kind == QuorumInput::Kind::kOverride) {
        Ring& ring = rings_[nodes_[event.where.node].view.node_ring];
        ring.orderly = false;
        ring.commanded = true;
    } else if (event.kind == QuorumInput::Kind::kOwnVotes) {
        nodes_[event.where.node].set_votes = true;
    }
}

void ConfigReloads::on(const QuorumView& event) {
    Node& node = nodes_[event.where.node];
    const QuorumView before = std::exchange(node.view, event);
    // Members with other files do not end a lowered number, even if all nodes have met.
    overridden_.on(event, event.expected < node.file.total() ? ~NodeMask{0} : node.file.listed);
    Ring& ring = rings_[event.node_ring];
    if (before.node_ring != event.node_ring) {
        add_file(ring, node.file);
        ring.orderly = ring.orderly && ring.files.size() == 1;
    }
    if (event.members == 0 || event.synchronising || node.leaves_ring) {
        return;
    }
    if (event.quorate) {
        check_one_file(event, ring);
    }
    if (!ring.orderly || ring.files.size() < 2 || before.node_ring != event.node_ring) {
        return;
    }
    if (before.keeps_votes() && !before.synchronising) {
        check_kept(event, ring);
    }
    if (event.expected < before.expected) {
        check_old_votes(event, ring);
    }
}

bool ConfigReloads::was_awaited_in_vain(const ClusterConfig& file, const QuorumView& view,
                                        const Ring& ring) const {
    const auto written = written_at_.find(file.identity());
    if (written == written_at_.end() || view.where.at < written->second + kReloadWaitsFor) {
        return false;
    }
    for (std::uint32_t index = 0; index < nodes_.size(); ++index) {
        const NodeMask member = view.members & mask_of(index);
        const auto gives_fewer = [&](const ClusterConfig& older) {
            return older.version < file.version && older.votes_of(member) < file.votes_of(member);
        };
        const Node& node = nodes_[index];
        const bool runs_another =
            node.file.version == file.version && node.file.votes_of(member) < file.votes_of(member);
        const bool late = node.file.version < file.version || runs_another ||
                          node.loaded_at >= written->second + kReloadWaitsFor;
        if (late && std::ranges::any_of(ring.files, gives_fewer)) {
            return true;
        }
    }
    return false;
}

void ConfigReloads::check_kept(const QuorumView& view, const Ring& ring) {
    for (const ClusterConfig& file : ring.files) {
        if ((view.members & ~file.listed) != 0 || 2 * file.votes_of(view.members) <= file.total()) {
            return;
        }
    }
    const bool waited = std::ranges::any_of(ring.files, [&](const ClusterConfig& file) {
        return was_awaited_in_vain(file, view, ring);
    });
    // The device's vote ends at once, and the expected votes fall only with the reload's message.
    const auto expects_more = [&view](const ClusterConfig& file) {
        return view.expected > file.total();
    };
    const bool stale = std::ranges::all_of(ring.files, expects_more) &&
                       ring.files.front().device_votes > nodes_[view.where.node].file.device_votes;
    const char* excuse = waited ? "a member that loads late" : nullptr;
    excuse = stale ? "the expected votes of an earlier file" : excuse;
    if (applies("K7", view.keeps_votes() ? nullptr : excuse) && !view.keeps_votes()) {
        violate(view.where, "K7",
                "a reload has cost " + members_text(view.members) +
                    " the quorum that they have by each file");
    }
}

// With this sum, the node would keep a quorum that neither file gives it if it were cut off now.
void ConfigReloads::check_old_votes(const QuorumView& view, const Ring& ring) {
    const ClusterConfig& own = nodes_[view.where.node].file;
    const NodeMask self = mask_of(view.where.node);
    const auto takes_only_its_vote = [&](const ClusterConfig& file) {
        return file.version > own.version && file.total() == view.expected &&
               file.total() + 1 == own.total() && file.listed == own.listed &&
               file.votes_of(self) < own.votes_of(self);
    };
    if (applies("K7") && std::ranges::any_of(ring.files, takes_only_its_vote)) {
        violate(view.where, "K7",
                totem::text("counts its old votes against the new sum of {}", view.expected));
    }
}

// A file's votes outlast it until the messages of the next reload have been delivered.
void ConfigReloads::check_one_file(const QuorumView& view, const Ring& ring) {
    std::uint32_t oldest = nodes_[view.where.node].former_version;
    bool commanded = ring.commanded;
    for (std::uint32_t node = 0; node < nodes_.size(); ++node) {
        if ((view.members & mask_of(node)) != 0) {
            oldest = std::min(oldest, nodes_[node].former_version);
            commanded =
                commanded || nodes_[node].set_votes || nodes_[node].file.expected_in_cmap != 0;
        }
    }
    const auto gives_quorum = [&](const auto& entry) {
        const ClusterConfig& file = entry.second;
        const std::uint32_t votes = file.votes_of(view.members) + file.device_votes;
        const bool half = breaks_ties(options_, file) || either_of_two(options_, file);
        const std::uint32_t expected = std::min(file.total(), expected_by_file(options_, file));
        return file.version >= oldest && votes + (half ? 1 : 0) > expected / 2;
    };
    const bool lowered =
        view.expected < nodes_[view.where.node].file.total() && overridden_.any_of(view.members);
    if (applies("K7", lowered || commanded ? "an override" : nullptr) &&
        std::ranges::none_of(files_, gives_quorum)) {
        violate(
            view.where, "K7",
            totem::text("quorate with {}, expecting {} votes, although no file gives them quorum",
                        members_text(view.members), view.expected));
    }
}

}  // namespace sim
