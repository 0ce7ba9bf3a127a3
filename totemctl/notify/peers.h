// Peers: the notifiers of the other members, reached through the process group quorate_notify.
//
// libcpg waits for a frozen daemon without end, so another thread talks to it.
#pragma once

#include <chrono>
#include <map>
#include <memory>
#include <mutex>
#include <string>

#include "totem/core/types.h"

namespace totemctl::notify {

class Peers {
  public:
    Peers();

    // Replaces what has not been sent yet.
    void announce(std::string text);
    // The last announcement of each other notifier that is in the group and not silent.
    [[nodiscard]] std::map<totem::NodeId, std::string> announcements() const;

  private:
    class Connection;
    struct Received {
        std::chrono::steady_clock::time_point at;
        std::string text;
    };
    struct Shared {
        std::mutex mutex;
        std::string outgoing;
        std::map<totem::NodeId, Received> received;
    };

    std::shared_ptr<Shared> shared_ = std::make_shared<Shared>();
};

}  // namespace totemctl::notify
