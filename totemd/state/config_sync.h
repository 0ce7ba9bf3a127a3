// ConfigSync: syncs the corosync.conf that the daemon has loaded.
//
// Neither cfsd nor an editor promises that the file is on the disk. The daemon runs it at once, but
// this host must not count towards its confirmation while a power cut could bring the old one back.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include <boost/asio/io_context.hpp>

#include "reconfig/rejoin/setup.h"
#include "totemd/state/disk_thread.h"

namespace totem::daemon {

class ConfigSync {
  public:
    // Called from the loop after a sync, with an errno or 0. A failed sync is repeated.
    using Done = std::function<void(int error)>;
    // `synced` is the last file that is known to have been on the disk.
    ConfigSync(boost::asio::io_context& io, std::string path, reconfig::rejoin::FileId synced,
               Done done);

    // Starts the sync of a new file. Returns the value for Setup::synced_version.
    [[nodiscard]] std::optional<std::uint64_t> follow(const reconfig::rejoin::Setup& setup);

  private:
    boost::asio::io_context* io_;
    std::string path_;
    Done done_;
    reconfig::rejoin::FileId synced_;
    reconfig::rejoin::FileId loaded_;  // the last that was read from the host's file
    DiskThread thread_{"totemd-sync"};
};

}  // namespace totem::daemon
