// ProcessNames: what /proc says of a thread without taking any lock that the thread could hold.
//
// It keeps the files of recent threads open, since opening them costs ten times as much as reading.
// Such a descriptor belongs to its thread, and not to a later one with the same number.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "totem/net/file_descriptor.h"

namespace cfs {

struct ProcessName {
    std::uint32_t process = 0;
    std::string program{};                 // the `comm` of the process, not that of the thread
    std::optional<std::uint32_t> login{};  // `loginuid`, which survives sudo and su
};

class ProcessNames {
  public:
    ProcessNames();

    // Absent if the thread is gone, or cannot be seen from here.
    [[nodiscard]] std::optional<ProcessName> read(std::uint32_t thread);

  private:
    struct OpenFiles {
        std::uint32_t process = 0;
        totem::net::FileDescriptor comm;
        totem::net::FileDescriptor loginuid;  // not valid on a kernel without auditing
    };

    [[nodiscard]] static std::optional<OpenFiles> open(std::uint32_t thread);
    [[nodiscard]] static std::optional<ProcessName> read(const OpenFiles& files);

    bool usable_ = false;  // /proc has the numbers of this daemon's pid namespace
    std::map<std::uint32_t, OpenFiles> open_;
};

}  // namespace cfs
