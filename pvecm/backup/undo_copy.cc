#include "pvecm/backup/undo_copy.h"

#include <algorithm>
#include <cerrno>
#include <functional>
#include <ostream>
#include <string_view>
#include <sys/stat.h>
#include <system_error>
#include <utility>
#include <vector>

#include "cfs/backup/pmxcfs_writer.h"
#include "pvecm/local_lock.h"
#include "pvecm/membership/local_state.h"
#include "totem/host/durable_file.h"

namespace pvecm {

namespace undo_copy {
namespace {

namespace fs = std::filesystem;

constexpr std::string_view kReason = "before-restore";
constexpr std::string_view kFileName = "config.db";

Result<void> make_private_directory(const fs::path& path) {
    if ((::mkdir(path.c_str(), S_IRWXU) == 0 || errno == EEXIST) &&
        totem::host::sync_directory_of(path)) {
        return {};
    }
    return std::unexpected{"cannot create '" + path.string() + "' - " +
                           std::generic_category().message(errno)};
}

Result<void> write_database(const cfs::TreeView& tree, const fs::path& path) {
    cfs::DatabaseDraft draft(path);
    auto written = draft.write(tree, cfs::DatabaseDraft::Purpose::kBackup);
    written = written ? draft.publish(false) : written;
    return written ? Result<void>{} : std::unexpected{written.error().text};
}

// The directory gets its name only when it is complete, so an interrupted run displaces no copy.
Result<void> write_directory(const cfs::TreeView& tree, const fs::path& directory) {
    const fs::path partial = directory.parent_path() / "partial";
    std::error_code ignored;  // what stays is private, and the next backup removes it
    fs::remove_all(partial, ignored);
    auto done = make_private_directory(directory.parent_path());
    done = done ? make_private_directory(partial) : done;
    done = done ? write_database(tree, partial / kFileName) : done;
    done = done ? totem::host::rename_durably(partial, directory) : done;
    fs::remove_all(partial, ignored);
    return done;
}

// A copy that the administrator has renamed is no longer ours to remove.
bool has_generated_name(const fs::path& directory) {
    const std::string name = directory.filename();
    const std::string prefix = std::string(kReason) + '-';
    return name.starts_with(prefix) &&
           name.find_first_not_of("0123456789.", prefix.size()) == std::string::npos;
}

// The other copies beside `newest`, which is the newest whatever the clock says. Latest first.
auto earlier_copies(const fs::path& newest) {
    std::vector<std::pair<fs::file_time_type, fs::path>> copies;
    std::error_code error;
    for (fs::directory_iterator at(newest.parent_path().parent_path(), error), end; at != end;
         at.increment(error)) {
        const fs::path file = at->path() / kFileName;
        const auto written = fs::last_write_time(file, error);
        if (!error && file != newest && has_generated_name(at->path()) && !at->is_symlink(error)) {
            copies.emplace_back(written, file);
        }
    }
    std::ranges::sort(copies, std::greater{});
    return copies;
}

void remove_oldest(std::ostream& err, const fs::path& newest, const fs::path& in_use) {
    const auto copies = earlier_copies(newest);
    for (std::size_t i = kUndoCopiesKept - 1; i < copies.size(); ++i) {
        const fs::path& file = copies[i].second;
        std::error_code error;
        if (fs::equivalent(file, in_use, error)) {
            continue;
        }
        if (fs::remove(file, error)) {
            fs::remove(file.parent_path(), error);  // it stays if the administrator has files there
        } else if (error) {
            err << "warning: cannot remove '" << file.string() << "' - " << error.message() << '\n';
        }
    }
}

}  // namespace
}  // namespace undo_copy

Result<std::filesystem::path> save_undo_copy(const Context& context, const cfs::TreeView& tree,
                                             const std::filesystem::path& in_use) {
    // All commands that make a backup in that directory hold it.
    const auto lock = LocalLock::take(context.lock_path);
    if (!lock) {
        return std::unexpected{lock.error()};
    }
    const std::filesystem::path directory = membership::LocalState(context, context.key_path)
                                                .new_backup_path(std::string(undo_copy::kReason));
    if (const auto done = undo_copy::write_directory(tree, directory); !done) {
        return std::unexpected{done.error()};
    }
    std::filesystem::path file = directory / undo_copy::kFileName;
    undo_copy::remove_oldest(context.err, file, in_use);
    return file;
}

}  // namespace pvecm
