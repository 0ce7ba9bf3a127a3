#include "sim/scenario/promises.h"

#include <algorithm>
#include <array>
#include <sstream>
#include <string_view>

#include "sim/model/profile.h"
#include "sim/scenario/promise_rows.h"
#include "totem/core/check.h"

namespace sim {

namespace {

bool was_checked(const Tally& tally, std::string_view property) {
    const auto found = tally.find(property);
    return found != tally.end() && found->second.checked > 0;
}

struct PromiseCheck {
    std::string_view property;  // the first in the promise's row
    const char* profile;
    bool (*checked_by)(const Options&, const Tally&);
};

// The tally decides where a checker counts its occasions. The others check all that a run has.
constexpr auto kEveryRun = [](const Options&, const Tally&) { return true; };
constexpr std::array<PromiseCheck, 17> kPromiseChecks{{
    {"E1", "files", kEveryRun},
    {"E2", "files", kEveryRun},
    {"E7", "files", [](const Options&, const Tally& tally) { return was_checked(tally, "E7"); }},
    {"L1", "files", [](const Options&, const Tally& tally) { return was_checked(tally, "L1"); }},
    {"Q2", "files", [](const Options&, const Tally& tally) { return was_checked(tally, "Q17"); }},
    {"L10", "one-fault-files",
     [](const Options&, const Tally& tally) { return was_checked(tally, "L15"); }},
    {"L21", "quarantine",
     [](const Options&, const Tally& tally) { return was_checked(tally, "L22"); }},
    {"N1", "networks", [](const Options&, const Tally& tally) { return was_checked(tally, "N1"); }},
    {"N5", "networks",
     [](const Options&, const Tally& tally) {
         return was_checked(tally, "N4") || was_checked(tally, "N6");
     }},
    {"S1", "files", [](const Options&, const Tally& tally) { return was_checked(tally, "S1"); }},
    {"S3", "files", [](const Options&, const Tally& tally) { return was_checked(tally, "S3"); }},
    {"S21", "override-files",
     [](const Options&, const Tally& tally) { return was_checked(tally, "S22"); }},
    {"S12", "files", [](const Options& options, const Tally&) { return options.files.on; }},
    {"B1", "stall-files",
     [](const Options&, const Tally& tally) { return was_checked(tally, "B1"); }},
    {"K1", "config", [](const Options& options, const Tally&) { return runs_config(options); }},
    {"D1", "files", [](const Options&, const Tally& tally) { return was_checked(tally, "D1"); }},
    {"C1", "sealed",
     [](const Options&, const Tally& tally) {
         return was_checked(tally, "C1") || was_checked(tally, "C3");
     }},
}};

std::vector<PlainPromise> read_promises() {
    std::vector<PlainPromise> promises;
    std::istringstream rows{std::string(promise_rows())};
    for (std::string row; std::getline(rows >> std::ws, row);) {
        const std::size_t end = row.find(" | ");
        const std::string properties = row.substr(end + 3);
        const auto* const check =
            std::ranges::find(kPromiseChecks, properties.substr(0, properties.find_first_of(", ")),
                              &PromiseCheck::property);
        TOTEM_CHECK(check != kPromiseChecks.end());  // a new promise needs a row above
        promises.push_back({row.substr(2, end - 2), check->profile, check->checked_by});
    }
    return promises;
}

}  // namespace

const std::vector<PlainPromise>& plain_promises() {
    static const std::vector<PlainPromise> promises = read_promises();
    return promises;
}

}  // namespace sim
