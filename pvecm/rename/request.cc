#include "pvecm/rename/request.h"

#include <algorithm>

#include "pvecm/config_change.h"
#include "pvecm/membership/local_state.h"
#include "pvecm/membership/node_entry.h"
#include "pvecm/rename/places.h"
#include "totem/core/quoting.h"

namespace pvecm::renaming {

namespace {

Result<void> check_new_name(const std::string& name) {
    constexpr std::size_t kLabelMax = 63;
    if (name.size() > kLabelMax) {
        return std::unexpected{"the new name is too long: a host name has at most 63 characters"};
    }
    if (name.find_first_not_of("0123456789") == std::string::npos ||
        same_host_name(name, "localhost")) {
        return std::unexpected{"'" + name +
                               "' cannot be a host name, since it already stands for an address. " +
                               "Choose another name with a letter in it"};
    }
    return {};
}

Result<void> read_cluster(Context& context, Request& request) {
    auto view = membership::view_of_cluster(context);
    auto file = view ? membership::read_shared_config(context) : std::unexpected{view.error()};
    if (!file) {
        return std::unexpected{file.error() +
                               "\nNothing was changed. 'pvecm explain' says what to do"};
    }
    if (const auto* entry = own_entry(context, file->config, *view)) {
        request.listed = short_name(entry->name);
        request.position = entry->pos;
    }
    request.view = std::move(*view);
    request.file = std::move(*file);
    return {};
}

}  // namespace

Result<Request> Request::read(Context& context, const std::string& to, const std::string& from) {
    Request request{.from = from,
                    .to = to,
                    .from_is_given = !from.empty(),
                    .host = membership::local_node_name(context),
                    .stored = totemctl::health::read_stored_names(context.root)};
    auto done = from == to ? std::unexpected{"-from must give the old name, not the new one"}
                           : check_new_name(to);
    done = done ? check_mounted(context) : done;
    if (done && (context.config.exists() || membership::has_shared_config(context))) {
        done = read_cluster(context, request);
    }
    if (!done) {
        return std::unexpected{done.error()};
    }
    // A host that had the new name beforehand may have the old one nowhere else.
    const std::string unfinished = request.stored.staged == to ? request.stored.former : "";
    for (const std::string& name : {request.listed, request.host, unfinished}) {
        if (request.from.empty() && name != to) {
            request.from = name;
        }
    }
    return request;
}

std::string Request::command() const {
    return "pvecm rename " + to + " -from " + totem::shell_word(from);
}

const totem::config::NodeConfig* own_entry(Context& context,
                                           const totem::config::ClusterConfig& config,
                                           const View& view) {
    const auto found = std::ranges::find_if(config.nodes, [&](const auto& node) {
        return totem::NodeId{membership::id_of(context.host, config, node)} == view.self;
    });
    return found == config.nodes.end() ? nullptr : &*found;
}

}  // namespace pvecm::renaming
