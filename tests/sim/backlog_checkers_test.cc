// The checkers of the backlog: each passes a history that keeps its promises, and catches one that
// breaks them.
#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "sim/checkers/backlog_content.h"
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
        recorder_.add_checker<BacklogContent>(1U);
        const cfs::Store::Loaded stored;
        const cfs::Replay replay;
        end_ = cfs::StoreFingerprint::of(stored);
        tell({.kind = Kind::kOpened, .stored = &stored, .replay = &replay});
        cfs::Status status;
        status.obstacle = cfs::Obstacle::kNone;
        recorder_.tell_checkers(FileStatus{{now_, 0, 0}, &status});
    }

    void wait(Duration time) { now_ += time; }
    [[nodiscard]] Instant now() const { return now_; }
    void add(const cfs::Batch& batch) { tell({.kind = Kind::kAdded, .batch = share(batch)}); }
    void begin(const cfs::Batch& batch) {
        tell({.kind = Kind::kCommitBegan, .batch = share(batch)});
    }
    void end(bool ok) { tell({.kind = Kind::kCommitEnded, .ok = ok}); }
    void write(const cfs::Batch& batch) {
        file_ = file_.empty() ? cfs::backlog_header() : file_;
        cfs::append_segment(file_, std::exchange(end_, end_.after(batch)), batch);
        tell({.kind = Kind::kFileWritten});
    }
    void refuse_write() { tell({.kind = Kind::kFileWritten, .ok = false}); }
    void remove_file() { file_.clear(); }
    void report() { tell({.kind = Kind::kReported}); }
    void rest(const cfs::DiskLag& lag) { tell({.kind = Kind::kNothingToDo, .lag = lag}); }

    // The disk is still busy with the first batch, which is reported after `time`.
    void report_first_after(Duration time, const cfs::Batch& written = creation(1)) {
        add(creation(1));
        begin(creation(1));
        wait(time);
        write(written);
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
        step.file = file_;
        recorder_.tell_checkers(step);
    }

    Recorder recorder_{Seq{0}, 1};
    Instant now_{};
    std::vector<std::byte> file_;
    cfs::StoreFingerprint end_;
};

constexpr cfs::DiskLag kOneBehind{.reported_since = Instant{}, .changes = 1, .open_since = {}};

std::string first_report(const Options& options, Duration after) {
    Host host(options);
    host.report_first_after(after);
    host.rest(kOneBehind);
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
    host.write(creation(2));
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
        host.rest({.reported_since = Instant{}, .changes = 1, .open_since = host.now()});
        EXPECT_EQ(host.verdict(), limit == 400 ? "" : "B2");
        host.write(creation(2));
        EXPECT_EQ(host.verdict(), limit == 400 ? "B4" : "B2");
    }
}

TEST(BacklogTiming, AFailedCommitIsRepeatedAfterASecond) {
    for (const Duration after : {10ms, 1000ms, 1500ms}) {
        Host host(following());
        host.report_first_after(50ms);
        host.end(false);
        host.rest(kOneBehind);
        host.wait(after);
        host.begin(creation(1));
        EXPECT_EQ(host.verdict(), after == 1s ? "" : "B4");
    }
}

TEST(BacklogTiming, TheFileExistsJustWhileTheDiskIsBehind) {
    for (const int story : {0, 1, 2, 3}) {
        const bool synced = (story & 1) != 0;
        const bool removed = (story & 2) != 0;
        Host host(following());
        host.report_first_after(50ms);
        if (synced) {
            host.end(true);
        }
        if (removed) {
            host.remove_file();
        }
        host.rest(synced ? cfs::DiskLag{} : kOneBehind);
        EXPECT_EQ(host.verdict(), synced == removed ? "" : "B4");
    }
}

TEST(BacklogTiming, TheLagIsReportedTruly) {
    Host host(following());
    host.report_first_after(50ms);
    host.rest({.reported_since = host.now(), .changes = 1, .open_since = {}});
    EXPECT_EQ(host.verdict(), "B4");
}

TEST(BacklogContent, TheFileHasAllOfAReportedBatch) {
    cfs::Batch without_file = creation(1);
    without_file.changes.clear();
    cfs::Batch with_promise = creation(1);
    with_promise.promise = cfs::Promise{7, {}};
    cfs::Batch with_saved = creation(1);
    with_saved.aside.emplace();
    for (const cfs::Batch& written : {without_file, with_promise, with_saved}) {
        Host host(following());
        host.report_first_after(50ms, written);
        host.rest(kOneBehind);
        EXPECT_EQ(host.verdict(), "B3");
    }
}

TEST(BacklogContent, AMergedBatchStoresAllOfIt) {
    cfs::Batch without_file = creation(1);
    without_file.changes.clear();
    Host host(following(0ms));
    host.add(creation(1));
    host.write(creation(1));
    host.report();
    host.begin(without_file);
    host.rest(kOneBehind);
    EXPECT_EQ(host.verdict(), "");
    host.end(true);
    EXPECT_EQ(host.verdict(), "B3");
}

TEST(BacklogContent, OnlyTheRootMayChangeBeforeTheDiskHasIt) {
    for (const bool root : {true, false}) {
        cfs::Batch batch = creation(1);
        cfs::TreeChange& change = batch.changes.front();
        change.before = change.after;
        change.inode = root ? cfs::kRootInode : change.inode;
        Host host(following(0ms));
        host.add(creation(1));
        host.write(creation(1));
        host.report();
        host.begin(batch);
        EXPECT_EQ(host.verdict(), root ? "" : "B3");
    }
}

}  // namespace
}  // namespace sim::backlog_checkers
