// Links to the other nodes in the words of corosync-cfgtool, to the byte, and for programs.
//
// Source: samples/cfgtool-*.txt; ipc.md 8 (nodestatusget).
#pragma once

#include <corosync/cfg.h>
#include <map>
#include <nlohmann/json_fwd.hpp>
#include <string>
#include <utility>
#include <vector>

#include "totem/core/types.h"
#include "totemctl/path_detail.h"

namespace totemctl {

struct Links {
    totem::NodeId self = totem::kNoNode;
    std::string transport = "knet";
    std::map<std::size_t, std::string> knet_transports = {};  // of a link, if not udp
    std::vector<corosync_cfg_node_status_v1> nodes = {};      // all, this one too, by id
    // By node id and link. Empty with corosync and with older versions of totemd.
    std::map<std::pair<std::uint32_t, std::size_t>, PathDetail> paths = {};
    bool has_rrp_mode = false;
};

// Per link: its state towards each node, one to a line, or as one digit in `brief`.
[[nodiscard]] std::string links_text(const Links& links, bool brief);
// Per node that can be reached: its links.
[[nodiscard]] std::string nodes_text(const Links& links);
[[nodiscard]] nlohmann::ordered_json links_json(const Links& links);

}  // namespace totemctl
