#include "cfs/core/replica/ha_services.h"

#include <algorithm>
#include <chrono>
#include <string_view>
#include <utility>

#include "cfs/core/replica/histories/lineage.h"

namespace cfs::replication {

namespace {

constexpr std::string_view kManagerLock = "/priv/lock/ha_manager_lock";
constexpr std::chrono::seconds kWatchdogResets{60};

// A program that changes a file in `ha` holds a lock that the manager needs. One that takes a lock
// may be taking that one, or holds up its release, which changes the same directory.
bool can_hold_up_a_distant_manager(std::string_view subject) {
    return subject.starts_with("/ha/") || names_a_lock(subject);
}

}  // namespace

bool is_service_lock(std::string_view path) {
    return path == kManagerLock || (path.starts_with("/priv/lock/ha_agent_") &&
                                    path.ends_with("_lock") && names_a_lock(path));
}

void HaServices::inherit(const TreeView& tree, std::uint64_t time, Instant now) {
    const EntryRef locks = tree.resolve("/priv/lock");
    if (!locks || !locks->is_directory()) {
        return;
    }
    tree.visit_children(locks->inode, {}, [&](const EntryRef& lock) {
        const std::string path = "/priv/lock/" + lock->name;
        const std::uint64_t age = time - std::min(time, lock->mtime);
        if (is_service_lock(path) && std::cmp_less(age, kWatchdogResets.count())) {
            services_.try_emplace(path, Service{lock->writer, 0, now - std::chrono::seconds(age)});
        }
        return true;
    });
}

void HaServices::note(const Record& record, std::uint32_t process, Instant now) {
    if (record.outcome.error != Errno::kOk || !is_service_lock(record.subject)) {
        return;
    }
    // The manager also takes the lock of a node that it fences, which feeds nothing.
    const auto manager = services_.find(kManagerLock);
    const bool fences = process != 0 && manager != services_.end() &&
                        manager->second.process == process && record.subject != kManagerLock;
    if (!fences && has_kind<MakeDirectory, SetTime>(record)) {
        services_[record.subject] = {record.id.node, process, now};
    } else {
        services_.erase(record.subject);
    }
}

bool HaServices::run_in(std::uint32_t process, Instant now) const {
    const auto runs_in_process = [&](const auto& each) {
        return each.second.process == process && now < each.second.fed + kWatchdogResets;
    };
    return process != 0 && std::ranges::any_of(services_, runs_in_process);
}

// The kernel locks a directory while a name in it changes, which holds up this node's services.
std::optional<totem::Instant> HaServices::fed_behind(std::string_view subject, const Turns& turns,
                                                     Instant now) const {
    std::optional<Instant> oldest;
    for (const auto& [lock, service] : services_) {
        const bool held_up = service.node == self_ ||
                             (lock == kManagerLock && can_hold_up_a_distant_manager(subject) &&
                              turns.synced(service.node));
        if (held_up && now < service.fed + kWatchdogResets) {
            oldest = totem::earlier(oldest, std::optional(service.fed));
        }
    }
    return oldest;
}

}  // namespace cfs::replication
