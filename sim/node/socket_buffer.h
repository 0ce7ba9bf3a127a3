// SocketBuffer: the datagrams that have reached a node and that its daemon has not read yet.
#pragma once

#include <algorithm>
#include <cstddef>
#include <deque>
#include <utility>

#include "sim/network/wire.h"

namespace sim {

class SocketBuffer {
  public:
    explicit SocketBuffer(std::size_t capacity) : capacity_(capacity) {}

    // False: the buffer is full, and the packet is dropped.
    bool push(Packet packet) {
        if (bytes_ + cost(packet) > capacity_) {
            return false;
        }
        bytes_ += cost(packet);
        packets_.push_back(std::move(packet));
        return true;
    }
    // The oldest packet. With `data_first`, a token waits for all other packets.
    [[nodiscard]] Packet pop(bool data_first) {
        auto next = packets_.begin();
        if (data_first && next->token) {
            const auto other = std::ranges::find(packets_, false, &Packet::token);
            next = other == packets_.end() ? next : other;
        }
        Packet packet = std::move(*next);
        packets_.erase(next);
        bytes_ -= cost(packet);
        return packet;
    }
    void clear() {
        packets_.clear();
        bytes_ = 0;
    }
    [[nodiscard]] bool empty() const noexcept { return packets_.empty(); }

  private:
    // The kernel charges each packet for its bookkeeping too.
    static std::size_t cost(const Packet& packet) { return packet.frame.size() + 768; }

    std::size_t capacity_;
    std::size_t bytes_ = 0;
    std::deque<Packet> packets_;
};

}  // namespace sim
