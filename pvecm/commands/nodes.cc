// `pvecm nodes`: the members, as corosync-quorumtool -l prints them.
//
// Exit status: 0, 1 no answer, 255 not in a cluster. Source: pvecm.md 4 (nodes).
#include <nlohmann/json.hpp>
#include <ostream>

#include "pvecm/commands/all.h"
#include "pvecm/commands/look.h"
#include "totemctl/engine/quorum_json.h"
#include "totemctl/engine/quorum_text.h"

namespace pvecm {

namespace {

int run_nodes(Context& context, const Values& values) {
    const Looked looked = look(context);
    if (!looked.view) {
        return looked.exit_code;
    }
    if (values.flag("json")) {
        context.out << totemctl::members_json(*looked.view)
                           .dump(2, ' ', false, nlohmann::ordered_json::error_handler_t::replace)
                    << '\n';
        return kDone;
    }
    context.out << totemctl::members_text(*looked.view, {}, [&](const std::string& address) {
        return context.cluster.name_of(address);
    });
    return kDone;
}

}  // namespace

Command nodes_command() {
    return {"nodes",
            "Show the members of the cluster.",
            {.options = {{"json", Format::kFlag, "Print JSON."}}},
            run_nodes};
}

}  // namespace pvecm
