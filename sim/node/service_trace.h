// ServiceTrace: turns what a node's services report into events for the checkers.
#pragma once

#include <cstdint>
#include <optional>

#include "sim/node/stack_machine.h"
#include "sim/trace/recorder.h"

namespace sim {

class ServiceTrace {
  public:
    ServiceTrace(Recorder& recorder, std::uint32_t nodes) : recorder_(&recorder), nodes_(nodes) {}

    // The daemon is gone.
    void reset() { view_.reset(); }

    void begin_step(bool synchronising);
    // `members` are those of the node's ring.
    void on_notice(const Where& where, const totem::group::Notice& notice, NodeMask members);
    void end_step(const Where& where);
    // Publishes a QuorumView if it differs from the last one.
    void publish_quorum(const Where& where, const StackMachine& daemon,
                        const std::optional<Configured>& ring);

  private:
    void watch_gain(const Where& where, totem::group::Notice::Kind kind);

    Recorder* recorder_;
    std::uint32_t nodes_;
    std::optional<QuorumView> view_;
    bool synchronising_ = false;  // as the notices of the present step have it so far
    bool gained_early_ = false;   // quorum was gained since that synchronisation began
};

}  // namespace sim
