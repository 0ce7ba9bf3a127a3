// ConfigHost: a node's own corosync.conf on its own disk, and the part of totemd that hosts the
// Reconciler of reconfig/rejoin. It exists in the config profiles only.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "reconfig/rejoin/executor.h"
#include "sim/model/quorum_kinds.h"
#include "sim/node/node_clock.h"
#include "sim/node/stack_machine.h"
#include "sim/node/surroundings.h"

namespace sim {

class ConfigHost final : private reconfig::rejoin::Executor::Host {
  public:
    using Record = reconfig::rejoin::Executor::Record;
    struct Image {
        std::string file;
        std::string committed;
        std::map<Record, std::string> records;
    };

    // `clock` and `files` must outlive it.
    ConfigHost(const Surroundings& world, std::uint32_t node, const NodeClock& clock,
               HostFiles& files);

    // ---- the disk
    [[nodiscard]] const std::string& on_disk() const noexcept { return on_disk_; }
    // False if the disk is full, or if totemd could not start with the file.
    [[nodiscard]] bool store(const std::string& text);
    // The same by `pvecm qdevice remove`, and by cfsd. For `committed`, see rejoin::Setup.
    [[nodiscard]] bool store_committed(const std::string& text);
    [[nodiscard]] bool store_from_tree(Instant now, const std::string& text, bool committed);
    // What a power cut leaves.
    [[nodiscard]] const std::string& synced() const noexcept { return synced_; }
    // Of that file, or of a later one that an image has replaced.
    [[nodiscard]] std::uint32_t synced_version() const noexcept {
        return std::max(synced_version_, lost_version_);
    }
    // Files that are stored meanwhile are synced when this ends.
    void delay_syncs(Instant now, bool delay);
    void cut_power() { on_disk_ = synced_; }
    [[nodiscard]] Image image() const { return {synced_, committed_, records_}; }
    // The machine must be off.
    void restore(const Image& image, fault::Restore::Part part);
    // An image has replaced a later file, at any time; and the host still has the image's.
    [[nodiscard]] bool was_restored() const noexcept { return lost_version_ != 0; }
    [[nodiscard]] bool has_restored_file() const noexcept { return restored_ == on_disk_; }
    void set_full(bool full) noexcept { full_ = full; }
    // `pvecm leave`.
    void forget_record() { records_.clear(); }
    // `rm totemd_origin`.
    void forget_origin() { records_.erase(Record::kOrigin); }

    // ---- the daemon
    // Reads the file into HostFiles::config: before each start and each reload.
    void load();
    // `machine` lives until stop(). `booted`: it is the first start since the machine has booted.
    void start(const Where& where, const StackMachine& machine, bool booted);
    void stop();
    void reconfigure(Instant now);
    void follow_ring(Instant now) { step(now, {}); }
    // Sees each packet of another node first. True: the ring does not get it.
    [[nodiscard]] bool intercept(Instant now, const Packet& packet);
    [[nodiscard]] bool withholds(totem::NodeId to) const { return core_->withholds(to); }
    // The command is due a moment later. It is lost if the daemon is not running.
    void request(Instant now, HostCommand command);
    // An event of kind kConfig in this life. Returns what the daemon is to do now.
    [[nodiscard]] std::optional<HostCommand> on_event(const Event& event);

    // Null while the daemon is not running.
    [[nodiscard]] const reconfig::rejoin::Reconciler* core() const noexcept { return core_.get(); }

  private:
    enum class Due : std::uint8_t { kStep, kInstall, kCommand, kSynced };

    void sync();
    [[nodiscard]] reconfig::rejoin::Setup setup(const ClusterConfig& config) const;
    // Returns `command`, unless it is a reload that is put off.
    [[nodiscard]] std::optional<HostCommand> in_turn(Instant now, HostCommand command);
    void plan(Instant at, Due what, std::uint32_t value = 0);
    void step(Instant now, reconfig::rejoin::Effects effects);
    [[nodiscard]] std::optional<HostCommand> finish_install(Instant now);

    void send(const reconfig::rejoin::Outgoing& outgoing) override;
    // The simulated administrator reads Reconciler::problem() instead of a log.
    void report(const reconfig::rejoin::Notice& /*notice*/) override {}
    void write(Record record, std::string text) override;
    void reset_expected() override;
    void set_former_votes(const std::optional<votequorum::FormerVotes::Table>& votes) override;
    void install(reconfig::rejoin::Fetched file) override;

    Surroundings world_;
    std::uint32_t node_;
    const NodeClock* clock_;
    HostFiles* files_;
    totem::FramePool pool_;

    std::string on_disk_;
    std::map<Record, std::string> records_;
    std::string committed_;
    std::string synced_;
    std::string restored_;
    std::uint32_t synced_version_ = 1;
    std::uint32_t lost_version_ = 0;
    bool delays_syncs_ = false;
    bool record_lost_ = false;
    bool full_ = false;

    std::uint32_t life_ = 0;
    const StackMachine* machine_ = nullptr;
    std::unique_ptr<reconfig::rejoin::Reconciler> core_;
    std::unique_ptr<reconfig::rejoin::Executor> executor_;
    Instant now_{};  // of the present step
    std::string running_;
    std::string on_disk_at_load_;
    std::string on_disk_at_fetch_;  // the same when `fetched_` was handed over, as in totemd
    std::optional<std::string> in_memory_;  // stands in for `on_disk_` until that changes
    std::map<Record, std::string> unwritten_;
    reconfig::rejoin::Fetched fetched_;  // the last one to be installed
    std::optional<Instant> step_at_;
    std::optional<Instant> reload_waits_since_;
    std::uint64_t draws_ = 0;
};

}  // namespace sim
