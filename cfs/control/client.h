// Sends one request to cfsd's control socket and waits for the reply.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>

#include "cfs/control/protocol.h"

namespace cfs::control {

struct CallError {
    enum class Kind : std::uint8_t {
        kNoServer,  // nothing listens there
        kNoReply,   // no valid reply came in time
        kRefused,   // the reply was an error
    };
    Kind kind{};
    std::string text;  // a line for people
};

[[nodiscard]] totem::Result<Reply, CallError> call(const std::string& socket_path,
                                                   const Request& request,
                                                   std::chrono::seconds timeout);

}  // namespace cfs::control
