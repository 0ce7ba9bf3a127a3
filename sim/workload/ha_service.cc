#include "sim/workload/ha_service.h"

#include <algorithm>
#include <memory>

#include "cfs/core/replica/quorum_check.h"
#include "sim/workload/path_request.h"
#include "totem/core/text.h"

namespace sim {

namespace {

constexpr const char* kHaSuffix = ".tmp.1";

}  // namespace

HaService::HaService(std::uint64_t ticket, const std::string& lock)
    : steps_{{Call::kCheckQuorum},
             {Call::kCreateOrWrite, "/priv/lock/" + lock},
             {Call::kCheckQuorum}},
      ticket_(ticket) {}

HaService HaService::agent(std::uint32_t node) {
    const std::string host = totem::text("host{}", node + 1);
    HaService service(kTickets * (node + 1) + kFirstTicket, "ha_agent_" + host + "_lock");
    service.add_replacement("/nodes/" + host + "/lrm_status", false);
    return service;
}

HaService HaService::manager(std::uint32_t node) {
    const std::string domain = "/priv/lock/domain-ha";
    HaService service(kTickets * (node + 1) + kFirstTicket * 3 / 2, "ha_manager_lock");
    service.steps_.push_back({Call::kCreateOrWrite, domain});
    service.add_replacement("/ha/crm_commands", true);
    service.steps_.push_back({Call::kRemoveLock, domain});
    service.add_replacement("/ha/manager_status", false);
    return service;
}

void HaService::add_replacement(const std::string& path, bool empty) {
    steps_.push_back({Call::kCreateOrWrite, path + kHaSuffix, empty ? 2U : 3U});
    steps_.insert(steps_.end(), empty ? 0 : 1, {Call::kCreateOrWrite, path + kHaSuffix});
    steps_.push_back({Call::kRename, path + kHaSuffix});
}

void HaService::on_restart(Instant now) {
    waits_ = checks_ = false;
    while (due_ && *due_ < now) {
        fail(*due_);
    }
}

std::optional<Instant> HaService::due() const {
    if (checks_ && due_) {
        return *due_ + cfs::kQuorumCheckWaitMax;
    }
    return waits_ ? std::nullopt : due_;
}

void HaService::see(bool writable, bool accepting) {
    checks_ = checks_ && cfs::quorum_check_waits(writable, accepting, {});
}

std::optional<std::uint64_t> HaService::act(Instant now, bool quorate, bool accepting) {
    while (due_ && now >= due().value_or(Instant::max())) {
        if (steps_[step_].call != Call::kCheckQuorum) {
            // A host that was frozen begins its round late.
            tries_since_ = due_ == tries_since_ ? now : tries_since_;
            waits_ = true;
            return ++ticket_;
        }
        checks_ = cfs::quorum_check_waits(quorate, accepting, checks_ ? now - *due_ : Duration{});
        due_ = now;
        if (quorate) {
            succeed(now);
        } else if (!checks_) {
            fail(now);
        }
    }
    return std::nullopt;
}

FileCallers::Act HaService::request(const cfs::TreeView& tree, const FilePlace& place,
                                    bool defers) {
    const auto& [call, path, replace] = steps_[step_];
    const std::size_t bytes = replace == 3 ? sizeof(ticket_) : 0;
    const auto put =
        defers && replace != 0 ? deferred_replace(path, ticket_, bytes, tree, place) : std::nullopt;
    puts_ = put.has_value();
    if (put) {
        return *put;
    }
    const cfs::EntryRef found = tree.resolve(path);
    if (call == Call::kCreateOrWrite || !found) {
        const PathRequest next = request_for(path, ticket_, tree, place);
        prepares_ = !next.last || call != Call::kCreateOrWrite;
        return next.act;
    }
    prepares_ = false;
    const auto change = std::make_shared<FileWish>();
    const cfs::Inode parent = found->parent;
    change->opened = {{parent, place, path.substr(0, path.rfind('/'))}};
    change->name = path.substr(path.rfind('/') + 1);
    change->lock = call == Call::kRemoveLock;
    if (change->lock) {
        change->change = cfs::RemoveDirectory{parent, change->name};
    } else {
        change->other_name = change->name.substr(0, change->name.rfind(kHaSuffix));
        change->change = cfs::Rename{parent, change->name, parent, change->other_name};
    }
    return {0, ticket_, change};
}

void HaService::answered(Instant now, std::uint64_t ticket, bool written, bool not_found) {
    if (ticket != ticket_ || !waits_) {
        return;
    }
    waits_ = false;
    due_ = now;
    if (!written) {
        fail(now);
    } else if (puts_) {
        if (!not_found) {
            step_ += steps_[step_].replace - 1;
            succeed(now);
        }
    } else if (!prepares_) {
        succeed(now);
    } else if (step_ == kRenewal) {
        renewals_.push_back(now);  // a real cluster has had the lock's directory for long
    }
}

void HaService::succeed(Instant now) {
    if (step_ == kRenewal) {
        renewals_.push_back(now);
    }
    tries_since_ = now;
    if (++step_ == steps_.size()) {
        end_round(now);
    }
}

// A renewal is tried each second for 5 s. After that, the service checks for quorum every 5 s.
void HaService::fail(Instant now) {
    constexpr std::chrono::seconds kRetry{5};
    if (step_ > kRenewal) {
        end_round(now);
    } else if (step_ == kRenewal && now < tries_since_ + kRetry) {
        due_ = now + std::chrono::seconds{1};
    } else {
        if (step_ == kRenewal) {
            losses_.push_back(now);
        }
        step_ = 0;
        due_ = now + kRetry;
    }
}

void HaService::end_round(Instant now) {
    step_ = kRenewal;
    begin(std::max(now, renewals_.back() + kRound));
}

}  // namespace sim
