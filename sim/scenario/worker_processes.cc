#include "sim/scenario/worker_processes.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <cmath>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <map>
#include <poll.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <system_error>
#include <unistd.h>
#include <utility>
#include <vector>

#include "sim/scenario/workers.h"
#include "totem/core/text.h"

namespace sim {

namespace {

using Work = std::function<std::string(std::uint64_t)>;
using OnProgress = std::function<void(double)>;

constexpr const char* kProgressKind = "progress";
constexpr double kProgressScale = 1e9;

// A request is one text, the index. A reply is two: Crash::kind or nothing, and the rest. Any
// number of replies with kProgressKind may come before it.
bool send_text(int socket, const std::string& text) {
    const std::size_t size = text.size();
    return ::send(socket, &size, sizeof size, MSG_NOSIGNAL) == sizeof size &&
           ::send(socket, text.data(), size, MSG_NOSIGNAL) == static_cast<ssize_t>(size);
}

bool receive_all(int socket, void* to, std::size_t size) {
    return size == 0 || ::recv(socket, to, size, MSG_WAITALL) == static_cast<ssize_t>(size);
}

std::optional<std::string> receive_text(int socket) {
    std::size_t size = 0;
    if (!receive_all(socket, &size, sizeof size)) {
        return std::nullopt;
    }
    std::string text(size, '\0');
    return receive_all(socket, text.data(), size) ? std::optional(std::move(text)) : std::nullopt;
}

// Negative outside a worker.
int& socket_to_parent() {
    static int socket = -1;
    return socket;
}

bool reply_to_parent(const std::string& kind, const std::string& text) {
    std::fflush(stdout);
    return send_text(socket_to_parent(), kind) && send_text(socket_to_parent(), text);
}

// An exception must not unwind into the parent's code.
[[noreturn]] void serve_parent(pid_t parent, int socket, const Work& work) noexcept {
    socket_to_parent() = socket;
    ::prctl(PR_SET_PDEATHSIG, SIGKILL);  // NOLINT(cppcoreguidelines-pro-type-vararg): its interface
    for (bool wanted = ::getppid() == parent; wanted;) {
        const auto index = receive_text(socket);
        wanted = index && reply_to_parent({}, work(std::stoull(*index)));
    }
    std::exit(0);  // NOLINT(concurrency-mt-unsafe): coverage and leak checks report at the exit
}

struct WorkerProcess {
    pid_t pid = 0;
    int socket = -1;
    std::optional<std::uint64_t> index{};  // of its present work
};

// Waits for the end of its present work. Returns the status of waitpid().
int end_worker(const WorkerProcess& worker) {
    ::shutdown(worker.socket, SHUT_RDWR);  // younger workers have inherited this end
    ::close(worker.socket);
    int status = 0;
    ::waitpid(worker.pid, &status, 0);
    return status;
}

std::string ending_text(int status) {
    return WIFSIGNALED(status)
               ? totem::text("the simulator ended with signal {}", WTERMSIG(status))
               : totem::text("the simulator ended with exit status {}", WEXITSTATUS(status));
}

class ProcessPool {
  public:
    ProcessPool(unsigned jobs, const Work& work) : jobs_(jobs), work_(&work) {}

    // False if no process is free, and none can be added.
    [[nodiscard]] bool start(std::uint64_t index) {
        auto free = std::ranges::find_if(workers_, [](const auto& one) { return !one.index; });
        if (free == workers_.end()) {
            if (workers_.size() >= jobs_ || !add_worker()) {
                return false;
            }
            free = workers_.end() - 1;
        }
        free->index = index;
        std::fflush(stdout);
        send_text(free->socket, std::to_string(index));  // collect() notices a dead process
        return true;
    }

    [[nodiscard]] bool empty() const { return workers_.empty(); }

    // Waits for a process that works, and adds its result or passes on its progress.
    void collect(std::map<std::uint64_t, WorkResult>& results, const OnProgress& on_progress) {
        std::vector<pollfd> sockets;
        sockets.reserve(workers_.size());
        for (const WorkerProcess& worker : workers_) {
            sockets.push_back({worker.index ? worker.socket : -1, POLLIN, 0});
        }
        ::poll(sockets.data(), sockets.size(), -1);
        const auto ready =
            std::ranges::find_if(sockets, [](const pollfd& one) { return one.revents != 0; });
        if (ready == sockets.end()) {
            return;
        }
        const auto worker = workers_.begin() + (ready - sockets.begin());
        const auto kind = receive_text(worker->socket);
        auto text = receive_text(worker->socket);
        if (kind == kProgressKind && text) {
            if (on_progress) {
                on_progress(static_cast<double>(std::stoll(*text)) / kProgressScale);
            }
            return;
        }
        const std::uint64_t index = std::exchange(worker->index, std::nullopt).value_or(0);
        if (kind && text && kind->empty()) {
            results.emplace(index, std::move(*text));
            return;
        }
        const int status = end_worker(*worker);
        workers_.erase(worker);
        results.emplace(index, std::unexpected{kind && text ? Crash{*kind, *text}
                                                            : Crash{"crash", ending_text(status)}});
    }

    // A sanitizer reports leaks by the exit status. A crash in work that nobody wants is no error.
    [[nodiscard]] totem::Result<void> end() {
        totem::Result<void> ended;
        for (const WorkerProcess& worker : std::exchange(workers_, {})) {
            const int status = end_worker(worker);
            if (status != 0 && !(worker.index && WIFSIGNALED(status))) {
                ended = std::unexpected{"a process of " + ending_text(status)};
            }
        }
        return ended;
    }

  private:
    bool add_worker() {
        std::array<int, 2> ends{};
        if (::socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends.data()) != 0) {
            return false;
        }
        std::fflush(nullptr);
        const pid_t parent = ::getpid();
        const pid_t child = ::fork();
        if (child == 0) {
            ::close(ends[0]);
            serve_parent(parent, ends[1], *work_);
        }
        ::close(ends[1]);
        if (child < 0) {
            ::close(ends[0]);
            return false;
        }
        workers_.push_back({child, ends[0]});
        return true;
    }

    unsigned jobs_;
    const Work* work_;
    std::vector<WorkerProcess> workers_;
};

}  // namespace

totem::Result<void> run_in_processes(
    std::uint64_t count, unsigned jobs, const Work& work,
    const std::function<bool(std::uint64_t, const WorkResult&)>& take,
    const OnProgress& on_progress) {
    ProcessPool pool(jobs, work);
    std::map<std::uint64_t, WorkResult> results;
    std::uint64_t started = 0;
    for (std::uint64_t taken = 0; taken < count;) {
        if (const auto result = results.extract(taken)) {
            count = take(taken++, result.mapped()) ? count : 0;
            continue;
        }
        while (started < std::min(count, taken + kAheadPerJob * jobs) && pool.start(started)) {
            ++started;
        }
        if (pool.empty()) {
            return std::unexpected{"cannot start a process: " +
                                   std::generic_category().message(errno)};
        }
        pool.collect(results, on_progress);
    }
    return pool.end();
}

void send_progress(double value) {
    if (socket_to_parent() >= 0) {
        reply_to_parent(kProgressKind, std::to_string(std::llround(value * kProgressScale)));
    }
}

void crash_if_worker(const Crash& crash) {
    if (socket_to_parent() >= 0) {
        reply_to_parent(crash.kind, crash.text);
        std::_Exit(0);
    }
}

}  // namespace sim
