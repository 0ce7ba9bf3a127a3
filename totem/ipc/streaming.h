// Whether clients send one request after the other without waiting for what they bring about.
//
// Such clients are left alone for a moment after each look, so that several requests come at a
// time. A decision without a clock: seen once, it is believed for a while, because
// answers to earlier requests come in between and make the next look like a first one.
#pragma once

#include <cstddef>

namespace totem::ipc {

class Streaming {
  public:
    // Requests were looked for; `unanswered` came since anything went back to clients. True: they
    // can be left alone now.
    [[nodiscard]] bool looked(std::size_t unanswered) {
        if (unanswered >= 2) {
            believed_ = kBelieved;
        } else if (unanswered == 1 && believed_ > 0) {
            --believed_;
        }
        return unanswered > 0 && believed_ > 0;
    }

  private:
    static constexpr int kBelieved = 8;

    int believed_ = 0;  // so many single requests from now on
};

}  // namespace totem::ipc
