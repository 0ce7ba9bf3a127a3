#include "sim/checkers/sound_majorities.h"

#include <algorithm>
#include <functional>
#include <utility>
#include <variant>

namespace sim {

namespace {

// Their number can double with each line. Beyond this, none is promised anything.
constexpr std::size_t kSetsMax = 256;

// A fault of a node is one of all its lines.
fault::Paths lines_of(const Fault& fault, NodeMask all) {
    return std::visit(
        [&](const auto& kind) -> fault::Paths {
            if constexpr (requires { kind.paths; }) {
                return kind.paths;
            } else if constexpr (requires {
                                     kind.nodes;
                                     kind.network;
                                 }) {
                return {kind.nodes, all, kind.network};
            } else {
                return {fault.nodes(), all};
            }
        },
        fault.kind);
}

}  // namespace

SoundMajorities::SoundMajorities(ClusterConfig file, std::uint32_t networks)
    : file_(std::move(file)), networks_((NetworkMask{1} << networks) - 1) {
    reset();
}

void SoundMajorities::reset() {
    sound_networks_ = networks_;
    masked_.clear();
    sets_.assign(is_majority(file_.listed) ? 1 : 0, file_.listed);
}

bool SoundMajorities::is_majority(NodeMask nodes) const {
    return 2 * file_.votes_of(nodes) > file_.total();
}

bool SoundMajorities::include(std::uint32_t node) const {
    return std::ranges::any_of(sets_, [node](NodeMask set) { return (set & mask_of(node)) != 0; });
}

void SoundMajorities::add(const Fault& fault) {
    const fault::Paths line = lines_of(fault, file_.listed);
    if (!line.network) {
        part(line);
        return;
    }
    masked_.push_back(line);
    sound_networks_ &= ~(NetworkMask{1} << *line.network);
    if (sound_networks_ == 0) {
        for (const fault::Paths& each : std::exchange(masked_, {})) {
            part(each);
        }
    }
}

void SoundMajorities::part(const fault::Paths& line) {
    std::vector<NodeMask> parts;
    for (const NodeMask set : sets_) {
        parts.insert(parts.end(), {set & ~line.from, set & ~line.to});
        // A node at both ends is still in contact with those at neither.
        const NodeMask apart = set & ~line.from & ~line.to;
        for (NodeMask both = set & line.from & line.to; both != 0 && apart != 0; both &= both - 1) {
            parts.push_back(apart | (both & ~(both - 1)));
        }
    }
    // A set comes before its subsets.
    std::ranges::sort(parts, std::greater{});
    sets_.clear();
    for (const NodeMask nodes : parts) {
        const auto contains = [nodes](NodeMask set) { return (nodes & ~set) == 0; };
        if (is_majority(nodes) && std::ranges::none_of(sets_, contains)) {
            sets_.push_back(nodes);
        }
    }
    if (sets_.size() > kSetsMax) {
        sets_.clear();
    }
}

}  // namespace sim
