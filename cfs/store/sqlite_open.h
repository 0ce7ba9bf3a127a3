// Creating and opening the database file, and making files durable.
#pragma once

#include <string>
#include <string_view>

#include "cfs/store/sqlite.h"
#include "totem/core/result.h"

namespace cfs::sqlite {

// A checkpoint comes after so many frames, and then a longer log is cut to this size.
inline constexpr int kCheckpointFrames = 4096;
inline constexpr std::int64_t kLogBytesKept = 8388608;

// Creates the database if there is none, and locks it. A file that is not ours, or of a later
// format, is refused untouched. kNoSpace: the disk is too full for this.
[[nodiscard]] totem::Result<Database, StoreError> open_for_writing(const std::string& path,
                                                                   bool accept_cut_log);
// What a killed process has written may be in memory only. This must succeed before the next write.
[[nodiscard]] totem::Result<void, StoreError> make_durable(Database& database,
                                                           const std::string& path);

// Only after open_for_writing() gave kNoSpace. It needs no room, and what it reads may not be
// durable. If the database could not be created, the result is an empty one in memory.
[[nodiscard]] totem::Result<Database, StoreError> open_for_reading(const std::string& path);

// Any SQLite database, with the flags of sqlite3_open_v2 or the parameters of a URI. A failure
// shows in the first statement.
[[nodiscard]] Database open_handle(const std::string& path, int flags);
[[nodiscard]] Database open_read_only(const std::string& path, const char* parameters);

// Whether open_for_writing() would take the header that is in the file now.
[[nodiscard]] bool has_our_header(const Database& database);
// As error_of(). The store's statements fit its tables, so one that is rejected shows damage too.
[[nodiscard]] StoreError store_error(const Database& database, const std::string& path,
                                     std::string_view what);

[[nodiscard]] bool exists(const std::string& path);
// An empty file with mode 0600. False, with errno set, if it exists or cannot be created.
[[nodiscard]] bool create_private_file(const std::string& path);
// Syncs the file and its directory.
[[nodiscard]] bool sync_file(const std::string& path);
// "PATH: WHAT: the text of errno"
[[nodiscard]] StoreError system_error(const std::string& path, std::string_view what);

}  // namespace cfs::sqlite
