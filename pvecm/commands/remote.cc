// `pvecm remote`: the far end of a RemoteHost. ssh runs it; administrators do not.
#include <csignal>
#include <fcntl.h>
#include <map>
#include <optional>
#include <ostream>
#include <string>
#include <unistd.h>

#include "pvecm/change/node_sessions.h"
#include "pvecm/commands/all.h"
#include "pvecm/membership/kept_guests.h"
#include "pvecm/membership/sponsor.h"
#include "pvecm/membership/witness.h"
#include "pvecm/offline/node_steps.h"
#include "pvecm/preflight/agent.h"
#include "pvecm/report/node_report.h"

namespace pvecm {

namespace {

// The result is the reply; an error becomes the caller's error. The field names "request" and
// "error" are reserved. A handler that keeps state, such as a socket, can exchange further messages
// through `caller` before it returns. What it prints appears on the caller's stderr.
using RequestHandler = Reply (*)(Context& context, const Message& request, Channel& caller);

Reply answer_host_name(Context& context, const Message& /*request*/, Channel& /*caller*/) {
    return Message{{"name", context.host.host_name()}};
}

Reply dispatch_request(Context& context, const Message& request, Channel& caller) {
    static const std::map<std::string, RequestHandler> handlers{
        {"cluster-info", membership::answer_cluster_info},
        {"guest-files", membership::answer_guest_files},
        {"join", membership::answer_join},
        {"withdraw", membership::answer_withdraw},
        {"witness", membership::answer_witness},
        {"host-name", answer_host_name},
        {"preflight-interfaces", preflight::answer_interfaces},
        {"preflight-probe", preflight::answer_probe},
        {"report", report::answer_report},
        {"key", answer_key_step},
        {"node-identity", answer_node_identity},
        {"offline", offline::answer_step},
        {"qdevice", answer_qdevice_step},
    };
    const auto found = handlers.find(request.text("request"));
    if (found == handlers.end()) {
        return std::unexpected{"its pvecm does not know the request '" + request.text("request") +
                               "'. Install the same release on both machines"};
    }
    return found->second(context, request, caller);
}

// Greets the caller, then answers its requests until it closes the channel. Returns the exit
// status.
int serve_requests(Context& context, Channel& caller) {
    constexpr std::chrono::hours kIdleTimeout{1};
    std::optional<std::string> stopped_by;  // the offline change that has stopped the daemons
    int status = kFailed;
    for (Message next; caller.send(next);) {
        const auto request = caller.receive(kIdleTimeout);
        if (caller.ended()) {
            status = kDone;
            break;
        }
        if (!request) {
            context.err << request.error() << '\n';
            break;
        }
        if (request->text("request") == "offline" && request->text("step") == "stop") {
            stopped_by = request->text("run");
        }
        const Reply reply = dispatch_request(context, *request, caller);
        next = reply ? *reply : Message{{"error", reply.error()}};
    }
    if (stopped_by) {
        offline::resume_files(context, stopped_by);
    }
    return status;
}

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
    if (nothing.get() >= 0) {
        ::dup2(nothing.get(), STDIN_FILENO);
    }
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
