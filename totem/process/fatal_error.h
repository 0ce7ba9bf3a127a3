// The errors with which a daemon ended, kept beside its pid file for `pvecm explain`. That
// directory is in memory, so it works on a full disk and forgets at a reboot.
#pragma once

#include <string>
#include <string_view>

namespace totem::process {

// /run/cfsd.error for /run/cfsd.pid. It has an error in each line.
[[nodiscard]] std::string fatal_error_path(const std::string& pid_path);

// At the start of a daemon, unless another one runs. Removes the file of the last run.
void keep_fatal_errors(const std::string& pid_path);
// Log calls this for each error, in any thread.
void note_error(std::string_view text);
// Writes the errors of the last seconds, if keep_fatal_errors() was called.
void leave_fatal_errors();

}  // namespace totem::process
