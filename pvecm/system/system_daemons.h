// SystemDaemons: the real daemons, run by systemd, or directly on a machine without it.
//
// A daemon that is started directly logs to /var/log/corosync/PROGRAM.log.
#pragma once

#include "pvecm/daemons.h"

namespace pvecm {

class SystemDaemons final : public Daemons {
  public:
    [[nodiscard]] bool is_running(Daemon daemon) override;
    [[nodiscard]] totem::Result<void> start(Daemon daemon) override;
    [[nodiscard]] totem::Result<void> stop(Daemon daemon) override;
    [[nodiscard]] totem::Result<void> set_enabled(Daemon daemon, bool enabled) override;
    [[nodiscard]] totem::Result<void> store_backlog() override;
};

// Whether this program came with the Debian package, which ships share/quorate/packaged.
[[nodiscard]] bool is_packaged();

}  // namespace pvecm
