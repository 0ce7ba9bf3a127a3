// The backlog's file. The input is also read as a segment with a valid checksum.
#include "cfs/core/backlog/replay.h"
#include "cfs/core/tree/fields.h"
#include "tests/cfs/replica.h"
#include "tests/fuzz/target.h"

namespace cfs::backlog_fuzz {

namespace {

constexpr std::ptrdiff_t kFrameBytes = 48;

void run(Bytes input) {
    fuzz::Buffer file = backlog_header();
    FieldWriter out(file);
    out.u64(input.size());
    out.u64(~std::uint64_t{input.size()});
    out.digest(Hasher().bytes(input).finish());
    out.bytes(input);
    for (const Bytes bytes : {input, Bytes(file)}) {
        const Replay replay = replay_backlog({}, bytes, 0);
        TOTEM_CHECK(replay.file == Replay::File::kFits || replay.content.image.entries.empty());
        std::ignore = load(replay.content.image);
    }
}

fuzz::Buffers seeds() {
    testing::Replica files;
    files.mkdirs("nodes/a");
    files.put("nodes/a/config", "text");
    const fuzz::Buffer text = fuzz::buffer_of("text");
    files.apply(Chunk{1, 0, {{0, text}}});
    Batch batch = files.state.take_batch();
    batch.promise = Promise{1, text};
    batch.aside = Aside{1, "reason", batch.records, {{"/saved", files.entry("nodes/a/config")}}};
    fuzz::Buffer file = backlog_header();
    const auto header = std::ssize(file);
    append_segment(file, StoreFingerprint::of({}), batch);
    return {file, {file.begin() + header + kFrameBytes, file.end()}};
}

}  // namespace

}  // namespace cfs::backlog_fuzz

fuzz::Target fuzz::backlog_target() {
    return {"backlog", cfs::backlog_fuzz::run, cfs::backlog_fuzz::seeds};
}
