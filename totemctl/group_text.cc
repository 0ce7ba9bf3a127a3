#include "totemctl/group_text.h"

#include <nlohmann/json.hpp>

#include "totem/core/text.h"
#include "totemctl/map_text.h"
#include "totemctl/tools.h"

namespace totemctl {

namespace {

std::string name_text(const std::string& group, const GroupFormat& format) {
    return format.escape ? escaped(group) : group;
}

const std::vector<std::string>& addresses_of(const NodeAddresses& addresses, totem::NodeId node) {
    static const std::vector<std::string> none;
    const auto found = addresses.find(node);
    return found == addresses.end() ? none : found->second;
}

std::string process_row(const GroupProcess& process, const NodeAddresses& addresses) {
    return totem::text("\t\t{:10}\t{:10} ({})\n", process.pid, totem::raw(process.node),
                       totem::joined(addresses_of(addresses, process.node), " "));
}

}  // namespace

std::string groups_text(const std::vector<std::string>& groups, const GroupFormat& format) {
    std::string text;
    for (const std::string& group : groups) {
        text += name_text(group, format) + (format.delimiter == '\0' ? '\n' : format.delimiter);
    }
    return format.delimiter == '\0' ? text : text + '\n';
}

std::string processes_text(const std::vector<GroupProcess>& processes,
                           const NodeAddresses& addresses, const GroupFormat& format) {
    const std::string between(1, format.delimiter);
    const bool table = format.delimiter == '\0';
    std::string text = table ? "Group Name\t       PID\t   Node ID\n"
                             : "GRP_NAME" + between + "PID" + between + "NODEID\n";
    const std::string* group = nullptr;
    for (const GroupProcess& process : processes) {
        if (!table) {
            text += totem::text("{}{}{}{}{}\n", name_text(process.group, format), format.delimiter,
                                process.pid, format.delimiter, totem::raw(process.node));
            continue;
        }
        if (group == nullptr || *group != process.group) {
            text += name_text(process.group, format) + '\n';
            group = &process.group;
        }
        text += process_row(process, addresses);
    }
    return text;
}

nlohmann::ordered_json processes_json(const std::vector<GroupProcess>& processes,
                                      const NodeAddresses& addresses) {
    nlohmann::ordered_json groups = nlohmann::ordered_json::array();
    for (const GroupProcess& process : processes) {
        const std::string name = escaped(process.group);
        if (groups.empty() || groups.back()["group"] != name) {
            groups.push_back({{"group", name}, {"members", nlohmann::ordered_json::array()}});
        }
        groups.back()["members"].push_back({{"node_id", totem::raw(process.node)},
                                            {"pid", process.pid},
                                            {"addresses", addresses_of(addresses, process.node)}});
    }
    return groups;
}

}  // namespace totemctl
