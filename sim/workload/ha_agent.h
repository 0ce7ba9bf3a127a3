// HaAgent: the two services of Proxmox VE's HA on one node. Each rests until it is told to begin.
#pragma once

#include <array>
#include <cstdint>
#include <optional>

#include "sim/workload/ha_service.h"

namespace sim {

struct HaAgent {
    explicit HaAgent(std::uint32_t node)
        : agent(HaService::agent(node)), manager(HaService::manager(node)) {}

    [[nodiscard]] std::array<HaService*, 2> services() { return {&agent, &manager}; }
    [[nodiscard]] std::optional<Instant> due() const {
        return totem::earlier(agent.due(), manager.due());
    }
    void on_restart(Instant now) {
        agent.on_restart(now);
        manager.on_restart(now);
    }
    void see(bool writable, bool accepting) {
        agent.see(writable, accepting);
        manager.see(writable, accepting);
    }
    void answered(Instant now, std::uint64_t ticket, bool written, bool not_found = false) {
        agent.answered(now, ticket, written, not_found);
        manager.answered(now, ticket, written, not_found);
    }

    HaService agent;
    HaService manager;
};

}  // namespace sim
