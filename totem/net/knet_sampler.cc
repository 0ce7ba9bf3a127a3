#include "totem/net/knet_sampler.h"

#include <system_error>

namespace totem::net {

namespace {

constexpr std::chrono::milliseconds kReadingWaitMax{200};
// Clients ask for one node or key at a time.
constexpr std::chrono::milliseconds kSampleAgeMax{20};

}  // namespace

const KnetSample* KnetSampler::previous() {
    if (!finish(started_)) {
        return nullptr;
    }
    start();
    return latest_ ? &*latest_ : nullptr;
}

const KnetSample* KnetSampler::current() {
    if (finish(started_ + kReadingWaitMax) &&
        (!latest_ || std::chrono::steady_clock::now() - started_ > kSampleAgeMax)) {
        start();
    }
    if (!finish(started_ + kReadingWaitMax)) {
        log_({KnetLogLine::Level::kWarning, true,
              "libknet does not report the state of its links. The send queue of a network "
              "interface may be stuck: see 'tc -s qdisc'"});
        return nullptr;
    }
    return latest_ ? &*latest_ : nullptr;
}

void KnetSampler::reset() {
    reading_ = {};
    latest_.reset();
}

void KnetSampler::start() {
    const auto read_hosts = [this] {
        on_thread_start_();
        KnetSample hosts;
        for (const NodeId node : links_->hosts()) {
            hosts[node] = links_->status(node).value_or(KnetHostStatus{});
        }
        return hosts;
    };
    started_ = std::chrono::steady_clock::now();
    try {
        reading_ = std::async(std::launch::async, read_hosts);
    } catch (const std::system_error& error) {
        latest_.reset();
        log_({KnetLogLine::Level::kWarning, true,
              "Cannot start a thread to read the links' counters: " + error.code().message()});
    }
}

bool KnetSampler::finish(TimePoint deadline) {
    if (reading_.valid() && reading_.wait_until(deadline) == std::future_status::ready) {
        latest_ = reading_.get();
    }
    return !reading_.valid();
}

}  // namespace totem::net
