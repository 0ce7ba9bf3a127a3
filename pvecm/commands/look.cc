#include "pvecm/commands/look.h"

#include <ostream>
#include <utility>

#include "pvecm/membership/node_directory.h"

namespace pvecm {

Looked look(Context& context) {
    if (!context.config.exists()) {
        context.err << "Error: Corosync config '" << context.config.path()
                    << "' does not exist - is this node part of a cluster?\n";
        return {std::nullopt, kFailed};
    }
    auto view = context.cluster.look();
    if (!view) {
        context.err << view.error().text << '\n';
        return {std::nullopt, kRefused};
    }
    for (const std::string& complaint : view->complaints) {
        context.err << complaint << '\n';
    }
    if (const auto renamed = membership::check_not_renamed(context, *view)) {
        context.err << "warning: " << *renamed << '\n';
    }
    return {std::move(*view), kDone};
}

}  // namespace pvecm
