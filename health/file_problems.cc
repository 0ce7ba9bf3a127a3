// The cfsd of each member: whether it runs, can write, and keeps up.
#include <array>

#include "health/checks.h"
#include "health/flaps.h"
#include "health/timeline.h"
#include "totem/core/text.h"

namespace health {

namespace {

// Failed or slow writes count as present for this long, and then as past.
constexpr Millis kWritesPresent = 10'000;
constexpr Millis kSlowMillis = std::chrono::milliseconds(WriteWatch::kSlow).count();
// A node that is heard, and lost again before it has joined, can stall the ring for this long.
constexpr Millis kJoinStallsRing = 30'000;

// Read-only reasons that more replicas, or fewer expected votes, would end.
constexpr auto kTooFew = std::to_array<std::string_view>(
    {"insufficient", "founding", "empty-replica", "device-half", "earlier-votes"});

class FileCheck {
  public:
    FileCheck(const Facts& facts, Findings& found) : facts_(&facts), found_(&found) {}

    void check(const ReplicaFacts& replica) {
        if (replica.presence != Presence::kRunning) {
            check_absent(replica);
            return;
        }
        check_release(replica);
        if (replica.local && facts_->config.exists) {
            add_local_mode(replica.node);
        }
        if (replica.storing >= kSlowMillis) {
            merge(*found_, {.cause = Cause::kSlowDisk,
                            .nodes = {replica.node},
                            .variant = "cfsd",
                            .readings = {{replica.node, replica.storing}}});
        }
        if (replica.reason == "none" || replica.reason == "exchange") {
            check_writes(replica);
        } else {
            check_read_only(replica);
        }
    }

    // After all replicas: a node that has a problem of its own is expected to lag.
    void check_lagging() {
        Nodes lagging;
        for (const ReplicaFacts& replica : facts_->replicas) {
            if (replica.reason == "none" && replica.storing < kSlowMillis &&
                contains(own().lagging, replica.node)) {
                insert(lagging, replica.node);
            }
        }
        if (!lagging.empty()) {
            found_->push_back({Cause::kLagging, lagging});
        }
    }

    // A disk whose commit is stuck has been named by check().
    void check_slow_disks() {
        Nodes slow = own().slow_disks;
        for (const ReplicaFacts& replica : facts_->replicas) {
            if (replica.storing >= kSlowMillis) {
                std::erase(slow, replica.node);
            }
        }
        if (!slow.empty()) {
            found_->push_back({.cause = Cause::kSlowDisk, .nodes = slow, .variant = "writes"});
        }
    }

  private:
    [[nodiscard]] const ReplicaFacts& own() const { return facts_->replicas.front(); }

    // Members that have fallen silent. The ring delivers nothing until they are excluded.
    [[nodiscard]] Findings silent_members() const {
        Findings silent;
        for (const auto* peer : Timeline(facts_->present).all<Peer>({})) {
            if (peer->heard && !hears(*peer) && peer->via == kNoNode &&
                contains(facts_->members(), peer->peer)) {
                merge(silent, {Cause::kSilent, {peer->peer}, {}, {*peer}});
            }
        }
        return silent;
    }

    [[nodiscard]] bool is_unsynced(NodeId node) const {
        return !own().synced.empty() && contains(own().members, node) &&
               !contains(own().synced, node);
    }

    // On a slow line, questions and answers wait behind it.
    [[nodiscard]] bool transfer_runs() const {
        return std::ranges::any_of(facts_->replicas, [this](const ReplicaFacts& replica) {
            return replica.reason == "behind" || is_unsynced(replica.node);
        });
    }

    // Answers share the ring, so what delays one on its way here delays them all.
    [[nodiscard]] bool none_has_answered() const {
        return std::ranges::none_of(facts_->replicas, [this](const ReplicaFacts& replica) {
            return replica.node != facts_->self && replica.presence == Presence::kRunning;
        });
    }

    [[nodiscard]] bool has_poor_line() const {
        return std::ranges::any_of(*found_, [this](const Finding& finding) {
            return (finding.cause == Cause::kLoss || finding.cause == Cause::kLatency) &&
                   (contains(finding.nodes, facts_->self) ||
                    contains(finding.others, facts_->self));
        });
    }

    // Why no answer may have come from any node, as a variant of kUnchecked; empty if unknown.
    [[nodiscard]] std::string common_delay() const {
        if (!none_has_answered()) {
            return {};
        }
        if (transfer_runs() || has_poor_line()) {
            return transfer_runs() ? "cfsd" : "line";
        }
        const Nodes back = reconnected(*facts_, {now_of(*facts_) - kJoinStallsRing});
        const bool joins = !std::ranges::includes(facts_->members(), back);
        return joins || facts_->votes.suspended ? "forming" : "";
    }

    void check_absent(const ReplicaFacts& replica) {
        const bool remote = replica.node != facts_->self;
        if (replica.presence == Presence::kDown) {
            if (!runs_pmxcfs(*found_, replica.node)) {
                add_down(replica.node);
            }
        } else if (const Findings silent = silent_members(); remote && !silent.empty()) {
            merge(*found_, silent.front());
        } else if (remote && is_unsynced(replica.node)) {
            merge(*found_,
                  {.cause = Cause::kCatchingUp, .nodes = {replica.node}, .variant = "silent"});
        } else if (remote && !common_delay().empty()) {
            merge(*found_,
                  {.cause = Cause::kUnchecked, .nodes = {replica.node}, .variant = common_delay()});
        } else if (!remote && facts_->host.cfsd_is_busy && facts_->host.load.is_overload()) {
            merge(*found_, {.cause = Cause::kFilesHung,
                            .nodes = {replica.node},
                            .variant = "load",
                            .detail = facts_->host.load.text()});
        } else {
            merge(*found_, {Cause::kFilesHung, {replica.node}});
        }
    }

    void add_down(NodeId node) {
        const auto known =
            node == facts_->self ? why_not_started(*facts_, Cause::kFilesDown) : std::nullopt;
        merge(*found_, known.value_or(Finding{Cause::kFilesDown, {node}}));
    }

    // After its corosync.conf was removed in local mode, cfsd starts in that mode again.
    void add_local_mode(NodeId node) {
        Finding finding{Cause::kLocalMode, {node}};
        if (node == facts_->self && facts_->host.mount.lacks_config) {
            finding.variant = "separated";
        }
        merge(*found_, finding);
    }

    void check_release(const ReplicaFacts& replica) {
        if (replica.release == facts_->release) {
            return;
        }
        if (replica.node != facts_->self) {
            merge(*found_,
                  {.cause = Cause::kMixedReleases, .nodes = {replica.node}, .variant = "cfsd"});
            return;
        }
        found_->push_back(
            {.cause = facts_->host.lacks_socket ? Cause::kUnchecked : Cause::kMixedReleases,
             .nodes = {replica.node},
             .variant = facts_->host.lacks_socket ? "socket" : "restart"});
    }

    // Writes wait while a new ring forms. That is no slow write unless the rest of its time is.
    [[nodiscard]] bool waited_for_new_ring(const WriteReport& writes) const {
        const Millis end = now_of(*facts_) - writes.slow_ago;
        Millis counted = end - writes.slow;
        Millis unexplained = writes.slow;
        for (const auto* change :
             Timeline(facts_->records).all<Membership>({facts_->self, kNoNode, {counted}})) {
            const Millis from = std::max(counted, change->time - change->cause_within.value_or(0));
            counted = std::min(end, change->time);
            unexplained -= std::max<Millis>(counted - from, 0);
        }
        return unexplained < kSlowMillis;
    }

    void check_writes(const ReplicaFacts& replica) {
        const WriteReport& writes = replica.writes;
        if (writes.failures > 0) {
            merge(*found_, {.cause = Cause::kWritesFail,
                            .nodes = {replica.node},
                            .readings = {{replica.node, writes.failures, writes.failed_ago}},
                            .past = writes.recovered || writes.failed_ago >= kWritesPresent});
        }
        const bool waits = writes.waiting >= kSlowMillis;
        if (waits || (writes.slow > 0 && !waited_for_new_ring(writes))) {
            merge(*found_, {.cause = Cause::kWritesSlow,
                            .nodes = {replica.node},
                            .readings = {{replica.node, waits ? writes.waiting : writes.slow}},
                            .past = !waits && writes.slow_ago >= kWritesPresent});
        }
    }

    // Whether a finding about the ring says already why the replica is read-only.
    [[nodiscard]] bool follows_from_ring(const ReplicaFacts& replica) const {
        const bool lacks_ring = replica.reason == "starting" || replica.reason == "no-quorum";
        const bool no_ring = facts_->ring != Presence::kRunning && facts_->config.exists;
        return (lacks_ring && (no_ring || has(*found_, Cause::kNoQuorum))) ||
               is_removed(*facts_, *found_);
    }

    void check_read_only(const ReplicaFacts& replica) {
        if (replica.reason == "behind") {
            merge(*found_, {.cause = Cause::kCatchingUp,
                            .nodes = {replica.node},
                            .readings = {{.node = replica.node, .text = replica.reason_text}}});
            return;
        }
        if (follows_from_ring(replica)) {
            return;
        }
        Finding finding{.cause = Cause::kReadOnly,
                        .nodes = {replica.node},
                        .others = replica.waiting_for,
                        .variant = replica.reason,
                        .detail = replica.reason_text};
        const bool known = std::ranges::any_of(*found_, [&finding](const Finding& old) {
            return old.cause == finding.cause && old.variant == finding.variant;
        });
        if (!known) {
            finding.remedy = common_remedy(replica);
        }
        merge(*found_, finding);
    }

    // What makes all read-only nodes writable.
    [[nodiscard]] std::vector<Step> common_remedy(const ReplicaFacts& replica) const {
        const auto keep = [this](NodeId node) {
            return std::vector<Step>{
                {facts_->self, totem::text("pvecm conflict keep {}", raw(node))}};
        };
        const std::string& reason = replica.reason;
        if (reason == "conflict" && !replica.waiting_for.empty()) {
            return keep(replica.waiting_for.front());
        }
        if (!std::ranges::contains(kTooFew, reason)) {
            return {};
        }
        std::vector<Step> steps;
        for (const ReplicaFacts& other : facts_->replicas) {
            if (other.presence == Presence::kDown && !runs_pmxcfs(*found_, other.node)) {
                steps.push_back(step_of(*facts_, problem_of(Cause::kFilesDown), other.node));
            }
        }
        // The votes of a member stay expected, so an override is no way around its cfsd.
        const bool all_take_part = std::ranges::none_of(
            replica.waiting_for, [this](NodeId node) { return contains(facts_->members(), node); });
        if (steps.empty() && all_take_part && missing_may_be_off(*facts_, *found_)) {
            return {expect_votes(*facts_, facts_->self, facts_->votes.present)};
        }
        const bool all_here = steps.empty() && facts_->missing().empty();
        return reason == "earlier-votes" && all_here ? keep(replica.node) : steps;
    }

    const Facts* facts_;
    Findings* found_;
};

}  // namespace

void check_files(const Facts& facts, Findings& found) {
    if (facts.replicas.empty()) {
        return;
    }
    FileCheck check(facts, found);
    for (const ReplicaFacts& replica : facts.replicas) {
        check.check(replica);
    }
    check.check_lagging();
    check.check_slow_disks();
    if (!facts.saved_on.empty()) {
        // A restore can delete guests, and a dismissal their only copy. So neither is the remedy.
        found.push_back({.cause = Cause::kSavedChanges,
                         .nodes = facts.saved_on,
                         .variant = facts.changes_undone ? "" : "foreign",
                         .remedy = {{facts.self, "pvecm conflict show"}}});
    }
}

void list_reports(const Facts& facts, Findings& found) {
    for (const ReplicaFacts& replica : facts.replicas) {
        for (const std::string& what : replica.unknown_requests) {
            merge(found,
                  {.cause = Cause::kUnknownRequest, .nodes = {replica.node}, .detail = what});
        }
        for (const Report& report : replica.alerts) {
            merge(found, finding_of(replica.node, report));
        }
    }
}

}  // namespace health
