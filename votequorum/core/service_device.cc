// The quorum device's part of VoteQuorum: what its client on this node asks, what the other nodes
// say of theirs, and when it is waited for.
#include <utility>

#include "votequorum/core/service.h"

namespace votequorum {

using totem::FrameRef;
using totem::NodeId;
using totem::group::Notice;
using totem::group::Outbox;

// ---- commands -----------------------------------------------------------------------------------

DeviceAnswer VoteQuorum::register_device(const std::string& name, Outbox& out) {
    const DeviceAnswer answer = device_.may_register(name);
    if (answer != DeviceAnswer::kLater) {
        return answer;
    }
    if (!multicast_device_name(DeviceRegistration::Operation::kRegister, name, out)) {
        return DeviceAnswer::kNoRoom;
    }
    device_.ask(name);
    return answer;
}

DeviceAnswer VoteQuorum::unregister_device(const std::string& name, Outbox& out) {
    const DeviceAnswer answer = device_.check(name);
    if (answer == DeviceAnswer::kDone) {
        device_.unregister();
        unregistered_due_ = name;
        heed_device(out);
    }
    return answer;
}

DeviceAnswer VoteQuorum::rename_device(const DeviceRename& names, Outbox& out) {
    const DeviceAnswer answer = device_.check(names.from);
    if (answer == DeviceAnswer::kDone &&
        !multicast(Function::kDeviceReconfigure, encode(names), out)) {
        return DeviceAnswer::kNoRoom;
    }
    return answer;
}

DeviceAnswer VoteQuorum::poll_device(const DevicePoll& poll, Outbox& out) {
    if (device_.registered() && poll.ring != ring_) {
        return DeviceAnswer::kOtherRing;
    }
    const DeviceAnswer answer = device_.check(poll.name);
    if (answer == DeviceAnswer::kDone) {
        device_.hear(poll.votes, out.now());
        heed_device(out);
    }
    return answer;
}

DeviceAnswer VoteQuorum::let_device_win(const std::string& name, bool allow, Outbox& out) {
    const DeviceAnswer answer = device_.check(name);
    if (answer == DeviceAnswer::kDone) {
        device_.let_master_win(allow);
        heed_device(out);
    }
    return answer;
}

void VoteQuorum::set_removal(const std::optional<Removal>& removal, Outbox& out) {
    if (!removal || !removal->dismisses_device()) {
        device_.readmit();
        return;
    }
    if (device_.dismissed()) {
        return;
    }
    if (device_.registered()) {
        unregistered_due_ = device_.name();
    }
    device_.dismiss();
    heed_device(out);
    if (listener_ != nullptr) {
        listener_->on_device_dismissed();
    }
}

// What it takes back is gone at once; what it gives counts when the ring has settled.
void VoteQuorum::heed_device(Outbox& out) {
    ballot_.set_device(device_.flags());
    decide(Report::kChanges, out);
    send_due(out);
}

// ---- time ---------------------------------------------------------------------------------------

void VoteQuorum::await_device(Outbox& out) {
    device_.await(out.now());
    if (device_.awaited()) {
        note_device(Notice::Kind::kDeviceAwaited, out);
        plan_wake(out);
    }
}

void VoteQuorum::lose_silent_device(Outbox& out) {
    if (device_.deadline() && out.now() >= *device_.deadline()) {
        device_.lose();
        note_device(Notice::Kind::kDeviceLost, out);
        heed_device(out);
    }
}

void VoteQuorum::note_device(Notice::Kind kind, Outbox& out) const {
    Notice notice;
    notice.kind = kind;
    notice.a = static_cast<std::uint64_t>(device_.options().sync_timeout.count());
    notice.text = device_.name();
    out.notice(std::move(notice));
}

// ---- messages -----------------------------------------------------------------------------------

void VoteQuorum::on_device_registration(NodeId sender, const FrameRef& message, Outbox& out) {
    const auto registration = decode_device_registration(message.bytes());
    if (!registration) {
        malformed(sender, Function::kDeviceRegister, registration.error(), out);
        return;
    }
    if (!ballot_.listed(sender)) {
        return;
    }
    if (registration->operation == DeviceRegistration::Operation::kUnregister) {
        forget_device_name();
        return;
    }
    const auto accepted =
        device_.on_registration(sender == ballot_.options().self, registration->name);
    if (!accepted) {
        return;
    }
    device_due_ = true;
    heed_device(out);
    if (listener_ != nullptr) {
        listener_->on_device_registered(*accepted, out);
    }
}

void VoteQuorum::forget_device_name() {
    for (const auto& [node, voter] : ballot_.voters()) {
        if (voter.state == VoterState::kMember &&
            (ballot_.device_flags(node) & kFlagDeviceRegistered) != 0) {
            return;
        }
    }
    device_.forget_name();
}

void VoteQuorum::on_device_rename(NodeId sender, const FrameRef& message, Outbox& out) {
    auto names = decode_device_rename(message.bytes());
    if (!names) {
        malformed(sender, Function::kDeviceReconfigure, names.error(), out);
    } else if (ballot_.listed(sender)) {
        device_.on_rename(names->from, std::move(names->to));
    }
}

// ---- sending ------------------------------------------------------------------------------------

bool VoteQuorum::multicast_device_record(Outbox& out) {
    return multicast(Function::kNodeinfo,
                     encode(Nodeinfo{kDeviceRecord, ballot_.device_votes(), 0, 0}), out);
}

bool VoteQuorum::multicast_device_name(DeviceRegistration::Operation operation,
                                       const std::string& name, Outbox& out) {
    return multicast(Function::kDeviceRegister, encode(DeviceRegistration{operation, name}), out);
}

}  // namespace votequorum
