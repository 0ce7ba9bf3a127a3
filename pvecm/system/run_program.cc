#include "pvecm/system/run_program.h"

#include <fcntl.h>
#include <sys/mman.h>

#include "totem/core/text.h"
#include "totem/net/file_descriptor.h"
#include "totem/process/child_process.h"

namespace pvecm {

totem::Result<ChildOutput> run_for_output(const std::vector<std::string>& words,
                                          std::chrono::seconds timeout) {
    const totem::net::FileDescriptor nothing(::open("/dev/null", O_RDONLY | O_CLOEXEC));
    const totem::net::FileDescriptor output(::memfd_create("output", MFD_CLOEXEC));
    auto child = totem::process::ChildProcess::start(
        words, {.in = nothing.get(), .out = output.get(), .err = output.get()});
    if (!child) {
        return std::unexpected{child.error()};
    }
    const auto status = child->wait(timeout);
    return ChildOutput{status, totem::process::content_of(output.get())};
}

totem::Result<std::string> run_to_end(const std::vector<std::string>& words,
                                      std::chrono::seconds timeout) {
    auto ended = run_for_output(words, timeout);
    if (!ended) {
        return std::unexpected{ended.error()};
    }
    auto& [status, text] = *ended;
    if (status == 0) {
        return text;
    }
    text.erase(text.find_last_not_of('\n') + 1);
    return std::unexpected{"command '" + totem::joined(words, " ") + "' failed: " +
                           (status ? totem::text("exit code {}", *status) : "got timeout") +
                           (text.empty() ? "" : "\n") + text};
}

}  // namespace pvecm
