#include "pvecm/interrupt_cleanup.h"

#include <algorithm>
#include <array>
#include <atomic>
#include <csignal>
#include <unistd.h>
#include <utility>

#include "totem/core/check.h"

namespace pvecm {

namespace {

constexpr std::array kEndingSignals{SIGINT, SIGTERM, SIGHUP, SIGPIPE};

// A command holds at most two locks at once.
std::array<std::atomic<const InterruptCleanup*>, 8>& active_cleanups() {
    static constinit std::array<std::atomic<const InterruptCleanup*>, 8> slots{};
    return slots;
}

void replace_cleanup(const InterruptCleanup* old, const InterruptCleanup* with) {
    auto* const slot = std::ranges::find_if(active_cleanups(),
                                            [old](const auto& each) { return each.load() == old; });
    TOTEM_CHECK(slot != active_cleanups().end());
    slot->store(with);
}

}  // namespace

InterruptCleanup::InterruptCleanup(std::string directory, std::string marker,
                                   std::string marker_on_disk)
    : directory_(std::move(directory)),
      marker_(std::move(marker)),
      marker_on_disk_(std::move(marker_on_disk)),
      owner_(::getpid()) {
    replace_cleanup(nullptr, this);
    for (const int number : kEndingSignals) {
        if (const auto before = std::signal(number, on_signal); before != SIG_DFL) {
            std::signal(number, before);
        }
    }
}

InterruptCleanup::~InterruptCleanup() { replace_cleanup(this, nullptr); }

// A write can wait for most of a minute, so an alarm ends the attempt.
void InterruptCleanup::on_signal(int number) {
    constexpr unsigned kReleaseSeconds = 5;
    std::signal(SIGALRM, SIG_DFL);
    ::alarm(kReleaseSeconds);
    for (const auto& slot : active_cleanups()) {
        const InterruptCleanup* lock = slot.load();
        if (lock != nullptr && lock->owner_ == ::getpid() &&
            ::access(lock->marker_.c_str(), F_OK) == 0 && ::rmdir(lock->directory_.c_str()) == 0) {
            ::unlink(lock->marker_on_disk_.c_str());
            ::unlink(lock->marker_.c_str());
        }
    }
    std::signal(number, SIG_DFL);
    std::raise(number);
}

}  // namespace pvecm
