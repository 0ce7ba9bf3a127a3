// HostFacts: what the rejoin agent must know of files that come and go, looked up by a thread.
//
// On a host that is short of memory, even looking up a name reads the disk, for seconds.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>

#include "reconfig/rejoin/setup.h"
#include "totemd/options.h"

namespace totem::daemon {

class HostFacts {
  public:
    struct Facts {
        bool uses_cfsd = false;
        std::uint64_t removed_copy = 0;  // the version of a replaced edit whose copy is gone
        std::optional<reconfig::rejoin::ReplacedEdit> replaced{};  // absent without a valid copy
        friend bool operator==(const Facts&, const Facts&) = default;
    };

    // Looks once itself. The thread calls `changed` after each change, while this object exists.
    HostFacts(CommandLine line, std::function<void()> changed);
    ~HostFacts();
    HostFacts(const HostFacts&) = delete;
    HostFacts& operator=(const HostFacts&) = delete;
    HostFacts(HostFacts&&) = delete;
    HostFacts& operator=(HostFacts&&) = delete;

    // Has the thread look again, also for the copy of version `replaced` unless that is 0.
    void refresh(std::uint64_t replaced);
    [[nodiscard]] Facts latest() const;

  private:
    struct Shared;
    std::shared_ptr<Shared> shared_;
};

}  // namespace totem::daemon
