#include "totem/process/time_of_day.h"

#include <ctime>
#include <format>

namespace totem::process {

std::string date_and_time(std::chrono::system_clock::time_point when) {
    const auto ms = std::chrono::floor<std::chrono::milliseconds>(when.time_since_epoch());
    const std::time_t time = std::chrono::floor<std::chrono::seconds>(ms).count();
    std::tm local{};
    ::localtime_r(&time, &local);
    using LocalTime = std::chrono::local_time<std::chrono::milliseconds>;
    return std::format("{:%F %T}", LocalTime(ms + std::chrono::seconds(local.tm_gmtoff)));
}

std::string time_of_day(std::chrono::system_clock::time_point when) {
    const std::string whole = date_and_time(when);
    return whole.substr(whole.find(' ') + 1);
}

}  // namespace totem::process
