#include "pvecm/commands/all.h"

#include <algorithm>
#include <iterator>
#include <vector>

namespace pvecm {

std::span<const Command> commands() {
    static const std::vector<Command> all = [] {
        std::vector<Command> list = conflict_commands();
        list.push_back(add_command());
        list.push_back(addnode_command());
        list.push_back(backup_command());
        list.push_back(restore_command());
        list.push_back(report_command());
        list.push_back(config_apply_command());
        list.push_back(config_check_command());
        list.push_back(link_add_command());
        list.push_back(link_move_command());
        list.push_back(link_priority_command());
        list.push_back(link_remove_command());
        list.push_back(link_status_command());
        list.push_back(qdevice_status_command());
        list.push_back(qdevice_remove_command());
        list.push_back(qdevice_repair_command());
        list.push_back(qdevice_setup_command());
        list.push_back(rotate_key_command());
        list.push_back(create_command());
        list.push_back(delnode_command());
        list.push_back(leave_command());
        list.push_back(rename_command());
        list.push_back(updatecerts_command());
        list.push_back(expected_command());
        list.push_back(explain_command());
        list.push_back(health_command());
        list.push_back(metrics_command());
        list.push_back(help_command());
        list.push_back(keygen_command());
        list.push_back(nodes_command());
        list.push_back(preflight_command());
        list.push_back(remote_command());
        list.push_back(sleep_command());
        list.push_back(wake_command());
        list.push_back(status_command());
        list.push_back(apiver_command());
        list.push_back(complete_command());
        list.push_back(mtunnel_command());
        list.push_back(wait_quorum_command());
        for (Command& command : history_commands()) {
            list.push_back(std::move(command));
        }
        std::ranges::move(notify_commands(), std::back_inserter(list));
        std::ranges::sort(list, {}, &Command::name);
        return list;
    }();
    return all;
}

}  // namespace pvecm
