#include "sim/workload/pmxcfs_program.h"

#include <algorithm>
#include <iterator>
#include <string>
#include <utility>
#include <variant>

#include "sim/model/random.h"
#include "totem/core/pmxcfs_groups.h"

namespace sim {

PmxcfsProgram::PmxcfsProgram(std::uint64_t seed, std::uint32_t node)
    : ha_(node), changes_(below(draw(seed, Purpose::kFileDisk, node), kChangesPerCheckpoint)) {}

void PmxcfsProgram::start(const GroupWhere& at) {
    client_ = std::make_unique<totem::client::GroupClient>(totem::client::GroupClientOptions{
        .group = std::string(totem::kPmxcfsGroup), .pid = at.pid});
    ha_.on_restart(at.where.at);
}

void PmxcfsProgram::crash(const GroupWhere& at) {
    checkpoint_ends_ = {};
    replies_.clear();
    std::ranges::copy(std::exchange(queued_, {}), std::back_inserter(open_));
    fail_all(at.where.at);
    client_.reset();
    effects_.clear();
}

void PmxcfsProgram::step(const GroupWhere& at, const totem::client::Input& input, Doors& doors) {
    constexpr std::uint32_t kStatusBytes = 100;
    const Instant now = at.where.at;
    run(now, input, doors);
    if (!std::holds_alternative<totem::client::Wake>(input)) {
        return;
    }
    for (const auto& [ticket, done] : std::exchange(replies_, {})) {
        finish(now, ticket, done);
    }
    for (const std::uint64_t ticket : std::exchange(queued_, {})) {
        write(now, ticket, writes_[ticket].bytes, doors);
    }
    for (HaService* service : ha_.services()) {
        if (const auto ticket = service->act(now, writable(), false)) {
            write(now, *ticket, kStatusBytes, doors);
        }
    }
}

std::optional<Instant> PmxcfsProgram::deadline() const {
    const auto reply = replies_.empty() ? std::nullopt : std::optional(checkpoint_ends_);
    return queued_.empty() ? totem::earlier(totem::earlier(effects_.wake_at, reply), ha_.due())
                           : Instant{};
}

void PmxcfsProgram::run(Instant now, const totem::client::Input& input, Doors& doors) {
    effects_.clear();
    client_->step(now, input, effects_);
    for (const totem::client::News& news : effects_.news) {
        hear(now, news);
    }
    for (const totem::client::Action& action : effects_.actions) {
        doors.act(now, action);
    }
}

void PmxcfsProgram::hear(Instant now, const totem::client::News& news) {
    namespace client = totem::client;
    if (const auto* message = std::get_if<client::Message>(&news)) {
        if (++changes_ % kChangesPerCheckpoint == 0) {
            checkpoint_ends_ =
                std::max({now, checkpoint_ends_, stalled_until_}) + kSyncsPerCheckpoint * sync_;
            checkpoints_.emplace_back(now, checkpoint_ends_);
        }
        if (message->own_tag) {
            finish(now, *message->own_tag, quorate_);
        }
    } else if (const auto* quorum = std::get_if<client::QuorumChanged>(&news)) {
        quorate_ = quorum->notification.quorate;
    } else if (const auto* refused = std::get_if<client::SendRefused>(&news)) {
        finish(now, refused->tag, false);
    } else if (std::holds_alternative<client::Expelled>(news)) {
        fail_all(now);
    }
}

void PmxcfsProgram::write(Instant now, std::uint64_t ticket, std::uint32_t bytes, Doors& doors) {
    open_.push_back(ticket);
    if (writable()) {
        const totem::client::Bytes message(bytes);
        run(now, totem::client::Send{ticket, message}, doors);
    } else {
        finish(now, ticket, false);
    }
}

void PmxcfsProgram::finish(Instant now, std::uint64_t ticket, bool done) {
    if (now < checkpoint_ends_) {
        replies_.emplace_back(ticket, done);
        return;
    }
    if (std::erase(open_, ticket) == 0) {
        return;
    }
    if (ticket < writes_.size() && done && --writes_[ticket].changes_left != 0) {
        queued_.push_back(ticket);
    } else if (ticket < writes_.size()) {
        writes_[ticket].ended = now;
        writes_[ticket].done = done;
    } else {
        ha_.answered(now, ticket, done);
    }
}

void PmxcfsProgram::fail_all(Instant now) {
    for (const std::uint64_t ticket : std::vector(open_)) {
        finish(now, ticket, false);
    }
}

}  // namespace sim
