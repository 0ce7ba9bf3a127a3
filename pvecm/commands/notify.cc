// `pvecm notify on`, `off`, `status` and `test`.
#include "pvecm/commands/all.h"
#include "totemctl/notify/commands.h"

namespace pvecm {

namespace {

template <bool (*Action)()>
int run_notify(Context& /*context*/, const Values& /*values*/) {
    return Action() ? kDone : kFailed;
}

}  // namespace

std::vector<Command> notify_commands() {
    namespace notify = totemctl::notify;
    return {
        {"notify on",
         "Send mail to root and run the hooks when a problem begins or ends.",
         {},
         run_notify<notify::turn_on>},
        {"notify off", "Stop the notifications of this node.", {}, run_notify<notify::turn_off>},
        {"notify status",
         "Show whether this node sends notifications, to whom, and what failed last.",
         {},
         run_notify<notify::show_status>},
        {"notify test",
         "Send a test message, and report what fails.",
         {},
         run_notify<notify::send_test>}};
}

}  // namespace pvecm
