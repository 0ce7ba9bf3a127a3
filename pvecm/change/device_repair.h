// `pvecm qdevice repair`, with which `add` and `delnode` end. It gives the members the device's
// certificates, pauses or resumes the device as reconfig/change/device_upkeep.h decides, and starts
// or stops their corosync-qdevice. It stores no progress, and never logs in to qnetd's host.
#pragma once

#include <iosfwd>
#include <optional>
#include <string>

#include "pvecm/command.h"
#include "pvecm/remote/remote_host.h"

namespace pvecm {

// Of a node that has just joined.
struct FreshJoin {
    totem::NodeId member = totem::kNoNode;  // the node that it is still logged in to, if any
    RemoteHost* session = nullptr;
    bool took_certificates = false;  // otherwise any that it has are another cluster's
};

// Prints a line for each change, and the result.
[[nodiscard]] Result<void> repair_device(Context& context, std::ostream& steps);

// The same after the node list has changed, if the cluster has a device. ssh asks nothing. Since
// the command has done its job by then, what is left to do is only a warning.
void fit_device_to_nodes(Context& context, std::ostream& steps,
                         const std::optional<FreshJoin>& join = {});

// The node count of the cluster's file, if a repair would try to resume its device.
[[nodiscard]] std::optional<std::size_t> nodes_of_resumed_device(Context& context);

// For a joining node, once it is in the cluster's ring. If the device votes, the node takes the
// certificates in `files`, from read_device_store(), and starts its daemon. So it has quorum even
// if another node fails now. Returns whether it did; the repair that ends the join says why not.
[[nodiscard]] bool start_device_with(Context& context, const Message& files);

[[nodiscard]] bool device_votes_for_all(const View& view);
// Waits for that.
[[nodiscard]] Result<void> await_device_votes(Context& context, const std::string& port);

}  // namespace pvecm
