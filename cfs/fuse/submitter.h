// Submits changes for requests of the kernel, and answers those requests whose change failed.
//
// A request waits here without blocking the mount's loop. Its callbacks run in whichever thread
// learns the result, also when its caller was killed meanwhile.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <utility>

#include "cfs/fuse/files.h"
#include "cfs/fuse/inode_table.h"
#include "cfs/fuse/pending.h"

namespace cfs {

// s.
[[nodiscard]] std::uint64_t wall_clock() noexcept;

class Submitter {
  public:
    using FailureLog =
        std::function<void(const std::string& path, int error, const std::string& why)>;
    struct Then {
        // Answers the request through pending(). `inode` is what the change made or changed.
        std::function<void(Ticket ticket, Inode inode)> succeeded;
        std::function<void()> failed{};  // before the error is answered
        std::uint64_t save = 0;          // as in Submit
    };

    Submitter(Files& files, const InodeTable& inodes, FailureLog log)
        : files_(files), inodes_(inodes), log_(std::move(log)) {}

    // `owner` holds everything that callbacks use. Once it is gone, results are ignored.
    void set_owner(std::weak_ptr<void> owner) { owner_ = std::move(owner); }

    // The request's caller, as the author of `change`. None if such a change has no history.
    [[nodiscard]] AuthorId identify(fuse_req_t request, const Change& change) const;

    // Names and data in `change` are copied. Its author is `opener`, or else the request's caller.
    void submit(fuse_req_t request, Change change, Then then, AuthorId opener = AuthorId::kNone);
    // A further change for a request that waits already.
    void submit(Ticket ticket, Change change, Then then);
    // A change whose request, if any, `ended` answers. Names and data are copied, and a failure is
    // logged.
    void send(const Wish& wish, Files::Completion ended);
    // Answers a close or fsync of `inode` once the save is safe. See AwaitSave.
    void await_save(fuse_req_t request, Inode inode, std::uint64_t save);
    // Fails a request for a change of `inode` that cannot be submitted, and logs that.
    void refuse(fuse_req_t request, Inode inode, int error);
    void refuse(fuse_req_t request, const Change& change, int error, const std::string& why = {});

    // As Pending::let_killed_go(). What those callers have asked for is not sent any more.
    [[nodiscard]] int let_killed_go();

    [[nodiscard]] Pending& pending() { return pending_; }

  private:
    void fail(Ticket ticket, const Change& change, const Done& done);
    void log(const std::string& path, int error, const std::string& why = {});

    Files& files_;
    const InodeTable& inodes_;
    const FailureLog log_;
    std::weak_ptr<void> owner_;
    Pending pending_;

    std::mutex mutex_;
    std::pair<std::string, int> last_logged_;
    std::chrono::steady_clock::time_point logged_at_{};
};

}  // namespace cfs
