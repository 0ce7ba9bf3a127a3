#include "cfs/core/replica/disk_waits.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <string>
#include <utility>

#include "cfs/core/replica/histories/lineage.h"

namespace cfs::replication {

struct DiskWaits::Facts {
    const WaitingCall& call;
    const Record& record;
    const Turns& turns;
    const DiskWatch& disks;
    const HaServices& ha;
    const Migrations& migrations;
    Instant now;

    [[nodiscard]] std::optional<Instant> now_if(bool applies) const {
        return applies ? std::optional(now) : std::nullopt;
    }
    [[nodiscard]] bool takes_lock() const {
        return has_kind<MakeDirectory>(record) && names_a_lock(record.subject) &&
               record.outcome.error == Errno::kOk;
    }
};

namespace {

using WaitFacts = DiskWaits::Facts;

// Proxmox waits 10 s for a lock, and has at least a second left for its last try.
constexpr std::chrono::seconds kLockWait{5};
constexpr std::chrono::milliseconds kLastTryWait{500};
// Times since a service last fed the watchdog. Once it is overdue, a change waits only briefly.
constexpr std::chrono::seconds kServiceOverdue{25};
// Only the recovery of guests needs their directories.
constexpr std::chrono::seconds kServiceOverdueForGuests{30};
// Even a queue of brief waits is too long from here on.
constexpr std::chrono::seconds kServiceUrgent{35};
constexpr std::chrono::seconds kBriefWait{1};
// After a migration's last lookup. Proxmox sleeps for a second between two tries of a lock.
constexpr std::chrono::seconds kMigrationIsActive{2};

// Such as /nodes/NAME/qemu-server/100.conf. Of a rename, the old name counts.
bool is_below_a_node(std::string_view subject) {
    const std::string_view path = subject.substr(0, subject.find(" -> "));
    return path.starts_with("/nodes/") && std::ranges::count(path, '/') > 3;
}

std::optional<Instant> is_no_write(const WaitFacts& of) {
    return of.now_if(!of.takes_lock() && !is_write(of.record));
}

std::optional<Instant> has_no_caller(const WaitFacts& of) { return of.now_if(of.call.abandoned); }

std::optional<Instant> is_temporary(const WaitFacts& of) { return of.now_if(of.call.temporary); }

std::optional<Instant> is_part_of_a_save(const WaitFacts& of) { return of.now_if(of.call.saves); }

std::optional<Instant> makes_room_for_a_save(const WaitFacts& of) {
    const std::string& names = of.record.subject;
    const std::string old_name = names.substr(0, names.find(" -> "));
    return of.now_if(names == old_name + " -> " + old_name + "~");
}

std::optional<Instant> is_of_ha(const WaitFacts& of) {
    const bool status_file = is_write(of.record) && !is_change(of.record);
    return of.now_if(is_service_lock(of.record.subject) || status_file ||
                     of.ha.run_in(of.call.process, of.now));
}

std::optional<Instant> could_hold_up_ha(const WaitFacts& of) {
    const auto overdue =
        is_below_a_node(of.record.subject) ? kServiceOverdueForGuests : kServiceOverdue;
    return of.ha.fed_behind(of.record.subject, of.turns, of.now).transform([&](Instant fed) {
        return std::clamp<Instant>(of.call.since + kBriefWait, fed + overdue, fed + kServiceUrgent);
    });
}

std::optional<Instant> is_of_a_migration(const WaitFacts& of) {
    return of.now_if(of.migrations.run_in(of.call.process) &&
                     is_changed_in_a_pause(of.record.subject));
}

std::optional<Instant> could_hold_up_a_migration(const WaitFacts& of) {
    const std::optional<Instant> lookup = of.migrations.last_lookup();
    return of.now_if(lookup && of.now < *lookup + kMigrationIsActive &&
                     !of.migrations.run_in(of.call.process));
}

std::optional<Instant> takes_another_lock(const WaitFacts& of) {
    if (!of.takes_lock()) {
        return std::nullopt;
    }
    const Instant by_tries = std::max(of.call.first_try.value_or(of.call.since) + kLockWait,
                                      of.call.since + kLastTryWait);
    return std::min(by_tries, of.disks.behind_since() + kLockWait);
}

std::optional<Instant> is_on_half_of_the_disks(const WaitFacts& of) {
    return of.now_if(of.disks.half_is_enough() && of.call.turn <= of.turns.on_half());
}

constexpr std::array kDiskWaitCases = std::to_array<DiskWaits::Case>({
    {"A refusal, or the release or renewal of a lock", "none",
     "A refusal promises nothing. If the others are lost, a lock expires, as after a crash.",
     is_no_write},
    {"A change whose caller has been killed", "none", "No program learns of its result.",
     has_no_caller},
    {"Storing a deferred file under its temporary name", "none", "Its rename will wait.",
     is_temporary},
    {"Emptying a file, and the writes through the same open file", "none",
     "Readers would find the file half written. Its `close` or `fsync` waits instead.",
     is_part_of_a_save},
    {"Renaming `NAME` to `NAME~`", "none",
     "vim saves so, and readers would find no file. Creating `NAME` then counts as emptying it.",
     makes_room_for_a_save},
    {"HA's locks and status files, and any change by one of its services", "none",
     "The watchdog would reset the node.", is_of_ha},
    {"A change that could hold up a service of HA", "until the service is overdue, and then 1 s",
     "The change keeps a directory or a lock that the service may need.", could_hold_up_ha},
    {"A migration's changes of guests' files, of `replication.cfg` and of its lock", "none",
     "The guest is paused meanwhile.", is_of_a_migration},
    {"Any other program's change, within 2 s after a migration on its node has looked up a name",
     "none", "The change keeps a directory or a lock that the paused migration may need.",
     could_hold_up_a_migration},
    {"Taking any other lock", "until the disks are 5 s behind, or its process has tried for 5 s",
     "Proxmox gives up after 10 s, and would leave the lock behind.", takes_another_lock},
    {"A change that disks with half of all votes have", "until the other disks are 0.5 s behind",
     "A pair has no spare disk, so a stalled one counts as a node that is off.",
     is_on_half_of_the_disks},
});

}  // namespace

std::span<const DiskWaits::Case> DiskWaits::cases() { return kDiskWaitCases; }

std::optional<Instant> DiskWaits::note(const Submit& request, const TreeView& tree) {
    if (!std::exchange(asked_, true)) {
        ha_.inherit(tree, request.time, context_->now());
    }
    return tries_.note(request.change, request.process, tree, context_->now());
}

void DiskWaits::note(const Record& record, std::uint32_t process, const TreeView& tree) {
    ha_.note(record, process, context_->now());
    migrations_.note(record, process, tree);
    if (has_kind<Truncate>(record)) {
        disks_->note_truncation();
    }
}

bool DiskWaits::waits(const WaitingCall& call, const Turns& turns) const {
    if (call.turn <= turns.on_disks()) {
        return false;
    }
    const Facts facts{call, *call.record, turns, *disks_, ha_, migrations_, context_->now()};
    return std::ranges::all_of(cases(), [&](const Case& row) {
        const std::optional<Instant> end = row.ends(facts);
        return !end || context_->before(*end);
    });
}

}  // namespace cfs::replication
