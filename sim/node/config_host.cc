#include "sim/node/config_host.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "reconfig/rejoin/reload_order.h"
#include "sim/model/quorum_rules.h"
#include "sim/model/random.h"
#include "sim/node/config_text.h"
#include "sim/trace/config_record.h"

namespace sim {

namespace {

namespace rejoin = reconfig::rejoin;

// As in totemd.
constexpr std::chrono::milliseconds kRingReadEvery{1500};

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
      on_disk_(config_text(first_config(world.options), 0)),
      synced_(on_disk_) {}

bool ConfigHost::store(const std::string& text) {
    if (full_ || (config_in(text, world_.options).listed & mask_of(node_)) == 0) {
        return false;
    }
    on_disk_ = text;
    in_memory_.reset();
    // pvecm add syncs a node's first file itself.
    if (!delays_syncs_ || (config_in(synced_, world_.options).listed & mask_of(node_)) == 0) {
        sync();
    }
    return true;
}

bool ConfigHost::store_committed(const std::string& text) {
    const bool stored = store(text);
    committed_ = stored ? text : committed_;
    return stored;
}

bool ConfigHost::store_from_tree(Instant now, const std::string& text, bool committed) {
    const ClusterConfig before = config_in(on_disk_, world_.options);
    if (!(committed ? store_committed(text) : store(text))) {
        return false;
    }
    world_.recorder.tell_checkers(ConfigStep{.where = {now, node_, life_},
                                             .kind = ConfigStep::Kind::kInstalled,
                                             .file = config_in(text, world_.options),
                                             .before = before,
                                             .text = text});
    return true;
}

void ConfigHost::sync() {
    synced_ = on_disk_;
    synced_version_ = config_in(synced_, world_.options).version;
}

void ConfigHost::delay_syncs(Instant now, bool delay) {
    delays_syncs_ = delay;
    if (!delay && synced_ != on_disk_) {
        sync();
        plan(now, Due::kSynced);
    }
}

void ConfigHost::restore(const Image& image, fault::Restore::Part part) {
    using Part = fault::Restore::Part;
    const std::uint32_t before = synced_version_;
    on_disk_ = image.file;
    committed_ = image.committed;
    sync();
    if (synced_version_ < before) {
        lost_version_ = std::max(lost_version_, before);
        restored_ = image.file;
    }
    if (part == Part::kWholeDisk) {
        records_ = image.records;
    } else if (part == Part::kOntoNewDisk) {
        records_.clear();
    }
}

void ConfigHost::load() {
    on_disk_at_load_ = on_disk_;
    running_ = in_memory_.value_or(on_disk_);
    files_->config = config_in(running_, world_.options);
}

rejoin::Setup ConfigHost::setup(const ClusterConfig& config) const {
    const Options& options = world_.options;
    rejoin::Setup setup{id_of(node_), "simulated", config.version,      options.sends_config,
                        running_,     {},          config.device_votes, options.files.on};
    setup.tie_breaker = options.quorum.tie_breaker;
    setup.committed = running_ == committed_;
    setup.keeper = (config.keepers & mask_of(node_)) != 0;
    if (in_memory_) {
        setup.version_on_disk = config_in(on_disk_, options).version;
    }
    if (synced_ != on_disk_ && synced_ != running_) {
        setup.synced_version = synced_version_;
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

void ConfigHost::start(const Where& where, const StackMachine& machine, bool booted) {
    life_ = where.life;
    machine_ = &machine;
    if (std::exchange(record_lost_, false)) {
        world_.recorder.publish(QuorumInput{where, QuorumInput::Kind::kRecordLost});
    }
    const auto record = rejoin::decode_confirmed(records_[Record::kConfirmed]);
    core_ = std::make_unique<rejoin::Reconciler>(
        setup(files_->config),
        rejoin::decode_origin(records_[Record::kOrigin], record).value_or(rejoin::Origin{record}),
        draw(world_.options.seed, Purpose::kConfig, node_, ++draws_));
    if (booted) {
        core_->on_boot();
        world_.recorder.tell_checkers(ConfigStep{where, ConfigStep::Kind::kBooted, files_->config});
    }
    executor_ = std::make_unique<rejoin::Executor>(*core_, static_cast<Host&>(*this));
    step(where.at, {});
}

void ConfigHost::stop() {
    executor_.reset();
    core_.reset();
    machine_ = nullptr;
    files_->removal.reset();
    in_memory_.reset();
    record_lost_ = record_lost_ || unwritten_.contains(Record::kConfirmed);
    unwritten_.clear();
    step_at_.reset();
    reload_waits_since_.reset();
}

void ConfigHost::reconfigure(Instant now) {
    core_->reconfigure(setup(files_->config));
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

void ConfigHost::send(const rejoin::Outgoing& outgoing) {
    const std::uint32_t to = outgoing.to.address.bytes.at(3);
    if (std::holds_alternative<rejoin::PieceRequest>(outgoing.message.body)) {
        world_.recorder.tell_checkers(ConfigStep{{now_, to - 1, 0}, ConfigStep::Kind::kAsked});
    }
    const auto frame = rejoin::wrap_plain(id_of(node_), rejoin::encode(outgoing.message));
    world_.wire.transmit(
        now_, node_, totem::FrameType::kHoldCancel,
        {.link = outgoing.to.link, .to = totem::NodeId{to}, .body = pool_.copy(frame)});
}

void ConfigHost::write(Record record, std::string text) {
    unwritten_[record] = std::move(text);
    if (record == Record::kConfirmed && core_->standing().is_confirmed()) {
        world_.recorder.publish(QuorumInput{
            {now_, node_, life_}, QuorumInput::Kind::kConfirmed, files_->config.version});
    }
}

void ConfigHost::reset_expected() {
    plan(now_, Due::kCommand, static_cast<std::uint32_t>(HostCommand::kResetExpected));
}

void ConfigHost::set_former_votes(const std::optional<votequorum::FormerVotes::Table>& votes) {
    files_->former_votes = votes;
    plan(now_, Due::kCommand, static_cast<std::uint32_t>(HostCommand::kSetFormerVotes));
}

void ConfigHost::install(rejoin::Fetched file) {
    fetched_ = std::move(file);
    on_disk_at_fetch_ = on_disk_at_load_;
    plan(now_ + std::chrono::milliseconds{5}, Due::kInstall);
}

// One record reaches the disk with each later step, so a crash can fall between two.
void ConfigHost::step(Instant now, rejoin::Effects effects) {
    now_ = now;
    if (!unwritten_.empty() && !full_) {
        auto written = unwritten_.extract(unwritten_.begin());
        records_[written.key()] = std::move(written.mapped());
    }
    const Instant local = clock_->local(now);
    const Instant next =
        executor_->step(local, rejoin::ring_state_of(core_->setup(), machine_->ring_services()),
                        std::move(effects));
    if (const auto removal = removal_of(*core_);
        std::exchange(files_->removal, removal) != removal &&
        world_.options.quorum.device_votes != 0) {
        plan(now, Due::kCommand, static_cast<std::uint32_t>(HostCommand::kSetRemoval));
    }
    const Instant at = std::max(clock_->world(std::min(next, local + kRingReadEvery)),
                                now + std::chrono::microseconds{1});
    if (!step_at_ || at < *step_at_) {
        step_at_ = at;
        plan(at, Due::kStep);
    }
}

std::optional<HostCommand> ConfigHost::finish_install(Instant now) {
    using Outcome = rejoin::Executor::Outcome;
    const rejoin::HostFile present{on_disk_, config_in(on_disk_, world_.options).version,
                                   on_disk_ != on_disk_at_fetch_};
    const rejoin::Installation how = rejoin::plan_installation(present, fetched_);
    const bool keep = how == rejoin::Installation::kKeep;
    const ClusterConfig before = config_in(on_disk_, world_.options);
    if (fetched_.ends_override || (!keep && fetched_.text != running_)) {
        world_.recorder.publish(QuorumInput{{now, node_, life_},
                                            QuorumInput::Kind::kFetched,
                                            static_cast<std::uint32_t>(fetched_.version)});
    }
    const bool stored = keep || store(fetched_.text);
    if (stored && !keep) {
        world_.recorder.tell_checkers(
            ConfigStep{.where = {now, node_, life_},
                       .kind = ConfigStep::Kind::kFetched,
                       .file = config_in(on_disk_, world_.options),
                       .before = before,
                       .saved = how == rejoin::Installation::kSaveAndReplace});
    }
    if (!executor_->on_installed(clock_->local(now), fetched_,
                                 stored ? Outcome::kStored : Outcome::kInMemory)) {
        return std::nullopt;
    }
    in_memory_ = stored ? std::nullopt : std::optional(fetched_.text);
    return in_turn(
        now, fetched_.ends_override ? HostCommand::kReloadAndEndOverride : HostCommand::kReload);
}

std::optional<HostCommand> ConfigHost::in_turn(Instant now, HostCommand command) {
    if (command != HostCommand::kReload && command != HostCommand::kReloadAndEndOverride) {
        return command;
    }
    const Instant since = reload_waits_since_.value_or(now);
    const rejoin::Setup next = setup(config_in(in_memory_.value_or(on_disk_), world_.options));
    if (now >= since + rejoin::kReloadWaitMax ||
        !reload_waits(core_->setup(), next,
                      ring_state_of(core_->setup(), machine_->ring_services()))) {
        reload_waits_since_.reset();
        return command;
    }
    reload_waits_since_ = since;
    plan(now + rejoin::kReloadRetry, Due::kCommand, static_cast<std::uint32_t>(command));
    return std::nullopt;
}

std::optional<HostCommand> ConfigHost::on_event(const Event& event) {
    switch (static_cast<Due>(event.a)) {
        case Due::kInstall:
            return finish_install(event.at);
        case Due::kCommand:
            return in_turn(event.at, static_cast<HostCommand>(event.b));
        case Due::kSynced:
            reconfigure(event.at);
            break;
        case Due::kStep:
            break;
    }
    if (step_at_ && *step_at_ <= event.at) {
        step_at_.reset();
        step(event.at, {});
        if (step_at_ <= event.at + std::chrono::microseconds{1}) {
            world_.recorder.tell_checkers(Woke{{event.at, node_, life_}});  // it may spin (N7)
        }
    }
    return std::nullopt;
}

}  // namespace sim
