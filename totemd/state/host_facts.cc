#include "totemd/state/host_facts.h"

#include <condition_variable>
#include <mutex>
#include <optional>
#include <thread>
#include <unistd.h>
#include <utility>

#include "totem/process/process.h"
#include "totemd/fetched_config.h"

namespace totem::daemon {

struct HostFacts::Shared {
    [[nodiscard]] Facts look(std::uint64_t replaced) const {
        const bool removed =
            replaced != 0 && ::access(rival_path(line.config_path(), replaced).c_str(), F_OK) != 0;
        return {uses_cfsd(line), removed ? replaced : 0};
    }

    void run() {
        std::unique_lock lock(mutex);
        for (;;) {
            asked.wait(lock, [this] { return wanted || ended; });
            if (ended) {
                return;
            }
            const std::uint64_t replaced = std::exchange(wanted, std::nullopt).value_or(0);
            lock.unlock();
            const Facts found = look(replaced);
            lock.lock();
            if (std::exchange(facts, found) != found && !ended) {
                changed();
            }
        }
    }

    CommandLine line;
    std::function<void()> changed;
    std::mutex mutex;  // guards all that follows
    std::condition_variable asked;
    std::optional<std::uint64_t> wanted;
    Facts facts;
    bool ended = false;
};

HostFacts::HostFacts(CommandLine line, std::function<void()> changed)
    : shared_(std::make_shared<Shared>()) {
    shared_->line = std::move(line);
    shared_->changed = std::move(changed);
    shared_->facts = shared_->look(0);
    std::thread([shared = shared_] {
        process::become_helper("totemd-facts");
        shared->run();
    }).detach();
}

HostFacts::~HostFacts() {
    const std::lock_guard lock(shared_->mutex);
    shared_->ended = true;
    shared_->asked.notify_all();
}

void HostFacts::refresh(std::uint64_t replaced) {
    const std::lock_guard lock(shared_->mutex);
    shared_->wanted = replaced;
    shared_->asked.notify_all();
}

HostFacts::Facts HostFacts::latest() const {
    const std::lock_guard lock(shared_->mutex);
    return shared_->facts;
}

}  // namespace totem::daemon
