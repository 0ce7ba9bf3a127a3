#include "tests/cfs/fuse/fake_files.h"

#include <future>
#include <utility>

#include "cfs/core/replica/replica_changes.h"

namespace cfs::testing {

namespace {

constexpr NodeId kHere{1};
constexpr NodeId kElsewhere{2};

std::vector<Changed> changed_of(const Batch& batch) {
    std::vector<Changed> all;
    for (const TreeChange& change : batch.changes) {
        Changed one;
        one.inode = change.inode;
        if (change.before) {
            one.parent_before = change.before->parent;
            one.name_before = change.before->name;
        }
        if (change.after) {
            one.parent_after = change.after->parent;
            one.name_after = change.after->name;
        }
        all.push_back(std::move(one));
    }
    return all;
}

}  // namespace

FakeFiles::FakeFiles() {
    view_ = std::make_shared<const TreeView>(state_.snapshot());
    thread_ = std::thread([this] { run(); });
}

FakeFiles::~FakeFiles() {
    {
        const std::lock_guard lock(mutex_);
        stopping_ = true;
        changed_.notify_all();
    }
    thread_.join();
    for (const Asked& asked : queue_) {
        asked.completion({Refusal::kUncertain, {}});
    }
}

std::shared_ptr<const TreeView> FakeFiles::snapshot() const {
    const std::lock_guard lock(mutex_);
    return view_;
}

// The mount asks this for all attributes that it shows.
bool FakeFiles::writable() const {
    std::unique_lock lock(mutex_);
    if (before_answer_ && std::this_thread::get_id() != thread_.get_id() && answers_left_-- == 0) {
        const auto action = std::exchange(before_answer_, {});
        lock.unlock();
        action();
        lock.lock();
    }
    return writable_;
}

bool FakeFiles::before_answer(std::size_t answers, std::function<void()> action) {
    const std::lock_guard lock(mutex_);
    answers_left_ = answers;
    return std::exchange(before_answer_, std::move(action)) != nullptr;
}

bool FakeFiles::accepting() const {
    const std::lock_guard lock(mutex_);
    return accepting_;
}

void FakeFiles::exchange() {
    hold();
    {
        const std::lock_guard lock(mutex_);
        accepting_ = true;
    }
    const std::lock_guard lock(attached_);
    if (mount_ != nullptr) {
        mount_->status_changed();
    }
}

Status FakeFiles::status() const {
    Status status;
    status.obstacle = writable() ? Obstacle::kNone : Obstacle::kNoQuorum;
    status.holding = !writable() && accepting();
    status.epoch = 4;
    status.members = {kHere, kElsewhere};
    status.synced = {kHere};
    status.lagging = {kElsewhere};
    return status;
}

std::string FakeFiles::date_and_time(Instant instant) const {
    return std::to_string(instant.time_since_epoch().count());
}

ClusterInfo FakeFiles::cluster() const {
    ClusterInfo info{"pmtest", 7, 3, writable(), {}, {}};
    info.nodes = {{"n1", NodeId{1}, true, "10.79.0.1"}, {"n2", NodeId{2}, false, {}}};
    return info;
}

void FakeFiles::submit(Wish wish, Completion completion) {
    const std::lock_guard lock(mutex_);
    if (!wish.awaits_save) {
        kinds_.push_back(wish.change.index());
    }
    saves_ += wish.awaits_save ? 'c' : wish.save != 0 ? 's' : '-';
    queue_.push_back({std::move(wish), std::move(completion), kHere});
    changed_.notify_all();
}

bool FakeFiles::debug() const {
    const std::lock_guard lock(mutex_);
    return debug_;
}

void FakeFiles::set_debug(bool on) {
    const std::lock_guard lock(mutex_);
    debug_ = on;
}

void FakeFiles::attach(Mount* mount) {
    const std::lock_guard lock(attached_);
    mount_ = mount;
}

Outcome FakeFiles::remote(Change change, std::uint64_t time) {
    std::promise<Outcome> promise;
    {
        const std::lock_guard lock(mutex_);
        // Before what waits: another node's order is its own.
        queue_.push_front({{time, std::move(change)},
                           [&promise](const Done& done) { promise.set_value(done.outcome); },
                           kElsewhere});
        changed_.notify_all();
    }
    return promise.get_future().get();
}

bool FakeFiles::has(const std::string& path) const { return snapshot()->resolve(path) != nullptr; }

Inode FakeFiles::inode(const std::string& path) const {
    const EntryRef entry = snapshot()->resolve(path);
    return entry ? entry->inode : Inode{999999};
}

std::string FakeFiles::content(const std::string& path) const {
    const EntryRef entry = snapshot()->resolve(path);
    std::string text(entry ? entry->content.size() : 0, '\0');
    if (entry) {
        entry->content.read(0, std::as_writable_bytes(std::span(text.data(), text.size())));
    }
    return text;
}

void FakeFiles::set_writable(bool writable) {
    {
        const std::lock_guard lock(mutex_);
        writable_ = writable;
        accepting_ = writable;
    }
    const std::lock_guard lock(attached_);
    if (mount_ != nullptr) {
        mount_->status_changed();
    }
}

void FakeFiles::hold() {
    const std::lock_guard lock(mutex_);
    held_ = true;
}

void FakeFiles::release() {
    const std::lock_guard lock(mutex_);
    held_ = false;
    changed_.notify_all();
}

void FakeFiles::await_waiting(std::size_t count) {
    std::unique_lock lock(mutex_);
    changed_.wait(lock, [&] { return queue_.size() >= count; });
}

void FakeFiles::set_delay(std::chrono::microseconds delay) {
    const std::lock_guard lock(mutex_);
    delay_ = delay;
}

void FakeFiles::refuse(Refusal refusal) {
    const std::lock_guard lock(mutex_);
    refusal_ = refusal;
}

void FakeFiles::adopt_other_history(const std::string& name) {
    State other;
    other.apply(1, {{NodeId{3}, Life{8}, 1}, 5000, Create{kRootInode, name, true}});
    static_cast<void>(other.take_batch());
    std::vector<Changed> changed;
    compare_trees(state_.tree(), other.tree(), changed);
    state_ = std::move(other);
    publish(changed, true);
}

std::vector<std::size_t> FakeFiles::kinds() const {
    const std::lock_guard lock(mutex_);
    return kinds_;
}

std::string FakeFiles::take_saves() {
    const std::lock_guard lock(mutex_);
    return std::exchange(saves_, {});
}

Done FakeFiles::apply(const Asked& asked) {
    if (asked.wish.awaits_save) {
        return {};
    }
    const OperationId id{asked.node, Life{7}, ++last_number_[asked.node]};
    const bool stand_in = older_member && std::holds_alternative<Put>(asked.wish.change);
    const Applied applied =
        state_.apply(1, {id, asked.wish.time, stand_in ? kPutStandIn : asked.wish.change});
    std::vector<Changed> changed = changed_of(state_.take_batch());
    add_carried(state_.tree(), changed);
    publish(changed, false);
    return {Refusal::kNone, applied.outcome};
}

void FakeFiles::publish(const std::vector<Changed>& changed, bool diverged) {
    auto view = std::make_shared<const TreeView>(state_.snapshot());
    {
        const std::lock_guard lock(mutex_);
        view_ = view;
    }
    const std::lock_guard lock(attached_);
    if (mount_ != nullptr) {
        mount_->published(view, changed, diverged);
    }
}

void FakeFiles::run() {
    std::unique_lock lock(mutex_);
    while (true) {
        changed_.wait(lock, [this] {
            const bool ready = !queue_.empty() && (!held_ || queue_.front().node != kHere);
            return stopping_ || ready;
        });
        if (stopping_) {
            return;
        }
        const Asked asked = std::move(queue_.front());
        queue_.pop_front();
        const auto delay = delay_;
        const Refusal refusal = asked.node == kHere ? refusal_ : Refusal::kNone;
        lock.unlock();
        if (delay.count() != 0) {
            std::this_thread::sleep_for(delay);
        }
        asked.completion(refusal == Refusal::kNone ? apply(asked) : Done{refusal, {}});
        lock.lock();
    }
}

}  // namespace cfs::testing
