// Strikes: keeps the faults that have triggers until their moments come. It turns the checkers'
// events into the moments of sim/model/moments.h.
#pragma once

#include <bitset>
#include <cstdint>
#include <string>
#include <vector>

#include "sim/model/moments.h"
#include "sim/model/schedule.h"
#include "sim/node/sim_node.h"
#include "sim/trace/checker.h"

namespace sim {

// It is a Checker only to get the events.
class Strikes : public Checker {
  public:
    // `nodes` must outlive it, and will have `count` entries.
    Strikes(Findings& findings, const SimNodes& nodes, std::uint32_t count)
        : Checker("strikes", findings), nodes_(&nodes), hosts_(count) {}

    // The fault has triggers, and its time has come.
    void arm(const Fault& fault);
    // After each event of the world: the faults that wait for no further moment.
    [[nodiscard]] Schedule sprung(Instant now);

    using Checker::on;
    void on(const Started& e) override { reach(e.where, moment("started")); }
    void on(const Failed& e) override { reach(e.where, moment("stopped")); }
    void on(const Woke& e) override { reach(e.where, moment("woke")); }
    void on(const Paused& e) override { reach(e.where, moment("pause-noticed")); }
    void on(const RingIdAsked& e) override { reach(e.where, moment("ring-id-asked")); }
    void on(const Durable& e) override { reach(e.where, moment("ring-id-stored")); }
    void on(const TokenTaken& e) override { reach(e.where, moment("token-taken")); }
    void on(const TokenSent& e) override { reach(e.where, moment("token-sent")); }
    void on(const Originated& e) override { reach(e.where, moment("message-sent")); }
    void on(const Held& e) override { reach(e.where, moment("message-held")); }
    void on(const Delivered& e) override { reach(e.where, moment("message-delivered")); }
    void on(const SafeLine& e) override { reach(e.where, moment("message-safe")); }
    void on(const PathReported& e) override { reach(e.where, moment("path-changed")); }
    void on(const ContactChanged& e) override { reach(e.where, moment("contact-changed")); }
    void on(const GroupStarted& e) override { reach(e.at.where, moment("client-started")); }
    void on(const GroupSaid& e) override { reach(e.at.where, moment("client-sent")); }
    void on(const GroupHeard& e) override { reach(e.at.where, moment("client-received")); }
    void on(const GroupView& e) override { reach(e.at.where, moment("group-changed")); }
    void on(const FilesFailed& e) override { reach(e.where, moment("cfsd-stopped")); }
    void on(const FileAsked& e) override { reach(e.where, moment("write-asked")); }
    void on(const FileApplied& e) override { reach(e.where, moment("write-ordered")); }
    void on(const FileStoreFailed& e) override { reach(e.where, moment("store-failed")); }
    void on(const FileAnswered& e) override { reach(e.where, moment("write-answered")); }
    void on(const FileAdopted& e) override { reach(e.where, moment("adopted")); }
    void on(const FileSideChosen& e) override { reach(e.where, moment("side-chosen")); }
    void on(const StateChanged& event) override;
    void on(const Configured& event) override;
    void on(const Spoke& event) override;
    void on(const QuorumView& event) override;
    void on(const QuorumInput& event) override;
    void on(const ConfigLoaded& event) override;
    void on(const ConfigStep& event) override;
    void on(const FilesStarted& event) override;
    void on(const StoreStep& event) override;
    void on(const FileStored& event) override;
    void on(const FilesShown& event) override;
    void on(const FileStatus& event) override;
    void on(const FileNotice& event) override;
    void on(const FaultChanged& event) override;

  private:
    // As last seen.
    struct Host {
        std::string config;  // valid while a fault waits for config-stored
        std::uint64_t promise = 0;
        cfs::Obstacle obstacle = cfs::Obstacle::kStarting;
    };

    [[nodiscard]] bool is_awaited(Moment which) const {
        return awaited_[static_cast<std::size_t>(which)];
    }
    void reach(const Where& where, Moment which) {
        if (is_awaited(which)) {
            advance(where.at, mask_of(where.node), which);
        }
    }
    void advance(Instant now, NodeMask nodes, Moment which);
    // The hosts whose corosync.conf has changed since the last call.
    NodeMask read_disks();

    const SimNodes* nodes_;
    std::vector<Host> hosts_;
    Schedule armed_;            // each waits for its first trigger, from its `at` on
    std::bitset<256> awaited_;  // the moments of those triggers
    Schedule sprung_;
};

}  // namespace sim
