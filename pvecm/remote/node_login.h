// Finds a node of the cluster for ssh.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "pvecm/command.h"
#include "pvecm/remote/remote_host.h"

namespace pvecm {

// In the order of totemctl/health/login_targets.h, or else just the name.
[[nodiscard]] std::vector<std::string> login_targets(Context& context, const std::string& name,
                                                     const std::vector<std::string>& addresses);

// Fails if the session is with another machine than the one that is wanted.
using HostCheck = std::function<Result<void>(RemoteHost&)>;

// Tries one target after the other. The error has each attempt. For `key_only`, see Login.
[[nodiscard]] Result<RemoteHost> log_in_to_node(const Context& context, const std::string& name,
                                                const std::vector<std::string>& targets,
                                                const HostCheck& check = {}, bool key_only = false);

// Runs a command there over ssh, which asks the user nothing. `words` must be safe for a shell.
// None if no target lets it in within seconds.
[[nodiscard]] std::optional<int> exit_status_on_node(Context& context, const std::string& name,
                                                     const std::vector<std::string>& addresses,
                                                     const std::vector<std::string>& words);

}  // namespace pvecm
