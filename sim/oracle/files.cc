#include "sim/oracle/files.h"

#include "totem/core/text.h"

namespace sim::oracle {

namespace {

bool has_left(const Write& write) {
    return write.reply == Reply::kAcknowledged && write.effects == 0 && !write.destroyed;
}

}  // namespace

Verdict judge_effects(const Write& write) {
    if (write.effects > 1) {
        return Breach{"S6", write.name + " has happened twice"};
    }
    if (write.effects != 0 && write.reply == Reply::kRefused) {
        return Breach{"S6", write.name + " was refused and has happened"};
    }
    return {};
}

Verdict judge_saving(const Write& write) {
    if (has_left(write) && !write.saved) {
        return Breach{"S21", write.name + " is neither kept nor saved"};
    }
    return {};
}

Verdict judge_loss(const std::string& name, const Meeting& meeting) {
    const Side& kept = meeting.kept;
    if (meeting.forgotten || meeting.chosen) {
        return {};
    }
    if (meeting.lost.in_service) {
        return Breach{"S22", "a majority in unbroken service has lost " + name};
    }
    if (meeting.taken_over) {
        return Breach{"S22", name + " is dropped for the stale files of a keeper"};
    }
    if (meeting.lost_earlier) {
        return {};
    }
    if (!meeting.overridden) {
        return Breach{"S3", name + " was acknowledged and is lost"};
    }
    if (!kept.wrote) {
        return Breach{"S22", name + " is dropped for a side that wrote nothing"};
    }
    if (kept.in_service || kept.version >= meeting.lost.version ||
        (kept.majority && !meeting.versions_decide)) {
        return {};
    }
    return Breach{"S27", totem::text("{} is dropped for version {}, where pmxcfs keeps {}", name,
                                     kept.version, meeting.lost.version)};
}

Verdict judge(const Write& write, const Meeting& meeting) {
    const Verdict verdict =
        has_left(write) ? judge_loss(write.name, meeting) : judge_effects(write);
    return verdict ? verdict : judge_saving(write);
}

Verdict judge_conflict(const Conflict& conflict) {
    if (conflict.two_clusters || conflict.forgotten ||
        (conflict.both_wrote && !conflict.one_is_majority)) {
        return {};
    }
    return Breach{"S23", "a conflict, although no two sides wrote without a majority"};
}

Verdict judge_ending(std::span<const Ending> nodes) {
    for (const Ending& node : nodes) {
        if (!node.writable) {
            return Breach{"L9", "a node stays read-only"};
        }
        if (node.digest != nodes.front().digest) {
            return Breach{"S1", "the nodes end with different files"};
        }
    }
    return {};
}

}  // namespace sim::oracle
