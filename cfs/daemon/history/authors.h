// Authors: finds out who is behind the changes that this node's mount submits, and collects those
// that were applied for the AuthorRelay.
//
// Safe in any thread, and nothing here waits for a caller. It keeps no command line and no text of
// the cluster log, since those hold passwords.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <vector>

#include "cfs/daemon/history/caller.h"
#include "cfs/daemon/history/process_names.h"
#include "cfs/daemon/history/proxmox_users.h"
#include "cfs/daemon/inbox.h"
#include "cfs/fuse/files.h"

namespace cfs {

class Authors {
  public:
    // An operation of this node that has succeeded.
    struct Applied {
        std::shared_ptr<const Caller> caller;
        std::uint64_t time = 0;  // of the operation
        Outcome outcome{};
    };

    // As Files::identify().
    [[nodiscard]] AuthorId identify(std::uint32_t thread, std::uint32_t uid, std::string_view path);
    // Null for AuthorId::kNone, and after kRemembered later ids.
    [[nodiscard]] std::shared_ptr<const Caller> find(AuthorId id) const;

    // As in GuestEdits.
    void on_log_entry(Instant now, const LogEntry& entry);
    void on_refresh(std::uint32_t process);

    // `completion`, which first puts the change into applied() if it has succeeded.
    [[nodiscard]] Files::Completion noting(AuthorId author, std::uint64_t time,
                                           Files::Completion completion);
    // The same for a change that cfsd makes by itself.
    [[nodiscard]] Files::Completion noting_own(std::uint64_t time, Files::Completion completion);
    [[nodiscard]] Inbox<Applied>& applied() noexcept { return applied_; }

  private:
    static constexpr std::size_t kRemembered = 1024;

    // What is known at once.
    struct Facts {
        ProcessName name;
        std::uint32_t login = 0;
        std::string user;
    };
    // The last author that a process was.
    struct Recent {
        Facts facts;
        AuthorId id = AuthorId::kNone;
        Instant since{};
    };

    [[nodiscard]] std::shared_ptr<const Caller> find_locked(AuthorId id) const;
    [[nodiscard]] bool still_holds(const Recent& recent, const Facts& facts, Instant now) const;
    [[nodiscard]] std::shared_ptr<const Caller> make_caller(const Facts& facts, Instant now);

    // The look-up of a login's name, which later callers share.
    struct Login {
        std::shared_ptr<const Caller> caller;
        Instant since{};
    };

    mutable std::mutex mutex_;
    ProcessNames names_;  // by mutex_, as all but the last two
    GuestEdits edits_;
    std::map<std::uint32_t, Recent> recent_;                           // by process
    std::map<std::uint32_t, Login> logins_;                            // by uid
    std::vector<std::shared_ptr<const Caller>> callers_{kRemembered};  // a ring, by id
    std::uint64_t last_id_ = 0;
    SlowReads slow_reads_;
    Inbox<Applied> applied_;
};

}  // namespace cfs
