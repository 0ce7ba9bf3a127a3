#include "pvecm/remote/node_login.h"

#include <algorithm>
#include <chrono>
#include <filesystem>

#include "pvecm/membership/node_directory.h"
#include "pvecm/system/run_program.h"
#include "totem/core/quoting.h"
#include "totem/core/text.h"
#include "totemctl/health/load.h"
#include "totemctl/health/login_targets.h"

namespace pvecm {

namespace {

// A child reads it, since that hangs if cfsd does.
Result<std::string> read_from_mount(const std::string& path) {
    return run_to_end({"cat", path}, totemctl::health::under_load(std::chrono::seconds{3}));
}

// Proxmox VE 8.2 and later keep a node's host key in its directory.
Login::Options login_options(const Context& context, const std::string& name) {
    const std::string file = membership::node_directory(context, name) / "ssh_known_hosts";
    if (!is_node_name(name) || !read_from_mount(file)) {
        return {};
    }
    return {.known_hosts = file, .alias = name};
}

}  // namespace

std::vector<std::string> login_targets(Context& context, const std::string& name,
                                       const std::vector<std::string>& addresses) {
    const auto members = read_from_mount(
        std::filesystem::path(context.shared_config_path).replace_filename(".members"));
    const auto targets = totemctl::health::login_targets(
        members ? *members : "", name, addresses,
        [&context](const std::string& host) { return context.host.look_up(host); });
    return targets.empty() ? std::vector{name} : targets;
}

Result<RemoteHost> log_in_to_node(const Context& context, const std::string& name,
                                  const std::vector<std::string>& targets, const HostCheck& check,
                                  bool key_only) {
    Login::Options options = login_options(context, name);
    options.key_only = key_only;
    std::vector<std::string> errors;
    for (const std::string& target : targets) {
        auto host = RemoteHost::connect(Login{target, options});
        const auto wanted = host && check ? check(*host) : Result<void>{};
        if (host && wanted) {
            return host;
        }
        errors.push_back((target == name ? "" : "node " + name + ": ") +
                         (host ? wanted.error() : host.error()));
    }
    return std::unexpected{totem::joined(errors, "\n")};
}

std::optional<int> exit_status_on_node(Context& context, const std::string& name,
                                       const std::vector<std::string>& addresses,
                                       const std::vector<std::string>& words) {
    constexpr int kSshFailed = 255;
    for (const std::string& target : login_targets(context, name, addresses)) {
        if (!is_safe_host(target)) {
            continue;
        }
        const Login login(target, login_options(context, name));
        std::vector<std::string> command = login.ssh_options();
        command.insert(command.begin(), {"ssh", "-o", "BatchMode=yes", "-o", "ConnectTimeout=5"});
        command.insert(command.end(), {"-l", "root", "--", target});
        std::ranges::transform(words, std::back_inserter(command), totem::shell_word);
        const auto done = run_for_output(command, std::chrono::seconds{15});
        if (done && done->status != kSshFailed) {
            return done->status;
        }
    }
    return std::nullopt;
}

}  // namespace pvecm
