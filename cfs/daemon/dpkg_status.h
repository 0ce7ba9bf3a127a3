// DpkgStatus: reads dpkg's database whenever it has changed, since Proxmox VE may be upgraded while
// cfsd runs.
#pragma once

#include <filesystem>
#include <optional>
#include <string>
#include <utility>

#include "totem/process/read_file.h"

namespace cfs {

class DpkgStatus {
  public:
    explicit DpkgStatus(std::string path) : path_(std::move(path)) {}

    // Calls `use` with a text that is new. Says what went wrong; empty: nothing.
    template <typename Use>
    [[nodiscard]] std::string read_if_changed(const Use& use) {
        std::error_code error;
        const auto written = std::filesystem::last_write_time(path_, error);
        if (error || written == written_) {
            return {};
        }
        const auto text = totem::process::read_file(path_);
        if (!text) {
            return "the version of Proxmox VE is unknown: " + path_ + ": " +
                   totem::process::read_file_problem(text.error());
        }
        written_ = written;
        use(*text);
        return {};
    }

  private:
    std::string path_;
    std::optional<std::filesystem::file_time_type> written_;  // when it was last read
};

}  // namespace cfs
