// The configuration of this host: the file, uidgid.d beside it, and what only the host can look up.
//
// Reads files and asks the resolver, so it may take seconds: at start, and at a reload on a thread
// of its own. What it all means is decided in totem/config.
//
// Source: config.md 1, 8, 10, 15.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "totem/config/cluster_config.h"
#include "totem/config/resolve.h"
#include "totem/core/result.h"
#include "totem/core/types.h"
#include "totem/net/knet_crypto.h"
#include "totem/net/seal_key.h"

namespace totem::daemon {

// A fetched file that could not be stored. It stands in for the host's file until that changes.
struct UnstoredFile {
    std::string text;
    std::string on_disk;
    std::uint64_t version_on_disk = 0;
};

struct Configuration {
    config::ClusterConfig cluster;
    config::ResolvedConfig resolved;
    // What it was resolved with; a reload resolves once more (reload_configuration()).
    config::HostFacts facts;
    config::ResolveOptions options;
    std::vector<std::string> warnings;
    std::string text;                        // of the file
    std::optional<UnstoredFile> unstored{};  // set if the text is that one
    bool committed = false;                  // see reconfig::rejoin::Setup

    [[nodiscard]] bool knet() const { return resolved.transport == config::Transport::kKnet; }
    // Frames are sealed by totemd itself.
    [[nodiscard]] bool sealed() const { return resolved.secauth && !knet(); }
};

// All that is wrong, one line each, and the status to end with. What would only be a warning comes
// first: a section that nobody knows is why another one is missed.
struct ConfigurationErrors {
    std::vector<std::string> lines;
    std::vector<std::string> warnings;
    int exit_code = 8;
};

// Where the files are, and which node this is when the command line says so.
struct ConfigurationSource {
    std::string path;
    std::string key_path;  // of the key, when the configuration names none
    std::string root;      // the paths that the configuration names lie below it
    NodeId local_node = kNoNode;
    std::optional<UnstoredFile> unstored{};
    std::string default_state_directory{};  // empty: /var/lib/corosync
};

[[nodiscard]] Result<Configuration, ConfigurationErrors> load_configuration(
    const ConfigurationSource& source);
// As if the file held `text`.
[[nodiscard]] Result<Configuration, ConfigurationErrors> load_configuration(
    const ConfigurationSource& source, const std::string& text);

// Puts ConfigurationSource::root before the paths of the log files.
void move_logs_below(const std::string& root, config::LoggingConfig& logging);

struct Reloaded {
    Configuration configuration;
    std::optional<net::ClusterKey> key;  // of a sealed ring
    // What the file changes and the node cannot: put back, a line each.
    std::vector<std::string> notices;
    net::KnetCrypto knet_crypto = {};  // with transport knet, in place of `key`
};

// The same for a node that runs with `running`, and the key once more.
[[nodiscard]] Result<Reloaded, ConfigurationErrors> reload_configuration(
    const Configuration& running, const ConfigurationSource& source);

// Adds the warning of net::check_key_access(), if the configuration uses a key file. Proxmox VE
// leaves that file readable by everybody on each node that it joins.
void check_key_access(Configuration& configuration, const std::string& default_file,
                      net::KeyAccess action);

// `keyfile`, else `key`, else the default file (config.md 12). The error is a line for the log.
[[nodiscard]] Result<net::ClusterKey> cluster_key(const config::ClusterConfig& cluster,
                                                  const std::string& default_file);
// The same key for knet, with the file's algorithms; no key if the file asks for none.
[[nodiscard]] Result<net::KnetCrypto> knet_crypto(const config::ClusterConfig& cluster,
                                                  const std::string& default_file);

}  // namespace totem::daemon
