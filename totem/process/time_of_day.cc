#include "totem/process/time_of_day.h"

#include <ctime>

#include "totem/core/text.h"

namespace totem::process {

std::string date_and_time(std::chrono::system_clock::time_point when) {
    const auto ms = std::chrono::floor<std::chrono::milliseconds>(when.time_since_epoch());
    const auto seconds = std::chrono::floor<std::chrono::seconds>(ms);
    const std::time_t time = seconds.count();
    std::tm local{};
    ::localtime_r(&time, &local);
    return totem::text("{:04}-{:02}-{:02} {:02}:{:02}:{:02}.{:03}", local.tm_year + 1900,
                       local.tm_mon + 1, local.tm_mday, local.tm_hour, local.tm_min, local.tm_sec,
                       (ms - seconds).count());
}

std::string time_of_day(std::chrono::system_clock::time_point when) {
    const std::string whole = date_and_time(when);
    return whole.substr(whole.find(' ') + 1);
}

}  // namespace totem::process
