// SideQuorum: whether a set of nodes would have quorum without all others.
#pragma once

#include <cstdint>

namespace totem::link {

enum class SideQuorum : std::uint8_t {
    kNone,
    kContested,  // the others may count on it too: it rests on a quorum device, or on two_node
    kExclusive,  // by the votes of these nodes, or of a device that has chosen their ring
};

}  // namespace totem::link
