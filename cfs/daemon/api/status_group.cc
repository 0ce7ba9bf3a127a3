#include "cfs/daemon/api/status_group.h"

#include <map>
#include <unistd.h>
#include <utility>

#include "cfs/core/status/rrd_layout.h"
#include "cfs/fuse/view_text.h"
#include "totem/core/text.h"

namespace cfs {

namespace {

StatusMember member_for(SharedStatus& shared) {
    return shared.use([](StatusStore& store) {
        return StatusMember({.pid = static_cast<std::uint32_t>(::getpid())}, store);
    });
}

}  // namespace

StatusGroup::StatusGroup(const Options& options, Published& published)
    : warn_(options.warn),
      published_(&published),
      transport_({.name_suffix = options.door_suffix}),
      member_(member_for(published.shared_status())),
      rrd_({options.root + "/run/rrdcached.sock", options.root + "/var/lib/rrdcached/db",
            options.root + "/var/lib/dpkg/status", options.warn}),
      to_open_(!options.local) {}

std::optional<Instant> StatusGroup::wake_at() const {
    return totem::earlier(member_wake_, transport_.wake_at());
}

void StatusGroup::run(Instant now) {
    if (std::exchange(to_open_, false)) {
        step(now, totem::client::Open{});
    }
    transport_.run(now, [&](const totem::client::Input& input) { step(now, input); });
    step(now, totem::client::Wake{});
    publish_addresses();
    std::vector<MetricSample> samples = published_->shared_status().use(
        [](StatusStore& store) { return store.metrics.take_new(); });
    for (const MetricSample& sample : samples) {
        if (const auto format = unknown_rrd_format(sample.key)) {
            note_unknown(now, "metric format " + json_quoted(*format));
        }
    }
    rrd_.write(std::move(samples));
}

void StatusGroup::forget_reused_ids() {
    for (const NodeId node : published_->take_new_nodes()) {
        published_->shared_status().use(
            [&](const StatusStore& /*store*/) { member_.forget(node); });
    }
}

void StatusGroup::note_unknown(Instant now, const std::string& what) {
    if (published_->shared_status().use(
            [&](StatusStore& store) { return store.unknown.note(now, what); })) {
        warn_("unknown " + what + ": if Proxmox VE was upgraded, upgrade Quorate too");
    }
}

void StatusGroup::step(Instant now, const totem::client::Input& input) {
    SharedStatus& shared = published_->shared_status();
    // The member changes the store.
    const StatusEffects effects =
        shared.use([&](const StatusStore& /*store*/) { return member_.step(now, input); });
    shared.set_self(member_.client().self().node);
    member_wake_ = effects.wake_at;
    for (const totem::client::Action& action : effects.actions) {
        transport_.perform(now, action);
    }
    if (!effects.ignored.empty() && now >= next_warning_) {
        next_warning_ = now + std::chrono::minutes(1);
        const StatusEffects::Ignored& first = effects.ignored.front();
        warn_(totem::text("ignoring a status message from node {}: {}", raw(first.sender),
                          first.why));
    }
}

void StatusGroup::publish_addresses() {
    std::map<NodeId, std::string> addresses;
    published_->shared_status().use([&](const StatusStore& store) {
        addresses[member_.client().self().node] = up_to_nul(store.values.own().get(kAddressKey));
        for (const auto& [node, values] : store.values.others()) {
            addresses[node] = up_to_nul(values.get(kAddressKey));
        }
    });
    for (const auto& [node, address] : addresses) {
        if (!address.empty()) {
            published_->publish_address(node, address);
        }
    }
}

}  // namespace cfs
