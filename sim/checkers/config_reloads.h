// K7: while the members of a ring load a new corosync.conf one after the other, the ring neither
// loses a quorum that both files give it, nor has one that no file gives it.
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "sim/checkers/overridden.h"
#include "sim/model/options.h"
#include "sim/trace/checker.h"

namespace sim {

class ConfigReloads : public Checker {
  public:
    ConfigReloads(Findings& findings, const Options& options);

    using Checker::on;
    void on(const Started& event) override;
    void on(const Configured& event) override;
    void on(const ConfigStep& event) override;
    void on(const ConfigLoaded& event) override;
    void on(const QuorumInput& event) override;
    void on(const QuorumView& event) override;

  private:
    struct Node {
        ClusterConfig file;
        std::uint32_t former_version = 0;  // of the last file with other votes, in this life
        Instant loaded_at{};               // its present votes
        QuorumView view;
        bool set_votes = false;    // at run time, in this life
        bool leaves_ring = false;  // it is in a transitional configuration
    };
    struct Ring {
        std::vector<ClusterConfig> files;  // of its members; each has other votes than the last
        // They came with the same votes, loaded others only while it was settled, and have had no
        // command.
        bool orderly = true;
        bool commanded = false;
    };

    static void add_file(Ring& ring, const ClusterConfig& file);
    // A member that gains votes by this file had not loaded it when the others stopped waiting.
    [[nodiscard]] bool was_awaited_in_vain(const ClusterConfig& file, const QuorumView& view,
                                           const Ring& ring) const;
    void check_kept(const QuorumView& view, const Ring& ring);
    void check_old_votes(const QuorumView& view, const Ring& ring);
    void check_one_file(const QuorumView& view, const Ring& ring);

    Options options_;
    Overridden overridden_;
    std::vector<Node> nodes_;
    std::map<RingId, Ring> rings_;
    std::map<std::uint64_t, ClusterConfig> files_;  // all that were loaded, by identity
    std::map<std::uint64_t, Instant> written_at_;   // likewise
};

}  // namespace sim
