#include "totemd/report/pause_report.h"

#include <utility>

#include "totem/core/text.h"
#include "totem/process/time_of_day.h"

namespace totem::daemon {

std::string PauseReport::on_pause(const Pause& pause) {
    using Milliseconds = std::chrono::milliseconds;
    const bool quiet = told_ && pause.at - *told_ < kQuiet;
    if (quiet && pause.late <= longest_) {
        ++untold_;
        return {};
    }
    told_ = pause.at;
    longest_ = pause.late;
    const unsigned untold = std::exchange(untold_, 0);
    return totem::text(
        "totemd main process was not scheduled for {} to {} ms (threshold is {} ms, the deadline "
        "was {}); the token may be lost. Consider token timeout increase.{}",
        std::chrono::floor<Milliseconds>(pause.late).count(),
        std::chrono::ceil<Milliseconds>(pause.most).count(),
        std::chrono::floor<Milliseconds>(pause.allowed).count(),
        process::time_of_day(pause.deadline),
        untold == 0 ? "" : totem::text(" Shorter pauses since the last report: {}.", untold));
}

}  // namespace totem::daemon
