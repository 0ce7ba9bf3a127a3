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
    const Stamp last = decode_records(as_text(real))->events.back().stamp();
    Buffers all{real};
    for (std::size_t kind = 0; kind < EventKinds::kCount; ++kind) {
        const std::string line =
            std::string(to_string(static_cast<Kind>(kind))) +
            " 1 1 1 what=down in=dead out=dead network=1 duration=1 heard=1 echoed=1 fresh=1 "
            "version=1 newer=1 loss_in=1 mtu_in=1 latency_us=1 left=3 failed=3 peer=";
        Event event;
        Journal journal(NodeId{1});
        for (const auto& [node, peer] : {std::pair(1U, 3U), std::pair(3U, 1U)}) {
            event = decode(line + std::to_string(peer) + '\n').front();
            event.stamp() = {NodeId{node}, last.id, last.time};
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
