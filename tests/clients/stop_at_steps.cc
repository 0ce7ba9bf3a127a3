// stop_at_steps: lets a test copy the disks between two steps of a change. Preloaded, it tells the
// socket $STEP_SOCKET of each step as "HOST PROGRAM CALL PATH", and waits until that hangs up.
// A step is a rename by totemd, cfsd or pvecm, or a removal or a sync by pvecm.
#include <array>
#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <dlfcn.h>
#include <fcntl.h>
#include <string>
#include <string_view>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

namespace {

template <typename Function>
Function* real(const char* name) {
    // NOLINTNEXTLINE(cppcoreguidelines-pro-type-reinterpret-cast): as dlsym has it
    return reinterpret_cast<Function*>(::dlsym(RTLD_NEXT, name));
}

bool is_step(std::string_view call) {
    const std::string_view program = program_invocation_short_name;
    return program == "pvecm" || (call == "rename" && (program == "totemd" || program == "cfsd"));
}

std::string path_of(int fd) {
    std::array<char, 4096> path{};
    const std::string link = "/proc/self/fd/" + std::to_string(fd);
    return ::readlink(link.c_str(), path.data(), path.size() - 1) > 0 ? path.data() : "";
}

// Returns `result`, which is that of the call.
int stop_after(int result, const char* call, const std::string& path) {
    // NOLINTNEXTLINE(concurrency-mt-unsafe): never set
    const char* socket_path = std::getenv("STEP_SOCKET");
    if (result != 0 || socket_path == nullptr || !is_step(call)) {
        return result;
    }
    std::array<char, 256> host{};
    ::gethostname(host.data(), host.size() - 1);
    std::string line =
        std::string{host.data()} + ' ' + program_invocation_short_name + ' ' + call + ' ' + path;
    sockaddr_un address{};
    address.sun_family = AF_UNIX;
    std::string_view{socket_path}.copy(&address.sun_path[0], sizeof address.sun_path - 1);
    const int fd = ::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd < 0) {
        std::abort();
    }
    // NOLINTNEXTLINE(cppcoreguidelines-pro-type-reinterpret-cast): as sockets have it
    if (::connect(fd, reinterpret_cast<sockaddr*>(&address), sizeof address) == 0 &&
        ::send(fd, line.data(), line.size(), MSG_NOSIGNAL) > 0) {
        while (::recv(fd, line.data(), 1, 0) < 0 && errno == EINTR) {
        }
    }
    ::close(fd);
    return result;
}

}  // namespace

extern "C" {

// NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name)
int rename(const char* from, const char* to) noexcept {
    return stop_after(real<int(const char*, const char*)>("rename")(from, to), "rename", to);
}

// NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name)
int renameat2(int from_directory, const char* from, int to_directory, const char* to,
              unsigned flags) noexcept {
    auto* const next = real<int(int, const char*, int, const char*, unsigned)>("renameat2");
    return stop_after(next(from_directory, from, to_directory, to, flags), "rename", to);
}

// NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name)
int remove(const char* path) noexcept {
    return stop_after(real<int(const char*)>("remove")(path), "remove", path);
}

// NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name)
int unlink(const char* path) noexcept {
    return stop_after(real<int(const char*)>("unlink")(path), "remove", path);
}

// NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name)
int unlinkat(int directory, const char* name, int flags) noexcept {
    const int result = real<int(int, const char*, int)>("unlinkat")(directory, name, flags);
    if (result != 0) {
        return result;
    }
    return stop_after(0, "remove", directory == AT_FDCWD ? name : path_of(directory) + '/' + name);
}

int rmdir(const char* path) noexcept {
    return stop_after(real<int(const char*)>("rmdir")(path), "remove", path);
}

int fsync(int fd) {
    const std::string path = path_of(fd);
    return stop_after(real<int(int)>("fsync")(fd), "sync", path);
}

}  // extern "C"
