#include "sim/cluster/link_move.h"

#include <string>
#include <vector>

#include "reconfig/change/change.h"
#include "totem/core/check.h"

namespace sim {

namespace {

constexpr totem::LinkId kMovedLink{0};

// The files of the move, from the old one to the new one.
std::vector<reconfig::change::Layout> plan_link_move(std::uint32_t nodes) {
    reconfig::change::Request request;
    request.tested_link = kMovedLink;
    for (std::uint32_t node = 0; node < nodes; ++node) {
        const std::string host = std::to_string(node + 1);
        request.from.nodes[id_of(node)].addresses[kMovedLink] = "10.0.0." + host;
        request.to.nodes[id_of(node)].addresses[kMovedLink] = "10.0.1." + host;
    }
    std::vector files{request.from};
    const reconfig::change::Change change(request);
    for (const reconfig::change::Write& step : change.steps()) {
        files.push_back(step.layout);
    }
    return files;
}

// Empty if the file lacks the link.
std::string addresses_on(const reconfig::change::Layout& file, totem::LinkId link) {
    std::string all;
    for (const auto& [id, node] : file.nodes) {
        all += node.addresses.contains(link) ? node.addresses.at(link) : "";
    }
    return all;
}

// A fault for each link that some nodes lack, or on whose addresses the two files differ.
std::vector<FaultKind> unusable_links(const Options& options, const fault::MoveLink& move,
                                      const reconfig::change::Layout& of_early,
                                      const reconfig::change::Layout& of_late) {
    const NodeMask late = all_nodes(options.nodes) & ~move.early;
    std::vector<FaultKind> kinds;
    std::uint32_t network = move.network.value_or(0);
    for (const totem::LinkId link : {kMovedLink, reconfig::change::spare_link(kMovedLink)}) {
        const std::string ahead = addresses_on(of_early, link);
        const std::string behind = addresses_on(of_late, link);
        const NodeMask lacking = (ahead.empty() ? move.early : 0) | (behind.empty() ? late : 0);
        if (lacking != 0) {
            kinds.emplace_back(fault::RemoveNetwork{lacking, network});
        } else if (ahead != behind) {
            kinds.emplace_back(fault::Cut{{move.early, late, network}, true});
        }
        network = (network + 1) % options.networks.count;
    }
    return kinds;
}

}  // namespace

// In every other period, the early nodes already run the next file.
Schedule link_move_steps(const Options& options, const Fault& fault) {
    const auto* const move = fault.as<fault::MoveLink>();
    if (move == nullptr) {
        return {};
    }
    const auto files = plan_link_move(options.nodes);
    const auto periods = static_cast<std::uint32_t>(2 * files.size() - 1);
    const Duration each = fault.lasts / periods;
    Schedule steps;
    for (std::uint32_t period = 0; period < periods; ++period) {
        const auto kinds =
            unusable_links(options, *move, files[(period + 1) / 2], files[period / 2]);
        TOTEM_CHECK(kinds.size() < 2);  // one of the two links must carry the ring
        for (const FaultKind& kind : kinds) {
            // The periods overlap, so that no network returns between two that lack it.
            steps.push_back({fault.at + each * period, each + Duration{1}, kind});
        }
    }
    return steps;
}

}  // namespace sim
