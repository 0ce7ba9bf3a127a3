// Everything that totemd runs, without its sockets, files and threads: the stack with its services
// and their doors.
#pragma once

#include <cstdint>
#include <optional>

#include "reconfig/rejoin/ring_state.h"
#include "sim/node/machine.h"
#include "totem/api/cmap_door.h"
#include "totem/api/cpg_door.h"
#include "totem/group/cfg_service.h"
#include "totem/group/cmap_service.h"
#include "totem/group/cmap_store.h"
#include "totem/group/cpg_service.h"
#include "totem/group/stack.h"
#include "votequorum/api/pmxcfs_pause.h"
#include "votequorum/api/quorum_door.h"
#include "votequorum/api/votequorum_door.h"
#include "votequorum/core/quorum_service.h"
#include "votequorum/core/service.h"

namespace sim {

// What a daemon reads from its host when it starts.
struct HostFiles {
    ClusterConfig config;
    std::uint32_t tracked_votes = 0;  // ev_tracking
    std::optional<votequorum::FormerVotes::Table> former_votes{};
    totem::group::KeyName key{};  // of a sealed ring; it counts the changes
    std::optional<votequorum::Removal> removal{};
};

// What totemd's host tells votequorum. It is the token of a HostReply step.
enum class HostCommand : std::uint8_t {
    kReload,
    kCancelWait,
    kGiveUpVotes,
    kReloadAndEndOverride,
    kAskAllToReload,
    kResetExpected,
    kSetFormerVotes,
    kLoadKey,
    kReloadByHand,
    kApplyCmap,
    kSetRemoval
};

[[nodiscard]] constexpr bool reads_file(HostCommand command) {
    return command == HostCommand::kReload || command == HostCommand::kReloadAndEndOverride ||
           command == HostCommand::kReloadByHand;
}

class StackMachine : public Machine {
  public:
    // `options` and `files` must outlive it.
    StackMachine(const totem::RingConfig& config, const Options& options, const HostFiles& files,
                 totem::FramePool& pool, totem::TraceMask mask);

    void step(totem::Instant now, const totem::group::StackInput& input,
              totem::group::StackEffects& out) override;
    [[nodiscard]] const totem::Node& node() const override { return stack_.node(); }
    [[nodiscard]] std::uint64_t state_hash() const override { return stack_.state_hash(); }

    [[nodiscard]] const totem::group::Stack& stack() const noexcept { return stack_; }
    [[nodiscard]] const votequorum::VoteQuorum& votes() const noexcept { return votes_; }
    [[nodiscard]] reconfig::rejoin::RingServices ring_services() const {
        return {cmap_.members(), store_, &votes_.ballot()};
    }
    // As loaded last.
    [[nodiscard]] const ClusterConfig& config() const noexcept { return config_; }
    [[nodiscard]] totem::group::KeyName loaded_key() const noexcept { return key_; }
    // In force, on a sealed ring.
    [[nodiscard]] totem::group::KeyRotation::Keys keys() const { return cfg_.keys(); }
    // Both are asked for after nearly every step, and would take a pass over all nodes.
    [[nodiscard]] std::uint32_t highest_expected() const;
    [[nodiscard]] std::uint32_t tie_break() const noexcept { return tie_break_; }

  private:
    // Host replies go to the request handler of cfg, to which no simulated client connects.
    class HostHandler final : public totem::group::Door {
      public:
        explicit HostHandler(StackMachine& machine) : machine_(&machine) {}

        [[nodiscard]] totem::group::ServiceId id() const override {
            return totem::group::ServiceId::kCfg;
        }
        void on_open(totem::group::ConnectionId /*connection*/, std::uint32_t /*pid*/,
                     totem::group::Outbox& /*out*/) override {}
        void on_close(totem::group::ConnectionId /*connection*/,
                      totem::group::Outbox& /*out*/) override {}
        [[nodiscard]] bool on_request(totem::group::ConnectionId /*connection*/,
                                      std::span<const std::byte> /*request*/,
                                      totem::group::Outbox& /*out*/) override {
            return true;
        }
        void on_host_reply(std::uint32_t token, std::uint32_t /*error*/,
                           totem::group::Outbox& out) override {
            machine_->run(static_cast<HostCommand>(token), out);
        }

      private:
        StackMachine* machine_;
    };

    void show_version();
    void run(HostCommand command, totem::group::Outbox& out);

    const Options* options_;
    const HostFiles* files_;
    ClusterConfig config_;
    totem::group::KeyName key_;
    std::uint32_t tie_break_;
    mutable std::optional<std::uint32_t> highest_expected_;  // absent: votes may have changed
    totem::group::Stack stack_;
    totem::group::CmapStore store_;
    totem::group::CmapService cmap_;
    totem::group::CfgService cfg_;
    totem::group::CpgService cpg_;
    votequorum::QuorumService quorum_;
    votequorum::VoteQuorum votes_;
    totem::ipc::CmapDoor cmap_door_;
    HostHandler host_handler_{*this};
    totem::ipc::CpgDoor cpg_door_;
    votequorum::QuorumDoor quorum_door_;
    votequorum::PmxcfsPause pmxcfs_pause_{cpg_, cpg_door_.withheld(), quorum_, quorum_door_};
    votequorum::VotequorumDoor votequorum_door_;
};

}  // namespace sim
