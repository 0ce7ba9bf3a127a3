// Cluster: what a fault or an administrator's action makes of a situation.
//
// Rings, votequorum and the tree are models; messages arrive at once. The properties are judged by
// the cluster's own account of the story, never by what the nodes believe.
#pragma once

#include "tests/reconfig/explorer/moves.h"

namespace reconfig::rejoin::explorer {

class Cluster : public Situation {
  public:
    // All listed nodes run the first file in one ring.
    explicit Cluster(Cores& cores);
    using Situation::Situation;

    // Lets the nodes react until nothing changes.
    void play(const Move& move);

    // The property that the last move broke; null if none.
    [[nodiscard]] const char* violation() const { return violation_; }
    // Those that the nodes name after the last move.
    [[nodiscard]] std::vector<Move> commands() const;

  private:
    using Situation::at;
    [[nodiscard]] Node& at(unsigned node) { return state_.nodes[node]; }
    [[nodiscard]] Mask heard_by(unsigned node) const {
        return has(deaf_, node) ? Mask{0} : without(in_reach_of(node), deaf_);
    }

    [[nodiscard]] Mask askers_of(unsigned node) const;

    void act(const Move& move);
    void split(Mask side);
    void stop(unsigned node);
    void restart(unsigned node, FileNo number);
    void load(unsigned node, FileNo number);
    void edit(const Move& move);
    void install_on(Mask ring, FileNo number);
    void boot_late(unsigned node);
    void change_sleepers(unsigned node, Mask asleep);
    void retire(unsigned node);
    void restore(const Move& move);

    void settle();
    bool exchange(bool members_only);
    [[nodiscard]] bool finish_start(unsigned node);
    [[nodiscard]] bool fetch(unsigned node);
    [[nodiscard]] bool install(unsigned node);
    [[nodiscard]] bool drop_member(unsigned node);
    [[nodiscard]] bool merge(unsigned node);

    void expect(bool holds, const char* otherwise);
    void expect_safe(bool holds, const char* otherwise);
    void account_restore(unsigned node);
    void account_takeover(unsigned node);
    void account(unsigned node);
    void check_service();
    void check_new_quorum(unsigned node, Mask quorate_before);
    void check_needs_no_command();
    void check_finding(unsigned node);

    Mask deaf_ = 0;  // only within one move
    std::array<Decision, kNodesMax> decisions_{};
    std::array<View, kNodesMax> views_{};  // that gave those
    const char* violation_ = nullptr;
};

}  // namespace reconfig::rejoin::explorer
