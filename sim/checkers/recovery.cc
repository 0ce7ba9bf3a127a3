#include "sim/checkers/recovery.h"

#include <algorithm>
#include <chrono>
#include <utility>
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
      files_(options.nodes, first_config(options)),
      notice_(Duration{options.ring.token} * 5 / 4) {}

void Recovery::on(const FaultChanged& event) {
    faults_ += event.begins ? 1 : -1;
    calm_from_ = std::max(calm_from_, event.where.at + aftermath(*event.fault) + notice_);
}

void Recovery::on(const Started& event) {
    nodes_[event.where.node] = {};
    running_ |= mask_of(event.where.node);
}

void Recovery::on(const Failed& event) {
    nodes_[event.where.node] = {};
    running_ &= ~mask_of(event.where.node);
}

void Recovery::on(const ConfigLoaded& event) {
    const ClusterConfig before = std::exchange(files_[event.where.node], event.config);
    if (std::exchange(nodes_[event.where.node].own_votes, false) ||
        text_id(before) != text_id(event.config)) {
        calm_from_ = std::max(calm_from_, event.where.at + notice_);
    }
}

void Recovery::on(const QuorumInput& event) {
    if (event.kind == QuorumInput::Kind::kOwnVotes) {
        nodes_[event.where.node].own_votes = true;
    }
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
    nodes_[event.where.node].quorate = event.quorate && !event.synchronising;
    nodes_[event.where.node].expected = event.expected;
}

const ClusterConfig& Recovery::file() const {
    return files_.at(count_of(~running_ & (running_ - 1)));
}

bool Recovery::has_settled(std::uint32_t index, const ClusterConfig& file) const {
    const Node& node = nodes_[index];
    return node.members == file.listed && node.quarantines == 0 && node.quorate &&
           !node.own_votes && node.expected.value_or(file.total()) == file.total() &&
           text_id(files_[index]) == text_id(file);
}

bool Recovery::is_complete(Instant now) const {
    if (faults_ != 0 || now < calm_from_ || running_ == 0) {
        return false;
    }
    const ClusterConfig& shared = file();
    bool complete = running_ == shared.listed && (shared.asleep | shared.keepers) == 0;
    for (std::uint32_t index = 0; complete && index < nodes_.size(); ++index) {
        complete = (running_ & mask_of(index)) == 0 || has_settled(index, shared);
    }
    return complete;
}

}  // namespace sim
