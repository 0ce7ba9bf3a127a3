#include "totem/host/config_check.h"

#include <filesystem>
#include <system_error>

#include "totem/config/misplaced.h"
#include "totem/core/quoting.h"

namespace totem::host {

namespace {

namespace fs = std::filesystem;
using config::Stage;

fs::file_status status_of(const fs::path& path) {
    std::error_code ignored;
    return fs::status(path, ignored);
}

fs::path below(const std::string& root, const std::string& path) {
    return root.empty() ? path : root + '/' + path;
}

bool is_exposed(const fs::path& path) {
    const auto status = status_of(path);
    return fs::exists(status) &&
           (status.permissions() & (fs::perms::group_all | fs::perms::others_all)) !=
               fs::perms::none;
}

void check_key(const config::ClusterConfig& cluster, const ConfigPaths& paths,
               config::Report& report) {
    constexpr std::uintmax_t kBytesMin = 128;
    constexpr std::uintmax_t kBytesMax = 4096;
    const config::TotemConfig& totem = cluster.totem;
    const bool inline_key = totem.keyfile.empty() && !totem.key.empty();
    fs::path file = inline_key ? paths.config : paths.key;
    file = totem.keyfile.empty() ? file : below(paths.root, totem.keyfile);
    const std::uint32_t line =
        cluster.line_of(totem.keyfile.empty() ? "totem.secauth" : "totem.keyfile");
    std::error_code error;
    const auto size = inline_key ? kBytesMin : fs::file_size(file, error);
    if (error) {
        report.problem(Stage::kTotem, line,
                       "cannot read the key file " + file.string() + ": " + error.message() +
                           ". Put the key on every node first");
    } else if (size < kBytesMin || size > kBytesMax) {
        report.problem(Stage::kTotem, line,
                       "the key file " + file.string() + " must have 128 to 4096 bytes");
    } else if (inline_key && is_exposed(file)) {
        report.problem(Stage::kTotem, line,
                       "the key in " + file.string() +
                           " is accessible by group or others. Run on every node: chmod go= " +
                           totem::shell_word(file.string()));
    }
}

void check_log(const config::LogTarget& target, const config::ClusterConfig& cluster,
               const std::string& root, config::Report& report) {
    const config::LogTarget& top = cluster.logging.target;
    const std::string name = target.logfile.value_or(top.logfile.value_or(""));
    if (!target.to_logfile.value_or(top.to_logfile.value_or(false)) || name.empty()) {
        return;
    }
    const fs::path file = below(root, name);
    if (fs::is_directory(status_of(file)) ||
        (file.has_parent_path() && !fs::is_directory(status_of(file.parent_path())))) {
        report.problem(Stage::kLogging,
                       target.logfile == top.logfile ? cluster.line_of("logging.logfile") : 0,
                       "logfile " + name + " must be a file in a directory that exists");
    }
}

}  // namespace

config::Verdict examine_on_host(const config::Candidate& file,
                                const config::ResolveOptions& options, const ConfigPaths& paths) {
    config::Verdict verdict = examine_for_cluster(file, options);
    if (!file.loaded.draft) {
        return verdict;
    }
    const config::ClusterConfig& cluster = *file.loaded.draft;
    config::Report report{cluster.file};
    report.merge(verdict.problems, {});
    if (const auto missing = config::missing_provider(cluster)) {
        report.problem(Stage::kTotem, missing->line, missing->text);
    }
    if (cluster.totem.secauth) {
        check_key(cluster, paths, report);
    }
    check_log(cluster.logging.target, cluster, paths.root, report);
    for (const config::LogSubsystem& subsystem : cluster.logging.subsystems) {
        check_log(subsystem.target, cluster, paths.root, report);
    }
    const std::string& state = cluster.system.state_dir;
    if (!state.empty() && !fs::is_directory(status_of(below(paths.root, state)))) {
        report.problem(Stage::kTotem, cluster.line_of("system.state_dir"),
                       "state_dir " + state + " must be a directory that exists");
    }
    report.sort();
    verdict.problems = report.problems();
    if (!report.ok()) {
        verdict.config.reset();
        verdict.resolved.reset();
    }
    return verdict;
}

config::Problem dropped_provider(const std::string& file_name) {
    return {Stage::kTotem, file_name, 0,
            "the file drops the quorum provider, so every part of a split cluster would be "
            "quorate. Write 'provider: corosync_votequorum' in a top-level section quorum"};
}

}  // namespace totem::host
