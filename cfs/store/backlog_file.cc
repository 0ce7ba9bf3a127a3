#include "cfs/store/backlog_file.h"

#include <cerrno>
#include <cstdio>
#include <ctime>
#include <fcntl.h>
#include <filesystem>
#include <sys/stat.h>
#include <unistd.h>
#include <vector>

#include "cfs/store/backups.h"
#include "cfs/store/sqlite_open.h"

namespace cfs {

namespace {

// A missing file is empty. Of one beyond the limit only a byte is read, which is no backlog.
bool read_backlog(const std::string& path, std::vector<std::byte>& bytes) {
    const totem::net::FileDescriptor file(::open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK));
    struct stat info {};
    if (!file.valid() || ::fstat(file.get(), &info) != 0) {
        return errno == ENOENT;
    }
    const auto size = static_cast<std::size_t>(info.st_size);
    bytes.resize(size <= kBacklogBytesMax ? size : 1);
    return ::read(file.get(), bytes.data(), bytes.size()) == std::ssize(bytes);
}

// Returns where it is now. On a full disk it stays in its directory.
std::string save_unreadable(const std::string& path, const std::string& backups) {
    ::mkdir(backups.c_str(), S_IRWXU);
    make_room_for_backup(backups, "backlog");
    std::string saved = new_backup_path(backups, "backlog");
    if (std::error_code error; std::filesystem::copy_file(path, saved, error)) {
        ::unlink(path.c_str());
        return saved;
    }
    ::unlink(saved.c_str());
    saved = path + ".unreadable";
    return std::rename(path.c_str(), saved.c_str()) == 0 ? saved : path;
}

}  // namespace

totem::Result<BacklogFile::Opened, StoreError> BacklogFile::open(Store& store,
                                                                 const std::string& backups) {
    auto stored = store.load();
    std::vector<std::byte> bytes;
    if (!stored || !read_backlog(path_, bytes)) {
        return std::unexpected{stored ? sqlite::system_error(path_, "cannot be read")
                                      : stored.error()};
    }
    const auto now = static_cast<std::uint64_t>(std::time(nullptr));
    Opened opened{replay_backlog(std::move(*stored), bytes, now), {}};
    if (opened.replay.file == Replay::File::kMisfit) {
        opened.warning = path_ +
                         " does not fit the database, which was restored, replaced or damaged. "
                         "Its files are saved: see pvecm conflict show";
    } else if (opened.replay.file == Replay::File::kUnreadable) {
        opened.warning = path_ + " is damaged, or of a later release. It is now " +
                         save_unreadable(path_, backups);
    }
    return opened;
}

totem::Result<void, StoreError> BacklogFile::flush(const Replay& replay, Store& store) {
    Backlog backlog({}, replay, false);
    while (!backlog.empty()) {
        const auto done = store.commit(*std::get<Backlog::Commit>(backlog.next({}).value()).batch);
        if (!done) {
            return std::unexpected{done.error()};
        }
        backlog.committed({}, done);
    }
    remove();
    return {};
}

bool BacklogFile::write(const Backlog::WriteFile& write) {
    if (write.append) {
        return totem::net::write_all(file_.get(), write.bytes);
    }
    const std::string fresh = path_ + ".new";
    ::unlink(fresh.c_str());
    file_ = totem::net::FileDescriptor(
        ::open(fresh.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, S_IRUSR | S_IWUSR));
    if (file_.valid() && totem::net::write_all(file_.get(), write.bytes) &&
        std::rename(fresh.c_str(), path_.c_str()) == 0) {
        return true;
    }
    const int error = errno;
    file_ = {};
    ::unlink(fresh.c_str());
    errno = error;
    return false;
}

void BacklogFile::remove() {
    file_ = {};
    ::unlink(path_.c_str());
}

}  // namespace cfs
