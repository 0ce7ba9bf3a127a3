#include "sim/trace/coverage.h"

#include "totem/core/text.h"

namespace sim {

namespace {

constexpr std::array<const char*, Coverage::kStates> kStateNames = {"operational", "gather",
                                                                    "commit", "recovery"};
constexpr std::array<const char*, Coverage::kInputs> kInputNames = {
    "token", "data", "merge", "join", "commit", "hold-cancel", "damaged", "wake"};
constexpr std::array<const char*, Coverage::kFates> kFateNames = {"ignored", "taken", "moves"};
constexpr std::array<const char*, Coverage::kFeatures> kFeatureNames = {
    "two_node",
    "wait_for_all",
    "wait-cancelled",
    "last_man_standing",
    "auto_tie_breaker",
    "allow_downscale",
    "expected_votes_tracking",
    "uneven-votes",
    "device-decides",
    "device-lost",
    "arbiter-slow",
    "arbiter-unreachable",
    "reload",
    "node-added",
    "node-removed",
    "votes-changed",
    "override",
    "restart-after-override",
    "command-dropped",
    "cut-at-record",
    "largest-message",
    "overlapping-ring-id-writes"};

// What can happen to each kind of frame in each state: i = ignored, t = taken, m = moves. All else
// is against the table, and most of it against sim/frame_rules as well.
using Row = std::array<const char*, Coverage::kKinds>;
constexpr std::array<Row, Coverage::kStates> kPossible = {{
    // token, data, merge, join, commit, hold-cancel
    {"itm", "itm", "im", "im", "i", "it"},  // operational
    {"i", "itm", "im", "tm", "im", "i"},    // gather
    {"i", "i", "i", "tm", "im", "i"},       // commit
    {"itm", "it", "i", "tm", "it", "it"},   // recovery
}};

struct Move {
    totem::State from;
    totem::State to;
};
constexpr std::array<Move, 7> kMoves = {{
    {totem::State::kOperational, totem::State::kGather},
    {totem::State::kGather, totem::State::kGather},
    {totem::State::kGather, totem::State::kCommit},
    {totem::State::kCommit, totem::State::kGather},
    {totem::State::kCommit, totem::State::kRecovery},
    {totem::State::kRecovery, totem::State::kGather},
    {totem::State::kRecovery, totem::State::kOperational},
}};

bool possible(std::size_t state, std::size_t kind, std::size_t fate) {
    const std::string row = kPossible.at(state).at(kind);
    return row.find("itm"[fate]) != std::string::npos;
}

std::string transitions_from(const Coverage& coverage, std::size_t state) {
    std::string out;
    for (std::size_t j = 0; j < Coverage::kStates; ++j) {
        if (const auto count = coverage.transitions.at(state).at(j); count != 0) {
            out += totem::text(" {}>{}={}", kStateNames.at(state), kStateNames.at(j), count);
        }
    }
    return out;
}

std::string inputs_in(const Coverage& coverage, std::size_t state) {
    std::string out;
    for (std::size_t j = 0; j < Coverage::kInputs; ++j) {
        out += totem::text(" {}={}", kInputNames.at(j), coverage.inputs.at(state).at(j));
        if (j < Coverage::kKinds) {
            const auto& fate = coverage.fates.at(state).at(j);
            out += totem::text("({}/{}/{})", fate[0], fate[1], fate[2]);
        }
    }
    return out;
}

}  // namespace

void Coverage::add(const Coverage& other) {
    for (std::size_t i = 0; i < kStates; ++i) {
        for (std::size_t j = 0; j < kStates; ++j) {
            transitions.at(i).at(j) += other.transitions.at(i).at(j);
        }
        for (std::size_t j = 0; j < kInputs; ++j) {
            inputs.at(i).at(j) += other.inputs.at(i).at(j);
        }
        for (std::size_t j = 0; j < kKinds * kFates; ++j) {
            fates.at(i).at(j / kFates).at(j % kFates) +=
                other.fates.at(i).at(j / kFates).at(j % kFates);
        }
    }
    for (std::size_t i = 0; i < kReasons; ++i) {
        reasons.at(i) += other.reasons.at(i);
    }
    for (std::size_t i = 0; i < kFeatures; ++i) {
        features.at(i) += other.features.at(i);
    }
}

std::string Coverage::features_text() const {
    std::string out = "features:";
    for (std::size_t i = 0; i < kFeatures; ++i) {
        out += totem::text(" {}={}", kFeatureNames.at(i), features.at(i));
    }
    return out;
}

std::vector<std::string> Coverage::missing_features() const {
    std::vector<std::string> out;
    for (std::size_t i = 0; i < kFeatures; ++i) {
        if (features.at(i) == 0) {
            out.emplace_back(kFeatureNames.at(i));
        }
    }
    return out;
}

std::string Coverage::text() const {
    std::string out = "transitions:";
    for (std::size_t i = 0; i < kStates; ++i) {
        out += transitions_from(*this, i);
    }
    out += "\ngather reasons:";
    for (std::size_t i = 0; i < kReasons; ++i) {
        out += totem::text(" {}={}", i, reasons.at(i));
    }
    for (std::size_t i = 0; i < kStates; ++i) {
        out += std::string("\ninputs in ") + kStateNames.at(i) + ":";
        out += inputs_in(*this, i);
    }
    return out;
}

std::vector<std::string> Coverage::missing() const {
    std::vector<std::string> out;
    for (const Move& move : kMoves) {
        const auto from = static_cast<std::size_t>(move.from);
        const auto to = static_cast<std::size_t>(move.to);
        if (transitions.at(from).at(to) == 0) {
            out.push_back(std::string(kStateNames.at(from)) + " > " + kStateNames.at(to));
        }
    }
    for (std::size_t reason = 0; reason < kReasons; ++reason) {
        constexpr std::size_t kNotUsed = 1;  // corosync has no such reason
        constexpr auto kRare = static_cast<std::size_t>(totem::GatherReason::kRecoveryFull);
        if (reason != kNotUsed && reason != kRare && reasons.at(reason) == 0) {
            out.push_back(totem::text("gather for reason {}", reason));
        }
    }
    for (std::size_t cell = 0; cell < kStates * kKinds * kFates; ++cell) {
        const std::size_t fate = cell % kFates;
        const std::size_t kind = cell / kFates % kKinds;
        const std::size_t state = cell / kFates / kKinds;
        if (possible(state, kind, fate) && fates.at(state).at(kind).at(fate) == 0) {
            out.push_back(std::string(kInputNames.at(kind)) + " " + kFateNames.at(fate) + " in " +
                          kStateNames.at(state));
        }
    }
    return out;
}

}  // namespace sim
