// `pvecm remote`: the far end of a RemoteHost. ssh runs it; administrators do not.
#include <csignal>
#include <fcntl.h>
#include <ostream>
#include <unistd.h>

#include "pvecm/commands/all.h"
#include "pvecm/remote/requests.h"

namespace pvecm {

namespace {

int run_remote(Context& context, const Values& /*values*/) {
    using totem::net::FileDescriptor;
    if (::isatty(STDIN_FILENO) != 0) {
        context.err << "pvecm remote is run by pvecm on other machines, not by hand\n";
        return kFailed;
    }
    // A handler finishes its step even if the caller is gone.
    std::signal(SIGPIPE, SIG_IGN);
    // Only the channel may use the session's streams.
    Channel caller(FileDescriptor{::fcntl(STDIN_FILENO, F_DUPFD_CLOEXEC, 0)},
                   FileDescriptor{::fcntl(STDOUT_FILENO, F_DUPFD_CLOEXEC, 0)});
    const FileDescriptor nothing(::open("/dev/null", O_RDONLY | O_CLOEXEC));
    ::dup2(nothing.get(), STDIN_FILENO);
    ::dup2(STDERR_FILENO, STDOUT_FILENO);
    return serve_requests(context, caller);
}

}  // namespace

Command remote_command() {
    return {.name = "remote",
            .description = "Answer pvecm on another machine, over ssh.",
            .parameters = {},
            .run = run_remote,
            .hidden = true};
}

}  // namespace pvecm
