// Everything that stands on the ring in this daemon: the services, the doors to them, and the map
// of keys through which administrators see and steer them.
//
// This is the list of what totemd is made of; the driver runs it, the daemon starts and ends it.
//
// Source: ipc.md 1 and 12; config.md 6 and 13.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "reconfig/rejoin/ring_state.h"
#include "totem/api/cfg_door.h"
#include "totem/api/cmap_door.h"
#include "totem/api/cpg_door.h"
#include "totem/group/cfg_service.h"
#include "totem/group/cmap_service.h"
#include "totem/group/cmap_store.h"
#include "totem/group/cpg_service.h"
#include "totem/group/facts.h"
#include "totem/group/stack.h"
#include "totem/ipc/access.h"
#include "totemd/configuration.h"
#include "votequorum/api/pmxcfs_denial.h"
#include "votequorum/api/pmxcfs_pause.h"
#include "votequorum/api/quorum_door.h"
#include "votequorum/api/votequorum_door.h"
#include "votequorum/core/quorum_service.h"
#include "votequorum/core/service.h"

namespace totem::daemon {

[[nodiscard]] group::ClusterFacts cluster_facts(const Configuration& configuration);
[[nodiscard]] votequorum::Options vote_options(const Configuration& configuration);

class Services {
  public:
    explicit Services(const Configuration& configuration);
    ~Services();
    Services(const Services&) = delete;
    Services& operator=(const Services&) = delete;
    Services(Services&&) = delete;
    Services& operator=(Services&&) = delete;

    // Before the stack's first step; all of this must outlive it.
    void add_to(group::Stack& stack);
    void set_networks(const ipc::NetworkSource& source) noexcept { cfg_door_.set_networks(source); }
    [[nodiscard]] std::vector<group::ServiceId> doors() const;
    [[nodiscard]] bool votes() const noexcept { return voting_ != nullptr; }
    // Null without a quorum provider.
    [[nodiscard]] const votequorum::Ballot* ballot() const noexcept {
        return voting_ ? &voting_->service.ballot() : nullptr;
    }
    // Of the ring that stands.
    [[nodiscard]] std::span<const NodeId> members() const noexcept { return cpg_.ring_members(); }

    [[nodiscard]] reconfig::rejoin::RingServices ring_services() const {
        return {cmap_.members(), map_, ballot()};
    }

    [[nodiscard]] group::CmapStore& map() noexcept { return map_; }
    [[nodiscard]] ipc::CmapDoor& cmap_door() noexcept { return cmap_door_; }
    [[nodiscard]] const ipc::CpgDoor& cpg_door() const noexcept { return cpg_door_; }

    // Brings the keys that show the state of services up to date.
    void refresh_keys();
    void show_features(std::uint64_t common);
    // Who may connect, when that has changed since the last call.
    [[nodiscard]] std::optional<ipc::AccessRules> changed_access();
    // Something waits for a HostReply step: events of changed keys, or a command to a service.
    [[nodiscard]] bool owes_step() const;

    // A client came or went, or some time passed: whoever follows what is counted is to be told.
    void counters_changed();

    // A client wrote a key of runtime.blackbox since the last call: it wants to see the state.
    [[nodiscard]] bool state_asked_for();

    // A configuration that was read again: keys, names, addresses and votes. `error` is the outcome
    // for clients (cs_error_t); without a configuration only that is noted. `requested`: by a
    // member, and not after a fetch.
    void reload(const Configuration* fresh, std::uint32_t error, bool requested);

    // Only the quorum options of a reload. Takes a HostReply step.
    void change_votes(const Configuration& configuration,
                      votequorum::ReloadCause cause = votequorum::ReloadCause::kCommand) {
        reload_cause_ = cause;
        new_options_ = votes() ? std::optional(vote_options(configuration)) : std::nullopt;
    }

    // The name of the key that a sealed ring is joined with; later the one of the configuration.
    void start_with_key(group::KeyName key, group::KeyRotation::Peers peers) {
        cfg_.start_with_key(key, peers);
    }
    // With expected_votes_tracking: what kKeepVotes asked to keep, in an earlier life.
    void start_with_votes(std::uint32_t most) { voting_->service.track(most); }
    // Takes a HostReply step, after the reload that it belongs to.
    void give_up_override() { override_ends_ = votes(); }
    // Takes a HostReply step.
    void reset_expected() { reset_due_ = votes(); }
    // Takes a HostReply step.
    void set_former_votes(std::optional<votequorum::FormerVotes::Table> table) {
        former_votes_ = std::move(table);
        former_due_ = votes();
    }
    // Takes a HostReply step, if it is news.
    void set_removal(const std::optional<votequorum::Removal>& removal) {
        removal_due_ = (std::exchange(removal_, removal) != removal && votes()) || removal_due_;
    }
    // See VotequorumDoor::take_dismissed().
    [[nodiscard]] std::vector<group::ConnectionId> take_dismissed_devices() {
        return voting_ ? voting_->door.take_dismissed() : std::vector<group::ConnectionId>{};
    }
    void change_key(group::KeyName key) { new_key_ = key; }
    [[nodiscard]] group::KeyRotation::Keys keys() const { return cfg_.keys(); }

    // Nobody of this node is in a group any more, as everybody has been told.
    [[nodiscard]] bool groups_left() const;
    // This node is about to stop: see VoteQuorum::leave(). Takes a HostReply step.
    void give_up_votes() { leave_due_ = votes(); }
    [[nodiscard]] bool votes_given_up() const {
        return !leave_due_ && !(voting_ && voting_->service.taking_leave());
    }

  private:
    class KeyWatcher;
    class HostDoor;
    struct Voting {
        Voting(const votequorum::Options& options, votequorum::QuorumService& quorum)
            : service(options, quorum), door(service) {}
        votequorum::VoteQuorum service;
        votequorum::VotequorumDoor door;
    };

    void deny_pmxcfs(group::Outbox& out);
    void fill_map(const Configuration& configuration);
    void replace_keys(const Configuration& configuration);

    group::CmapStore map_;
    NodeId self_;
    group::CmapService cmap_;
    group::CfgService cfg_;
    group::CpgService cpg_;
    votequorum::QuorumService quorum_;
    std::unique_ptr<Voting> voting_;  // absent without a quorum provider
    ipc::CmapDoor cmap_door_;
    ipc::CfgDoor cfg_door_;
    ipc::CpgDoor cpg_door_;
    votequorum::QuorumDoor quorum_door_;
    votequorum::PmxcfsPause pmxcfs_pause_{cpg_, cpg_door_.withheld(), quorum_, quorum_door_};
    votequorum::PmxcfsDenial pmxcfs_{cpg_, quorum_door_};
    std::unique_ptr<HostDoor> host_door_;
    std::unique_ptr<KeyWatcher> watcher_;
    std::optional<votequorum::RuntimeKeys> shown_votes_;
    std::uint64_t shown_features_ = 0;
    bool reloaded_ = false;                           // once at least
    std::optional<votequorum::Options> new_options_;  // for the next HostReply step
    std::optional<group::KeyName> new_key_;           // likewise
    bool counters_due_ = false;                       // likewise
    votequorum::ReloadCause reload_cause_{};          // likewise
    bool override_ends_ = false;                      // likewise
    bool reset_due_ = false;                          // likewise
    std::optional<votequorum::FormerVotes::Table> former_votes_;
    bool former_due_ = false;  // likewise
    bool leave_due_ = false;   // likewise
    std::optional<votequorum::Removal> removal_;
    bool removal_due_ = false;  // likewise
};

}  // namespace totem::daemon
