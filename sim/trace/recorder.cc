#include "sim/trace/recorder.h"

#include <atomic>
#include <utility>

#include "totem/core/check.h"

namespace sim {

namespace {

using totem::raw;

// The reasons are in the order of totem::GatherReason.
constexpr const char* kGathers =
    "{a:leaves its ring|gathers anew|gives up COMMIT|gives up RECOVERY}: {c:consensus timeout||"
    "token lost|consensus expired|commit token lost|token lost|failed to receive|"
    "frame of another ring|frame of another ring|another ring found|another ring found|"
    "a join changed the candidates|join received|join received|join received|start or interface "
    "change|"
    "forced by the administrator|ring number stored|too much to recover|"
    "a member is silent}";

// Sets of up to 64 nodes, and all other numbers, stay as they are.
std::uint64_t fold(NodeMask wide) {
    return static_cast<std::uint64_t>(wide) ^ mix(static_cast<std::uint64_t>(wide >> 64U));
}

}  // namespace

Recorder::Recorder(Seq first, std::uint32_t nodes, const Votes& votes)
    : ledger_(first), files_(nodes, votes), everybody_(all_nodes(nodes)) {
    lines_.reserve(kRemembered);
}

std::size_t Recorder::next_event_type() {
    static std::atomic<std::size_t> types{0};
    return types++;
}

void Recorder::subscribe(std::unique_ptr<Checker> checker) {
    TOTEM_CHECK(checkers_.size() < 64);
    for (std::uint64_t& subscribers : subscribers_) {
        subscribers |= std::uint64_t{1} << checkers_.size();
    }
    checkers_.push_back(std::move(checker));
}

Recorder::Line Recorder::line(const Started& e) {
    return {"totemd starts; its last ring number was {a}",
            e.where,
            {},
            e.stored_ring_seq,
            static_cast<std::uint64_t>(e.disk),
            0};
}
Recorder::Line Recorder::line(const Paused& e) {
    return {"notices that it was paused", e.where, {}, 0, 0, 0};
}
Recorder::Line Recorder::line(const GraphChanged& e) {
    return {"The networks {a:cannot|can again} carry a stable ring",
            e.where,
            {},
            e.stable ? 1U : 0U,
            0,
            0};
}
Recorder::Line Recorder::line(const Failed& e) { return {"totemd is gone", e.where, {}, 0, 0, 0}; }
Recorder::Line Recorder::line(const Originated& e) {
    return {e.recovery ? "sends an old message again as number {a} of ring {ring}"
                       : "gives a message number {a} of ring {ring}",
            e.where,
            e.ring,
            e.seq.value,
            e.hash,
            pack(e.size, static_cast<std::uint32_t>(e.guarantee))};
}
Recorder::Line Recorder::line(const Held& e) {
    return {"has message {a} of ring {ring}", e.where, e.ring, e.seq.value, 0, 0};
}
Recorder::Line Recorder::line(const Delivered& e) {
    return {e.guarantee == Guarantee::kSafe
                ? "delivers safe message {a} of ring {ring}: {c:high} bytes from node {c:low}"
                : "delivers message {a} of ring {ring}: {c:high} bytes from node {c:low}",
            e.where,
            e.ring,
            e.seq.value,
            e.hash,
            pack(e.size, raw(e.sender))};
}
Recorder::Line Recorder::line(const Configured& e) {
    return {e.regular ? "installs ring {ring} of {a:nodes}; joined {b:nodes}"
                      : "moves to ring {ring} together with {a:nodes}; left {c:nodes}",
            e.where,
            e.ring,
            e.members,
            e.joined,
            e.left};
}
Recorder::Line Recorder::line(const StateChanged& e) {
    return {e.to == totem::State::kGather ? kGathers
                                          : "goes from {a:OPERATIONAL|GATHER|COMMIT|RECOVERY} to "
                                            "{b:OPERATIONAL|GATHER|COMMIT|RECOVERY}",
            e.where,
            {},
            static_cast<std::uint64_t>(e.from),
            static_cast<std::uint64_t>(e.to),
            static_cast<std::uint64_t>(e.reason)};
}
Recorder::Line Recorder::line(const TokenTaken& e) {
    return {
        "receives token {a} of ring {ring}, seq {b}", e.where, e.ring, e.token_seq, e.seq.value, 0};
}
Recorder::Line Recorder::line(const TokenSent& e) {
    return {"sends token {a} of ring {ring}, seq {b}, aru {c:high}",
            e.where,
            e.token->ring,
            e.token->token_seq,
            e.token->seq.value,
            pack(e.token->aru.value, raw(e.token->aru_addr))};
}
Recorder::Line Recorder::line(const SafeLine& e) {
    return {"knows that all members of ring {ring} have the messages up to {a}",
            e.where,
            e.ring,
            e.upto.value,
            0,
            0};
}
Recorder::Line Recorder::line(const Spoke& e) {
    return {
        "sends a {a:token|message|merge detect|join|commit token|hold cancel} frame for ring "
        "{ring}",
        e.where,
        e.ring,
        e.kind,
        e.seq.value,
        0};
}
Recorder::Line Recorder::line(const Durable& e) {
    return {"has stored ring number {a}", e.where, {}, e.ring_seq, 0, 0};
}
Recorder::Line Recorder::line(const Ignorable& e) {
    return {
        "receives what must have no effect: {detail}", e.where, {}, e.before, e.after, 0, e.why};
}
Recorder::Line Recorder::line(const FrameOpened& e) {
    return {"{a:rejects|accepts} a {b:sealed|damaged} frame",
            e.where,
            {},
            e.accepted ? 1U : 0U,
            e.damaged ? 1U : 0U,
            e.name};
}
Recorder::Line Recorder::line(const Gauge& e) {
    return {"{detail}: {a} of at most {b}", e.where, {}, e.now, e.most, 0, e.what};
}
Recorder::Line Recorder::line(const QuorumView& e) {
    return {
        "is {a:not quorate|quorate} with {b:nodes}, expecting {c:high} votes{c:low:|, and "
        "synchronises}",
        e.where,
        e.ring,
        e.quorate ? 1U : 0U,
        e.members,
        pack(e.expected, e.synchronising ? 1U : 0U)};
}
Recorder::Line Recorder::line(const ConfigLoaded& e) {
    if (const std::uint32_t votes = e.config.expected_in_cmap; votes != 0) {
        return {"takes {a} expected votes from cmap", e.where, {}, votes, 0, 0};
    }
    return {e.reload ? "reloads corosync.conf version {a}: nodes {b:nodes}, {c} votes"
                     : "reads corosync.conf version {a}: nodes {b:nodes}, {c} votes",
            e.where,
            {},
            e.config.version,
            e.config.listed,
            e.config.total()};
}
Recorder::Line Recorder::line(const QuorumInput& e) {
    constexpr std::array kInputs = {
        "is told to expect {a} votes",
        "is told to stop waiting for all nodes",
        "gives up its votes",
        "its clock jumps ahead",
        "{a:loses|gets} the vote of the quorum device",
        "the arbiter stops waiting for it",
        "confirms corosync.conf version {a}",
        "has fetched corosync.conf version {a}",
        "gets corosync.conf version {a} under an override",
        "has no more faults, like all others",
        "gets the command that was named: {a:pvecm conflict keep|scp and restart|pvecm config "
        "apply|pvecm leave|restart without files|pvecm wake}",
        "has another corosync.conf than others, and no node names a command",
        "has lost the record of its last confirmed corosync.conf",
        "is told to have {a} votes",
        "has removed the quorum device from version {a}, while the missing nodes were off"};
    return {kInputs.at(static_cast<std::size_t>(e.kind)), e.where, {}, e.value, 0, 0};
}
Recorder::Line Recorder::line(const SyncWaits& e) {
    return {"waits for {a:nodes} to synchronise", e.where, {}, e.waiting_for, e.members, 0};
}
Recorder::Line Recorder::line(const Settled& e) {
    return {"The nodes {a:nodes} have had time to settle, and are checked",
            e.where,
            {},
            e.members,
            e.quiet ? 1U : 0U,
            0};
}
Recorder::Line Recorder::line(const NetworksChanged& e) {
    return {"The state of the networks changes", e.where, {}, 0, 0, 0};
}
// The numbers are the peer, the network, and the faults in and out as two decimal digits.
Recorder::Line Recorder::line(const PathReported& e) {
    constexpr std::array kNames = {"unknown", "up", "degraded", "down"};
    const totem::link::PathStatus& path = e.status;
    return {
        "network {b} to node {a} is {detail}{c:paths}",
        e.where,
        {},
        raw(path.peer),
        static_cast<std::uint64_t>(path.link),
        static_cast<std::uint64_t>(path.in.fault) * 10 + static_cast<std::uint64_t>(path.out.fault),
        kNames.at(static_cast<std::size_t>(path.state))};
}
Recorder::Line Recorder::line(const ContactChanged& e) {
    const char* sentence = "gives up quorum: only {b} members are in contact";
    if (e.kind == totem::TraceKind::kRelayed) {
        sentence = e.value != 0 ? "reaches node {a} through node {b}"
                                : "needs no relay to node {a}, or has none";
    } else if (e.kind == totem::TraceKind::kFlapping) {
        sentence = "notes that contact with node {a} {b:is steady|flaps}";
    } else if (e.kind == totem::TraceKind::kWithdrawn) {
        sentence = e.value != 0 ? "notes that node {a} is quarantined"
                                : "notes that node {a} is no longer quarantined";
    }
    return {sentence, e.where, {}, raw(e.peer), e.value, 0};
}
Recorder::Line Recorder::line(const GroupStarted& e) {
    return {"client {a} starts as pid {b}", e.at.where, {}, e.at.client, e.at.pid, 0};
}
Recorder::Line Recorder::line(const GroupFailed& e) {
    return {"client {a} is gone", e.at.where, {}, e.at.client, e.at.pid, 0};
}
Recorder::Line Recorder::line(const GroupExpelled& e) {
    return {"client {a} loses its connection", e.at.where, e.at.ring, e.at.client, e.at.pid, 0};
}
Recorder::Line Recorder::line(const GroupSaid& e) {
    return {
        "client {a} sends its message {c}", e.at.where, e.at.ring, e.at.client, e.at.pid, e.number};
}
Recorder::Line Recorder::line(const GroupRefused& e) {
    return {"client {a} has no room for its message {c}",
            e.at.where,
            e.at.ring,
            e.at.client,
            e.at.pid,
            e.number};
}
Recorder::Line Recorder::line(const GroupHeard& e) {
    return {"client {a} receives message {c} of pid {b:low} on node {b:high}",
            e.at.where,
            e.at.ring,
            e.at.client,
            pack(raw(e.sender.node), e.sender.pid),
            e.number};
}
Recorder::Line Recorder::line(const GroupView& e) {
    return {"client {a} sees {b} group members",
            e.at.where,
            e.at.ring,
            e.at.client,
            e.members.size(),
            e.hash};
}
Recorder::Line Recorder::line(const GroupRing& e) {
    return {"client {a} learns of ring {ring} of {b:nodes}",
            e.at.where,
            e.ring,
            e.at.client,
            e.members,
            e.at.ring.seq};
}
Recorder::Line Recorder::line(const GroupQuorum& e) {
    return {"client {a} is {b:not quorate|quorate}",
            e.at.where,
            e.ring,
            e.at.client,
            e.quorate ? 1U : 0U,
            e.told ? 1U : 0U};
}
Recorder::Line Recorder::line(const GroupTrouble& e) {
    return {"client {a} cannot understand totemd", e.at.where, e.at.ring, e.at.client, e.at.pid, 0};
}

void Recorder::observe(const Configured& event) {
    if (event.regular) {
        const Ledger::Ring* const known = ledger_.find(event.ring);
        const bool new_ring = known == nullptr || known->installed == 0;
        ++rings_;
        ring_changes_ += whole_ && new_ring ? 1 : 0;
        whole_ = whole_ || event.members == everybody_;
    }
    ledger_.on(event);
}

void Recorder::observe(const StateChanged& event) {
    ++coverage_.transitions.at(static_cast<std::size_t>(event.from))
          .at(static_cast<std::size_t>(event.to));
    if (event.to == totem::State::kGather) {
        ++coverage_.reasons.at(static_cast<std::size_t>(event.reason) % Coverage::kReasons);
    }
}

void Recorder::remember(const Line& line, bool milestone) {
    const auto at = static_cast<std::uint64_t>(line.where.at.time_since_epoch().count());
    hash_ = combine(combine(hash_, at ^ (std::uint64_t{line.where.node} << 56U)), fold(line.a));
    hash_ = combine(hash_ ^ fold(line.b) ^ line.ring.seq, fold(line.c));
    if (lines_.size() < kRemembered) {
        lines_.push_back(line);
    } else {
        lines_[next_line_] = line;
    }
    next_line_ = (next_line_ + 1) % kRemembered;
    if (log_ && (milestone || log_all_)) {
        log_(format(line));
    }
}

void Recorder::log(Instant at, const std::string& sentence) const {
    if (log_) {
        log_(format(at, sentence));
    }
}

std::vector<std::string> Recorder::recent() const {
    std::vector<std::string> out;
    out.reserve(lines_.size());
    const std::size_t begin = lines_.size() < kRemembered ? 0 : next_line_;
    for (std::size_t i = 0; i < lines_.size(); ++i) {
        out.push_back(format(lines_[(begin + i) % lines_.size()]));
    }
    return out;
}

}  // namespace sim
