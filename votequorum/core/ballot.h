// Who has how many votes, how many are expected, and whether those present suffice: everything that
// votequorum decides, without how it hears of it.
//
// Source: ipc.md 10 (threshold, spreading of expected votes), wire.md 6.3 (effect of a record),
// properties.md Q1, Q7, Q8, Q10, Q13, Q14. Three differences from the incumbent, each towards
// safety: quorum is gained only when the caller says that the ring is synchronised (Q16), a quorate
// peer ends wait_for_all only together with enough votes on this ring, and a member outside of the
// configured node list is not heeded.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <vector>

#include "totem/core/types.h"
#include "totem/group/state_hash.h"
#include "votequorum/core/arithmetic.h"
#include "votequorum/core/former_votes.h"
#include "votequorum/core/last_quorum.h"
#include "votequorum/core/lowering.h"
#include "votequorum/core/messages.h"
#include "votequorum/core/options.h"

namespace votequorum {

// The values are those that clients see (ipc.md 10).
enum class VoterState : std::uint32_t { kMember = 1, kDead = 2, kLeaving = 3 };

struct Voter {
    VoterState state = VoterState::kDead;
    std::uint32_t votes = 0;
    std::uint32_t expected_votes = 0;
    std::uint32_t flags = 0;  // as in its last record; of this node itself: see own_record()
    // What a command has replaced since that record; 0: nothing. Its next may still say that.
    std::uint32_t expected_before = 0;
};

using Records = std::map<totem::NodeId, Nodeinfo>;

// Invariants: the own node is always a member; quorate() implies !waiting_for_all(); the threshold
// is at least 1.
class Ballot {
  public:
    explicit Ballot(const Options& options);

    // expected_votes_tracking is on, and `most` is what this node has ever expected. Before
    // anything happens.
    void track(std::uint32_t most);

    // ---- what happens -------------------------------------------------------------------------
    // None of these changes quorate(); decide() does.

    // A configuration change: whoever is not among `nodes` is dead.
    void keep_only(std::span<const totem::NodeId> nodes);
    // The synchronisation of a ring is over: `members` are in it, and `records` is what each said
    // of itself in it. Whoever said nothing has no vote. The result does not depend on the order in
    // which the records came.
    void admit(std::span<const totem::NodeId> members, const Records& records);
    // A synchronisation of `members` was overtaken after this node's last barrier, so others may
    // have completed it and gained quorum. To keep quorum, this node must outweigh them too: it
    // expects their votes, and wins a tie only if it would also win by that ring. `records` are
    // those that have arrived.
    void assume_completed(std::span<const totem::NodeId> members, const Records& records);
    // A member's record outside of a synchronisation.
    void learn(Nodeinfo record);
    // The quorum device's votes as `sender`, a known node, tells them.
    void learn_device_votes(std::uint32_t votes, bool sender_quorate);
    // What this node's quorum device says: kDeviceFlags of messages.h.
    void set_device(std::uint32_t flags) { device_flags_ = flags; }
    // Ordered commands of administrators.
    void set_expected(std::uint32_t expected);
    void set_votes(totem::NodeId node, std::uint32_t votes);
    void cancel_wait_for_all();
    // last_man_standing: the votes present are all that are expected, as long as they are quorate.
    void expect_only_present();
    // allow_downscale, on a quorate ring where somebody has said that it leaves: likewise, but not
    // fewer than configured (Q13).
    void scale_down();
    // Configuration read again: the node list and two_node. Does not arm wait_for_all again (Q10);
    // but two_node that is new brings it along, so that it makes no lone node quorate on the spot.
    void reconfigure(const Options& options);
    // Quorum also takes these votes, unless the expected votes are lowered. Absent: no longer.
    void set_former_votes(const std::optional<FormerVotes::Table>& table);

    // ---- what follows from it -----------------------------------------------------------------

    // kLost: not quorate, however many votes there are.
    // kSuspended: not quorate before the next kAllowed, but otherwise as kForbidden. So if the
    // members stay together, lowered expected votes and a won tie last, and wait_for_all is not
    // armed.
    enum class Gain : std::uint8_t { kForbidden, kAllowed, kLost, kSuspended };
    struct Verdict {
        bool quorate_changed = false;
        // The votes present exceed what was expected: so many are expected from now on.
        std::optional<std::uint32_t> expected_raised;
        // More are expected than ever: the host has to keep the number for the next start.
        std::optional<std::uint32_t> most_expected;
    };
    Verdict decide(Gain gain);

    [[nodiscard]] bool quorate() const noexcept { return quorate_ && !suspended_; }
    [[nodiscard]] bool suspended() const noexcept { return suspended_; }
    // Whether quorum, suspended or not, would last if only `nodes` (ascending) were left.
    [[nodiscard]] bool quorate_with(std::span<const totem::NodeId> nodes) const;
    [[nodiscard]] bool waiting_for_all() const noexcept { return waiting_ || held_back_; }
    [[nodiscard]] bool two_node() const noexcept;
    // Whether the option is in force: it counts nodes, so none may have more than one vote.
    [[nodiscard]] bool last_man_standing() const;
    [[nodiscard]] Votes threshold() const noexcept { return threshold_; }
    // The device's votes count for a node whose own device votes: what one node reckons with may
    // differ from what another one does.
    [[nodiscard]] Tally tally(totem::NodeId of) const;
    [[nodiscard]] Tally tally() const { return tally(options_.self); }
    [[nodiscard]] std::uint32_t device_votes() const noexcept { return device_votes_; }
    [[nodiscard]] std::uint32_t device_flags(totem::NodeId node) const;
    // Expected where no quorate node says otherwise: as configured, or the most ever when tracked.
    [[nodiscard]] std::uint32_t all_votes() const noexcept;
    // Expected after a reload: the same; but to a quorate ring with allow_downscale the file only
    // says how few they may be.
    [[nodiscard]] std::uint32_t expected_by_file() const;
    [[nodiscard]] std::optional<std::uint32_t> most_expected() const noexcept { return tracked_; }
    [[nodiscard]] const Options& options() const noexcept { return options_; }
    // Every node ever heard of, ascending; the own one always.
    [[nodiscard]] const std::map<totem::NodeId, Voter>& voters() const noexcept { return voters_; }
    [[nodiscard]] const Voter& self() const { return voters_.at(options_.self); }

    // Whether anything that this node says of votes is heeded (Q7).
    [[nodiscard]] bool listed(totem::NodeId node) const;

    // What an administrator may ask for (ipc.md 10).
    [[nodiscard]] bool may_expect(std::uint32_t expected) const;
    [[nodiscard]] bool may_set_votes(totem::NodeId node, std::uint32_t votes) const;

    // This node is about to ask the ring for fewer expected votes.
    void check_request(const Lowering& lowering) { lowerings_.on_request(*this, lowering); }
    [[nodiscard]] std::optional<std::string_view> broken_invariant() const {
        return lowerings_.broken_invariant();
    }

    void hash(totem::group::StateHash& hasher) const;

  private:
    [[nodiscard]] bool counts(totem::NodeId node, const Voter& voter) const;
    void take_over(const Nodeinfo& record);
    void heed_quorate(std::uint32_t expected);
    void change_expected(std::uint32_t expected, Reason reason);
    void name_reason(std::uint32_t expected, Reason reason);
    void expect_of_members(std::uint32_t expected);
    void expect_everybody();
    void raise_expected(Verdict& verdict);
    [[nodiscard]] bool wins_tie(const Tally& now) const;
    [[nodiscard]] bool wins_by_device() const;
    [[nodiscard]] bool lacks_former_votes() const;
    [[nodiscard]] Votes votes_if_device_votes() const;
    // None of a device that only others have configured.
    [[nodiscard]] Votes counted_device_votes() const { return options_.device ? device_votes_ : 0; }
    [[nodiscard]] std::vector<totem::NodeId> counted() const;

    Options options_;
    std::map<totem::NodeId, Voter> voters_;
    std::uint32_t device_votes_ = 0;        // whether it votes or not
    std::uint32_t device_flags_ = 0;        // of this node's record
    std::optional<std::uint32_t> tracked_;  // absent: the option is off
    Votes threshold_ = 1;
    bool quorate_ = false;
    bool suspended_ = false;  // only while quorate_
    LastQuorum last_quorum_;
    Votes assumed_votes_ = 0;  // of a ring that assume_completed() was told of, until decide()
    bool waiting_ = false;
    bool wait_due_ = false;  // waiting_, unless the next settled ring has quorum
    std::optional<FormerVotes> former_;
    bool held_back_ = false;       // only `former_` stands between this node and quorum
    bool allow_decrease_ = false;  // the threshold may fall at the next decide()
    // A quorate peer is on this ring; until the next decide() that allows a gain.
    bool heard_quorate_ = false;
    LoweringCheck lowerings_;
};

}  // namespace votequorum
