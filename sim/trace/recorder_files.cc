// The lines of the trace about the replicated filesystem.
#include "sim/trace/recorder.h"

namespace sim {

namespace {

std::uint64_t digits(const FilePlace& place) {
    return place.position.epoch << 40U ^ place.digest.words[0];
}

}  // namespace

Recorder::Line Recorder::line(const FilesStarted& e) {
    return {"cfsd starts with {a} operations on its disk",
            e.where,
            {},
            e.place.position.index,
            digits(e.place),
            e.promise};
}
Recorder::Line Recorder::line(const FilesFailed& e) {
    return {
        "cfsd is gone ({a:killed|power cut|disk lost|disk restored|disk rolled back|disk "
        "cloned|bit flipped|disk of another cluster}); its disk holds operation {b}.{c}",
        e.where,
        {},
        static_cast<std::uint64_t>(e.fate),
        e.durable.position.epoch,
        e.durable.position.index};
}
Recorder::Line Recorder::line(const FileAsked& e) {
    return {"a caller submits request {a}",          e.where, {}, e.ticket,
            e.what ? e.what->change.index() + 1 : 0, 0};
}
Recorder::Line Recorder::line(const FileAnswered& e) {
    return {
        "request {a} is {b:done|refused: read-only|refused: busy|refused: disk full|timed out}, "
        "errno {c}",
        e.where,
        {},
        e.ticket,
        static_cast<std::uint64_t>(e.refusal),
        static_cast<std::uint64_t>(e.outcome.error)};
}
Recorder::Line Recorder::line(const FileApplied& e) {
    return {"cfsd applies operation {a}.{b}",
            e.where,
            {},
            e.record->position.epoch,
            e.record->position.index,
            e.record->time ^ e.record->state.words[0]};
}
Recorder::Line Recorder::line(const FileAdopted& e) {
    return {"cfsd replaces its state at index {a} with that of operation {b}.{c}",
            e.where,
            {},
            e.before.position.index,
            e.after.position.epoch,
            e.after.position.index};
}
Recorder::Line Recorder::line(const FileStored& e) {
    return {"cfsd has stored operation {a}.{b}, and its promise for epoch {c}",
            e.where,
            {},
            e.durable.position.epoch,
            e.durable.position.index,
            e.promise};
}
Recorder::Line Recorder::line(const FileStoreFailed& e) {
    return {"cfsd cannot store (error kind {a})", e.where, {},
            static_cast<std::uint64_t>(e.kind),   0,       0};
}
Recorder::Line Recorder::line(const FileStatus& e) {
    return {"files: {a:obstacle} (epoch {b}, {c} replicas in step)",
            e.where,
            {},
            static_cast<std::uint64_t>(e.status->obstacle),
            e.status->epoch,
            e.status->synced.size()};
}
Recorder::Line Recorder::line(const FileNotice& e) {
    return {"cfsd logs notice {a} about node {b}, number {c}",
            e.where,
            {},
            static_cast<std::uint64_t>(e.kind),
            totem::raw(e.node),
            e.number};
}
Recorder::Line Recorder::line(const FileRead& e) {
    return {"caller {a} reads the state of operation {b}.{c}",
            e.where,
            {},
            e.caller,
            e.place.position.epoch,
            e.place.position.index};
}
Recorder::Line Recorder::line(const FileVotes& e) {
    return {"cfsd expects {a} of {b} votes", e.where, {}, e.expected, e.total, 0};
}
Recorder::Line Recorder::line(const FileSideChosen& e) {
    return {"the administrator keeps the side of node {a}", e.where, {}, e.kept + 1U, 0, 0};
}
Recorder::Line Recorder::line(const FilesWoke& e) {
    return {"cfsd runs again", e.where, {}, 0, 0, 0};
}
Recorder::Line Recorder::line(const FilesDue& e) {
    return {
        "cfsd is checked, connected with {a:nodes}",
        e.where,
        {},
        e.members,
        e.status == nullptr ? ~std::uint64_t{0} : static_cast<std::uint64_t>(e.status->obstacle),
        (e.enough ? 2U : 0U) | (e.probed ? 1U : 0U)};
}
Recorder::Line Recorder::line(const FilesSettled& e) {
    return {"cfsd has settled with {a:nodes} at operation {b}.{c}",
            e.where,
            {},
            e.members,
            e.place.position.epoch,
            e.place.position.index};
}

}  // namespace sim
