// What pvecm restore would change.
#include "pvecm/backup/restore_plan.h"

#include <gtest/gtest.h>

#include "tests/cfs/replica.h"

namespace pvecm::restore_plan_test {
namespace {

using Steps = std::vector<std::string>;

Steps steps(const RestoreScope& scope) {
    cfs::testing::Replica backup;
    cfs::testing::Replica now;
    for (cfs::testing::Replica* each : {&backup, &now}) {
        each->put("same", "same");
        each->put("edited", each == &now ? "new" : "old");
        each->put("hidden", "");
        each->mkdirs("ha");
        each->put("ha/manager_status", each == &now ? "new" : "old");
        each->mkdirs(each == &now ? "priv/lock/held" : "priv/lock/released");
    }
    backup.apply(cfs::SetOwnerOnly{backup.inode("hidden"), true});
    backup.mkdirs("gone/deep");
    backup.put("gone/deep/file", "x");
    backup.put("gone/other", "x");
    backup.put("retyped", "x");
    now.mkdirs("retyped/inner");
    now.put("new", "x");
    Steps found;
    for (const SavedFile& step : plan_restore(backup.state.tree(), now.state.tree(), scope)) {
        found.push_back(std::string(step.current) + ' ' + step.file.path);
    }
    return found;
}

TEST(RestorePlan, CoversEveryDifferenceButLocks) {
    EXPECT_EQ(steps({}), (Steps{"differs /edited", "missing /gone", "missing /gone/deep",
                                "missing /gone/deep/file", "missing /gone/other", "differs /hidden",
                                "present /new", "present /retyped", "present /retyped/inner",
                                "missing /retyped"}));
}

TEST(RestorePlan, APathBringsOnlyItsDirectories) {
    EXPECT_EQ(steps({{"/gone/deep", "/same"}}),
              (Steps{"missing /gone", "missing /gone/deep", "missing /gone/deep/file"}));
}

TEST(RestorePlan, HaStatusIsReplacedOnlyIfItIsNamed) {
    EXPECT_EQ(steps({{"/ha"}}), Steps{});
    EXPECT_EQ(steps({{"/ha/manager_status"}}), Steps{"differs /ha/manager_status"});
}

TEST(RestorePlan, WhatIsClosedStaysClosed) {
    cfs::testing::Replica backup;
    cfs::testing::Replica now;
    for (cfs::testing::Replica* each : {&backup, &now}) {
        each->mkdirs("directory");
        each->mkdirs("nodes/a/lxc");
        each->mkdirs("nodes/b/lxc");
        each->put("same", "same");
        each->put("edited", each == &now ? "new" : "old");
    }
    backup.put("nodes/a/lxc/100.conf", "x");
    now.put("nodes/b/lxc/100.conf", "x");
    backup.put("retyped", "x");
    now.mkdirs("retyped");
    backup.put("open", "x");
    for (const char* path : {"directory", "same", "edited", "nodes/b/lxc/100.conf", "retyped"}) {
        now.apply(cfs::SetOwnerOnly{now.inode(path), true});
    }
    Steps written;
    for (const SavedFile& step : plan_restore(backup.state.tree(), now.state.tree(), {})) {
        if (step.current != SavedFile::kPresent) {
            written.push_back((step.owner_only ? "closed " : "open ") + step.file.path);
        }
    }
    EXPECT_EQ(written, (Steps{"closed /edited", "closed /nodes/a/lxc/100.conf", "open /open",
                              "closed /retyped"}));
}

TEST(RestorePlan, KeepNewRemovesNothing) {
    EXPECT_EQ(steps({{"/edited", "/new", "/retyped"}, true}),
              (Steps{"differs /edited", "missing /retyped"}));
}

}  // namespace
}  // namespace pvecm::restore_plan_test
