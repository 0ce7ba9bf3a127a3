// Merges the joining node's storages into the cluster's storage.cfg, whose text is kept.
#pragma once

#include <vector>

#include "pvecm/guests/plan.h"

namespace pvecm::guests {

inline constexpr std::string_view kStorageFile = "storage.cfg";

// Adds to `plan` what concerns storages.
void plan_storages(const Sides& sides, const std::vector<Guest>& guests, Plan& plan);

}  // namespace pvecm::guests
