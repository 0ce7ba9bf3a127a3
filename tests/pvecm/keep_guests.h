// The files of a joining node and of its cluster, and the plan that follows from them.
#pragma once

#include <gtest/gtest.h>

#include "pvecm/guests/plan.h"
#include "totem/core/text.h"

namespace guests_test {

using pvecm::guests::Arrived;
using pvecm::guests::Files;
using pvecm::guests::Lines;
using pvecm::guests::Plan;
using totem::joined;

inline constexpr const char* kVm = "nodes/new/qemu-server/100.conf";
inline constexpr const char* kCt = "nodes/new/lxc/99.conf";
inline constexpr const char* kThin = "lvmthin: thin\n\tthinpool data\n\tvgname pve\n";
inline constexpr const char* kOn = "[OPTIONS]\nenable: 1\n";

class KeepGuests : public testing::Test {
  protected:
    // As the command makes it, from the part of the cluster's files that a member sends.
    [[nodiscard]] Plan plan(const Arrived& arrived = {}) const {
        const Files part =
            pvecm::guests::compared_part(cluster, pvecm::guests::paths_to_compare(own, "new"));
        const auto resolve = [](const std::string& name) {
            return name == "nas.example" ? Lines{"192.0.2.7"} : Lines{};
        };
        return pvecm::guests::plan_join({own, part, "new", resolve, addresses}, arrived);
    }
    [[nodiscard]] bool refuses(const std::string& words) const {
        return joined(plan().problems).contains(words);
    }
    // Each problem up to its advice.
    [[nodiscard]] Lines problems() const {
        Lines lines = plan().problems;
        for (std::string& line : lines) {
            line = line.substr(0, line.find(". "));
        }
        return lines;
    }
    [[nodiscard]] Lines written(const Arrived& arrived = {}) const {
        Lines ids;
        for (const auto& guest : plan(arrived).guests) {
            ids.push_back(guest.id);
        }
        return ids;
    }

    Files own{{kVm, "name: vm\n"}, {kCt, "hostname: ct\n"}};
    Files cluster;
    Lines addresses;  // of the node
};

}  // namespace guests_test
