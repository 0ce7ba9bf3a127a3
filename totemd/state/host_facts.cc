#include "totemd/state/host_facts.h"

#include <cerrno>
#include <condition_variable>
#include <mutex>
#include <optional>
#include <string>
#include <thread>
#include <utility>

#include "reconfig/rejoin/confirmation.h"
#include "totem/config/load.h"
#include "totem/config/quorum_check.h"
#include "totem/process/process.h"
#include "totem/process/read_file.h"
#include "totemd/fetched_config.h"

namespace totem::daemon {

namespace {

namespace rejoin = reconfig::rejoin;

// It asks no resolver, so a node without a nodeid gives a digest that no running file has.
std::optional<rejoin::ReplacedEdit> edit_in(const std::string& text) {
    const config::LoadResult loaded = config::parse(text, "corosync.conf");
    if (!loaded.draft) {
        return std::nullopt;
    }
    const config::ClusterConfig& file = *loaded.draft;
    rejoin::Confirmed record{.file = {file.totem.config_version, rejoin::digest_of(text)}};
    for (const config::NodeConfig& node : file.nodes) {
        record.votes[NodeId{node.nodeid}] = node.quorum_votes;
    }
    if (!file.quorum.device.model.empty()) {
        record.device_votes = config::effective_device_votes(file);
    }
    return rejoin::ReplacedEdit{record.file, rejoin::votes_digest(record)};
}

}  // namespace

struct HostFacts::Shared {
    [[nodiscard]] Facts look(std::uint64_t replaced) {
        Facts found{uses_cfsd(line)};
        if (replaced == 0) {
            return found;
        }
        const auto text = process::read_file(rival_path(line.config_path(), replaced));
        if (!text) {
            found.removed_copy = text.error() == ENOENT ? replaced : 0;
            return found;
        }
        if (*text != copy) {
            copy = *text;
            edit = edit_in(copy);
        }
        found.replaced = edit;
        return found;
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
    std::string copy;  // as last read; it and its `edit` are only for the thread
    std::optional<rejoin::ReplacedEdit> edit;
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
    const std::scoped_lock lock(shared_->mutex);
    shared_->ended = true;
    shared_->asked.notify_all();
}

void HostFacts::refresh(std::uint64_t replaced) {
    const std::scoped_lock lock(shared_->mutex);
    shared_->wanted = replaced;
    shared_->asked.notify_all();
}

HostFacts::Facts HostFacts::latest() const {
    const std::scoped_lock lock(shared_->mutex);
    return shared_->facts;
}

}  // namespace totem::daemon
