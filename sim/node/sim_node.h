// One simulated node: its cores, its clock, its disk, its socket buffer, and how it lives and dies.
//
// It is the host of its cores as totemd is: it hands frames and deadlines in, and performs the
// effects in the one order that totem/group/perform.h knows. What it does goes to the recorder.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "sim/model/options.h"
#include "sim/network/event_queue.h"
#include "sim/network/wire.h"
#include "sim/node/cfs_program.h"
#include "sim/node/client_process.h"
#include "sim/node/config_host.h"
#include "sim/node/frame_trace.h"
#include "sim/node/machine.h"
#include "sim/node/node_clock.h"
#include "sim/node/node_networks.h"
#include "sim/node/ring_id_file.h"
#include "sim/node/sealed_port.h"
#include "sim/node/service_trace.h"
#include "sim/node/socket_buffer.h"
#include "sim/node/stack_machine.h"
#include "sim/node/surroundings.h"
#include "sim/trace/frame_rules.h"
#include "sim/trace/recorder.h"
#include "sim/workload/pmxcfs_program.h"
#include "totem/core/effects.h"
#include "totem/core/ring_numbers.h"

namespace sim {

// The clients of a node with files: a plain one, one of the group of another configuration
// filesystem, which runs only when a fault says so, and the cfsd.
inline constexpr std::uint32_t kForeigner = 1;

class SimNode {
  public:
    SimNode(const Surroundings& world, std::uint32_t index);
    ~SimNode();
    SimNode(const SimNode&) = delete;
    SimNode& operator=(const SimNode&) = delete;
    SimNode(SimNode&&) = delete;
    SimNode& operator=(SimNode&&) = delete;

    // Life cycle. `other` is the node whose disks clones are made from.
    void boot(Instant now);
    void crash(Instant now, DiskFate fate, const SimNode& other);
    // Crashes as soon as it has performed this many more effects, in the middle of a step.
    // Forgotten by heal() and cancel_crash() when it has not happened yet.
    void crash_during(std::uint32_t effects, DiskFate fate, const SimNode& other);
    void cancel_crash() {
        effects_left_ = 0;
        ambush_.reset();
    }
    // Crashes in step number `steps` within one stay in `state`, before anything of it is done;
    // forgotten likewise.
    struct Ambush {
        totem::State state{};
        std::uint32_t steps = 0;
    };
    void lie_in_wait(const Ambush& ambush) { ambush_ = ambush; }
    void leave(Instant now);
    // A machine that is switched off does not boot until it is switched on.
    void switch_off(Instant now);
    void switch_on(Instant now);
    [[nodiscard]] bool switched_off() const noexcept { return switched_off_; }
    void pause(Instant now);
    void resume(Instant now);
    // The whole host: its clients as well.
    void pause_host(Instant now);
    void resume_host(Instant now);
    void heal(Instant now);  // ends pauses and slowness

    void set_service(Duration service) { service_ = service; }
    void set_disk_latency(Duration latency);
    void stall_disk_until(Instant end);
    void jump_clock(Instant now, Duration ahead);
    void set_clock_back(std::uint32_t ms);  // the wall clock
    void force_gather(Instant now);
    // These three do nothing unless the daemon runs.
    void command(Instant now, HostCommand command);
    // `input` is recorded when the daemon gets the request, a step after the client has connected.
    void ask_votequorum(Instant now, std::span<const std::byte> request,
                        const std::optional<QuorumInput>& input = {});
    void submit_large(Instant now, std::uint32_t bytes);
    // Tells the daemon of interfaces, links, timers and its key, unless the node is paused.
    void follow_networks(Instant now);

    // Events of the queue. Those of an earlier life are ignored.
    void arrive(Instant now, Packet packet);
    // kWake, kRun, kPersisted, kBoot, kClient, kHangUp, kConfig or kKnet.
    void on_event(const Event& event);
    // The applications send `count` messages.
    void submit(Instant now, std::uint32_t count);

    [[nodiscard]] bool alive() const noexcept { return machine_ != nullptr; }
    [[nodiscard]] bool paused() const noexcept { return pauses_ > 0; }
    [[nodiscard]] totem::State state() const { return machine_->node().state(); }
    [[nodiscard]] const std::optional<Configured>& configuration() const { return configuration_; }
    // The host's corosync.conf, which the daemon reads at its next start or reload.
    [[nodiscard]] ClusterConfig& config_file() noexcept { return host_files_.config; }
    [[nodiscard]] totem::group::KeyName& key_file() noexcept { return host_files_.key; }
    // Null unless it runs the link layer. Call follow_networks() after a change.
    [[nodiscard]] NodeNetworks* networks() const noexcept { return networks_.get(); }
    // Null outside the config profiles.
    [[nodiscard]] ConfigHost* config_host() const noexcept { return config_host_.get(); }
    [[nodiscard]] std::uint32_t life() const noexcept { return life_; }
    // How often the whole machine has gone down.
    [[nodiscard]] std::uint32_t power_cuts() const noexcept { return power_cuts_; }
    // Rings that it installed, over all lives.
    [[nodiscard]] std::uint64_t installs() const noexcept { return installs_; }
    [[nodiscard]] std::uint64_t steps() const noexcept { return steps_; }
    // Frames that it keeps.
    [[nodiscard]] std::size_t frames() const noexcept { return pool_.live(); }

    // Of a cfsd the crash leaves the store as `fate` says.
    void crash_client(Instant now, std::uint32_t index, DiskFate fate, const SimNode& other);
    void set_client_paused(Instant now, std::uint32_t index, bool paused);
    void start_client(Instant now, std::uint32_t index);
    // False of what runs only when a fault says so.
    [[nodiscard]] bool starts_itself(std::uint32_t client) const {
        return files_ == nullptr || client != kForeigner;
    }
    // An administrator's commands. Each returns false if totemd does not answer, or refuses.
    bool expect_votes(Instant now, std::uint32_t votes);
    bool set_expected_in_cmap(Instant now, std::uint32_t votes);
    bool set_own_votes(Instant now, std::uint32_t votes);
    // Null where no cfsd is.
    [[nodiscard]] CfsProgram* files() const noexcept { return files_; }
    // Null where no model of pmxcfs is.
    [[nodiscard]] PmxcfsProgram* pmxcfs() const noexcept { return pmxcfs_; }
    // One of the two must run.
    [[nodiscard]] HaAgent& ha() const { return files_ != nullptr ? files_->ha() : pmxcfs_->ha(); }
    [[nodiscard]] ClientProcess& client(std::uint32_t index) { return *clients_.at(index); }
    [[nodiscard]] std::size_t clients() const noexcept { return clients_.size(); }
    // Messages of its clients whose fate is not known yet.
    [[nodiscard]] std::uint64_t open_sends() const;
    // The machine, when it is the whole stack.
    [[nodiscard]] const StackMachine* stack() const noexcept { return stack_machine_; }

    // ---- the host of perform.h -----------------------------------------------------------------
    void persist(std::uint64_t ring_seq);
    void send(const totem::Datagram& datagram);
    void deliver(const totem::Delivery& delivery);
    void trace(const totem::Trace& trace);
    void wake_at(std::optional<totem::Instant> deadline);
    void flush() { publish_unrouted(SIZE_MAX); }
    void deliver_client(const totem::group::ClientMessage& message);
    void publish();
    void path_changed(const totem::link::PathChange& change);
    void notice(const totem::group::Notice& notice);
    void request_host(const totem::group::HostRequest& request);

  private:
    struct Connection {
        totem::group::ConnectionId id{};
        std::uint32_t client = 0;
        totem::client::Door door{};
    };

    [[nodiscard]] Where where() const { return {now_, index_, life_}; }
    void step(Instant now, const totem::group::StackInput& input);
    void on_wake(Instant now, std::uint32_t life);
    void on_run(Instant now, std::uint32_t life);
    void on_persisted(Instant now, std::uint32_t life, std::uint64_t ring_seq);
    void on_client(Instant now, std::uint32_t client);
    void on_hang_up(Instant now, std::uint32_t life, std::uint32_t client);
    void on_helper(Event event);
    void run_one(Instant now);
    void schedule_run(Instant at);
    void receive(Instant now, const Packet& packet);
    // Steps the machine with `input`, which brings the ring the frame `bytes`, and judges the
    // effect.
    void step_judged(const Packet& packet, const totem::FrameRef& frame, totem::Received input);
    void arm();
    void stop(Instant now);
    void fall(Instant now, DiskFate fate, const SimNode& other);
    [[nodiscard]] bool deadline_passed(Instant now) const;
    void trace_early(const totem::Trace& trace);
    void note_pause(Instant local);
    void strike_from_ambush();
    // False once the node has crashed inside the present step.
    [[nodiscard]] bool effect_happens();
    // What the frame in the packet may do to the node as it is now.
    [[nodiscard]] FrameRule rule_now(const Packet& packet, totem::Bytes frame) const;
    [[nodiscard]] bool ordinary(const FrameRule& rule, totem::Bytes frame) const;
    // False when the node did not survive it.
    bool settle_pause(Instant now);
    void publish_progress(const totem::Snapshot& now);
    // The ring's datagrams whose copies begin at or before this place among those for the wire.
    void publish_unrouted(std::size_t place);
    void deliver_message(const totem::DeliveredMessage& message);
    void deliver_configuration(const totem::Configuration& change);
    void make_machine();
    void check_invariants();
    // The frame of an arrived packet as the ring may see it; empty when the seal rejects it.
    [[nodiscard]] totem::FrameRef open(Instant now, const Packet& packet);
    void put_on_wire(totem::FrameType kind, const totem::Datagram& datagram);
    // clients (sim_node_clients.cc)
    [[nodiscard]] DaemonState daemon_state() const;
    [[nodiscard]] const Connection* find_connection(std::uint32_t client,
                                                    totem::client::Door door) const;
    void serve(Instant now, std::uint32_t client);
    [[nodiscard]] bool serve_one(Instant now, std::uint32_t client,
                                 const ClientProcess::Item& item);
    void close_connection(Instant now, std::uint32_t client, totem::client::Door door);
    void disconnect_slow_clients();
    void resume_clients();
    void disconnect_clients(Instant now);
    void start_clients(Instant now);
    void heal_files(Instant now);
    void make_clients();

    Surroundings world_;
    std::uint32_t index_;
    NodeClock clock_;
    RingIdFile ring_ids_;
    HostFiles host_files_;
    std::unique_ptr<ConfigHost> config_host_;
    bool switched_off_ = false;
    totem::FramePool pool_;  // before everything that refers to its frames
    totem::group::StackEffects effects_;
    SocketBuffer inbox_;
    FrameTrace frame_trace_;
    ServiceTrace services_;
    std::unique_ptr<SealedPort> port_;        // when the ring is sealed
    std::unique_ptr<NodeNetworks> networks_;  // when the node runs the link layer
    std::size_t datagrams_sent_ = 0;          // in the present step
    std::size_t unrouted_published_ = 0;      // likewise
    std::unique_ptr<Machine> machine_;
    RingMachine* ring_machine_ = nullptr;      // machine_, when it is the ring alone
    StackMachine* stack_machine_ = nullptr;    // machine_, when it is everything
    std::optional<totem::Snapshot> snapshot_;  // after the last step

    std::vector<std::unique_ptr<ClientProcess>> clients_;
    CfsProgram* files_ = nullptr;      // what runs in client kCfsd
    PmxcfsProgram* pmxcfs_ = nullptr;  // or this
    totem::group::ConnectionId operator_{};
    std::vector<Connection> connections_;
    std::uint32_t last_connection_ = 0;
    bool clients_wait_ = false;  // a request was not taken

    std::uint32_t life_ = 0;
    std::uint32_t power_cuts_ = 0;
    std::optional<std::uint32_t> started_in_boot_;  // `power_cuts_` at totemd's last start
    std::uint64_t steps_ = 0;
    std::uint64_t messages_ = 0;
    std::uint64_t installs_ = 0;
    std::uint64_t moves_ = 0;  // changes of its state
    Instant now_{};
    std::optional<Configured> configuration_;
    std::size_t backlog_most_ = 0;  // in this life

    std::optional<Instant> deadline_;  // in the node's time
    Instant last_step_{};              // likewise
    std::optional<Instant> armed_;     // the earliest kWake in the queue, in the world's time
    bool run_scheduled_ = false;
    Instant busy_until_{};
    Duration token_{};                   // the ring's timeout, which a reload may have changed
    std::optional<Instant> late_until_;  // it has not yet got over a pause; in its own time
    Pause pause_ = Pause::kNone;         // its last one
    Instant stale_until_{};              // till then joins of that time are to come; likewise
    Duration service_{};
    std::uint32_t pauses_ = 0;  // those of its host among them
    std::uint32_t host_pauses_ = 0;

    std::optional<Ambush> ambush_;
    std::uint32_t steps_in_state_ = 0;
    std::uint32_t effects_left_ = 0;  // before the planned crash; 0: none planned
    bool stepped_since_pause_ = true;
    bool dying_ = false;
    DiskFate dying_fate_ = DiskFate::kKept;
    const SimNode* dying_beside_ = nullptr;  // whose disks clones are made from then
};

using SimNodes = std::vector<std::unique_ptr<SimNode>>;

}  // namespace sim
