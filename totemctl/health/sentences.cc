#include "totemctl/health/sentences.h"

#include <algorithm>
#include <set>
#include <sstream>
#include <utility>

#include "totemctl/engine/quorum_text.h"
#include "totemctl/health/files_text.h"

namespace totemctl::health {

namespace {

using ::health::Cause;
using ::health::Event;
using ::health::Kind;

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

std::string direction_text(const std::string& fault, const ::health::Number& loss,
                           const ::health::Number& mtu) {
    if (fault == "dead") {
        return "nothing arrives";
    }
    if (fault == "slow") {
        return "frames arrive late";
    }
    if (fault == "no_multicast") {
        return "only unicast arrives";
    }
    const std::string lost = number_text(loss) + " % of the heartbeats are lost";
    if (mtu) {
        return "the largest packet that passes has " + number_text(mtu) + " bytes" +
               (loss > 0 ? ", and " + lost : "");
    }
    return loss > 0 ? lost : "no loss";
}

std::string start_text(const Event& started) {
    std::string text = " started at " + moment_text(started.time);
    if (started.what == "reset") {
        text += ", " + seconds_text(started.duration.value_or(0)) + " after the machine booted";
    }
    const bool unclean = started.what == "reset" || started.what == "crash";
    return text + (unclean ? ". Its previous run had recorded no stop." : ".");
}

std::string disk_text(const Event& disk) {
    return (disk.text == "done" ? " took " : " had not finished after ") +
           seconds_text(disk.duration.value_or(0)) + ", at " + clock_text(disk.time) + '.';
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
            return (event.kind == Kind::kPath || event.kind == Kind::kInterface) &&
                   event.node == facts.self && event.network == entry.first;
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

}  // namespace

std::string moment_text(::health::Millis time) {
    const auto millis = static_cast<std::uint64_t>(std::max<::health::Millis>(time, 0));
    return file_time_text(millis / 1000) + '.' + std::to_string(millis % 1000 / 100);
}

std::string seconds_text(::health::Millis duration) {
    return std::to_string(duration / 1000) + '.' + std::to_string(duration % 1000 / 100) + " s";
}

std::string Sentences::tool() const { return snapshot_->facts.has_pvecm ? "pvecm" : "totemctl"; }

std::string Sentences::name(totem::NodeId node) const {
    const auto found = snapshot_->names.find(node);
    if (found != snapshot_->names.end() && !found->second.empty()) {
        return printable_path(found->second);
    }
    return node == snapshot_->facts.self ? "this node" : "node " + std::to_string(totem::raw(node));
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
    if (view.votequorum) {
        text += ": " + std::to_string(view.sums.total) + " of " + votes_text(view.sums.expected) +
                " present, " + std::to_string(view.sums.threshold) + " needed";
    }
    text += '.';
    if (!snapshot.facts.missing().empty()) {
        text += " Missing: " + names(snapshot.facts.missing()) + '.';
    }
    if (!snapshot.facts.sleepers().empty()) {
        text += " Asleep: " + names(snapshot.facts.sleepers()) + '.';
    }
    if (!snapshot.facts.keepers().empty()) {
        text += " Keeper: " + names(snapshot.facts.keepers()) + '.';
    }
    return text + (view.quorate ? "" : missing_votes_reason(snapshot.facts.votes));
}

std::string Sentences::change(const ::health::Change& change) const {
    const Event& event = change.event;
    if (event.kind == Kind::kStopped) {
        return name(event.node) + " stopped.";
    }
    if (event.kind == Kind::kQuorum) {
        return name(event.node) + (event.what == "yes" ? " gained quorum." : " lost quorum.");
    }
    std::string text = event.left.empty() ? "" : names(event.left) + " left. ";
    text += event.joined.empty() ? "" : names(event.joined) + " joined. ";
    const std::size_t count = event.members.size();
    text += "Ring " + event.text + " has " + std::to_string(count) +
            (count == 1 ? " member" : " members");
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
        const bool first = (letter == 'n') != blames_other_end(finding);
        const ::health::Nodes& nodes = first ? finding.nodes : finding.others;
        return (letter == 'e' && nodes.size() > 1 ? "each of " : "") +
               (nodes.empty() ? "the other nodes" : names(nodes));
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
    return starts ? "" : filled(problem_of(finding).condition, finding);
}

std::string Sentences::place(const ::health::Step& step) const {
    return step.host.empty() ? name(step.node) : printable_path(step.host);
}

Lines Sentences::what_to_do(const ::health::Finding& finding) const {
    Lines lines;
    if (std::string text = advice(finding); !text.empty()) {
        lines.push_back(std::move(text));
    }
    const std::string when = condition(finding);
    std::string start = when.empty() ? "To mend it, run on " : when + ", run on ";
    for (const ::health::Step& step : finding.remedy) {
        lines.push_back(std::exchange(start, "Then run on ") + place(step) + ": " +
                        printable_path(step.command));
    }
    if (std::string text = filled(problem_of(finding).otherwise, finding); !text.empty()) {
        lines.push_back(std::move(text));
    }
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
        text += "On " + name(facts.self) + ", network " + std::to_string(network) +
                " uses the interface " + interface_text(facts.host, network) + ".\n";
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

std::string Sentences::contact(const Event& event) const {
    const std::string node = name(event.node);
    const std::string peer = name(event.peer);
    if (!event.heard) {
        return event.kind == Kind::kLost
                   ? node + " had no heartbeats from " + peer + " to judge by."
                   : node + " has had no heartbeat from " + peer + " since totemd started.";
    }
    const std::string network = event.network ? " on network " + number_text(event.network) : "";
    const std::string text = node + (hears(event) ? " still heard " : " last heard ") + peer +
                             " at " + moment_text(event.time - *event.heard) + network;
    if (one_way(event)) {
        return text + ", but " + peer + " had confirmed no frame from " + node + " since " +
               clock_text(event.time - *event.echoed) + '.';
    }
    return text + '.';
}

std::string Sentences::path(const Event& event) const {
    const std::string network = "Network " + number_text(event.network);
    const std::string node = name(event.node);
    const std::string peer = name(event.peer);
    if (event.in.ends_with("interface_down") || event.out.ends_with("interface_down") ||
        event.in == "not_configured") {
        return network + " is unusable between " + node + " and " + peer + '.';
    }
    return network + ", from " + peer + " to " + node + ": " +
           direction_text(event.in, event.loss_in, event.mtu_in) + ". From " + node + " to " +
           peer + ": " + direction_text(event.out, event.loss_out, event.mtu_out) + '.';
}

std::string Sentences::stop(const Event& event) const {
    const std::string text =
        "totemd on " + name(event.node) + " stopped at " + moment_text(event.time);
    if (event.what == "signal") {
        return text + " on a signal, as from 'systemctl stop' or a shutdown.";
    }
    if (event.what == "killed") {
        return text + " by order of " + name(event.peer) +
               " ('pvecm delnode' or 'corosync-cfgtool -k').";
    }
    if (event.what == "request") {
        return text + " on request ('corosync-cfgtool -H').";
    }
    if (event.what == "restart") {
        return text + " to restart with the newer file.";
    }
    return text + " because of an error, which its log names.";
}

std::string Sentences::misconfiguration(const Event& event) const {
    const std::string node = name(event.node);
    const std::string peer = name(event.peer);
    const std::string when = "At " + clock_text(event.time) + ' ';
    if (event.kind == Kind::kStaleConfig && event.what == "replaced") {
        return "It had version " + number_text(event.version) + ", and the cluster's has " +
               number_text(event.newer) + '.';
    }
    if (event.kind == Kind::kStaleConfig && event.what == "takeover") {
        return "Since its start, " + peer + " has heard " + name(event.via) +
               " with lowered expected votes.";
    }
    if (event.kind == Kind::kStaleConfig) {
        return when + peer + " ran corosync.conf version " + number_text(event.version) + ", and " +
               name(event.via) + " version " + number_text(event.newer) + '.';
    }
    if (event.kind == Kind::kKey && event.text == "no_key") {
        return when + node + " could not read frames from " + peer + ". Encryption is off on " +
               node + '.';
    }
    if (event.kind == Kind::kKey) {
        return when + node + " dropped frames from " + peer +
               (event.what == "not_sealed" ? " of another transport, or without encryption."
                                           : " that were encrypted with another key or cipher.");
    }
    const std::string id = "node id " + std::to_string(totem::raw(event.peer));
    if (event.what == "listed_elsewhere") {
        return when + "the other nodes listed " + id +
               " at another address than the one from which they received this machine's frames.";
    }
    return when + node + " received frames with " + id + " from " +
           (event.text.empty() ? "a second machine" : event.text) + '.';
}

std::string Sentences::event(const Event& event) const {
    const std::string node = name(event.node);
    const std::string at = " at " + clock_text(event.time);
    switch (event.kind) {
        case Kind::kStarted:
            return "totemd on " + node + start_text(event);
        case Kind::kStopped:
            return stop(event);
        case Kind::kLost:
        case Kind::kPeer:
            return contact(event);
        case Kind::kPaused:
            return "totemd on " + node + " did not run for at least " +
                   seconds_text(event.duration.value_or(0)) + ", until " + clock_text(event.time) +
                   '.';
        case Kind::kDisk:
            return "On " + node + ", a write of the " +
                   (event.what == "records" ? "records" : "ring id") + " file" + disk_text(event);
        case Kind::kInterface:
            if (!event.text.empty()) {
                return "totemd uses " + event.text + " on network " + number_text(event.network) +
                       '.';
            }
            return "The interface of " + node + " on network " + number_text(event.network) +
                   " was " + event.what + at + '.';
        case Kind::kPath:
            return path(event);
        case Kind::kRelay:
            return node + " reaches " + name(event.peer) + " through " + name(event.via) +
                   ", so both stay members.";
        case Kind::kWithdrawn:
            return (event.what != "held"       ? name(event.peer) + " kept itself"
                    : event.node == event.peer ? "The other nodes kept " + node
                                               : node + " kept " + name(event.peer)) +
                   " out of the ring" + at + ", so as not to hold up the others.";
        case Kind::kKilled:
            return node + " received that order" + at + '.';
        case Kind::kContactLost:
            return node + " gave up quorum" + at +
                   ", when it had lost contact with too many members.";
        case Kind::kKey:
        case Kind::kDuplicateId:
        case Kind::kStaleConfig:
            return misconfiguration(event);
        default:
            return {};
    }
}

}  // namespace totemctl::health
