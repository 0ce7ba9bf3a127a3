// What replicas send and store: messages, promise records, status records, and operations. The
// operations are applied, and the state that results must load again.
#include "tests/cfs/replica.h"

#include "cfs/core/replica/messages.h"
#include "cfs/core/replica/promise_record.h"
#include "cfs/core/status/rrd_layout.h"
#include "cfs/core/status/status_message.h"
#include "tests/fuzz/target.h"
#include "tests/support/frames.h"

namespace cfs::replica_fuzz {

namespace {

using fuzz::Buffer;
using fuzz::buffer_of;
using fuzz::Buffers;
using fuzz::check_same_bytes;
using fuzz::joined;
using fuzz::split;

Buffer encoded(const Operation& operation) {
    Buffer bytes;
    encode(operation, bytes);
    return bytes;
}

void receive_status(Bytes message) {
    const auto records = decode_status_message(message);
    if (!records || records->empty()) {
        return;
    }
    StatusStore store;
    Buffer again;
    for (const StatusRecord& record : *records) {
        append_record(record, again);
        if (const auto* update = std::get_if<ValueUpdate>(&record)) {
            store.values.receive(NodeId{2}, *update);
        } else if (const auto* sample = std::get_if<MetricSample>(&record)) {
            store.metrics.receive({}, NodeId{2}, *sample);
        } else if (const auto* entry = std::get_if<LogEntry>(&record)) {
            store.log.receive(*entry);
        }
    }
    check_same_bytes(again, message);
    static_cast<void>(store.log.text(kLogEntriesShown, {}));
    for (const MetricSample& sample : store.metrics.take_new()) {
        const auto update = rrd_update(sample, RrdGeneration::kCurrent);
        TOTEM_CHECK(!update || !update->file.contains("/../"));
    }
}

void run(Bytes input) {
    State state;
    for (const Buffer& part : split(input)) {
        if (const auto message = decode_message(part)) {
            check_same_bytes(encode(*message), part);
        }
        if (const auto record = decode_promise_record(part)) {
            TOTEM_CHECK(decode_promise_record(encode(*record)).has_value());
        }
        if (const auto operation = decode_operation(part)) {
            check_same_bytes(encoded(*operation), part);
            state.apply(1, *operation);
        }
        receive_status(part);
    }
    const auto loaded = load(testing::image_of(state));
    TOTEM_CHECK(loaded && loaded->digest() == state.digest());
}

// Builds a small tree, and then uses each kind of operation on it.
Buffer operations() {
    Buffers all;
    const auto add = [&all](const Change& change) {
        const OperationId id{NodeId{1}, Life{1}, all.size() + 1};
        all.push_back(encoded({id, 1000, change}));
        return inode_for(id);
    };
    const Buffer text = buffer_of("text");
    const Inode nodes = add(MakeDirectory{kRootInode, "nodes"});
    const Inode guests = add(MakeDirectory{add(MakeDirectory{nodes, "a"}), "lxc"});
    const Inode locks = add(MakeDirectory{add(MakeDirectory{kRootInode, "priv"}), "lock"});
    const Inode lock = add(MakeDirectory{locks, "a"});
    const Inode file = add(Create{guests, "100.conf"});
    for (const Change& change : std::initializer_list<Change>{
             Write{file, {{kBlockBytes - 2, text}}}, Append{file, text}, Truncate{file, 20000},
             Chunk{1, 0, {{0, text}}}, CommitChunks{file, 1, 1}, SetOwnerOnly{file, true},
             SetTime{lock, 2000}, Unlock{lock, 13}, Rename{guests, "100.conf", guests, "101.conf"},
             Move{nodes, "a", nodes, "b"}, Unlink{guests, "100.conf"}, RemoveDirectory{locks, "a"},
             Put{guests, "101.conf", inode_for({}), true, text}, SetLimits{}}) {
        add(change);
    }
    return joined(all);
}

Buffers messages() {
    const Voting votes{{{NodeId{1}, 1}, {NodeId{2}, 1}}, NodeId{1}, 2};
    const EarlierVotes earlier({2, votes, {votes}}, {{2, votes, {votes}}});
    const Point point{{3, 4}, {}};
    const EpochName epoch{5};
    Lineage lineage;
    lineage.add({EpochName{3}, kFirstSuccession, name_of(votes), votes}, {2, 3}, true);
    lineage.add({epoch, {}, name_of(votes), votes}, point.position, true);
    const HistoryReport history{point, Position{2, 3}, epoch, true, lineage, TreeAge{7, 8}};
    const HistoryChoice choice{3, lineage.last_write(), {WriteMark{}}};
    const Buffer payload = buffer_of("payload");
    return {encode(Propose{StageName{1}, 8, point, votes, earlier, epoch, lineage}),
            encode(Hello{ViewName{1}, 2, 3, name_of(votes), earlier, history, choice, false,
                         Claims{.landmarks = {9}}}),
            encode(Hello{.claims = Claims{.details = Claims::Details{4, true, 2}},
                         .announced = Format::k12}),
            encode(Transfer{payload, lineage, true}),
            encode(Promised{epoch}),
            encode(Operate{epoch, {payload}}),
            encode(Progress{epoch, 10, 11, 9, 10}),
            encode(Progress{epoch, 10, 11, 9, 10, 3}),
            encode(Conflict{StageName{1}, NodeId{2}}),
            encode(Choose{StageName{1}, NodeId{2}}),
            encode(Transfer{payload}),
            encode(PromiseRecord{
                epoch, false, point, earlier, epoch, false, false, choice, {}, lineage})};
}

Buffers seeds() {
    Buffers all = messages();
    all.push_back(operations());
    all.push_back(joined(frames::corpus("operations/operations")));
    Buffer& status = all.emplace_back();
    append_record(ValueUpdate{"tasklist", "[]"}, status);
    append_record(MetricSample{"pve2-storage/a/local", "1700000000:10:5"}, status);
    append_record(LogEntry{.stamp = 1, .node = "a", .text = "text"}, status);
    append_record(ResendRequest{NodeId{1}}, status);
    return all;
}

}  // namespace

}  // namespace cfs::replica_fuzz

fuzz::Target fuzz::replica_target() {
    return {"replica", cfs::replica_fuzz::run, cfs::replica_fuzz::seeds};
}
