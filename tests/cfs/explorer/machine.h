// Machine: a real replica with a disk in memory and a clock of its own.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cfs/core/replica/replica.h"
#include "cfs/core/tree/stored_state.h"
#include "tests/cfs/explorer/moves.h"

namespace cfs::explorer {

struct Disk {
    StoredState database;
    FileSet files = 0;
    FileSet saved = 0;      // in divergent changes that `pvecm status` reports
    bool imported = false;  // the database is an import that has followed no epoch yet

    void commit(const Batch& batch);
    // A new disk with an import of this one's files.
    [[nodiscard]] Disk as_import() const;
};

class Machine {
  public:
    using Messages = std::vector<std::vector<std::byte>>;

    explicit Machine(unsigned node) : node_(node) {}

    void boot();
    void power_off();
    // Needs a machine that is off.
    void replace_disk(const Disk& disk) { disk_ = disk_without_backlog_ = disk; }

    void step(ReplicaInput input);
    // Returns whether a commit was waiting.
    bool finish_commit();
    [[nodiscard]] Messages take_multicasts() { return std::exchange(multicasts_, {}); }
    // The time until the replica's deadline, or `limit` if that is less.
    [[nodiscard]] totem::Duration time_to_deadline(totem::Duration limit) const;
    void pass(totem::Duration time);

    [[nodiscard]] unsigned node() const { return node_; }
    [[nodiscard]] Process process() const { return {NodeId{node_}, boots_}; }
    [[nodiscard]] bool is_on() const { return replica_.has_value(); }
    [[nodiscard]] const Replica& replica() const { return *replica_; }
    [[nodiscard]] const Disk& disk() const { return disk_; }
    // The disk as it was before its files last changed, but no older than the last boot.
    [[nodiscard]] const Disk& disk_without_backlog() const { return disk_without_backlog_; }

    // What the replicas of all boots have done.
    [[nodiscard]] FileSet acknowledged() const { return acknowledged_; }
    [[nodiscard]] bool saw_override() const { return saw_override_; }
    [[nodiscard]] std::string_view broken_invariant() const { return broken_invariant_; }

  private:
    unsigned node_;
    std::uint32_t boots_ = 0;
    Instant now_{};
    std::optional<Replica> replica_;
    std::optional<Instant> deadline_;
    Messages multicasts_;
    std::optional<Batch> commit_;
    Disk disk_;
    Disk disk_without_backlog_;
    FileSet acknowledged_ = 0;  // the ticket of a write is its file; that of any other request is 0
    bool saw_override_ = false;
    std::string broken_invariant_;
};

}  // namespace cfs::explorer
