// SampleLog: times the messages, the writes and the waits for disks of an experiment.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "sim/experiment/observation.h"
#include "sim/trace/checker.h"
#include "sim/trace/store_record.h"
#include "sim/workload/pmxcfs_program.h"

namespace sim {

class SampleLog : public Checker {
  public:
    SampleLog(Findings& findings, std::uint32_t nodes)
        : Checker("samples", findings), sent_(nodes), storing_since_(nodes) {}

    using Checker::on;
    // Each node has one sending client, which never restarts: its numbers count from 1.
    void on(const GroupSaid& event) override {
        sent_[event.at.where.node].push_back(messages_.size());
        messages_.push_back({event.at.where.node, since_start(event.at.where)});
    }
    void on(const GroupHeard& event) override {
        const std::vector<std::size_t>& sent = sent_.at(totem::raw(event.sender.node) - 1);
        MessageSample& sample = messages_[sent.at(event.number - 1)];
        sample.latency = since_start(event.at.where) - sample.at;
        sample.own = event.own ? sample.latency : sample.own;
    }
    void on(const FileAsked& event) override {
        if (!HaService::owns(event.ticket)) {
            const Instant began = event.what->began.value_or(event.where.at);
            open_[event.ticket] = {event.where.node, began - started_};
            wishes_[event.ticket] = event.what;
        }
    }
    void on(const FileAnswered& event) override {
        if (HaService::owns(event.ticket)) {
            return;
        }
        const WriteSample sample = ended(open_.at(event.ticket), event.where);
        const bool done =
            event.refusal == cfs::Refusal::kNone && event.outcome.error == cfs::Errno::kOk;
        const WishRef wish = wishes_.extract(event.ticket).mapped();
        const bool falls_back = std::holds_alternative<cfs::Put>(wish->change) &&
                                event.outcome.error == cfs::kPutNotApplied;
        if (done ? !wish->continued : !falls_back) {
            (done ? writes_ : failed_).push_back(sample);
        }
        open_.erase(event.ticket);
    }
    void on(const StoreStep& event) override {
        std::optional<Instant>& since = storing_since_[event.where.node];
        if (event.kind == StoreStep::Kind::kAdded) {
            since = since.value_or(event.where.at);
        } else if (event.kind == StoreStep::Kind::kReported) {
            end_storing(event.where.node, event.where.at);
        }
    }
    void on(const FilesFailed& event) override {
        end_storing(event.where.node, event.where.at);
        std::erase_if(open_, [&](const auto& write) {
            if (write.second.node == event.where.node) {
                failed_.push_back(ended(write.second, event.where));
            }
            return write.second.node == event.where.node;
        });
    }

    // Time 0.
    void start(Instant now) {
        started_ = now;
        disk_waits_.clear();
    }
    // The model's writes are no events, since the checkers of the files would judge them.
    void add(std::uint32_t node, const PmxcfsProgram& model, Instant now) {
        for (const PmxcfsProgram::Write& write : model.writes()) {
            const WriteSample sample{node, write.began - started_,
                                     write.ended.value_or(now) - write.began};
            if (write.ended || sample.latency > kReplyMax) {
                (write.done ? writes_ : failed_).push_back(sample);
            }
        }
        for (const auto& [from, until] : model.checkpoints()) {
            add_disk_wait({node, from - started_, until - started_});
        }
    }
    // Moves the samples into `observation`.
    void finish(Instant now, Observation& observation) {
        for (std::uint32_t node = 0; node < storing_since_.size(); ++node) {
            end_storing(node, now);
        }
        observation.disk_waits = std::move(disk_waits_);
        for (const auto& [ticket, write] : open_) {
            if (const WriteSample sample = ended(write, {now}); sample.latency > kReplyMax) {
                failed_.push_back(sample);
            }
        }
        observation.messages_sent = messages_.size();
        std::erase_if(messages_,
                      [](const MessageSample& sample) { return sample.own == Duration{}; });
        observation.messages = std::move(messages_);
        observation.writes = std::move(writes_);
        observation.failed_writes = std::move(failed_);
    }

  private:
    static constexpr std::chrono::seconds kReplyMax{10};
    static constexpr std::chrono::milliseconds kNoticedDiskWait{100};

    void add_disk_wait(const DiskWait& wait) {
        if (wait.until - wait.from >= kNoticedDiskWait) {
            disk_waits_.push_back(wait);
        }
    }
    void end_storing(std::uint32_t node, Instant now) {
        if (const auto since = std::exchange(storing_since_[node], std::nullopt)) {
            add_disk_wait({node, *since - started_, now - started_});
        }
    }
    [[nodiscard]] Duration since_start(const Where& where) const { return where.at - started_; }
    [[nodiscard]] WriteSample ended(const WriteSample& write, const Where& where) const {
        return {write.node, write.at, since_start(where) - write.at};
    }

    Instant started_{};
    std::vector<MessageSample> messages_;
    std::vector<std::vector<std::size_t>> sent_;  // by node and number: the place in messages_
    std::map<std::uint64_t, WriteSample> open_;   // by ticket
    std::map<std::uint64_t, WishRef> wishes_;     // likewise
    std::vector<WriteSample> writes_;
    std::vector<WriteSample> failed_;
    std::vector<std::optional<Instant>> storing_since_;  // by node, while its replica waits
    std::vector<DiskWait> disk_waits_;
};

}  // namespace sim
