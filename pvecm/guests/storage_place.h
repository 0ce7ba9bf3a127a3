// Where an entry of storage.cfg keeps its volumes, and which of its settings they depend on.
#pragma once

#include <cstdint>
#include <string>

#include "pvecm/guests/guest.h"

namespace pvecm::guests {

// The type and all settings that are not known to be harmless, in one spelling. For example:
// "lvmthin, thinpool data, vgname pve".
[[nodiscard]] std::string settings_text(const Section& storage);

enum class Likeness : std::uint8_t {
    kDifferent,
    kPossible,     // the entries do not show whether they are two ways to one place
    kOtherServer,  // the servers have no address in common, but one machine may have several
    kExported,     // this node is the server of one, and exports the place of the other
    kSame,
};
// Whether a storage of this node and one of the cluster would show the same volumes on this node.
[[nodiscard]] Likeness compare_places(const Section& own, const Section& theirs,
                                      const Sides& sides);

}  // namespace pvecm::guests
