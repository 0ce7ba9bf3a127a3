// Join: the joining node's side of `pvecm add`. sponsor.h is the member's side.
//
// It checks both sides, writes a journal, has the member list the node, backs up and replaces the
// local state, starts the daemons, and waits. Each step can be repeated. A later run that finds the
// journal finishes the join if the cluster lists the node, and otherwise gives the node its own
// files back (own_files.h) and starts again. A step that fails undoes the join on both sides,
// unless guests have been written to the cluster (kept_guests.h), or the members need its vote.
#pragma once

#include <cstdint>
#include <iosfwd>
#include <optional>
#include <string>
#include <utility>

#include "pvecm/command.h"
#include "pvecm/membership/join_checks.h"
#include "pvecm/membership/local_state.h"
#include "pvecm/remote/remote_host.h"

namespace pvecm::membership {

class Join {
  public:
    struct Options {
        std::string host;  // a member of the cluster
        NewNode node;
        bool force = false;
        std::string fingerprint = {};  // see Login::Options
        bool keep_guests = false;
        bool ask = false;       // at a terminal, whether to go on with the guests as listed
        bool key_only = false;  // see Login::Options; not for an interrupted join
        bool agreed = false;    // to the question about a witness
    };

    // Writes a line to `steps` before each step.
    Join(Context& context, Options options, std::ostream& steps)
        : context_(context), options_(std::move(options)), steps_(steps) {}

    [[nodiscard]] Result<void> run();
    // After a failed run(): whether ssh lacked trust, and no join has begun on this node.
    [[nodiscard]] bool lacks_only_trust() const { return lacks_only_trust_; }

    // For `pvecm leave`: whether an interrupted join may have left guests only in its backup. It is
    // an error if they cannot come back.
    [[nodiscard]] Result<bool> has_guests_in_backup();
    // After that has said yes: backs up the present state, and restores the one before the join.
    [[nodiscard]] Result<void> give_up();

    // After a successful run().
    [[nodiscard]] const std::string& cluster_name() const {
        return cluster_.file.config.totem.cluster_name;
    }
    [[nodiscard]] std::uint32_t node_id() const { return node_id_; }

  private:
    Result<void> prepare();
    Result<void> load_journal();
    Result<void> save_journal();
    Result<void> check_before_login();
    Result<void> log_in();
    Result<void> resume_or_begin();
    Result<void> resume();
    Result<void> start_from_own_files();
    Result<void> begin(bool was_interrupted);
    Result<void> check_against_cluster();
    Result<void> check_guests();
    Result<void> ask_to_join(Message request);
    Result<void> finish();
    Result<void> install(const Message& files);
    Result<void> wait_for_cluster(const Message& files);
    [[nodiscard]] bool members_need_its_vote();
    Result<void> keep_guests();
    // For `copy_reason`, see OwnFiles::restore().
    Result<void> undo(const std::string& why, const std::string& copy_reason);
    Result<void> end_with_own_files(const std::string& copy_reason);
    [[nodiscard]] LocalState local_state() const;
    void step(const std::string& line);

    Context& context_;
    Options options_;
    std::ostream& steps_;
    std::optional<RemoteHost> member_;
    ClusterInfo cluster_;
    std::uint32_t node_id_ = 0;
    bool lacks_only_trust_ = false;
    bool runs_device_ = false;
    Message offer_;    // the reply to "join"
    Message journal_;  // empty without one; see join_journal.h
};

}  // namespace pvecm::membership
