// Diagnosis records: they are read, stored again, and explained.
#include "health/changes.h"
#include "health/problems.h"
#include "tests/fuzz/target.h"

namespace health::fuzzing {

namespace {

using fuzz::as_text;
using fuzz::Buffer;
using fuzz::buffer_of;
using fuzz::Buffers;
using fuzz::data_file;
using fuzz::joined;
using fuzz::split;

// The last part that is valid serves as the present state.
void run(fuzz::Bytes input) {
    std::vector<Records> all;
    for (const Buffer& part : split(input)) {
        if (auto records = decode_records(as_text(part))) {
            TOTEM_CHECK(decode(encode(records->events)) == records->events);
            all.push_back(std::move(*records));
        }
    }
    if (all.empty()) {
        return;
    }
    const Records& records = all.front();
    Journal journal(records.self);
    for (const Event& event : records.events) {
        journal.add(event);
    }
    TOTEM_CHECK(decode_records(journal.text()).has_value());
    static_cast<void>(explain_changes(records, 10));
    static_cast<void>(explain_downtime(records, "boot"));
    Situation situation;
    situation.members = {NodeId{1}, NodeId{2}};
    situation.missing = {NodeId{3}};
    situation.present = all.back();
    static_cast<void>(explain_problems(records, situation));
}

// Real records, and the same with an event of each kind, by this node and by another.
Buffers seeds() {
    const Buffer real = data_file("pvecm/totemd_records");
    const Event last = decode_records(as_text(real))->events.back();
    Buffers all{real};
    for (unsigned kind = 0; kind <= static_cast<unsigned>(Kind::kPeer); ++kind) {
        Event event = last;
        event.kind = static_cast<Kind>(kind);
        event.what = "down";
        event.in = event.out = "dead";
        event.network = event.duration = event.heard = event.echoed = event.fresh = 1;
        event.version = event.newer = event.loss_in = event.mtu_in = event.latency_us = 1;
        event.left = event.failed = {NodeId{3}};
        Journal journal(NodeId{1});
        for (const auto& [node, peer] : {std::pair(1U, 3U), std::pair(3U, 1U)}) {
            event.node = NodeId{node};
            event.peer = NodeId{peer};
            journal.add(event);
        }
        const std::string text = journal.text();
        all.push_back(buffer_of(text));
        all.push_back(
            joined({buffer_of(std::string(as_text(real)) + encode(event)), buffer_of(text)}));
    }
    return all;
}

}  // namespace

}  // namespace health::fuzzing

fuzz::Target fuzz::diagnosis_target() {
    return {"diagnosis", health::fuzzing::run, health::fuzzing::seeds};
}
