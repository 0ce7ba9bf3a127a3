// Delivery: hands one notification to sendmail and to each hook, all at the same time.
#pragma once

#include <string>
#include <vector>

#include "totem/process/child_process.h"
#include "totemctl/notify/message.h"

namespace totemctl::notify {

inline constexpr const char* kHookDirectory = "/etc/quorate/notify.d";

// The paths of sendmail, if it is installed, and of the hooks.
[[nodiscard]] std::vector<std::string> recipients();
[[nodiscard]] std::string no_recipient_text();

class Delivery {
  public:
    // Starts the programs. They share this process's stdout and stderr.
    Delivery(const Notification& notification, const std::vector<std::string>& paths);

    // Never waits. When all programs have ended, it records the errors for `pvecm health`.
    [[nodiscard]] bool poll();
    // A line each.
    [[nodiscard]] const std::string& errors() const { return errors_; }
    // The paths of the programs that have succeeded.
    [[nodiscard]] const std::vector<std::string>& reached() const { return reached_; }

  private:
    struct Child {
        std::string path;
        totem::process::ChildProcess process;
    };

    void start(const std::string& path, const Notification& notification);

    std::vector<Child> running_;
    std::vector<std::string> reached_;
    std::string errors_;
};

}  // namespace totemctl::notify
