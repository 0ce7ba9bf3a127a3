#include "sim/scenario/command_counts.h"

#include <algorithm>

#include "sim/trace/config_record.h"
#include "sim/trace/promise_record.h"

namespace sim {

namespace {

constexpr std::string_view kAddDevice = "add-device";
constexpr std::string_view kRemoveDevice = "remove-device";
constexpr std::string_view kWake = "wake";

std::string_view name_as_command(const Fault& fault) {
    if (const auto* const set = fault.as<fault::SetDevice>()) {
        return set->device == fault::SetDevice::Device::kAbsent ? kRemoveDevice : kAddDevice;
    }
    return fault.name();
}

}  // namespace

const std::vector<std::string_view>& command_names() {
    // clang-format off
    static const std::vector<std::string_view> names = {
        kAddDevice, fault::AddNode::kName, fault::CancelWait::kName, fault::ChangeKey::kName,
        fault::CmapExpected::kName, fault::EditByHand::kName, fault::EditOptions::kName,
        fault::Expect::kName, fault::ForceGather::kName, fault::MoveLink::kName,
        fault::QuorumtoolVotes::kName, fault::Reload::kName, kRemoveDevice,
        fault::RemoveNode::kName, fault::SetVotes::kName, fault::Sleep::kName, kWake};
    // clang-format on
    return names;
}

bool is_command_name(std::string_view name) {
    return std::ranges::count(command_names(), name) != 0;
}

void add_counts(CommandCounts& sum, const CommandCounts& more) {
    for (const auto& [name, count] : more) {
        sum[name].drawn += count.drawn;
        sum[name].carried_out += count.carried_out;
    }
}

bool is_of_first_node(const CommandRefused& event) {
    return (event.fault->nodes() & all_nodes(event.where.node)) == 0;
}

// A command counts as carried out until it is refused. A new key counts once it is used.
void CommandCounter::on(const FaultChanged& event) {
    const std::string_view name = name_as_command(*event.fault);
    if (event.begins && is_command_name(name)) {
        CommandCount& count = (*counts_)[name];
        ++count.drawn;
        count.carried_out += event.fault->is<fault::ChangeKey>() ? 0 : 1;
    }
}

void CommandCounter::on(const CommandRefused& event) {
    if (is_of_first_node(event)) {
        --(*counts_)[name_as_command(*event.fault)].carried_out;
    }
}

// A node that starts with the new key has never accepted the old one.
void CommandCounter::on(const KeysUsed& event) {
    if (event.sends > newest_key_ && event.also < event.sends) {
        newest_key_ = event.sends;
        ++(*counts_)[fault::ChangeKey::kName].carried_out;
    }
}

// A node wakes by removing its own mark. Under an override, that may be an edit by hand.
void CommandCounter::on(const ConfigStep& event) {
    if (event.kind != ConfigStep::Kind::kWritten) {
        return;
    }
    if (const NodeMask marked = event.file.asleep & ~asleep_; marked != 0) {
        (*counts_)[kWake].drawn += count_of(marked);
        asleep_ |= marked;
    }
    const NodeMask woken = mask_of(event.where.node) & asleep_ & ~event.file.asleep;
    if (woken != 0 && !event.overridden) {
        ++(*counts_)[kWake].carried_out;
        asleep_ &= ~woken;
    }
}

}  // namespace sim
