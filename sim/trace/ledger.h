// Ground truth about messages: who originated what, and which nodes have had it in their hands.
//
// No node knows this; only the world does. Checkers ask it.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <tuple>
#include <vector>

#include "sim/trace/record.h"

namespace sim {

class Ledger {
  public:
    struct Entry {
        bool known = false;     // somebody originated it
        bool recovery = false;  // carries a message of an older ring
        bool bytes_known = false;
        Guarantee guarantee{};
        std::uint32_t node = 0;
        std::uint32_t life = 0;
        std::uint32_t size = 0;
        std::uint64_t hash = 0;
        NodeMask holders = 0;
    };
    // An entry in a third of the room: all that it has in common with others is its kind.
    struct OldEntry {
        std::uint64_t hash = 0;
        std::uint32_t size = 0;
        std::uint32_t kind = 0;
    };
    struct Ring {
        NodeMask members = 0;    // 0 until somebody installed it
        NodeMask installed = 0;  // who did
        Seq base;                // the number before the first
        std::deque<OldEntry> old;
        std::deque<Entry> recent;  // those that follow

        [[nodiscard]] std::size_t size() const noexcept { return old.size() + recent.size(); }
    };

    explicit Ledger(Seq first) : first_(first) {}

    void on(const Originated& event);
    void on(const Held& event);
    void on(const Configured& event);

    // nullptr when nothing is known of it.
    [[nodiscard]] const Ring* find(const RingId& ring) const;
    [[nodiscard]] std::optional<Entry> find(const RingId& id, Seq seq) const;
    // `index` counts from 0, and is below the ring's size.
    [[nodiscard]] Entry at(const Ring& ring, std::size_t index) const;

  private:
    Ring& ring(const RingId& id);
    template <typename Change>
    void change_entry(const RingId& id, Seq seq, const Change& change);
    [[nodiscard]] OldEntry pack(const Entry& entry);

    Seq first_;
    std::map<RingId, Ring> rings_;
    std::vector<Entry> kinds_;
    std::map<std::tuple<NodeMask, std::uint32_t, std::uint32_t, Guarantee, bool, bool, bool>,
             std::uint32_t>
        kind_numbers_;
    // The ring asked for last; nearly always the next one too.
    RingId cached_id_;
    Ring* cached_ = nullptr;
};

}  // namespace sim
