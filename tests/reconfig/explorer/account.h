// Account: what has really happened in a story, such as which file is lawful and which ring is in
// service. The properties are judged by this, never by what the nodes believe.
#pragma once

#include "tests/reconfig/explorer/situation.h"

namespace reconfig::rejoin::explorer {

class Account : public Situation {
  public:
    using Situation::Situation;

    // The property that the last move broke; null if none.
    [[nodiscard]] const char* violation() const { return violation_; }

  private:
    friend class Cluster;  // which tells it what happens

    using Situation::at;
    [[nodiscard]] Node& at(unsigned node) { return state_.nodes[node]; }
    [[nodiscard]] Mask heard_by(unsigned node) const {
        return has(deaf_, node) ? Mask{0} : without(in_reach_of(node), deaf_);
    }

    void expect(bool holds, const char* otherwise);
    void expect_safe(bool holds, const char* otherwise);
    void account_restore(unsigned node);
    void account_takeover(unsigned node);
    void account_presence(unsigned node);
    void account_rivals(unsigned node);
    void account_device(unsigned node);
    [[nodiscard]] bool continues_rescue(unsigned node) const;
    void account_rescues();
    void account_fetch(unsigned node, const Fetch& fetch);
    void account(unsigned node);
    void check_service();
    void check_replaced(unsigned node);
    [[nodiscard]] bool brings_up_to_date(Mask ring, unsigned other) const;
    void check_new_quorum(unsigned node, Mask quorate_before);

    Mask deaf_ = 0;  // only within one move
    const char* violation_ = nullptr;
};

}  // namespace reconfig::rejoin::explorer
