// Facts of invented clusters, and their findings as short texts.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "health/health.h"

namespace health::health_test {

// A healthy cluster with cfsd, seen from node 1.
inline Facts cluster_of(std::uint32_t count, std::int64_t device_votes = 0) {
    const std::int64_t votes = count + device_votes;
    Facts facts{.self = NodeId{1}, .ring = Presence::kRunning, .recording = true};
    facts.present.self = facts.self;
    facts.votes = {true, true, votes, votes / 2 + 1, votes, votes, device_votes};
    facts.votes.tie_break = NodeId{1};
    for (std::uint32_t node = 1; node <= count; ++node) {
        facts.nodes.push_back(
            {NodeId{node}, "", 1, true, device_votes == 0 ? Device::kNone : Device::kVotes});
        facts.replicas.push_back({NodeId{node}, Presence::kRunning, "none"});
    }
    return facts;
}

inline Facts without_last(Facts facts) {
    facts.nodes.at(facts.replicas.size() - 1).member = false;
    facts.replicas.pop_back();
    facts.votes.quorate = --facts.votes.present >= facts.votes.needed;
    return facts;
}

// "cause/variant NODES!: NODE command; ...", where "!" marks a critical one.
inline std::string listed(const std::vector<Finding>& findings) {
    std::string text;
    for (const Finding& finding : findings) {
        text.append(text.empty() ? "" : "; ").append(finding.past ? "past " : "");
        text.append(problem_of(finding).name).append(finding.variant.empty() ? "" : "/");
        text += finding.variant + ' ';
        for (const NodeId node : finding.nodes) {
            text += std::to_string(raw(node));
        }
        text += finding.severity == Severity::kCritical ? "!" : "";
        for (const Step& step : finding.remedy) {
            text += ": " + std::to_string(raw(step.node)) + ' ' + step.command;
        }
    }
    return text;
}

inline std::string problems_of(const Facts& facts) { return listed(assess(facts).problems); }
inline std::string warnings_of(const Facts& facts) { return listed(assess(facts).warnings); }

}  // namespace health::health_test
