// Connections to the services of the cluster engine on this machine, totemd or a corosync, through
// Debian's client libraries.
//
// An engine that is just synchronising answers "try again": it is asked again for a while. One that
// does not answer at all cannot hold up the caller either: the libraries wait without end, so an
// alarm ends the program with a line on stderr and status 1.
//
// Source: ipc.md 1, 2 and 4.
#pragma once

#include <chrono>
#include <corosync/corotypes.h>
#include <cstdint>
#include <string>
#include <thread>

namespace totemctl {

// Why there is no answer.
struct DoorError {
    std::string text;          // for stderr, without the last line end
    bool unreachable = false;  // no service was there to ask
};

// "WHAT: CS_ERR_..."
[[nodiscard]] DoorError failed(const std::string& what, cs_error_t error);

inline constexpr std::chrono::seconds kTryAgain{10};  // a synchronisation is over long before

// Ends the program when the engine is silent for too long while one of these exists.
class Patience {
  public:
    Patience();
    ~Patience();
    Patience(const Patience&) = delete;
    Patience& operator=(const Patience&) = delete;
    Patience(Patience&&) = delete;
    Patience& operator=(Patience&&) = delete;
};

// Calls until the answer is another than "try again", for at most so long.
template <typename Call>
cs_error_t repeatedly(std::chrono::seconds most, Call call) {
    constexpr std::chrono::milliseconds kPause{50};
    const auto deadline = std::chrono::steady_clock::now() + most;
    cs_error_t error = call();
    while (error == CS_ERR_TRY_AGAIN && std::chrono::steady_clock::now() < deadline) {
        std::this_thread::sleep_for(kPause);
        error = call();
    }
    return error;
}

// The same for a call that is answered at once by an engine that runs.
template <typename Call>
cs_error_t patiently(Call call) {
    const Patience patience;
    return repeatedly(kTryAgain, call);
}

// A connection, closed with its library's function.
class Door {
  public:
    using Close = cs_error_t (*)(std::uint64_t);
    using GetFd = cs_error_t (*)(std::uint64_t, int*);
    Door(Close close, GetFd get_fd) : close_(close), get_fd_(get_fd) {}
    ~Door();
    Door(const Door&) = delete;
    Door& operator=(const Door&) = delete;
    Door(Door&&) = delete;
    Door& operator=(Door&&) = delete;

    // `initialize` takes a pointer to the handle.
    template <typename Initialize>
    cs_error_t open(Initialize initialize) {
        const cs_error_t error = patiently([&] { return initialize(&handle_); });
        open_ = error == CS_OK;
        return open_ ? check_owner() : error;
    }
    [[nodiscard]] std::uint64_t handle() const { return handle_; }

  private:
    // Closes the connection to a daemon of another user than root or this one.
    cs_error_t check_owner();

    std::uint64_t handle_ = 0;
    bool open_ = false;
    Close close_;
    GetFd get_fd_;
};

}  // namespace totemctl
