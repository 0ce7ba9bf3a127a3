// It has a program of its own, since it changes SQLite for the whole process.
#include "cfs/store/sqlite_quota.h"

#include <gtest/gtest.h>
#include <sqlite3.h>

namespace cfs::sqlite {
namespace {

TEST(SqliteQuota, SqliteMayLackTheHookForSystemCalls) {
    sqlite3_vfs* const files = sqlite3_vfs_find("unix");
    const sqlite3_syscall_ptr before = files->xGetSystemCall(files, "write");
    files->xSetSystemCall = nullptr;
    treat_quota_as_full_disk();
    EXPECT_EQ(files->xGetSystemCall(files, "write"), before);
}

}  // namespace
}  // namespace cfs::sqlite
