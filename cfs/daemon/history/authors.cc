#include "cfs/daemon/history/authors.h"

#include <array>
#include <fcntl.h>
#include <pwd.h>
#include <unistd.h>
#include <utility>

#include "cfs/core/tree/ha_status.h"
#include "cfs/daemon/instants.h"
#include "totem/core/text.h"

namespace cfs {

namespace {

// For so long, the name of a uid is not looked up again.
constexpr std::chrono::minutes kLoginValidFor{1};

// The number if it has no name.
std::string login_name(std::uint32_t uid) {
    passwd entry{};
    passwd* found = nullptr;
    std::vector<char> buffer(16384);
    ::getpwuid_r(uid, &entry, buffer.data(), buffer.size(), &found);
    return found != nullptr && *found->pw_name != '\0'
               ? std::string(found->pw_name).substr(0, file_history::kAuthorTextBytesMax)
               : std::to_string(uid);
}

void add_task(Caller& caller, const totem::net::FileDescriptor& cmdline) {
    std::array<char, 1024> title{};
    const ssize_t size = ::pread(cmdline.get(), title.data(), title.size(), 0);
    const auto task = task_in_title({title.data(), size > 0 ? static_cast<std::size_t>(size) : 0});
    caller.complete([&task](Caller::Author& author) {
        if (task) {
            author.user = task->user;
            author.task = task->type;
        }
    });
}

void add_login(Caller& caller, Caller& shared, std::uint32_t uid) {
    const auto add = [name = login_name(uid)](Caller::Author& author) { author.login = name; };
    caller.complete(add);
    shared.complete(add);
}

// False if the caller goes without that fact.
bool start_read(SlowReads& reads, Caller& caller, std::function<void()> read) {
    const bool started = reads.start(std::move(read));
    if (!started) {
        caller.complete([](Caller::Author& /*author*/) {});
    }
    return started;
}

// Opening takes no lock, and ties the read to this process even if its number is given again.
std::function<void()> title_read(std::shared_ptr<Caller> caller, std::uint32_t process) {
    const std::string path = totem::text("/proc/{}/cmdline", process);
    auto file =
        std::make_shared<totem::net::FileDescriptor>(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
    return [caller = std::move(caller), file = std::move(file)] { add_task(*caller, *file); };
}

}  // namespace

AuthorId Authors::identify(std::uint32_t thread, std::uint32_t uid, std::string_view path) {
    // FUSE gives 0 for a caller outside this pid namespace.
    if (thread == 0 || is_ha_status(path)) {
        return AuthorId::kNone;
    }
    const Instant now = clock_now();
    const std::scoped_lock lock(mutex_);
    const auto name = names_.read(thread);
    if (!name) {
        return AuthorId::kNone;
    }
    Facts facts{*name, name->login.value_or(uid), edits_.user_of(now, name->process, path)};
    if (recent_.size() >= kRemembered) {
        recent_.clear();
    }
    Recent& recent = recent_[name->process];
    if (!still_holds(recent, facts, now)) {
        callers_[++last_id_ % kRemembered] = make_caller(facts, now);
        recent = {std::move(facts), AuthorId{last_id_}, now};
    }
    return recent.id;
}

// All workers of a node have the same name, so each change reads the title anew. But a process
// whose title cannot be read gets only one thread.
bool Authors::still_holds(const Recent& recent, const Facts& facts, Instant now) const {
    const auto caller = find_locked(recent.id);
    if (!caller || recent.facts.name.program != facts.name.program ||
        recent.facts.login != facts.login || recent.facts.user != facts.user ||
        now >= recent.since + kLoginValidFor) {
        return false;
    }
    return !facts.name.program.starts_with(kTaskTitle) || !caller->is_complete();
}

std::shared_ptr<const Caller> Authors::make_caller(const Facts& facts, Instant now) {
    std::erase_if(logins_, [now](const auto& each) {
        return now >= each.second.since + kLoginValidFor && each.second.caller->is_complete();
    });
    // While an earlier look-up hangs, the number has to do.
    const auto login = logins_.find(facts.login);
    const bool known = login != logins_.end() && login->second.caller->is_complete();
    const bool hangs = login != logins_.end() && now >= login->second.since + kSlowReadAtMost;
    const bool needs_name = !known && !hangs;
    const bool needs_title = facts.name.program.starts_with(kTaskTitle);
    auto caller = std::make_shared<Caller>(
        Caller::Author{facts.name.program.substr(0, file_history::kAuthorTextBytesMax),
                       known ? login->second.caller->author()->login : std::to_string(facts.login),
                       facts.user},
        (needs_name ? 1U : 0U) + (needs_title ? 1U : 0U));
    if (needs_title) {
        start_read(slow_reads_, *caller, title_read(caller, facts.name.process));
    }
    if (needs_name) {
        auto shared = std::make_shared<Caller>(Caller::Author{}, 1);
        const auto read = [caller, shared, uid = facts.login] { add_login(*caller, *shared, uid); };
        if (start_read(slow_reads_, *caller, read)) {
            logins_.emplace(facts.login, Login{std::move(shared), now});
        }
    }
    return caller;
}

Files::Completion Authors::noting_own(std::uint64_t time, Files::Completion completion) {
    const AuthorId self = identify(static_cast<std::uint32_t>(::getpid()), ::geteuid(), {});
    return noting(self, time, std::move(completion));
}

Files::Completion Authors::noting(AuthorId author, std::uint64_t time,
                                  Files::Completion completion) {
    auto caller = find(author);
    if (!caller) {
        return completion;
    }
    return [this, time, caller = std::move(caller),
            completion = std::move(completion)](const Done& done) {
        if (done.refusal == Refusal::kNone && done.outcome.error == Errno::kOk) {
            static_cast<void>(applied_.push({caller, time, done.outcome}));
        }
        completion(done);
    };
}

std::shared_ptr<const Caller> Authors::find(AuthorId id) const {
    if (id == AuthorId::kNone) {
        return nullptr;
    }
    const std::scoped_lock lock(mutex_);
    return find_locked(id);
}

std::shared_ptr<const Caller> Authors::find_locked(AuthorId id) const {
    const auto number = static_cast<std::uint64_t>(id);
    const bool remembered = number != 0 && last_id_ - number < kRemembered;
    return remembered ? callers_[number % kRemembered] : nullptr;
}

void Authors::on_log_entry(Instant now, const LogEntry& entry) {
    const std::scoped_lock lock(mutex_);
    edits_.on_log_entry(now, entry);
}

void Authors::on_refresh(std::uint32_t process) {
    const std::scoped_lock lock(mutex_);
    edits_.on_refresh(process);
}

}  // namespace cfs
