// Each invariant of the leases fires, and those of quarantine that its own test does not reach.
#include "totem/link/leases.h"

#include <algorithm>
#include <array>

#include <gtest/gtest.h>

#include "tests/invariants/table.h"
#include "totem/link/contact_table.h"
#include "totem/link/steadiness.h"
#include "votequorum/core/lease.h"

namespace totem::link::leases_test {

using namespace std::chrono_literals;
using invariants_test::expect_each_fires;

constexpr NodeId kSelf{1};
constexpr NodeId kPeer{2};
constexpr NodeId kAbsent{3};
constexpr std::uint64_t kRing = 8;
constexpr Instant kNow{100s};

Settings settings_of_three() {
    Settings settings;
    settings.config.self = kSelf;
    settings.config.networks.resize(1);
    settings.config.nodes = {kSelf, kPeer, kAbsent};
    settings.config.detection = 3s;
    settings.timing = Timing::of(settings.config);
    return settings;
}

// Two nodes of three have a ring. This one has got a grant, and has given one.
struct Granted {
    Granted() { exchange_reports(); }
    void exchange_reports() {
        leases.on_ring(kNow, kRing, std::array{kSelf, kPeer}, out);
        received = {.sent_at = 500,
                    .requested = 3s,
                    .granted = 3s,
                    .echoed_incarnation = settings.config.incarnation,
                    .echoed_time = leases.report(kNow, kPeer)->sent_at,
                    .member_since = kRing};
        before = peer();
        leases.on_report(kNow, {kPeer, 9, 1}, received, out);
        sent = *leases.report(kNow, kPeer);
    }
    Leases::Entry& peer() { return *leases.find(kPeer); }
    // The checks of both reports, once more.
    std::optional<std::string_view> broken() {
        if (!leases.broken_invariant()) {
            leases.check_received(kNow, before, peer(), received);
            leases.check_sent(kNow, before, peer(), sent);
            static_cast<void>(leases.take_grants(kNow));
        }
        return leases.broken_invariant();
    }

    Settings settings = settings_of_three();
    FramePool pool;
    ContactTable table{Instant{}, settings};
    Router router{settings, pool};
    Relay relay{settings, table, router, pool};
    Leases leases{Instant{}, settings, router, relay, pool};
    std::vector<Datagram> out;
    Leases::Entry before;
    LeaseReport received;
    LeaseReport sent;
};

TEST(Leases, TheReports) {
    expect_each_fires<Granted>({
        {"two requests have the same time", [](Granted& g) { g.sent.sent_at = g.before.sent_at; }},
        {"a grant goes to a node that is left out",
         [](Granted& g) { g.leases.set_candidates(std::array{kSelf}); }},
        {"a grant does not answer the last request", [](Granted& g) { --g.sent.echoed_time; }},
        {"a grant binds this node for less than it says", [](Granted& g) { g.sent.granted += 1s; }},
        {"a grant is released, and still counts", [](Granted& g) { g.sent.requested = {}; }},
        {"a report has shortened a grant that is held",
         [](Granted& g) { g.before.held_until = kNow + 4s; }},
        {"a grant counts that answers no request of this run",
         [](Granted& g) { ++g.received.echoed_incarnation; }},
        {"a released grant counts again",
         [](Granted& g) { g.peer().released_at = g.received.echoed_time; }},
        {"a grant for a later ring counts", [](Granted& g) { ++g.received.member_since; }},
        {"a grant counts for longer than it was given",
         [](Granted& g) { g.peer().held_until += 1ms; }},
    });
}

TEST(Leases, TheGrants) {
    expect_each_fires<Granted>({
        {"the ring number went back",
         [](Granted& g) { g.leases.on_ring(kNow, kRing - 1, std::array{kSelf}, g.out); }},
        {"a reload has dropped a grant",
         [](Granted& g) {
             g.leases.on_ring(kNow, kRing + 4, std::array{kSelf}, g.out);
             g.peer().granted_until = {};
             g.settings.config.nodes = {kSelf, kAbsent};
             g.leases.reconfigure(kNow);
         }},
        {"the members are not the ring's",
         [](Granted& g) { g.leases.members_.push_back(kAbsent); }},
        {"a grant of a non-member counts",
         [](Granted& g) { g.leases.find(kAbsent)->held_until = kNow; }},
        {"a grant is forgotten that its holder may still count on",
         [](Granted& g) {
             g.peer().granted_until = {};
             static_cast<void>(g.leases.take_grants(kNow));
         }},
        {"a grant ends before the next deadline",
         [](Granted& g) {
             g.leases.next_end_ = kNow + 4s;
             g.leases.check_entries(kNow);
         }},
    });
}

TEST(Leases, StayInForceWhenASilentMemberIsListedAgain) {
    for (const bool joins_meanwhile : {false, true}) {
        Granted g;
        const NodeId node = joins_meanwhile ? kAbsent : kPeer;
        const Instant later = kNow + 10s;
        g.leases.set_candidates(std::array{kSelf, kPeer, kAbsent});
        std::erase(g.settings.config.nodes, node);
        g.leases.reconfigure(later);
        if (joins_meanwhile) {
            g.leases.on_ring(later, kRing + 4, std::array{kSelf, kPeer, kAbsent}, g.out);
        }
        g.settings = settings_of_three();
        g.leases.reconfigure(later);

        const auto grants = g.leases.take_grants(later);
        const auto grant = std::ranges::find(grants, node, &Grant::grantor);
        ASSERT_NE(grant, grants.end()) << joins_meanwhile;
        EXPECT_LE(grant->until, later);
        EXPECT_EQ(g.leases.broken_invariant(), std::nullopt);
    }
}

// The votes of the same ring, whose quorum depends on the peer's grant.
struct Quorate {
    Quorate() {
        ballot.voters_[kPeer] = {votequorum::VoterState::kMember, 1, 3};
        ballot.decide(votequorum::Ballot::Gain::kAllowed);
        lease.set(std::array{Grant{kPeer, kNow + 3s}});
    }
    static votequorum::Options options() {
        votequorum::Options options{.self = kSelf, .votes = 1};
        options.expected_votes = 3;
        options.listed = {kSelf, kPeer, kAbsent};
        options.listed_votes = {{kSelf, 1}, {kPeer, 1}, {kAbsent, 1}};
        return options;
    }
    std::optional<std::string_view> broken() {
        lease.check(now);
        return lease.broken_invariant();
    }

    Instant now = kNow;
    votequorum::Ballot ballot{options()};
    votequorum::Lease lease{ballot};
};

TEST(Leases, TheQuorumThatTheyCarry) {
    expect_each_fires<Quorate>({
        {"the node is quorate after its lease has ended", [](Quorate& q) { q.now += 3s; }},
    });
}

// A ring has served without a peer in quarantine.
struct Relieved {
    Relieved() { end_quarantine(); }
    void end_quarantine() {
        before.on_contact(kNow, kNow, timing);
        before.state_ = Steadiness::State::kQuarantined;
        before.blamed_at_ = kNow;
        after = before;
        after.state_ = Steadiness::State::kProbation;
    }
    [[nodiscard]] std::optional<std::string_view> broken() const {
        return after.broken_invariant(before, kNow, round, timing);
    }

    Timing timing = settings_of_three().timing;
    Steadiness::Round round{.served_at = kNow};
    Steadiness before;
    Steadiness after;
};

TEST(Quarantine, ItsProbation) {
    expect_each_fires<Relieved>({
        {"a quarantine counts as having helped, although no ring has served",
         [](Relieved& r) { r.round.served_at = {}; }},
        {"a peer would begin its next try with blame",
         [](Relieved& r) { r.before.blamed_ = r.after.blamed_ = 1s; }},
    });
}

}  // namespace totem::link::leases_test
