#include "pvecm/membership/node_directory.h"

#include <chrono>
#include <ostream>
#include <system_error>

#include "pvecm/cfsd.h"
#include "pvecm/printable_lines.h"
#include "totem/core/quoting.h"
#include "totem/process/wait_until.h"
#include "totemctl/health/stored_names.h"

namespace pvecm::membership {

namespace fs = std::filesystem;

int exit_status(Context& context, const Result<void>& done) {
    if (!done) {
        context.err << printable_lines(done.error()) << '\n';
    }
    return done ? kDone : kFailed;
}

std::string local_node_name(Context& context) {
    const std::string host_name = context.host.host_name();
    return host_name.substr(0, host_name.find('.'));
}

Result<void> check_host_name(Context& context) {
    if (is_node_name(local_node_name(context))) {
        return {};
    }
    return std::unexpected{
        "the host name '" + context.host.host_name() +
        "' is not a valid node name: use only letters, digits and inner hyphens"};
}

Result<void> check_not_renamed(Context& context, const View& view) {
    const std::string host = local_node_name(context);
    std::string listed;
    for (const ListedNode& node : view.listed) {
        listed = node.id == view.self ? node.name : listed;
    }
    const auto stored = totemctl::health::read_stored_names(context.root);
    if (!stored.staged.empty()) {
        return std::unexpected{
            "the rename of this node has not finished. Unless it is still running, run: "
            "pvecm rename " +
            totem::shell_word(stored.staged)};
    }
    std::error_code ignored;
    if (!is_node_name(listed) || listed == host ||
        !fs::exists(node_directory(context, listed), ignored)) {
        return {};
    }
    return std::unexpected{
        "this host is named '" + host + "', but the cluster knows it as '" + listed +
        "', and its files are in " + node_directory(context, listed).string() +
        (stored.at_boot == listed ? ". It gets that name at its next boot, so reboot it"
                                  : ". Change the host name back, or keep it with: pvecm rename " +
                                        totem::shell_word(host))};
}

fs::path mount_of(const Context& context) {
    return fs::path{context.shared_config_path}.parent_path();
}

fs::path node_directory(const Context& context, const std::string& name) {
    return mount_of(context) / "nodes" / name;
}

Result<void> make_node_directory(const Context& context, const std::string& name) {
    std::vector<fs::path> paths{mount_of(context) / "priv/lock"};
    for (const char* each : kNodeSubdirectories) {
        paths.push_back(node_directory(context, name) / each);
    }
    for (const fs::path& path : paths) {
        std::error_code error;
        fs::create_directories(path, error);
        if (error) {
            return std::unexpected{"cannot create directory '" + path.string() + "' - " +
                                   error.message()};
        }
    }
    return {};
}

std::size_t count_node_files(const Context& context, const std::string& name) {
    std::size_t count = 0;
    std::error_code error;
    for (fs::recursive_directory_iterator at(node_directory(context, name), error), end; at != end;
         at.increment(error)) {
        count += at->is_directory(error) ? 0U : 1U;
    }
    return count;
}

Result<void> remove_node_directory(const Context& context, const std::string& name) {
    const fs::path path = node_directory(context, name);
    std::error_code error;
    fs::remove_all(path, error);
    return error ? std::unexpected{"cannot remove '" + path.string() + "' - " + error.message()}
                 : Result<void>{};
}

Result<void> wait_writable(const Context& context) {
    const Cfsd cfsd(context);
    FilesStatus status;
    const auto writable = [&] {
        status = cfsd.status();
        return status.writable;
    };
    if (totem::process::wait_until(writable, std::chrono::seconds{60})) {
        return {};
    }
    return std::unexpected{cfsd.mount() + " did not become writable: " + status.reason_text};
}

}  // namespace pvecm::membership
