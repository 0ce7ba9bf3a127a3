#include "totemd/preflight.h"

#include <cerrno>
#include <system_error>
#include <unistd.h>

#include "totem/process/log.h"
#include "totemd/exit_codes.h"

namespace totem::daemon {

ConfigurationSource source_of(const CommandLine& line) {
    ConfigurationSource source{line.config_path(), line.key_path(), line.root, NodeId{line.node}};
    source.default_state_directory = line.default_state_directory;
    return source;
}

std::string state_directory(const CommandLine& line, const Configuration& configuration) {
    const std::string& configured = configuration.cluster.system.state_dir;
    return configured.empty() ? line.state_directory() : configured;
}

std::string state_directory_problem(const std::string& directory) {
    if (::access(directory.c_str(), W_OK | X_OK) == 0) {
        return {};
    }
    return "Cannot chdir to state directory " + directory + ". " +
           std::generic_category().message(errno);
}

std::vector<Failure> start_problems(const CommandLine& line, const Configuration& configuration) {
    std::vector<Failure> problems;
    for (const std::string& problem : process::Log::problems(configuration.cluster.logging)) {
        problems.push_back({"parse error in config: " + problem, kExitLogging});
    }
    if (configuration.knet()) {
        const auto crypto = knet_crypto(configuration.cluster, line.key_path());
        if (!crypto) {
            problems.push_back({crypto.error(), kExitConfiguration});
        } else if (const auto cipher = net::KnetCipher::make(*crypto); !cipher) {
            problems.push_back({cipher.error(), kExitTotem});
        }
    } else if (configuration.resolved.secauth) {
        const auto key = cluster_key(configuration.cluster, line.key_path());
        if (!key) {
            problems.push_back({key.error(), kExitConfiguration});
        }
    }
    const std::string problem = state_directory_problem(state_directory(line, configuration));
    if (!problem.empty()) {
        problems.push_back({problem, kExitStateDirectory});
    }
    return problems;
}

}  // namespace totem::daemon
