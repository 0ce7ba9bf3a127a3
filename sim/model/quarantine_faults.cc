#include "sim/model/quarantine_faults.h"

#include <algorithm>
#include <array>
#include <chrono>

#include "sim/model/random.h"
#include "sim/model/single_faults.h"
#include "sim/model/timers.h"

namespace sim {

namespace {

class SickNodes {
  public:
    SickNodes(const Options& options, Schedule& schedule)
        : options_(&options),
          schedule_(&schedule),
          draws_(options.seed, Purpose::kContacts, 3),
          everybody_(all_nodes(options.nodes)),
          from_(std::min<Duration>(std::chrono::seconds{15}, options.heal_at / 4)),
          until_(std::max<Duration>(options.heal_at - kQuarantineEndsWithin * 7 / 6,
                                    options.heal_at / 2)) {}

    void draw() {
        // Each trouble takes its turn, so that a few seeds meet them all.
        const Trouble trouble = kTroubles.at(options_->seed % kTroubles.size());
        const std::uint32_t minority = std::max(1U, (options_->nodes - 1) / 2);
        const std::uint32_t count = trouble == Trouble::kTwoSick      ? std::min(2U, minority)
                                    : trouble <= Trouble::kLossyFlaps ? draws_.between(1, minority)
                                                                      : 1;
        while (count_of(sick_) < count) {
            sick_ |= mask_of(draws_.below(options_->nodes));
        }
        // The token may cross the long line twice for each node behind it.
        trip_ = trouble == Trouble::kAimedFlaps
                    ? draws_.pick(std::array{300U, 400U, 600U}) / count
                    : draws_.pick(std::array{2U, 30U, 80U, 160U, 300U, 600U}) / count;
        const NodeMask far = draws_.chance(750) ? sick_ : mask_of(draws_.below(options_->nodes));
        add_delay({{}, until_ + (options_->heal_at - until_) * 9 / 10}, far, trip_);
        add_trouble(trouble);
        if (draws_.chance(250)) {
            add_lasting(fault::SlowDisk{draws_.chance(500) ? everybody_ : one_of(sound()),
                                        scaled(draws_.pick(std::array{50U, 400U, 2000U}))});
        }
    }

  private:
    enum class Trouble : std::uint8_t {
        // These may hit a whole site.
        kAimedFlaps,
        kFlaps,
        kLossyFlaps,
        // These hit single nodes.
        kTwoSick,
        kLongTransfer,
        kLoss,
        kHeavyLoss,
        kDelay,
        kNarrowLine,
        kFreezes,
        kCrashes,
        kRebootMeanwhile,
        kCrashLoop,
        kLeaveLoop,
    };
    static constexpr std::array kTroubles{Trouble::kFlaps,      Trouble::kAimedFlaps,
                                          Trouble::kTwoSick,    Trouble::kLossyFlaps,
                                          Trouble::kHeavyLoss,  Trouble::kLongTransfer,
                                          Trouble::kFlaps,      Trouble::kRebootMeanwhile,
                                          Trouble::kAimedFlaps, Trouble::kFreezes,
                                          Trouble::kLoss,       Trouble::kDelay,
                                          Trouble::kNarrowLine, Trouble::kCrashes,
                                          Trouble::kCrashLoop,  Trouble::kLeaveLoop};

    struct Rhythm {
        std::uint32_t down;  // both for scaled()
        std::uint32_t up;
    };

    // So many milliseconds with the shipped timers, and less with shorter ones.
    [[nodiscard]] Duration scaled(std::uint32_t time) const {
        const Duration shipped = shipped_detection();
        return std::chrono::microseconds{std::min(contact_timeout(*options_), shipped) * 1000 /
                                         shipped * time};
    }
    [[nodiscard]] NodeMask sound() const { return everybody_ & ~sick_; }
    [[nodiscard]] static NodeMask one_of(NodeMask nodes) { return nodes & ~(nodes - 1); }
    [[nodiscard]] fault::Paths out_of(NodeMask nodes) const { return {nodes, everybody_ & ~nodes}; }
    [[nodiscard]] fault::Paths into(NodeMask nodes) const { return {everybody_ & ~nodes, nodes}; }

    void add_lasting(const FaultKind& kind) { schedule_->push_back({from_, until_ - from_, kind}); }
    // `when` has only its times.
    void add_delay(const Fault& when, NodeMask nodes, std::uint32_t trip) {
        for (const fault::Paths& paths : {out_of(nodes), into(nodes)}) {
            schedule_->push_back({when.at, when.lasts, fault::Latency{paths, scaled(trip / 2)}});
        }
    }
    void add_loss(std::uint32_t per_mille) {
        add_lasting(fault::Loss{into(sick_), per_mille});
        if (draws_.chance(700)) {
            add_lasting(fault::Loss{out_of(sick_), per_mille});
        }
    }
    void repeat(const FaultKind& kind, Rhythm rhythm) {
        const std::uint32_t spread = draws_.chance(400) ? 30 : 0;  // percent
        const auto varied = [&](std::uint32_t time) {
            return scaled(time * draws_.between(100 - spread, 100 + spread) / 100);
        };
        for (Duration at = from_; at < until_; at += varied(rhythm.up)) {
            schedule_->push_back({at, std::min(varied(rhythm.down), until_ - at), kind});
            at += schedule_->back().lasts;
        }
    }
    void flap(NodeMask nodes, Rhythm rhythm) {
        const fault::Paths paths = draws_.chance(500) ? out_of(nodes) : into(nodes);
        repeat(fault::Cut{paths, draws_.chance(667)}, rhythm);
    }

    // From 400 ms to 12.8 s, and as often in each octave.
    std::uint32_t any_time() {
        const std::uint32_t least = 400U << draws_.below(5);
        return draws_.between(least, 2 * least);
    }
    Rhythm any_rhythm() { return {any_time(), any_time()}; }
    // The line is up for about as long as a new ring needs.
    Rhythm aimed_rhythm() {
        return {draws_.between(2500, 9000), 300 + trip_ * count_of(sick_) * draws_.between(5, 30)};
    }

    // The daemon is back before the others exclude it, and gone before a ring has done any work.
    Rhythm restart_rhythm() {
        return {draws_.between(100, 2500), 200 + trip_ * draws_.between(4, 12)};
    }

    void add_trouble(Trouble trouble) {
        switch (trouble) {
            case Trouble::kAimedFlaps:
                return flap(sick_, aimed_rhythm());
            case Trouble::kFlaps:
                return flap(sick_, any_rhythm());
            case Trouble::kLossyFlaps:
                add_loss(draws_.pick(std::array{30U, 100U, 300U}));
                return flap(sick_, any_rhythm());
            case Trouble::kTwoSick:
                for (NodeMask rest = sick_; rest != 0; rest &= rest - 1) {
                    flap(one_of(rest), draws_.chance(500) ? aimed_rhythm() : any_rhythm());
                }
                return;
            case Trouble::kLongTransfer:
                schedule_->push_back({from_, {}, fault::AddFiles{one_of(sound()), 15, 100'000}});
                add_lasting(fault::SlowLine{sick_, 250, scaled(200)});
                return flap(sick_, {10'000, draws_.between(2000, 15'000)});
            case Trouble::kLoss:
                return add_loss(draws_.between(200, 800));
            case Trouble::kHeavyLoss:
                return add_lasting(fault::Loss{out_of(sick_), kHeavyLossPerMille});
            case Trouble::kDelay:
                return add_delay({from_, until_ - from_}, sick_, draws_.between(1500, 4000));
            case Trouble::kNarrowLine:
                return add_lasting(
                    fault::SlowLine{sick_, draws_.pick(std::array{4U, 16U}), scaled(1000)});
            case Trouble::kFreezes:
                return repeat(fault::HostPause{sick_}, {any_time(), any_time() / 4});
            case Trouble::kCrashes:
                return draws_.chance(500) ? repeat(fault::Crash{sick_}, {4000, 4000})
                                          : repeat(fault::ClientCrash{sick_, kCfsd}, {1000, 1000});
            case Trouble::kRebootMeanwhile:
                schedule_->push_back({from_ + scaled(draws_.between(10'000, 40'000)),
                                      scaled(any_time()), fault::Crash{sick_}});
                return flap(sick_, aimed_rhythm());
            case Trouble::kCrashLoop:
                return repeat(fault::Crash{sick_}, restart_rhythm());
            case Trouble::kLeaveLoop:
                return repeat(fault::Leave{sick_}, restart_rhythm());
        }
    }

    const Options* options_;
    Schedule* schedule_;
    Draws draws_;
    NodeMask everybody_;
    Duration from_;  // the time of the trouble
    Duration until_;
    NodeMask sick_ = 0;
    std::uint32_t trip_ = 0;  // over the long line, for scaled()
};

}  // namespace

// The load is light, as that of HA is.
void draw_quarantine_options(Options& options) {
    draw_healthy_cluster(options);
    options.load.every = std::chrono::milliseconds{500} * options.nodes;
    FileLoad& files = options.files;
    files.callers = 1;
    files.think = std::chrono::milliseconds{500};
    files.follows_quorum = true;
    files.disk_wait.reset();
    files.large = files.many = false;
    files.older = 0;
}

void draw_quarantine_faults(const Options& options, Schedule& schedule) {
    if (options.nodes > 1) {
        SickNodes(options, schedule).draw();
        std::erase_if(schedule, [&](const Fault& fault) { return fault.at >= options.heal_at; });
    }
}

}  // namespace sim
