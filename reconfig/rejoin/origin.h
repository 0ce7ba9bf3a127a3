// Origin: what a node keeps across restarts about its corosync.conf, and the two files that hold
// it.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "reconfig/rejoin/setup.h"

namespace reconfig::rejoin {

struct Origin {
    // The last confirmed file. After a fork, the votes of the forced file confirm it.
    std::optional<Confirmed> confirmed{};
    std::vector<Fork> forks{};
    // The base of the last fork, if this node has run it. A majority of its votes ends the fork.
    std::optional<Confirmed> base{};
    FileId forced{};  // the running file, if it is forced and not confirmed
    // The members of this node's last ring with a majority, and of its rings since; ascending.
    std::vector<NodeId> seen{};
    // Nodes whose forced files it ignores until they are members again; ascending.
    std::vector<NodeId> ignored{};
    std::uint64_t replaced = 0;  // the version of the last edit by hand that a fetch has replaced

    friend bool operator==(const Origin&, const Origin&) = default;
};

// The text of the file totemd_confirmed. It is not written during a
// fork, so a crash between two writes cannot make a forced file look confirmed.
[[nodiscard]] std::string encode(const Confirmed& record);
// Absent if it is damaged, or of a later format.
[[nodiscard]] std::optional<Confirmed> decode_confirmed(std::string_view text);

// The text of the file totemd_origin, which has the rest.
[[nodiscard]] std::string encode(const Origin& origin);
// `record` is that of totemd_confirmed. Absent if `text` is damaged, or of a later format.
[[nodiscard]] std::optional<Origin> decode_origin(std::string_view text,
                                                  const std::optional<Confirmed>& record);

}  // namespace reconfig::rejoin
