// Progress: whether the ring gets work done, as the visits of its token show.
//
// A ring *serves* each time it has made the rotations that a write needs. The token is repeated, so
// it can go round where messages do not. A rotation therefore counts only once every member has the
// messages from before it.
#pragma once

#include "totem/core/types.h"

namespace totem::link {

class Progress {
  public:
    // The ring has accepted a token.
    struct Visit {
        bool working = false;  // the ring is operational, and has synchronised
        Seq seq;               // these two as the token brought them
        Seq aru;
    };

    // True: with this visit, the ring has served. `waited`: the time since any ring last did.
    [[nodiscard]] bool on_visit(const Visit& visit, Duration waited);

  private:
    int rotations_ = 0;     // since the ring has synchronised or served
    int idle_ = 0;          // the last rotations in a row without a new message
    bool new_ring_ = true;  // it has not served yet
    bool starting_ = true;  // no ring has served since the daemon started
    Seq seq_;               // at the end of the last rotation that counted
};

}  // namespace totem::link
