#include "totemctl/health/config_probe.h"

#include <filesystem>
#include <map>
#include <set>

#include "health/remedy_check.h"
#include "totem/config/abridge.h"
#include "totem/host/config_check.h"
#include "totem/host/facts.h"
#include "totem/host/history.h"
#include "totem/process/probe.h"
#include "totem/process/read_file.h"
#include "totemctl/health/load.h"

namespace totemctl::health {

namespace {

using ::health::kSharedConfig;

// The resolver asks its second name server after 5 s.
constexpr std::chrono::seconds kFileCheckTimeout{7};

// The host's file may be the one with the mistake, so the daemon's settings tell the right name.
bool renames_cluster(const ::health::HostFacts& host, const std::string& name) {
    std::set<std::string> known;
    for (const ::health::Settings* settings : {&host.running, &host.joined}) {
        if (const auto found = settings->find("cluster_name"); found != settings->end()) {
            known.insert(found->second);
        }
    }
    return !known.empty() && !known.contains("") && !known.contains(name);
}

std::string errors_of_file(const Sources& sources, const ::health::Facts& facts,
                           const std::string& path) {
    const auto text = totem::process::read_file(path);
    if (!text) {
        return path + ": " + totem::process::read_file_problem(text.error());
    }
    totem::config::Candidate file{totem::host::parse_on_host(*text, path, {}), {}};
    const auto& draft = file.loaded.draft;
    if (draft) {
        file.facts = totem::host::facts_for(*draft);
    }
    const auto key = std::filesystem::path(sources.config_path).replace_filename("authkey");
    auto problems = totem::host::examine_on_host(file, {.seal_bytes = sources.seal_bytes},
                                                 {sources.config_path, key})
                        .problems;
    if (problems.empty() && draft && draft->quorum.provider.empty() && facts.votes.counted) {
        problems.push_back(totem::host::dropped_provider(path));
    }
    if (draft && renames_cluster(facts.host, draft->totem.cluster_name)) {
        problems.push_back({totem::config::Stage::kTotem, path,
                            draft->line_of("totem.cluster_name"),
                            "totem.cluster_name is not the name of this cluster"});
    }
    std::string lines;
    for (const auto& problem : abridged(problems)) {
        lines += to_string(problem) + '\n';
    }
    return lines;
}

std::set<std::string> files_to_check(const Snapshot& snapshot) {
    std::set<std::string> paths;
    if (snapshot.facts.config.differs) {
        paths = {kSharedConfig, snapshot.facts.config.path};
    }
    for (const auto* list : {&snapshot.health.problems, &snapshot.health.warnings}) {
        for (const ::health::Finding& finding : *list) {
            const auto needed = files_to_install(snapshot.facts, finding);
            paths.insert(needed.begin(), needed.end());
        }
    }
    return paths;
}

}  // namespace

bool probe_config_files(const Sources& sources, Snapshot& snapshot) {
    ::health::ConfigFacts& config = snapshot.facts.config;
    std::map<std::string, totem::process::Probe> probes;
    for (const std::string& path : files_to_check(snapshot)) {
        probes.try_emplace(path, [&] {
            return errors_of_file(sources, snapshot.facts,
                                  path == kSharedConfig ? sources.shared_config_path : path);
        });
    }
    bool all_ended = true;
    for (auto& [path, probe] : probes) {
        const auto outcome = probe.wait(under_load(kFileCheckTimeout));
        if (!outcome || outcome->status != 0) {
            all_ended = false;
            config.errors[path] = "it did not finish. Try: totemd -t -c " + path;
        } else if (!outcome->output.empty()) {
            config.errors[path] = outcome->output;
        }
    }
    // What both files lack, such as the key, is no fault of the cluster's.
    config.shared_is_invalid = all_ended && config.differs &&
                               config.errors.contains(kSharedConfig) &&
                               (!config.errors.contains(config.path) || !config.objection.empty());
    if (config.shared_is_invalid && config.objection.empty()) {
        config.objection = config.errors[kSharedConfig];
    }
    return !config.errors.empty();
}

}  // namespace totemctl::health
