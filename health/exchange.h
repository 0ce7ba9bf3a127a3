// Exchange: the service through which members send each other their events.
//
// A node that was paused, cut off or reset knows what the others could not see, and tells them when
// it is back. corosync and older versions of totemd drop messages of this service. Nothing in the
// protocol depends on them. docs/reference/wire-format.md has the format.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <set>

#include "health/journal.h"
#include "totem/group/service.h"

namespace health {

inline constexpr totem::group::ServiceId kDiagnosisService{33};

class Exchange final : public totem::group::Service {
  public:
    static constexpr std::chrono::milliseconds kInterval{500};
    // A node that joins gets this many events, and the last Lost event about itself.
    static constexpr std::size_t kRepeatedOnJoin = 16;

    // `journal` must outlive the service.
    explicit Exchange(Journal& journal) : journal_(&journal) {}

    [[nodiscard]] totem::group::ServiceId id() const override { return kDiagnosisService; }
    [[nodiscard]] bool synchronises() const override { return false; }
    void on_configuration(const totem::Configuration& change, totem::group::Outbox& out) override;
    void sync_begin(const totem::RingId& /*ring*/, std::span<const NodeId> /*transitional*/,
                    std::span<const NodeId> /*members*/, totem::group::Outbox& /*out*/) override {}
    totem::group::SyncStep sync_step(totem::group::Outbox& /*out*/) override {
        return totem::group::SyncStep::kDone;
    }
    void sync_activate(totem::group::Outbox& /*out*/) override {}
    void sync_abort(totem::group::Outbox& /*out*/) override {}
    void on_sync_complete(totem::group::Outbox& out) override;
    void on_message(NodeId sender, std::uint16_t function, const totem::FrameRef& message,
                    totem::group::Outbox& out) override;
    void on_wake(totem::group::Outbox& out) override;
    [[nodiscard]] std::uint64_t state_hash() const override;

  private:
    void queue_events();
    void send(totem::group::Outbox& out);

    Journal* journal_;
    Nodes joined_;                    // since events were last queued
    std::set<std::int64_t> pending_;  // ids of own events that the ring has not delivered yet
    std::int64_t queued_up_to_ = -1;  // an id; -1 until the first ring with another node
    bool alone_ = true;
    bool settled_ = false;    // the ring is synchronised
    bool in_flight_ = false;  // one message at a time leaves the queue to the other services
};

}  // namespace health
