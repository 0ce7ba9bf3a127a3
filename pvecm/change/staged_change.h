// StagedChange: how every command changes a running cluster. It holds the cluster's change lock,
// observes the nodes, and does what reconfig/change/change.h decides.
//
//     StagedChange change{context, "delnode pve3"};
//     auto draft = ConfigChange::begin(context);
//     draft->editor().remove_node(2);
//     auto done = change.plan(*draft, {});
//     done = done ? change.run() : done;
//
// Errors are texts for stderr, without the last line end.
#pragma once

#include <chrono>
#include <functional>
#include <map>
#include <optional>
#include <string>

#include "pvecm/change/obstacle_text.h"
#include "pvecm/cluster_lock.h"
#include "pvecm/config_change.h"
#include "reconfig/change/change.h"

namespace pvecm {

// The lock that lets one change run at a time.
[[nodiscard]] ClusterLock::Place change_lock(const Context& context);

class StagedChange {
  public:
    struct Options {
        // plan() fills in `from`, `version` and `to`.
        reconfig::change::Request request = {};
        // The file that the nodes run, if that may not be the cluster's file.
        std::optional<std::string> base = {};
        // The text of each stage that a change of links can pass.
        std::map<reconfig::change::Stage, std::string> stages = {};
        // Longer than cfsd takes to repeat a reload that a node has missed.
        std::chrono::seconds reload_timeout{30};
        // The command does not wait for a quorum that the change costs, as until a new node starts.
        bool may_end_without_quorum = false;
        // Called when a step is about to be written, and when it has been.
        std::function<void(reconfig::change::Stage)> before_write = {};
        std::function<void()> after_write = {};
    };

    // Waits for the lock, so read the cluster's file afterwards. `subject` tells this command from
    // others, such as "link add 1".
    StagedChange(Context& context, std::string subject);
    StagedChange(const StagedChange&) = delete;
    StagedChange& operator=(const StagedChange&) = delete;
    StagedChange(StagedChange&&) = delete;
    StagedChange& operator=(StagedChange&&) = delete;
    ~StagedChange();

    // Whether the last change that this node began since it booted had this subject, and did not
    // end.
    [[nodiscard]] static bool was_interrupted(const Context& context, const std::string& subject);

    // Whether the constructor got the lock. Without quorum, plan() takes it once that is back.
    [[nodiscard]] const Result<void>& locked() const { return locked_; }

    // For a command that writes the file itself, before each write.
    [[nodiscard]] Result<void> renew_lock();

    // Plans the change to the draft's text, and waits until its first step may begin. It writes no
    // file, so an error is a refusal.
    [[nodiscard]] Result<void> plan(ConfigChange& draft, Options options);
    // Records the subject. A command calls it if it changes something itself before run().
    [[nodiscard]] Result<void> begin();
    // Does the steps. After an error the change is undone, or the same command can finish it.
    [[nodiscard]] Result<void> run();
    // Releases the lock, and records that nothing is left to do.
    void finish();

    // The last version that run() has written.
    [[nodiscard]] const std::optional<WrittenConfig>& written() const { return written_; }
    // The steps that are still to come.
    [[nodiscard]] const std::vector<reconfig::change::Write>& steps() const {
        return change_->steps();
    }

  private:
    [[nodiscard]] Result<void> take_lock();
    // Takes or renews the lock, and checks that no other change has written the file.
    [[nodiscard]] Result<void> hold_lock();
    // Observes and waits until the action is a Write or Done.
    [[nodiscard]] Result<reconfig::change::Action> await_action();
    [[nodiscard]] std::chrono::milliseconds timeout_for(
        reconfig::change::Obstacle::Kind kind) const;
    [[nodiscard]] Result<void> set_expected(std::uint32_t votes,
                                            const reconfig::change::Observation& seen);
    [[nodiscard]] Result<void> run_steps();
    void name_nodes_left_behind() const;
    // Whether this node cannot write after that step, for as long as the command runs.
    [[nodiscard]] bool is_last_write(reconfig::change::Stage stage) const;
    [[nodiscard]] Result<void> write(reconfig::change::Stage stage);

    Context& context_;
    std::string subject_;
    std::optional<ClusterLock> lock_;
    Result<void> locked_;
    bool lock_is_taken_ = false;  // by another change

    Options options_;
    std::optional<reconfig::change::Change> change_;
    totem::config::ClusterConfig running_;
    reconfig::change::Observation seen_;  // the last
    NodeNames names_;
    std::string file_name_;
    std::string shared_text_;  // what the cluster's file must hold before the next write
    std::optional<WrittenConfig> written_;
    std::uint32_t logged_votes_ = 0;
};

}  // namespace pvecm
