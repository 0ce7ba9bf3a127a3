// Session: the machines of one run of `pvecm preflight`, which it takes through the test in step.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "pvecm/command.h"
#include "pvecm/preflight/survey.h"
#include "pvecm/remote/remote_host.h"

namespace pvecm::preflight {

class Session {
  public:
    struct Run {
        std::uint64_t token = 0;
        unsigned long_seconds = 0;                  // 0: without the long test
        std::function<void(double done)> progress;  // from 0 to 1
    };

    // Logs in to each peer. A machine that is named twice, or is this one, counts once.
    [[nodiscard]] Result<void> connect(Context& context, const std::vector<std::string>& peers);
    [[nodiscard]] const std::vector<Machine>& machines() const { return machines_; }

    // Fills in the ports, the arrivals and `sent`.
    [[nodiscard]] Result<void> measure(Survey& survey, const Run& run);

  private:
    [[nodiscard]] Result<void> add(Result<RemoteHost> host);
    // All machines work on it at once. Their replies are in replies_.
    [[nodiscard]] Result<void> ask_all(const std::string& request, Message arguments = {});
    [[nodiscard]] Result<void> open_sockets(Survey& survey, std::uint64_t token);
    [[nodiscard]] Result<void> collect(Survey& survey);

    std::vector<RemoteHost> hosts_;
    std::vector<Machine> machines_;      // parallel to hosts_
    std::vector<Message> descriptions_;  // likewise
    std::vector<Message> replies_;       // likewise
};

}  // namespace pvecm::preflight
