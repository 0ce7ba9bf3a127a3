// `pvecm rotate-key`: a new key on all nodes, while the ring runs.
//
// Every node stores the key as KEYFILE.next, then installs it, and then the ring daemons change
// over. KEYFILE.next stays until they have. A node whose two files are equal therefore shows an
// interrupted change, which the next run finishes with the same key.
#include <ostream>
#include <sys/stat.h>
#include <utility>

#include "pvecm/change/node_sessions.h"
#include "pvecm/change/report.h"
#include "pvecm/change/staged_change.h"
#include "pvecm/commands/all.h"
#include "pvecm/membership/local_state.h"
#include "totem/config/knet.h"
#include "totem/core/parse_number.h"
#include "totem/host/durable_file.h"
#include "totem/net/seal_key.h"
#include "totem/process/wait_until.h"

namespace pvecm {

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
        return std::unexpected<std::string>{
            "its ring daemon does not report a key. Upgrade and restart totemd there"};
    }
    if (totem::parse_number<std::uint64_t>(running_value(context, "totem.config_version"))
            .value_or(0) != config.totem.config_version) {
        return std::unexpected<std::string>{
            "totemd does not run with the installed corosync.conf; pvecm status there shows why"};
    }
    const auto installed = read_text(key_file_of(context, config));
    const auto next = read_text(key_file_of(context, config) + ".next");
    return installed && next && *installed == *next ? Message{{"unfinished", *next}} : Message{};
}

// It leaves a second copy, so that installing the key is a rename, which a full disk allows.
Result<void> store_key(const std::string& path, const std::string& key) {
    if (key.size() < totem::net::kKeyFileBytesMin || key.size() > totem::net::kKeyFileBytesMax) {
        return std::unexpected{"the new key must have 128 to 4096 bytes"};
    }
    const auto done = totem::host::overwrite_file(path + ".next", S_IRUSR, key);
    return done ? totem::host::overwrite_file(path + ".pvecm-new", S_IRUSR, key) : done;
}

Result<void> key_step(NodeSessions& sessions, const std::string& step,
                      const std::string& key = {}) {
    const auto done = sessions.call_all("key", {{"step", step}, {"key", key}});
    return done ? Result<void>{} : std::unexpected{done.error()};
}

// Each step begins when every node has finished the one before.
Result<void> spread_key(Context& context, NodeSessions& sessions, const std::string& key,
                        bool resumed) {
    context.out << "Sending the new key to all nodes\n" << std::flush;
    auto done = key_step(sessions, "store", key);
    if (!done && !resumed) {
        std::ignore = key_step(sessions, "clean");  // a key that is left does no harm
        return std::unexpected{
            done.error() +
            "\nThe key was not changed. Repeat the command when that node can store it"};
    }
    const std::vector<std::pair<std::string, std::string>> steps{
        {"install", "Installing it\n"}, {"reload", "Changing over\n"}, {"wait", ""}, {"clean", ""}};
    for (const auto& [step, line] : steps) {
        if (done) {
            context.out << line << std::flush;
            done = key_step(sessions, step);
        }
    }
    return done ? done
                : std::unexpected{done.error() +
                                  "\nRun pvecm rotate-key again to finish the change"};
}

// The file stays as it is, but the key concerns every node as a step does.
Result<void> check_all_nodes_ready(Context& context, StagedChange& change) {
    auto draft = ConfigChange::begin(context);
    return draft ? change.plan(*draft, {.request = {.concerns_all = true}})
                 : std::unexpected{draft.error()};
}

// The lock keeps other changes out, and nodes from joining with the old key.
Result<void> rotate_key(Context& context) {
    StagedChange change{context, "rotate-key"};
    const auto cluster = ClusterNodes::read(context);
    if (!cluster) {
        return std::unexpected{cluster.error()};
    }
    const auto& settings = cluster->config.totem;
    if (!settings.secauth) {
        return std::unexpected{"this cluster uses no key: its corosync.conf has secauth: off"};
    }
    if (settings.keyfile.empty() && !settings.key.empty()) {
        return std::unexpected{
            "the key is totem.key in corosync.conf. Change it there, with pvecm config apply"};
    }
    // A node that restarted during an interrupted change stays out of the ring until that ends.
    auto ready = check_all_nodes_ready(context, change);
    if (!ready && !read_text(key_file_of(context, cluster->config) + ".next")) {
        return ready;
    }
    auto sessions = NodeSessions::open(context, *cluster);
    const auto states = sessions ? sessions->call_all("key", {{"step", "state"}})
                                 : std::unexpected{sessions.error()};
    if (!states) {
        return std::unexpected{states.error()};
    }
    for (const Message& state : *states) {
        if (state.has("unfinished")) {
            context.out << "Finishing an interrupted change of the key\n";
            return spread_key(context, *sessions, state.text("unfinished"), true);
        }
    }
    if (!ready) {
        return ready;
    }
    std::string key(256, '\0');
    if (!context.host.draw_random(std::as_writable_bytes(std::span{key}))) {
        return std::unexpected{"cannot get random bytes from the kernel"};
    }
    return spread_key(context, *sessions, key, false);
}

int run_rotate_key(Context& context, const Values& /*values*/) {
    if (const auto done = rotate_key(context); !done) {
        return refuse_change(context, done.error());
    }
    context.host.log("cluster key changed by " + context.host.operator_name());
    context.out << "All nodes use the new key and reject the old one.\n";
    return kDone;
}

}  // namespace

Reply answer_key_step(Context& context, const Message& request, Channel& /*caller*/) {
    const auto config = installed_config(context);
    if (!config) {
        return std::unexpected{config.error()};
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
        return reply_of(store_key(file, request.text("key")));
    }
    if (step == "install") {
        return reply_of(totem::host::rename_durably(file + ".pvecm-new", file));
    }
    if (step == "reload") {
        const auto reloaded = done() ? Result<void, ClusterError>{} : context.cluster.reload();
        return reloaded ? Reply{} : std::unexpected{reloaded.error().text};
    }
    if (step == "wait") {
        return totem::process::wait_until(done, std::chrono::seconds{30})
                   ? Reply{Message{}}
                   : std::unexpected<std::string>{
                         "totemd has not changed to the new key; its log says why"};
    }
    if (step != "clean") {
        return std::unexpected{"unknown step '" + step + '\''};
    }
    totem::host::remove_file(file + ".pvecm-new");
    totem::host::remove_file(file + ".next");
    return Message{};
}

Command rotate_key_command() {
    return {"rotate-key", "Change the key on all nodes without downtime.", {}, run_rotate_key};
}

}  // namespace pvecm
