#include "pvecm/diagnosis/sources.h"

#include <ostream>

#include "pvecm/config_change.h"
#include "pvecm/membership/node_list.h"
#include "totem/config/abridge.h"

namespace pvecm {

totemctl::health::Sources paths_of(const Context& context) {
    totemctl::health::Sources sources;
    sources.seal_bytes = resolve_options().seal_bytes;
    sources.config_path = context.config.path();
    sources.shared_config_path = context.shared_config_path;
    sources.cfsd_socket = context.cfsd_socket;
    sources.var_lib = context.var_lib;
    sources.units = context.units;
    return sources;
}

totemctl::health::Sources sources_of(Context& context) {
    totemctl::health::Sources sources = paths_of(context);
    Cluster* cluster = &context.cluster;
    sources.look = [cluster]() -> totem::Result<View, totemctl::health::RingError> {
        auto view = cluster->look();
        if (!view) {
            return std::unexpected{totemctl::health::RingError{view.error().text}};
        }
        return std::move(*view);
    };
    sources.keys = [cluster](const std::string& prefix) {
        auto keys = cluster->keys(prefix);
        return keys ? std::move(*keys) : MapKeys{};
    };
    sources.ring_runs = [&context] { return context.daemons.is_running(Daemon::kRing); };
    sources.objections = [&context](const std::string& present, const std::string& next) {
        std::string lines;
        for (const auto& problem : abridged(
                 examine_successor(context, present, next, context.shared_config_path).problems)) {
            lines += to_string(problem) + '\n';
        }
        return lines;
    };
    return sources;
}

bool require_cluster(Context& context) {
    if (context.config.exists()) {
        return true;
    }
    context.err << membership::not_in_cluster_text(context) << '\n';
    return false;
}

}  // namespace pvecm
