// Finding out who is behind a change, and telling the other nodes.
#include "cfs/daemon/history/authors.h"

#include <chrono>
#include <future>
#include <sys/prctl.h>
#include <thread>
#include <unistd.h>

#include <gtest/gtest.h>

#include "cfs/control/history.h"
#include "cfs/history/attribution.h"

namespace cfs::authors_test {
namespace {

using namespace std::chrono_literals;
using namespace std::string_literals;
using file_history::Author;
using file_history::AuthorNote;

std::string task_text(const std::string& title) {
    const auto task = task_in_title(title);
    return task ? task->type + ' ' + task->user : "none";
}

TEST(ProxmoxTask, ComesOnlyFromAWholeUpid) {
    const std::string start = "task UPID:pve1:000A1B2C:01234567:677B3C0F:";
    EXPECT_EQ(task_text(start + "qmdestroy:100:ops@pve:"), "qmdestroy ops@pve");
    EXPECT_EQ(task_text(start + "vzdump::root@pam!backup:\0-password\0x"s),
              "vzdump root@pam!backup");
    EXPECT_EQ(task_text(start + "a:b:" + std::string(500, 'u') + ':'),
              "a " + std::string(128, 'u'));
    for (const std::string& rest : {"qmdestroy:100:ops@pve"s, "qmdestroy:100::"s, ":100:ops@pve:"s,
                                    "x:y:z -password secret:"s, "x:y:z\0secret:"s, ""s}) {
        EXPECT_EQ(task_text(start + rest), "none") << rest;
    }
    EXPECT_EQ(task_text("task UPID:pve1:user:password:x:a:b:c:"), "none");
    EXPECT_EQ(task_text("pvedaemon worker"), "none");
}

TEST(GuestEdits, NameTheUserOnlyForThatProcessGuestAndMoment) {
    const Instant start{100s};
    const std::string file = "/nodes/a/qemu-server/100.conf";
    GuestEdits edits;
    const auto log = [&](const char* text) {
        edits.on_log_entry(start, {.pid = 7, .user = "ops@pve", .text = text});
    };
    log("update VM 100: -memory 512");
    EXPECT_EQ(edits.user_of(start, 8, file), "");
    for (const char* other : {"/nodes/a/qemu-server/1100.conf", "/nodes/a/lxc/100.conf",
                              "/firewall/100.fw", "/qemu-server/100.conf"}) {
        EXPECT_EQ(edits.user_of(start, 7, other), "") << other;
    }
    edits.on_refresh(8);
    EXPECT_EQ(edits.user_of(start, 7, file + ".tmp.7"), "ops@pve");
    EXPECT_EQ(edits.user_of(start + 4s, 7, file), "ops@pve");
    EXPECT_EQ(edits.user_of(start + 5s, 7, file), "");
    edits.on_refresh(7);
    EXPECT_EQ(edits.user_of(start, 7, file), "");
    log("update VM 100: -memory 512");
    log("successful auth for user 'anna@pve'");
    EXPECT_EQ(edits.user_of(start, 7, file), "");
    log("update CT 100: resize");
    EXPECT_EQ(edits.user_of(start, 7, "/nodes/a/lxc/100.conf"), "ops@pve");
}

TEST(GuestEdits, TheUserOfAFailedRequestIsNotNamedForTheNext) {
    const Instant start{100s};
    const std::string file = "/nodes/a/qemu-server/100.conf";
    GuestEdits edits;
    edits.on_log_entry(start, {.pid = 7, .user = "ops@pve", .text = "update VM 100: -memory 0"});
    edits.on_refresh(7);
    EXPECT_EQ(edits.user_of(start + 1s, 7, file), "");
    edits.on_log_entry(start, {.pid = 7, .user = "anna@pve", .text = "update VM 100: -cores 2"});
    EXPECT_EQ(edits.user_of(start + 1s, 7, file), "anna@pve");
}

TEST(ProcessNames, GivesTheProcessOfAThreadAndForgetsOneThatHasEnded) {
    ProcessNames names;
    const auto own = names.read(static_cast<std::uint32_t>(::getpid())).value();
    std::uint32_t thread = 0;
    std::thread([&] {
        ::prctl(PR_SET_NAME, "x\nTgid:\t1");
        thread = static_cast<std::uint32_t>(::gettid());
        const auto name = names.read(thread).value();
        EXPECT_EQ(name.process, own.process);
        EXPECT_EQ(name.program, own.program);
    }).join();
    const auto deadline = std::chrono::steady_clock::now() + 30s;
    while (names.read(thread)) {  // join() returns a moment before the thread is gone
        ASSERT_LT(std::chrono::steady_clock::now(), deadline);
    }
}

TEST(Authors, HaAndCallersFromOutsideHaveNone) {
    Authors authors;
    const auto self = static_cast<std::uint32_t>(::getpid());
    EXPECT_EQ(authors.identify(0, 0, "/storage.cfg"), AuthorId::kNone);
    EXPECT_EQ(authors.identify(self, 0, "/nodes/a/lrm_status.tmp.7"), AuthorId::kNone);
    const AuthorId id = authors.identify(self, 0, "/storage.cfg");
    EXPECT_NE(authors.find(id), nullptr);
    EXPECT_EQ(authors.identify(self, 0, "/user.cfg"), id);
}

TEST(Authors, AnOldIdIsForgottenAndNeverThatOfAnother) {
    Authors authors;
    const auto self = static_cast<std::uint32_t>(::getpid());
    const AuthorId first = authors.identify(self, 0, "/storage.cfg");
    for (int i = 0; i < 1024; ++i) {
        ASSERT_NE(authors.find(first), nullptr) << i;
        authors.on_log_entry(Instant::max() - 10s,
                             {.pid = self, .user = std::to_string(i), .text = "update VM 100: x"});
        ASSERT_NE(authors.identify(self, 0, "/nodes/a/qemu-server/100.conf"), first);
    }
    EXPECT_EQ(authors.find(first), nullptr);
}

TEST(SlowReads, ABlockedReadHoldsUpNeitherAnotherNorTheEnd) {
    std::promise<void> release;
    {
        SlowReads reads;
        ASSERT_TRUE(reads.start([released = release.get_future().share()] { released.wait(); }));
        const auto done = std::make_shared<std::promise<void>>();
        auto other = done->get_future();
        ASSERT_TRUE(reads.start([done] { done->set_value(); }));
        EXPECT_EQ(other.wait_for(30s), std::future_status::ready);
    }
    release.set_value();
}

TEST(AuthorNotes, ComeWholeInSeveralMessagesOrAreRefused) {
    const std::array authors{std::make_shared<const Author>(Author{"rm", "root"}),
                             std::make_shared<const Author>(Author{"a\xff", "b", "c", "d"})};
    std::vector<AuthorNote> notes;
    notes.reserve(3000);
    for (std::uint64_t i = 0; i < 3000; ++i) {
        notes.push_back({{NodeId{2}, i, i + 1, Inode{i + 2}}, authors.at(i % 2)});
    }
    const auto messages = file_history::encode_notes(notes);
    EXPECT_EQ(messages.size(), 3U);
    std::size_t count = 0;
    for (const auto& message : messages) {
        const auto decoded = file_history::decode_notes(NodeId{2}, message).value();
        for (const AuthorNote& note : decoded) {
            ASSERT_EQ(note.operation, notes.at(count).operation);
            ASSERT_EQ(*note.author, *notes.at(count++).author);
        }
    }
    EXPECT_EQ(count, notes.size());
    auto one = file_history::encode_notes(std::span(notes).first(1)).front();
    for (std::size_t size = 1; size < one.size(); ++size) {
        EXPECT_FALSE(file_history::decode_notes(NodeId{2}, std::span(one).first(size))) << size;
    }
    one.at(24) = std::byte{1};  // the author's index
    EXPECT_FALSE(file_history::decode_notes(NodeId{2}, one));
}

TEST(Attribution, NeitherAChangeNorANoteWaitsForEver) {
    const AuthorNote note{{NodeId{1}, 5, 100, Inode{9}}, std::make_shared<const Author>()};
    const std::vector<file_history::FileChange> change{{{.id = 2}, {}, note.operation}};
    for (const std::uint64_t later : {120U, 121U}) {
        file_history::Attribution note_first;
        EXPECT_TRUE(note_first.match({}, {note}, 4, 0).empty());
        EXPECT_TRUE(note_first.match({}, {}, 4, later).empty());
        EXPECT_EQ(note_first.match(change, {}, 5, later).empty(), later == 121);
        file_history::Attribution change_first;
        EXPECT_TRUE(change_first.match(change, {}, 5, 0).empty());
        EXPECT_TRUE(change_first.expects_notes(1));
        EXPECT_FALSE(change_first.expects_notes(2));
        EXPECT_TRUE(change_first.match({}, {}, 5, later).empty());
        EXPECT_EQ(change_first.match({}, {note}, 5, later).empty(), later == 121);
    }
}

TEST(HistoryFilter, ByTakesWhatTheLogShows) {
    const auto names = [](const control::Author& author) {
        std::string found;
        for (const char* name : {"root", "anna", "op", "ops", "ops@pve", "ops@pve!ci", "qmstart",
                                 "pvecm", "pvecm restore", "nightly-clean-up.sh"}) {
            found +=
                passes({.author = author}, control::HistoryFilter{.by = name}) ? name + ";"s : "";
        }
        return found;
    };
    EXPECT_EQ(names({"task UPID:a", "root", "ops@pve!ci", "qmstart"}),
              "ops;ops@pve;ops@pve!ci;qmstart;");
    EXPECT_EQ(names({"qm", "anna", "root@pam"}), "root;anna;");
    EXPECT_EQ(names({"pvecm revert", "root"}), "root;pvecm;");
    EXPECT_EQ(names({"nightly-clean-u", "anna"}), "anna;nightly-clean-up.sh;");
    EXPECT_EQ(names({}), "");
}

}  // namespace
}  // namespace cfs::authors_test
