#include "totemctl/notify/commands.h"

#include <iostream>
#include <thread>
#include <unistd.h>

#include "totem/process/probe.h"
#include "totemctl/health/files_text.h"
#include "totemctl/notify/delivery.h"

namespace totemctl::notify {

namespace {

bool switch_unit(const char* verb) {
    if (::access("/run/systemd/system", F_OK) != 0) {
        std::cerr << "systemd is not running. Start and stop 'totemctl notify run' as a service of "
                     "your init system.\n";
        return false;
    }
    const auto outcome =
        totem::process::Probe(std::vector<std::string>{"systemctl", verb, "--now", "--quiet",
                                                       "quorate-notify.service"})
            .wait(std::chrono::seconds(50));
    std::cerr << (outcome ? outcome->output : "systemctl does not answer\n");
    return outcome && outcome->status == 0;
}

void list_recipients() {
    for (const std::string& path : recipients()) {
        std::cout << (path.starts_with(kHookDirectory) ? "  the hook " : "  root, by mail through ")
                  << health::printable_path(path) << '\n';
    }
}

}  // namespace

bool turn_on() {
    if (recipients().empty()) {
        std::cerr << no_recipient_text();
        return false;
    }
    if (!switch_unit("enable")) {
        return false;
    }
    std::cout << "Notifications are on for this node. They go to:\n";
    list_recipients();
    std::cout << "Turn them on on every node, since a node that is dead sends nothing.\n";
    return true;
}

bool turn_off() {
    if (!switch_unit("disable")) {
        return false;
    }
    ::unlink(health::kNotifyErrorsFile);
    std::cout << "Notifications are off for this node.\n";
    return true;
}

bool send_test() {
    Delivery delivery(notification_of({}));
    while (!delivery.poll()) {
        std::this_thread::sleep_for(std::chrono::milliseconds(20));
    }
    std::cerr << delivery.errors();
    if (!delivery.errors().empty()) {
        return false;
    }
    std::cout << "A test message was handed to:\n";
    list_recipients();
    return true;
}

}  // namespace totemctl::notify
