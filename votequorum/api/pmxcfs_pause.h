// PmxcfsPause: while the lease has run out, pmxcfs keeps its quorum and gets no events instead.
//
// pmxcfs fails a write at once without quorum, but waits for as long as its own message takes to
// come back. The write succeeds if pmxcfs has quorum at that moment.
//
// Source: docs/reference/ipc.md, "pmxcfs and the lease".
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <vector>

#include "totem/api/withheld_events.h"
#include "totem/group/cpg_service.h"
#include "votequorum/api/quorum_door.h"

namespace votequorum {

class PmxcfsPause final : private StandingListener {
  public:
    // Quorum and messages come over two connections, which only time can put in order.
    static constexpr std::chrono::milliseconds kReadTime{250};
    // With more than this withheld, pmxcfs is told that quorum is lost.
    static constexpr std::size_t kBytesMax = std::size_t{16} << 20U;

    // All outlive it.
    PmxcfsPause(const totem::group::CpgService& groups, totem::ipc::WithheldEvents& events,
                QuorumService& quorum, QuorumDoor& door);
    PmxcfsPause(const PmxcfsPause&) = delete;
    PmxcfsPause& operator=(const PmxcfsPause&) = delete;
    PmxcfsPause(PmxcfsPause&&) = delete;
    PmxcfsPause& operator=(PmxcfsPause&&) = delete;
    ~PmxcfsPause() override;

  private:
    enum class Phase : std::uint8_t {
        kOff,
        kPaused,       // it sees quorum, and events are withheld
        kReadsLoss,    // it sees no quorum, and events are still withheld
        kReadsEvents,  // it sees no quorum, and has been sent its own late messages
    };

    void on_standing(Standing standing, totem::group::Outbox& out) override;
    void on_wake(totem::group::Outbox& out) override;
    void pause(totem::group::Outbox& out);
    void enter(Phase phase, totem::group::Outbox& out);
    void notify(totem::group::Outbox& out) const;

    const totem::group::CpgService* groups_;
    totem::ipc::WithheldEvents* events_;
    QuorumService* quorum_;
    QuorumDoor* door_;
    Phase phase_ = Phase::kOff;
    std::vector<std::uint32_t> pids_;  // of the local pmxcfs when the pause began
};

}  // namespace votequorum
