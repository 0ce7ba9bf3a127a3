// Another node renames an entry between two requests of the kernel, on a real mount.
#include <array>
#include <atomic>
#include <filesystem>
#include <sys/file.h>
#include <thread>
#include <unistd.h>

#include <climits>

#include "tests/cfs/fuse/mounted.h"

namespace cfs::testing {
namespace {

class MountRaces : public Mounted {
  protected:
    struct Race {
        bool directory = false;
        bool other_parent = false;
        bool cached_target = false;  // the kernel remembers an entry that had the new name
    };

    void make(const Race& race, Inode parent, std::string_view name) {
        const Change change =
            race.directory ? Change(MakeDirectory{parent, name}) : Create{parent, name, true};
        ASSERT_EQ(files.remote(change).error, Errno::kOk);
    }

    // Both nodes make the same rename, the other one after so many answers to this one's kernel.
    // False if this one needed fewer.
    bool has_one_winner(const Race& race, std::size_t answers) {
        const std::string from = "from" + std::to_string(++rounds_);
        const std::string to = race.other_parent ? "to" + std::to_string(rounds_) : from;
        mkdirs(from);
        mkdirs(to);
        make(race, files.inode(from), "a");
        if (race.cached_target) {
            make(race, files.inode(to), "b");
            EXPECT_EQ(::access(at(to + "/b").c_str(), F_OK), 0);
            files.remote(Move{files.inode(to), "b", files.inode(to), "former"});
        }
        const Move move{files.inode(from), "a", files.inode(to), "b"};
        std::atomic<bool> other_won{false};
        files.before_answer(answers, [&] { other_won = files.remote(move).error == Errno::kOk; });
        const int error = rename(from + "/a", to + "/b");
        const bool raced = !files.before_answer(0, nullptr);
        EXPECT_EQ(error, other_won ? ENOENT : 0) << "after " << answers << " answers";
        EXPECT_TRUE(files.has(to + "/b"));
        return raced;
    }

    void rename_elsewhere_after_a_lookup() {
        ASSERT_EQ(::access(at("a").c_str(), F_OK), 0);
        ASSERT_EQ(files.remote(Move{kRootInode, "a", kRootInode, "b"}).error, Errno::kOk);
    }

    // Of a process that has entered `path`, after another has used it too.
    [[nodiscard]] bool knows_its_directory(const std::string& path) const {
        const Open directory(at(path), O_PATH);
        std::thread([&] { EXPECT_EQ(::access(at(path).c_str(), F_OK), 0); }).join();
        return as_user(0, 0, [&] {
                   std::array<char, PATH_MAX> text{};
                   const bool known = ::fchdir(directory.fd()) == 0 &&
                                      ::getcwd(text.data(), text.size()) != nullptr;
                   return known && text.data() == at(path) ? 0 : 1;
               }) == 0;
    }

  private:
    int rounds_ = 0;
};

TEST_F(MountRaces, OneOfTwoEqualRenamesSucceeds) {
    for (unsigned kind = 0; kind < 8; ++kind) {
        const bool directory = (kind & 1U) != 0;
        const bool other_parent = (kind & 2U) != 0;
        const bool cached_target = (kind & 4U) != 0;
        SCOPED_TRACE(::testing::Message() << directory << other_parent << cached_target);
        std::size_t answers = 0;
        while (has_one_winner({directory, other_parent, cached_target}, answers)) {
            ++answers;
        }
        EXPECT_GE(answers, 3U);  // both directories, and the source
    }
}

TEST_F(MountRaces, ARenamedFileKeepsItsNumberAndItsLock) {
    remote_put("a", "text");
    const Open holder(at("a"), O_RDONLY);
    ASSERT_EQ(::flock(holder.fd(), LOCK_EX), 0);
    rename_elsewhere_after_a_lookup();
    const Open second(at("b"), O_RDWR);
    ASSERT_EQ(second.error(), 0);
    EXPECT_EQ(errno_of_call([&] { return ::flock(second.fd(), LOCK_EX | LOCK_NB); }), EWOULDBLOCK);
    EXPECT_EQ(second.stat().st_ino, holder.stat().st_ino);
    EXPECT_EQ(second.read_all(), "text");
}

TEST_F(MountRaces, EveryCallFindsARenamedFile) {
    const std::vector<std::function<bool()>> calls{
        [&] { return stat_of(at("b")).st_ino == raw(files.inode("b")); },
        [&] { return put(at("b"), "new") == 0 && files.content("b") == "new"; },
        [&] { return put(at("b"), "", O_CREAT | O_EXCL) == EEXIST; },
        [&] { return truncate("b", 1) == 0 && files.content("b") == "t"; },
        [&] { return rename("b", "c") == 0 && get(at("c")) == "text"; },
        [&] { return unlink("b") == 0 && !files.has("b"); },
        [&] {
            const Open path(at("b"), O_PATH);
            return get("/proc/self/fd/" + std::to_string(path.fd())) == "text";
        }};
    for (std::size_t i = 0; i < calls.size(); ++i) {
        remote_put("a", "text");
        rename_elsewhere_after_a_lookup();
        EXPECT_TRUE(calls[i]()) << i;
    }
}

TEST_F(MountRaces, ARenamedDirectoryCanBeTheWorkingDirectory) {
    ASSERT_EQ(mkdir("a"), 0);
    rename_elsewhere_after_a_lookup();
    EXPECT_TRUE(knows_its_directory("b"));
}

TEST_F(MountRaces, AWorkingDirectoryFollowsARenameOfThisNode) {
    ASSERT_EQ(mkdir("a"), 0);
    const Open directory(at("a"), O_PATH);
    std::thread([&] { EXPECT_EQ(rename("a", "b"), 0); }).join();
    ASSERT_EQ(::access(at("b").c_str(), F_OK), 0);
    EXPECT_EQ(std::filesystem::read_symlink("/proc/self/fd/" + std::to_string(directory.fd())),
              at("b"));
}

}  // namespace
}  // namespace cfs::testing
