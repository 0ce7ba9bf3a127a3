// Cfsd: the cfsd of this node as pvecm sees it, through its control socket.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

#include "cfs/control/protocol.h"
#include "pvecm/command.h"
#include "pvecm/diagnosis/sources.h"
#include "totemctl/health/files_status.h"

namespace pvecm {

using totemctl::health::FilesStatus;
using totemctl::health::kCfsdNoAnswer;
using totemctl::health::kCfsdNotRunning;
using totemctl::health::kCfsdUnused;

class Cfsd {
  public:
    template <typename Value>
    using Result = totem::Result<Value, cfs::control::Error>;

    explicit Cfsd(const Context& context);

    // "/etc/pve"
    [[nodiscard]] const std::string& mount() const { return mount_; }

    // Commands decide by it, so it waits for a slow cfsd as long as call() does.
    [[nodiscard]] FilesStatus status() const;
    // Quorum as Proxmox's programs check it: by the mode of the link `local`.
    [[nodiscard]] bool shows_quorum() const;
    // Unlike `status.writable`, it stays true while the replicas of a quorate ring compare their
    // states, as they do whenever a node returns. A write then only waits.
    [[nodiscard]] bool takes_writes(const FilesStatus& status) const;
    [[nodiscard]] bool takes_writes() const { return takes_writes(status()); }

    [[nodiscard]] Result<cfs::control::Reply> call(const cfs::control::Request& request) const;
    [[nodiscard]] Result<cfs::control::Reply> call(const cfs::control::Request& request,
                                                   std::chrono::seconds timeout) const;
    // The files of a saved set on `node`, or its current files if `set` is empty.
    [[nodiscard]] Result<std::vector<cfs::control::File>> list(std::uint32_t node,
                                                               const std::string& set) const;
    // The content of a file of a saved set.
    [[nodiscard]] Result<std::string> read(std::uint32_t node, const std::string& set,
                                           const cfs::control::File& file) const;

  private:
    totemctl::health::Sources paths_;
    std::string mount_;
};

}  // namespace pvecm
