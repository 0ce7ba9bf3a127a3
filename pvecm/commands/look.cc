#include "pvecm/commands/look.h"

#include <cerrno>
#include <ostream>
#include <utility>

#include "pvecm/membership/node_directory.h"
#include "pvecm/membership/node_list.h"
#include "pvecm/proxmox/proxmox.h"

namespace pvecm {

Looked look(Context& context) {
    return look(context, [&context] { return context.cluster.look(); });
}

Looked look(Context& context, const std::function<Result<View, ClusterError>()>& ask) {
    if (!context.config.exists()) {
        context.err << membership::not_in_cluster_text(context) << '\n';
        return {std::nullopt, Proxmox::of(context) ? ENOENT : kFailed};  // as Proxmox's pvecm exits
    }
    auto view = ask();
    if (!view) {
        context.err << view.error().text << '\n';
        return {std::nullopt, kRefused};
    }
    for (const std::string& complaint : view->complaints) {
        context.err << complaint << '\n';
    }
    if (const auto named = membership::check_not_renamed(context, *view); !named) {
        context.err << "warning: " << named.error() << '\n';
    }
    return {std::move(*view), kDone};
}

}  // namespace pvecm
