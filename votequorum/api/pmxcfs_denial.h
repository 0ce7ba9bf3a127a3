// PmxcfsDenial: tells a pmxcfs on this node that it has no quorum while cfsd serves the cluster.
// The node still votes, and its other clients see the true quorum.
//
// Source: docs/reference/ipc.md, "Denying pmxcfs quorum".
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <set>

#include "totem/group/cpg_service.h"
#include "votequorum/api/quorum_door.h"

namespace votequorum {

class PmxcfsDenial final : private QuorumFilter {
  public:
    // A denial outlasts the last cfsd by this, since all of them may be restarting.
    static constexpr std::chrono::seconds kRestartTime{10};

    // Both outlive it.
    PmxcfsDenial(totem::group::CpgService& groups, QuorumDoor& door);
    PmxcfsDenial(const PmxcfsDenial&) = delete;
    PmxcfsDenial& operator=(const PmxcfsDenial&) = delete;
    PmxcfsDenial(PmxcfsDenial&&) = delete;
    PmxcfsDenial& operator=(PmxcfsDenial&&) = delete;
    ~PmxcfsDenial() override;

    // The host calls tick() every second or two, and step() whenever owes_step() holds.
    void tick() noexcept { ticked_ = active(); }
    [[nodiscard]] bool owes_step() const { return ticked_ || to_deny() != denied_; }
    void step(totem::group::Outbox& out);

    [[nodiscard]] bool active() const noexcept { return !denied_.empty(); }

  private:
    using Pids = std::set<std::uint32_t>;

    // It does not wait for step(), so a new ring never shows quorum for a moment.
    [[nodiscard]] bool denies(std::uint32_t pid) const override { return to_deny().contains(pid); }
    [[nodiscard]] Pids to_deny() const;
    void announce(totem::group::Outbox& out);

    totem::group::CpgService* groups_;
    QuorumDoor* door_;
    Pids denied_;     // as of the last step
    Pids announced_;  // in kDeniedGroup, or on the way in; a subset of denied_
    std::optional<totem::Instant> no_cfsd_since_;  // only while active()
    bool cfsd_is_gone_ = false;                    // that was kRestartTime ago
    bool ticked_ = false;
};

}  // namespace votequorum
