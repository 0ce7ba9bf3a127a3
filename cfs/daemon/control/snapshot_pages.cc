#include "cfs/daemon/control/snapshot_pages.h"

#include <chrono>

namespace cfs {

namespace {

constexpr std::size_t kSnapshotsMax = 8;
constexpr std::chrono::seconds kSnapshotTimeout{30};

}  // namespace

control::Reply SnapshotPages::answer(Instant now, const control::Request& request, Files& files) {
    if (request.offset == 0) {
        sessions_.erase(request.set);
        if (sessions_.size() >= kSnapshotsMax) {
            return {"too many backups are under way on this node: try again in 30 s"};
        }
        sessions_.emplace(request.set, Session{TreeStream(files.snapshot())});
    }
    const auto found = sessions_.find(request.set);
    if (found == sessions_.end() || found->second.offset != request.offset) {
        return {"cfsd has dropped the snapshot, after a restart or a pause of 30 s: try again"};
    }
    Session& session = found->second;
    control::Reply reply{.data = session.stream.read(control::kPageBytes)};
    session.offset += reply.data.size();
    session.deadline = now + kSnapshotTimeout;
    if (session.stream.at_end()) {
        sessions_.erase(found);
    } else {
        reply.next = session.offset;
    }
    return reply;
}

std::optional<Instant> SnapshotPages::expire(Instant now) {
    std::erase_if(sessions_, [&](const auto& each) { return each.second.deadline <= now; });
    std::optional<Instant> next;
    for (const auto& [name, session] : sessions_) {
        next = totem::earlier(next, std::optional(session.deadline));
    }
    return next;
}

}  // namespace cfs
