#include "votequorum/core/device.h"

#include <utility>

#include "votequorum/core/messages.h"

namespace votequorum {

using totem::Instant;

DeviceAnswer Device::may_register(std::string_view name) const {
    if (dismissed_) {
        return DeviceAnswer::kRemoved;
    }
    if (registered_) {
        return name == name_ ? DeviceAnswer::kDone : DeviceAnswer::kTaken;
    }
    return asked_ ? DeviceAnswer::kBusy : DeviceAnswer::kLater;
}

DeviceAnswer Device::check(std::string_view name) const {
    if (!registered_) {
        return DeviceAnswer::kNotRegistered;
    }
    return name == name_ ? DeviceAnswer::kDone : DeviceAnswer::kOtherName;
}

void Device::unregister() {
    lose();
    registered_ = false;
    if (master_wins_) {
        master_wins_ = false;
    }
}

void Device::dismiss() {
    unregister();
    asked_.reset();
    dismissed_ = true;
}

void Device::hear(bool votes, Instant now) {
    alive_ = true;
    votes_ = votes;
    awaited_ = false;
    deadline_ = now + options_.timeout;
}

std::optional<bool> Device::on_registration(bool own, const std::string& name) {
    if (name_.empty()) {
        name_ = name;
    }
    // Every node repeats the name that it knows whenever a ring forms.
    if (!own || registered_ || asked_ != name) {
        return std::nullopt;
    }
    asked_.reset();
    registered_ = name == name_;
    return registered_;
}

void Device::on_rename(std::string_view from, std::string to) {
    if (from == name_) {
        name_ = std::move(to);
    }
}

// A ring that is overtaken before the device spoke gives it no more time: its last word is about a
// ring that is gone.
void Device::await(Instant now) {
    if (alive_ && !std::exchange(awaited_, true)) {
        deadline_ = now + options_.sync_timeout;
    }
}

void Device::lose() {
    alive_ = false;
    votes_ = false;
    awaited_ = false;
    deadline_.reset();
}

std::uint32_t Device::flags() const {
    if (!registered_) {
        return 0;
    }
    return kFlagDeviceRegistered | (alive_ ? kFlagDeviceAlive : 0) |
           (votes_ ? kFlagDeviceVotes : 0) |
           (master_wins_.value_or(false) ? kFlagDeviceMasterWins : 0);
}

void Device::hash(totem::group::StateHash& hasher) const {
    hasher.add(name_).add(asked_ ? 1U : 0U).add(asked_.value_or(""));
    hasher.add(std::uint64_t{flags()}).add((awaited_ ? 1U : 0U) | (dismissed_ ? 2U : 0U));
    hasher.add(deadline_ ? static_cast<std::uint64_t>(deadline_->time_since_epoch().count()) : 0);
}

}  // namespace votequorum
