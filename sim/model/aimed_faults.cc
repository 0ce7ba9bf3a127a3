#include "sim/model/aimed_faults.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <vector>

#include "sim/model/draw_group.h"
#include "sim/model/moments.h"
#include "sim/model/profile.h"
#include "sim/model/timers.h"

namespace sim {

namespace {

using std::chrono::microseconds;
using std::chrono::milliseconds;
using std::chrono::seconds;

// Load brings these about.
constexpr std::array kOfMessages{moment("message-sent"), moment("message-held"),
                                 moment("message-delivered"), moment("message-safe")};
constexpr std::array kOfWrites{moment("write-asked"), moment("write-ordered"),
                               moment("store-began"), moment("stored"),
                               moment("write-shown"), moment("write-answered")};
// Faults bring these about.
constexpr std::array kOfNewRings{
    moment("gather"),        moment("commit"),      moment("commit-token-sent"),
    moment("recovery"),      moment("recovery"),    moment("recovery"),
    moment("transitional"),  moment("operational"), moment("synchronising"),
    moment("group-changed"), moment("quorate")};
constexpr std::array kOfExchanges{moment("exchange"),       moment("promise-stored"),
                                  moment("promise-stored"), moment("epoch-opened"),
                                  moment("catching-up"),    moment("donating"),
                                  moment("adopted"),        moment("writable")};
// These are rare, so a strike waits long for them.
constexpr std::array kRareInRings{moment("started"),         moment("pause-noticed"),
                                  moment("ring-id-asked"),   moment("path-changed"),
                                  moment("contact-changed"), moment("inquorate")};
constexpr std::array kRareInFiles{moment("cfsd-started"),    moment("store-failed"),
                                  moment("backlog-written"), moment("donating"),
                                  moment("donating"),        moment("adopted"),
                                  moment("replica-notice"),  moment("side-chosen")};
constexpr std::array kRareInQuorum{moment("quorum-input"), moment("device-vote"),
                                   moment("reloaded")};
constexpr std::array kRareInConfig{
    moment("config-written"), moment("config-fetched"),   moment("config-stored"),
    moment("config-stored"),  moment("config-confirmed"), moment("config-confirmed"),
    moment("config-asked"),   moment("config-asked"),     moment("reloaded")};

class AimedFaults {
  public:
    AimedFaults(const Options& options, Schedule& schedule)
        : options_(&options),
          profile_(find_profile(options.profile)),
          schedule_(&schedule),
          draws_(options.seed, Purpose::kSchedule, kPlace<fault::Trap>),
          everybody_(all_nodes(options.nodes)),
          failover_(failover_time(options)),
          rotation_((options.latency.least + options.latency.scale) * options.nodes),
          effects_(draws_.next()) {
        for (const Fault& fault : schedule) {
            if (fault.is<fault::Cut, fault::Crash, fault::Leave, fault::ClientCrash>()) {
                disturbances_.insert(disturbances_.end(), {fault.at, fault.at + fault.lasts});
            }
        }
    }

    void draw() {
        // Strikes break up the long episodes that some profiles are made of, and the long faults
        // of all. So some seeds have few of them, or none.
        const bool episodic = profile_->faults_least == 0;
        const std::uint32_t percent =
            draws_.pick(episodic ? std::array{0U, 0U, 15U, 50U} : std::array{0U, 40U, 80U, 120U});
        const auto failovers = options_->heal_at / std::max<Duration>(failover_, seconds{2});
        for (auto left = failovers * percent / 100; left > 0; --left) {
            if (disturbances_.empty() || draws_.chance(700)) {
                aim_at_load();
            } else {
                aim_at_recovery();
            }
        }
        for (std::uint32_t left = percent == 0 ? 0 : draws_.below(3); left > 0; --left) {
            aim_at_rare_moment();
        }
        for (const Fault& fault : Schedule(*schedule_)) {
            if (fault.is<fault::AddNode, fault::SetVotes>() && percent != 0 && draws_.chance(500)) {
                aim_at_reloads(fault);
            }
        }
    }

  private:
    NodeMask one_node() { return mask_of(draws_.below(options_->nodes)); }
    NodeMask group() { return draw_group(draws_, options_->nodes); }
    Duration part_of(Duration whole) {
        return std::chrono::floor<microseconds>(whole * draws_.below(1000) / 1000);
    }
    // At once, or within a few rotations of the token.
    Duration soon() { return part_of(rotation_ * draws_.pick(std::array{0, 1, 3, 8})); }
    bool at_replica() { return options_->files.on && draws_.chance(750); }

    void add(const Fault& when, Duration lasts, const FaultKind& kind) {
        if (when.at < options_->heal_at) {
            schedule_->push_back({when.at, lasts, kind, when.triggers});
        }
    }

    void aim_at_load() {
        Fault when{.at = seconds{1} + part_of(options_->heal_at)};
        const bool writes = at_replica();
        add_load(when, writes);
        when.triggers = {
            {writes ? draws_.pick(kOfWrites) : draws_.pick(kOfMessages), one_node(), failover_}};
        add_strikes(when, writes ? 400 : 800);
    }

    void aim_at_recovery() {
        const auto count = static_cast<std::uint32_t>(disturbances_.size());
        const Fault when{.at = disturbances_[draws_.below(count)], .triggers = {in_recovery()}};
        if (draws_.chance(400)) {
            add_load(when, at_replica());
        }
        add_strikes(when, 300);
    }

    // It hits each of several nodes when that node gets there, such as one donor after the other.
    void aim_at_rare_moment() {
        Moment which = at_replica() ? draws_.pick(kRareInFiles) : draws_.pick(kRareInRings);
        if (runs_config(*options_) && draws_.chance(800)) {
            which = draws_.pick(kRareInConfig);
        } else if (draws_quorum(options_->profile) && draws_.chance(600)) {
            which = draws_.pick(kRareInQuorum);
        }
        const Duration half = options_->heal_at / 2;
        const Duration at = seconds{1} + part_of(half);
        const NodeMask nodes = draws_.chance(300) ? everybody_ : group();
        const Duration lasts = down_time();
        for (std::uint32_t node = 0; node < options_->nodes; ++node) {
            if (const NodeMask hit = nodes & mask_of(node); hit != 0) {
                add({.at = at, .triggers = {{which, hit, half}}}, lasts, effect(hit));
            }
        }
    }

    // The ring breaks before the nodes have told each other of the edit.
    void aim_at_reloads(const Fault& edit) {
        const NodeMask hit = one_node();
        const Fault when{.at = edit.at, .triggers = {{moment("reloaded"), everybody_, edit.lasts}}};
        add(when, 2 * failover_, fault::Cut{{hit, everybody_ & ~hit}, true});
    }

    Trigger in_recovery() {
        return {at_replica() ? draws_.pick(kOfExchanges) : draws_.pick(kOfNewRings), one_node(),
                2 * failover_};
    }

    void add_load(const Fault& when, bool writes) {
        if (writes) {
            add(when, {}, fault::WriteBurst{everybody_, draws_.between(2, 8)});
        } else if (draws_.chance(400) && options_->layer == Layer::kStack) {
            // One frame then ends a message and begins the next.
            const fault::LargeMessage large{group(),
                                            draws_.pick(std::array{5'000U, 20'000U, 70'000U})};
            for (int left = 3; left > 0; --left) {
                add(when, {}, large);
            }
        } else {
            add(when, {}, fault::Burst{everybody_, draws_.pick(std::array{2U, 10U, 30U})});
        }
    }

    // One strike, and often another while the cluster recovers from its beginning or its end.
    void add_strikes(Fault when, std::uint32_t gap_per_mille) {
        const Duration lasts = add_strike(when, gap_per_mille);
        if (draws_.chance(600)) {
            when.triggers.back().delay += draws_.chance(400) ? lasts : Duration{};
            when.triggers.push_back(in_recovery());
            add_strike(when, 300);
        }
    }

    // Sets the delay of the last trigger, and returns how long the strike lasts. With a gap, some
    // nodes miss the messages just before it, so that the members have different ones to recover.
    Duration add_strike(Fault& when, std::uint32_t gap_per_mille) {
        Trigger& last = when.triggers.back();
        const NodeMask hit = draws_.chance(500) ? last.nodes : group();
        Duration delay = soon();
        if (draws_.chance(gap_per_mille) && allows(kBits<fault::DropKind, fault::Cut>)) {
            const NodeMask from = draws_.chance(500) ? hit : everybody_;
            delay += part_of(4 * rotation_);
            add(when, delay + rotation_,
                fault::DropKind{{from, group()}, totem::FrameType::kData, fault::DropKind::kAll});
        }
        last.delay = delay;
        const Duration lasts = down_time();
        add(when, lasts, effect(hit));
        return lasts;
    }

    Duration down_time() {
        return draws_.chance(300) ? Duration{milliseconds{1}}
                                  : failover_ * draws_.pick(std::array{1, 4, 9, 12, 15}) / 10;
    }

    [[nodiscard]] bool allows(KindMask kinds) const { return (profile_->kinds & kinds) != 0; }

    // Of the kinds that the profile has. Each seed prefers half of them.
    FaultKind effect(NodeMask hit) {
        std::vector<FaultKind> kinds;
        std::uint64_t preferred = effects_;
        const auto offer = [&](bool possible, const FaultKind& kind) {
            const std::size_t weight = ((preferred >>= 1U) & 1U) != 0 ? 8 : 1;
            kinds.insert(kinds.end(), possible ? weight : 0, kind);
        };
        const NodeMask rest = everybody_ & ~hit;
        const bool files = options_->files.on;
        offer(allows(kBits<fault::Cut>), fault::Cut{{hit, rest}, true});
        offer(allows(kBits<fault::Cut>), fault::Cut{{hit, rest}, draws_.chance(500)});
        offer(allows(kBits<fault::Cut>), fault::Cut{{rest, hit}});
        offer(allows(kBits<fault::ForceGather>), fault::ForceGather{hit});
        offer(allows(kBits<fault::Crash>), fault::Crash{hit, DiskFate::kKept, draws_.below(3)});
        offer(profile_->disk_fates > 1, fault::Crash{hit, DiskFate::kPowerCut});
        offer(allows(kBits<fault::Leave>), fault::Leave{hit & ~(hit - 1)});
        offer(allows(kBits<fault::Pause>), fault::HostPause{hit});
        offer(allows(kBits<fault::DropKind>),
              fault::DropKind{{everybody_, hit},
                              static_cast<totem::FrameType>(draws_.below(5)),
                              draws_.between(1, 20)});
        offer(allows(kBits<fault::Reorder>), fault::Reorder{{hit, everybody_}, 300, 4 * rotation_});
        offer(allows(kBits<fault::ClientCrash>), fault::ClientCrash{hit, files ? kCfsd : 0});
        offer(draws_quorum(options_->profile), fault::Reload{hit});
        offer(files, fault::Crash{draws_.chance(500) ? everybody_ : rest, DiskFate::kPowerCut});
        offer(files, fault::ClientPause{hit, kCfsd});
        offer(files, fault::SlowDisk{hit, milliseconds{draws_.pick(std::array{100, 1000})}});
        offer(files, fault::DiskFull{hit});
        return kinds.at(draws_.below(static_cast<std::uint32_t>(kinds.size())));
    }

    const Options* options_;
    const Profile* profile_;
    Schedule* schedule_;
    Draws draws_;
    NodeMask everybody_;
    Duration failover_;
    Duration rotation_;
    std::uint64_t effects_;               // a bit for each kind that this seed prefers
    std::vector<Duration> disturbances_;  // when faults at drawn times begin or end
};

}  // namespace

void draw_strikes(const Options& options, Schedule& schedule) {
    // Above that, one new ring takes seconds of processor time.
    constexpr std::uint32_t kNodesMost = 32;
    if (find_profile(options.profile)->kinds != 0 && options.nodes > 1 &&
        options.nodes <= kNodesMost && options.timers != Timers::kLegacy && !options.flood) {
        AimedFaults(options, schedule).draw();
        std::ranges::stable_sort(schedule, {}, &Fault::at);
    }
}

}  // namespace sim
