#include "totemd/fetched_config.h"

#include <utility>

#include "totem/config/load.h"
#include "totem/config/reload.h"
#include "totem/host/config_file.h"
#include "totem/process/read_file.h"
#include "totemd/preflight.h"

namespace totem::daemon {

namespace {

// Why this node must not run with `wanted`; empty if it may.
std::string objection(const CommandLine& line, const Configuration& running,
                      const Configuration& wanted, std::uint64_t version) {
    const config::TotemConfig& totem = wanted.cluster.totem;
    if (totem.cluster_name != running.cluster.totem.cluster_name) {
        return "it is of cluster '" + totem.cluster_name + "'";
    }
    if (totem.config_version < version) {
        return "its config_version is only " + std::to_string(totem.config_version);
    }
    if (wanted.resolved.self != running.resolved.self) {
        return "it makes this host node " + std::to_string(raw(wanted.resolved.self));
    }
    const std::vector<Failure> problems = start_problems(line, wanted);
    return problems.empty() ? std::string() : problems.front().text;
}

bool has_version(const std::string& text, std::uint64_t version) {
    const config::LoadResult loaded = config::parse(text, "corosync.conf");
    return loaded.draft && loaded.draft->totem.config_version >= version;
}

}  // namespace

Result<Installed, std::string> install_fetched(const CommandLine& line,
                                               const Configuration& running,
                                               const std::string& text, std::uint64_t version) {
    const ConfigurationSource source = source_of(line);
    // The administrator or cfsd may have replaced the file since it was read.
    const auto present = process::read_file(source.path);
    const bool keep = present && has_version(*present, version);
    const std::string subject = keep ? "the local file is as new, but " : "";
    const auto wanted = load_configuration(source, keep ? *present : text);
    if (!wanted) {
        return Unexpected{subject + wanted.error().lines.front()};
    }
    if (const std::string why = objection(line, running, *wanted, version); !why.empty()) {
        return Unexpected{subject + why};
    }
    Installed installed;
    if (!keep) {
        std::string problem = host::replace_config_file(source.path, text, "totemd");
        if (!problem.empty()) {
            return Unexpected{std::move(problem)};
        }
        installed.backup = host::backup_path(source.path, "totemd");
    }
    const config::ReloadPlan plan = config::plan_reload(
        {running.cluster, running.resolved}, wanted->cluster, wanted->facts, wanted->options);
    installed.needs_restart = !plan.errors.empty() || !plan.notices.empty();
    return installed;
}

}  // namespace totem::daemon
