#include "pvecm/cluster_lock.h"

#include <cerrno>
#include <fcntl.h>
#include <ostream>
#include <sys/stat.h>
#include <system_error>
#include <thread>
#include <unistd.h>
#include <utility>
#include <utime.h>

#include "totem/host/durable_file.h"

namespace pvecm {

namespace {

using Clock = std::chrono::steady_clock;

using totem::host::with_errno;

totem::Result<void, int> make_directory(const std::string& path) {
    return with_errno(::mkdir(path.c_str(), 0700) == 0);
}

std::string lock_directory(const ClusterLock::Place& place) {
    return place.mount + "/priv/lock/" + place.name;
}

// Local files that exist while this node may own a lock. The one on disk outlasts a power cut, and
// the one beside the local lock can be written when the disk is full.
class LockMarker {
  public:
    explicit LockMarker(const ClusterLock::Place& place)
        : in_memory_(place.local_path + ".held"),
          on_disk_(place.var_lib.empty() ? ""
                                         : place.var_lib + "/pve-cluster/.held-" + place.name) {}

    [[nodiscard]] bool exists() const {
        return ::access(in_memory_.c_str(), F_OK) == 0 || ::access(on_disk_.c_str(), F_OK) == 0;
    }

    [[nodiscard]] totem::Result<void, int> set() const {
        if (!on_disk_.empty()) {
            // Without it, the lock expires.
            std::ignore = totem::host::create_file(on_disk_, 0600, "");
        }
        const totem::net::FileDescriptor file{
            ::open(in_memory_.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0600)};
        return with_errno(file.valid());
    }

    [[nodiscard]] std::unique_ptr<InterruptCleanup> cleanup_of(std::string directory) const {
        return std::make_unique<InterruptCleanup>(std::move(directory), in_memory_, on_disk_);
    }

    void clear() const {
        if (!on_disk_.empty()) {
            totem::host::remove_file(on_disk_);
        }
        ::unlink(in_memory_.c_str());
    }

  private:
    std::string in_memory_;
    std::string on_disk_;
};

// The marker comes first, so that no kill leaves a lock without one.
totem::Result<void, int> try_lock(const std::string& directory, const LockMarker& marker) {
    // A lock that this node has left behind. cfsd refuses if another node has taken it since.
    const bool abandoned = marker.exists();
    if (abandoned) {
        ::rmdir(directory.c_str());
    }
    if (::access(directory.c_str(), F_OK) == 0) {
        return std::unexpected{EEXIST};
    }
    if (const auto marked = marker.set(); !marked) {
        return marked;
    }
    const auto made = make_directory(directory);
    // The request of a killed pvecm may have been carried out only now.
    if (made.error_or(0) == EEXIST && !abandoned) {
        marker.clear();
    }
    return made;
}

// By the mode, since access(2) lets root write anywhere.
bool read_only(const std::string& directory) {
    struct stat status {};
    return ::stat(directory.c_str(), &status) == 0 && (status.st_mode & S_IWUSR) == 0;
}

std::string lock_error_text(int error) {
    if (error == EEXIST) {
        return "got lock request timeout";
    }
    return error == EACCES ? "no quorum! The files are read-only; pvecm status shows why"
                           : std::generic_category().message(error);
}

}  // namespace

totem::Result<ClusterLock> ClusterLock::take(const Place& place, std::ostream& progress,
                                             std::chrono::milliseconds timeout) {
    auto local = LocalLock::take(place.local_path, timeout);
    if (!local) {
        return std::unexpected{local.error()};
    }
    const std::string directory = lock_directory(place);
    const LockMarker marker{place};
    auto cleanup = marker.cleanup_of(directory);
    int error = make_directory(place.mount + "/priv").error_or(0);
    error = error == 0 || error == EEXIST ? make_directory(place.mount + "/priv/lock").error_or(0)
                                          : error;
    const auto deadline = Clock::now() + timeout;
    auto next_request = Clock::now() + std::chrono::seconds{1};
    for (error = error == 0 ? EEXIST : error; error == EEXIST;) {
        error = try_lock(directory, marker).error_or(0);
        // Another node's change may bring the quorum back. One that this node has abandoned cannot.
        const bool abandoned = marker.exists();
        if (error != EEXIST || Clock::now() >= deadline || (abandoned && read_only(directory))) {
            break;
        }
        if (Clock::now() >= next_request) {
            progress << "trying to acquire cfs lock '" << place.name << "' ...\n";
            const utimbuf expire{0, 0};  // asks cfsd to remove the lock if it has expired
            ::utime(directory.c_str(), &expire);
            next_request += std::chrono::seconds{1};
        }
        std::this_thread::sleep_for(std::chrono::milliseconds{50});
    }
    if (error == EEXIST && read_only(directory)) {
        error = EACCES;
    }
    if (error != 0) {
        return std::unexpected{"error with cfs lock '" + place.name +
                               "': " + lock_error_text(error)};
    }
    return ClusterLock{std::move(*local), place, std::move(cleanup)};
}

bool ClusterLock::is_taken(const Place& place) {
    free_abandoned(place);
    return ::access(lock_directory(place).c_str(), F_OK) == 0;
}

void ClusterLock::free_abandoned(const Place& place) {
    if (!LockMarker{place}.exists()) {
        return;
    }
    if (auto local = LocalLock::take(place.local_path, std::chrono::milliseconds{0})) {
        ClusterLock{std::move(*local), place}.release();
    }
}

ClusterLock::ClusterLock(ClusterLock&& other) noexcept
    : local_(std::move(other.local_)),
      place_(std::move(other.place_)),
      cleanup_(std::move(other.cleanup_)),
      held_(std::exchange(other.held_, false)) {}

bool ClusterLock::renew() { return held_ && ::utime(lock_directory(place_).c_str(), nullptr) == 0; }

void ClusterLock::release() noexcept {
    if (std::exchange(held_, false) &&
        (::rmdir(lock_directory(place_).c_str()) == 0 || errno == ENOENT)) {
        LockMarker{place_}.clear();
    }
    cleanup_.reset();
    const LocalLock released = std::move(local_);
}

}  // namespace pvecm
