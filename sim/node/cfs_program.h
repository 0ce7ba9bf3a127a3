// A program that is all of cfsd that decides, with its disk and with callers that use its files.
//
// It hosts cfs::Member as cfsd does: performs its effects in order, has one commit at a time on the
// disk, hands in what the ring daemon's node says about votes, and tells the recorder what becomes
// of the state, the disk and every wish.
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "cfs/core/deferred/may_defer.h"
#include "cfs/core/replica/member.h"
#include "sim/model/options.h"
#include "sim/node/node_clock.h"
#include "sim/node/store_host.h"
#include "sim/node/tree_config.h"
#include "sim/trace/file_record.h"
#include "sim/trace/recorder.h"
#include "sim/workload/churner.h"
#include "sim/workload/file_callers.h"
#include "sim/workload/ha_agent.h"
#include "sim/workload/program.h"
#include "sim/workload/proxmox_writer.h"
#include "sim/workload/saver.h"
#include "sim/workload/side_chooser.h"
#include "sim/workload/steady_writer.h"

namespace sim {

class CfsProgram final : public Program {
  public:
    CfsProgram(const Options& options, Recorder& recorder, std::uint32_t node);

    void start(const GroupWhere& at) override;
    void crash(const GroupWhere& at) override;
    void wake_up(const GroupWhere& at) override { recorder_->publish(FilesWoke{at.where}); }
    void step(const GroupWhere& at, const totem::client::Input& input, Doors& doors) override;
    [[nodiscard]] std::optional<Instant> deadline() const override;
    [[nodiscard]] std::optional<Instant> settle(Instant now) override;
    void look(const DaemonState& daemon) override;
    [[nodiscard]] std::optional<totem::client::Send> compose(const GroupWhere& /*at*/) override {
        return std::nullopt;
    }
    [[nodiscard]] const totem::client::GroupClient* client() const override {
        return member_ ? &member_->client() : nullptr;
    }

    // ---- what happens to it ---------------------------------------------------------------------
    // How the next crash leaves the disk; `other` is the disk that is copied.
    void prepare_crash(DiskFate fate, const StoreDisk& other) {
        fate_ = fate;
        clone_of_ = &other;
    }
    [[nodiscard]] StoreDisk& disk() noexcept { return store_.disk(); }
    // The machine goes down while cfsd does not run.
    void lose_backlog(Instant now);
    void set_run_full(bool full) { store_.set_run_full(full); }
    void set_disk_latency(Duration latency) { disk_latency_ = latency; }
    // Its host's clock does.
    void jump_clock(Instant now, Duration ahead) { clock_.jump(now, ahead); }
    void fail_disk() { disk().fail_once(next_draw()); }
    [[nodiscard]] FileCallers& callers() noexcept { return callers_; }
    [[nodiscard]] SteadyWriter& writer() noexcept { return writer_; }
    [[nodiscard]] HaAgent& ha() noexcept { return ha_; }
    [[nodiscard]] SideChooser& chooser() noexcept { return chooser_; }
    [[nodiscard]] Churner& churner() noexcept { return churner_; }
    // In the config profiles; `host` must outlive it.
    void keep_config(ConfigHost& host) {
        config_ = std::make_unique<TreeConfig>(node_, host, disk());
    }
    [[nodiscard]] TreeConfig* config() const noexcept { return config_.get(); }

    // Null while it does not run.
    [[nodiscard]] const cfs::Replica* replica() const {
        return member_ ? &member_->replica() : nullptr;
    }
    [[nodiscard]] const FilePlace& place() const noexcept { return seen_; }

  private:
    void load(const GroupWhere& at);
    void run(const GroupWhere& at, Doors& doors);
    void perform(const GroupWhere& at, Doors& doors);
    void watch_state(const Where& where);
    void watch_adoption(const Where& where, const cfs::Batch& batch);
    void answer(const Where& where, const cfs::Answer& answer);
    void check_forgotten();
    void show(const cfs::ReplicaEffects& effects);
    void look_around(const Where& where, std::uint32_t caller);
    void let_callers_act(const Where& where);
    void watch_override(const Where& where);
    void watch_modes(const Where& where);
    [[nodiscard]] bool defers_files(Instant now) const {
        return cfs::may_defer(member_->replica().status(), options_->files.follows_quorum,
                              clock_.local(now) < writable_until_);
    }
    [[nodiscard]] std::uint64_t next_draw();
    [[nodiscard]] StoreDisk::Takes commit_takes();
    void crash_store(const Where& where, DiskFate fate);

    const Options* options_;
    Recorder* recorder_;
    std::uint32_t node_;
    NodeClock clock_;
    StoreHost store_{*options_, *recorder_, node_, [this] { return commit_takes(); }};
    Duration disk_latency_;
    FileCallers callers_;
    SteadyWriter writer_;
    Churner churner_;
    ProxmoxWriter proxmox_;
    Saver saver_{node_};
    HaAgent ha_;
    SideChooser chooser_;
    std::unique_ptr<TreeConfig> config_;
    std::unique_ptr<cfs::Member> member_;
    cfs::MemberEffects effects_;
    std::deque<cfs::ReplicaInput> inputs_;  // to be handed in next
    std::vector<WishRef> wishes_;           // what the views in `inputs_` point into
    std::optional<Instant> wake_at_;        // the member's deadline, in the node's time
    FilePlace seen_;                        // of the state, as told to the recorder
    std::shared_ptr<const cfs::TreeView> readers_tree_;
    FilePlace shown_;       // the last one at which the state had that tree
    NodeMask members_ = 0;  // of the group, as the last step left them
    Where where_;           // of the present life
    // The configuration version, the votes in force and two_node, as the replica was given last.
    std::tuple<std::uint64_t, std::uint32_t, bool> votes_read_;
    FileVotes votes_;         // the same, as told to the recorder
    bool automatic_ = false;  // the recorder has been told of an automatic override since
    bool writable_ = false;   // as the mount shows it while the lease lasts
    bool accepting_ = false;  // a write is not refused at once
    Instant writable_until_{};
    std::size_t vote_changes_ = 0;  // since the last commit began
    DiskFate fate_ = DiskFate::kKept;
    const StoreDisk* clone_of_ = nullptr;
    std::uint64_t draws_ = 0;
};

}  // namespace sim
