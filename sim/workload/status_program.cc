#include "sim/workload/status_program.h"

#include <algorithm>
#include <chrono>
#include <string>
#include <variant>

#include "sim/model/random.h"
#include "totem/core/check.h"
#include "totem/core/text.h"

namespace sim {

void StatusProgram::start(const GroupWhere& at) {
    store_ = {};
    const cfs::StatusMember::Options options{at.pid, std::chrono::milliseconds{50}};
    member_ = std::make_unique<cfs::StatusMember>(options, store_);
    report(at.where, StatusEvent::Kind::kStarted);
}

void StatusProgram::crash(const GroupWhere& at) {
    member_.reset();
    wake_at_.reset();
    report(at.where, StatusEvent::Kind::kGone);
}

void StatusProgram::step(const GroupWhere& at, const totem::client::Input& input, Doors& doors) {
    const bool change = std::holds_alternative<totem::client::Send>(input);
    if (change) {
        change_something(at.where);
    }
    const cfs::StatusEffects effects =
        member_->step(at.where.at, change ? totem::client::Wake{} : input);
    wake_at_ = effects.wake_at;
    for (const totem::client::Action& action : effects.actions) {
        doors.act(at.where.at, action);
    }
    for (const cfs::StatusEffects::Ignored& ignored : effects.ignored) {
        recorder_->report(
            {"status", "S16", std::string("a message is ignored: ") + ignored.why, at.where});
    }
    recorder_->note(store_.metrics.take_new().size());
    report(at.where, StatusEvent::Kind::kStepped);
}

// The keys with higher numbers change rarely, so a joining node gets them only by asking.
void StatusProgram::change_something(const Where& where) {
    Draws draws(options_->seed, Purpose::kLoad, combine(where.node, ++changes_));
    const std::string node = std::to_string(where.node + 1);
    const std::string key = totem::text("key{}", draws.below(1U << draws.below(6)));
    std::string data = totem::text("{}.{}.", node, changes_);
    const std::size_t padding = draws.chance(options_->load.large_per_mille / 4)
                                    ? cfs::kStatusValueBytesMax >> draws.below(4)
                                    : options_->load.bytes_max >> draws.below(8);
    data.resize(std::max(data.size(), padding), 'x');
    const std::uint32_t what = draws.below(10);
    if (what < 7) {
        data.resize(what < 2 ? 0 : data.size());
        TOTEM_CHECK(store_.set(where.at, key, data) == cfs::Errno::kOk);
        report(where, StatusEvent::Kind::kValueSet, key, data);
    } else if (what < 9) {
        data.resize(std::min(data.size(), cfs::kMetricBytesMax));
        TOTEM_CHECK(store_.set(where.at, "rrd/" + node + "/" + key, data) == cfs::Errno::kOk);
        report(where, StatusEvent::Kind::kMetricSet, node + "/" + key, data);
    } else {
        // The wall clocks of the nodes are seconds apart.
        const auto wall = where.at.time_since_epoch() + std::chrono::seconds{where.node % 3 * 5};
        data.resize(std::min(data.size(), cfs::kLogEntryBytesMax - 100));
        store_.log.add({.node = node, .text = data},
                       static_cast<std::uint64_t>(wall / std::chrono::microseconds{1}));
        report(where, StatusEvent::Kind::kLogged, {}, data);
    }
}

void StatusProgram::report(const Where& where, StatusEvent::Kind kind, std::string_view key,
                           std::string_view data) {
    recorder_->tell_checkers(StatusEvent{where, kind, &store_, key, data});
}

}  // namespace sim
