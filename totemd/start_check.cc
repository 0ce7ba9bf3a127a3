#include "totemd/start_check.h"

#include <cstdio>

#include "health/daemon_report.h"
#include "totem/core/text.h"
#include "totemd/exit_codes.h"
#include "totemd/preflight.h"
#include "totemd/state/number_store.h"

namespace totem::daemon {

std::string settings_text(const Configuration& configuration, std::string_view key_id) {
    const config::ResolvedConfig& resolved = configuration.resolved;
    std::string text = totem::text("transport={}\nnode id={}\ncluster_name={}\n{}={}\n",
                                   to_string(resolved.transport), raw(resolved.self),
                                   configuration.cluster.totem.cluster_name, health::kKeySetting,
                                   resolved.secauth ? key_id : "none");
    for (std::size_t i = 0; i < resolved.links.size(); ++i) {
        const config::ResolvedLink& network = resolved.links[i];
        const auto number = static_cast<unsigned>(network.number);
        text += totem::text("port of network {}={}\n", number, network.port);
        if (network.multicast) {
            text +=
                totem::text("mcastaddr of network {}={}\n", number, network.multicast->to_string());
        }
        for (const config::ResolvedNode& node : resolved.nodes) {
            const config::IpAddress& address =
                node.id == resolved.self ? network.local : node.addresses[i];
            text += totem::text("{}{}={}\n", health::address_setting(node.id), number,
                                address.without_scope().to_string());
        }
    }
    return text;
}

int run_start_check(const CommandLine& line) {
    const auto configuration = load_configuration(source_of(line));
    if (!configuration) {
        for (const std::string& error : configuration.error().lines) {
            std::puts(error.c_str());
        }
        return configuration.error().exit_code;
    }
    std::vector<Failure> problems = start_problems(line, *configuration);
    const auto ring_id = read_number(
        ring_id_file(state_directory(line, *configuration), configuration->resolved.self));
    if (!ring_id) {
        problems.push_back({ring_id.error(), kExitRingId});
    }
    for (const Failure& problem : problems) {
        std::puts(problem.text.c_str());
    }
    if (!problems.empty()) {
        return problems.front().exit_code;
    }
    const auto key = cluster_key(configuration->cluster, line.key_path());
    const std::string key_id = key ? std::to_string(static_cast<std::uint32_t>(key->id())) : "";
    std::fputs(settings_text(*configuration, key_id).c_str(), stdout);
    return 0;
}

}  // namespace totem::daemon
