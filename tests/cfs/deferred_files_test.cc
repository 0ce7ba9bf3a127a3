// Deferred files, compared call by call with a mount that sends each change; and their failures.
#include "cfs/core/deferred/deferred_files.h"

#include <deque>
#include <functional>
#include <map>
#include <string>

#include <gtest/gtest.h>

#include "tests/cfs/draws.h"
#include "tests/cfs/replica.h"

namespace cfs::deferred_files_test {

using std::chrono::seconds;
using testing::bytes_of;
using Verdict = DeferredFiles::Verdict;
using Listing = std::map<std::string, std::string>;

constexpr std::uint32_t kPid = 7;

// What a mount does with calls, without a kernel. A change is applied when a call waits for it.
class TestMount {
  public:
    testing::Replica fs;
    DeferredFiles files{Life{99}};
    Instant now{};
    bool defers = true;
    bool older_member = false;
    std::deque<Refusal> refusals;  // of the next changes of deferred files
    Refusal refused = Refusal::kNone;

    Errno create(const std::string& path, Inode& made) {
        const auto place = fs.place(path);
        const Create change{place.first, place.second, true};
        if (files.child(change.parent, change.name)) {
            made = {};
            return Errno::kExists;  // by the kernel's lookup
        }
        const EntryRef file =
            defers ? files.create(now, tree(), {change.parent, change.name, kPid, 1}) : nullptr;
        const Outcome outcome = file ? Outcome{.inode = file->inode} : fs.apply(change).outcome;
        made = outcome.inode;
        return outcome.error;
    }
    Errno write(Inode file, const std::string& text, std::uint64_t offset = 0) {
        const auto data = bytes_of(text);
        return call(
            [&] {
                return files.write(1, tree(), {file, {{offset, data}}}, 1);
            },
            [&] {
                return Write{current(file), {{offset, data}}};
            });
    }
    Errno truncate(Inode file, std::uint64_t size) {
        return call([&] { return files.use(1, file); },
                    [&] {
                        return Truncate{current(file), size};
                    });
    }
    Errno rename(const std::string& from, const std::string& to, bool exclusive = false) {
        const auto one = fs.place(from);
        const auto other = fs.place(to);
        const Move change{one.first, one.second, other.first, other.second, exclusive};
        return call([&] { return files.rename(1, tree(), change, 1); }, [&] { return change; });
    }
    Errno unlink(const std::string& path) {
        const auto place = fs.place(path);
        const Unlink change{place.first, place.second};
        return call([&] { return files.unlink(1, change); }, [&] { return change; });
    }
    Errno rmdir(const std::string& path) {
        const auto place = fs.place(path);
        const RemoveDirectory change{place.first, place.second};
        return call([&] { return files.remove_directory(1, tree(), change); },
                    [&] { return change; });
    }
    Inode written(const std::string& path, const std::string& text) {
        Inode file{};
        EXPECT_EQ(create(path, file), Errno::kOk);
        EXPECT_EQ(write(file, text), Errno::kOk);
        return file;
    }

    // The changes that it causes stay under way.
    void pass(totem::Duration time, bool writable = true) {
        now += time;
        files.tick(now, tree(), writable);
        collect();
    }
    void settle() {
        while (!sends_.empty()) {
            deliver();
        }
    }
    [[nodiscard]] Listing listing() const {
        Listing all;
        tree().visit_entries(kRootInode, [&](const EntryRef& entry) {
            const std::string path = entry->inode == kRootInode ? "" : tree().path_of(entry->inode);
            all.emplace(path, entry->is_directory() ? "/" : testing::text_of(entry->content));
            for (const EntryRef& file : files.children(entry->inode)) {
                all[path + "/" + file->name] = testing::text_of(file->content);
            }
            return true;
        });
        return all;
    }
    [[nodiscard]] const TreeView& tree() const { return fs.state.tree(); }
    [[nodiscard]] std::uint64_t operations() const { return fs.state.position().index; }

  private:
    [[nodiscard]] Inode current(Inode file) const {
        return renumbered_.contains(file) ? renumbered_.at(file) : file;
    }
    void collect() {
        const DeferredFiles::Effects effects = files.take_effects();
        EXPECT_EQ(files.broken_invariant().value_or(""), "");
        for (const auto& file : effects.renumbered) {
            renumbered_[file.deferred] = file.stored;
        }
        sends_.insert(sends_.end(), effects.sends.begin(), effects.sends.end());
        for (const auto& reply : effects.replies) {
            EXPECT_FALSE(reply_.has_value());
            reply_ = reply;
        }
    }
    void deliver() {
        const DeferredFiles::Send send = sends_.front();
        sends_.pop_front();
        const Refusal refusal = refusals.empty() ? Refusal::kNone : refusals.front();
        if (!refusals.empty()) {
            refusals.pop_front();
        }
        const bool stand_in = older_member && std::holds_alternative<Put>(send.change);
        const Change change = stand_in ? kPutStandIn : send.change;
        files.on_result(send.file, refusal,
                        refusal == Refusal::kNone ? fs.apply(change).outcome : Outcome{});
        collect();
    }
    Errno call(const std::function<Verdict()>& ask, const std::function<Change()>& ordinary) {
        pass({});
        refused = Refusal::kNone;
        const Verdict verdict = ask();
        if (verdict != Verdict::kWaits) {
            return verdict == Verdict::kDone ? Errno::kOk : fs.apply(ordinary()).outcome.error;
        }
        for (collect(); !reply_ && !sends_.empty();) {
            deliver();
        }
        const DeferredFiles::Reply reply = std::exchange(reply_, std::nullopt).value();
        refused = reply.refusal;
        return reply.again ? call(ask, ordinary) : reply.error;
    }

    std::deque<DeferredFiles::Send> sends_;
    std::optional<DeferredFiles::Reply> reply_;
    std::map<Inode, Inode> renumbered_;
};

// ---- against the three changes ------------------------------------------------------------------

// A program's calls, drawn alike for both mounts.
struct Program {
    Program(std::uint64_t seed, bool defers) : draws(seed) {
        mount.defers = defers;
        for (const char* path : {"d", "nodes/a/lxc", "nodes/b/lxc", "priv/lock/held"}) {
            mount.fs.mkdirs(path);
        }
        mount.fs.put("nodes/b/lxc/100.conf", "guest");
        mount.fs.apply(SetLimits{{.file_bytes_max = 30, .name_bytes_max = 12}});
    }

    std::string pick(const std::vector<const char*>& all) { return all[draws.below(all.size())]; }
    std::string directory() {
        return pick({"", "", "d/", "d/", "e/", "nodes/a/lxc/", "priv/lock/held/"});
    }
    std::string temporary() { return pick({"f.tmp.7", "g.tmp.7", "f.tmp.8", "too_long.tmp.7"}); }
    std::string target() {
        return pick({"f", "f", "g", "d", "100.conf", "101.conf", ".vmlist", "much_too_long"});
    }

    Errno next_call() {
        const std::uint64_t slot = draws.below(2);
        const std::string path = paths.at(slot);
        const std::string beside = path.substr(0, path.rfind('/') + 1);
        const std::uint64_t what = draws.below(20);
        if (what < 5) {
            paths.at(slot) = directory();
            paths.at(slot) += temporary();
            return mount.create(paths.at(slot), open.at(slot));
        }
        if (what < 10) {
            const std::string text(1 + draws.below(20), static_cast<char>('a' + draws.below(26)));
            return mount.write(open.at(slot), text, draws.below(3) * 7);
        }
        if (what < 14) {
            const std::string to = beside + (what == 13 ? temporary() : target());
            return mount.rename(path, to, draws.below(8) == 0);
        }
        return what < 16 ? mount.unlink(path) : other_call(slot);
    }
    Errno other_call(std::uint64_t slot) {
        const std::string one = pick({"d", "e"});
        const std::string elsewhere = directory();
        switch (draws.below(7)) {
            case 0:
                return mount.truncate(open.at(slot), draws.below(40));
            case 1:
                return mount.rename(paths.at(slot), elsewhere + target());
            case 2:
                return mount.rmdir(one);
            case 3:
                return mount.fs.mkdir(one);
            case 4:
                return mount.rename(one, one == "d" ? "e" : "d");
            case 5:
                return mount.rename(elsewhere + target(), paths.at(slot));
            default:
                mount.older_member = draws.below(3) == 0;
                mount.pass(std::chrono::milliseconds{draws.below(1500)});
                return Errno::kOk;
        }
    }

    testing::Draws draws;
    TestMount mount;
    std::array<std::string, 2> paths{"f.tmp.7", "g.tmp.7"};
    std::array<Inode, 2> open{};
};

TEST(DeferredFiles, EachCallDoesWhatItDoesWithoutThem) {
    std::size_t deferred = 0;
    for (std::uint64_t seed = 1; seed <= 300; ++seed) {
        Program with(seed, true);
        Program without(seed, false);
        for (int call = 0; call < 100; ++call) {
            ASSERT_EQ(with.next_call(), without.next_call()) << seed << ", call " << call;
            ASSERT_EQ(with.mount.listing(), without.mount.listing()) << seed << ", call " << call;
            deferred += with.mount.files.empty() ? 0 : 1;
        }
        with.mount.pass(DeferredFiles::kStoreAfter);
        with.mount.settle();
        ASSERT_TRUE(with.mount.files.empty()) << seed;
        ASSERT_EQ(with.mount.listing(), without.mount.listing()) << seed;
    }
    EXPECT_GT(deferred, 5000U);
}

TEST(DeferredFiles, AReplaceIsOneOperationWithThreeVersions) {
    TestMount mount;
    const Inode file = mount.written("f.tmp.7", "text");
    EXPECT_EQ(mount.operations(), 0U);
    EXPECT_EQ(mount.files.deadline(), mount.now + DeferredFiles::kStoreAfter);
    EXPECT_EQ(mount.rename("f.tmp.7", "f"), Errno::kOk);
    EXPECT_EQ(mount.operations(), 1U);
    EXPECT_EQ(mount.tree().version(), 4U);
    EXPECT_EQ(mount.fs.inode("f"), file);
    EXPECT_EQ(mount.files.deadline(), std::nullopt);
}

// ---- bounds and limits --------------------------------------------------------------------------

TEST(DeferredFiles, AreBoundedInNumberAndSize) {
    TestMount mount;
    Inode file{};
    for (std::size_t i = 0; i < DeferredFiles::kFilesMax; ++i) {
        file = mount.written(std::to_string(i) + ".tmp.7", std::string(kOperationDataMax, 'x'));
    }
    EXPECT_EQ(mount.operations(), 0U);
    mount.written("more.tmp.7", "text");
    EXPECT_EQ(mount.fs.text("more.tmp.7"), "text");
    EXPECT_EQ(mount.write(file, "y", kOperationDataMax), Errno::kOk);
    EXPECT_EQ(mount.tree().find(file)->content.size(), kOperationDataMax + 1);
}

TEST(DeferredFiles, AFullTreeRefusesTheSameCall) {
    TestMount mount;
    mount.fs.apply(SetLimits{{.total_bytes_max = 6, .inodes_max = 2}});
    Inode file = mount.written("f.tmp.7", "four");
    EXPECT_EQ(mount.write(file, "more", 4), Errno::kNoSpace);
    EXPECT_EQ(mount.create("g.tmp.7", file), Errno::kNoSpace);
}

TEST(DeferredFiles, SpaceThatWasTakenMeanwhileFailsTheRename) {
    TestMount mount;
    mount.fs.apply(SetLimits{{.total_bytes_max = 6}});
    mount.written("f.tmp.7", "four");
    mount.fs.put("f", "old");
    EXPECT_EQ(mount.rename("f.tmp.7", "f"), Errno::kNoSpace);
    EXPECT_EQ(mount.unlink("f.tmp.7"), Errno::kOk);
    EXPECT_EQ(mount.listing(), (Listing{{"", "/"}, {"/f", "old"}}));
}

// ---- changes that fail --------------------------------------------------------------------------

TEST(DeferredFiles, ARenameNeverTakesAnotherNodesFile) {
    TestMount mount;
    mount.written("f.tmp.7", "mine");
    mount.fs.put("f.tmp.7", "theirs");
    mount.pass(seconds{1});
    mount.settle();
    EXPECT_EQ(mount.files.deadline(), std::nullopt);
    mount.pass(DeferredFiles::kDropAfter - seconds{2});
    EXPECT_EQ(mount.rename("f.tmp.7", "f"), Errno::kOk);
    EXPECT_EQ(mount.listing(), (Listing{{"", "/"}, {"/f", "mine"}, {"/f.tmp.7", "theirs"}}));
}

TEST(DeferredFiles, OneThatCannotBeStoredIsDroppedInTheEnd) {
    TestMount mount;
    mount.written("f.tmp.7", "text");
    mount.pass(DeferredFiles::kDropAfter - seconds{1}, false);
    EXPECT_FALSE(mount.files.empty());
    mount.pass(seconds{1}, false);
    EXPECT_TRUE(mount.files.empty());
    EXPECT_EQ(mount.operations(), 0U);
}

TEST(DeferredFiles, OneIsStoredWhenTheNodeIsWritableAgain) {
    TestMount mount;
    mount.written("f.tmp.7", "text");
    mount.refusals = {Refusal::kNotWritable};
    mount.rename("f.tmp.7", "f");
    EXPECT_EQ(mount.refused, Refusal::kNotWritable);
    mount.pass(seconds{30}, false);
    mount.settle();
    EXPECT_FALSE(mount.fs.has("f.tmp.7"));
    mount.pass(seconds{1});
    mount.settle();
    EXPECT_EQ(mount.fs.text("f.tmp.7"), "text");
}

TEST(DeferredFiles, AnUncertainPutIsNotSentAgain) {
    TestMount mount;
    const Inode file = mount.written("f.tmp.7", "text");
    mount.refusals = {Refusal::kUncertain};
    mount.rename("f.tmp.7", "f");
    EXPECT_EQ(mount.refused, Refusal::kUncertain);
    mount.pass(seconds{5});
    EXPECT_EQ(mount.rename("f.tmp.7", "f"), Errno::kStale);
    EXPECT_EQ(mount.write(file, "more"), Errno::kStale);
    mount.settle();
    EXPECT_EQ(mount.operations(), 0U);
    mount.fs.apply(Put{kRootInode, "f", file, true, bytes_of("text")});  // it arrives after all
    mount.pass({});
    EXPECT_EQ(mount.listing(), (Listing{{"", "/"}, {"/f", "text"}}));
}

TEST(DeferredFiles, AnUncertainFileIsNotListedButKeepsItsName) {
    TestMount mount;
    mount.written("f.tmp.7", "text");
    mount.refusals = {Refusal::kUncertain};
    mount.rename("f.tmp.7", "f");
    EXPECT_EQ(mount.listing(), (Listing{{"", "/"}}));
    mount.fs.put("f.tmp.7", "of another node");
    EXPECT_EQ(mount.rename("f.tmp.7", "f"), Errno::kStale);
}

TEST(DeferredFiles, ADirectoryWithOnlyAnUncertainFileCanBeRemoved) {
    TestMount mount;
    mount.fs.mkdir("d");
    mount.written("d/f.tmp.7", "text");
    mount.refusals = {Refusal::kUncertain};
    mount.rename("d/f.tmp.7", "d/f");
    EXPECT_EQ(mount.rmdir("d"), Errno::kOk);
    mount.pass(DeferredFiles::kDropAfter);
    EXPECT_TRUE(mount.files.empty());
}

TEST(DeferredFiles, AResultWithoutAChangeBreaksAnInvariant) {
    TestMount mount;
    mount.files.on_result(mount.written("f.tmp.7", "text"), Refusal::kNone, {});
    EXPECT_TRUE(mount.files.broken_invariant().value_or("").starts_with(
        "a deferred file got a result without a change (files=1 step=0 size=4 "));
}

TEST(DeferredFiles, AFileThatWasOnlyCreatedNeverReplacesAnother) {
    TestMount mount;
    mount.older_member = true;
    mount.fs.put("f", "old");
    mount.written("f.tmp.7", "text");
    mount.refusals = {Refusal::kNone, Refusal::kNone, Refusal::kDiskFull};
    mount.rename("f.tmp.7", "f");
    EXPECT_EQ(mount.refused, Refusal::kDiskFull);
    EXPECT_EQ(mount.fs.text("f"), "old");
    EXPECT_EQ(mount.fs.text("f.tmp.7"), "");
    mount.pass(2 * DeferredFiles::kDropAfter, false);
    EXPECT_EQ(mount.rename("f.tmp.7", "f"), Errno::kOk);
    EXPECT_EQ(mount.listing(), (Listing{{"", "/"}, {"/f", "text"}}));
}

TEST(DeferredFiles, AFileThatWasOnlyCreatedIsRemovedFromTheTree) {
    TestMount mount;
    mount.older_member = true;
    mount.written("f.tmp.7", "text");
    mount.refusals = {Refusal::kNone, Refusal::kNone, Refusal::kUncertain};
    mount.rename("f.tmp.7", "f");
    EXPECT_EQ(mount.unlink("f.tmp.7"), Errno::kOk);
    mount.pass({});
    EXPECT_EQ(mount.listing(), (Listing{{"", "/"}}));
}

}  // namespace cfs::deferred_files_test
