// OfflineChange: gives all nodes a corosync.conf over ssh, and restarts their daemons. It needs no
// running cluster. node_steps.h is the other end.
//
// All nodes finish a step before any begins the next, so the old and the new file never run at the
// same time. cfsd starts only once all nodes are in one ring. Until then /etc/pve cannot take the
// new file, so the old ones can be put back.
#pragma once

#include <chrono>
#include <iosfwd>
#include <string>
#include <vector>

#include "pvecm/config_change.h"
#include "pvecm/offline/journal.h"
#include "pvecm/remote/remote_host.h"

namespace pvecm::offline {

class OfflineChange {
  public:
    OfflineChange(Context& context, std::ostream& progress)
        : context_(context), progress_(progress) {}

    // Checks the file on all its nodes. An error is a refusal. `others_off`: the administrator has
    // declared the nodes that the file leaves out to be off.
    [[nodiscard]] Result<void> plan(const std::string& text, const std::string& file_name,
                                    bool others_off);
    // The error says in which state the nodes are left.
    [[nodiscard]] Result<void> run();

    // With its new version, after plan().
    [[nodiscard]] const WrittenConfig& file() const { return file_; }

  private:
    struct Node {
        RemoteHost host;
        Message facts;  // the reply to "check"
    };

    [[nodiscard]] Result<void> check_nodes(const std::string& text, const std::string& file_name);
    [[nodiscard]] Result<void> check_one_cluster(const totem::config::ClusterConfig& wanted) const;
    [[nodiscard]] Result<void> check_node_list(const totem::config::ClusterConfig& wanted,
                                               bool others_off);
    [[nodiscard]] Result<void> prepare(const std::string& text, const std::string& file_name);
    // On all nodes at once. The error has a line for each node that has failed.
    [[nodiscard]] Result<void> on_all(const std::string& step, Message request = {});
    // Repeats the step until it succeeds on all nodes.
    [[nodiscard]] Result<void> await(const std::string& step, const Message& request,
                                     std::chrono::milliseconds timeout);
    [[nodiscard]] Result<void> form_ring();
    [[nodiscard]] Result<void> publish();
    // Returns the outcome, for the administrator.
    [[nodiscard]] std::string roll_back();
    void say(const std::string& line);

    Context& context_;
    std::ostream& progress_;
    std::vector<Node> nodes_;  // this one first
    std::string run_;
    WrittenConfig file_;
    std::chrono::milliseconds ring_timeout_{};
};

}  // namespace pvecm::offline
