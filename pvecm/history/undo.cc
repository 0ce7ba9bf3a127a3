#include "pvecm/history/undo.h"

#include <cerrno>
#include <fstream>
#include <sstream>
#include <sys/mman.h>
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
    return file.valid() && totem::net::write_all(file.get(), bytes);
}

std::string path_for_child(const FileDescriptor& file) {
    return "/proc/" + std::to_string(::getpid()) + "/fd/" + std::to_string(file.get());
}

std::string diff_label(const FileVersion& version) {
    return version.exists ? version_label(version) : "/dev/null";
}

Unexpected<Error> failure(const std::string& what, const std::string& path, int error) {
    return {{"cannot " + what + ' ' + file_label(path) + ": " + write_error_text(error) +
             (error == ETIMEDOUT ? "; the change may or may not take effect" : "")}};
}

Cfsd::Result<Reverted> restore(FileWriter& writer, const FileContent& content) {
    const FileVersion& version = content.version;
    // A directory in the file's place stays.
    const int error = version.exists
                          ? writer.write(version.path, content.bytes,
                                         {.owner_only = version.owner_only, .replaces = true})
                      : writer.is_directory(version.path) ? EISDIR
                                                          : writer.remove(version.path);
    if (error != 0) {
        return failure(version.exists ? "write" : "remove", version.path, error);
    }
    return Reverted{version.exists ? "restored" : "removed", version};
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

Cfsd::Result<Reverted> move_back(FileWriter& writer, const FileVersion& last) {
    const std::string& from = last.exists ? last.path : last.other;
    const std::string& to = last.exists ? last.other : last.path;
    if (const int error = writer.move(from, to)) {
        return failure("move it back to", to, error);
    }
    return Reverted{"moved", {.path = to}, from};
}

Cfsd::Result<Reverted> undo_last(const FileHistory& history, FileWriter& writer,
                                 const FileVersion& last) {
    const auto change = history.change_of(last);
    const FileVersion& known = change ? change->after : last;
    if (can_move_back(history, known)) {
        return move_back(writer, known);
    }
    if (!change) {
        return Unexpected{change.error()};
    }
    if (known.action == action::kMovedHere) {
        return Unexpected{Error{file_label(last.path) + " came from " + file_label(known.other) +
                                ", whose history has gone on since: move or remove it yourself"}};
    }
    auto done = restore(writer, change->before);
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
        return undo::failure("compare", to.version.path, errno);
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

Cfsd::Result<Reverted> revert_file(const FileHistory& history, FileWriter& writer,
                                   const std::string& path, std::optional<std::uint64_t> number) {
    const auto last = history.find(path, std::nullopt);
    if (!last) {
        return totem::Unexpected{last.error()};
    }
    if (!number) {
        return undo::undo_last(history, writer, *last);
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
    return undo::restore(writer, *content);
}

}  // namespace pvecm
