// Judges a file that is to replace a cluster's configuration, by comparing it with the one in use.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "totem/config/examine.h"

namespace totem::config {

// A file, and what this host has looked up for it.
struct Candidate {
    LoadResult loaded;
    HostFacts facts;
};

// examine(), except that a file may leave this host out: it is then judged as for its first node.
[[nodiscard]] Verdict examine_for_cluster(const Candidate& file, ResolveOptions options);

// The problems of `wanted` that `present` does not have too. The ring daemon that runs with
// `present` may accept more than totemd does, as corosync accepts SCTP.
[[nodiscard]] std::vector<Problem> new_problems(const std::vector<Problem>& wanted,
                                                const std::vector<Problem>& present);

}  // namespace totem::config
