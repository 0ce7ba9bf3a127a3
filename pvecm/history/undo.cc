#include "pvecm/history/undo.h"

#include <cerrno>
#include <cstdio>
#include <fcntl.h>
#include <filesystem>
#include <fstream>
#include <sstream>
#include <sys/mman.h>
#include <sys/stat.h>
#include <system_error>
#include <unistd.h>

#include "totem/net/file_descriptor.h"
#include "totem/process/child_process.h"

namespace pvecm {

namespace undo {
namespace {

using cfs::control::Error;
using totem::Unexpected;
using totem::net::FileDescriptor;
namespace action = cfs::control::action;

constexpr std::chrono::seconds kDiffTimeout{60};

bool write_whole(const FileDescriptor& file, std::string_view bytes) {
    while (file.valid() && !bytes.empty()) {
        const ssize_t written = ::write(file.get(), bytes.data(), bytes.size());
        if (written <= 0) {
            return false;
        }
        bytes.remove_prefix(static_cast<std::size_t>(written));
    }
    return file.valid();
}

std::string path_for_child(const FileDescriptor& file) {
    return "/proc/" + std::to_string(::getpid()) + "/fd/" + std::to_string(file.get());
}

std::string diff_label(const FileVersion& version) {
    return version.exists ? version_label(version) : "/dev/null";
}

// From errno.
Unexpected<Error> failure(const std::string& what, const std::string& path) {
    const int error = errno;
    std::string why = std::generic_category().message(error);
    if (error == EEXIST) {
        why = "the file, or another configuration of this guest, exists";
    } else if (error == ETIMEDOUT) {
        why += "; the change may or may not take effect";
    }
    return {{"cannot " + what + ' ' + file_label(path) + ": " + why}};
}

// Sets errno.
bool make_directories_for(const std::filesystem::path& file) {
    std::error_code error;
    std::filesystem::create_directories(file.parent_path(), error);
    errno = error.value();
    return !error;
}

Cfsd::Result<Reverted> restore(const std::string& mount, const FileContent& content) {
    const FileVersion& version = content.version;
    const std::filesystem::path file = mount + version.path;
    if (!version.exists) {
        if (::unlink(file.c_str()) != 0) {
            return failure("remove", version.path);
        }
        return Reverted{"removed", version};
    }
    if (!make_directories_for(file)) {
        return failure("make the directory of", version.path);
    }
    const std::string fresh = file.parent_path() / (".revert.tmp." + std::to_string(::getpid()));
    const FileDescriptor out(::open(fresh.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600));
    if (out.valid() && ::fchmod(out.get(), version.owner_only ? 0600 : 0640) == 0 &&
        write_whole(out, content.bytes) && ::rename(fresh.c_str(), file.c_str()) == 0) {
        return Reverted{"restored", version};
    }
    auto failed = failure("write", version.path);
    ::unlink(fresh.c_str());
    return failed;
}

// Whether `last` is one end of a rename that replaced nothing, and the other end is unchanged too.
bool can_move_back(const FileHistory& history, const FileVersion& last) {
    if (last.action != action::kMovedAway && last.action != action::kMovedHere) {
        return false;
    }
    const auto other = history.find(last.other, std::nullopt);
    return other && other->other == last.path &&
           other->action == (last.exists ? action::kMovedAway : action::kMovedHere);
}

Cfsd::Result<Reverted> move_back(const std::string& mount, const FileVersion& last) {
    const std::string& from = last.exists ? last.path : last.other;
    const std::string& to = last.exists ? last.other : last.path;
    if (!make_directories_for(mount + to) ||
        ::renameat2(AT_FDCWD, (mount + from).c_str(), AT_FDCWD, (mount + to).c_str(),
                    RENAME_NOREPLACE) != 0) {
        return failure("move it back to", to);
    }
    return Reverted{"moved", {.path = to}, from};
}

Cfsd::Result<Reverted> undo_last(const FileHistory& history, const std::string& mount,
                                 const FileVersion& last) {
    const auto change = history.change_of(last);
    const FileVersion& known = change ? change->after : last;
    if (can_move_back(history, known)) {
        return move_back(mount, known);
    }
    if (!change) {
        return Unexpected{change.error()};
    }
    if (known.action == action::kMovedHere) {
        return Unexpected{Error{file_label(last.path) + " came from " + file_label(known.other) +
                                ", whose history has gone on since: move or remove it yourself"}};
    }
    auto done = restore(mount, change->before);
    if (done) {
        done->moved_from = known.other;
    }
    return done;
}

}  // namespace
}  // namespace undo

Cfsd::Result<std::string> unified_diff(const FileContent& from, const FileContent& to) {
    using totem::net::FileDescriptor;
    const FileDescriptor first(::memfd_create("from", MFD_CLOEXEC));
    const FileDescriptor second(::memfd_create("to", MFD_CLOEXEC));
    const FileDescriptor output(::memfd_create("diff", MFD_CLOEXEC));
    if (!undo::write_whole(first, from.bytes) || !undo::write_whole(second, to.bytes) ||
        !output.valid()) {
        return undo::failure("compare", to.version.path);
    }
    auto child = totem::process::ChildProcess::start(
        {"diff", "-u", "--label=" + undo::diff_label(from.version),
         "--label=" + undo::diff_label(to.version), undo::path_for_child(first),
         undo::path_for_child(second)},
        {.out = output.get()});
    if (!child) {
        return totem::Unexpected{cfs::control::Error{child.error()}};
    }
    const auto status = child->wait(undo::kDiffTimeout);
    const std::ifstream written(undo::path_for_child(output), std::ios::binary);
    if (!status || *status > 1 || !written) {
        return totem::Unexpected{cfs::control::Error{"diff(1) failed"}};
    }
    std::ostringstream text;
    text << written.rdbuf();
    return text.str();
}

Cfsd::Result<Reverted> revert_file(const FileHistory& history, const std::string& mount,
                                   const std::string& path, std::optional<std::uint64_t> number) {
    const auto last = history.find(path, std::nullopt);
    if (!last) {
        return totem::Unexpected{last.error()};
    }
    if (!number) {
        return undo::undo_last(history, mount, *last);
    }
    const auto wanted = history.find(path, number);
    const auto content = wanted ? history.read(*wanted) : totem::Unexpected{wanted.error()};
    if (!content) {
        return totem::Unexpected{content.error()};
    }
    if (wanted->digest == last->digest && wanted->exists == last->exists &&
        wanted->owner_only == last->owner_only) {
        return Reverted{"unchanged", *wanted};
    }
    if (last->exists && last->digest.empty()) {
        return totem::Unexpected{cfs::control::Error{
            file_label(path) + " is in priv, where a removal cannot be undone: use rm"}};
    }
    return undo::restore(mount, *content);
}

}  // namespace pvecm
