// Makes SQLite treat an exceeded quota as a full disk.
//
// SQLite answers ENOSPC with SQLITE_FULL, but EDQUOT with the same code as a failing disk. The
// errno cannot be told afterwards: a commit does not record it, each file keeps that of its last
// failure for ever, and the target of VACUUM INTO is closed by then. So this replaces the system
// calls that SQLite writes with.
#pragma once

namespace cfs::sqlite {

// For all databases of the process, before the first is opened. Further calls do nothing.
void treat_quota_as_full_disk();

}  // namespace cfs::sqlite
