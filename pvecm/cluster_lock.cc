#include "pvecm/cluster_lock.h"

#include <cerrno>
#include <fcntl.h>
#include <ostream>
#include <sys/stat.h>
#include <system_error>
#include <thread>
#include <unistd.h>
#include <utime.h>

namespace pvecm {

namespace {

using Clock = std::chrono::steady_clock;

int make_directory(const std::string& path) { return ::mkdir(path.c_str(), 0700) == 0 ? 0 : errno; }

// 0, or the errno. The marker comes first, so that no kill leaves a lock without one.
int try_lock(const std::string& directory, const std::string& marker) {
    // A lock that this node has left behind. cfsd refuses if another node has taken it since.
    const bool abandoned = ::access(marker.c_str(), F_OK) == 0;
    if (abandoned) {
        ::rmdir(directory.c_str());
    }
    if (::access(directory.c_str(), F_OK) == 0) {
        return EEXIST;
    }
    if (!totem::net::FileDescriptor{::open(marker.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0600)}
             .valid()) {
        return errno;
    }
    const int error = make_directory(directory);
    // The request of a killed pvecm may have been carried out only now.
    if (error == EEXIST && !abandoned) {
        ::unlink(marker.c_str());
    }
    return error;
}

// By the mode, since access(2) lets root write anywhere.
bool read_only(const std::string& directory) {
    struct stat status {};
    return ::stat(directory.c_str(), &status) == 0 && (status.st_mode & S_IWUSR) == 0;
}

std::string reason(int error) {
    if (error == EEXIST) {
        return "got lock request timeout";
    }
    return error == EACCES ? "no quorum! The files are read-only; pvecm status shows why"
                           : std::generic_category().message(error);
}

}  // namespace

totem::Result<ClusterLock, std::string> ClusterLock::take(const Place& place,
                                                          std::ostream& progress,
                                                          std::chrono::milliseconds timeout) {
    auto local = LocalLock::take(place.local_path, timeout);
    if (!local) {
        return totem::Unexpected{local.error()};
    }
    const std::string directory = place.mount + "/priv/lock/" + place.name;
    const std::string marker = place.local_path + ".held";
    int error = make_directory(place.mount + "/priv");
    error = error == 0 || error == EEXIST ? make_directory(place.mount + "/priv/lock") : error;
    const auto deadline = Clock::now() + timeout;
    auto next_request = Clock::now() + std::chrono::seconds{1};
    for (error = error == 0 ? EEXIST : error; error == EEXIST;) {
        error = try_lock(directory, marker);
        // Another node's change may bring the quorum back. One that this node has abandoned cannot.
        const bool abandoned = ::access(marker.c_str(), F_OK) == 0;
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
        return totem::Unexpected{"error with cfs lock '" + place.name + "': " + reason(error)};
    }
    return ClusterLock{std::move(*local), directory, marker};
}

void ClusterLock::free_abandoned(const Place& place) {
    const std::string marker = place.local_path + ".held";
    if (::access(marker.c_str(), F_OK) != 0) {
        return;
    }
    if (auto local = LocalLock::take(place.local_path, std::chrono::milliseconds{0})) {
        ClusterLock{std::move(*local), place.mount + "/priv/lock/" + place.name, marker}.release();
    }
}

ClusterLock::ClusterLock(ClusterLock&& other) noexcept
    : local_(std::move(other.local_)),
      directory_(std::exchange(other.directory_, {})),
      marker_(std::move(other.marker_)) {}

bool ClusterLock::renew() { return ::utime(directory_.c_str(), nullptr) == 0; }

void ClusterLock::release() noexcept {
    if (!directory_.empty() && (::rmdir(directory_.c_str()) == 0 || errno == ENOENT)) {
        ::unlink(marker_.c_str());
    }
    directory_.clear();
    const LocalLock released = std::move(local_);
}

}  // namespace pvecm
