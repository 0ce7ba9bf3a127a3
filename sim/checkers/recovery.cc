#include "sim/checkers/recovery.h"

#include <algorithm>
#include <chrono>
#include <variant>

#include "sim/model/quorum_rules.h"
#include "sim/trace/promise_record.h"

namespace sim {

namespace {

// For so long after its end, a fault may hold back a frame or a sync.
Duration aftermath(const Fault& fault) {
    if (const auto* const line = fault.as<fault::Bandwidth>()) {
        return std::chrono::milliseconds{line->queue_bytes / std::max(line->bytes_per_ms, 1U)};
    }
    return std::visit(
        [](const auto& kind) -> Duration {
            if constexpr (requires { kind.delay; }) {
                return kind.delay;
            } else if constexpr (requires { kind.queue; }) {
                return kind.queue;
            } else if constexpr (requires { kind.sync; }) {
                return 2 * kind.sync;
            } else {
                return {};
            }
        },
        fault.kind);
}

}  // namespace

Recovery::Recovery(const Options& options)
    : nodes_(options.nodes),
      votes_(first_config(options).total()),
      notice_(Duration{options.ring.token} * 5 / 4) {}

void Recovery::on(const FaultChanged& event) {
    faults_ += event.begins ? 1 : -1;
    calm_from_ = std::max(calm_from_, event.where.at + aftermath(*event.fault) + notice_);
}

void Recovery::on(const StateChanged& event) {
    if (event.to != totem::State::kOperational) {
        nodes_[event.where.node].members = 0;
    }
}

void Recovery::on(const Configured& event) {
    if (event.regular) {
        nodes_[event.where.node].members = event.members;
    }
}

void Recovery::on(const ContactChanged& event) {
    if (event.kind == totem::TraceKind::kWithdrawn) {
        const NodeMask peer = mask_of_ids({&event.peer, 1});
        NodeMask& quarantines = nodes_[event.where.node].quarantines;
        quarantines = event.value != 0 ? quarantines | peer : quarantines & ~peer;
    }
}

void Recovery::on(const QuorumView& event) {
    nodes_[event.where.node].has_all_votes =
        event.quorate && !event.synchronising && event.expected == votes_;
}

bool Recovery::is_complete(Instant now) const {
    const NodeMask all = all_nodes(static_cast<std::uint32_t>(nodes_.size()));
    return faults_ == 0 && now >= calm_from_ &&
           std::ranges::all_of(nodes_, [all](const Node& node) {
               return node.members == all && node.quarantines == 0 && node.has_all_votes;
           });
}

}  // namespace sim
