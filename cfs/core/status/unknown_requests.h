// UnknownRequests: the calls and metric formats that clients have lately used and cfsd does not
// know. They are the sign of a newer Proxmox VE.
#pragma once

#include <chrono>
#include <cstddef>
#include <map>
#include <string>
#include <vector>

#include "totem/core/types.h"

namespace cfs {

class UnknownRequests {
  public:
    static constexpr std::size_t kCountMax = 8;
    static constexpr std::chrono::hours kLifetime{1};

    // Returns whether `what` has entered the list.
    bool note(totem::Instant now, const std::string& what) {
        std::erase_if(ends_, [now](const auto& each) { return now >= each.second; });
        return (ends_.size() < kCountMax || ends_.contains(what)) &&
               ends_.insert_or_assign(what, now + kLifetime).second;
    }

    [[nodiscard]] std::vector<std::string> recent(totem::Instant now) const {
        std::vector<std::string> list;
        for (const auto& [what, end] : ends_) {
            if (now < end) {
                list.push_back(what);
            }
        }
        return list;
    }

  private:
    std::map<std::string, totem::Instant> ends_;
};

}  // namespace cfs
