#include "reconfig/rejoin/confirmation.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <limits>
#include <span>
#include <vector>

#include "totem/core/mutant.h"

namespace totem::rejoin {

namespace {

constexpr std::string_view kRecordHead = "totemd_confirmed 1\n";

struct Holders {
    std::vector<NodeId> nodes;
    bool have_previous = false;  // one of them has confirmed an earlier file
};

// corosync and release 94bb336 tell only their version, and run only what they have stored.
Holders holders_of(const Candidate& file, const RingState& ring, const Peers& peers) {
    Holders holders;
    if (file.own.stored) {
        holders.nodes.push_back(file.setup.self);
    }
    for (const RingMember& member : ring.members) {
        const auto peer = peers.find(member.id);
        if (peer == peers.end() || member.version != file.own.file.version) {
            continue;
        }
        const std::optional<Standing>& theirs = peer->second.standing;
        const bool tells_digest = theirs && theirs->votes_digest != 0;
        if (!tells_digest ||
            (peer->second.current() && theirs->file == file.own.file && theirs->stored)) {
            holders.nodes.push_back(member.id);
            holders.have_previous = holders.have_previous || (tells_digest && theirs->is_edited());
        }
    }
    return holders;
}

// Reads "WORD N N ...\n" with exactly `numbers.size()` numbers from the front of `text`.
bool take_line(std::string_view& text, std::string_view word, std::span<std::uint64_t> numbers) {
    if (!text.starts_with(word)) {
        return false;
    }
    std::string_view rest = text.substr(word.size());
    for (std::uint64_t& number : numbers) {
        if (!rest.starts_with(' ')) {
            return false;
        }
        rest.remove_prefix(1);
        const auto [end, error] = std::from_chars(rest.begin(), rest.end(), number);
        if (error != std::errc()) {
            return false;
        }
        rest = {end, rest.end()};
    }
    if (!rest.starts_with('\n')) {
        return false;
    }
    text = rest.substr(1);
    return true;
}

}  // namespace

bool is_vouched_for(const FileId& file, const Peers& peers) {
    return std::ranges::any_of(peers, [&file](const Peers::value_type& entry) {
        const Peer& peer = entry.second;
        return peer.answered && peer.standing && peer.standing->confirmed == file;
    });
}

bool is_confirmed(const Candidate& file, const RingState& ring, const Peers& peers) {
    if (is_vouched_for(file.own.file, peers)) {
        return true;
    }
    const Holders holders = holders_of(file, ring, peers);
    if (holders.nodes.size() == file.setup.nodes.size()) {
        return true;
    }
    if (!file.previous && holders.have_previous) {
        return false;
    }
    const Confirmed previous = file.previous.value_or(record_of(file.setup, file.own.file));
    std::uint64_t total = previous.device_votes;
    std::uint64_t held = 0;
    for (const auto& [node, votes] : previous.votes) {
        total += votes;
        held += std::ranges::count(holders.nodes, node) != 0 ? votes : 0;
    }
    std::vector<NodeId> voters;
    for (const RingMember& member : ring.members) {
        if (previous.votes.contains(member.id)) {
            voters.push_back(member.id);
        }
    }
    const std::optional<NodeId> decider = file.setup.tie_breaker.among(voters);
    const std::uint64_t device = ring.device_votes ? previous.device_votes : 0;
    return 2 * held + (TOTEM_MUTANT(half_confirms_file) ? 1 : 0) > total ||
           (file.loaded_in_majority && 2 * (held + device) >= total &&
            (!decider || std::ranges::count(holders.nodes, *decider) != 0));
}

std::optional<votequorum::FormerVotes::Table> former_votes(const Candidate& file,
                                                           const Peers& peers) {
    if (!file.setup.tie_breaker.on() || file.own.is_confirmed()) {
        return std::nullopt;
    }
    if (file.previous) {
        const bool same = file.previous->votes == record_of(file.setup, file.own.file).votes;
        return same ? std::nullopt : std::optional(file.previous->votes);
    }
    const bool is_edit = std::ranges::any_of(peers, [&file](const Peers::value_type& entry) {
        const std::optional<Standing>& theirs = entry.second.standing;
        return theirs && theirs->file == file.own.file && theirs->is_edited();
    });
    return is_edit ? std::optional(votequorum::FormerVotes::Table{}) : std::nullopt;
}

Confirmed record_of(const Setup& setup, const FileId& file) {
    Confirmed record{digest_of(setup.cluster_name), file, {}, setup.device_votes};
    for (const ListedNode& node : setup.nodes) {
        record.votes[node.id] = node.votes;
    }
    return record;
}

std::string encode(const Confirmed& record) {
    using std::to_string;
    std::string text(kRecordHead);
    text += "cluster " + to_string(record.cluster) + '\n';
    text += "file " + to_string(record.file.version) + ' ' + to_string(record.file.digest) + '\n';
    text += "device " + to_string(record.device_votes) + '\n';
    for (const auto& [node, votes] : record.votes) {
        text += "node " + to_string(raw(node)) + ' ' + to_string(votes) + '\n';
    }
    return text + "end\n";
}

std::optional<Confirmed> decode_confirmed(std::string_view text) {
    constexpr std::uint64_t kMost = std::numeric_limits<std::uint32_t>::max();
    if (!text.starts_with(kRecordHead)) {
        return std::nullopt;
    }
    text.remove_prefix(kRecordHead.size());
    Confirmed record;
    std::array<std::uint64_t, 2> pair{};
    std::uint64_t device = 0;
    if (!take_line(text, "cluster", std::span(&record.cluster, 1)) ||
        !take_line(text, "file", pair) || !take_line(text, "device", std::span(&device, 1)) ||
        device > kMost) {
        return std::nullopt;
    }
    record.file = {pair[0], pair[1]};
    record.device_votes = static_cast<std::uint32_t>(device);
    while (take_line(text, "node", pair)) {
        if (std::ranges::max(pair) > kMost) {
            return std::nullopt;
        }
        record.votes[NodeId{static_cast<std::uint32_t>(pair[0])}] =
            static_cast<std::uint32_t>(pair[1]);
    }
    return text == "end\n" && record.file.version != 0 ? std::optional(record) : std::nullopt;
}

}  // namespace totem::rejoin
