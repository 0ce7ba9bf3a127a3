// K1 to K3: after the last fault the nodes come to one corosync.conf, by themselves or by the
// commands that they name, and meanwhile no node outside a quorate ring disturbs it.
#pragma once

#include <cstdint>
#include <map>
#include <utility>
#include <vector>

#include "sim/model/options.h"
#include "sim/model/profile.h"
#include "sim/trace/checker.h"

namespace sim {

class ConfigConvergence : public Checker {
  public:
    ConfigConvergence(Findings& findings, const Options& options)
        : Checker("config", findings),
          nodes_(options.nodes),
          bound_(2 * formation_bound(options)),
          sends_config_(options.sends_config),
          has_cfsd_(options.files.on),
          sleeps_(draws_sleep(options)),
          may_part_(!draws_sleep(options) || options.quorum.device_votes != 0) {}

    using Checker::on;
    void on(const Started& event) override { on_cause(event.where); }
    void on(const Failed& event) override;
    void on(const ConfigLoaded& event) override;
    void on(const ConfigStep& event) override;
    void on(const QuorumInput& event) override;
    void on(const QuorumView& event) override;
    void on(const Configured& event) override;
    void on(const FilesFailed& event) override;
    void on(const FileStatus& event) override;
    void on(const FileSideChosen& event) override;

  private:
    using File = std::pair<std::uint32_t, std::uint64_t>;  // Node::version and Node::file
    struct Node {
        bool quorate = false;
        NodeMask members = 0;
        NodeMask listed = 0;
        std::uint32_t version = 0;
        std::uint32_t edit = 0;
        std::uint64_t file = 0;       // differs for each text
        std::uint64_t last_file = 0;  // `file`, also while it is off
        File confirmed{};             // by it, last
    };

    // Something has happened that may change rings for a while.
    void on_cause(const Where& where) { last_cause_ = where.at; }
    // Why a command may be needed now; null if none may.
    [[nodiscard]] const char* excuse() const;
    [[nodiscard]] bool runs_unconfirmed() const;
    void on_confirmed(const QuorumInput& event);
    void on_device_removed(const QuorumInput& event);
    void on_remedy(const QuorumInput& event);

    std::vector<Node> nodes_;
    // A node that starts may first try to join two rings that do not fit together.
    Duration bound_;
    bool sends_config_;
    bool has_cfsd_;
    NodeMask restored_ = 0;  // from an image, and they have not been writable since
    bool sleeps_;
    bool side_chosen_ = false;
    bool overridden_ = false;  // at any time
    bool may_part_;            // two sides may have written files
    // The highest version that was written without a majority; 0 once every node has moved on.
    std::uint32_t rival_ = 0;
    // Its writers that have not confirmed it. Their files may differ from others only in options.
    NodeMask rival_writers_ = 0;
    std::map<std::uint32_t, NodeMask> rivals_;  // the writers of each such version
    bool repairs_draft_ = false;                // a command has been run beside an unconfirmed file
    std::map<File, NodeMask> confirmed_by_;     // never by no node
    // Edits without a majority that no node has confirmed, and those that build on one, with that
    // one. A tree can still hold them when all hosts have moved on.
    std::map<std::uint32_t, std::uint32_t> unconfirmed_rivals_;
    bool writes_rival_ = false;     // the next edit is one
    bool overrules_rival_ = false;  // the next command replaces one in a tree, or a torn file
    bool healed_ = false;
    Instant last_cause_{};
    std::uint32_t commands_ = 0;
    std::uint32_t looks_in_vain_ = 0;  // since the last command
    std::uint32_t edits_undone_ = 0;   // by a fetch of other votes, after the last fault
};

}  // namespace sim
