// L18: a node that returns behind a slow line catches up at the speed of that line, and the others
// go on writing. It judges only the result and the time of each write, and /etc/pve/.status.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "sim/checkers/conditional.h"
#include "sim/model/schedule.h"
#include "sim/trace/promise_record.h"

namespace sim {

class SlowLineService : public Conditional {
  public:
    explicit SlowLineService(Findings& findings) : Conditional("slow-line", findings) {}

    using Checker::on;
    void on(const FaultChanged& event) override {
        if (const auto* const line = event.fault->as<fault::SlowLine>()) {
            slow_ = event.begins ? line->nodes : 0;
            since_ = event.where.at;
            bytes_per_ms_ = line->bytes_per_ms;
            writable_ = behind_ = false;
            if (event.begins) {
                applies("L18");
            }
        }
    }
    void on(const FileStatus& event) override {
        if (is_slow(event.where)) {
            writable_ = writable_ || event.status->obstacle == cfs::Obstacle::kNone;
            behind_ = event.status->obstacle == cfs::Obstacle::kBehind;
        } else {
            reporting_ = static_cast<std::uint32_t>(event.status->synced.size());
        }
    }
    void on(const FileAsked& event) override {
        written_bytes_ += kRecordBytes + (event.what ? event.what->data.size() : 0);
        // What the others write meanwhile must cross the same line, with each one's report of it.
        written_bytes_ += slow_ != 0 ? kRecordBytes * reporting_ : 0;
        const std::chrono::milliseconds needed(written_bytes_ / bytes_per_ms_);
        if (slow_ != 0 && !writable_ && event.where.at > since_ + 3 * needed + kSlack) {
            miss(event.where, "L18", members_text(slow_) + " has not caught up in time");
        }
        if (slow_ != 0 && behind_) {
            asked_[event.ticket] = event.where.at;
        }
    }
    void on(const FileAnswered& event) override {
        const auto asked = asked_.extract(event.ticket);
        if (slow_ == 0 || is_slow(event.where)) {
            return;
        }
        if (event.refusal != cfs::Refusal::kNone) {
            violate(event.where, "L18", "a write failed beside a slow line");
        } else if (asked && event.where.at - asked.mapped() > kLongestWrite) {
            miss(event.where, "L18",
                 "a write beside a transfer took " + text(event.where.at - asked.mapped()));
        }
    }

  private:
    static constexpr std::uint64_t kRecordBytes = 128;
    static constexpr std::chrono::seconds kSlack{15};
    static constexpr std::chrono::seconds kLongestWrite{1};

    void on_resume(Instant /*now*/) override { slow_ = 0; }
    [[nodiscard]] bool is_slow(const Where& where) const {
        return (slow_ & mask_of(where.node)) != 0;
    }

    NodeMask slow_ = 0;
    std::uint64_t written_bytes_ = 0;  // the most that a node can have missed
    Instant since_;
    std::uint64_t bytes_per_ms_ = 1;
    bool writable_ = false;  // the slow node has been
    bool behind_ = false;
    std::uint32_t reporting_ = 0;             // replicas
    std::map<std::uint64_t, Instant> asked_;  // while it was behind, by ticket
};

}  // namespace sim
