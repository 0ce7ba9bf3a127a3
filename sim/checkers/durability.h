// M2: a ring number is on stable storage before a commit token with it leaves, and before it is
// installed, unless it is being written and the disk has been busy for 50 ms.
#pragma once

#include <algorithm>
#include <chrono>
#include <vector>

#include "sim/trace/checker.h"
#include "totem/core/codec.h"
#include "totem/core/text.h"

namespace sim {

class Durability : public Checker {
  public:
    Durability(Findings& findings, std::uint32_t nodes)
        : Checker("durability", findings), files_(nodes) {}

    using Checker::on;
    void on(const Started& event) override { files_[event.where.node] = {event.stored_ring_seq}; }
    void on(const RingIdAsked& event) override {
        File& file = files_[event.where.node];
        file.busy_since = file.asked > file.durable ? file.busy_since : event.where.at;
        file.asked = event.ring_seq;
    }
    void on(const Durable& event) override {
        std::uint64_t& durable = files_[event.where.node].durable;
        durable = std::max(durable, event.ring_seq);
    }
    void on(const QuorumInput& event) override {
        if (event.kind == QuorumInput::Kind::kClockJump) {
            files_[event.where.node].busy_since -= std::chrono::milliseconds{event.value};
        }
    }
    void on(const Spoke& event) override {
        if (event.kind == static_cast<std::uint8_t>(totem::FrameType::kCommitToken)) {
            check(event.where, event.ring, "sent a commit token of");
        }
    }
    void on(const Configured& event) override { check(event.where, event.ring, "installed"); }

  private:
    static constexpr std::chrono::milliseconds kWaited{45};  // a node's clock may be 10 % fast

    struct File {
        std::uint64_t durable = 0;
        std::uint64_t asked = 0;
        Instant busy_since{};
    };

    void check(const Where& where, const RingId& ring, const char* what) {
        const File& file = files_[where.node];
        const bool waited = ring.seq <= file.asked && where.at - file.busy_since >= kWaited;
        if (ring.seq > file.durable && !waited) {
            violate(where, "M2",
                    totem::text("{} ring {} while only {} is on stable storage", what, text(ring),
                                file.durable));
        }
    }

    std::vector<File> files_;
};

}  // namespace sim
