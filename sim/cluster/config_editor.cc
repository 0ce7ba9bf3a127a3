#include "sim/cluster/config_editor.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "cfs/core/config/config_file.h"
#include "reconfig/change/device_removal.h"
#include "sim/cluster/true_versions.h"
#include "sim/model/profile.h"
#include "sim/model/quorum_rules.h"
#include "sim/model/random.h"
#include "sim/node/config_text.h"
#include "sim/trace/config_record.h"
#include "sim/trace/promise_record.h"
#include "totem/core/text.h"

namespace sim {

namespace {

namespace change = reconfig::change;

void edit_nodes(const fault::EditByHand& edit, std::uint32_t on, ClusterConfig& config) {
    using Edit = fault::EditByHand::Edit;
    for (std::uint32_t node = 0; node < kNodesMax; ++node) {
        const bool named = (edit.of & mask_of(node)) != 0;
        if (edit.edit == Edit::kVote && named) {
            config.votes.give(node, config.votes.of(node) + 1);
        } else if (edit.edit == Edit::kListing && named && node != on) {
            config.listed ^= mask_of(node);
        } else if (edit.edit == Edit::kOwnVotes && (config.keepers & mask_of(node)) != 0) {
            config.votes.give(node, config.own_votes.of(node));
        }
    }
    if (edit.edit == Edit::kOwnVotes) {
        config.asleep = config.keepers = 0;
    }
}

void edit_device(const fault::SetDevice& edit, const Options& options, ClusterConfig& config) {
    const bool absent = edit.device == fault::SetDevice::Device::kAbsent;
    config.device_paused = config.device_paused && !absent;
    config.device_removed = absent || config.device_paused;
    config.device_votes = config.device_removed ? 0 : options.quorum.device_votes;
}

bool drops_device(const Fault& fault) {
    const auto* const set = fault.as<fault::SetDevice>();
    return set != nullptr && set->device == fault::SetDevice::Device::kAbsent;
}

bool has_rejected_file(SimNode& host) {
    return host.files() != nullptr && host.files()->config()->unused();
}

}  // namespace

void ConfigEditor::begin(Instant now, const Fault& fault, std::uint32_t index) {
    if (const auto* edit = fault.as<fault::EditByHand>()) {
        if (!edit_by_hand(now, *edit, index)) {
            world_.recorder.tell_checkers(CommandRefused{{now, index, 0}, &fault});
        }
    } else if (fault.is<fault::AddNode, fault::RemoveNode, fault::SetVotes, fault::EditOptions,
                        fault::SetDevice>()) {
        edits_.push_back({fault, index, now + fault.lasts});
    }
}

void ConfigEditor::end_first_edit(Instant now) {
    if (const Edit& edit = edits_.front(); !edit.played) {
        world_.recorder.tell_checkers(CommandRefused{{now, edit.node, 0}, &edit.fault});
    }
    edits_.pop_front();
    run_.reset();
}

void ConfigEditor::give_up(Instant now) {
    while (!edits_.empty()) {
        end_first_edit(now);
    }
}

void ConfigEditor::on_tick(Instant now) {
    if (edits_.empty()) {
        return;
    }
    Edit& edit = edits_.front();
    if (run_ && (!node(run_->on).alive() || node(run_->on).life() != run_->life)) {
        run_.reset();  // the same command runs again, on any node
    }
    if (now > edit.give_up_at || (run_ ? proceed(now, edit, *run_) : start(now, edit))) {
        end_first_edit(now);
    }
}

NodeMask ConfigEditor::running() const {
    NodeMask nodes = 0;
    for (std::uint32_t index = 0; index < nodes_->size(); ++index) {
        nodes |= node(index).alive() ? mask_of(index) : 0;
    }
    return nodes;
}

bool ConfigEditor::answers(std::uint32_t index) const {
    const SimNode& found = node(index);
    const CfsProgram* const files = found.files();
    return found.stack() != nullptr && !found.paused() && found.configuration() &&
           !found.stack()->stack().synchronising() &&
           (files == nullptr || (files->replica() != nullptr && !files->config()->text().empty()));
}

bool ConfigEditor::can_write(std::uint32_t index) const {
    const CfsProgram* const files = node(index).files();
    return answers(index) && node(index).stack()->votes().ballot().quorate() &&
           (files == nullptr || files->replica()->status().obstacle == cfs::Obstacle::kNone);
}

bool ConfigEditor::overridden(std::uint32_t index) const {
    const auto& setup = node(index).config_host()->core()->setup();
    return ring_state_of(setup, node(index).stack()->ring_services()).quorum ==
           reconfig::rejoin::Quorum::kOverride;
}

std::string ConfigEditor::shared_text(std::uint32_t index) const {
    const SimNode& found = node(index);
    return found.files() != nullptr ? found.files()->config()->text()
                                    : found.config_host()->core()->setup().text;
}

change::Observation ConfigEditor::observe(std::uint32_t index) const {
    const SimNode& found = node(index);
    const reconfig::rejoin::Reconciler& core = *found.config_host()->core();
    const auto ring = ring_state_of(core.setup(), found.stack()->ring_services());
    const votequorum::Ballot& ballot = found.stack()->votes().ballot();
    const std::uint32_t expected = found.stack()->highest_expected();
    change::Observation seen{
        .self = id_of(index),
        .quorate = ballot.quorate(),
        .writable = can_write(index),
        .sealed = world_.options.sends_config,
        .device_voting = ring.device_votes,
        .lowered_to = expected < ballot.options().expected_votes ? expected : 0,
        .expected = expected,
        .wait_for_all = ballot.options().wait_for_all,
        .auto_tie_breaker = ballot.options().tie_breaker.on()};
    const cfs::Replica* replica = found.files() != nullptr ? found.files()->replica() : nullptr;
    if (replica != nullptr) {
        seen.epoch_votes = replica->status().override_epoch ? 0 : replica->status().epoch_votes;
    }
    for (const reconfig::rejoin::RingMember& member : ring.members) {
        change::Member& entry = seen.members[member.id];
        entry.running = member.version;
        entry.links = {totem::LinkId{0}};
        entry.replica =
            found.files() == nullptr ||
            (replica != nullptr && std::ranges::contains(replica->status().synced, member.id));
        const auto peer = core.peers().find(member.id);
        if (member.id == seen.self) {
            entry.stored = core.standing().stored_version;
        } else if (peer != core.peers().end() && peer->second.standing) {
            entry.stored = peer->second.standing->stored_version;
        }
    }
    return seen;
}

PlanTruth ConfigEditor::truth(std::uint32_t index, const ClusterConfig& from,
                              const ClusterConfig& to) const {
    const SimNode& on = node(index);
    PlanTruth truth{.from = from, .to = to};
    truth.members = mask_of_ids(on.stack()->ring_services().members);
    truth.quorate = on.stack()->votes().ballot().quorate();
    truth.overridden = on.stack()->highest_expected() < on.stack()->config().total();
    truth.half_suffices = world_.options.two_node || world_.options.quorum.tie_breaker.on();
    if (on.files() != nullptr) {
        const cfs::Replica* const replica = on.files()->replica();
        const cfs::Status status = replica != nullptr ? replica->status() : cfs::Status{};
        truth.behind = truth.members & ~mask_of_ids(status.synced);
        truth.epoch_open = !status.override_epoch && status.epoch_votes == from.node_votes();
    }
    note_versions(*nodes_, index, truth);
    return truth;
}

bool ConfigEditor::has_any_host(std::uint32_t version) const {
    return std::ranges::any_of(*nodes_, [version](const auto& host) {
        return host->config_host()->synced_version() >= version;
    });
}

bool ConfigEditor::lacks_majority(std::uint32_t index, const ClusterConfig& shared,
                                  const ClusterConfig& config) const {
    const Options& options = world_.options;
    const SimNode& writer = node(index);
    // The writer may not have noticed a cut or a crash yet, and then makes the edit after it.
    const NodeMask reached =
        components_of(world_.wire.network().graph(), shared.listed)[index] & running();
    const NodeMask members = writer.configuration() ? writer.configuration()->members : 0;
    const std::uint32_t votes = shared.votes_of(members & reached);
    // The device may vote for the other half next, which then knows nothing of this edit. It can
    // still join if it has the same votes, and has made no edit. There, a sleeper does not wake.
    const bool beside_device =
        shared.device_votes != 0 &&
        (has_any_host(config.version) || (!draws_sleep(options) && !config.same_votes(shared)));
    const bool by_half =
        (beside_device || either_of_two(options, shared)) && 2 * votes == shared.node_votes();
    // The removed half of two nodes wins the tie, if it starts before this file is loaded.
    const bool without_decider = config.listed == mask_of(index) && shared.listed != 0 &&
                                 breaks_ties(options, shared) &&
                                 tie_break_node(options, shared) != index;
    const bool by_low_number =
        expected_by_file(options, writer.stack()->config()) < shared.total() &&
        2 * votes <= shared.node_votes();
    return by_half || without_decider || by_low_number;
}

void ConfigEditor::write(Instant now, std::uint32_t index, ClusterConfig& config, Route route) {
    SimNode& writer = node(index);
    const ClusterConfig shared = config_in(shared_text(index), world_.options);
    const ClusterConfig own = config_in(writer.config_host()->on_disk(), world_.options);
    const ClusterConfig edited = config;
    config.version = std::max(shared.version, own.version) + 1;
    const bool from_image = has_any_host(config.version) && writer.config_host()->was_restored();
    config.rival = config.rival || from_image || (overridden(index) && !config.same_votes(shared));
    if (overridden(index) || from_image || route == Route::kToHosts ||
        lacks_majority(index, shared, config)) {
        world_.recorder.publish(QuorumInput{
            {now, index, writer.life()}, QuorumInput::Kind::kRivalEdit, config.version});
    }
    config.edit = ++written_;
    const std::string text = config_text(config, config.edit);
    world_.recorder.tell_checkers(ConfigStep{{now, index, writer.life()},
                                             ConfigStep::Kind::kWritten,
                                             config,
                                             edited,
                                             overridden(index)});
    world_.recorder.log(
        now, totem::text("The administrator writes corosync.conf version {} on node {}: nodes {}",
                         config.version, index + 1, members_text(config.listed)));
    if (writer.files() != nullptr && route == Route::kUsual) {
        writer.files()->config()->write(text);
        writer.client(kCfsd).poke(now);
        return;
    }
    for (const NodeId member : writer.stack()->ring_services().members) {
        SimNode& host = node(totem::raw(member) - 1);
        ConfigHost& disk = *host.config_host();
        if (host.alive() && host.configuration() && writer.configuration() &&
            host.configuration()->ring == writer.configuration()->ring &&
            (route == Route::kToHosts ? disk.store_committed(text) : disk.store(text))) {
            disk.request(now, HostCommand::kReload);
        }
    }
}

void ConfigEditor::apply_host_file(Instant now, std::uint32_t index) {
    if (can_write(index)) {
        ClusterConfig config = config_in(node(index).config_host()->on_disk(), world_.options);
        write(now, index, config);
    }
}

// Without an override it would need the checks of a planned edit.
bool ConfigEditor::edit_by_hand(Instant now, const fault::EditByHand& edit, std::uint32_t index) {
    if (!can_write(index) || !overridden(index)) {
        return false;
    }
    ClusterConfig config = config_in(shared_text(index), world_.options);
    edit_nodes(edit, index, config);
    config.listed &= all_nodes(world_.options.nodes);
    if (config.node_votes() != 0) {
        write(now, index, config);
    }
    return config.node_votes() != 0;
}

// As pvecm/commands/qdevice.cc. Unless the fault says yes, the administrator answers truly.
bool ConfigEditor::start_removal(Instant now, Edit& edit, std::uint32_t on) {
    ClusterConfig from = config_in(shared_text(on), world_.options);
    ClusterConfig to = from;
    const auto& command = std::get<fault::SetDevice>(edit.fault.kind);
    edit_device(command, world_.options, to);
    const change::Observation seen = observe(on);
    if ((from.listed & mask_of(on)) == 0 || (from.asleep != 0 && seen.device_voting)) {
        return true;
    }
    const change::Layout layout = layout_of(world_.options, to);
    const ClusterConfig in_use =
        config_in(node(on).config_host()->core()->setup().text, world_.options);
    const bool stranded = from.device_removed && is_stranded(layout, from.version, seen);
    change::Request request{.from = layout_of(world_.options, stranded ? in_use : from),
                            .version = from.version,
                            .to = layout,
                            .written = from.device_removed && !stranded};
    const change::DeviceRemoval plan = plan_device_removal(request, seen);
    const NodeMask missing = from.listed & ~node(on).configuration()->members;
    const NodeMask off = plan.needs_others_off ? missing : 0;
    if ((off & running()) != 0 && !command.yes) {
        return false;
    }
    if (off != 0) {
        request.off = change::without(request.to.ids(), seen.online(request.to.ids()));
    }
    const std::uint32_t latest = stranded ? in_use.version : from.version;
    const bool survives =
        off != 0 && (off & running()) == 0 && !request.written && !has_any_host(latest + 1);
    if (plan.starts_on_hosts) {
        write(now, on, to, Route::kToHosts);
        edit.played = true;
    }
    if (!request.written) {
        from = plan.starts_on_hosts ? to : in_use;
        request.from = layout_of(world_.options, from);
        request.version = from.version;
    }
    run_.emplace(Run{change::Change(std::move(request)), on, node(on).life(), from, to});
    run_->off = off;
    run_->awaits_hosts = plan.starts_on_hosts;
    run_->stops_device = plan.stops_device_first;
    run_->survived = survives ? latest : 0;
    return false;
}

bool ConfigEditor::start_repair(Edit& edit, std::uint32_t on) {
    const ClusterConfig from = config_in(shared_text(on), world_.options);
    auto repair = device_steps_.plan_repair(from);
    if (!repair || has_rejected_file(node(on)) || (from.listed & mask_of(on)) == 0) {
        return true;
    }
    // pvecm add first waits for the new node.
    if (!edit.fault.is<fault::AddNode>() || observe(on).members.contains(id_of(edit.node))) {
        run_.emplace(Run{change::Change(std::move(repair->request)), on, node(on).life(), from,
                         repair->target});
    }
    return false;
}

bool ConfigEditor::start_change(Instant now, Edit& edit, std::uint32_t on) {
    const auto* const device = edit.fault.as<fault::SetDevice>();
    const bool removes = edit.fault.is<fault::RemoveNode>();
    const NodeMask target = mask_of(edit.node);
    const ClusterConfig from = config_in(shared_text(on), world_.options);
    ClusterConfig to = from;
    change::Request request{
        .from = layout_of(world_.options, from), .version = from.version, .to = {}};
    if (const auto* set = edit.fault.as<fault::SetVotes>()) {
        to.votes.give(edit.node, set->votes);
    } else if (device != nullptr) {
        edit_device(*device, world_.options, to);
        request.concerns_all = true;
    } else if (removes) {
        to.listed &= ~target;
        request.off = {id_of(edit.node)};
    } else if (edit.fault.is<fault::AddNode>()) {
        to.listed |= target;
        request.joining = id_of(edit.node);
    }
    // pvecm builds on no file that this host has rejected.
    if (to.node_votes() == 0 || has_rejected_file(node(on)) || (from.listed & mask_of(on)) == 0 ||
        (request.joining != totem::kNoNode && (outside_ & target) == 0)) {
        return true;
    }
    request.to = layout_of(world_.options, to);
    if (!device_steps_.admits(now, request, observe(on))) {
        return true;
    }
    request.written = !edit.fault.is<fault::EditOptions>() && to.same_votes(from) &&
                      to.device_paused == from.device_paused;
    if (removes) {
        node(edit.node).switch_off(now);
    }
    run_.emplace(Run{change::Change(std::move(request)), on, node(on).life(), from, to});
    return false;
}

bool ConfigEditor::start(Instant now, Edit& edit) {
    const std::uint32_t count = world_.options.nodes;
    const bool removes = edit.fault.is<fault::RemoveNode>();
    for (std::uint32_t step = 0; step < count; ++step) {
        const std::uint32_t on = (edit.node + step) % count;
        if (drops_device(edit.fault) && answers(on) &&
            !config_in(shared_text(on), world_.options).device_paused) {
            return start_removal(now, edit, on);
        }
        if (!can_write(on) || (removes && on == edit.node)) {
            continue;
        }
        // pvecm refuses a file with errors, which lists nobody here.
        return config_in(shared_text(on), world_.options).listed == 0 ||
               (edit.repairs ? start_repair(edit, on) : start_change(now, edit, on));
    }
    return false;
}

void ConfigEditor::judge(Instant now, Run& run, const change::Action& action) const {
    if (std::holds_alternative<change::Wait>(action) || !world_.recorder.findings().applies("K5")) {
        return;
    }
    PlanTruth now_true = truth(run.on, run.origin, run.target);
    now_true.off = run.off;
    now_true.in_tree = config_in(shared_text(run.on), world_.options).listed;
    now_true.was_overridden = run.overridden = run.overridden || now_true.overridden;
    if (const char* const wrong = wrong_decision(action, now_true)) {
        world_.recorder.report({"planner", "K5", wrong, {now, run.on, run.life}});
    }
}

bool ConfigEditor::proceed(Instant now, Edit& edit, Run& run) {
    SimNode& on = node(run.on);
    if (on.paused() || (on.files() != nullptr && on.files()->config()->writing())) {
        return false;
    }
    if (run.writing && on.files() != nullptr &&
        cfs::config_version_of(shared_text(run.on)) != run.target.version) {
        return true;  // the write has failed
    }
    if (std::exchange(run.writing, false)) {
        run.change.written(run.target.version);
    }
    const change::Observation seen = observe(run.on);
    // A member's late reload would end the override that may follow.
    if (run.awaits_hosts) {
        const change::Layout layout = layout_of(world_.options, run.target);
        run.awaits_hosts =
            !not_running(layout.ids(), run.target.version, seen).empty() ||
            on.stack()->highest_expected() > std::max(layout.expected(), layout.node_votes());
        return false;
    }
    const change::Action action = run.change.next(seen);
    judge(now, run, action);
    if (std::holds_alternative<change::Write>(action) && std::exchange(run.stops_device, false)) {
        stopped_devices_ |= mask_of_ids(on.stack()->ring_services().members);
        return false;
    }
    if (std::holds_alternative<change::Write>(action)) {
        write(now, run.on, run.target);
        run.writing = edit.played = true;
    } else if (const auto* expect = std::get_if<change::SetExpected>(&action)) {
        on.expect_votes(now, expect->votes);
    } else if (const auto* refusal = std::get_if<change::Refuse>(&action)) {
        world_.recorder.log(now, totem::text("pvecm refuses the change, for reason {}",
                                             static_cast<unsigned>(refusal->why.kind)));
        return true;
    } else if (std::holds_alternative<change::Done>(action)) {
        return finish(now, edit, run);
    }
    return false;
}

bool ConfigEditor::finish(Instant now, Edit& edit, const Run& run) {
    if (edit.repairs) {
        return true;
    }
    if (edit.fault.is<fault::AddNode>()) {
        switch_on(now, edit.node, node(run.on).config_host()->core()->setup().text);
    } else if (edit.fault.is<fault::SetDevice>() && !drops_device(edit.fault)) {
        stopped_devices_ = 0;
    } else if (run.survived != 0 && (run.off & running()) == 0) {
        world_.recorder.publish(
            QuorumInput{{now, run.on, run.life}, QuorumInput::Kind::kDeviceRemoved, run.survived});
    }
    edit.repairs = edit.fault.is<fault::AddNode, fault::RemoveNode>() &&
                   device_steps_.plan_repair(run.target).has_value();
    run_.reset();
    return !edit.repairs;
}

void ConfigEditor::switch_on(Instant now, std::uint32_t index, const std::string& file) {
    if ((outside_ & mask_of(index)) == 0 || node(index).config_host()->store(file)) {
        outside_ &= ~mask_of(index);
        node(index).switch_on(now);
    }
}

// The node can only return by pvecm add, which removes its database.
void ConfigEditor::leave(Instant now, std::uint32_t index) {
    node(index).leave(now);
    if (node(index).files() != nullptr) {
        node(index).crash_client(now, kCfsd, DiskFate::kLost, node(index));
    }
    node(index).switch_off(now);
    node(index).config_host()->forget_record();
    outside_ |= mask_of(index);
}

}  // namespace sim
