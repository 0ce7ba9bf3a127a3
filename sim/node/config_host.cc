#include "sim/node/config_host.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "reconfig/rejoin/confirmation.h"
#include "sim/model/quorum_rules.h"
#include "sim/model/random.h"
#include "sim/node/config_text.h"

namespace sim {

namespace {

namespace rejoin = totem::rejoin;

// Both as in totemd.
constexpr std::chrono::milliseconds kRingReadEvery{1500};
constexpr std::chrono::seconds kStoreAgain{2};

rejoin::Endpoint endpoint_of(std::uint32_t node, totem::LinkId link) {
    return {link, totem::config::IpAddress::v4(0x0A000001U + node)};
}

}  // namespace

ConfigHost::ConfigHost(const Surroundings& world, std::uint32_t node, const NodeClock& clock,
                       HostFiles& files)
    : world_(world),
      node_(node),
      clock_(&clock),
      files_(&files),
      on_disk_(config_text(first_config(world.options), 0)) {}

bool ConfigHost::store(const std::string& text) {
    if (full_ || (config_in(text, world_.options).listed & mask_of(node_)) == 0) {
        return false;
    }
    on_disk_ = text;
    in_memory_.reset();
    return true;
}

void ConfigHost::load() {
    running_ = in_memory_.value_or(on_disk_);
    files_->config = config_in(running_, world_.options);
}

rejoin::Setup ConfigHost::setup() const {
    const Options& options = world_.options;
    const ClusterConfig& config = files_->config;
    rejoin::Setup setup{id_of(node_), "simulated", config.version,      options.sends_config,
                        running_,     {},          config.device_votes, options.files.on};
    setup.tie_breaker = options.quorum.tie_breaker;
    if (in_memory_) {
        setup.version_on_disk = config_in(on_disk_, options).version;
    }
    for (std::uint32_t node = 0; node < options.nodes; ++node) {
        if ((config.listed & mask_of(node)) == 0) {
            continue;
        }
        setup.nodes.push_back({id_of(node), {}, {}, config.votes.of(node)});
        for (std::uint32_t link = 0; link < options.networks.count; ++link) {
            setup.nodes.back().endpoints.push_back(
                endpoint_of(node, static_cast<totem::LinkId>(link)));
        }
    }
    return setup;
}

void ConfigHost::start(const Where& where, const StackMachine& machine) {
    life_ = where.life;
    machine_ = &machine;
    core_ = std::make_unique<rejoin::Reconciler>(
        setup(), record_ ? rejoin::decode_confirmed(*record_) : std::nullopt,
        draw(world_.options.seed, Purpose::kConfig, node_, ++draws_));
    step(where.at, {});
}

void ConfigHost::stop() {
    core_.reset();
    machine_ = nullptr;
    in_memory_.reset();
    record_to_store_.reset();
    fetched_.reset();
    step_at_.reset();
}

void ConfigHost::reconfigure(Instant now) {
    core_->reconfigure(setup());
    step(now, {});
}

bool ConfigHost::intercept(Instant now, const Packet& packet) {
    const rejoin::Endpoint from = endpoint_of(packet.from, packet.link);
    const auto bytes = rejoin::unwrap_plain(packet.frame.bytes());
    if (!bytes.empty()) {
        if (const auto message = rejoin::decode(bytes); message && !packet.ignorable) {
            rejoin::Effects effects;
            core_->on_message(clock_->local(now), from, *message, effects);
            step(now, std::move(effects));
        }
        return true;
    }
    const bool listed = (files_->config.listed & mask_of(packet.from)) != 0;
    const auto verdict =
        core_->on_frame(clock_->local(now), listed ? id_of(packet.from) : totem::kNoNode);
    if (verdict.step) {
        step(now, {});
    }
    return !verdict.passes || !listed;
}

void ConfigHost::plan(Instant at, Due what, std::uint32_t value) {
    world_.queue.push({.at = at,
                       .kind = EventKind::kConfig,
                       .node = static_cast<std::uint8_t>(node_),
                       .life = life_,
                       .a = static_cast<std::uint32_t>(what),
                       .b = value});
}

// Reading or writing the file takes up to 20 ms, and now and then a second.
void ConfigHost::request(Instant now, HostCommand command) {
    const std::uint64_t h = draw(world_.options.seed, Purpose::kConfig, node_, ++draws_);
    plan(now + std::chrono::milliseconds{1 + below(h, chance(mix(h), 900) ? 20 : 1000)},
         Due::kCommand, static_cast<std::uint32_t>(command));
}

void ConfigHost::step(Instant now, rejoin::Effects effects) {
    const Instant local = clock_->local(now);
    const Instant next = core_->step(
        local, rejoin::ring_state_of(core_->setup(), machine_->ring_services()), effects);
    for (const rejoin::Outgoing& outgoing : effects.send) {
        const auto frame = rejoin::wrap_plain(id_of(node_), rejoin::encode(outgoing.message));
        world_.wire.transmit(now, node_, totem::FrameType::kHoldCancel,
                             {.link = outgoing.to.link,
                              .to = totem::NodeId{outgoing.to.address.bytes.at(3)},
                              .body = pool_.copy(frame)});
    }
    if (effects.confirmed) {
        record_to_store_ = rejoin::encode(*effects.confirmed);
        world_.recorder.publish(QuorumInput{
            {now, node_, life_}, QuorumInput::Kind::kConfirmed, files_->config.version});
    } else if (record_to_store_ && !full_) {
        record_ = std::exchange(record_to_store_, std::nullopt);
    }
    if (effects.resets_expected) {
        plan(now, Due::kCommand, static_cast<std::uint32_t>(HostCommand::kResetExpected));
    }
    if (effects.former_votes_changed) {
        files_->former_votes = core_->former_votes();
        plan(now, Due::kCommand, static_cast<std::uint32_t>(HostCommand::kSetFormerVotes));
    }
    if (effects.fetched) {
        fetched_ = std::move(effects.fetched);
        plan(now + std::chrono::milliseconds{5}, Due::kInstall);
    }
    const Instant at = std::max(clock_->world(std::min(next, local + kRingReadEvery)),
                                now + std::chrono::microseconds{1});
    if (!step_at_ || at < *step_at_) {
        step_at_ = at;
        plan(at, Due::kStep);
    }
}

std::optional<HostCommand> ConfigHost::install(Instant now) {
    if (!fetched_) {
        return std::nullopt;
    }
    const bool again = in_memory_ == fetched_->text;
    const bool replaced = !in_memory_ && on_disk_ != running_;
    const bool keep = (replaced || (!in_memory_ && running_ == fetched_->text)) &&
                      config_in(on_disk_, world_.options).version >= fetched_->version;
    const bool ends_override = std::exchange(fetched_->ends_override, false);
    if (!keep && !again) {
        world_.recorder.publish(QuorumInput{{now, node_, life_},
                                            QuorumInput::Kind::kFetched,
                                            static_cast<std::uint32_t>(fetched_->version)});
    }
    if (keep || store(fetched_->text)) {
        fetched_.reset();
    } else {
        in_memory_ = fetched_->text;
        plan(now + kStoreAgain, Due::kInstall);
        if (again) {
            return std::nullopt;
        }
    }
    return ends_override ? HostCommand::kReloadAndEndOverride : HostCommand::kReload;
}

std::optional<HostCommand> ConfigHost::on_event(const Event& event) {
    switch (static_cast<Due>(event.a)) {
        case Due::kInstall:
            return install(event.at);
        case Due::kCommand:
            return static_cast<HostCommand>(event.b);
        case Due::kStep:
            break;
    }
    if (step_at_ && *step_at_ <= event.at) {
        step_at_.reset();
        step(event.at, {});
    }
    return std::nullopt;
}

}  // namespace sim
