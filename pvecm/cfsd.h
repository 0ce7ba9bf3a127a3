// Cfsd: the cfsd of this node as pvecm sees it, through its control socket.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "cfs/control/protocol.h"
#include "pvecm/command.h"

namespace pvecm {

// `writable`, `reason` (a word) and `reason_text`; see cfs/control/protocol.h for the rest.
using FilesStatus = cfs::control::State;

// Reasons that pvecm adds to those of cfsd.
inline constexpr std::string_view kCfsdUnused = "unused";  // no sign that this node uses cfsd
inline constexpr std::string_view kCfsdNotRunning = "not-running";
inline constexpr std::string_view kCfsdNoAnswer = "no-answer";
inline constexpr std::string_view kRingNoAnswer = "ring-no-answer";

class Cfsd {
  public:
    template <typename Value>
    using Result = totem::Result<Value, cfs::control::Error>;

    explicit Cfsd(const Context& context);

    // "/etc/pve"
    [[nodiscard]] const std::string& mount() const { return mount_; }

    // Takes at most 3 s. Without a control socket, as with cfsd 0.1.0, it reads MOUNT/.status,
    // which has no names and no saved changes.
    [[nodiscard]] FilesStatus status() const;

    [[nodiscard]] Result<cfs::control::Reply> call(const cfs::control::Request& request) const;
    // The files of a saved set on `node`, or its current files if `set` is empty.
    [[nodiscard]] Result<std::vector<cfs::control::File>> list(std::uint32_t node,
                                                               const std::string& set) const;
    // The content of a file of a saved set.
    [[nodiscard]] Result<std::string> read(std::uint32_t node, const std::string& set,
                                           const cfs::control::File& file) const;

  private:
    [[nodiscard]] FilesStatus status_from_mount() const;

    std::string socket_;
    std::string mount_;
};

}  // namespace pvecm
