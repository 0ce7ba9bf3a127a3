// Daemons: starts and stops this machine's daemons. Tests pass a fake.
#pragma once

#include <cstdint>
#include <string>

#include "totem/core/result.h"

namespace pvecm {

enum class Daemon : std::uint8_t {
    kRing,        // totemd
    kFiles,       // cfsd
    kLocalFiles,  // cfsd in local mode, which systemd never runs
    kQdevice,     // corosync-qdevice
};

// Each change does nothing if it is in effect already.
class Daemons {
  public:
    Daemons() = default;
    Daemons(const Daemons&) = delete;
    Daemons& operator=(const Daemons&) = delete;
    Daemons(Daemons&&) = delete;
    Daemons& operator=(Daemons&&) = delete;
    virtual ~Daemons() = default;

    [[nodiscard]] virtual bool is_running(Daemon daemon) = 0;
    // Returns once the daemon reports that it is ready.
    [[nodiscard]] virtual totem::Result<void> start(Daemon daemon) = 0;
    // Returns once the process has ended.
    [[nodiscard]] virtual totem::Result<void> stop(Daemon daemon) = 0;
    // Whether it starts at boot. Without systemd this has no effect.
    [[nodiscard]] virtual totem::Result<void> set_enabled(Daemon daemon, bool enabled) = 0;
    // Returns once the database of the stopped cfsd has the changes that a slow disk held up.
    [[nodiscard]] virtual totem::Result<void> store_backlog() = 0;

    [[nodiscard]] totem::Result<void> restart(Daemon daemon) {
        auto done = stop(daemon);
        return done ? start(daemon) : done;
    }
};

}  // namespace pvecm
