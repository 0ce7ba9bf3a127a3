#include "totem/process/time_of_day.h"

#include <ctime>

#include <fmt/chrono.h>
#include <fmt/format.h>

namespace totem::process {

std::string date_and_time(std::chrono::system_clock::time_point when) {
    const auto ms = std::chrono::floor<std::chrono::milliseconds>(when.time_since_epoch());
    const auto seconds = std::chrono::floor<std::chrono::seconds>(ms);
    const std::time_t time = seconds.count();
    std::tm local{};
    ::localtime_r(&time, &local);
    return fmt::format("{:%Y-%m-%d %H:%M:%S}.{:03}", local, (ms - seconds).count());
}

std::string time_of_day(std::chrono::system_clock::time_point when) {
    const std::string whole = date_and_time(when);
    return whole.substr(whole.find(' ') + 1);
}

}  // namespace totem::process
