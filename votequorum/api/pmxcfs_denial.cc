#include "votequorum/api/pmxcfs_denial.h"

#include <algorithm>
#include <iterator>
#include <utility>
#include <vector>

#include "totem/core/pmxcfs_groups.h"
#include "totem/core/votes.h"

namespace votequorum {

using totem::group::CpgService;
using totem::group::GroupName;
using totem::group::Outbox;

namespace {

auto members_of(const CpgService& groups, std::string_view name) {
    return groups.table().members(GroupName(name));
}

}  // namespace

PmxcfsDenial::PmxcfsDenial(CpgService& groups, QuorumDoor& door) : groups_(&groups), door_(&door) {
    door_->set_filter(this);
}

PmxcfsDenial::~PmxcfsDenial() { door_->set_filter(nullptr); }

// Only a replica quorum begins a denial. Its loss alone does not end one: the files of this pmxcfs
// are no newer because a cfsd restarts. A majority of pmxcfs means that the cluster moves back.
PmxcfsDenial::Pids PmxcfsDenial::to_deny() const {
    const auto all = members_of(*groups_, totem::kPmxcfsGroup);
    const bool lasts =
        active() && !cfsd_is_gone_ &&
        !totem::Votes{all.size(), groups_->ring_members().size()}.is_majority(totem::Tie::kLoses);
    Pids pids;
    if (all.empty() || (!lasts && members_of(*groups_, totem::kReplicaQuorumGroup).empty())) {
        return pids;
    }
    for (const totem::group::CpgProcess& process : all) {
        if (process.node == groups_->self()) {
            pids.insert(process.pid);
        }
    }
    return pids;
}

void PmxcfsDenial::step(Outbox& out) {
    ticked_ = false;
    if (active() && members_of(*groups_, totem::kReplicaGroup).empty()) {
        no_cfsd_since_ = no_cfsd_since_.value_or(out.now());
    } else {
        no_cfsd_since_.reset();
    }
    cfsd_is_gone_ = no_cfsd_since_ && out.now() >= *no_cfsd_since_ + kRestartTime;

    const Pids before = std::exchange(denied_, to_deny());
    std::vector<std::uint32_t> changed;
    std::ranges::set_symmetric_difference(before, denied_, std::back_inserter(changed));
    for (const std::uint32_t pid : changed) {
        door_->notify(pid, out);
    }
    if (before.empty() && active()) {
        totem::group::Notice notice;
        notice.kind = totem::group::Notice::Kind::kConfigurationError;
        notice.text =
            "pmxcfs gets no quorum on this node, because cfsd serves /etc/pve in this cluster. "
            "Unless you are moving the cluster back to pmxcfs, install the package quorate here "
            "and run: quorate-move to-cfsd --local";
        out.notice(std::move(notice));
    }
    announce(out);
}

// A join that is refused now is repeated at the next tick.
void PmxcfsDenial::announce(Outbox& out) {
    const GroupName group(totem::kDeniedGroup);
    const Pids before = std::exchange(announced_, {});
    for (const std::uint32_t pid : before) {
        if (!denied_.contains(pid)) {
            groups_->leave(group, pid, totem::group::CpgReason::kLeave, out);
        }
    }
    for (const std::uint32_t pid : denied_) {
        if (before.contains(pid) || groups_->join(group, pid, out) == CpgService::Join::kSent) {
            announced_.insert(pid);
        }
    }
}

}  // namespace votequorum
