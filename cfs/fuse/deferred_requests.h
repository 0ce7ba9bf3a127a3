// The requests that may concern a deferred file. DeferredFiles decides about each; those that
// concern none go on to the ordinary handlers.
//
// Requests come in the mount's loop, and results in any thread. A request that has waited for a
// file to be stored is handled once more, in the loop.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <mutex>
#include <vector>

#include "cfs/core/deferred/deferred_files.h"
#include "cfs/fuse/attribute_requests.h"
#include "cfs/fuse/file_requests.h"
#include "cfs/fuse/name_requests.h"
#include "cfs/fuse/request_context.h"

namespace cfs {

class DeferredRequests {
  public:
    struct Ordinary {
        NameRequests& names;
        FileRequests& files;
        AttributeRequests& attributes;
    };

    DeferredRequests(RequestContext context, Ordinary ordinary);
    ~DeferredRequests();
    DeferredRequests(const DeferredRequests&) = delete;
    DeferredRequests& operator=(const DeferredRequests&) = delete;
    DeferredRequests(DeferredRequests&&) = delete;
    DeferredRequests& operator=(DeferredRequests&&) = delete;

    void lookup(fuse_req_t request, Place place);
    void unlink(fuse_req_t request, Place place);
    void remove_directory(fuse_req_t request, Place place);
    void rename(fuse_req_t request, Place from, Place to, unsigned flags);
    void create(fuse_req_t request, Place place, const fuse_file_info& info);
    void open(fuse_req_t request, Inode inode, const fuse_file_info& info);
    void write(fuse_req_t request, Inode inode, Range range, const fuse_file_info& info);
    void sync(fuse_req_t request, Inode inode, const fuse_file_info& info);
    void get_attributes(fuse_req_t request, Inode inode);
    void set_attributes(fuse_req_t request, Inode inode, const WantedAttributes& wanted);
    [[nodiscard]] std::vector<EntryRef> children(Inode directory) const;
    [[nodiscard]] std::optional<std::string_view> broken_invariant() const {
        const std::scoped_lock lock(mutex_);
        return files_.broken_invariant();
    }

    // The loop calls run() before each request, when wake_fd() is readable, and after timeout_ms().
    void run();
    [[nodiscard]] int wake_fd() const { return wake_; }
    [[nodiscard]] int timeout_ms() const;  // -1: none

  private:
    using Verdict = DeferredFiles::Verdict;
    using Again = std::function<void()>;
    struct Waiting {
        Ticket ticket{};
        Again again;
        EntryRef replaced{};  // by a rename
    };

    // Calls `ask(call)` with the lock. If the request is to wait, `waiting()` says what for.
    template <typename Ask, typename MakeWaiting>
    Verdict decide(fuse_req_t request, const Ask& ask, const MakeWaiting& waiting);
    // Whether the file is in the tree. If not, the request waits.
    template <typename Call>
    bool is_stored(fuse_req_t request, Inode inode, const Call& again);
    void perform(std::unique_lock<std::mutex>& lock);
    void reply(const DeferredFiles::Reply& reply);
    void on_result(Inode file, const Done& done);
    [[nodiscard]] fuse_entry_param entry_reply(const EntryRef& file) const;

    RequestContext context_;
    Ordinary ordinary_;
    const int wake_;  // an eventfd; without one, no file is deferred

    mutable std::mutex mutex_;
    DeferredFiles files_;  // by mutex_, as the rest
    DeferredFiles::CallId last_call_ = 0;
    std::map<DeferredFiles::CallId, Waiting> waiting_;
    std::map<Inode, AuthorId> creators_;  // of the deferred files, and of some that were
    std::vector<Waiting> due_;            // to be handled again
    bool woken_ = false;
};

}  // namespace cfs
