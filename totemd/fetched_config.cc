#include "totemd/fetched_config.h"

#include <unistd.h>
#include <utility>

#include "reconfig/rejoin/executor.h"
#include "totem/config/load.h"
#include "totem/config/reload.h"
#include "totem/core/text.h"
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
        return totem::text("its config_version is only {}", totem.config_version);
    }
    if (wanted.resolved.self != running.resolved.self) {
        return totem::text("it makes this host node {}", raw(wanted.resolved.self));
    }
    const std::vector<Failure> problems = start_problems(line, wanted);
    return problems.empty() ? std::string() : problems.front().text;
}

std::uint64_t version_in(const std::string& text) {
    const config::LoadResult loaded = config::parse(text, "corosync.conf");
    return loaded.draft ? loaded.draft->totem.config_version : 0;
}

void store(const std::string& path, const std::string& present,
           const reconfig::rejoin::Fetched& file, reconfig::rejoin::Installation how,
           Installed& installed) {
    const std::uint64_t version = version_in(present);
    installed.backup = host::backup_path(path, "totemd");
    Result<void> stored;
    if (how == reconfig::rejoin::Installation::kSaveAndReplace) {
        installed.backup = rival_path(path, version);
        stored = host::save_config_copy(path, installed.backup, present);
    }
    stored = stored ? host::replace_config_file(path, file.text, "totemd", std::chrono::seconds(1))
                    : stored;
    if (!stored) {
        installed.store_error = stored.error();
        installed.backup.clear();
        installed.unstored = {file.text, present, version};
    }
}

}  // namespace

// After `quorate-move to-pmxcfs` the database is still there, but the package's unit runs pmxcfs.
bool uses_cfsd(const CommandLine& line) {
    if (::access(line.cfsd_database().c_str(), F_OK) != 0) {
        return false;
    }
    const auto unit = process::read_file(line.root + "/etc/systemd/system/pve-cluster.service");
    return !unit || !unit->contains("quorate-move to-cfsd removes it");
}

Result<Installed> install_fetched(const CommandLine& line, const Configuration& running,
                                  const reconfig::rejoin::Fetched& file) {
    const ConfigurationSource source = source_of(line);
    const auto read = process::read_file(source.path);
    const std::string present = read ? *read : std::string();
    const bool replaced = present != (running.unstored ? running.unstored->on_disk : running.text);
    const auto how =
        reconfig::rejoin::plan_installation({present, version_in(present), replaced}, file);
    const bool keep = how == reconfig::rejoin::Installation::kKeep;
    const std::string subject =
        keep && present != file.text ? "the local file is as new, but " : "";
    const auto wanted = load_configuration(source, keep ? present : file.text);
    if (!wanted) {
        return std::unexpected{subject + wanted.error().lines.front()};
    }
    if (const std::string why = objection(line, running, *wanted, file.version); !why.empty()) {
        return std::unexpected{subject + why};
    }
    Installed installed{.backup = {}, .ends_override = file.ends_override};
    if (!keep) {
        store(source.path, present, file, how, installed);
    }
    // A member of a quorate ring reloads, as the other members did.
    const config::ReloadPlan plan = config::plan_reload(
        {running.cluster, running.resolved}, wanted->cluster, wanted->facts, wanted->options);
    installed.needs_restart = file.may_restart && (!plan.errors.empty() || !plan.notices.empty());
    return installed;
}

}  // namespace totem::daemon
