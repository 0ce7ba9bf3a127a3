// C5 and C7: no stage of a key change parts two members of a ring, and the change ends.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "sim/trace/checker.h"
#include "totem/core/text.h"

namespace sim {

class KeyChanges : public Checker {
  public:
    KeyChanges(Findings& findings, std::uint32_t nodes)
        : Checker("key-changes", findings), keys_(nodes), rings_(nodes) {}

    using Checker::on;
    void on(const Failed& event) override { rings_[event.where.node].reset(); }
    void on(const Configured& event) override {
        rings_[event.where.node] = event.regular ? std::optional(event.ring) : std::nullopt;
    }
    void on(const KeysUsed& event) override {
        const std::uint32_t node = event.where.node;
        const KeysUsed before = std::exchange(keys_[node], event);
        newest_ = std::max({newest_, event.sends, event.also});
        for (std::uint32_t other = 0; rings_[node] && other < keys_.size(); ++other) {
            if (rings_[other] == rings_[node] && can_talk(before, keys_[other]) && applies("C5") &&
                !can_talk(event, keys_[other])) {
                violate(event.where, "C5",
                        totem::text("its new keys part it from node {}", other + 1));
            }
        }
    }
    void on(const Settled& event) override {
        for (std::uint32_t node = 0; event.quiet && node < keys_.size(); ++node) {
            const KeysUsed& keys = keys_[node];
            if ((event.members & mask_of(node)) != 0 && std::min(keys.sends, keys.also) < newest_) {
                violate(event.where, "C7",
                        totem::text("node {} still accepts an old key", node + 1));
            }
        }
    }

  private:
    static bool can_talk(const KeysUsed& one, const KeysUsed& other) {
        return one.sends == other.sends || (one.sends == other.also && other.sends == one.also);
    }

    std::vector<KeysUsed> keys_;
    std::vector<std::optional<RingId>> rings_;
    std::uint32_t newest_ = 0;
};

}  // namespace sim
