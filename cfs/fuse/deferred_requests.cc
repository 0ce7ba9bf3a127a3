#include "cfs/fuse/deferred_requests.h"

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <fcntl.h>
#include <random>
#include <string>
#include <sys/eventfd.h>
#include <unistd.h>
#include <utility>

#include "cfs/fuse/refusal.h"

namespace cfs {

namespace {

Life random_life() {
    std::random_device device;
    return Life{std::uniform_int_distribution<std::uint64_t>{}(device)};
}

Instant monotonic_now() {
    const auto since = std::chrono::steady_clock::now().time_since_epoch();
    return Instant{std::chrono::duration_cast<totem::Duration>(since)};
}

// As Proxmox opens its temporary files. The other flags ask for more than memory gives.
bool may_be_deferred(const fuse_file_info& info) {
    constexpr int kRelevant = O_ACCMODE | O_EXCL | O_APPEND | O_SYNC | O_DIRECT | O_NONBLOCK;
    return (info.flags & kRelevant) == (O_WRONLY | O_EXCL);
}

// The kernel's buffer is reused for its next request.
struct KeptPlace {
    explicit KeptPlace(Place place) : parent(place.parent), name(place.name) {}
    [[nodiscard]] Place get() const { return {parent, name}; }

    KernelInode parent;
    std::string name;
};

}  // namespace

DeferredRequests::DeferredRequests(RequestContext context, Ordinary ordinary)
    : context_(context),
      ordinary_(ordinary),
      wake_(::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)),
      files_(random_life()) {}

DeferredRequests::~DeferredRequests() {
    if (wake_ >= 0) {
        ::close(wake_);
    }
}

// ---- decisions and their effects ----------------------------------------------------------------

template <typename Ask, typename MakeWaiting>
DeferredFiles::Verdict DeferredRequests::decide(fuse_req_t request, const Ask& ask,
                                                const MakeWaiting& waiting) {
    std::unique_lock lock(mutex_);
    const Verdict verdict = ask(++last_call_);
    if (verdict == Verdict::kWaits) {
        Waiting& added = waiting_[last_call_] = waiting();
        added.ticket = context_.submitter.pending().add(request);
        perform(lock);
    }
    return verdict;
}

template <typename Call>
bool DeferredRequests::is_stored(fuse_req_t request, Inode inode, const Call& again) {
    const auto ask = [&](DeferredFiles::CallId call) { return files_.use(call, inode); };
    return decide(request, ask, [&] { return Waiting{.again = again}; }) == Verdict::kOrdinary;
}

// Releases the lock, since a result may come before submit returns.
void DeferredRequests::perform(std::unique_lock<std::mutex>& lock) {
    const DeferredFiles::Effects effects = files_.take_effects();
    for (const DeferredFiles::Renumbered& file : effects.renumbered) {
        context_.inodes.renumber(file.deferred, file.stored);
    }
    for (const DeferredFiles::Reply& each : effects.replies) {
        reply(each);
    }
    std::vector<std::pair<Inode, Wish>> wishes;
    for (const DeferredFiles::Send& send : effects.sends) {
        const Ticket caller = send.caller != 0 ? waiting_.at(send.caller).ticket : Ticket{};
        wishes.emplace_back(send.file, Wish{.time = send.time,
                                            .change = send.change,
                                            .caller = static_cast<std::uint64_t>(caller),
                                            .author = creators_[send.file]});
    }
    lock.unlock();
    for (const auto& each : wishes) {
        context_.submitter.send(
            each.second, [this, file = each.first](const Done& done) { on_result(file, done); });
    }
}

void DeferredRequests::reply(const DeferredFiles::Reply& reply) {
    Waiting waiting = std::move(waiting_.extract(reply.call).mapped());
    if (reply.again) {
        due_.push_back(std::move(waiting));
        return;
    }
    const int error = errno_of({reply.refusal, {reply.error}});
    if (error == 0 && waiting.replaced) {
        context_.inodes.set_unlinked(waiting.replaced->inode);
    }
    context_.submitter.pending().answer_error(waiting.ticket, error);
}

// The usual result, of a replace, is answered here and does not wake the loop.
void DeferredRequests::on_result(Inode file, const Done& done) {
    std::unique_lock lock(mutex_);
    files_.on_result(file, done.refusal, done.outcome);
    perform(lock);
    lock.lock();
    if (!due_.empty() || files_.find(file)) {
        woken_ = true;
        ::eventfd_write(wake_, 1);
    }
}

void DeferredRequests::run() {
    std::unique_lock lock(mutex_);
    if (eventfd_t count = 0; std::exchange(woken_, false)) {
        ::eventfd_read(wake_, &count);
    }
    const std::vector<Waiting> due = std::exchange(due_, {});
    if (files_.empty() && due.empty()) {
        return;
    }
    files_.tick(monotonic_now(), *context_.inodes.view(), context_.files.writable());
    perform(lock);
    for (const Waiting& each : due) {
        // The request leaves Pending unanswered, unless its caller has been killed.
        if (context_.submitter.pending().answer(each.ticket, [](fuse_req_t /*request*/) {})) {
            each.again();
        }
    }
}

int DeferredRequests::timeout_ms() const {
    const std::scoped_lock lock(mutex_);
    const std::optional<Instant> deadline = files_.deadline();
    if (!deadline) {
        return -1;
    }
    const auto left = std::chrono::ceil<std::chrono::milliseconds>(*deadline - monotonic_now());
    return std::max(static_cast<int>(left.count()), 0);
}

// ---- names --------------------------------------------------------------------------------------

fuse_entry_param DeferredRequests::entry_reply(const EntryRef& file) const {
    fuse_entry_param entry =
        context_.entry_reply({Presence::kInTree, file, context_.inodes.view()});
    entry.attr.st_ctim = entry.attr.st_mtim;
    return entry;
}

std::vector<EntryRef> DeferredRequests::children(Inode directory) const {
    const std::scoped_lock lock(mutex_);
    return files_.children(directory);
}

void DeferredRequests::lookup(fuse_req_t request, Place place) {
    std::unique_lock lock(mutex_);
    const EntryRef file = files_.child(from_kernel(place.parent), place.name);
    lock.unlock();
    if (!file) {
        ordinary_.names.lookup(request, place);
        return;
    }
    const fuse_entry_param entry = entry_reply(file);
    context_.inodes.known().add(to_kernel(file->inode));
    if (fuse_reply_entry(request, &entry) != 0) {
        context_.inodes.known().forget(to_kernel(file->inode), 1);  // the kernel did not take it
    }
}

void DeferredRequests::unlink(fuse_req_t request, Place place) {
    const Unlink change{from_kernel(place.parent), place.name};
    EntryRef file;
    const auto ask = [&](DeferredFiles::CallId call) {
        file = files_.child(change.parent, change.name);
        return files_.unlink(call, change);
    };
    const Verdict verdict = decide(request, ask, [&] {
        return Waiting{
            .again = [this, request, kept = KeptPlace(place)] { unlink(request, kept.get()); }};
    });
    if (verdict == Verdict::kOrdinary) {
        ordinary_.names.unlink(request, place);
    } else if (verdict == Verdict::kDone) {
        context_.inodes.unlink_deferred(file);
        fuse_reply_err(request, 0);
    }
}

void DeferredRequests::remove_directory(fuse_req_t request, Place place) {
    const auto ask = [&](DeferredFiles::CallId call) {
        return files_.remove_directory(call, *context_.inodes.view(),
                                       {from_kernel(place.parent), place.name});
    };
    const auto waiting = [&] {
        return Waiting{.again = [this, request, kept = KeptPlace(place)] {
            remove_directory(request, kept.get());
        }};
    };
    if (decide(request, ask, waiting) == Verdict::kOrdinary) {
        ordinary_.names.remove_directory(request, place);
    }
}

void DeferredRequests::rename(fuse_req_t request, Place from, Place to, unsigned flags) {
    const ViewRef view = context_.inodes.view();
    const Move change{from_kernel(from.parent), from.name, from_kernel(to.parent), to.name,
                      flags != 0};
    const auto ask = [&](DeferredFiles::CallId call) {
        // A Put cannot close its file, and one of the cluster's id would not count as a write. So
        // the file becomes an ordinary one first.
        const EntryRef source = files_.child(change.parent, change.name);
        if (source &&
            (is_cluster_id(change.new_parent, to.name) ||
             context_.closed_names.closes_source(thread_of(request), *view, *source, change))) {
            return files_.use(call, source->inode);
        }
        return files_.rename(call, *view, change, wall_clock());
    };
    const auto waiting = [&] {
        const auto again = [this, request, flags, one = KeptPlace(from), other = KeptPlace(to)] {
            rename(request, one.get(), other.get(), flags);
        };
        return Waiting{.again = again, .replaced = view->child(change.new_parent, to.name)};
    };
    if (decide(request, ask, waiting) == Verdict::kOrdinary) {
        ordinary_.names.rename(request, from, to, flags);
    }
}

// ---- files --------------------------------------------------------------------------------------

void DeferredRequests::create(fuse_req_t request, Place place, const fuse_file_info& info) {
    if (context_.is_reserved(place)) {
        fuse_reply_err(request, EACCES);
        return;
    }
    EntryRef file;
    if (may_be_deferred(info) && wake_ >= 0 && context_.files.defers_files() &&
        !context_.closes_new(request, place)) {
        const auto pid = static_cast<std::uint32_t>(thread_of(request));
        const std::scoped_lock lock(mutex_);
        file = files_.create(monotonic_now(), *context_.inodes.view(),
                             {from_kernel(place.parent), place.name, pid, wall_clock()});
        const auto is_gone = [this](const auto& each) { return !files_.find(each.first); };
        if (creators_.size() >= 2 * DeferredFiles::kFilesMax) {
            std::erase_if(creators_, is_gone);
        }
        if (file) {
            creators_[file->inode] = opener_of(info);
        }
    }
    if (!file) {
        ordinary_.files.create(request, place, info);
        return;
    }
    context_.inodes.known().add(to_kernel(file->inode));
    context_.inodes.open_deferred(file->inode);
    ordinary_.files.reply_create(request, entry_reply(file), info);
}

// The kernel looks a renumbered file up again, since its old inode is stale.
void DeferredRequests::open(fuse_req_t request, Inode inode, const fuse_file_info& info) {
    const bool changes = (info.flags & O_ACCMODE) != O_RDONLY || (info.flags & O_TRUNC) != 0;
    if (changes && context_.is_read_only(context_.inodes.view()->find(inode))) {
        fuse_reply_err(request, EACCES);
    } else if (is_stored(request, inode,
                         [this, request, inode, info] { open(request, inode, info); })) {
        ordinary_.files.open(request, inode, info);
    }
}

void DeferredRequests::write(fuse_req_t request, Inode inode, Range range,
                             const fuse_file_info& info) {
    const auto ask = [&](DeferredFiles::CallId call) {
        return files_.write(call, *context_.inodes.view(), {inode, {range}}, wall_clock());
    };
    const Verdict verdict = decide(request, ask, [&] {
        return Waiting{.again = [this, request, inode, info, offset = range.offset,
                                 data = std::vector(range.data.begin(), range.data.end())] {
            write(request, inode, {offset, data}, info);
        }};
    });
    if (verdict == Verdict::kOrdinary) {
        ordinary_.files.write(request, context_.inodes.renumbered(inode), range, info);
    } else if (verdict == Verdict::kDone) {
        fuse_reply_write(request, range.data.size());
    }
}

void DeferredRequests::sync(fuse_req_t request, Inode inode, const fuse_file_info& info) {
    if (is_stored(request, inode, [this, request, inode, info] { sync(request, inode, info); })) {
        ordinary_.files.sync(request, context_.inodes.renumbered(inode), info);
    }
}

void DeferredRequests::get_attributes(fuse_req_t request, Inode inode) {
    std::unique_lock lock(mutex_);
    const EntryRef file = files_.find(inode);
    lock.unlock();
    if (file) {
        const fuse_entry_param entry = entry_reply(file);
        fuse_reply_attr(request, &entry.attr, entry.attr_timeout);
    } else {
        ordinary_.attributes.get(request, context_.inodes.renumbered(inode));
    }
}

void DeferredRequests::set_attributes(fuse_req_t request, Inode inode,
                                      const WantedAttributes& wanted) {
    const auto again = [this, request, inode, wanted] { set_attributes(request, inode, wanted); };
    if (is_stored(request, inode, again)) {
        ordinary_.attributes.set(request, context_.inodes.renumbered(inode), wanted);
    }
}

}  // namespace cfs
