#include "totemctl/engine/door.h"

#include <csignal>
#include <iostream>
#include <string_view>
#include <unistd.h>
#include <utility>

#include "totem/host/daemon_owner.h"

namespace totemctl {

DoorError failed(const std::string& what, cs_error_t error) {
    return {what + ": " + ::cs_strerror(error)};
}

Patience::Patience() {
    constexpr unsigned kSilenceSeconds = 20;
    std::signal(SIGALRM, [](int) {
        constexpr std::string_view kLine =
            "the cluster engine does not answer: it is stopped or stuck; look at its log\n";
        static_cast<void>(!::write(STDERR_FILENO, kLine.data(), kLine.size()));
        ::_exit(1);
    });
    ::alarm(kSilenceSeconds);
}

Patience::~Patience() { ::alarm(0); }

cs_error_t Door::check_owner() {
    int fd = -1;
    if (get_fd_(handle_, &fd) == CS_OK && totem::host::daemon_is_trusted(fd)) {
        return CS_OK;
    }
    static bool reported = false;
    if (!std::exchange(reported, true)) {
        std::cerr << "the ring daemon: " << totem::host::kUntrustedDaemon << '\n';
    }
    close_(handle_);
    open_ = false;
    return CS_ERR_ACCESS;
}

Door::~Door() {
    if (open_) {
        close_(handle_);
    }
}

}  // namespace totemctl
