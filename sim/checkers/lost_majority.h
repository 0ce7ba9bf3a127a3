// The exception that most file checkers share: see FileLedger::trusted().
#pragma once

#include "sim/trace/file_ledger.h"

namespace sim {

inline constexpr const char* kLostMajority = "too many lost or removed disks";

// The excuse while it lasts, or null.
inline const char* lost_majority(const FileLedger& ledger) {
    const char* const cause = ledger.disks_trusted() ? "a lost backlog" : kLostMajority;
    return ledger.trusted() ? nullptr : cause;
}

}  // namespace sim
