// LogLines: chooses the versions that `pvecm log` prints, and counts them.
#pragma once

#include <cstddef>
#include <map>
#include <string>
#include <utility>

#include "pvecm/history/file_history.h"

namespace pvecm::history {

class LogLines {
  public:
    struct Limits {
        std::size_t lines = 0;  // 0: none
        bool per_file = false;  // the log of a directory has at most kLinesPerFile of one file
    };
    static constexpr std::size_t kLinesPerFile = 5;

    LogLines(std::string path, cfs::control::HistoryFilter filter, Limits limits)
        : path_(std::move(path)), filter_(std::move(filter)), limits_(limits) {}

    [[nodiscard]] const std::string& path() const { return path_; }
    [[nodiscard]] const cfs::control::HistoryFilter& filter() const { return filter_; }

    // Whether this version gets a line. Takes them newest first.
    bool take(const FileVersion& version) {
        if (!passes(version, filter_)) {
            return false;
        }
        const bool skipped =
            limits_.per_file && version.path != path_ && ++by_file_[version.path] > kLinesPerFile;
        full_ = limits_.lines != 0 && count_ == limits_.lines;
        const bool shown = !skipped && !full_;
        more_ = more_ || !shown;
        count_ += shown ? 1 : 0;
        return shown;
    }
    // No later version gets a line, and has_more() is true.
    [[nodiscard]] bool is_full() const { return full_; }
    [[nodiscard]] bool has_more() const { return more_; }

  private:
    std::string path_;
    cfs::control::HistoryFilter filter_;
    Limits limits_;
    std::map<std::string, std::size_t> by_file_;
    std::size_t count_ = 0;
    bool full_ = false;
    bool more_ = false;
};

}  // namespace pvecm::history
