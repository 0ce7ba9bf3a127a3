// Peers: the last standing of each listed node, and when to ask for it again.
//
// Nodes outside the ring are asked twice a second. A member is asked only until it has answered
// since its file or ours last changed, so a healthy ring sends nothing.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>

#include "reconfig/rejoin/setup.h"

namespace reconfig::rejoin {

inline constexpr Duration kAskEvery = std::chrono::milliseconds(500);
inline constexpr Duration kAskSoon = std::chrono::milliseconds(50);
// A member that never answers is a corosync.
inline constexpr Duration kAskSilentMember = std::chrono::seconds(8);
// Counted from the question.
inline constexpr Duration kAnswerLife = std::chrono::seconds(3);

struct Peer {
    std::optional<Standing> standing;
    // Only an answer shows its age, so a standing from a query decides admission and nothing else.
    std::optional<Instant> answered;  // when the question was sent
    // The next three are from that answer.
    Endpoint endpoint;
    Listing listing = Listing::kListed;  // of this node, in the peer's file
    std::uint32_t size = 0;

    std::optional<Instant> heard;          // its last query or answer
    std::optional<Instant> last_frame;     // its last ring frame while it was no member
    std::optional<Instant> frames_since;   // the first of these without a gap of kAnswerLife
    std::optional<RingMember> membership;  // as of the last step; absent outside the ring

    std::optional<Instant> served;  // when it last got a piece of this node's file

    bool unlisted = false;  // this node's file does not have its address

    Refusal refusal = Refusal::kNone;  // ours of it

    std::optional<Standing> told;  // our standing in the last query to it
    std::optional<Instant> asked;
    std::optional<Instant> wanted_since;  // an answer to a question from then on is missing
    Duration backoff = kAskSoon;

    [[nodiscard]] bool fresh(Instant now) const {
        return answered && now - *answered < kAnswerLife;
    }
    // Whether `standing` describes the member as it is now.
    [[nodiscard]] bool current() const {
        return membership && answered && standing && standing->file.version == membership->version;
    }

    void want_answer(Instant now);
    void on_query(Instant now, const Query& query);
    // `at`: when the question was sent.
    void on_status(Instant now, Instant at, const Endpoint& from, const Status& status);
    // Absent: no question is needed.
    [[nodiscard]] std::optional<Instant> next_question() const;
    void on_asked(Instant now);
};

using Peers = std::map<NodeId, Peer>;

// Makes `peers` the other nodes that `own` lists. `dropped` keeps the members that it omits. One
// that is listed again gets its standing back, or it would pass for a corosync until it answers.
void follow_list(const Standing& own, NodeId self, Peers& peers, Peers& dropped);

}  // namespace reconfig::rejoin
