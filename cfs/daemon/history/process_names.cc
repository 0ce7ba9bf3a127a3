#include "cfs/daemon/history/process_names.h"

#include <array>
#include <cerrno>
#include <fcntl.h>
#include <filesystem>
#include <string_view>
#include <unistd.h>
#include <utility>

#include "totem/core/parse_number.h"
#include "totem/core/text.h"

namespace cfs {

namespace {

constexpr std::size_t kOpenThreadsMax = 64;
constexpr std::uint32_t kNoLoginUid = ~std::uint32_t{0};

totem::net::FileDescriptor open_in_proc(std::uint32_t thread, const char* name) {
    const std::string path = totem::text("/proc/{}/{}", thread, name);
    return totem::net::FileDescriptor(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
}

// Empty if its thread is gone.
std::string beginning_of(const totem::net::FileDescriptor& file) {
    std::array<char, 256> text{};
    const ssize_t size = ::pread(file.get(), text.data(), text.size(), 0);
    return {text.data(), size > 0 ? static_cast<std::size_t>(size) : 0};
}

}  // namespace

ProcessNames::ProcessNames() {
    std::error_code error;
    usable_ = std::filesystem::read_symlink("/proc/self", error) == std::to_string(::getpid());
}

std::optional<ProcessName> ProcessNames::read(std::uint32_t thread) {
    if (const auto found = open_.find(thread); found != open_.end()) {
        if (auto name = read(found->second)) {
            return name;
        }
    }
    std::erase_if(open_, [](const auto& each) { return !read(each.second); });
    auto files = usable_ ? open(thread) : std::nullopt;
    auto name = files ? read(*files) : std::nullopt;
    // Only `loginuid` tells that the thread has ended while its process goes on.
    if (files && name && files->loginuid.valid()) {
        if (open_.size() >= kOpenThreadsMax) {
            open_.erase(open_.begin());
        }
        open_.insert_or_assign(thread, std::move(*files));
    }
    return name;
}

// The kernel escapes line breaks in the name that comes before the field.
std::optional<ProcessNames::OpenFiles> ProcessNames::open(std::uint32_t thread) {
    constexpr std::string_view kField = "\nTgid:\t";
    const std::string status = beginning_of(open_in_proc(thread, "status"));
    const std::size_t at = status.find(kField);
    const auto process = at == std::string::npos
                             ? std::nullopt
                             : totem::leading_number<std::uint32_t>(
                                   std::string_view(status).substr(at + kField.size()));
    if (!process) {
        return std::nullopt;
    }
    totem::net::FileDescriptor loginuid = open_in_proc(thread, "loginuid");
    if (!loginuid.valid() && errno != ENOENT) {
        return std::nullopt;  // the uid would pass for the login
    }
    return OpenFiles{*process, open_in_proc(*process, "comm"), std::move(loginuid)};
}

std::optional<ProcessName> ProcessNames::read(const OpenFiles& files) {
    const auto login = files.loginuid.valid()
                           ? totem::leading_number<std::uint32_t>(beginning_of(files.loginuid))
                           : kNoLoginUid;
    std::string program = login ? beginning_of(files.comm) : "";
    if (!program.ends_with('\n')) {
        return std::nullopt;
    }
    program.pop_back();
    return ProcessName{files.process, std::move(program),
                       login == kNoLoginUid ? std::nullopt : login};
}

}  // namespace cfs
