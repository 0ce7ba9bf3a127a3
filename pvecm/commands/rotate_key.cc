// `pvecm rotate-key`: a new key on all nodes, while the ring runs.
//
// Every node stores the key as KEYFILE.next, then installs it, and then the ring daemons change
// over. KEYFILE.next stays until they have. A node whose two files are equal therefore shows an
// interrupted change, which the next run finishes with the same key.
#include <cerrno>
#include <cstdio>
#include <fcntl.h>
#include <filesystem>
#include <ostream>
#include <system_error>
#include <unistd.h>

#include "pvecm/change/node_sessions.h"
#include "pvecm/change/report.h"
#include "pvecm/commands/all.h"
#include "pvecm/new_file.h"
#include "pvecm/system/wait_until.h"
#include "totem/config/knet.h"
#include "totem/net/file_descriptor.h"
#include "totem/net/seal_key.h"

namespace pvecm {

using totem::Unexpected;

namespace {

std::string key_file_of(const Context& context, const totem::config::ClusterConfig& config) {
    return config.totem.keyfile.empty() ? context.key_path : config.totem.keyfile;
}

std::string running_value(Context& context, const std::string& key) {
    const auto keys = context.cluster.keys(key);
    return keys && keys->contains(key) ? keys->at(key) : std::string{};
}

// Whether the ring daemon sends with the key of `file` and accepts no other.
bool uses_only(Context& context, const std::string& file, const std::string& key_context) {
    const auto material = totem::net::load_key_file(file);
    return material && running_value(context, "runtime.seal.key_ids") ==
                           std::to_string(static_cast<std::uint32_t>(
                               totem::net::ClusterKey{material->bytes(), key_context}.id()));
}

Reply key_state(Context& context, const totem::config::ClusterConfig& config) {
    if (running_value(context, "runtime.seal.key_ids").empty()) {
        return Unexpected<std::string>{
            "its ring daemon does not report a key. Upgrade and restart totemd there"};
    }
    if (parse_decimal(running_value(context, "totem.config_version")).value_or(0) !=
        config.totem.config_version) {
        return Unexpected<std::string>{
            "totemd does not run with the installed corosync.conf; pvecm status there shows why"};
    }
    const auto installed = read_text(key_file_of(context, config));
    const auto next = read_text(key_file_of(context, config) + ".next");
    return installed && next && *installed == *next ? Message{{"unfinished", *next}} : Message{};
}

// Atomic and durable.
Reply put_key(const std::string& path, const std::string& key) {
    if (key.size() < totem::net::kKeyFileBytesMin || key.size() > totem::net::kKeyFileBytesMax) {
        return Unexpected<std::string>{"the new key must have 128 to 4096 bytes"};
    }
    const std::string temporary = path + ".pvecm-new";
    remove_file(temporary);
    if (auto error = create_file(temporary, S_IRUSR, std::as_bytes(std::span{key}))) {
        return Unexpected{std::move(*error)};
    }
    const totem::net::FileDescriptor directory(::open(
        std::filesystem::absolute(path).parent_path().c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
    if (std::rename(temporary.c_str(), path.c_str()) != 0 || ::fsync(directory.get()) != 0) {
        return Unexpected{"cannot replace '" + path + "' - " +
                          std::generic_category().message(errno)};
    }
    return Message{};
}

// Empty, or the error.
std::string spread_key(Context& context, NodeSessions& sessions, const std::string& key) {
    const std::vector<std::pair<std::string, std::string>> steps{
        {"store", "Sending the new key to all nodes"},
        {"install", "Installing it"},
        {"reload", "Changing over"},
        {"wait", ""},
        {"clean", ""}};
    for (const auto& [step, line] : steps) {
        context.out << line << (line.empty() ? "" : "\n") << std::flush;
        const auto done =
            sessions.call_all("key", {{"step", step}, {"key", step == "store" ? key : ""}});
        if (!done) {
            return done.error() + "\nRun pvecm rotate-key again to finish the change";
        }
    }
    return {};
}

// The lock keeps other changes out, and nodes from joining with the old key.
std::string spread_new_key(Context& context, NodeSessions& sessions) {
    const auto lock = ConfigChange::begin(context);
    const auto cluster = ClusterNodes::read(context);
    if (!lock || !cluster) {
        return lock ? cluster.error() : lock.error();
    }
    if (!cluster->offline.empty()) {
        return cluster->offline_error();
    }
    if (lock->config().nodes.size() != sessions.hosts().size()) {
        return "the node list was changed meanwhile: repeat the command";
    }
    std::string key(256, '\0');
    if (!context.host.draw_random(std::as_writable_bytes(std::span{key}))) {
        return "cannot get random bytes from the kernel";
    }
    return spread_key(context, sessions, key);
}

std::string rotate_key(Context& context) {
    const auto cluster = ClusterNodes::read(context);
    if (!cluster) {
        return cluster.error();
    }
    const auto& settings = cluster->config.totem;
    if (!settings.secauth) {
        return "this cluster uses no key: its corosync.conf has secauth: off";
    }
    if (settings.keyfile.empty() && !settings.key.empty()) {
        return "the key is totem.key in corosync.conf. Change it there, with pvecm config apply";
    }
    // A node that restarted during an interrupted change stays out of the ring until that ends.
    if (!cluster->offline.empty() && !read_text(key_file_of(context, cluster->config) + ".next")) {
        return cluster->offline_error();
    }
    auto sessions = NodeSessions::open(context, *cluster);
    if (!sessions) {
        return sessions.error();
    }
    const auto states = sessions->call_all("key", {{"step", "state"}});
    if (!states) {
        return states.error();
    }
    for (const Message& state : *states) {
        if (state.has("unfinished")) {
            context.out << "Finishing an interrupted change of the key\n";
            // Frees the lock that a killed run has left on this node; it fails without quorum.
            static_cast<void>(ConfigChange::begin(context));
            return spread_key(context, *sessions, state.text("unfinished"));
        }
    }
    return spread_new_key(context, *sessions);
}

int run_rotate_key(Context& context, const Values& /*values*/) {
    if (const std::string error = rotate_key(context); !error.empty()) {
        return refuse_change(context, error);
    }
    context.host.log("cluster key changed by " + context.host.operator_name());
    context.out << "All nodes use the new key and reject the old one.\n";
    return kDone;
}

}  // namespace

Reply answer_key_step(Context& context, const Message& request, Channel& /*caller*/) {
    const auto config = installed_config(context);
    if (!config) {
        return Unexpected{config.error()};
    }
    const std::string step = request.text("step");
    const std::string file = key_file_of(context, *config);
    const auto done = [&] {
        return uses_only(context, file, totem::config::key_context(config->totem));
    };
    if (step == "state") {
        return key_state(context, *config);
    }
    if (step == "store") {
        return put_key(file + ".next", request.text("key"));
    }
    if (step == "install") {
        const auto key = read_text(file + ".next");
        return key ? put_key(file, *key) : Unexpected{key.error()};
    }
    if (step == "reload") {
        const auto error = done() ? std::nullopt : context.cluster.reload();
        return error ? Reply{Unexpected{error->text}} : Message{};
    }
    if (step == "wait") {
        return wait_until(done, std::chrono::seconds{30})
                   ? Reply{Message{}}
                   : Unexpected<std::string>{
                         "totemd has not changed to the new key; its log says why"};
    }
    if (step != "clean") {
        return Unexpected{"unknown step '" + step + '\''};
    }
    remove_file(file + ".next");
    return Message{};
}

Command rotate_key_command() {
    return {"rotate-key", "Change the key on all nodes without downtime.", {}, run_rotate_key};
}

}  // namespace pvecm
