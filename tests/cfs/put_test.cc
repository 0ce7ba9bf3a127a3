// Put: its rules, compared with the changes that it stands for, and what its record says.
#include <string>

#include <gtest/gtest.h>

#include "cfs/core/replica/promise_record.h"
#include "cfs/core/replica/replica_changes.h"
#include "tests/cfs/replica.h"

namespace cfs::put_test {

using testing::bytes_of;
using testing::Replica;

// The file gets the inode that a Create would get in its place.
Errno put(Replica& fs, const std::string& path, const std::string& text, bool replaces) {
    const auto [parent, name] = fs.place(path);
    const OperationId id = fs.next_id();
    const auto data = bytes_of(text);
    const Put change{parent, name, inode_for(id), replaces, data};
    return fs.state.apply(1, {id, fs.time, change}).outcome.error;
}

Errno separately(Replica& fs, const std::string& path, const std::string& text, bool replaces) {
    const std::string first = replaces ? path.substr(0, path.rfind('/') + 1) + "t" : path;
    Errno error = fs.create(first);
    if (error == Errno::kOk && !text.empty()) {
        error = fs.write(first, text);
    }
    return error == Errno::kOk && replaces ? fs.rename(first, path) : error;
}

void prepare(Replica& fs, const Limits& limits) {
    for (const char* path : {"d/e", "priv/lock/held", "nodes/a/lxc", "nodes/b/lxc"}) {
        fs.mkdirs(path);
    }
    for (const char* path : {"f", "d/f", "nodes/a/lxc/100.conf"}) {
        fs.put(path, "old");
    }
    fs.set_owner_only("f", true);
    fs.apply(SetLimits{limits});
    fs.node = NodeId{2};
    fs.time += 5;
}

std::uint64_t changes_counted(const Replica& fs) {
    PromiseRecord record;
    record.terms.name = EpochName{1};
    record.complete(0, fs.state.history());
    return record.lineage.changes.count;
}

void expect_equal(const Limits& limits, const std::string& path, const std::string& text,
                  bool replaces) {
    SCOPED_TRACE(path + (replaces ? " is replaced by " : " is made with ") + text);
    Replica one;
    Replica three;
    prepare(one, limits);
    prepare(three, limits);
    const Summary before = one.state.tree().summary();
    const Errno error = separately(three, path, text, replaces);
    EXPECT_EQ(put(one, path, text, replaces), error);
    EXPECT_NE(error, kPutNotApplied);
    // The digest covers each entry's version, writer, time and content.
    EXPECT_EQ(one.state.tree().summary(),
              error == Errno::kOk ? three.state.tree().summary() : before);
    if (error == Errno::kOk) {
        EXPECT_GT(changes_counted(one), 0U);
        EXPECT_EQ(changes_counted(one), changes_counted(three));
    }
}

void expect_equal_with_any_text(const Limits& limits, const std::string& path) {
    for (const char* text : {"", "new", "longer"}) {
        expect_equal(limits, path, text, true);
        expect_equal(limits, path, text, false);
    }
}

TEST(Put, DoesAllThatItsChangesDoOrNothing) {
    for (const Limits& limits :
         {Limits{}, Limits{.file_bytes_max = 4}, Limits{.total_bytes_max = 12},
          Limits{.inodes_max = 14}, Limits{.inodes_max = 15}, Limits{.name_bytes_max = 3}}) {
        for (const char* path :
             {"f", "new", "d", "d/e", "d/f", "d/longer", "d/..", "d/", "f/x", "gone/x", ".vmlist",
              "priv/lock/x", "priv/lock/held/x", "nodes/a/lxc/100.conf", "nodes/b/lxc/100.conf",
              "nodes/b/lxc/101.conf"}) {
            expect_equal_with_any_text(limits, path);
        }
    }
}

TEST(Put, RefusesAnInodeInUse) {
    Replica fs;
    fs.put("f", "old");
    EXPECT_EQ(fs.apply(Put{kRootInode, "g", fs.inode("f"), true}).outcome.error, Errno::kStale);
    EXPECT_EQ(fs.list(""), std::vector<std::string>{"f"});
}

TEST(Put, IsRecordedAsARenameOfItsTarget) {
    Replica fs;
    fs.mkdirs("ha");
    ASSERT_EQ(put(fs, "ha/resources.cfg", "text", true), Errno::kOk);
    const Record record = fs.state.history().records().back();
    EXPECT_EQ(record.kind, Change{Rename{}}.index() + 1);
    EXPECT_TRUE(is_change(record));
    ASSERT_EQ(put(fs, "ha/manager_status", "text", true), Errno::kOk);
    EXPECT_TRUE(is_write(fs.state.history().records().back()));
    EXPECT_FALSE(is_change(fs.state.history().records().back()));
}

TEST(Put, ItsStandInTellsWhetherItWasApplied) {
    Replica fs;
    const OperationId id = fs.next_id();
    const Put change{kRootInode, "f", inode_for(id), true};
    const Outcome first = fs.state.apply(1, {id, 1, change}).outcome;
    EXPECT_EQ(fs.state.apply(2, {id, 1, kPutStandIn}).outcome, first);

    const OperationId other = fs.next_id();
    const Put late{kRootInode, "g", inode_for(other), true};
    EXPECT_EQ(fs.state.apply(2, {other, 1, kPutStandIn}).outcome.error, kPutNotApplied);
    EXPECT_EQ(fs.state.apply(3, {other, 1, late}).outcome.error, kPutNotApplied);
    EXPECT_EQ(fs.state.tree().version(), first.version);
}

// A corosync.conf that is renamed into place is complete, and is installed at once.
TEST(Put, CountsAsARenameIfItReplaces) {
    for (const bool replaces : {false, true}) {
        Replica fs;
        const OperationId id = fs.next_id();
        const Operation operation{id, 1, Put{kRootInode, "f", inode_for(id), replaces}};
        ChangeWatch watch(fs.state.tree(), operation);
        const Outcome outcome = fs.state.apply(1, operation).outcome;
        std::vector<Changed> changed;
        watch.finish(fs.state.tree(), outcome.inode, changed);
        ASSERT_EQ(changed.size(), 1U);
        EXPECT_EQ(is_renamed(changed[0]), replaces);
    }
}

}  // namespace cfs::put_test
