#include "pvecm/remote/requests.h"

#include <map>
#include <ostream>
#include <string>

#include "pvecm/change/node_sessions.h"
#include "pvecm/membership/sponsor.h"
#include "pvecm/preflight/agent.h"

namespace pvecm {

namespace {

Reply answer_host_name(Context& context, const Message& /*request*/, Channel& /*caller*/) {
    return Message{{"name", context.host.host_name()}};
}

Reply dispatch_request(Context& context, const Message& request, Channel& caller) {
    static const std::map<std::string, RequestHandler> handlers{
        {"cluster-info", membership::answer_cluster_info},
        {"join", membership::answer_join},
        {"withdraw", membership::answer_withdraw},
        {"host-name", answer_host_name},
        {"preflight-interfaces", preflight::answer_interfaces},
        {"preflight-probe", preflight::answer_probe},
        {"key", answer_key_step},
        {"node-identity", answer_node_identity},
        {"qdevice", answer_qdevice_step},
    };
    const auto found = handlers.find(request.text("request"));
    if (found == handlers.end()) {
        return totem::Unexpected{"its pvecm does not know the request '" + request.text("request") +
                                 "'. Install the same release on both machines"};
    }
    return found->second(context, request, caller);
}

}  // namespace

int serve_requests(Context& context, Channel& caller) {
    constexpr std::chrono::hours kIdleTimeout{1};
    for (Message next; !caller.send(next);) {
        const auto request = caller.receive(kIdleTimeout);
        if (caller.ended()) {
            return kDone;
        }
        if (!request) {
            context.err << request.error() << '\n';
            break;
        }
        const Reply reply = dispatch_request(context, *request, caller);
        next = reply ? *reply : Message{{"error", reply.error()}};
    }
    return kFailed;
}

}  // namespace pvecm
