// Processes that are killed while the cluster does not answer them (cfs.md 11, row 8), and what
// becomes of what they asked for.
#include <chrono>
#include <csignal>
#include <functional>
#include <sys/wait.h>
#include <thread>
#include <unistd.h>
#include <utility>

#include "tests/cfs/fuse/mounted.h"

namespace cfs::testing {
namespace {

using std::chrono::milliseconds;

// Longer than it takes to look at who waits.
constexpr milliseconds kWhile{150};

bool soon(const std::function<bool()>& seen) {
    for (int i = 0; i < 5000 && !seen(); ++i) {
        std::this_thread::sleep_for(milliseconds(1));
    }
    return seen();
}

// A process that begins with `body` and ends with what that returns.
class Child {
  public:
    explicit Child(const std::function<int()>& body) : pid_(::fork()) {
        if (pid_ == 0) {
            ::_exit(body());
        }
    }
    ~Child() { EXPECT_TRUE(pid_ == 0 || ends()) << "it hangs"; }
    Child(const Child&) = delete;
    Child& operator=(const Child&) = delete;
    Child(Child&&) = delete;
    Child& operator=(Child&&) = delete;

    void signal(int number) const { ::kill(pid_, number); }
    bool runs() {
        if (pid_ != 0 && ::waitpid(pid_, &status_, WNOHANG) == pid_) {
            pid_ = 0;
        }
        return pid_ != 0;
    }
    bool ends() {
        return soon([this] { return !runs(); });
    }
    bool is_gone_after(int number) {
        signal(number);
        return ends() && WIFSIGNALED(status_) && WTERMSIG(status_) == number;
    }
    // What it returned.
    int result() { return ends() && WIFEXITED(status_) ? WEXITSTATUS(status_) : -1; }

  private:
    pid_t pid_;
    int status_ = 0;
};

class MountKilled : public Mounted {};

TEST_F(MountKilled, WhoeverWaitsGoesAndWhatWasAskedForHappens) {
    for (const char* name : {"f", "g", "h", "i"}) {
        put(at(name), "text");
    }
    mkdirs("sub/old");
    files.hold();
    const std::vector<std::function<int()>> changes{
        [&] { return mkdir("sub/new"); },          [&] { return rmdir("sub/old"); },
        [&] { return put(at("f"), "", O_TRUNC); }, [&] { return truncate("g", 2); },
        [&] { return set_mtime("h", 7); },         [&] { return put(at("i"), "TE", 0); },
    };
    std::size_t waiting = 0;
    for (const auto& change : changes) {
        Child child(change);
        files.await_waiting(++waiting);
        EXPECT_TRUE(child.is_gone_after(waiting % 2 == 0 ? SIGKILL : SIGTERM)) << waiting;
    }
    EXPECT_EQ(get(at("i")), "text");
    files.release();
    EXPECT_TRUE(soon([&] { return files.content("i") == "TExt"; }));
    EXPECT_TRUE(files.has("sub/new"));
    EXPECT_FALSE(files.has("sub/old"));
    EXPECT_EQ(get(at("f")), "");
    EXPECT_EQ(get(at("g")), "te");
    EXPECT_EQ(stat_of(at("h")).st_mtim.tv_sec, 7);
}

// The kernel tells of every signal, and once only. Programs that go on after one rely on disks not
// to fail for it.
TEST_F(MountKilled, WhoGoesOnAfterASignalHearsWhatHappened) {
    mkdirs("sub");
    files.hold();
    const auto body = [&] {
        ::signal(SIGUSR1, [](int) {});
        return mkdir("sub/d");
    };
    Child child(body);
    files.await_waiting(1);
    for (int i = 0; i < 3; ++i) {
        child.signal(SIGUSR1);
        std::this_thread::sleep_for(kWhile);
    }
    EXPECT_TRUE(child.runs());
    files.release();
    EXPECT_EQ(child.result(), 0);
    EXPECT_EQ(rmdir("sub/d"), 0);
    files.hold();
    Child killed(body);
    files.await_waiting(1);
    killed.signal(SIGUSR1);
    std::this_thread::sleep_for(kWhile);
    EXPECT_TRUE(killed.is_gone_after(SIGKILL));
    files.release();
}

TEST_F(MountKilled, AWriteThatFailsAfterItsCallerWasKilledIsLogged) {
    put(at("f"), "old");
    files.hold();
    Child child([&] { return put(at("f"), "n", 0); });
    files.await_waiting(1);
    EXPECT_TRUE(child.is_gone_after(SIGKILL));
    files.refuse(Refusal::kNotWritable);
    files.release();
    EXPECT_TRUE(soon([&] { return failures() == Failures{{"/f", EACCES}}; }));
    EXPECT_EQ(get(at("f")), "old");
}

}  // namespace
}  // namespace cfs::testing
