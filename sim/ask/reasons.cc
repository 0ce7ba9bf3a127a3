#include "sim/ask/reasons.h"

#include <algorithm>
#include <chrono>
#include <functional>
#include <nlohmann/json.hpp>
#include <utility>

#include "sim/ask/words.h"
#include "sim/scenario/units.h"
#include "totem/core/text.h"

namespace sim::ask {

namespace {

struct CauseWords {
    const char* id = "";  // in JSON
    std::string name{};
    std::string meaning{};
};

CauseWords words_of(const Cluster& cluster, const ReasonPart& part) {
    const std::string daemon = cluster.pmxcfs ? "pmxcfs" : "cfsd";
    const bool own = part.nodes.empty();
    const std::string whose = own ? "the node itself" : cluster.describe(part.nodes);
    const std::string waited = own ? "" : ", and the files could not go on without that";
    switch (part.cause) {
        case Cause::kNone:
            return {"none", "no obstacle", "writing was possible, but HA's next try was not due"};
        case Cause::kTotemdDown:
            return {"totemd-down", "a totemd that was down", "the ring's daemon was not running"};
        case Cause::kHostFrozen:
            return {"frozen", "a frozen host", "the whole machine stood still"};
        case Cause::kTotemdHung:
            return {"totemd-hung", "a totemd that hung", "the ring's daemon stood still"};
        case Cause::kCfsdDown:
            return {"cfsd-down", "a " + daemon + " that was down",
                    "the file daemon was not running on " + whose + waited};
        case Cause::kCfsdHung:
            return {"cfsd-hung", "a " + daemon + " that hung",
                    "the file daemon stood still on " + whose + waited};
        case Cause::kNoRing:
            return {"no-ring", "rings that did not form",
                    "the nodes did not get into one ring, or it broke again before a write"};
        case Cause::kNoQuorum:
            return {"no-quorum", "no quorum",
                    (own ? "a node alone" : "the ring of " + whose) + " had too few votes"};
        case Cause::kExchange:
            return {"exchange", "file daemons that did not agree",
                    "the ring had quorum, but they did not finish comparing their files"};
        case Cause::kCatchingUp:
            return {"catching-up", "catching up",
                    "cfsd on " + whose + " was fetching changes that it had missed" + waited};
        case Cause::kDiskFull:
            return {"disk-full", "a full disk", "cfsd could store nothing on " + whose + waited};
        case Cause::kTooFewReplicas:
        case Cause::kReadOnly:
            return {"read-only", "read-only files", "despite quorum, cfsd said: " + part.read_only};
        case Cause::kQuarantine:
            return {"quarantine", "quarantine",
                    "the others keep a node out of the ring when its outages keep stopping them"};
        case Cause::kSlowDisk:
            return {"slow-disk", "a slow disk", daemon + " waited for the disk of " + whose};
        case Cause::kSlowWrites:
            return {"slow-writes", "slow writes",
                    "the ring had quorum, but its links did not carry the writes in time"};
    }
    return {};
}

// Empty unless the timers alone can fill much of the gap.
std::string long_timers_sentence(const Cluster& cluster, const Reason& reason) {
    const auto timers = cluster.timers();
    const std::chrono::milliseconds token{timers.token};
    if (reason.parts.front().cause != Cause::kNoRing || 4 * token < reason.until - reason.from) {
        return "";
    }
    return " The timeouts are long: a ring can wait for a silent node for a token of " +
           duration_text(token) + " and a consensus of " +
           duration_text(std::chrono::milliseconds{timers.consensus}) +
           ". totem-sim plan suggests others.";
}

std::string moment_text(Duration at) {
    constexpr std::chrono::milliseconds kStep{100};
    const auto tenths = (at + kStep / 2) / kStep;
    return totem::text("{}.{} s", tenths / 10, tenths % 10);
}

std::string fault_text(const ReasonFault& fault, Duration reset, const TimeZero& zero) {
    const std::string times = fault.entries == 1 ? "" : ", " + counted(fault.entries, "time");
    if (fault.until == fault.from) {
        return fault.text + times + ", at " + zero.text(fault.from);
    }
    return fault.text + times + ", from " + zero.text(fault.from) +
           (fault.until < reset ? " to " + zero.text(fault.until) : " on");
}

std::string faults_sentence(const Reason& reason, const TimeZero& zero) {
    if (reason.faults.empty()) {
        return "No fault was active, so the cause lies in the links, the hardware or the load.";
    }
    return (reason.faults_were_over ? "No fault was active. The last one before: "
                                    : "Active faults: ") +
           totem::joined(
               reason.faults, "; ",
               [&](const ReasonFault& fault) { return fault_text(fault, reason.until, zero); }) +
           '.';
}

report::Section gap_section(const Cluster& cluster, std::uint32_t node, const Reason& reason,
                            const TimeZero& zero) {
    constexpr std::chrono::milliseconds kShown{500};
    report::Section section{
        .heading = "Why " + cluster.nodes[node].name + " did not renew its lock from " +
                   zero.text(reason.from, moment_text) + " until its reset at " +
                   zero.text(reason.until, moment_text),
        .table = {{"cause", "for"}, {}, 1}};
    for (const ReasonPart& part : reason.parts) {
        const CauseWords words = words_of(cluster, part);
        const std::string whose =
            part.nodes.empty() ? "" : " (" + cluster.describe(part.nodes) + ')';
        if (part.time >= kShown || section.table.rows.empty()) {
            section.table.rows.push_back(
                {part.cause == Cause::kNone ? words.meaning : words.name + whose,
                 duration_text(part.time)});
        }
    }
    return section;
}

}  // namespace

std::string TimeZero::text(Duration moment, std::string (*length)(Duration)) const {
    if (name.empty()) {
        return length(moment);
    }
    const char* const order = moment < at ? " before " : " after ";
    return moment == at ? name : length(std::chrono::abs(moment - at)) + order + name;
}

ResetReasons::ResetReasons(const Cluster& cluster, const std::vector<Gap>& gaps,
                           const TimeZero& zero)
    : cluster_(&cluster), zero_(&zero) {
    for (std::uint32_t node = 0; node < gaps.size(); ++node) {
        const Gap& gap = gaps[node];
        if (!gap.reason) {
            continue;
        }
        const Group own{{node}, &*gap.reason, gap.reset_at.has_value()};
        const ReasonPart& main = own.reason->parts.front();
        const auto same = std::ranges::find_if(groups_, [&](const Group& group) {
            const ReasonPart& other = group.reason->parts.front();
            return group.reset == own.reset && other.cause == main.cause &&
                   other.nodes == main.nodes && other.read_only == main.read_only &&
                   std::ranges::equal(group.reason->faults, own.reason->faults, {},
                                      &ReasonFault::text, &ReasonFault::text);
        });
        if (same == groups_.end()) {
            groups_.push_back(own);
        } else {
            same->nodes.push_back(node);
        }
    }
    std::ranges::stable_sort(groups_, std::greater{}, &Group::reset);
}

std::vector<std::string> ResetReasons::sentences() const {
    std::vector<std::string> all;
    for (auto group = groups_.begin(); group != groups_.end(); ++group) {
        const std::vector<ReasonPart>& parts = group->reason->parts;
        const CauseWords main = words_of(*cluster_, parts.front());
        all.push_back("The main cause for " + cluster_->describe(group->nodes) + " is " +
                      main.name + ": " + main.meaning + '.');
        if (parts.size() > 1 && parts[1].cause != Cause::kNone &&
            2 * parts[1].time >= parts[0].time) {
            all.back() += " The second cause is " + words_of(*cluster_, parts[1]).name + '.';
        }
        all.back() += long_timers_sentence(*cluster_, *group->reason);
        // Groups in a row that have the same faults share this sentence.
        const std::string faults = faults_sentence(*group->reason, *zero_);
        const auto next = std::next(group);
        if (next == groups_.end() || faults_sentence(*next->reason, *zero_) != faults) {
            all.push_back(faults);
        }
    }
    return all;
}

std::vector<report::Section> ResetReasons::sections() const {
    std::vector<report::Section> all;
    for (const Group& group : groups_) {
        if (group.reset) {
            all.push_back(gap_section(*cluster_, group.nodes.front(), *group.reason, *zero_));
        }
    }
    return all;
}

Json reason_json(const Cluster& cluster, const Reason& reason) {
    Json json{{"cause", words_of(cluster, reason.parts.front()).id},
              {"parts", Json::array()},
              {"faults", Json::array()}};
    for (const ReasonPart& part : reason.parts) {
        const CauseWords words = words_of(cluster, part);
        json["parts"].push_back({{"cause", words.id},
                                 {"time_s", seconds_json(part.time)},
                                 {"nodes", ids_json(cluster, part.nodes)},
                                 {"text", words.name + ": " + words.meaning}});
    }
    for (const ReasonFault& fault : reason.faults) {
        if (!reason.faults_were_over) {
            json["faults"].push_back(fault.text);
        }
    }
    return json;
}

}  // namespace sim::ask
