#include "cfs/daemon/control/control_peers.h"

#include <algorithm>
#include <span>
#include <tuple>
#include <unistd.h>
#include <utility>

namespace cfs {

namespace client = totem::client;

namespace {

constexpr std::string_view kControlGroup{"quorate_cfs_control\0", 20};
constexpr std::size_t kPeerHeaderBytes = 14;
// The newest ones; so many fit into one announcement.
constexpr std::size_t kAnnouncedSetsMax = 200;

void append_number(std::string& bytes, std::uint64_t number, std::size_t size) {
    for (std::size_t i = 0; i < size; ++i) {
        bytes += static_cast<char>(number >> (8 * i));
    }
}

std::uint64_t little_endian(std::span<const std::byte> bytes) {
    std::uint64_t number = 0;
    for (std::size_t i = 0; i < bytes.size(); ++i) {
        number |= std::to_integer<std::uint64_t>(bytes[i]) << (8 * i);
    }
    return number;
}

void add_holder(std::vector<control::SavedSet>& all, const control::SavedSet& set,
                std::uint32_t node) {
    auto found = std::ranges::find(all, set.id, &control::SavedSet::id);
    if (found == all.end()) {
        found = all.insert(all.end(), {set.id, set.time, set.files, {}, set.outdated, set.foreign});
    }
    found->outdated = found->outdated && set.outdated;
    found->time = std::max(found->time, set.time);
    if (std::ranges::count(found->nodes, node) == 0) {
        found->nodes.push_back(node);
    }
}

}  // namespace

ControlPeers::ControlPeers(std::string door_suffix)
    : transport_({.name_suffix = std::move(door_suffix)}),
      client_(
          {.group = std::string(kControlGroup), .pid = static_cast<std::uint32_t>(::getpid())}) {}

void ControlPeers::join(totem::Instant now) { step(now, client::Open{}); }

std::optional<totem::Instant> ControlPeers::wake_at() const {
    return totem::earlier(client_wake_, transport_.wake_at());
}

std::vector<ControlPeers::Message> ControlPeers::run(totem::Instant now) {
    transport_.run(now, [&](const client::Input& input) { step(now, input); });
    if (client_wake_ && now >= *client_wake_) {
        step(now, client::Wake{});
    }
    if (announcement_due_) {
        announce(now, own_);
    }
    return std::exchange(received_, {});
}

void ControlPeers::send(totem::Instant now, const Message& message) {
    std::string bytes;
    append_number(bytes, control::kFormat, 1);
    append_number(bytes, static_cast<std::uint8_t>(message.kind), 1);
    append_number(bytes, message.node, sizeof message.node);
    append_number(bytes, message.ticket, sizeof message.ticket);
    bytes += message.body;
    step(now, client::Send{0, std::as_bytes(std::span(bytes))});
}

void ControlPeers::announce(totem::Instant now, std::vector<control::SavedSet> saved) {
    const std::size_t older = saved.size() - std::min(saved.size(), kAnnouncedSetsMax);
    saved.erase(saved.begin(), saved.begin() + static_cast<std::ptrdiff_t>(older));
    own_ = std::move(saved);
    announcement_due_ = false;
    if (client_.joined()) {
        send(now, {Kind::kAnnouncement, 0, 0, control::encode(control::Announcement{own_})});
    }
}

std::vector<control::SavedSet> ControlPeers::saved() const {
    auto by_node = announced_;
    by_node[self()] = own_;
    std::vector<control::SavedSet> all;
    for (const auto& [node, sets] : by_node) {
        for (const control::SavedSet& set : sets) {
            add_holder(all, set, node);
        }
    }
    std::ranges::sort(all, {}, [](const auto& set) { return std::tie(set.time, set.id); });
    return all;
}

// Trouble with the ring daemon is not logged here: the replica has the same, and reports it.
void ControlPeers::step(totem::Instant now, const client::Input& input) {
    client::Effects effects;
    client_.step(now, input, effects);
    client_wake_ = effects.wake_at;
    for (const client::Action& action : effects.actions) {
        transport_.perform(now, action);
    }
    for (const client::News& news : effects.news) {
        if (const auto* membership = std::get_if<client::Membership>(&news)) {
            set_members(membership->members);
        } else if (std::holds_alternative<client::Expelled>(news)) {
            set_members({});
        } else if (const auto* message = std::get_if<client::Message>(&news)) {
            receive(*message);
        }
    }
}

void ControlPeers::set_members(const std::vector<client::Process>& members) {
    members_.clear();
    for (const client::Process& member : members) {
        members_.insert(totem::raw(member.node));
    }
    std::erase_if(announced_, [this](const auto& each) { return !reaches(each.first); });
    announcement_due_ = announcement_due_ || !own_.empty();
}

// A message of another format is ignored, and a request in it then times out.
void ControlPeers::receive(const client::Message& message) {
    const std::span<const std::byte> bytes = message.bytes;
    if (bytes.size() < kPeerHeaderBytes || little_endian(bytes.first(1)) != control::kFormat) {
        return;
    }
    const auto body = bytes.subspan(kPeerHeaderBytes);
    Message received{static_cast<Kind>(bytes[1]), totem::raw(message.sender.node),
                     little_endian(bytes.subspan(6, 8)), std::string(body.size(), '\0')};
    std::ranges::copy(body, std::as_writable_bytes(std::span(received.body)).begin());
    if (received.kind == Kind::kAuthors) {
        if (received.node != self()) {
            received_.push_back(std::move(received));
        }
    } else if (received.kind != Kind::kAnnouncement) {
        if (little_endian(bytes.subspan(2, 4)) == self()) {
            received_.push_back(std::move(received));
        }
    } else if (auto announcement = control::decode_announcement(received.body)) {
        announced_[received.node] = std::move(announcement->saved);
    }
}

}  // namespace cfs
