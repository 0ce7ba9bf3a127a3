#include "totemctl/health/sentences.h"

#include <algorithm>
#include <set>
#include <sstream>
#include <utility>

#include "health/checks.h"
#include "totem/core/text.h"
#include "totemctl/engine/quorum_text.h"
#include "totemctl/health/files_text.h"

namespace totemctl::health {

namespace {

using ::health::Cause;
using ::health::Event;
using ::health::Fault;
using ::health::Stamped;

// If one node has the same trouble with several, that node is the suspect.
bool blames_other_end(const ::health::Finding& finding) {
    return finding.nodes.size() > 1 && finding.others.size() == 1 &&
           problem_of(finding).is(::health::kBetween);
}

std::string number_text(const ::health::Number& number) {
    return std::to_string(number.value_or(0));
}

std::string clock_text(::health::Millis time) {
    const std::string moment = moment_text(time);
    return moment.substr(moment.find(' ') + 1);
}

std::string direction_text(const ::health::Word<Fault>& fault, const ::health::Number& loss,
                           const ::health::Number& mtu) {
    if (fault == Fault::kDead) {
        return "nothing arrives";
    }
    if (fault == Fault::kSlow) {
        return "frames arrive late";
    }
    if (fault == Fault::kNoMulticast) {
        return "only unicast arrives";
    }
    const std::string lost = number_text(loss) + " % of the heartbeats are lost";
    if (mtu) {
        return "the largest packet that passes has " + number_text(mtu) + " bytes" +
               (loss > 0 ? ", and " + lost : "");
    }
    return loss > 0 ? lost : "no loss";
}

std::string missing_votes_reason(const ::health::VoteFacts& votes) {
    if (votes.suspended) {
        return " Quorum is suspended until contact with the members returns.";
    }
    if (votes.after_boot) {
        return " This keeper has just booted, and waits up to 30 s for another node.";
    }
    if (votes.waiting_for_all) {
        return " With wait_for_all, which two_node implies, all nodes must be seen once after a "
               "start. With auto_tie_breaker, a change of nodes or votes must reach a majority "
               "of the earlier ones. A node also waits beside a cluster with another "
               "corosync.conf, and a keeper beside sleepers that have taken over.";
    }
    if (votes.returns_by_itself()) {
        return " It has enough votes, and waits for the ring to form, or for the old leases of a "
               "member that has just started.";
    }
    return {};
}

std::string capitalized(std::string text) {
    if (text.starts_with("this node")) {
        text.front() = 'T';
    } else if (text.starts_with("each of ")) {
        text.front() = 'E';
    }
    return text;
}

std::string reading_field(char field, const ::health::Reading& reading) {
    switch (field) {
        case 'v':
            return std::to_string(reading.value);
        case 'l':
            return std::to_string(reading.limit);
        case 'V':
            return seconds_text(reading.value);
        case 'L':
            return seconds_text(reading.limit);
        default:
            return reading.text;
    }
}

// The networks that a finding is about, as far as this node has seen the fault.
std::set<std::int64_t> networks_of(const ::health::Facts& facts, const ::health::Finding& finding) {
    std::set<std::int64_t> networks;
    for (const auto& entry : facts.host.interfaces) {
        const auto shows = [&](const Event& event) {
            return event.is<::health::Path, ::health::Interface>() &&
                   event.stamp().node == facts.self && event.network() == entry.first;
        };
        if (std::ranges::any_of(finding.evidence, shows) ||
            (finding.cause == Cause::kUnsteadyNetwork &&
             finding.detail == std::to_string(entry.first))) {
            networks.insert(entry.first);
        }
    }
    return networks;
}

// With those through which its routes lead, if they are others.
std::string interface_text(const ::health::HostFacts& host, std::int64_t network) {
    std::string text = host.interfaces.at(network);
    std::set<std::string> named{text, ""};
    for (const ::health::RouteFacts& route : host.routes) {
        if (route.network == network && named.insert(route.interface).second) {
            text += ", and a route through " + route.interface;
        }
    }
    return text;
}

// The sentence for each kind of event.
struct EventSentence {
    const Sentences& say;
    std::string node;
    std::string peer;
    ::health::Millis time = 0;
    std::string at = " at " + clock_text(time);
    std::string when = "At " + clock_text(time) + ' ';

    // The peer must have been heard.
    [[nodiscard]] std::string contact(const ::health::Contact& event) const {
        const std::string network =
            event.network ? " on network " + number_text(event.network) : "";
        const std::string text = node + (hears(event) ? " still heard " : " last heard ") + peer +
                                 " at " + moment_text(time - *event.heard) + network;
        if (one_way(event)) {
            return text + ", but " + peer + " had confirmed no frame from " + node + " since " +
                   clock_text(time - *event.echoed) + '.';
        }
        return text + '.';
    }

    std::string operator()(const Stamped<::health::Started>& event) const {
        using ::health::RunEnd;
        std::string text = "totemd on " + node + " started at " + moment_text(time);
        if (event.previous_end == RunEnd::kReset) {
            text += ", " + seconds_text(event.uptime.value_or(0)) + " after the machine booted";
        }
        const bool unclean =
            event.previous_end == RunEnd::kReset || event.previous_end == RunEnd::kCrash;
        return text + (unclean ? ". Its previous run had recorded no stop." : ".");
    }

    std::string operator()(const Stamped<::health::Stopped>& event) const {
        using ::health::StopReason;
        const std::string text = "totemd on " + node + " stopped at " + moment_text(time);
        if (event.reason == StopReason::kSignal) {
            return text + " on a signal, as from 'systemctl stop' or a shutdown.";
        }
        if (event.reason == StopReason::kKilled) {
            return text + " by order of " + peer + " ('pvecm delnode' or 'corosync-cfgtool -k').";
        }
        if (event.reason == StopReason::kRequest) {
            return text + " on request ('corosync-cfgtool -H').";
        }
        if (event.reason == StopReason::kRestart) {
            return text + " to restart with the newer file.";
        }
        return text + " because of an error, which its log names.";
    }

    std::string operator()(const Stamped<::health::Lost>& event) const {
        return event.heard ? contact(event)
                           : node + " had no heartbeats from " + peer + " to judge by.";
    }

    std::string operator()(const Stamped<::health::Peer>& event) const {
        return event.heard ? contact(event)
                           : node + " has had no heartbeat from " + peer + " since totemd started.";
    }

    std::string operator()(const Stamped<::health::Paused>& event) const {
        return "totemd on " + node + " did not run for at least " +
               seconds_text(event.duration.value_or(0)) + ", until " + clock_text(time) + '.';
    }

    std::string operator()(const Stamped<::health::Disk>& event) const {
        return "On " + node + ", a write of the " +
               (event.file == ::health::StateFile::kRecords ? "records" : "ring id") + " file" +
               (event.progress == ::health::Progress::kDone ? " took "
                                                            : " had not finished after ") +
               seconds_text(event.duration.value_or(0)) + ',' + at + '.';
    }

    std::string operator()(const Stamped<::health::Interface>& event) const {
        const std::string network = " on network " + number_text(event.network);
        if (!event.lost_address.empty()) {
            return "totemd uses " + event.lost_address + network + '.';
        }
        return "The interface of " + node + network + " was " + event.state.text + at + '.';
    }

    std::string operator()(const Stamped<::health::Path>& event) const {
        const auto has = [&event](Fault fault) { return event.in == fault || event.out == fault; };
        const std::string network = "Network " + number_text(event.network);
        if (has(Fault::kInterfaceDown) || has(Fault::kPeerInterfaceDown) ||
            event.in == Fault::kNotConfigured) {
            return network + " is unusable between " + node + " and " + peer + '.';
        }
        return network + ", from " + peer + " to " + node + ": " +
               direction_text(event.in, event.loss_in, event.mtu_in) + ". From " + node + " to " +
               peer + ": " + direction_text(event.out, event.loss_out, event.mtu_out) + '.';
    }

    std::string operator()(const Stamped<::health::Relay>& event) const {
        return node + " reaches " + peer + " through " + say.name(event.via) +
               ", so both stay members.";
    }

    std::string operator()(const Stamped<::health::Withdrawn>& event) const {
        const std::string held =
            event.node == event.peer ? "The other nodes kept " + node : node + " kept " + peer;
        return (event.reason == ::health::Withdrawal::kQuarantined ? held : peer + " kept itself") +
               " out of the ring" + at + ", so as not to hold up the others.";
    }

    std::string operator()(const Stamped<::health::Killed>& /*event*/) const {
        return node + " received that order" + at + '.';
    }

    std::string operator()(const Stamped<::health::ContactLost>& /*event*/) const {
        return node + " gave up quorum" + at + ", when it had lost contact with too many members.";
    }

    std::string operator()(const Stamped<::health::Key>& event) const {
        if (event.encryption == ::health::Encryption::kOff) {
            return when + node + " could not read frames from " + peer + ". Encryption is off on " +
                   node + '.';
        }
        return when + node + " dropped frames from " + peer +
               (event.fault == ::health::KeyFault::kNotSealed
                    ? " of another transport, or without encryption."
                    : " that were encrypted with another key or cipher.");
    }

    std::string operator()(const Stamped<::health::DuplicateId>& event) const {
        const std::string id = totem::text("node id {}", totem::raw(event.peer));
        if (event.sign == ::health::TwinSign::kListedElsewhere) {
            return when + "the other nodes listed " + id +
                   " at another address than the one from which they received this machine's "
                   "frames.";
        }
        return when + node + " received frames with " + id + " from " +
               (event.address.empty() ? "a second machine" : event.address) + '.';
    }

    std::string operator()(const Stamped<::health::StaleConfig>& event) const {
        const std::string other = say.name(event.other);
        if (event.mismatch == ::health::Mismatch::kReplaced) {
            return "It had version " + number_text(event.version) + ", and the cluster's has " +
                   number_text(event.other_version) + '.';
        }
        if (event.mismatch == ::health::Mismatch::kTakeover) {
            return "Since its start, " + peer + " has heard " + other +
                   " with lowered expected votes.";
        }
        if (event.hint == ::health::ConfigHint::kKeeper) {
            return when + peer + " told " + other + " that it waits.";
        }
        if (event.version == event.other_version) {
            return when + peer + " and " + other + " both ran a corosync.conf with version " +
                   number_text(event.version) + '.';
        }
        return when + peer + " ran corosync.conf version " + number_text(event.version) + ", and " +
               other + " version " + number_text(event.other_version) + '.';
    }

    // The other kinds are no evidence.
    std::string operator()(const ::health::Stamp& /*event*/) const { return {}; }
};

}  // namespace

std::string moment_text(::health::Millis time) {
    const auto millis = static_cast<std::uint64_t>(std::max<::health::Millis>(time, 0));
    return totem::text("{}.{}", file_time_text(millis / 1000), millis % 1000 / 100);
}

std::string seconds_text(::health::Millis duration) {
    return totem::text("{}.{} s", duration / 1000, duration % 1000 / 100);
}

std::string Sentences::tool() const { return snapshot_->facts.has_pvecm ? "pvecm" : "totemctl"; }

std::string Sentences::name(totem::NodeId node) const {
    const auto found = snapshot_->names.find(node);
    if (found != snapshot_->names.end() && !found->second.empty()) {
        return printable_path(found->second);
    }
    return node == snapshot_->facts.self ? "this node" : totem::text("node {}", totem::raw(node));
}

std::string Sentences::names(const ::health::Nodes& nodes) const {
    std::string text;
    for (const totem::NodeId node : nodes) {
        if (!text.empty()) {
            text += node == nodes.back() ? " and " : ", ";
        }
        text += name(node);
    }
    return text;
}

std::string Sentences::quorum() const {
    const Snapshot& snapshot = *snapshot_;
    if (snapshot.facts.ring == ::health::Presence::kNoAnswer) {
        return "totemd does not answer.";
    }
    if (!snapshot.ring.view) {
        return snapshot.facts.config.exists ? "totemd is not running, so this node has no quorum."
                                            : "This node is in no cluster.";
    }
    const View& view = *snapshot.ring.view;
    std::string text = name(view.self) + (view.quorate ? " has quorum" : " has no quorum");
    if (has(snapshot.health.problems, Cause::kNoQuorumProvider)) {
        text = name(view.self) + " counts no votes";
    } else if (view.votequorum) {
        text += totem::text(": {} of {} present, {} needed", view.sums.total,
                            votes_text(view.sums.expected), view.sums.threshold);
    }
    text += '.';
    if (!snapshot.facts.missing().empty()) {
        text += " Missing: " + names(snapshot.facts.missing()) + '.';
    }
    if (!snapshot.facts.sleepers().empty()) {
        text += " Asleep: " + names(snapshot.facts.sleepers()) + '.';
    }
    if (!snapshot.facts.witnesses().empty()) {
        text += " Witness: " + names(snapshot.facts.witnesses()) + '.';
    }
    if (!snapshot.facts.keepers().empty()) {
        text += " Keeper: " + names(snapshot.facts.keepers()) + '.';
    }
    if (view.quorate) {
        return text;
    }
    const bool removed = ::health::is_removed(snapshot.facts, snapshot.health.problems);
    return text + (removed ? " The cluster's corosync.conf no longer lists it."
                           : missing_votes_reason(snapshot.facts.votes));
}

std::string Sentences::change(const ::health::Change& change) const {
    if (const auto* quorum = change.event.as<::health::Quorum>()) {
        return name(quorum->node) +
               (quorum->quorate == ::health::Quorate::kYes ? " gained quorum." : " lost quorum.");
    }
    const auto* ring = change.event.as<::health::Membership>();
    if (ring == nullptr) {
        return name(change.event.stamp().node) + " stopped.";
    }
    std::string text = ring->left.empty() ? "" : names(ring->left) + " left. ";
    text += ring->joined.empty() ? "" : names(ring->joined) + " joined. ";
    const std::size_t count = ring->members.size();
    text += totem::text("Ring {} has {}{}", ring->ring, count, count == 1 ? " member" : " members");
    if (change.quorate) {
        text += *change.quorate ? " and quorum" : " and no quorum";
    }
    return text + '.';
}

std::string Sentences::filled(std::string_view pattern, const ::health::Finding& finding,
                              Tense tense) const {
    const auto field = [&](char letter) {
        if (letter == 't' || letter == 'd') {
            return letter == 't' ? tool() : finding.detail;
        }
        const bool first = (letter == 'n' || letter == 'N') != blames_other_end(finding);
        const ::health::Nodes& nodes = first ? finding.nodes : finding.others;
        const bool each = (letter == 'e' || letter == 'N') && nodes.size() > 1;
        return (each ? "each of " : "") + (nodes.empty() ? "the other nodes" : names(nodes));
    };
    return capitalized(printable_path(::health::fill(pattern, tense == Tense::kPresent, field)));
}

std::string Sentences::cause(const ::health::Finding& finding, Tense tense) const {
    return filled(problem_of(finding).text, finding, tense);
}

std::string Sentences::problem(const ::health::Finding& finding) const {
    return finding.past ? "Past: " + cause(finding, Tense::kPast) : cause(finding, Tense::kPresent);
}

std::string Sentences::advice(const ::health::Finding& finding) const {
    return filled(problem_of(finding).advice, finding);
}

// Starting a daemon is always right, whatever the wording says of an override.
std::string Sentences::condition(const ::health::Finding& finding) const {
    const bool starts = finding.cause == Cause::kReadOnly && !finding.remedy.empty() &&
                        finding.remedy.front().command.ends_with("systemctl start cfsd");
    const ::health::Problem row = problem_of(finding);
    return starts ? "" : filled(finding.swapped ? row.otherwise : row.condition, finding);
}

std::string Sentences::second_condition(const ::health::Finding& finding) const {
    return finding.swapped ? "Only if nothing else helps, since the node is a working member"
                           : filled(problem_of(finding).otherwise, finding);
}

std::string Sentences::place(const ::health::Step& step) const {
    return step.host.empty() ? name(step.node) : printable_path(step.host);
}

Lines Sentences::what_to_do(const ::health::Finding& finding) const {
    Lines lines;
    if (std::string text = advice(finding); !text.empty()) {
        lines.push_back(std::move(text));
    }
    for (const std::string& note : finding.notes) {
        lines.push_back(printable_path(note));
    }
    const auto warn = [&](const ::health::Step& step) {
        if (step.command == "pvecm leave") {
            lines.push_back("Leaving discards the membership of " + place(step) +
                            ". Its /etc/pve becomes a separate copy, whose changes never reach "
                            "the cluster.");
        }
    };
    const auto add = [&](const std::string& when, const std::vector<::health::Step>& steps) {
        std::string start = when.empty() ? "To mend it, run on " : when + ", run on ";
        for (const ::health::Step& step : steps) {
            warn(step);
            lines.push_back(std::exchange(start, "Then run on ") + place(step) + ": " +
                            printable_path(step.command));
        }
    };
    add(condition(finding), finding.remedy);
    add(second_condition(finding), finding.otherwise);
    return lines;
}

// A reading's text may have several lines.
Lines Sentences::readings(const ::health::Finding& finding) const {
    std::string text;
    for (const ::health::Reading& reading : finding.readings) {
        text += ::health::fill(problem_of(finding).reading, true, [&](char field) {
            return field == 'n' ? name(reading.node) : reading_field(field, reading);
        });
        text += '\n';
    }
    const ::health::Facts& facts = snapshot_->facts;
    for (const std::int64_t network : networks_of(facts, finding)) {
        text += totem::text("On {}, network {} uses the interface {}.\n", name(facts.self), network,
                            interface_text(facts.host, network));
    }
    Lines lines;
    std::istringstream stream(text);
    for (std::string line; std::getline(stream, line);) {
        if (!line.empty()) {
            lines.push_back(printable_path(line));
        }
    }
    return lines;
}

std::string Sentences::event(const Event& event) const {
    const ::health::Stamp& stamp = event.stamp();
    return std::visit(EventSentence{*this, name(stamp.node), name(event.peer()), stamp.time},
                      event.typed);
}

}  // namespace totemctl::health
