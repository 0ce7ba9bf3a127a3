#include "pvecm/history/undo.h"

#include <cerrno>

#include "totem/core/quoting.h"

namespace pvecm {

namespace undo {
namespace {

using cfs::control::Error;
namespace action = cfs::control::action;

std::unexpected<Error> failure(const std::string& what, const std::string& path, int error) {
    return std::unexpected{
        Error{"cannot " + what + ' ' + file_label(path) + ": " + write_error_text(error) +
              (error == ETIMEDOUT ? "; the change may or may not take effect" : "")}};
}

Cfsd::Result<Reverted> restore(FileWriter& writer, const FileContent& content, bool closed) {
    const FileVersion& version = content.version;
    // A directory in the file's place stays.
    const auto done =
        version.exists
            ? writer.write(version.path, content.bytes,
                           {.owner_only = version.owner_only || closed, .replaces = true})
        : writer.is_directory(version.path) ? std::unexpected{EISDIR}
                                            : writer.remove(version.path);
    if (!done) {
        return failure(version.exists ? "write" : "remove", version.path, done.error());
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
    if (const auto moved = writer.move(from, to); !moved) {
        return failure("move it back to", to, moved.error());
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
        return std::unexpected{change.error()};
    }
    if (known.action == action::kMovedHere) {
        return std::unexpected{
            Error{file_label(last.path) + " came from " + file_label(known.other) +
                  ", whose history has gone on since: move or remove it yourself"}};
    }
    if (known.action == action::kChmod && known.owner_only) {
        return std::unexpected{
            Error{"the last change has closed " + file_label(last.path) +
                  ", and revert opens no file. To let www-data read it: chmod g+r " +
                  totem::shell_word(writer.root() + last.path)}};
    }
    const auto closed = history.was_closed(last.path);  // also under a later name
    if (!closed) {
        return std::unexpected{closed.error()};
    }
    auto done = restore(writer, change->before, last.owner_only || *closed);
    if (done) {
        done->moved_from = known.other;
    }
    return done;
}

}  // namespace
}  // namespace undo

Cfsd::Result<Reverted> revert_file(const FileHistory& history, FileWriter& writer,
                                   const std::string& path, std::optional<std::uint64_t> number) {
    const auto last = history.find(path, std::nullopt);
    if (!last) {
        return std::unexpected{last.error()};
    }
    if (!number) {
        return undo::undo_last(history, writer, *last);
    }
    const auto wanted = history.find(path, number);
    const auto content = wanted ? history.read(*wanted) : std::unexpected{wanted.error()};
    if (!content) {
        return std::unexpected{content.error()};
    }
    if (wanted->digest == last->digest && wanted->exists == last->exists &&
        (last->owner_only || !wanted->owner_only)) {
        return Reverted{"unchanged", *wanted};
    }
    if (last->exists && last->digest.empty()) {
        return std::unexpected{cfs::control::Error{
            file_label(path) + " is in priv, where a removal cannot be undone: use rm"}};
    }
    const auto closed = history.was_closed(path);
    return closed ? undo::restore(writer, *content, *closed) : std::unexpected{closed.error()};
}

}  // namespace pvecm
