#include "cfs/core/replica/ha_needs.h"

#include <algorithm>
#include <chrono>
#include <string_view>
#include <utility>

#include "cfs/core/replica/histories/lineage.h"

namespace cfs::replication {

namespace {

constexpr std::string_view kManagerLock = "/priv/lock/ha_manager_lock";

// Times since a service last fed the watchdog. Once it is overdue, a change waits only briefly.
constexpr std::chrono::seconds kServiceOverdue{25};
// Only the recovery of guests needs their directories.
constexpr std::chrono::seconds kServiceOverdueForGuests{30};
// Even a queue of brief waits is too long from here on.
constexpr std::chrono::seconds kServiceUrgent{35};
constexpr std::chrono::seconds kWatchdogResets{60};
constexpr std::chrono::seconds kBriefWait{1};

bool is_service_lock(std::string_view path) {
    return path == kManagerLock || (path.starts_with("/priv/lock/ha_agent_") &&
                                    path.ends_with("_lock") && names_a_lock(path));
}

// Such as /nodes/NAME/qemu-server/100.conf. Of a rename, the old name counts.
bool is_below_a_node(std::string_view subject) {
    const std::string_view path = subject.substr(0, subject.find(" -> "));
    return path.starts_with("/nodes/") && std::ranges::count(path, '/') > 3;
}

// A program that changes a file in `ha` holds a lock that the manager needs. One that takes a lock
// may be taking that one, or holds up its release, which changes the same directory.
bool can_hold_up_a_distant_manager(std::string_view subject) {
    return subject.starts_with("/ha/") || names_a_lock(subject);
}

}  // namespace

void HaNeeds::inherit(const TreeView& tree, std::uint64_t time, Instant now) {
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

void HaNeeds::note(const Record& record, std::uint32_t process, Instant now) {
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

// The manager moves all guests of a fenced node in one round, and cannot cope with a timeout.
bool HaNeeds::includes(const Record& record, std::uint32_t process, Instant now) const {
    const auto runs_in_process = [&](const auto& each) {
        return each.second.process == process && now < each.second.fed + kWatchdogResets;
    };
    return is_service_lock(record.subject) || (is_write(record) && !is_change(record)) ||
           (process != 0 && std::ranges::any_of(services_, runs_in_process));
}

// The kernel locks a directory while a name in it changes, which holds up this node's services.
std::optional<totem::Instant> HaNeeds::gives_way_at(const Record& record, Instant since,
                                                    const Turns& turns, Instant now) const {
    const auto overdue =
        is_below_a_node(record.subject) ? kServiceOverdueForGuests : kServiceOverdue;
    std::optional<Instant> first;
    for (const auto& [lock, service] : services_) {
        const bool held_up =
            service.node == self_ ||
            (lock == kManagerLock && can_hold_up_a_distant_manager(record.subject) &&
             turns.synced(service.node));
        if (held_up && now < service.fed + kWatchdogResets) {
            const auto at = std::clamp<Instant>(since + kBriefWait, service.fed + overdue,
                                                service.fed + kServiceUrgent);
            first = totem::earlier(first, std::optional(at));
        }
    }
    return first;
}

}  // namespace cfs::replication
