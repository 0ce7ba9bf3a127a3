// The simulated world: one cluster, one seed, one thread, virtual time.
//
// It runs everything that can happen in the order (time, id), switches the schedule's faults on and
// off, and judges: safety always, liveness after each heal. Phases (properties.md section 11):
// chaos; then only the core is connected and whole; then everybody.
#pragma once

#include <array>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "sim/cluster/fault_injector.h"
#include "sim/cluster/record_traps.h"
#include "sim/model/options.h"
#include "sim/model/schedule.h"
#include "sim/network/event_queue.h"
#include "sim/network/wire.h"
#include "sim/node/sim_node.h"
#include "sim/trace/recorder.h"
#include "sim/world/settling.h"

namespace sim {

// What a run was and how it ended.
struct Outcome {
    std::uint64_t trace_hash = 0;
    std::uint64_t rings_installed = 0;
    std::uint64_t ring_changes = 0;
    std::uint64_t deliveries = 0;
    std::uint64_t events = 0;
    std::uint64_t datagrams = 0;
    std::uint64_t path_failures = 0;  // that nodes reported
    // While the graph of who hears whom was not transitive: its time, and the rings installed then,
    // counted once at each node. Only nodes that relay can hold a ring there.
    Duration torn{};
    std::uint64_t torn_rings = 0;
    // Most rings that one node installed after one heal.
    std::uint64_t rings_after_heal = 0;
    // How many connected sets had formed their ring after so many tenths of the time that a heal
    // may take; the last: or more.
    std::array<std::uint64_t, 11> formed{};
    Coverage coverage;
    Tally tally;
    std::optional<Violation> miss;  // the first prediction that did not hold
    FilesDone files;
    std::optional<Violation> violation;
    std::vector<std::string> evidence;  // the last events before a violation
};

class Strikes;

class World {
  public:
    World(const Options& options, const Schedule& schedule);
    ~World();
    World(const World&) = delete;
    World& operator=(const World&) = delete;
    World(World&&) = delete;
    World& operator=(World&&) = delete;

    // Runs to the end, or to the first violation. Now and then it tells `progress` the share of the
    // planned time that has passed.
    [[nodiscard]] Outcome run(const std::function<void(double)>& progress = {});

    [[nodiscard]] Recorder& recorder() noexcept { return recorder_; }
    [[nodiscard]] Instant now() const noexcept { return now_; }

  private:
    enum class Phase : std::uint8_t { kHeal, kWhole, kEnd, kCut, kProbe, kQuiet };

    // Queues the beginning and the end of a fault of the schedule.
    void plan_fault(std::uint32_t index);
    void add_faults(const Schedule& faults);
    void begin_fault(const Fault& fault);
    void spring_traps(std::uint32_t node);
    void dispatch(const Event& event);
    void arrive(std::uint32_t node, Packet packet);
    void plan_next_phase();
    // Enters the next phase, or moves it and all later ones by the time that nodes stayed away.
    // They move forward if the cluster has settled.
    void on_phase();
    [[nodiscard]] bool ends_phases_early() const;
    [[nodiscard]] bool has_settled();
    // From then on there is no load, so that everything sent has arrived at the end.
    [[nodiscard]] Duration quiet_at() const;
    void enter(Phase phase);
    void begin_lasting_cuts();
    void note_heal(NodeMask core, Instant at);
    void heal(NodeMask core);
    void next_submit(std::uint32_t node);
    void submit(std::uint32_t node);
    // Every connected set of nodes is one operational ring (L1).
    void check_formed(bool quiet);
    [[nodiscard]] bool messages_move();
    void check_churn();
    void check_speed(std::uint32_t node, NodeMask members);
    void check_services(std::uint32_t node, bool quiet);
    void check_member(std::uint32_t node, NodeMask expected);
    // ---- with files (world_files.cc)
    [[nodiscard]] const SimNode& stranger();
    [[nodiscard]] bool disks_go_back() const;
    void let_disks_go_back(bool go_back);
    void cut_power_of_all();
    void probe_files();
    void check_files(std::uint32_t node, NodeMask members, bool quiet);
    [[nodiscard]] bool should_write(std::uint32_t node, NodeMask members) const;
    [[nodiscard]] FilesDone told_of_files() const;
    [[nodiscard]] static Instant after(Duration since_start) { return Instant{since_start}; }

    Options options_;
    Schedule schedule_;
    EventQueue queue_;
    Recorder recorder_;
    Wire wire_;
    SimNodes nodes_;
    FaultInjector faults_;
    RecordTraps traps_;
    Strikes* strikes_;
    Settling settling_;
    Instant now_{};
    NodeMask core_;
    NodeMask dead_ = 0;                              // for good
    std::deque<std::pair<Duration, Phase>> phases_;  // still to come, as planned
    Duration postponed_{};                           // all of them; negative if earlier
    std::uint64_t power_cuts_ = 0;
    std::uint64_t ended_by_cuts_ = 0;  // cfsds
    std::uint64_t rings_after_heal_ = 0;
    std::array<std::uint64_t, 11> formed_{};
    Instant repaired_at_{};  // the last heal; `healed_at_` may be put off from there
    Instant healed_at_{};
    std::vector<Where> stragglers_;          // arrivals of frames from before the last heal
    std::vector<std::uint64_t> installs_;    // of each node, before the last heal
    std::vector<std::uint64_t> open_sends_;  // of each node, when the end was last looked at
    bool healed_ = false;
    bool ended_ = false;
    std::vector<std::uint32_t> submits_;
    std::unique_ptr<World> former_;  // where a stranger comes from
};

}  // namespace sim
