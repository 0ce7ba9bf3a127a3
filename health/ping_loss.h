// PingLoss: the loss on one knet link, from its counters of pings and their answers. It serves for
// peers that send no heartbeats on each link.
#pragma once

#include <algorithm>
#include <bitset>
#include <cstddef>
#include <cstdint>
#include <optional>

namespace health {

class PingLoss {
  public:
    struct Sample {
        std::uint64_t pings = 0;
        std::uint64_t answers = 0;
        bool connected = false;
    };

    // A ping counts as lost only when a later one is answered.
    void on_sample(const Sample& sample) {
        if (!last_ || sample.answers < last_->answers) {
            last_ = sample;  // the counters are new
        }
        interrupted_ = interrupted_ || !sample.connected;
        const std::uint64_t answered = sample.answers - last_->answers;
        if (answered == 0) {
            return;
        }
        // The highest deficit so far is the base, because an answer may only be on its way.
        const std::uint64_t deficit = sample.pings - std::min(sample.pings, sample.answers);
        const std::uint64_t before = last_->pings - std::min(last_->pings, last_->answers);
        const std::uint64_t lost = deficit - std::min(deficit, before);
        for (std::uint64_t i = 0; i < std::min(lost, interrupted_ ? kOutage : kWindow); ++i) {
            lost_ = (lost_ << 1U).set(0);
        }
        lost_ <<= answered;
        last_ = Sample{sample.answers + std::max(deficit, before), sample.answers};
        interrupted_ = !sample.connected;
    }

    // Of the last kWindow round trips.
    [[nodiscard]] std::size_t percent() const { return lost_.count() * 100 / kWindow; }

  private:
    static constexpr std::uint64_t kWindow = 64;
    // However long an outage was, it counts as so many. One that is over is then no loss.
    static constexpr std::uint64_t kOutage = 3;

    std::optional<Sample> last_;
    bool interrupted_ = false;  // the link was down since last_
    std::bitset<kWindow> lost_;
};

}  // namespace health
