// A daemon of one node, without a group: wishes are applied to one State in the order in which they
// came, in a thread of its own, as slowly and with such refusals as a test wants.
#pragma once

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

#include "cfs/core/tree/state.h"
#include "cfs/fuse/files.h"
#include "cfs/fuse/mount.h"

namespace cfs::testing {

class FakeFiles : public Files {
  public:
    FakeFiles();
    ~FakeFiles() override;
    FakeFiles(const FakeFiles&) = delete;
    FakeFiles& operator=(const FakeFiles&) = delete;
    FakeFiles(FakeFiles&&) = delete;
    FakeFiles& operator=(FakeFiles&&) = delete;

    [[nodiscard]] std::shared_ptr<const TreeView> snapshot() const override;
    [[nodiscard]] bool writable() const override;
    [[nodiscard]] bool accepting() const override;
    [[nodiscard]] bool defers_files() const override { return defers && writable(); }
    [[nodiscard]] Status status() const override;
    [[nodiscard]] std::string date_and_time(Instant instant) const override;
    [[nodiscard]] ClusterInfo cluster() const override;
    [[nodiscard]] std::string node_name() const override { return "n1"; }
    void submit(Wish wish, Completion completion) override;
    void abandon(std::uint64_t /*caller*/) override {}  // its operations count as sent
    [[nodiscard]] AccessRules access_rules() const override { return rules; }
    [[nodiscard]] bool debug() const override;
    void set_debug(bool on) override;

    // Who is told what was published. Null: nobody.
    void attach(Mount* mount);

    // What another node does: it is done when this returns.
    Outcome remote(Change change, std::uint64_t time = 5000);
    // From the root; "" for what is not there.
    [[nodiscard]] std::string content(const std::string& path) const;
    [[nodiscard]] bool has(const std::string& path) const;
    [[nodiscard]] Inode inode(const std::string& path) const;

    void set_writable(bool writable);
    // Members exchange what they have: wishes wait until release(), and modes are as they were.
    void exchange();
    // Wishes wait until release().
    void hold();
    void release();
    // Returns once so many wait.
    void await_waiting(std::size_t count);
    // Every wish takes so long.
    void set_delay(std::chrono::microseconds delay);
    // The next wishes are answered so, and not applied; none of them any more with kNone.
    void refuse(Refusal refusal);
    // The node takes the history of others, who have created this file and nothing else. No wish
    // may be under way.
    void adopt_other_history(const std::string& name);
    // Runs `action` just before the mount's answer with attributes, after `answers` others. The
    // mount has read the tree for that answer by then. Returns whether an earlier one was still
    // due.
    bool before_answer(std::size_t answers, std::function<void()> action);
    // Kinds of the wishes so far, as places in Change.
    [[nodiscard]] std::vector<std::size_t> kinds() const;
    // For each request since the last call: 's' if it is a step of a save, 'c' if it waits for one,
    // and otherwise '-'.
    [[nodiscard]] std::string take_saves();

    std::atomic<bool> defers{false};
    std::atomic<AccessRules> rules{AccessRules::kPlain};
    std::atomic<bool> older_member{false};  // so a Put's stand-in is applied

  private:
    struct Asked {
        Wish wish;
        Completion completion;
        NodeId node;
    };

    void run();
    Done apply(const Asked& asked);
    void publish(const std::vector<Changed>& changed, bool diverged);

    mutable std::mutex mutex_;
    std::condition_variable changed_;
    std::deque<Asked> queue_;
    bool stopping_ = false;
    bool held_ = false;
    bool writable_ = true;
    bool accepting_ = true;
    bool debug_ = false;
    Refusal refusal_ = Refusal::kNone;
    std::chrono::microseconds delay_{0};
    std::vector<std::size_t> kinds_;
    std::string saves_;
    mutable std::size_t answers_left_ = 0;
    mutable std::function<void()> before_answer_;
    std::shared_ptr<const TreeView> view_;
    std::mutex attached_;  // guards mount_ and its use: who detaches it may destroy it next
    Mount* mount_ = nullptr;

    State state_;  // the thread's alone while it has wishes
    std::map<NodeId, std::uint64_t> last_number_;
    std::thread thread_;
};

}  // namespace cfs::testing
