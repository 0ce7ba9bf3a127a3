// R4, R5 and R9: what a node says about the messages that it holds, or that all members hold, is
// true. No core can check that, since only the ledger knows what has reached each node.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <utility>

#include "sim/trace/checker.h"
#include "sim/trace/ledger.h"

namespace sim {

class HeldMessages : public Checker {
  public:
    HeldMessages(Findings& findings, const Ledger& ledger)
        : Checker("held-messages", findings), ledger_(&ledger) {}

    using Checker::on;
    void on(const SafeLine& event) override {
        const Ledger::Ring* const ring = ledger_->find(event.ring);
        if (ring == nullptr) {
            return;
        }
        if (const Seq held = held_by(ring->members, event.ring, *ring); held < event.upto) {
            violate(event.where, "R5",
                    "takes message " + text(held + 1) + " of ring " + text(event.ring) +
                        " for safe, which a member never had");
        }
    }
    void on(const TokenSent& event) override {
        const totem::OrfToken& token = *event.token;
        std::optional<Seq>& newest = newest_token_[token.ring];
        if (newest && Seq{token.token_seq} <= *newest) {
            return;  // a copy may claim less
        }
        const bool first = !std::exchange(newest, Seq{token.token_seq});
        const Ledger::Ring* const ring = ledger_->find(token.ring);
        if (ring == nullptr) {
            return;
        }
        const Seq held = held_by(mask_of(event.where.node), token.ring, *ring);
        const bool holds_down = !first && token.aru_addr == id_of(event.where.node);
        if (held < token.aru || (holds_down && token.aru < held)) {
            violate(
                event.where, held < token.aru ? "R4" : "R9",
                "sends the aru " + text(token.aru) + ", but has all messages up to " + text(held));
        }
    }

  private:
    // Each of `nodes` has had all messages up to this one.
    Seq held_by(NodeMask nodes, const RingId& id, const Ledger::Ring& ring) {
        std::uint32_t& count = held_[{id, nodes}];
        while (count < ring.size() && (nodes & ~ledger_->at(ring, count).holders) == 0) {
            ++count;
        }
        return ring.base + count;
    }

    const Ledger* ledger_;
    std::map<std::pair<RingId, NodeMask>, std::uint32_t> held_;
    std::map<RingId, std::optional<Seq>> newest_token_;
};

}  // namespace sim
