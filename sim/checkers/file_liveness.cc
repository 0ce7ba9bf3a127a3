#include "sim/checkers/file_liveness.h"

#include <algorithm>
#include <chrono>
#include <string>

namespace sim {

namespace {

// Clocks may be a tenth slow.
constexpr std::chrono::seconds kAnswerMax{12};

}  // namespace

void FileLiveness::check_waits(const Where& where) {
    const Replica& replica = replicas_[where.node];
    for (const auto& [ticket, asked] : replica.asked) {
        const Duration waited = where.at - std::max(asked, replica.waits_from);
        if (waited > kAnswerMax) {
            violate(where, "S5",
                    "wish " + std::to_string(ticket) + " without an answer for " +
                        std::to_string(waited / std::chrono::seconds{1}) + " s");
        }
    }
}

void FileLiveness::on(const FileStatus& event) {
    Replica& replica = replicas_[event.where.node];
    if (replica.epoch != event.status->epoch) {
        replica.epoch = event.status->epoch;
        replica.waits_from = event.where.at;
    }
}

void FileLiveness::on(const FilesDue& event) {
    check_waits(event.where);
    if (event.status == nullptr) {
        violate(event.where, "L9", "no cfsd long after the heal");
    } else if (event.enough && ledger_->trusted()) {
        check_writable(event);
    }
}

void FileLiveness::check_writable(const FilesDue& event) {
    const cfs::Status& status = *event.status;
    if (status.obstacle == cfs::Obstacle::kFounding && event.members != all_nodes(nodes_)) {
        return;  // rightly, as its promise is on its disk for good
    }
    if (status.obstacle != cfs::Obstacle::kNone) {
        std::string waited;
        for (const NodeId id : status.waiting_for) {
            waited += " " + std::to_string(totem::raw(id));
        }
        violate(
            event.where, waited.empty() ? "L8" : "L9",
            "not writable long after the heal: " + std::string(cfs::to_string(status.obstacle)) +
                ", waiting for" + (waited.empty() ? " nobody" : waited));
    } else if (status.synced.size() != count_of(event.members)) {
        violate(event.where, "L9",
                std::to_string(status.synced.size()) + " synced of " + members_text(event.members) +
                    " long after the heal");
    } else if (!event.probed) {
        violate(event.where, "L9", "a probe was not acknowledged");
    }
}

}  // namespace sim
