// S12: a lock is released for another node only when it has been unchanged for 120 s, and then it
// is released on request, whatever members have come and gone meanwhile.
#pragma once

#include <algorithm>
#include <chrono>
#include <iterator>
#include <map>
#include <utility>
#include <variant>
#include <vector>

#include "sim/trace/checker.h"
#include "sim/trace/file_ledger.h"
#include "sim/trace/promise_record.h"

namespace sim {

class LockExpiry : public Checker {
  public:
    LockExpiry(Findings& findings, const FileLedger& ledger, std::uint32_t nodes)
        : Checker("lock-expiry", findings), ledger_(&ledger), nodes_(nodes) {}

    using Checker::on;
    void on(const FaultChanged& event) override {
        if (const auto* const jump = event.fault->as<fault::ClockJump>(); jump && event.begins) {
            jumps_.emplace(event.where.at, jump->by);
        }
    }
    void on(const FilesStarted& event) override {
        nodes_[event.where.node].learned = {{0, event.where.at}};
    }
    void on(const FileAdopted& event) override {
        const auto before = ledger_->find(event.before);
        const auto after = ledger_->find(event.after);
        if (before && after) {
            const std::uint64_t first = ledger_->step(ledger_->fork(*before, *after)).version + 1;
            auto& learned = nodes_[event.where.node].learned;
            learned.erase(learned.lower_bound(first), learned.end());
            learned.emplace(first, event.where.at);
        }
    }
    void on(const FileStatus& event) override {
        std::vector<NodeId> synced = event.status->synced;
        std::erase_if(synced, [&](NodeId node) {
            return std::ranges::count(event.status->lagging, node) != 0;
        });
        nodes_[event.where.node].timekeeper = synced.empty() ? 0 : totem::raw(synced.front()) - 1;
    }

    void on(const FileAsked& event) override {
        if (event.what && std::holds_alternative<cfs::RequestUnlock>(event.what->change)) {
            asked_[event.ticket] = std::get<cfs::RequestUnlock>(event.what->change);
        }
    }
    void on(const FileApplied& event) override {
        const cfs::Record& record = *event.record;
        const auto* const request = record.kind == kUnlock ? request_of(record.time) : nullptr;
        // The request was answered, but a lock with files in it cannot be removed.
        if (request != nullptr && record.outcome.error == cfs::Errno::kNotEmpty) {
            requests_.erase({request->inode, request->version});
        }
        if (!ledger_->fresh() || record.outcome.error != cfs::Errno::kOk) {
            return;
        }
        versions_.try_emplace(record.outcome.version, event.where.at);
        if (request != nullptr && age_with_jumps(*request, event.where.at) < kLifetime * 10 / 11) {
            violate(event.where, "S12",
                    record.subject + " expired after " + text(age(*request, event.where.at)));
        }
    }

    // The lowest synced member that is not lagging keeps the time, from when it has the lock.
    void on(const FileAnswered& event) override {
        const auto* const request = request_of(event.ticket);
        if (request == nullptr || event.refusal != cfs::Refusal::kNone) {
            return;
        }
        const Node& timekeeper = nodes_[nodes_[event.where.node].timekeeper];
        const Instant learned = std::prev(timekeeper.learned.upper_bound(request->version))->second;
        const Duration watched = std::min(age(*request, event.where.at), event.where.at - learned);
        if (watched > kLifetime * 10 / 9 + kAbsence &&
            ++requests_[{request->inode, request->version}] > kRequestsMax) {
            violate(event.where, "S12",
                    "a lock is still held after " + text(watched) + " and many requests");
        }
    }

  private:
    static constexpr Duration kLifetime = std::chrono::seconds{120};
    // The timekeeper may have learned of the lock so much later.
    static constexpr Duration kAbsence = std::chrono::seconds{20};
    // Some may be under way at once, or fall into a change of members.
    static constexpr std::uint32_t kRequestsMax = 8;

    struct Node {
        // It got the tree's versions from each key on no earlier than at that start or transfer.
        std::map<std::uint64_t, Instant> learned{{0, Instant{}}};
        std::uint32_t timekeeper = 0;
    };

    [[nodiscard]] const cfs::RequestUnlock* request_of(std::uint64_t ticket) const {
        const auto found = asked_.find(ticket);
        return found == asked_.end() ? nullptr : &found->second;
    }
    [[nodiscard]] Duration age(const cfs::RequestUnlock& request, Instant now) const {
        const auto found = versions_.find(request.version);
        return now - (found == versions_.end() ? Instant{} : found->second);
    }

    [[nodiscard]] Duration age_with_jumps(const cfs::RequestUnlock& request, Instant now) const {
        Duration sum = age(request, now);
        for (auto jump = jumps_.lower_bound(now - sum); jump != jumps_.end(); ++jump) {
            sum += jump->second;
        }
        return sum;
    }

    const FileLedger* ledger_;
    std::vector<Node> nodes_;
    std::map<std::uint64_t, cfs::RequestUnlock> asked_;  // by ticket
    std::map<std::uint64_t, Instant> versions_;  // of the tree, and when each was first reached
    std::map<std::pair<cfs::Inode, std::uint64_t>, std::uint32_t> requests_;  // for expired locks
    std::multimap<Instant, Duration> jumps_;                                  // of all clocks
};

}  // namespace sim
