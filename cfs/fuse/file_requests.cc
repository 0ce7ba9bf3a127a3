#include "cfs/fuse/file_requests.h"

#include <algorithm>
#include <cerrno>
#include <fcntl.h>
#include <span>
#include <utility>
#include <vector>

namespace cfs {

namespace {

bool reads(const fuse_file_info& info) { return (info.flags & O_ACCMODE) != O_WRONLY; }
bool writes(const fuse_file_info& info) { return (info.flags & O_ACCMODE) != O_RDONLY; }
bool truncates(const fuse_file_info& info) { return (info.flags & O_TRUNC) != 0; }

// Reads and writes bypass the kernel's pages, which another node's change would make stale.
fuse_file_info opened(fuse_file_info info) {
    info.direct_io = 1;
    info.noflush = OpenSaves::can_save(info) ? 0 : 1;  // which spares close(2) a request
    info.fh |= reads(info) ? 1U : 0U;
    return info;
}

// What fits below the limit of a file's size; empty when nothing does. An append is not cut, since
// only the cluster knows where it lands, and half a record is worse than none.
Bytes fitting(const FoundInode& file, Range range, bool append) {
    const std::uint64_t size = file.entry->content.size();
    const std::uint64_t most = std::max(file.view->limits().file_bytes_max, size);
    if (append) {
        const bool fits = file.presence == Presence::kInTree || range.data.size() <= most - size;
        return fits ? range.data : Bytes{};
    }
    const std::uint64_t room = most - std::min(most, range.offset);
    return range.data.first(std::min<std::uint64_t>(range.data.size(), room));
}

}  // namespace

bool FileRequests::would_block(const fuse_file_info& info) const {
    return (info.flags & O_NONBLOCK) != 0 && !context_.files.writable();
}

// ---- opening and closing ------------------------------------------------------------------------

// The save begins only with the answer, since no release follows an open that has failed.
Submitter::Then FileRequests::emptying(const fuse_file_info& info,
                                       std::function<void(Ticket, Inode)> answer) {
    const auto succeeded = [this, info, answer = std::move(answer)](Ticket ticket, Inode inode) {
        if (context_.submitter.pending().waits(ticket)) {
            context_.saves.on_truncate(info);
        }
        answer(ticket, inode);
    };
    return {.succeeded = succeeded, .save = OpenSaves::save_of(info)};
}

void FileRequests::create(fuse_req_t request, Place place, const fuse_file_info& wanted) {
    const fuse_file_info info = context_.saves.numbered(wanted);
    const auto answer = [this, info](Ticket ticket, Inode inode) {
        answer_create(ticket, inode, info);
    };
    // vim renames the old file to NAME~ instead of emptying it.
    const bool saves = context_.inodes.view()->child(from_kernel(place.parent),
                                                     std::string(place.name) + '~') != nullptr;
    const auto created = [this, info, answer, saves](Ticket ticket, Inode inode) {
        if (saves && context_.submitter.pending().waits(ticket)) {
            context_.saves.on_create(info);
        }
        const EntryRef file = context_.inodes.view()->find(inode);
        if (truncates(info) && file && file->content.size() != 0) {
            // Another node created it first, and wrote.
            context_.submitter.submit(ticket, Truncate{inode, 0}, emptying(info, answer));
        } else {
            answer(ticket, inode);
        }
    };
    const Create change{from_kernel(place.parent), place.name, (info.flags & O_EXCL) != 0};
    if (would_block(info)) {
        context_.submitter.refuse(request, change, EACCES);
    } else {
        context_.submitter.submit(
            request, change,
            context_.after_create(
                request, place,
                {.succeeded = created, .save = saves ? OpenSaves::save_of(info) : 0}),
            opener_of(info));
    }
}

void FileRequests::answer_create(Ticket ticket, Inode inode, const fuse_file_info& info) {
    context_.submitter.pending().answer(ticket, [&](fuse_req_t request) {
        KnownInodes& known = context_.inodes.known();
        known.add(to_kernel(inode));
        const FoundInode file = context_.inodes.open(inode, reads(info));
        if (!file.entry) {
            known.forget(to_kernel(inode), 1);
            fuse_reply_err(request, ESTALE);
            return;
        }
        reply_create(request, context_.entry_reply(file), info);
    });
}

void FileRequests::reply_create(fuse_req_t request, const fuse_entry_param& entry,
                                const fuse_file_info& info) {
    const fuse_file_info handle = opened(info);
    if (fuse_reply_create(request, &entry, &handle) == -ENOENT) {
        context_.inodes.known().forget(KernelInode{entry.ino}, 1);  // the kernel did not take it
        release(from_kernel(KernelInode{entry.ino}), handle);
    }
}

void FileRequests::open(fuse_req_t request, Inode inode, const fuse_file_info& wanted) {
    const bool changes = writes(wanted) || truncates(wanted);
    const fuse_file_info info = changes ? context_.saves.numbered(wanted) : wanted;
    const auto truncated = [this, info](Ticket ticket, Inode file) {
        context_.submitter.pending().answer(
            ticket, [&](fuse_req_t waiting) { reply_open(waiting, file, info); });
    };
    if (changes && context_.inodes.find(inode).presence != Presence::kInTree) {
        fuse_reply_err(request, ESTALE);  // the kernel looks the path up again
    } else if (changes && (!context_.files.accepting() || would_block(info))) {
        context_.submitter.refuse(request, inode, EACCES);
    } else if (truncates(info)) {
        context_.submitter.submit(request, Truncate{inode, 0}, emptying(info, truncated),
                                  opener_of(info));
    } else {
        reply_open(request, inode, info);
    }
}

void FileRequests::reply_open(fuse_req_t request, Inode inode, const fuse_file_info& info) {
    if (!context_.inodes.open(inode, reads(info)).entry) {
        fuse_reply_err(request, ESTALE);
        return;
    }
    const fuse_file_info handle = opened(info);
    if (fuse_reply_open(request, &handle) == -ENOENT) {
        release(inode, handle);  // the kernel did not take it
    }
}

void FileRequests::release(Inode inode, const fuse_file_info& info) {
    context_.saves.release(info);
    context_.inodes.close(inode, (info.fh & 1U) != 0);
}

// ---- reading and writing ------------------------------------------------------------------------

void FileRequests::read(fuse_req_t request, Inode inode, std::size_t size, std::uint64_t offset) {
    const EntryRef file = context_.inodes.find(inode).entry;
    if (!file) {
        fuse_reply_err(request, ESTALE);
        return;
    }
    const std::uint64_t end = file->content.size();
    std::vector<char> bytes(std::min<std::uint64_t>(size, end - std::min(end, offset)));
    file->content.read(offset, std::as_writable_bytes(std::span(bytes)));
    fuse_reply_buf(request, bytes.data(), bytes.size());
}

void FileRequests::write(fuse_req_t request, Inode inode, Range range, const fuse_file_info& info) {
    const bool append = (info.flags & O_APPEND) != 0;
    const FoundInode file = context_.inodes.find(inode);
    if (file.presence != Presence::kInTree && file.presence != Presence::kUnlinked) {
        context_.submitter.refuse(request, inode, ESTALE);
        return;
    }
    range.data = fitting(file, range, append);
    if (range.data.empty()) {
        context_.submitter.refuse(request, inode, EFBIG);
    } else if (file.presence == Presence::kInTree && would_block(info)) {
        context_.submitter.refuse(request, inode, EACCES);
    } else if (file.presence == Presence::kInTree) {
        write_through(request, inode, range, info);
    } else {
        context_.inodes.change_unlinked(inode, [&](const Content& content) {
            return content.written({{append ? content.size() : range.offset, range.data}});
        });
        fuse_reply_write(request, range.data.size());
    }
}

void FileRequests::write_through(fuse_req_t request, Inode inode, Range range,
                                 const fuse_file_info& info) {
    const bool append = (info.flags & O_APPEND) != 0;
    const auto ended = [this, inode] { context_.inodes.set_writing(inode, false); };
    const auto written = [this, ended, size = range.data.size()](Ticket ticket, Inode /*inode*/) {
        ended();
        context_.submitter.pending().answer(
            ticket, [size](fuse_req_t waiting) { fuse_reply_write(waiting, size); });
    };
    context_.inodes.set_writing(inode, true);
    Change change = append ? Change(Append{inode, range.data}) : Change(Write{inode, {range}});
    context_.submitter.submit(request, std::move(change),
                              {written, ended, context_.saves.on_write(info)}, opener_of(info));
}

void FileRequests::sync(fuse_req_t request, Inode inode, const fuse_file_info& info) {
    if (!context_.inodes.find(inode).entry) {
        fuse_reply_err(request, ESTALE);
    } else if (const std::uint64_t save = context_.saves.on_fsync(info); save != 0) {
        context_.submitter.await_save(request, inode, save);
    } else {
        fuse_reply_err(request, 0);
    }
}

void FileRequests::flush(fuse_req_t request, Inode inode, const fuse_file_info& info) {
    if (const std::uint64_t save = context_.saves.on_close(info); save != 0) {
        context_.submitter.await_save(request, inode, save);
    } else {
        fuse_reply_err(request, 0);
    }
}

}  // namespace cfs
