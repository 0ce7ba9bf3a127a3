// Replacing a file that chmod has closed to the group, on a real mount.
#include <algorithm>
#include <thread>
#include <unistd.h>

#include "tests/cfs/fuse/mounted.h"

namespace cfs::testing {
namespace {

class MountClosed : public Mounted {
  protected:
    void SetUp() override {
        Mounted::SetUp();
        files.defers = true;
        make_closed("f");
    }
    void make_closed(const std::string& path) {
        remote_put(path, "old");
        ASSERT_EQ(files.remote(SetOwnerOnly{files.inode(path), true}).error, Errno::kOk);
    }
    void set_mode(const std::string& path, mode_t mode) const {
        ASSERT_EQ(::chmod(at(path).c_str(), mode), 0);
    }
    [[nodiscard]] bool is_closed(const std::string& path) const {
        return as_user(kGroup, kGroup, [&] { return Open(at(path), O_RDONLY).error(); }) == EACCES;
    }
    // Returns its name.
    [[nodiscard]] std::string write_as_proxmox(const std::string& path) const {
        std::string temporary = path + ".tmp." + std::to_string(::gettid());
        EXPECT_EQ(put(at(temporary), "new", O_WRONLY | O_CREAT | O_EXCL), 0);
        return temporary;
    }
};

TEST_F(MountClosed, ARenameKeepsItClosed) {
    const Open old(at("f"), O_RDWR);
    ASSERT_EQ(put(at("new"), "new"), 0);
    ASSERT_EQ(rename("new", "f"), 0);
    EXPECT_TRUE(is_closed("f"));
    EXPECT_EQ(get(at("f")), "new");
    EXPECT_EQ(old.pwrite("O", 0), 0);
}

TEST_F(MountClosed, ProxmoxsTemporaryFileIsClosedToo) {
    const std::string temporary = write_as_proxmox("f");
    EXPECT_TRUE(is_closed(temporary));
    ASSERT_EQ(rename(temporary, "f"), 0);
    EXPECT_TRUE(is_closed("f"));
    EXPECT_EQ(get(at("f")), "new");
}

TEST_F(MountClosed, ADeferredFileKeepsItClosed) {
    for (const bool older_member : {false, true}) {
        files.older_member = older_member;
        ASSERT_EQ(rename(write_as_proxmox("other"), "f"), 0);
        EXPECT_TRUE(is_closed("f"));
        EXPECT_EQ(get(at("f")), "new");
    }
}

// As tar and `cp --remove-destination` do, and then `cp -b` and `mv -b`.
TEST_F(MountClosed, AThreadThatFreesTheNameFirstKeepsItClosed) {
    ASSERT_EQ(unlink("f"), 0);
    ASSERT_EQ(put(at("f"), "new", O_CREAT | O_EXCL), 0);
    EXPECT_TRUE(is_closed("f"));
    ASSERT_EQ(rename("f", "f~"), 0);
    ASSERT_EQ(put(at("f"), "newer"), 0);
    EXPECT_TRUE(is_closed("f"));
    ASSERT_EQ(put(at("new"), "newest"), 0);
    ASSERT_EQ(rename("f", "f~"), 0);
    ASSERT_EQ(rename("new", "f"), 0);
    EXPECT_TRUE(is_closed("f"));
    EXPECT_EQ(get(at("f")), "newest");
}

TEST_F(MountClosed, ANewFileOfThatNameIsOpen) {
    std::thread([&] { EXPECT_EQ(unlink("f"), 0); }).join();
    ASSERT_EQ(put(at("f"), "new"), 0);
    EXPECT_FALSE(is_closed("f"));
    set_mode("f", 0600);
    ASSERT_EQ(unlink("f"), 0);
    ASSERT_EQ(put(at("f"), "closed"), 0);
    set_mode("f", 0640);
    ASSERT_EQ(unlink("f"), 0);
    ASSERT_EQ(put(at("f"), "new"), 0);
    EXPECT_FALSE(is_closed("f"));
}

TEST_F(MountClosed, TheNameOfATemporaryFileDoesNotStayClosed) {
    ASSERT_EQ(put(at("draft"), "secret"), 0);
    set_mode("draft", 0600);
    ASSERT_EQ(rename("draft", "f"), 0);
    ASSERT_EQ(put(at("draft"), "public"), 0);
    EXPECT_FALSE(is_closed("draft"));
    ASSERT_EQ(unlink(write_as_proxmox("f")), 0);
    set_mode("f", 0644);
    ASSERT_EQ(rename(write_as_proxmox("f"), "f"), 0);
    EXPECT_FALSE(is_closed("f"));
}

TEST_F(MountClosed, OnlyALaterChmodOpensIt) {
    ASSERT_EQ(put(at("early"), "new"), 0);
    set_mode("early", 0644);
    make_closed("g");
    ASSERT_EQ(rename("early", "g"), 0);
    EXPECT_TRUE(is_closed("g"));
    ASSERT_EQ(put(at("late"), "new"), 0);
    set_mode("late", 0644);
    ASSERT_EQ(rename("late", "g"), 0);
    EXPECT_FALSE(is_closed("g"));
    const std::string temporary = write_as_proxmox("f");
    set_mode(temporary, 0644);
    ASSERT_EQ(rename(temporary, "f"), 0);
    EXPECT_FALSE(is_closed("f"));
}

TEST_F(MountClosed, ADirectoryStaysClosed) {
    mkdirs("closed");
    mkdirs("new/below");
    set_mode("closed", 0700);
    ASSERT_EQ(rename("new", "closed"), 0);
    EXPECT_TRUE(is_closed("closed/below"));
    mkdirs("refused");
    EXPECT_EQ(rename("refused", "closed"), ENOTEMPTY);
    EXPECT_FALSE(is_closed("refused"));
}

// HA's status is among them, which must not need further operations.
TEST_F(MountClosed, AFileThatStaysReadableIsStillReplacedByOnePut) {
    files.rules = AccessRules::kProxmox;
    mkdirs("ha");
    make_closed("ha/manager_status");
    ASSERT_EQ(rename(write_as_proxmox("ha/manager_status"), "ha/manager_status"), 0);
    EXPECT_EQ(std::ranges::count(files.kinds(), Change{SetOwnerOnly{}}.index()), 0);
    EXPECT_FALSE(is_closed("ha/manager_status"));
}

}  // namespace
}  // namespace cfs::testing
