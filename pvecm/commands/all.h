// The tables of the commands, one file each.
#pragma once

#include <vector>

#include "pvecm/command.h"

namespace pvecm {

[[nodiscard]] std::vector<Command> conflict_commands();
[[nodiscard]] std::vector<Command> history_commands();
[[nodiscard]] std::vector<Command> notify_commands();
[[nodiscard]] Command add_command();
[[nodiscard]] Command addnode_command();
[[nodiscard]] Command backup_command();
[[nodiscard]] Command restore_command();
[[nodiscard]] Command report_command();
[[nodiscard]] Command config_apply_command();
[[nodiscard]] Command config_check_command();
[[nodiscard]] Command link_add_command();
[[nodiscard]] Command link_move_command();
[[nodiscard]] Command link_priority_command();
[[nodiscard]] Command link_remove_command();
[[nodiscard]] Command link_status_command();
[[nodiscard]] Command qdevice_status_command();
[[nodiscard]] Command qdevice_remove_command();
[[nodiscard]] Command qdevice_repair_command();
[[nodiscard]] Command qdevice_setup_command();
[[nodiscard]] Command rotate_key_command();
[[nodiscard]] Command create_command();
[[nodiscard]] Command delnode_command();
[[nodiscard]] Command leave_command();
[[nodiscard]] Command updatecerts_command();
[[nodiscard]] Command expected_command();
[[nodiscard]] Command explain_command();
[[nodiscard]] Command health_command();
[[nodiscard]] Command metrics_command();
[[nodiscard]] Command help_command();
[[nodiscard]] Command keygen_command();
[[nodiscard]] Command nodes_command();
[[nodiscard]] Command preflight_command();
[[nodiscard]] Command remote_command();
[[nodiscard]] Command rename_command();
[[nodiscard]] Command sleep_command();
[[nodiscard]] Command wake_command();
[[nodiscard]] Command status_command();
[[nodiscard]] Command apiver_command();
[[nodiscard]] Command complete_command();
[[nodiscard]] Command mtunnel_command();
[[nodiscard]] Command wait_quorum_command();

}  // namespace pvecm
