// Publisher: the tree that readers see, and the timers of the locks in it.
#pragma once

#include <memory>
#include <utility>

#include "cfs/core/replica/context.h"
#include "cfs/core/replica/lock_timers.h"
#include "cfs/core/replica/replica_changes.h"
#include "cfs/core/tree/state.h"

namespace cfs::replication {

class Publisher {
  public:
    explicit Publisher(Context& context)
        : context_(&context), published_(std::make_shared<const TreeView>(State{}.snapshot())) {}

    // The state has changed. Returns whether that is the first change since it was published.
    bool mark() { return !std::exchange(unpublished_, true); }

    // The state comes from the store. After a full disk it may be older than what readers have
    // seen. They keep their tree until the replica is in sync again.
    void loaded(const State& state, bool again) {
        held_back_ = again && !context_->options().local;
        if (!held_back_) {
            compare_trees(*published_, state.tree(), context_->out().changed);
        }
        mark();
    }

    void publish(State& state, bool in_sync) {
        if (held_back_ && in_sync) {
            held_back_ = false;
            compare_trees(*published_, state.tree(), context_->out().changed);
        }
        if (!held_back_ && std::exchange(unpublished_, false)) {
            published_ = std::make_shared<const TreeView>(state.snapshot());
            add_carried(*published_, context_->out().changed);
            locks_.look(context_->now(), *published_);
            context_->out().published = true;
        }
    }

    [[nodiscard]] const std::shared_ptr<const TreeView>& tree() const noexcept {
        return published_;
    }
    [[nodiscard]] bool has_expired(const RequestUnlock& lock) const {
        return locks_.expired(context_->now(), lock.inode, lock.version);
    }

  private:
    Context* context_;
    std::shared_ptr<const TreeView> published_;
    bool unpublished_ = false;
    bool held_back_ = false;
    LockTimers locks_;
};

}  // namespace cfs::replication
