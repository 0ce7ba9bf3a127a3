// VoteQuorum: the service that tells the others of this node's votes, hears of theirs, and reports
// whether this node is quorate. The decisions are Ballot's; this is when they are taken and said.
//
//  first ring of a life        own record at once, flagged first until the next ring
//  transitional configuration  the departed are dead; quorum that is lost by it is reported at
//  once,
//                              so before any message of the new ring (properties.md Q16)
//  its synchronisation         once this node's quorum device has spoken or is lost: own record,
//                              then the device's; what the others say is kept aside
//  activation                  what was kept aside is in force; quorum can still only be lost
//  synchronisation complete    quorum can be gained; always a report with the new ring's id (Q5)
//  overtaken after its turn    others may have completed it: Ballot::assume_completed()
//  the lease has ended         likewise
//  between                     records and administrators' commands take effect as they are ordered
//
// Records and commands name no ring, yet are only true of one: they are dropped when their ring
// ends before they are sent. Only the device's name may be registered or changed in a later ring.
//
// Source: wire.md 6.3 and 7, ipc.md 10 and 12; totem.md 9 (6, 7): the own record always goes before
// the device's, and no record says quorate and waiting for all at once, since real peers abort.
// One addition to the peer's behaviour: a node whose quorate or waiting flag changed outside of a
// synchronisation says so with a record, which real peers understand.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "totem/group/service.h"
#include "votequorum/core/ballot.h"
#include "votequorum/core/device.h"
#include "votequorum/core/lease.h"
#include "votequorum/core/pending_commands.h"
#include "votequorum/core/quorum_service.h"
#include "votequorum/core/vote_reset.h"

namespace votequorum {

// Who wants to know: the votequorum door.
class VoteListener {
  public:
    VoteListener() = default;
    VoteListener(const VoteListener&) = delete;
    VoteListener& operator=(const VoteListener&) = delete;
    VoteListener(VoteListener&&) = delete;
    VoteListener& operator=(VoteListener&&) = delete;
    virtual ~VoteListener() = default;

    // A synchronisation begins: the nodes on the new ring.
    virtual void on_nodelist(const totem::RingId& ring, std::span<const totem::NodeId> nodes,
                             totem::group::Outbox& out) = 0;
    // Quorum was lost or gained, and QuorumService has said so, apart from what it says of each
    // ring.
    virtual void on_quorum_between_rings(totem::group::Outbox& out) = 0;
    // Quorum, votes or members may have changed; read them from the service.
    virtual void on_votes(totem::group::Outbox& out) = 0;
    // An administrator or a reload has set what is expected, or more votes than that are here.
    virtual void on_expected(std::uint32_t expected, totem::group::Outbox& out) = 0;
    // What became of the registration that was answered with kLater.
    virtual void on_device_registered(bool accepted, totem::group::Outbox& out) = 0;
    // This node was removed, and the device's client must end. It may never ask again by itself.
    virtual void on_device_dismissed() = 0;
};

// What became of an administrator's command. kNoRoom: nothing happened, ask again.
enum class Outcome : std::uint8_t { kSent, kRefused, kUnknownNode, kNoRoom };

// Values of the keys runtime.votequorum.* (ipc.md 12).
struct RuntimeKeys {
    totem::NodeId this_node_id = totem::kNoNode;
    totem::NodeId lowest_node_id = totem::kNoNode;  // of the members
    totem::NodeId highest_node_id = totem::kNoNode;
    std::uint32_t ev_barrier = 0;  // expected votes, as last told
    bool two_node = false;
    std::optional<bool> wait_for_all_status;  // absent: the option is off
    TieBreaker::Kind atb_type = TieBreaker::Kind::kNone;
    std::optional<std::uint32_t> ev_tracking_barrier{};  // absent: the option is off
    bool qdevice_can_operate = false;                    // one is configured
    std::optional<bool> qdevice_master_wins{};           // absent: no device ever said
    friend bool operator==(const RuntimeKeys&, const RuntimeKeys&) = default;
};

// The device votes, or does not, for the ring on which this node is.
struct DevicePoll {
    std::string name;
    totem::RingId ring;
    bool votes = false;
};

class VoteQuorum final : public totem::group::Service {
  public:
    // `quorum` must be of model kSet and outlive this.
    VoteQuorum(const Options& options, QuorumService& quorum);

    // See Ballot::track(). When it grows, the host is asked to keep it (HostRequest::kKeepVotes).
    void track(std::uint32_t most) { ballot_.track(most); }

    // At most one; must outlive the service or be reset with nullptr.
    void listen(VoteListener* listener) noexcept { listener_ = listener; }

    // ---- commands -----------------------------------------------------------------------------
    // Checked here, carried to all members, in force when they come back in the total order.
    // If the ring ends before they are sent, they have no effect (Notice::Kind::kCommandDropped).
    [[nodiscard]] Outcome set_expected(std::uint32_t expected, totem::group::Outbox& out);
    [[nodiscard]] Outcome set_votes(totem::NodeId node, std::uint32_t votes,
                                    totem::group::Outbox& out);
    [[nodiscard]] Outcome cancel_wait_for_all(totem::group::Outbox& out);
    // The configuration was read again; what differs from what is in force is told to all. Options
    // that count only at start (wait_for_all) are left as they are, and so are lowered expected
    // votes if the votes of the file are the same. VoteReset says how far they may fall.
    void reconfigure(const Options& options, totem::group::Outbox& out,
                     ReloadCause cause = ReloadCause::kAutomatic);
    // This node's votes and lowered expected votes go back to those of the file. Expected votes are
    // the ring's, so that ends an override for all members. Without an override nothing is sent.
    void give_up_override(totem::group::Outbox& out);
    // The host has seen all listed nodes on one confirmed file. If they are still here, the ring
    // stops expecting votes that none of them has.
    void expect_listed_votes(totem::group::Outbox& out);
    // See Ballot::set_former_votes().
    void set_former_votes(const std::optional<FormerVotes::Table>& table,
                          totem::group::Outbox& out) {
        ballot_.set_former_votes(table);
        decide(Report::kChanges, out);
    }

    // This node is about to stop. With allow_downscale it gives up its votes and its quorum for
    // good, and says so; without, nothing happens.
    void leave(totem::group::Outbox& out);

    // ---- the quorum device's client on this node ----------------------------------------------
    [[nodiscard]] DeviceAnswer register_device(const std::string& name, totem::group::Outbox& out);
    [[nodiscard]] DeviceAnswer unregister_device(const std::string& name,
                                                 totem::group::Outbox& out);
    [[nodiscard]] DeviceAnswer rename_device(const DeviceRename& names, totem::group::Outbox& out);
    [[nodiscard]] DeviceAnswer poll_device(const DevicePoll& poll, totem::group::Outbox& out);
    // Whether the side for which it votes is quorate however many votes it has.
    [[nodiscard]] DeviceAnswer let_device_win(const std::string& name, bool allow,
                                              totem::group::Outbox& out);
    // Absent while the host knows of no removal of this node. See Removal::dismisses_device().
    void set_removal(const std::optional<Removal>& removal, totem::group::Outbox& out);

    // ---- state --------------------------------------------------------------------------------
    [[nodiscard]] const Device& device() const noexcept { return device_; }
    [[nodiscard]] const Ballot& ballot() const noexcept { return ballot_; }
    [[nodiscard]] const totem::RingId& ring() const noexcept { return ring_; }
    // Ascending; during a configuration change those that came along.
    [[nodiscard]] std::span<const totem::NodeId> members() const noexcept { return members_; }
    [[nodiscard]] RuntimeKeys runtime_keys() const;
    // After leave(): what it has to say has not come back yet on a settled ring.
    [[nodiscard]] bool taking_leave() const noexcept { return presence_ == Presence::kLeaving; }

    // ---- service ------------------------------------------------------------------------------
    [[nodiscard]] totem::group::ServiceId id() const override {
        return totem::group::ServiceId::kVotequorum;
    }
    void on_configuration(const totem::Configuration& change, totem::group::Outbox& out) override;
    void sync_begin(const totem::RingId& ring, std::span<const totem::NodeId> transitional,
                    std::span<const totem::NodeId> members, totem::group::Outbox& out) override;
    totem::group::SyncStep sync_step(totem::group::Outbox& out) override;
    void sync_activate(totem::group::Outbox& out) override;
    void sync_abort(totem::group::Outbox& out) override;
    void on_sync_complete(totem::group::Outbox& out) override;
    void on_message(totem::NodeId sender, std::uint16_t function, const totem::FrameRef& message,
                    totem::group::Outbox& out) override;
    void on_wake(totem::group::Outbox& out) override;
    void on_grants(std::span<const totem::link::Grant> grants, totem::group::Outbox& out) override {
        lease_.set(grants);
        if (follow_lease(out)) {
            decide(Report::kChanges, out);
            if (ballot_.quorate() && !window_ends_) {
                open_window(out);
            }
        }
        if (phase_ == Phase::kSettled) {
            lease_.check(out.now());
        }
        quorum_.on_lease_changed(out);
    }
    [[nodiscard]] std::optional<std::string_view> broken_invariant() const override {
        const auto of_ballot = ballot_.broken_invariant();
        return of_ballot ? of_ballot : lease_.broken_invariant();
    }
    void on_bound(bool bound, totem::group::Outbox& out) override {
        if (bound != lease_.bound()) {
            lease_.set_bound(bound);
            decide(Report::kChanges, out);
        }
    }
    // The votes of other members are not known before the synchronisation. With two_node, a node
    // that is left out keeps quorum without any grant, so waiting would gain nothing.
    [[nodiscard]] bool may_be_quorate(std::span<const totem::NodeId> members) const override {
        return members.size() > 1 || (lease_.quorate_alone() && !ballot_.two_node());
    }
    [[nodiscard]] std::optional<totem::link::SideQuorum> quorum_of(
        std::span<const totem::NodeId> nodes) const override {
        return lease_.quorum_of(nodes);
    }
    [[nodiscard]] std::uint64_t state_hash() const override;

  private:
    // kChanging: between the transitional configuration and the regular one; also before the first.
    enum class Phase : std::uint8_t { kChanging, kSynchronising, kSettled };
    enum class Presence : std::uint8_t { kStaying, kLeaving, kLeft };

    void on_nodeinfo(totem::NodeId sender, const totem::FrameRef& message,
                     totem::group::Outbox& out);
    void on_device_record(totem::NodeId sender, std::uint32_t votes, totem::group::Outbox& out);
    void on_reconfigure(totem::NodeId sender, const totem::FrameRef& message,
                        totem::group::Outbox& out);
    void on_device_registration(totem::NodeId sender, const totem::FrameRef& message,
                                totem::group::Outbox& out);
    void on_device_rename(totem::NodeId sender, const totem::FrameRef& message,
                          totem::group::Outbox& out);
    void forget_device_name();
    void heed_device(totem::group::Outbox& out);
    void await_device(totem::group::Outbox& out);
    void lose_silent_device(totem::group::Outbox& out);
    void note_device(totem::group::Notice::Kind kind, totem::group::Outbox& out) const;
    void apply(const Reconfigure& command, totem::group::Outbox& out);
    void apply_deferred(totem::group::Outbox& out);
    // Decides anew, and says so: when quorum changed, besides to those who follow the votes, or in
    // any case. Who follows quorum alone must not hear of votes: `corosync-quorumtool -m` takes
    // whatever it hears for a new ring, and from then on shows the one before.
    enum class Report : std::uint8_t { kChanges, kVotes, kAlways };
    void decide(Report report, totem::group::Outbox& out);
    void malformed(totem::NodeId sender, Function function, std::string_view what,
                   totem::group::Outbox& out) const;

    [[nodiscard]] Nodeinfo own_record() const;
    [[nodiscard]] bool multicast_own_record(totem::group::Outbox& out);
    [[nodiscard]] bool multicast_device_record(totem::group::Outbox& out);
    [[nodiscard]] bool multicast_device_name(DeviceRegistration::Operation operation,
                                             const std::string& name, totem::group::Outbox& out);
    [[nodiscard]] bool multicast(Function function, std::span<const std::byte> body,
                                 totem::group::Outbox& out);
    [[nodiscard]] Outcome multicast_command(const Reconfigure& command,
                                            PendingCommands::Origin origin,
                                            totem::group::Outbox& out);
    void handle_dropped_commands(totem::group::Outbox& out);
    // Sends what is due; when there is no room, again a little later.
    void send_due(totem::group::Outbox& out);
    // One wake-up serves all: what could not be sent, the end of last_man_standing's window, and a
    // silent device.
    void plan_wake(totem::group::Outbox& out) const;
    void open_window(totem::group::Outbox& out);
    void close_window(totem::group::Outbox& out);
    void restore_own_votes();
    void restore_expected(const Options& before, ReloadCause cause);
    [[nodiscard]] bool send_expected(totem::group::Outbox& out);
    [[nodiscard]] bool counts_by_replaced_file() const;
    void scale_down(totem::group::Outbox& out);
    void tell_of_fewer_votes(std::string_view option, std::uint32_t before,
                             totem::group::Outbox& out) const;
    void tell_of_more_votes(totem::group::Outbox& out);
    void tell_of_adrift(totem::group::Outbox& out) const;
    // Quorum is suspended while the lease does not cover what decide() would find. True: a change.
    bool follow_lease(totem::group::Outbox& out) {
        const auto gain =
            phase_ == Phase::kSettled ? Ballot::Gain::kAllowed : Ballot::Gain::kForbidden;
        const bool lapsed = !lease_.covers(out.now(), gain);
        if (std::exchange(lease_lapsed_, lapsed) == lapsed) {
            return false;
        }
        if (lapsed) {
            tell_of_adrift(out);
            out.lease_ended(lease_.supporters(out.now()));
        }
        return true;
    }
    void tell_of_waiting(totem::group::Outbox& out) const;

    Ballot ballot_;
    Lease lease_{ballot_};
    Device device_;
    QuorumService& quorum_;
    VoteListener* listener_ = nullptr;
    Phase phase_ = Phase::kChanging;
    Presence presence_ = Presence::kStaying;
    bool lease_lapsed_ = false;
    totem::RingId ring_;
    std::vector<totem::NodeId> members_;

    // Heard in the synchronisation that is under way.
    Records records_;
    Records device_records_;  // by sender
    std::vector<Reconfigure> deferred_;
    bool barrier_sent_ = false;  // from then on others can complete it without this node

    std::uint32_t own_votes_;      // to be told; in force when the record comes back
    std::uint32_t told_expected_;  // by the configuration or an administrator, whoever was later
    Votes more_told_ = 0;          // more than configured are expected: so many, as last logged
    std::uint32_t rings_ = 0;      // regular configurations of this life: none, the first, more
    bool record_due_ = false;
    bool device_due_ = false;  // the device's record
    std::optional<std::string> unregistered_due_;
    std::uint32_t sent_flags_ = 0;  // of the last record sent
    VoteReset reset_;
    PendingCommands pending_;

    bool somebody_went_ = false;  // since last_man_standing was applied, or quorum gained
    std::optional<totem::Instant> window_ends_;
};

}  // namespace votequorum
