// Limits the memory that a user ties up in open handles, each of which holds a listing or a text.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <sys/types.h>

namespace cfs {

class HandleBudget {
  public:
    // Replaces the handle's earlier charge. False if the user's other handles have reached the
    // limit, so a single one may have any size. Root has no limit.
    [[nodiscard]] bool charge(std::uint64_t handle, uid_t user, std::size_t bytes) {
        release(handle);
        if (user != 0 && by_user_[user] >= kBytesPerUser) {
            return false;
        }
        by_user_[user] += bytes;
        charges_[handle] = {user, bytes};
        return true;
    }

    void release(std::uint64_t handle) {
        if (const auto held = charges_.extract(handle)) {
            by_user_[held.mapped().user] -= held.mapped().bytes;
        }
    }

  private:
    static constexpr std::size_t kBytesPerUser = std::size_t{16} << 20U;

    struct Charge {
        uid_t user = 0;
        std::size_t bytes = 0;
    };

    std::map<std::uint64_t, Charge> charges_;  // by handle
    std::map<uid_t, std::size_t> by_user_;
};

}  // namespace cfs
