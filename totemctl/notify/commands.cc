#include "totemctl/notify/commands.h"

#include <fstream>
#include <iostream>
#include <thread>
#include <unistd.h>

#include <systemd/sd-daemon.h>

#include "totem/process/probe.h"
#include "totemctl/health/files_text.h"
#include "totemctl/notify/delivery.h"

namespace totemctl::notify {

namespace {

bool switch_unit(const char* verb) {
    if (sd_booted() <= 0) {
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

std::string unit_state() {
    if (sd_booted() <= 0) {
        return "systemd is not running. Notifications are on while 'totemctl notify run' runs.";
    }
    const auto ask = [](const char* question) {
        return totem::process::Probe(
                   std::vector<std::string>{"systemctl", question, "quorate-notify"})
            .wait(std::chrono::seconds(10));
    };
    const auto active = ask("is-active");
    const auto enabled = ask("is-enabled");
    if (!active || !enabled) {
        return "systemctl does not answer, so it is not known whether notifications are on.";
    }
    if (active->status == 0) {
        return enabled->status == 0 ? "Notifications are on for this node."
                                    : "Notifications are on for this node, until it reboots.";
    }
    return enabled->status == 0
               ? "Notifications are enabled, but do not run: see systemctl status quorate-notify"
               : "Notifications are off for this node. To turn them on: totemctl notify on";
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

bool show_status() {
    std::cout << unit_state() << '\n'
              << (recipients().empty() ? no_recipient_text() : "Recipients:\n");
    list_recipients();
    std::ifstream errors(health::kNotifyErrorsFile);
    for (std::string line; std::getline(errors, line);) {
        std::cout << "The last message failed: " << line << '\n';
    }
    return true;
}

bool send_test() {
    Delivery delivery(notification_of({}, ""), recipients());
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
