#include "totemd/configuration.h"

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <iterator>
#include <optional>
#include <span>
#include <sys/stat.h>
#include <system_error>
#include <utility>

#include "totem/config/abridge.h"
#include "totem/config/editor.h"
#include "totem/config/examine.h"
#include "totem/config/knet.h"
#include "totem/config/load.h"
#include "totem/config/reload.h"
#include "totem/host/config_file.h"
#include "totem/host/facts.h"
#include "totem/host/history.h"
#include "totem/net/packet_seal.h"
#include "totem/process/read_file.h"
#include "totemd/exit_codes.h"

namespace totem::daemon {

namespace {

std::string cannot_read(const std::string& file, int code) {
    return "Can't read file " + file + ": " + process::read_file_problem(code);
}

void add_uidgid(config::UidGidResult parsed, config::LoadResult& loaded) {
    std::ranges::move(parsed.problems, std::back_inserter(loaded.problems));
    for (auto* config : {&loaded.config, &loaded.draft}) {
        if (*config) {
            std::ranges::copy(parsed.uidgid, std::back_inserter((*config)->uidgid));
        }
    }
}

// Returns what could not be read, one line each: whom it would allow is not allowed.
std::vector<std::string> add_uidgid_files(const std::string& path, config::LoadResult& loaded) {
    const std::filesystem::path directory = std::filesystem::path(path).parent_path() / "uidgid.d";
    std::error_code problem;
    std::error_code ignored;
    std::vector<std::filesystem::path> files;
    for (std::filesystem::directory_iterator at(directory, problem), end; at != end;
         at.increment(problem)) {
        if (!at->is_directory(ignored)) {
            files.push_back(at->path());
        }
    }
    std::vector<std::string> unread;
    if (problem && problem != std::errc::no_such_file_or_directory) {
        unread.push_back("Can't read directory " + directory.string() + ": " + problem.message());
    }
    std::ranges::sort(files);
    for (const auto& file : files) {
        const auto text = process::read_file(file.string());
        if (!text) {
            unread.push_back(cannot_read(file.string(), text.error()));
            continue;
        }
        add_uidgid(config::parse_uidgid(*text, file.string()), loaded);
    }
    return unread;
}

// Several daemons on one host may have the same file.
void move_below(const std::string& root, std::string& path) {
    if (!path.empty() && !root.empty()) {
        path.insert(0, path.front() == '/' ? root : root + '/');
    }
}

Result<net::SecretBytes> key_material(const config::ClusterConfig& cluster,
                                      const std::string& default_file) {
    const config::TotemConfig& totem = cluster.totem;
    if (totem.keyfile.empty() && !totem.key.empty()) {
        struct stat status {};
        if (::stat(cluster.file.c_str(), &status) != 0) {
            return std::unexpected{cannot_read(cluster.file, errno)};
        }
        if (const std::string exposed = net::exposure(cluster.file, status); !exposed.empty()) {
            return std::unexpected{"File " + cluster.file + " holds totem.key and " + exposed};
        }
        // corosync gives libknet the terminating NUL too.
        const bool with_nul = totem.transport == config::Transport::kKnet;
        const std::span text(totem.key.c_str(), totem.key.size() + (with_nul ? 1 : 0));
        net::SecretBytes material(text.size());
        std::ranges::copy(std::as_bytes(text), material.bytes().begin());
        return material;
    }
    auto material = net::load_key_file(totem.keyfile.empty() ? default_file : totem.keyfile);
    if (!material) {
        return std::unexpected{material.error().text};
    }
    return std::move(*material);
}

// The copy may be one version ahead: `pvecm qdevice remove` writes its file to the hosts and then
// to /etc/pve, and cfsd replaces the copy before the file.
bool is_committed(const std::string& path, const std::string& text) {
    const auto copy = process::read_file(host::committed_path(path));
    if (!copy || *copy == text) {
        return copy.has_value();
    }
    config::ConfigEditor editor{text};
    editor.raise_version();
    const auto raised = editor.text();
    return raised && *raised == *copy;
}

}  // namespace

void move_logs_below(const std::string& root, config::LoggingConfig& logging) {
    const auto move_log = [&root](config::LogTarget& target) {
        if (target.logfile) {
            move_below(root, *target.logfile);
        }
    };
    move_log(logging.target);
    for (config::LogSubsystem& subsystem : logging.subsystems) {
        move_log(subsystem.target);
    }
}

Result<Configuration, ConfigurationErrors> load_configuration(const ConfigurationSource& source) {
    const auto text = process::read_file(source.path);
    if (!text) {
        return std::unexpected{
            ConfigurationErrors{{cannot_read(source.path, text.error())}, {}, kExitConfiguration}};
    }
    if (!source.unstored || source.unstored->on_disk != *text) {
        return load_configuration(source, *text);
    }
    auto loaded = load_configuration(source, source.unstored->text);
    if (loaded) {
        loaded->unstored = source.unstored;
    }
    return loaded;
}

Result<Configuration, ConfigurationErrors> load_configuration(const ConfigurationSource& source,
                                                              const std::string& text) {
    config::LoadResult loaded = host::parse_on_host(text, source.path, source.root);
    if (!source.default_state_directory.empty() && loaded.draft &&
        loaded.draft->system.state_dir.empty()) {
        loaded =
            config::parse(text, source.path, host::read_history(source.default_state_directory));
    }
    std::vector<std::string> unread = add_uidgid_files(source.path, loaded);
    const auto& readable = loaded.config ? loaded.config : loaded.draft;
    config::HostFacts facts = readable ? host::facts_for(*readable) : config::HostFacts{};

    config::ResolveOptions options;
    options.seal_bytes = net::kSealBytes;
    options.local_node = source.local_node;
    config::Verdict verdict = config::examine(std::move(loaded), facts, options);
    std::vector<std::string> warnings = std::move(unread);
    std::ranges::transform(
        abridged(verdict.warnings), std::back_inserter(warnings),
        [](const config::Warning& warning) { return config::to_string(warning); });
    if (!verdict.config || !verdict.resolved) {
        ConfigurationErrors errors;
        errors.exit_code = config::exit_code(verdict.problems);
        errors.warnings = std::move(warnings);
        for (const config::Problem& problem : abridged(verdict.problems)) {
            errors.lines.push_back(config::to_string(problem));
            std::ranges::copy(problem.lines_to_add, std::back_inserter(errors.lines));
        }
        return std::unexpected{std::move(errors)};
    }
    move_below(source.root, verdict.config->totem.keyfile);
    move_below(source.root, verdict.config->system.state_dir);
    move_logs_below(source.root, verdict.config->logging);
    return Configuration{std::move(*verdict.config),
                         std::move(*verdict.resolved),
                         std::move(facts),
                         options,
                         std::move(warnings),
                         text,
                         std::nullopt,
                         is_committed(source.path, text)};
}

void check_key_access(Configuration& configuration, const std::string& default_file,
                      net::KeyAccess action) {
    const config::TotemConfig& totem = configuration.cluster.totem;
    if (!totem.secauth || (totem.keyfile.empty() && !totem.key.empty())) {
        return;
    }
    const std::string& file = totem.keyfile.empty() ? default_file : totem.keyfile;
    if (std::string warning = net::check_key_access(file, action); !warning.empty()) {
        configuration.warnings.push_back(std::move(warning));
    }
}

Result<net::ClusterKey> cluster_key(const config::ClusterConfig& cluster,
                                    const std::string& default_file) {
    const auto material = key_material(cluster, default_file);
    if (!material) {
        return std::unexpected{material.error()};
    }
    return net::ClusterKey(material->bytes(), config::key_context(cluster.totem));
}

Result<net::KnetCrypto> knet_crypto(const config::ClusterConfig& cluster,
                                    const std::string& default_file) {
    if (!cluster.totem.secauth) {
        return net::KnetCrypto{};
    }
    auto material = key_material(cluster, default_file);
    if (!material) {
        return std::unexpected{material.error()};
    }
    const auto key = std::make_shared<const net::SecretBytes>(std::move(*material));
    const config::KnetConfig& knet = cluster.totem.knet;
    return net::KnetCrypto{net::ClusterKey(key->bytes(), config::key_context(cluster.totem)).id(),
                           knet.crypto_model, knet.crypto_cipher, knet.crypto_hash, key};
}

Result<Reloaded, ConfigurationErrors> reload_configuration(const Configuration& running,
                                                           const ConfigurationSource& source) {
    auto wanted = load_configuration(source);
    if (!wanted) {
        return std::unexpected{wanted.error()};
    }
    config::ReloadPlan plan = config::plan_reload({running.cluster, running.resolved},
                                                  wanted->cluster, wanted->facts, wanted->options);
    if (!plan.errors.empty()) {
        return std::unexpected{ConfigurationErrors{std::move(plan.errors), {}, kExitConfiguration}};
    }
    Reloaded reloaded{std::move(*wanted), std::nullopt, std::move(plan.notices)};
    reloaded.configuration.cluster = std::move(plan.next.cluster);
    reloaded.configuration.resolved = std::move(plan.next.resolved);
    check_key_access(reloaded.configuration, source.key_path, net::KeyAccess::kRepair);
    if (reloaded.configuration.knet()) {
        auto crypto = knet_crypto(reloaded.configuration.cluster, source.key_path);
        if (!crypto) {
            return std::unexpected{ConfigurationErrors{{crypto.error()}, {}, kExitConfiguration}};
        }
        reloaded.knet_crypto = std::move(*crypto);
    } else if (reloaded.configuration.sealed()) {
        auto key = cluster_key(reloaded.configuration.cluster, source.key_path);
        if (!key) {
            return std::unexpected{ConfigurationErrors{{key.error()}, {}, kExitConfiguration}};
        }
        reloaded.key = std::move(*key);
    }
    return reloaded;
}

}  // namespace totem::daemon
