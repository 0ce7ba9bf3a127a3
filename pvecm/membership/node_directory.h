// A node's directory /etc/pve/nodes/NAME, into which the links local, qemu-server, lxc and openvz
// point. NAME is the host name up to its first dot.
#pragma once

#include <array>
#include <cstddef>
#include <filesystem>
#include <optional>
#include <string>

#include "pvecm/command.h"

namespace pvecm::membership {

inline constexpr std::array kNodeSubdirectories{"lxc", "openvz", "priv", "qemu-server"};

// Prints the error, if any, and returns the exit status.
[[nodiscard]] int exit_status(Context& context, const Result<void>& done);

[[nodiscard]] std::string local_node_name(Context& context);
// An error unless the host name can name a node.
[[nodiscard]] Result<void> check_host_name(Context& context);
// An error if the node list has this node under another name, which has a directory, or if a
// rename has not finished.
[[nodiscard]] Result<void> check_not_renamed(Context& context, const View& view);

[[nodiscard]] std::filesystem::path mount_of(const Context& context);
[[nodiscard]] std::filesystem::path node_directory(const Context& context, const std::string& name);
// Makes the node's directory with its subdirectories, and priv/lock.
[[nodiscard]] Result<void> make_node_directory(const Context& context, const std::string& name);
[[nodiscard]] std::size_t count_node_files(const Context& context, const std::string& name);
[[nodiscard]] Result<void> remove_node_directory(const Context& context, const std::string& name);

// Waits until the files are writable. The error says why they are not.
[[nodiscard]] Result<void> wait_writable(const Context& context);

}  // namespace pvecm::membership
