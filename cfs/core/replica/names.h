// Names that replicas refer to, and a point of a history.
#pragma once

#include <cstdint>

#include "cfs/core/tree/digest.h"
#include "cfs/core/tree/types.h"

namespace cfs {

// Each name is a 64-bit hash of what it names.
enum class ViewName : std::uint64_t {};   // the ring and the group's members
enum class StageName : std::uint64_t {};  // an exchange round of a view
enum class EpochName : std::uint64_t {};  // a proposal and its proposer; 0: none
enum class VotingName : std::uint64_t {};
enum class SuccessionName : std::uint64_t {};  // see lineage.h; 0: none
enum class RunName : std::uint64_t {};         // see service.h; 0: none

// Of the messages that describe a history. Releases up to 0.4.0 know only format 7.
// Format 9 is only announced, and has the messages of format 8. It says that the replica knows the
// operation Put, and that its ring daemon vouches for deliveries. Format 10 adds Claims::Details to
// the Hello. Format 11 is only announced too, and says that the replica weighs local mode against
// the cluster's service and tree version. Format 12 adds Progress::in_memory.
enum class Format : std::uint8_t { k7 = 7, k8 = 8, k9 = 9, k10 = 10, k11 = 11, k12 = 12 };

// A position and the digest of the state there.
struct Point {
    Position position;
    Digest state;
    friend bool operator==(const Point&, const Point&) = default;
};

}  // namespace cfs
