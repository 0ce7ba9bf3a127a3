// AuthorRelay: takes the authors of this node's changes to the histories of all nodes. It runs in
// the control thread.
//
// Each message wakes every node. So a few go out at once, and after those they gather.
#pragma once

#include <chrono>
#include <deque>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "cfs/daemon/control/control_peers.h"
#include "cfs/daemon/history/authors.h"

namespace cfs {

class AuthorRelay {
  public:
    // Passes notes to this node's history.
    using Record = std::function<void(std::vector<file_history::AuthorNote>)>;

    static constexpr std::chrono::milliseconds kSpacing{100};
    static constexpr int kAtOnce = 8;

    // `authors` and `peers` outlive it.
    AuthorRelay(Authors& authors, ControlPeers& peers, bool local, Record record);

    // Call run() when fd() is readable, and at wake_at(). The descriptor is -1 while notes gather.
    [[nodiscard]] int fd() const noexcept { return gather_until_ ? -1 : authors_->applied().fd(); }
    [[nodiscard]] std::optional<Instant> wake_at() const;
    void run(Instant now);
    // The same, without letting notes gather.
    void flush(Instant now);
    void on_message(const ControlPeers::Message& message);

  private:
    struct Waiting {
        Authors::Applied applied;
        Instant since{};
    };

    [[nodiscard]] std::vector<file_history::AuthorNote> take_complete(Instant now);
    void queue(const std::vector<file_history::AuthorNote>& notes);

    Authors* authors_;
    ControlPeers* peers_;
    bool local_;
    Record record_;
    NodeId self_;                     // kNoNode until the ring daemon has answered
    std::vector<Waiting> waiting_;    // for a fact about their caller, or for `self_`
    std::deque<std::string> unsent_;  // while this node is not in the group
    Instant paid_until_{};            // each message adds kSpacing to it
    std::optional<Instant> gather_until_;
    Instant last_run_{};
};

}  // namespace cfs
