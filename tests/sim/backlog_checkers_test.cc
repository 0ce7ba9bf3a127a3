// The checker of the backlog passes a history that keeps its promises, and catches one that does
// not.
#include <chrono>
#include <memory>
#include <optional>
#include <string>

#include <gtest/gtest.h>

#include "sim/checkers/backlog_timing.h"
#include "sim/trace/recorder.h"

namespace sim::backlog_checkers {
namespace {

using namespace std::chrono_literals;
using Kind = StoreStep::Kind;

Options following(std::optional<Duration> wait = std::nullopt) {
    Options options;
    options.files.follows_quorum = true;
    options.files.disk_wait = wait;
    return options;
}

// The operation `index` creates a file.
cfs::Batch creation(std::uint64_t index) {
    cfs::Batch batch;
    cfs::Record& record = batch.records.emplace_back();
    record.position = {1, index};
    record.kind = 1;
    record.state.words[0] = index;
    const cfs::Inode inode{100 + index};
    batch.changes.push_back(
        {inode, nullptr,
         cfs::sealed({.inode = inode, .parent = cfs::kRootInode, .name = std::to_string(index)})});
    return batch;
}

// One writable node, whose backlog the test plays.
class Host {
  public:
    explicit Host(const Options& options) {
        recorder_.add_checker<BacklogTiming>(options);
        const cfs::Store::Loaded stored;
        const cfs::Replay replay;
        tell({.kind = Kind::kOpened, .stored = &stored, .replay = &replay});
        cfs::Status status;
        status.obstacle = cfs::Obstacle::kNone;
        recorder_.tell_checkers(FileStatus{{now_, 0, 0}, &status});
    }

    void wait(Duration time) { now_ += time; }
    void add(const cfs::Batch& batch) { tell({.kind = Kind::kAdded, .batch = share(batch)}); }
    void begin(const cfs::Batch& batch) {
        tell({.kind = Kind::kCommitBegan, .batch = share(batch)});
    }
    void end(bool ok) { tell({.kind = Kind::kCommitEnded, .ok = ok}); }
    void write() { tell({.kind = Kind::kFileWritten}); }
    void refuse_write() { tell({.kind = Kind::kFileWritten, .ok = false}); }
    void report() { tell({.kind = Kind::kReported}); }
    void rest() { tell({.kind = Kind::kNothingToDo}); }

    // The disk is still busy with the first batch, which is reported after `time`.
    void report_first_after(Duration time) {
        add(creation(1));
        begin(creation(1));
        wait(time);
        write();
        report();
    }

    [[nodiscard]] std::string verdict() {
        const auto& first = recorder_.findings().first();
        return first ? first->property : "";
    }

  private:
    static std::shared_ptr<const cfs::Batch> share(const cfs::Batch& batch) {
        return std::make_shared<const cfs::Batch>(batch);
    }
    void tell(StoreStep step) {
        step.where = {now_, 0, 0};
        recorder_.tell_checkers(step);
    }

    Recorder recorder_{Seq{0}, 1};
    Instant now_{};
};

std::string first_report(const Options& options, Duration after) {
    Host host(options);
    host.report_first_after(after);
    host.rest();
    return host.verdict();
}

TEST(BacklogTiming, ABatchIsReportedAfterTheWaitAndNoSooner) {
    EXPECT_EQ(first_report(following(), 50ms), "");
    EXPECT_EQ(first_report(following(), 49ms), "B1");
    EXPECT_EQ(first_report(following(), 60ms), "B2");
    EXPECT_EQ(first_report(following(0ms), 0ms), "");
    EXPECT_EQ(first_report(Options{}, 10s), "B1");
}

TEST(BacklogTiming, AReportNeedsTheDiskOrTheFile) {
    Host host(following());
    host.add(creation(1));
    host.begin(creation(1));
    host.wait(50ms);
    host.refuse_write();
    host.report();
    EXPECT_EQ(host.verdict(), "B1");
}

TEST(BacklogTiming, NothingIsReportedEarlyAfterAFailure) {
    Host host(following());
    host.report_first_after(50ms);
    host.end(false);
    host.add(creation(2));
    host.write();
    host.report();
    EXPECT_EQ(host.verdict(), "B1");
}

TEST(BacklogTiming, ALaterBatchWaitsOnlyAtTheLimit) {
    for (const std::size_t limit : {400U, 100'000U}) {
        Options options = following();
        options.files.backlog_bytes_max = limit;
        Host host(options);
        host.report_first_after(50ms);
        host.add(creation(2));
        host.rest();
        EXPECT_EQ(host.verdict(), limit == 400 ? "" : "B2");
    }
}

}  // namespace
}  // namespace sim::backlog_checkers
