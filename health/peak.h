// Peak: the largest value of a measurement in the last ten minutes.
#pragma once

#include <chrono>
#include <deque>
#include <optional>

#include "health/types.h"

namespace health {

class Peak {
  public:
    static constexpr std::chrono::minutes kWindow{10};

    void add(Instant now, Duration value) {
        // Whole milliseconds bound the number of samples.
        value = std::chrono::floor<std::chrono::milliseconds>(value);
        while (!samples_.empty() && samples_.back().value <= value) {
            samples_.pop_back();
        }
        samples_.push_back({now, value});
        while (now - samples_.front().at >= kWindow) {
            samples_.pop_front();
        }
    }

    [[nodiscard]] Duration highest(Instant now) const {
        for (const Sample& sample : samples_) {
            if (now - sample.at < kWindow) {
                return sample.value;
            }
        }
        return {};
    }

    // How long ago a value last reached `level`; empty if none did in the window.
    [[nodiscard]] std::optional<Duration> reached(Instant now, Duration level) const {
        std::optional<Duration> ago;
        for (const Sample& sample : samples_) {
            ago = sample.value >= level && now - sample.at < kWindow ? now - sample.at : ago;
        }
        return ago;
    }

  private:
    struct Sample {
        Instant at;
        Duration value;
    };
    std::deque<Sample> samples_;  // each is later and smaller than the one before
};

}  // namespace health
