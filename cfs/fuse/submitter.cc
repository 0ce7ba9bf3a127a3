#include "cfs/fuse/submitter.h"

#include <cerrno>
#include <ctime>
#include <variant>
#include <vector>

#include "cfs/fuse/refusal.h"

namespace cfs {

namespace {

// A program that retries all the time gets one line in this time.
constexpr std::chrono::seconds kLogAgain{10};

struct Copies {
    std::string name;
    std::string new_name;
    std::vector<std::byte> data;

    Bytes keep(Bytes bytes) {
        data.assign(bytes.begin(), bytes.end());
        return data;
    }
};

// The kernel's buffer is reused for its next request. A Write of ours has one range.
Wish with_own_copies(Change change) {
    const auto copies = std::make_shared<Copies>();
    const auto copy = [&copies](auto& one) {
        if constexpr (requires { one.name; }) {
            one.name = copies->name = one.name;
        }
        if constexpr (requires { one.new_name; }) {
            one.new_name = copies->new_name = one.new_name;
        }
    };
    std::visit(copy, change);
    if (auto* write = std::get_if<Write>(&change)) {
        write->ranges.front().data = copies->keep(write->ranges.front().data);
    } else if (auto* append = std::get_if<Append>(&change)) {
        append->data = copies->keep(append->data);
    } else if (auto* put = std::get_if<Put>(&change)) {
        put->data = copies->keep(put->data);
    }
    return {wall_clock(), std::move(change), copies};
}

std::string path_of(const InodeTable& inodes, const Change& change) {
    const auto in = [&inodes](Inode directory, std::string_view name) {
        return (directory == kRootInode ? "" : inodes.path_of(directory)) + "/" + std::string(name);
    };
    const auto path = [&](const auto& one) -> std::string {
        if constexpr (requires { one.new_parent; }) {
            return in(one.new_parent, one.new_name);
        } else if constexpr (requires { one.parent; }) {
            return in(one.parent, one.name);
        } else if constexpr (requires { one.inode; }) {
            return inodes.path_of(one.inode);
        } else {
            return "/.limits";
        }
    };
    return std::visit(path, change);
}

}  // namespace

std::uint64_t wall_clock() noexcept { return static_cast<std::uint64_t>(std::time(nullptr)); }

AuthorId Submitter::identify(fuse_req_t request, const Change& change) const {
    if (std::holds_alternative<MakeDirectory>(change) ||
        std::holds_alternative<RemoveDirectory>(change) ||
        std::holds_alternative<SetTime>(change) || std::holds_alternative<RequestUnlock>(change)) {
        return AuthorId::kNone;
    }
    const fuse_ctx& caller = *fuse_req_ctx(request);
    return files_.identify(static_cast<std::uint32_t>(caller.pid), caller.uid,
                           path_of(inodes_, change));
}

void Submitter::submit(fuse_req_t request, Change change, Then then, AuthorId opener) {
    const Ticket ticket =
        pending_.add(request, files_.remembers(opener) ? opener : identify(request, change));
    submit(ticket, std::move(change), std::move(then));
}

void Submitter::submit(Ticket ticket, Change change, Then then) {
    Wish wish = with_own_copies(std::move(change));
    wish.caller = static_cast<std::uint64_t>(ticket);
    wish.process = pending_.process_of(ticket);
    wish.author = pending_.author_of(ticket);
    wish.save = then.save;
    Files::Completion completion = [this, owner = owner_, ticket, wish,
                                    then = std::move(then)](const Done& done) {
        const auto alive = owner.lock();
        if (!alive) {
            return;
        }
        if (errno_of(done) == 0) {
            then.succeeded(ticket, done.outcome.inode);
            return;
        }
        if (then.failed) {
            then.failed();
        }
        fail(ticket, wish.change, done);
    };
    if (files_.accepting() && pending_.waits(ticket)) {
        files_.submit(std::move(wish), std::move(completion));
    } else {
        completion({.refusal = Refusal::kNotWritable});
    }
}

void Submitter::send(const Wish& wish, Files::Completion ended) {
    Wish own = with_own_copies(wish.change);
    own.time = wish.time;
    own.caller = wish.caller;
    own.author = wish.author;
    own.process = pending_.process_of(Ticket{wish.caller});
    own.temporary = wish.caller == 0;  // only the rename of a deferred file has a caller
    Files::Completion completion = [this, owner = owner_, own,
                                    ended = std::move(ended)](const Done& done) {
        const auto alive = owner.lock();
        if (!alive) {
            return;
        }
        const int error = errno_of(done);
        if (error != 0 && error != static_cast<int>(kPutNotApplied)) {
            log(path_of(inodes_, own.change), error);
        }
        ended(done);
    };
    if (files_.accepting()) {
        files_.submit(std::move(own), std::move(completion));
    } else {
        completion({.refusal = Refusal::kNotWritable});
    }
}

// Also on a node that is read-only by now, since the save may be safe already.
void Submitter::await_save(fuse_req_t request, Inode inode, std::uint64_t save) {
    const Ticket ticket = pending_.add(request);
    Wish wish{.caller = static_cast<std::uint64_t>(ticket),
              .process = pending_.process_of(ticket),
              .save = save,
              .awaits_save = true};
    files_.submit(std::move(wish), [this, owner = owner_, ticket, inode](const Done& done) {
        const auto alive = owner.lock();
        if (!alive) {
            return;
        }
        // The steps have taken effect, so no error may say that nothing has happened.
        const int error = done.refusal == Refusal::kNone ? errno_of(done) : ETIMEDOUT;
        if (error != 0) {
            log(inodes_.path_of(inode), error);
        }
        pending_.answer_error(ticket, error);
    });
}

int Submitter::let_killed_go() {
    return pending_.let_killed_go(
        [this](Ticket ticket) { files_.abandon(static_cast<std::uint64_t>(ticket)); });
}

// Errors such as EEXIST and ENOENT are ordinary answers, and not worth a line.
void Submitter::fail(Ticket ticket, const Change& change, const Done& done) {
    const int error = errno_of(done);
    if (done.refusal != Refusal::kNone || std::holds_alternative<Write>(change) ||
        std::holds_alternative<Append>(change)) {
        log(path_of(inodes_, change), error);
    }
    pending_.answer_error(ticket, error);
}

void Submitter::refuse(fuse_req_t request, Inode inode, int error) {
    log(inodes_.path_of(inode), error);
    fuse_reply_err(request, error);
}

void Submitter::refuse(fuse_req_t request, const Change& change, int error,
                       const std::string& why) {
    log(path_of(inodes_, change), error, why);
    fuse_reply_err(request, error);
}

void Submitter::log(const std::string& path, int error, const std::string& why) {
    const auto now = std::chrono::steady_clock::now();
    {
        const std::scoped_lock lock(mutex_);
        if (last_logged_ == std::pair{path + why, error} && now < logged_at_ + kLogAgain) {
            return;
        }
        last_logged_ = {path + why, error};
        logged_at_ = now;
    }
    if (log_) {
        log_(path, error, error == ETIMEDOUT ? "the change may or may not take effect" : why);
    }
}

}  // namespace cfs
