#include "sim/checkers/service.h"

#include <algorithm>
#include <chrono>
#include <utility>

namespace sim {

namespace {

using std::chrono::milliseconds;

// A single write may take so many times the usual, and wait 10 ms for a report.
constexpr int kSlowestWrite = 4;
constexpr milliseconds kReportWait{10};
constexpr std::size_t kWritesInMedian = 24;
// A replica waits so long for the verdict on a new ring.
constexpr milliseconds kVerdictWait{200};

// Reports that have to pass it come later than a write waits for them.
bool has_slow_member(const Schedule& faults, const Options& options) {
    return std::ranges::any_of(faults, [&options](const Fault& fault) {
        const auto* const slow = fault.as<fault::Latency>();
        return slow != nullptr && (!slow->paths.network || options.networks.count == 1);
    });
}

}  // namespace

Service::Service(Findings& findings, const Options& options)
    : Conditional("service", findings),
      options_(options),
      usual_(usual_write(options)),
      nodes_(options.nodes),
      promise_(promise_for(options, {})),
      steady_at_(recovery_bound(options)) {
    for (Node& node : nodes_) {
        node.served_from = steady_at_;
    }
}

std::string Service::circumstances() const { return " (" + last_change_ + ")"; }

void Service::on(const FaultChanged& event) {
    if (event.fault->is<fault::LargeMessage>()) {
        return;  // only load
    }
    advance(event.where.at);
    if (event.begins) {
        faults_.push_back(*event.fault);
    } else if (const auto found = std::ranges::find(faults_, *event.fault);
               found != faults_.end()) {
        faults_.erase(found);
    }
    changed_at_ = event.where.at;
    (event.begins ? began_ : ended_) = true;
    last_change_ = (event.begins ? "since " : "ended at ") +
                   text(event.where.at.time_since_epoch()) + ": " + explain(*event.fault);
}

// Faults without a promise may end in a quarantine, which outlasts them. L22 and L23 apply then.
void Service::on(const ContactChanged& event) {
    if (event.kind == totem::TraceKind::kWithdrawn && event.value != 0 && !transition_.pause &&
        served_at(event.where.at) == 0) {
        suspend();
    }
}

// As after several changes at once.
void Service::on_resume(Instant now) {
    changed_at_ = now;
    began_ = ended_ = true;
}

// Contact with a node that has come back twice may count as flapping, for ten detection times. Only
// Totem's timers exclude it then.
bool Service::may_flap(NodeMask nodes, Instant at) const {
    for (std::uint32_t index = 0; index < nodes_.size(); ++index) {
        const Node& node = nodes_[index];
        if ((nodes & mask_of(index)) != 0 && node.returns >= 2 &&
            at - node.returned_at <= flapping_memory(options_)) {
            return true;
        }
    }
    return false;
}

void Service::note_returns(Instant at) {
    for (std::uint32_t index = 0; index < nodes_.size(); ++index) {
        Node& node = nodes_[index];
        if (!transition_.keeps_ring && (promise_.served & mask_of(index)) == 0) {
            const bool again = since_ - node.returned_at <= flapping_memory(options_);
            node.returns = again ? node.returns + 1 : 1;
            node.returned_at = at;
        }
    }
}

// Only the part of a limit that is there for the loss may be exceeded, not another fault's pause.
bool Service::exceeds(Duration took, Duration limit) {
    late_ = late_ || (lossy_ && took > limit);
    const milliseconds detection = options_.networks.detection;
    const Duration for_loss = kSlowestWrite * promise_.slowdown * usual_ + kReportWait +
                              (detection.count() != 0 ? detection : options_.ring.token) / 3;
    return took > limit + (lossy_ ? std::min(limit, for_loss) / 2 : Duration{});
}

void Service::follow_change(Instant at) {
    const char* const excuse = std::exchange(late_, false) ? "chance" : nullptr;
    if (lossy_ && !suspended()) {
        applies("L19", excuse);
    }
    lossy_ = std::ranges::any_of(faults_, &Fault::is<fault::Loss>);
    Promise next = promise_for(options_, faults_);
    if (may_flap(~next.served, at)) {
        next = promise_for(options_, faults_, Exclusion::kByTimers);
    }
    if (options_.quorum.device_votes != 0 && promise_.served == 0 && !faults_.empty()) {
        next.served = 0;  // either half may have got the device's vote
    }
    // Only a stall ends before the cluster has adapted to it.
    const bool ends = !began_ && (at >= steady_at_ || (faults_.empty() && masked_));
    const bool begins = !ended_ && at >= steady_at_;
    transition_ = begins ? next.begin : Transition{std::nullopt, recovery_bound(options_)};
    transition_ = ends ? promise_.end : transition_;
    if (begins && next.served != all_nodes(options_.nodes)) {
        applies("L15", transition_.pause ? nullptr : "a fault without a promise");
    }
    note_returns(at);
    steady_at_ = std::max(ends ? at : steady_at_, at + transition_.lasts);
    expect_service(next.served);
    promise_ = next;
    promise_.refusing = transition_.pause ? next.refusing : 0;
    masked_ = begins && transition_.keeps_ring;
    began_ = ended_ = false;
    since_ = at;
    times_.clear();
}

void Service::expect_service(NodeMask served) {
    for (std::uint32_t index = 0; index < nodes_.size(); ++index) {
        Node& node = nodes_[index];
        if ((served & mask_of(index)) == 0) {
            node.served_from.reset();
        } else if (!node.served_from || !transition_.pause) {
            node.served_from = steady_at_;
        }
    }
}

void Service::advance(Instant now) {
    if (changed_at_ && now > *changed_at_) {
        follow_change(*std::exchange(changed_at_, std::nullopt));
    }
    if (now >= Instant{options_.heal_at}) {  // the world checks its own phases
        promise_.refusing = 0;
        for (Node& node : nodes_) {
            node.served_from.reset();
        }
    }
    for (std::uint32_t index = 0; index < nodes_.size(); ++index) {
        check_waits({now, index, 0});
    }
}

NodeMask Service::served_at(Instant at) const {
    NodeMask served = 0;
    for (std::uint32_t index = 0; index < nodes_.size(); ++index) {
        served |= at >= nodes_[index].served_from.value_or(Instant::max()) ? mask_of(index) : 0;
    }
    return changed_at_ ? 0 : served;
}

void Service::check_waits(const Where& where) {
    const Node& node = nodes_[where.node];
    const Duration pause = transition_.pause.value_or(Duration{});
    const bool refuses = (promise_.refusing & mask_of(where.node)) != 0 && !changed_at_;
    const Duration hold = options_.ring.token + options_.ring.consensus;
    for (const auto& [ticket, asked] : node.asked) {
        const Duration took = where.at - std::max(asked, since_);
        const Duration limit = kSlowestWrite * promise_.slowdown * usual_ + kReportWait +
                               (asked < steady_at_ ? pause : Duration{});
        if ((served_at(asked) & mask_of(where.node)) != 0 && exceeds(took, limit)) {
            violate(where, "L13",
                    "a write has waited for " + text(took) + "; the limit is " + text(limit) +
                        circumstances());
        }
        if (refuses && where.at > std::max(asked + usual_, steady_at_ + hold) + kVerdictWait) {
            violate(where, "L16", "a write still waits after " + text(took) + circumstances());
        }
    }
    if (refuses && std::min(where.at, node.writable_until) > since_ + promise_.notice + usual_) {
        violate(where, "L16", "the files are still shown as writable" + circumstances());
    }
}

void Service::on(const FileAsked& event) {
    advance(event.where.at);
    nodes_[event.where.node].asked[event.ticket] = event.where.at;
}

void Service::on(const FileAnswered& event) {
    advance(event.where.at);
    Node& node = nodes_[event.where.node];
    const auto request = node.asked.extract(event.ticket);
    const NodeMask served = request ? served_at(request.mapped()) : 0;
    const bool promised = (served & mask_of(event.where.node)) != 0;
    if (!applies("L13", promised ? nullptr : "a node or time without a promise")) {
        return;
    }
    if (event.refusal != cfs::Refusal::kNone) {
        violate(event.where, "L13", "a write failed" + circumstances());
    } else if (request.mapped() >= steady_at_ && (served & ~node.awaited) != 0 &&
               !has_slow_member(faults_, options_)) {
        violate(event.where, "L15",
                "writes do not wait for " + members_text(served & ~node.awaited) + circumstances());
    } else if (request.mapped() >= steady_at_ ||
               (promise_.slowdown > 1 &&
                request.mapped() >= since_ + transition_.pause.value_or(Duration{}))) {
        check_median(event.where, event.where.at - request.mapped());
    }
}

void Service::check_median(const Where& where, Duration took) {
    times_.push_back(took);
    if (times_.size() < kWritesInMedian) {
        return;
    }
    std::vector<Duration> sorted(times_.begin(), times_.end());
    std::ranges::sort(sorted);
    const Duration median = sorted[kWritesInMedian / 2];
    times_.pop_front();
    if (applies("L14") && exceeds(median, promise_.slowdown * usual_)) {
        miss(where, "L14",
             "most writes take " + text(median) + " or more; the limit is " +
                 text(promise_.slowdown * usual_) + circumstances());
    }
}

void Service::on(const Configured& event) {
    advance(event.where.at);
    const NodeMask served = served_at(event.where.at);
    if (!event.regular || (served & mask_of(event.where.node)) == 0) {
        return;
    }
    if ((served & ~event.members) != 0) {
        violate(event.where, "L15",
                "excluded " + members_text(served & ~event.members) + circumstances());
    } else if ((transition_.keeps_ring && !transition_.token_may_expire) ||
               event.where.at > steady_at_) {
        violate(event.where, "L15", "installed a new ring" + circumstances());
    }
}

void Service::on(const FileStatus& event) {
    nodes_[event.where.node].awaited =
        mask_of_ids(event.status->synced) & ~mask_of_ids(event.status->lagging);
    const std::uint64_t fetched = event.status->fetched.bytes;
    if (fetched <= std::exchange(nodes_[event.where.node].fetched, fetched) || transition_.pause ||
        promise_.slowdown == 1) {
        return;
    }
    // A slow member that is needed takes a round trip for each piece of the state that it lacks.
    for (Node& node : nodes_) {
        if (node.served_from > event.where.at) {
            node.served_from =
                std::max(*node.served_from, event.where.at + promise_.slowdown * usual_);
        }
    }
}

void Service::on(const FilesWritable& event) {
    advance(event.where.at);
    nodes_[event.where.node].writable_until = event.until;
}

}  // namespace sim
