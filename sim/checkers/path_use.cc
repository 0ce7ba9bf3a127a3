#include "sim/checkers/path_use.h"

#include <algorithm>
#include <numeric>
#include <span>
#include <string>
#include <utility>

#include "sim/model/promise.h"
#include "totem/core/text.h"

namespace sim {

namespace {

using PathFault = totem::link::Fault;

constexpr std::uint32_t kMessagesPerShare = 100;
// For each node: a healthy path may miss a heartbeat, and is then avoided for a moment.
constexpr std::uint32_t kMisroutedMax = 5;

bool hits(const fault::Paths& paths, Direction path) {
    return (paths.from & mask_of(path.from)) != 0 && (paths.to & mask_of(path.to)) != 0 &&
           paths.network == path.network;
}

// Those on which it loses or delays messages of any size.
fault::Paths broken_paths(const Fault& fault) {
    if (const auto* const cut = fault.as<fault::Cut>()) {
        return cut->paths;
    }
    if (const auto* const loss = fault.as<fault::Loss>()) {
        return loss->paths;
    }
    const auto* const slow = fault.as<fault::Latency>();
    return slow != nullptr ? slow->paths : fault::Paths{};
}

std::string path_text(Direction path) {
    return totem::text("network {} from node {} to node {}", path.network, path.from + 1,
                       path.to + 1);
}

}  // namespace

PathUse::PathUse(Findings& findings, const Options& options)
    : Checker("path-use", findings),
      options_(options),
      directions_(all_directions(options.networks.count, options.nodes)),
      reports_(options.networks.count, options.nodes),
      shares_(options.nodes, std::vector<std::uint32_t>(options.networks.count)) {}

void PathUse::on(const Started& event) {
    for (const Direction path : directions_) {
        if (path.from == event.where.node) {
            reports_[path].sender = reports_[path.reversed()].receiver = {};
        }
    }
}

void PathUse::on(const PathReported& event) {
    const Direction out{static_cast<std::uint32_t>(event.status.link), event.where.node,
                        totem::raw(event.status.peer) - 1};
    reports_[out].sender = event.status.out;
    reports_[out.reversed()].receiver = event.status.in;
}

// A fault is judged at its end, if it has lasted long enough to be reported.
void PathUse::on(const FaultChanged& event) {
    const Fault& fault = *event.fault;
    if (fault.is<fault::LargeMessage>()) {
        return;  // only load
    }
    if (event.begins) {
        begin(fault);
        return;
    }
    --faults_;
    broken_ = {};
    if (!overlapped_ && fault.lasts >= report_bound(options_, fault)) {
        check_reports(event.where, fault);
    }
}

void PathUse::begin(const Fault& fault) {
    overlapped_ = faults_++ != 0;
    broken_ = overlapped_ ? fault::Paths{} : broken_paths(fault);
    misrouted_ = 0;
    applies("N16");
    for (const Direction path : directions_) {
        Reports& reports = reports_[path];
        reports.was_healthy =
            reports.sender.fault == PathFault::kNone && reports.receiver.fault == PathFault::kNone;
    }
}

void PathUse::check_reports(const Where& where, const Fault& fault) {
    if (const auto* const cut = fault.as<fault::Cut>()) {
        check_reason(where, cut->paths, PathFault::kDead, PathFault::kDead);
    } else if (const auto* const slow = fault.as<fault::Latency>()) {
        check_reason(where, slow->paths, PathFault::kSlow, PathFault::kSlow);
    } else if (const auto* const mtu = fault.as<fault::Mtu>()) {
        check_reason(where, mtu->paths, PathFault::kSmallMtu, PathFault::kSmallMtu);
        check_mtu(where, *mtu);
    } else if (const auto* const filter = fault.as<fault::NoMulticast>();
               filter != nullptr && options_.networks.multicast) {
        check_reason(where, filter->paths, PathFault::kNoMulticast, PathFault::kNoMulticast);
    } else if (const auto* const down = fault.as<fault::InterfaceDown>()) {
        check_reason(where, {all_nodes(options_.nodes) & ~down->nodes, down->nodes, down->network},
                     PathFault::kPeerInterfaceDown, PathFault::kInterfaceDown);
    }
}

void PathUse::check_reason(const Where& where, const fault::Paths& paths, PathFault sender,
                           PathFault receiver) {
    for (const Direction path : directions_) {
        const Reports& reports = reports_[path];
        if (hits(paths, path) &&
            applies("N15", reports.was_healthy ? nullptr : "an earlier fault") &&
            std::pair(reports.sender.fault, reports.receiver.fault) !=
                std::pair(sender, receiver)) {
            miss(where, "N15",
                 path_text(path) + " is " + std::string(to_string(receiver)) +
                     ", but its ends report " + std::string(to_string(reports.sender.fault)) +
                     " and " + std::string(to_string(reports.receiver.fault)));
        }
    }
}

void PathUse::check_mtu(const Where& where, const fault::Mtu& mtu) {
    for (const Direction path : directions_) {
        if (hits(mtu.paths, path) && reports_[path].receiver.mtu > mtu.bytes) {
            violate(where, "N15",
                    totem::text("{} has an MTU of {}, not {}", path_text(path), mtu.bytes,
                                reports_[path].receiver.mtu));
        }
    }
}

NetworkMask PathUse::healthy(std::uint32_t node) const {
    NetworkMask networks = (NetworkMask{1} << options_.networks.count) - 1;
    for (const Direction path : directions_) {
        if (path.from == node && reports_[path].sender.fault != PathFault::kNone) {
            networks &= ~(NetworkMask{1} << path.network);
        }
    }
    return networks;
}

void PathUse::on(const DatagramSent& event) {
    if (event.kind != totem::FrameType::kData || event.where.at >= Instant{options_.heal_at}) {
        return;
    }
    const std::uint32_t from = event.where.node;
    const NetworkMask good = healthy(from);
    const auto priorities = std::span(options_.networks.priorities).first(options_.networks.count);
    const bool equal = std::ranges::min(priorities) == std::ranges::max(priorities);
    if (equal && faults_ == 0 && good + 1 == NetworkMask{1} << options_.networks.count) {
        count_share(event);
    }
    // A preferred network keeps the multicast for the nodes that it reaches; the others get copies.
    if (!equal && options_.networks.multicast && event.to == totem::kNoNode) {
        return;
    }
    for (std::uint32_t to = 0; to < options_.nodes && good != 0; ++to) {
        const Direction path{event.network, from, to};
        if (to != from && (event.to == totem::kNoNode || event.to == id_of(to)) &&
            hits(broken_, path) && reports_[path].was_healthy &&
            reports_[path].sender.fault != PathFault::kNone &&
            ++misrouted_ > kMisroutedMax * options_.nodes) {
            miss(event.where, "N16",
                 "keeps sending messages over " + path_text(path) +
                     ", which it reports as faulty, although another network is healthy");
        }
    }
}

void PathUse::count_share(const DatagramSent& event) {
    std::vector<std::uint32_t>& shares = shares_[event.where.node];
    ++shares[event.network];
    const std::uint32_t each = kMessagesPerShare * options_.nodes;
    if (std::accumulate(shares.begin(), shares.end(), 0U) < each * shares.size()) {
        return;
    }
    applies("N10");
    if (const auto least = std::ranges::min_element(shares); *least < each * 2 / 3) {
        miss(event.where, "N10",
             totem::text("network {} carried {} of {} frames, although all networks were healthy",
                         least - shares.begin(), *least, each * shares.size()));
    }
    std::ranges::fill(shares, 0);
}

}  // namespace sim
