// Acceptor: decides whether this replica promises the proposed epoch, and when the epoch opens.
#pragma once

#include <cstdint>

#include "cfs/core/replica/catch_up.h"
#include "cfs/core/replica/exchange.h"

namespace cfs::replication {

class Acceptor {
  public:
    Acceptor(Context& context, Group& group, Storage& storage, Exchange& exchange,
             CatchUp& catch_up)
        : context_(&context),
          group_(&group),
          storage_(&storage),
          exchange_(&exchange),
          catch_up_(&catch_up) {}

    void step(Epoch& epoch);
    void end_epoch() { promised_ = {}; }
    void on(NodeId sender, const Promised& promised, Epoch& epoch);
    [[nodiscard]] std::optional<std::string_view> broken_invariant(const Epoch& epoch) const;

  private:
    [[nodiscard]] bool may_join(Epoch& epoch);
    void follow_up(Epoch& epoch);
    void join_with_other_state(Epoch& epoch);

    Context* context_;
    Group* group_;
    Storage* storage_;
    Exchange* exchange_;
    CatchUp* catch_up_;
    Resend promised_;
};

}  // namespace cfs::replication
