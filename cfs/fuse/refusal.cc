#include "cfs/fuse/refusal.h"

#include <cerrno>

namespace cfs {

int errno_of(const Done& done) noexcept {
    switch (done.refusal) {
        case Refusal::kNone:
            return static_cast<int>(done.outcome.error);
        case Refusal::kNotWritable:
            return EACCES;
        case Refusal::kBusy:
            return EBUSY;
        case Refusal::kDiskFull:
            return ENOSPC;
        case Refusal::kUncertain:
            return ETIMEDOUT;
    }
    return EIO;
}

}  // namespace cfs
