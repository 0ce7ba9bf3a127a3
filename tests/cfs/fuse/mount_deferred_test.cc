// Proxmox's temporary files on a real mount.
#include <algorithm>
#include <chrono>
#include <csignal>
#include <sys/wait.h>
#include <thread>
#include <unistd.h>

#include "cfs/core/deferred/deferred_files.h"
#include "tests/cfs/fuse/mounted.h"

namespace cfs::testing {
namespace {

class MountDeferred : public Mounted {
  protected:
    static constexpr int kAsProxmox = O_WRONLY | O_CREAT | O_EXCL;

    void SetUp() override {
        Mounted::SetUp();
        files.defers = true;
    }
    template <typename... Kinds>
    static std::vector<std::size_t> kinds() {
        return {Change{Kinds{}}.index()...};
    }
    static std::string temporary_of(const std::string& path) {
        return path + ".tmp." + std::to_string(::gettid());
    }
    [[nodiscard]] bool becomes_stored(const std::string& path) const {
        const auto end = std::chrono::steady_clock::now() + std::chrono::seconds{20};
        while (!files.has(path) && std::chrono::steady_clock::now() < end) {
            std::this_thread::sleep_for(std::chrono::milliseconds{5});
        }
        return files.has(path);
    }

    // A busy machine may take so long that a file is stored in between.
    [[nodiscard]] bool is_late() const {
        return std::chrono::steady_clock::now() - began >= DeferredFiles::kStoreAfter;
    }

    const std::string temporary = temporary_of("f");
    const std::chrono::steady_clock::time_point began = std::chrono::steady_clock::now();
};

TEST_F(MountDeferred, AReplaceIsOnePut) {
    remote_put("f", "old");
    const Open old(at("f"), O_RDWR);
    ASSERT_EQ(put(at(temporary), "new", kAsProxmox), 0);
    const struct stat before = stat_of(at(temporary));
    EXPECT_EQ(before.st_size, 3);
    EXPECT_EQ(before.st_mode, S_IFREG | 0640U);
    EXPECT_EQ(std::ranges::count(list(point), temporary), 1);
    ASSERT_EQ(rename(temporary, "f"), 0);
    EXPECT_TRUE(files.kinds() == kinds<Put>() || is_late());
    EXPECT_EQ(get(at("f")), "new");
    EXPECT_EQ(stat_of(at("f")).st_ino, before.st_ino);
    EXPECT_EQ(std::ranges::count(list(point), temporary), 0);
    EXPECT_EQ(old.pwrite("O", 0), 0);
    EXPECT_EQ(old.read_all(), "Old");
}

TEST_F(MountDeferred, OtherFilesAreStoredAtOnce) {
    EXPECT_EQ(put(at("f.tmp.0"), "", kAsProxmox), 0);
    EXPECT_EQ(put(at(temporary_of("a")), "", O_CREAT), 0);
    EXPECT_EQ(put(at(temporary_of("b")), "", kAsProxmox | O_SYNC), 0);
    files.defers = false;
    EXPECT_EQ(put(at(temporary), "", kAsProxmox), 0);
    EXPECT_EQ(files.kinds(), (kinds<Create, Create, Create, Create>()));
}

TEST_F(MountDeferred, AnyOtherUseStoresIt) {
    const std::vector<std::function<bool(const Open&, const std::string&)>> uses{
        [](const Open& file, const std::string&) { return ::fsync(file.fd()) == 0; },
        [](const Open& file, const std::string&) { return ::fchmod(file.fd(), 0600) == 0; },
        [this](const Open&, const std::string& path) { return get(at(path)) == "one"; },
        [this](const Open&, const std::string&) { return rmdir("d") == ENOTEMPTY; },
        [this](const Open&, const std::string& path) { return becomes_stored(path); }};
    ASSERT_EQ(mkdir("d"), 0);
    for (const bool older_member : {false, true}) {
        files.older_member = older_member;
        for (const auto& use : uses) {
            const std::string path = "d/" + temporary;
            const Open file(at(path), kAsProxmox);
            ASSERT_EQ(file.write("one"), 0);
            EXPECT_TRUE(use(file, path));
            EXPECT_TRUE(files.has(path));
            EXPECT_EQ(file.write(" two"), 0);
            EXPECT_EQ(files.content(path), "one two");
            EXPECT_EQ(file.stat().st_size, 7);
            ASSERT_EQ(unlink(path), 0);
            EXPECT_EQ(file.write(" three"), 0);
        }
    }
}

TEST_F(MountDeferred, ALargeFileArrivesWhole) {
    const std::string text(3 * kOperationDataMax, 'x');
    for (const bool older_member : {false, true}) {
        files.older_member = older_member;
        ASSERT_EQ(put(at(temporary), text, kAsProxmox), 0);
        ASSERT_EQ(rename(temporary, "f"), 0);
        EXPECT_TRUE(get(at("f")) == text);
    }
}

TEST_F(MountDeferred, AnUnlinkSendsNothing) {
    const Open file(at(temporary), kAsProxmox);
    ASSERT_EQ(file.write("one"), 0);
    ASSERT_EQ(unlink(temporary), 0);
    EXPECT_EQ(file.write(" two"), 0);
    EXPECT_EQ(file.stat().st_size, 7);
    EXPECT_EQ(unlink(temporary), ENOENT);
    EXPECT_TRUE(files.kinds().empty() || is_late());
}

TEST_F(MountDeferred, BesideAnOlderMemberItTakesThreeChanges) {
    files.older_member = true;
    ASSERT_EQ(put(at(temporary), "new", kAsProxmox), 0);
    ASSERT_EQ(rename(temporary, "f"), 0);
    EXPECT_EQ(files.kinds().size(), 4U);
    EXPECT_EQ(get(at("f")), "new");
    EXPECT_EQ(failures(), Failures{});
}

TEST_F(MountDeferred, ARefusedRenameKeepsTheOldContentAndIsLogged) {
    remote_put("f", "old");
    ASSERT_EQ(put(at(temporary), "new", kAsProxmox), 0);
    files.set_writable(false);
    EXPECT_EQ(rename(temporary, "f"), EACCES);
    EXPECT_EQ(failures(), (Failures{{"/f", EACCES}}));
    EXPECT_TRUE(unlink(temporary) == 0 || is_late());
    EXPECT_EQ(get(at("f")), "old");
}

TEST_F(MountDeferred, AKilledCallerEndsAtOnce) {
    files.hold();
    const pid_t child = ::fork();
    if (child == 0) {
        put(at(temporary_of("f")), "new", kAsProxmox);
        ::_exit(rename(temporary_of("f"), "f"));
    }
    files.await_waiting(1);
    ::kill(child, SIGKILL);
    int status = 0;
    EXPECT_EQ(::waitpid(child, &status, 0), child);
    const bool late = is_late();
    files.release();
    EXPECT_TRUE(late || (becomes_stored("f") && get(at("f")) == "new"));
}

}  // namespace
}  // namespace cfs::testing
