// Mount: the filesystem at its mount point, from start() to stop().
//
// Two threads of its own: one takes the kernel's requests and never waits, the other tells the
// kernel what has changed. The daemon tells it what was published and when its status changed, each
// before it completes the wishes that did so.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <sys/types.h>
#include <thread>
#include <vector>

#include "cfs/fuse/files.h"
#include "cfs/fuse/mount_point.h"
#include "cfs/fuse/views.h"
#include "totem/core/result.h"

struct fuse_session;

namespace cfs {

class Notifier;
struct Server;

struct MountOptions {
    std::string path{};         // absolute
    gid_t group = 0;            // of everything that is shown
    std::uint64_t started = 0;  // when the daemon was, s, wall clock
    uid_t user = 0;             // the owner of everything; only root's mount admits other users
    MountPointRules rules{};
    // A write failed, or the cluster refused another change or left its result open. `path` is
    // from the root of the mount, and `why` may be empty. Called in any thread.
    std::function<void(const std::string& path, int error, const std::string& why)> on_failed{};
    // Somebody unmounted it while it was running. Called in the mount's thread.
    std::function<void()> on_ended{};
};

class Mount {
  public:
    // `files` outlives the mount.
    Mount(Files& files, MountOptions options);
    ~Mount();
    Mount(const Mount&) = delete;
    Mount& operator=(const Mount&) = delete;
    Mount(Mount&&) = delete;
    Mount& operator=(Mount&&) = delete;

    // Only mounts, so that callers wait until start(). Says what is wrong in one line.
    [[nodiscard]] totem::Result<void> open_session();
    // Mounts unless that is done, and begins to serve. Says what is wrong in one line.
    // It throws if it gets no thread, and another call then does what is left.
    [[nodiscard]] totem::Result<void> start();
    // Unmounts, whoever still uses it, and answers every request that waits (ETIMEDOUT: nobody
    // knows whether it happened). Waits for nobody outside.
    void stop();

    // In the daemon's one thread, in order. `view` is what Files::snapshot() gives from now on, and
    // `changed` what differs from the one before. `diverged`: the one before is no earlier state of
    // this history, so the files that only it had are stale, also for those who have them open.
    void published(std::shared_ptr<const TreeView> view, const std::vector<Changed>& changed,
                   bool diverged);
    void status_changed();

    // What a virtual file shows now. Any thread.
    [[nodiscard]] std::string text(ViewKind kind);

    // Called several times a second, in the thread that calls start() and stop().
    void watch();
    // The kernel has had a request waiting for many such calls, and none was taken. Any thread.
    [[nodiscard]] bool hangs() const;
    // Of the deferred files. Any thread.
    [[nodiscard]] std::optional<std::string_view> broken_invariant() const;

  private:
    void run();

    MountOptions options_;
    std::unique_ptr<Notifier> notifier_;
    std::shared_ptr<Server> server_;
    fuse_session* session_ = nullptr;
    int wake_ = -1;  // eventfd: the loop is to end
    std::atomic<bool> stopping_{false};
    // How often watch() has found a request waiting since the loop last took one.
    std::atomic<unsigned> unserved_{0};
    std::thread loop_;
};

}  // namespace cfs
