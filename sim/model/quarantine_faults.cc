#include "sim/model/quarantine_faults.h"

#include <array>
#include <chrono>

#include "sim/model/random.h"

namespace sim {

namespace {

// Times are drawn in percent of the contact timeout.
class FlappingLines {
  public:
    explicit FlappingLines(const Options& options)
        : options_(&options),
          draws_(options.seed, Purpose::kContacts, 3),
          everybody_(all_nodes(options.nodes)),
          // Each kind takes its turn, so that a few seeds meet them all.
          turn_(static_cast<std::uint32_t>(options.seed) * 3) {}

    void draw(Schedule& schedule) {
        if (draws_.chance(850) && options_->nodes > 2) {
            far_ = mask_of(draws_.below(options_->nodes));
            const Duration delay = part(draws_.pick(std::array{2U, 3U, 4U}));
            schedule.push_back(
                {{}, options_->heal_at, fault::Latency{{far_, ~far_ & everybody_}, delay}});
            schedule.push_back(
                {{}, options_->heal_at, fault::Latency{{~far_ & everybody_, far_}, delay}});
        }
        const Duration calm = part(700) + formation_bound(*options_);
        for (Duration at = calm / 2; at + calm < options_->heal_at;) {
            episode_.clear();
            at_ = at;
            add_episode();
            if (at_ + part(400) < options_->heal_at) {
                schedule.insert(schedule.end(), episode_.begin(), episode_.end());
                at = at_ + calm;
            } else {
                at += part(10);
            }
        }
    }

  private:
    enum class Kind : std::uint8_t {
        kFlaps,
        kRestarts,
        kOneOutage,
        kRestLosesQuorum,
        kWholeNetwork,
        kNearFlaps,
        kStaysAway,
        kHeavyLoss,
        kMildFlaps,
        kCount
    };

    [[nodiscard]] Duration part(std::uint32_t percent) const {
        return std::chrono::microseconds{contact_timeout(*options_) * percent / 100 /
                                         std::chrono::microseconds{1}};
    }
    [[nodiscard]] fault::Cut cut_off(NodeMask nodes) const {
        return {{nodes, everybody_ & ~nodes}, true};
    }
    void add(Duration lasts, const FaultKind& kind) {
        episode_.push_back({at_, lasts, kind});
        at_ += lasts;
    }

    struct Pattern {
        Duration down;
        Duration up;
    };
    // It ends with an outage.
    void flap(const fault::Cut& cut, Pattern pattern, Duration lasts) {
        const Duration end = at_ + lasts;
        add(pattern.down, cut);
        do {
            at_ += pattern.up;
            add(pattern.down, cut);
        } while (at_ < end);
    }
    Pattern severe() {
        const Duration down = part(draws_.pick(std::array{80U, 130U, 130U, 200U}));
        return {down, part(draws_.between(25, 45)) + 2 * contact_unit(*options_)};
    }

    void add_episode() {
        const auto kind = static_cast<Kind>(turn_++ % static_cast<std::uint32_t>(Kind::kCount));
        const NodeMask any = mask_of(draws_.below(options_->nodes));
        const NodeMask node = far_ != 0 ? far_ : any;
        switch (kind) {
            case Kind::kOneOutage:
                return add(part(draws_.between(150, 400)), cut_off(node));
            case Kind::kWholeNetwork:
                return flap({{everybody_, everybody_}}, severe(), part(600));
            case Kind::kNearFlaps:
                return flap(cut_off(any), {options_->ring.token + part(60), severe().up},
                            part(900));
            case Kind::kHeavyLoss:
                return add(heavy_loss_bound(*options_) + part(1000),
                           fault::Loss{{any, everybody_ & ~any}, 900});
            case Kind::kMildFlaps: {
                const Duration down = part(draws_.between(20, 110));
                return flap(cut_off(node), {down, part(draws_.between(30, 200))}, part(1000));
            }
            default:
                return add_quarantine(kind, node);
        }
    }

    // The kinds differ in how the quarantine ends.
    void add_quarantine(Kind kind, NodeMask node) {
        const Pattern pattern = severe();
        flap(cut_off(node), pattern, part(kind == Kind::kFlaps ? 1200 : 500));
        if (kind == Kind::kRestarts) {
            add(part(5), fault::Crash{node});
        } else if (kind == Kind::kStaysAway) {
            episode_.back().lasts += part(1200);
            at_ += part(1200);
        } else if (kind == Kind::kRestLosesQuorum) {
            NodeMask lost = everybody_ & ~node;
            for (std::uint32_t kept = options_->nodes / 2; kept > 0; --kept) {
                lost &= lost - 1;
            }
            const Duration from = at_ += pattern.up;
            flap(cut_off(node), pattern, part(400));
            episode_.push_back({from, at_ - from, fault::Crash{lost}});
        }
    }

    const Options* options_;
    Draws draws_;
    NodeMask everybody_;
    std::uint32_t turn_;
    NodeMask far_ = 0;
    // Of the episode that is being drawn.
    Schedule episode_;
    Duration at_{};
};

}  // namespace

void draw_quarantine_faults(const Options& options, Schedule& schedule) {
    if (options.nodes > 1) {
        FlappingLines(options).draw(schedule);
    }
}

}  // namespace sim
