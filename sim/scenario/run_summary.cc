#include "sim/scenario/run_summary.h"

#include <algorithm>
#include <chrono>
#include <sstream>
#include <utility>

#include "sim/model/knet_options.h"
#include "sim/scenario/profile_list.h"
#include "sim/scenario/promises.h"
#include "totem/core/text.h"

namespace sim {

namespace {

// `lead` and the words, in lines of 100 columns. Later lines are indented as far as `lead` is long.
std::string hanging(const std::string& lead, const std::string& words) {
    constexpr std::size_t kColumns = 100;
    std::string text;
    std::string line = lead;
    std::istringstream in(words);
    for (std::string word; in >> word;) {
        if (line.size() > lead.size() && line.size() + 1 + word.size() > kColumns) {
            text += std::exchange(line, std::string(lead.size(), ' ')) + '\n';
        }
        line += (line.size() > lead.size() ? " " : "") + word;
    }
    return text + line + '\n';
}

std::string amount(std::uint64_t count, const std::string& noun) {
    return totem::text("{} {}{}", count, noun, count == 1 ? "" : "s");
}

std::string alternatives(const std::set<std::string>& words) {
    return totem::joined(words, " or ");
}

}  // namespace

void FaultCounter::on(const FaultChanged& event) {
    if (event.begins) {
        Played::Kind& kind = played_->faults[event.fault->name()];
        if (++kind.count == 1) {
            kind.example = explain(*event.fault);
        }
    }
}

void FaultCounter::on(const CommandRefused& event) {
    if (is_of_first_node(event)) {
        Played::Kind& kind = played_->faults[event.fault->name()];
        --kind.count;
        ++kind.refused;
    }
}

void RunSummary::add(const Played& played, const Outcome& outcome) {
    const Options& options = played.options;
    if (++seeds_ == 1) {
        all_.options = options;
    }
    all_.length += played.length;
    for (const auto& [name, kind] : played.faults) {
        Played::Kind& sum = all_.faults[name];
        sum.example = sum.count == 0 ? kind.example : sum.example;
        sum.count += kind.count;
        sum.refused += kind.refused;
    }
    transports_.emplace(to_string(transport_of(options.networks)));
    timers_.emplace(options.timers == Timers::kShipped ? "default" : "shortened");
    const bool mixed =
        options.layer == Layer::kStack && options.networks.link_layer != all_nodes(options.nodes);
    with_corosync_ += mixed ? 1 : 0;
    ring_changes_ += outcome.ring_changes;
    deliveries_ += outcome.deliveries;
    files_.add(outcome.files);
    violated_ = violated_ || outcome.violation;
    for (std::size_t place = 0; place < plain_promises().size(); ++place) {
        if (plain_promises()[place].checked_by(options, outcome.tally)) {
            checked_.insert(place);
        }
    }
}

std::string RunSummary::cluster_text() const {
    const Options& options = all_.options;
    const char* const daemons = options.files.on ? "totemd and cfsd" : "totemd";
    const auto seconds = std::chrono::round<std::chrono::seconds>(all_.length).count();
    std::string words = amount(options.nodes, "node") + " ran " +
                        (options.layer == Layer::kRing ? "only totemd's ring" : daemons) + " on " +
                        amount(options.networks.count, "network") + ", over " +
                        alternatives(transports_) + ", with " + alternatives(timers_) + " timers. ";
    if (with_corosync_ > 0) {
        words += seeds_ == 1 ? "Not" : "In " + amount(with_corosync_, "seed") + ", not";
        words += " all had totemd's link layer; a node without it stands for a corosync. ";
    }
    words += totem::text(
        "In {} simulated seconds{}, which include the recovery after the faults, the ring changed "
        "{}, and clients got {}",
        seconds, seeds_ == 1 ? "" : " of " + amount(seeds_, "seed"), amount(ring_changes_, "time"),
        amount(deliveries_, "message"));
    if (options.files.on) {
        words += " and had " + amount(files_.acknowledged, "write") + " acknowledged";
    }
    return "The cluster:\n" + hanging("  ", words + '.');
}

std::string RunSummary::faults_text() const {
    constexpr std::size_t kCountWidth = 7;
    constexpr std::size_t kLeadWidth = 25;
    const std::string& profile = all_.options.profile;
    std::string text = "The faults that were played, with an example of each kind:\n";
    const auto add = [&](std::uint64_t count, std::string_view name, const std::string& example) {
        std::string lead = std::to_string(count);
        lead.insert(0, kCountWidth - std::min(lead.size(), kCountWidth - 1), ' ');
        lead.append("  ").append(name).append(" ");
        lead.resize(std::max(lead.size(), kLeadWidth), ' ');
        text += hanging(lead, example);
    };
    std::vector<std::string> refused;
    for (const auto& [name, kind] : all_.faults) {
        if (kind.count != 0) {
            add(kind.count, name, kind.example);
        }
        if (kind.refused != 0) {
            refused.emplace_back(totem::text("{} {}", kind.refused, name));
        }
    }
    if (files_.power_cuts > 0) {
        add(files_.power_cuts, "power cut", "at the end, all nodes lose power while they write");
    } else if (all_.faults.empty()) {
        text += "  None.\n";
    }
    if (!refused.empty()) {
        text += hanging("  ",
                        "Refused or given up, and so not played: " + totem::joined(refused) + '.');
    }
    return text + hanging("  ", "The profile is " + profile + ": " +
                                    std::string(profile_summary(profile)) + '.');
}

std::string RunSummary::promises_text() const {
    std::string kept = "The promises that were checked, and held:\n";
    std::string left = "What this run left out, and the profile for --faults that checks it:\n";
    if (!all_.options.files.on) {
        left += hanging("  ", "No cfsd ran, so nothing about the filesystem was tested.");
    }
    for (std::size_t place = 0; place < plain_promises().size(); ++place) {
        const PlainPromise& promise = plain_promises()[place];
        if (checked_.contains(place)) {
            kept += hanging("  - ", promise.sentence);
        } else {
            const bool by_chance =
                promise.profile == all_.options.profile && all_.options.layer == Layer::kStack;
            left += hanging("  - ", promise.sentence + " (" + promise.profile +
                                        (by_chance ? ", with more seeds or nodes)" : ")"));
        }
    }
    return kept + '\n' + left;
}

// A violation ends its run, and stands above with its promise.
std::string RunSummary::text() const {
    return cluster_text() + '\n' + faults_text() + (violated_ ? "" : '\n' + promises_text());
}

}  // namespace sim
