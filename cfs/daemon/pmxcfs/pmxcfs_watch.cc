#include "cfs/daemon/pmxcfs/pmxcfs_watch.h"

#include <unistd.h>

namespace cfs {

namespace {

const char* pmxcfs_text(PmxcfsState state) {
    switch (state) {
        case PmxcfsState::kDenied:
            return " gets no quorum from its totemd";
        case PmxcfsState::kStopped:
            return " must not have quorum, so its ring daemon was told to stop";
        case PmxcfsState::kQuorate:
            break;
    }
    return " can write its own files, and its ring daemon cannot be stopped";
}

}  // namespace

PmxcfsWatch::PmxcfsWatch(const std::string& door_suffix, Published& published,
                         totem::process::Log& log, const Words& words)
    : published_(&published),
      log_(&log),
      words_(&words),
      transport_({.name_suffix = door_suffix}),
      guard_(static_cast<std::uint32_t>(::getpid())) {}

void PmxcfsWatch::update(Instant now, const Status& status,
                         const totem::client::ClusterWatch& cluster) {
    if (cluster.cluster() && cluster.votes()) {
        perform(now, guard_.update(now, {status.established, status.foreign, status.members,
                                         voting_of(*cluster.cluster()), *cluster.votes()}));
    }
}

std::optional<Instant> PmxcfsWatch::wake_at() const {
    return totem::earlier(guard_.wake_at(), transport_.wake_at());
}

void PmxcfsWatch::run(Instant now, bool readable) {
    if (readable || now >= wake_at().value_or(Instant::max())) {
        transport_.run(
            now, [&](const totem::client::Input& input) { perform(now, guard_.step(now, input)); });
        perform(now, guard_.step(now, totem::client::Wake{}));
    }
}

void PmxcfsWatch::perform(Instant now, const PmxcfsGuard::Actions& actions) {
    using totem::process::Severity;
    for (const totem::client::Action& action : actions) {
        transport_.perform(now, action);
    }
    const PmxcfsStates states = guard_.states();
    if (states == shown_) {
        return;
    }
    for (const auto& [node, state] : states) {
        if (!shown_.contains(node) || shown_.at(node) != state) {
            log_->write(state == PmxcfsState::kQuorate ? Severity::kCrit : Severity::kWarning,
                        "CFS",
                        "pmxcfs on " + words_->name(node) + pmxcfs_text(state) +
                            ". To move that node to cfsd, install the package quorate there and "
                            "run: quorate-move to-cfsd --local");
        }
    }
    shown_ = states;
    published_->publish_pmxcfs(states);
}

}  // namespace cfs
