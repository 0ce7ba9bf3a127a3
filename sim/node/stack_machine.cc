#include "sim/node/stack_machine.h"

#include <string>

#include "sim/model/profile.h"
#include "sim/model/quorum_rules.h"
#include "sim/trace/record.h"
#include "totem/config/quorum_check.h"
#include "totem/core/check.h"
#include "totem/core/text.h"

namespace sim {

namespace {

totem::group::ClusterFacts facts_of(totem::NodeId self, const ClusterConfig& config) {
    totem::group::ClusterFacts facts;
    facts.self = self;
    facts.cluster_name = "simulated";
    for (std::uint32_t node = 0; node < kNodesMax; ++node) {
        if ((config.listed & mask_of(node)) != 0) {
            totem::group::NodeAddress address;
            address.text = totem::text("10.0.0.{}", node + 1);
            facts.nodes.push_back({id_of(node), totem::text("node{}", node + 1), {address}});
        }
    }
    return facts;
}

// totemd's own code decides, and the checkers judge by breaks_ties().
bool has_tie_breaker(const Options& options, const ClusterConfig& config) {
    totem::config::ClusterConfig file;
    file.quorum.auto_tie_breaker = options.quorum.tie_breaker.on();
    file.quorum.expected_votes = expected_by_file(options, config);
    file.quorum.wait_for_all = waits_for_all(options);
    for (std::uint32_t node = 0; node < options.nodes; ++node) {
        if ((config.listed & mask_of(node)) != 0) {
            file.nodes.emplace_back().quorum_votes = config.votes.of(node);
        }
    }
    return effective_tie_breaker(file).kind != totem::config::TieBreaker::Kind::kNone;
}

votequorum::Options vote_options(totem::NodeId self, const Options& options,
                                 const ClusterConfig& config) {
    const QuorumOptions& quorum = options.quorum;
    votequorum::Options votes;
    votes.self = self;
    votes.votes = config.votes.of(totem::raw(self) - 1);
    votes.expected_votes = expected_by_file(options, config);
    votes.two_node = options.two_node;
    votes.wait_for_all = waits_for_all(options);
    for (const totem::group::NodeFacts& node : facts_of(self, config).nodes) {
        votes.listed.push_back(node.id);
        votes.listed_votes[node.id] = config.votes.of(totem::raw(node.id) - 1);
    }
    if (has_tie_breaker(options, config)) {
        votes.tie_breaker = quorum.tie_breaker;
    }
    if (quorum.last_man_standing.count() != 0) {
        votes.last_man_standing = quorum.last_man_standing;
    }
    votes.allow_downscale = quorum.downscale_to != 0;
    if (config.device_votes != 0) {
        // The arbiter may wait for another ring to form, and then for a silent node.
        const auto needed =
            options.ring.token + options.ring.consensus + 2 * quorum.arbiter_timeout();
        const bool given = quorum.device_sync_timeout.count() != 0;
        votes.device = {config.device_votes, quorum.device_timeout,
                        given ? quorum.device_sync_timeout : needed};
    }
    return votes;
}

votequorum::ReloadCause cause_of(HostCommand command) {
    if (command == HostCommand::kReloadByHand) {
        return votequorum::ReloadCause::kByHand;
    }
    return command == HostCommand::kApplyCmap ? votequorum::ReloadCause::kCommand
                                              : votequorum::ReloadCause::kAutomatic;
}

}  // namespace

StackMachine::StackMachine(const totem::RingConfig& config, const Options& options,
                           const HostFiles& files, totem::FramePool& pool, totem::TraceMask mask)
    : options_(&options),
      files_(&files),
      config_(files.config),
      key_(files.key),
      tie_break_(tie_break_node(options, config_)),
      stack_(config, pool, mask),
      cmap_(store_, facts_of(config.self, config_)),
      cfg_(facts_of(config.self, config_)),
      cpg_(config.self),
      quorum_(votequorum::QuorumService::Model::kSet),
      votes_(vote_options(config.self, options, config_), quorum_),
      cmap_door_(store_),
      cpg_door_(cpg_),
      quorum_door_(quorum_),
      votequorum_door_(votes_) {
    if (options.sealed) {
        cfg_.start_with_key(key_);
    }
    cmap_.set_reconciles();
    show_version();
    stack_.add(cmap_);
    stack_.add(cfg_);
    stack_.add(cpg_);
    stack_.add(quorum_);
    stack_.add(votes_);
    stack_.add(cmap_door_);
    stack_.add(host_handler_);
    stack_.add(cpg_door_);
    stack_.add(quorum_door_);
    stack_.add(votequorum_door_);
    if (options.quorum.tracks_votes || options.quorum.downscale_to != 0) {
        votes_.track(files.tracked_votes);
    }
}

void StackMachine::step(totem::Instant now, const totem::group::StackInput& input,
                        totem::group::StackEffects& out) {
    stack_.step(now, input, out);
    // A frame that delivers nothing, like a token or a heartbeat, does not reach votequorum.
    const auto* const of_ring = std::get_if<totem::Input>(&input);
    const bool frame = of_ring != nullptr && std::holds_alternative<totem::Received>(*of_ring);
    if (!frame || !out.ring.deliveries.empty() || !out.notices.empty()) {
        highest_expected_.reset();
    }
}

std::uint32_t StackMachine::highest_expected() const {
    if (!highest_expected_) {
        highest_expected_ = static_cast<std::uint32_t>(votes_.ballot().tally().highest_expected);
    }
    return *highest_expected_;
}

void StackMachine::show_version() {
    if (runs_config(*options_)) {
        store_.set_internal("totem.config_version", totem::group::CmapValue::u64(config_.version));
    }
}

void StackMachine::run(HostCommand command, totem::group::Outbox& out) {
    const totem::NodeId self = cpg_.self();
    switch (command) {
        case HostCommand::kApplyCmap:
        case HostCommand::kReloadByHand:
        case HostCommand::kReload:
        case HostCommand::kReloadAndEndOverride:
            config_ = files_->config;
            tie_break_ = tie_break_node(*options_, config_);
            cmap_.set_facts(facts_of(self, config_));
            cfg_.set_facts(facts_of(self, config_));
            votes_.reconfigure(vote_options(self, *options_, config_), out, cause_of(command));
            if (command == HostCommand::kReloadAndEndOverride) {
                votes_.give_up_override(out);
            }
            show_version();
            store_.flush(out);
            return;
        case HostCommand::kLoadKey:
            key_ = files_->key;
            cfg_.change_key(key_, out);
            return;
        case HostCommand::kResetExpected:
            votes_.expect_listed_votes(out);
            return;
        case HostCommand::kSetFormerVotes:
            votes_.set_former_votes(files_->former_votes, out);
            return;
        case HostCommand::kSetRemoval:
            votes_.set_removal(files_->removal, out);
            return;
        case HostCommand::kAskAllToReload:
            // Without room it is not asked again, and the nodes fetch the file or ask later.
            static_cast<void>(cfg_.send_reload(0, out, votequorum::ReloadCause::kAutomatic));
            return;
        case HostCommand::kCancelWait:
            TOTEM_CHECK(votes_.cancel_wait_for_all(out) == votequorum::Outcome::kSent);
            return;
        case HostCommand::kGiveUpVotes:
            votes_.leave(out);
            return;
    }
}

}  // namespace sim
