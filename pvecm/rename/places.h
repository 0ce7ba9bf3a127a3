// The places in Proxmox VE's files that name a node, and how to find a name in each.
//
// Only whole values match, since a storage or a guest may share the node's name.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "totem/core/result.h"

namespace pvecm::renaming {

enum class Syntax : std::uint8_t {
    kNodeList,     // sections whose properties `keys` are lists, such as "pve1:2,pve2"
    kMapping,      // sections without a type, whose properties `keys` have a part "node=NAME"
    kCron,         // command lines with one of the options `keys`
    kAcl,          // lines "acl:1:/nodes/NAME:..."
    kFabricNodes,  // sections such as "ospf_node: FABRIC_NAME"
    kSdnState,     // JSON with the fields `keys`, and the ids of fabric nodes
    kRingAddress,  // lines "ringN_addr: NAME", also with a domain
    kHost,         // lines with one of the `keys`, whose value has a host's name or a URL
    kWord,         // the name anywhere outside comments, in any case
};

// What `pvecm rename` does about a match.
enum class Action : std::uint8_t { kEdit, kRefuse, kList };

struct Place {
    // Below /etc/pve unless it is absolute. "nodes/*/" stands for each node's directory.
    std::string_view path;
    Syntax syntax = Syntax::kWord;
    std::string_view keys = {};  // separated by spaces
    Action action = Action::kList;
};

[[nodiscard]] std::span<const Place> places();

struct Match {
    std::size_t offset = 0;  // of the name in the file's text; npos in JSON
    std::string owner = {};  // the section or JSON field that has it, if any
};

// In the order of the text. A text without the name is not parsed, and so has no error.
[[nodiscard]] totem::Result<std::vector<Match>> matches_in(const Place& place,
                                                           std::string_view text,
                                                           std::string_view name);

// `matches` are those of `from` in `text`, at a place whose action is kEdit.
[[nodiscard]] std::string with_new_name(std::string text, const std::vector<Match>& matches,
                                        std::string_view from, std::string_view to);

// The parts of `text` between any of the separators, without empty ones.
[[nodiscard]] std::vector<std::string_view> parts_of(std::string_view text,
                                                     std::string_view separators);
// A host name up to its first dot.
[[nodiscard]] inline std::string_view short_name(std::string_view name) {
    return name.substr(0, name.find('.'));
}
[[nodiscard]] bool same_host_name(std::string_view one, std::string_view other);

}  // namespace pvecm::renaming
