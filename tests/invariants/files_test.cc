// Each invariant of the backlog and of deferred files fires.
#include <gtest/gtest.h>

#include "cfs/core/backlog/backlog_invariants.h"
#include "cfs/core/deferred/deferred_files.h"
#include "tests/invariants/table.h"

namespace cfs::files_test {

using invariants_test::expect_each_fires;

// A state is named by the index of its last record.
StoreFingerprint state(std::uint64_t index) {
    StoreFingerprint fingerprint;
    fingerprint.state.words.front() = index;
    return fingerprint;
}

Batch batch(std::uint64_t index, std::uint64_t promise = 2) {
    Batch made;
    made.records.emplace_back().position.index = index;
    made.records.back().state = state(index).state;
    made.promise = Promise{promise, {}};
    return made;
}

// The actions of a backlog whose disk has stored record 1.
struct Actions : BacklogInvariants {
    static constexpr std::size_t kBytesMax = 100;

    Actions() : BacklogInvariants({}, false, kBytesMax) {
        commit(batch(1), true);
        committed(true);
        report(batch(1), true);
        check(nullptr, state(1));
    }
    Actions& with_file() {
        write_file(kBytesMax, false, true);
        file_written(true);
        return *this;
    }
    // Record 2 is reported, and only in the file.
    Actions& behind() {
        with_file().report(batch(2), true);
        begins_and_ends(1, 2);
        EXPECT_EQ(broken(), std::nullopt);
        return *this;
    }
    void begins_and_ends(std::uint64_t begin, std::uint64_t end) {
        const StoreFingerprint oldest = state(begin);
        check(&oldest, state(end));
    }
    [[nodiscard]] std::optional<std::string_view> broken() const { return broken_.text(); }
};

TEST(Backlog, WhatItGivesTheDiskAndTheFile) {
    expect_each_fires<Actions>({
        {"the store got a second batch while it had one",
         [](Actions& a) {
             a.commit(batch(2), true);
             a.commit(batch(2), true);
         }},
        {"a batch overtook the backlog on its way to the disk",
         [](Actions& a) { a.behind().commit(batch(3), true); }},
        {"the database moves past the end of the backlog's file",
         [](Actions& a) { a.with_file().commit(batch(2), true); }},
        {"a batch does not follow the last record on the disk",
         [](Actions& a) { a.commit(batch(3), true); }},
        {"the promise on the disk goes back", [](Actions& a) { a.commit(batch(2, 1), true); }},
        {"a batch is reported early, although that is switched off",
         [](Actions& a) { a.write_file(1, false, false); }},
        {"a batch is reported early, although the disk refuses batches",
         [](Actions& a) {
             a.commit(batch(2), true);
             a.committed(false);
             a.with_file();
         }},
        {"a batch is appended to a file whose end is not known",
         [](Actions& a) {
             a.with_file().file_written(false);
             a.write_file(0, true, true);
         }},
        {"the backlog's file exceeds what a start reads",
         [](Actions& a) { a.behind().write_file(1, true, true); }},
        {"the backlog's file is removed before the disk has its batches",
         [](Actions& a) { a.behind().remove_file(); }},
    });
}

TEST(Backlog, WhatItReportsAndKeeps) {
    expect_each_fires<Actions>({
        {"a batch is reported as stored that neither the disk nor the backlog's file has",
         [](Actions& a) { a.report(batch(2), true); }},
        {"a batch is reported as failed that may be stored",
         [](Actions& a) { a.with_file().report(batch(2), false); }},
        {"the disk is idle, and lacks a batch",
         [](Actions& a) { a.behind().rest(false, true, false); }},
        {"the backlog's file stays, although the disk has caught up",
         [](Actions& a) { a.with_file().rest(false, false, false); }},
        {"the backlog has dropped a reported batch that the disk lacks",
         [](Actions& a) { a.behind().check(nullptr, state(2)); }},
        {"the backlog has batches, and no file", [](Actions& a) { a.begins_and_ends(1, 1); }},
        {"the backlog does not begin where the disk ends",
         [](Actions& a) { a.behind().begins_and_ends(2, 2); }},
        {"the backlog does not end with the last reported batch",
         [](Actions& a) { a.behind().begins_and_ends(1, 1); }},
    });
}

// One empty file that is held.
struct Deferred {
    using Step = DeferredFiles::Step;

    Deferred() { EXPECT_TRUE(files.create({}, State{}.tree(), {kRootInode, "f.tmp.7", 7})); }
    DeferredFiles::File& file() { return files.files_.begin()->second; }
    void grow_by_a_byte_at(std::uint64_t offset) {
        const std::byte byte{1};
        Entry grown = *file().entry;
        grown.content = grown.content.written({{offset, {&byte, 1}}});
        file().entry = std::make_shared<const Entry>(grown);
    }
    std::optional<std::string_view> broken() {
        static_cast<void>(files.take_effects());
        return files.broken_invariant();
    }

    DeferredFiles files{Life{1}};
};

TEST(DeferredFiles, TheStepsOfAFile) {
    expect_each_fires<Deferred>({
        {"a deferred file got a result without a change",
         [](Deferred& d) { d.files.on_result(d.file().entry->inode, Refusal::kNone, {}); }},
        {"a call waits for a deferred file that has no change under way",
         [](Deferred& d) { d.file().waiting.push_back(1); }},
        {"a deferred file replaces another without a rename",
         [](Deferred& d) { d.files.send(d.file(), Deferred::Step::kReplacing, 0); }},
        {"a deferred file has grown since it was sent",
         [](Deferred& d) {
             d.files.send(d.file(), Deferred::Step::kStoring, 0);
             d.grow_by_a_byte_at(0);
         }},
        {"a deferred file is created twice, or written before it is created",
         [](Deferred& d) { d.file().step = Deferred::Step::kWriting; }},
        {"a deferred file that may be stored is to be sent again",
         [](Deferred& d) { d.file().step = Deferred::Step::kUncertain; }},
        {"a deferred file does not fit into one operation",
         [](Deferred& d) { d.grow_by_a_byte_at(kOperationDataMax); }},
    });
}

}  // namespace cfs::files_test
