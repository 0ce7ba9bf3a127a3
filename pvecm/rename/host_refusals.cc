#include "pvecm/rename/host_refusals.h"

#include <algorithm>
#include <filesystem>
#include <nlohmann/json.hpp>
#include <ranges>
#include <set>
#include <system_error>

#include "pvecm/guests/guest.h"
#include "pvecm/remote/message.h"
#include "pvecm/rename/node_files.h"
#include "pvecm/rename/places.h"
#include "totem/core/parse_number.h"
#include "totem/core/quoting.h"
#include "totem/core/text.h"
#include "totemctl/health/mount_probe.h"

namespace pvecm::renaming {

namespace {

using totemctl::health::text_or_empty;

// A pid file outlasts a crash, and its pid may be reused. QEMU has the file among its arguments.
void add_running_machines(const Context& context, guests::Lines& ids) {
    std::error_code error;
    for (std::filesystem::directory_iterator at(context.root + "/run/qemu-server", error), end;
         at != end; at.increment(error)) {
        const std::string id = at->path().stem();
        if (at->path().extension() != ".pid" || !totem::parse_number<std::uint64_t>(id)) {
            continue;
        }
        const guests::Lines pid = guests::split(text_or_empty(at->path()), " \n");
        if (!pid.empty() && text_or_empty(context.root + "/proc/" + pid.front() + "/cmdline")
                                .contains("/qemu-server/" + id + ".pid")) {
            ids.push_back(id);
        }
    }
}

// By LXC's command socket, as Proxmox does. A container's cgroup can outlast it.
void add_running_containers(const Context& context, guests::Lines& ids) {
    constexpr std::string_view kStart = "@/var/lib/lxc/";
    const std::string sockets = text_or_empty(context.root + "/proc/net/unix");
    for (const std::string_view word : parts_of(sockets, " \n")) {
        if (!word.starts_with(kStart) || !word.ends_with("/command")) {
            continue;
        }
        const std::string_view rest = word.substr(kStart.size());
        if (const std::string id(rest.substr(0, rest.find('/')));
            totem::parse_number<std::uint64_t>(id)) {
            ids.push_back(id);
        }
    }
}

// Empty if it has none. The sections below the first are snapshots and pending changes.
std::string lock_of(const std::string& config) {
    for (const std::string_view line : guests::lines_of(config)) {
        if (line.starts_with('[')) {
            break;
        }
        if (constexpr std::string_view kKey = "lock:"; line.starts_with(kKey)) {
            return std::string(guests::trimmed(line.substr(kKey.size())));
        }
    }
    return {};
}

void add_locked_guests(const Context& context, const std::string& node,
                       std::set<std::string>& locked) {
    for (const std::string& file : own_files_of(context, node)) {
        const auto guest = guests::Guest::at(std::filesystem::path("nodes") / node / file);
        const std::string lock =
            guest ? lock_of(text_or_empty(membership::mount_of(context) / guest->path)) : "";
        if (!lock.empty()) {
            locked.insert(guest->id + " (" + lock + ')');
        }
    }
}

std::string first_few(const std::set<std::string>& all) {
    constexpr std::size_t kShown = 10;
    return totem::joined(all | std::views::take(kShown)) +
           (all.size() > kShown ? totem::text(" and {} more", all.size() - kShown) : "");
}

std::string ha_advice(const std::string& mode) {
    if (mode == "ignore") {
        return "HA is still disarming. Wait until 'ha-manager status' shows 'disarmed'.";
    }
    if (!mode.empty()) {
        return "HA is disarmed in the mode '" + mode +
               "', which would leave them frozen on the old name. Change the mode:\n"
               "    ha-manager crm-command arm-ha\n"
               "    ha-manager crm-command disarm-ha ignore";
    }
    return "It would look for them under the old name, also if it is stopped now. While HA runs, "
           "make it ignore them:\n"
           "    ha-manager crm-command disarm-ha ignore\n"
           "  After the reboot, run: ha-manager crm-command arm-ha\n"
           "  Before pve-ha-manager 5.1.3, note the state of each, and run this for each:\n"
           "    ha-manager set vm:ID --state ignored\n"
           "  After the reboot, set their states back.";
}

}  // namespace

std::string running_guests_refusal(const Context& context) {
    guests::Lines ids;
    add_running_machines(context, ids);
    add_running_containers(context, ids);
    return ids.empty() ? ""
                       : "These guests run on this node: " + first_few({ids.begin(), ids.end()}) +
                             ". Shut them down, or migrate them.";
}

std::string locked_guests_refusal(const Context& context, const Request& request) {
    std::set<std::string> locked;
    add_locked_guests(context, request.from, locked);
    add_locked_guests(context, request.to, locked);
    return locked.empty()
               ? ""
               : "These guests are locked: " + first_few(locked) +
                     ". Wait for their tasks, and resume and shut down those that are "
                     "suspended. 'qm unlock ID' or 'pct unlock ID' removes a stale lock.";
}

// The manager remembers each resource's node by name, until it has dropped the resource from its
// status. Only when it is armed after the mode `ignore` does it look for the guests again.
std::string ha_refusal(const Context& context) {
    const std::string directory = membership::mount_of(context) / "ha";
    const std::string text = text_or_empty(directory + "/manager_status");
    const auto status = nlohmann::json::parse(text.empty() ? "{}" : text, nullptr, false);
    if (!status.is_object()) {
        return directory + "/manager_status is no JSON object, so HA's state is unknown. " +
               "'ha-manager status' must work first.";
    }
    const auto disarm = [&](const std::string& field) {
        const nlohmann::json::json_pointer path("/disarm/" + field);
        return status.contains(path) && status[path].is_string() ? status[path].get<std::string>()
                                                                 : "";
    };
    if (disarm("mode") == "ignore" && disarm("state") == "disarmed") {
        return {};
    }
    const auto resources =
        guests::parse_sections(text_or_empty(directory + "/resources.cfg"), true);
    if (!resources) {
        return directory + "/resources.cfg cannot be parsed: " + resources.error() +
               ". Correct it.";
    }
    std::set<std::string> managed;
    for (const auto& [id, resource] : *resources) {
        if (resource.value("state") != "ignored") {
            managed.insert(resource.type + ':' + id);
        }
    }
    const bool all_ignored = managed.empty();
    if (const auto services = status.find("service_status");
        services != status.end() && services->is_object()) {
        for (const auto& service : services->items()) {
            managed.insert(service.key());
        }
    }
    if (managed.empty()) {
        return {};
    }
    return "HA manages these guests: " + first_few(managed) + ". " +
           (all_ignored && disarm("mode").empty()
                ? "It has not yet seen that they are ignored or removed. Let pve-ha-crm run until "
                  "it has, which takes about 10 s."
                : ha_advice(disarm("mode")));
}

// The manager keeps the request under the node's name, also while it is disarmed or has no guests.
std::string maintenance_refusal(const Context& context, const Request& request) {
    const std::string directory = membership::mount_of(context) / "ha";
    const auto status =
        nlohmann::json::parse(text_or_empty(directory + "/manager_status"), nullptr, false);
    const auto field = [&](const char* list, const std::string& more) {
        const auto path = nlohmann::json::json_pointer() / list / request.from;
        const auto whole = more.empty() ? path : path / more;
        return status.contains(whole) ? status[whole] : nlohmann::json();
    };
    const nlohmann::json asked = field("node_request", "maintenance");
    const std::string commands = text_or_empty(directory + "/crm_commands");
    const std::string queued = "enable-node-maintenance " + request.from;
    // A guest that has yet to return keeps the name too.
    const auto is_away = [&request](const nlohmann::json& guest) {
        return guest.contains("maintenance_node") && guest["maintenance_node"] == request.from;
    };
    const bool has_guests = status.contains("service_status");
    if ((asked.is_null() || asked == 0 || asked == false) &&
        !(has_guests &&
          std::any_of(status["service_status"].begin(), status["service_status"].end(), is_away)) &&
        field("node_status", "") != "maintenance" &&
        !std::ranges::contains(parts_of(commands, "\n"), queued)) {
        return {};
    }
    return "This node is in HA's maintenance mode, which would stay under the old name, so that "
           "its guests would never return. If you have disarmed HA, first run 'ha-manager "
           "crm-command arm-ha'. While HA is armed, end it:\n"
           "    ha-manager crm-command node-maintenance disable " +
           totem::shell_word(request.from) +
           "\n  Wait until 'ha-manager status' no longer shows it, and the guests are back.";
}

std::string ceph_refusal(const Context& context) {
    std::set<std::string> found;
    for (const char* kind : {"mon", "mgr", "mds", "osd"}) {
        std::error_code error;
        for (std::filesystem::directory_iterator at(context.var_lib + "/ceph/" + kind, error), end;
             at != end; at.increment(error)) {
            found.insert(at->path());
        }
    }
    return found.empty() ? ""
                         : "Ceph has daemons on this node: " + first_few(found) +
                               ". They and the CRUSH map use the host name, and a new name moves "
                               "data. Remove them first, or follow 'Rename a node by hand' in "
                               "Quorate's guide.md.";
}

}  // namespace pvecm::renaming
