// The messages between pvecm and cfsd, which cfsd also takes from other nodes.
#include "cfs/control/history.h"
#include "cfs/control/protocol.h"
#include "cfs/history/author.h"
#include "tests/fuzz/target.h"

namespace cfs::control::fuzzing {

namespace {

using fuzz::as_text;
using fuzz::buffer_of;
using fuzz::Buffers;

// Unknown fields are dropped and missing ones added once; from then on the bytes must stay.
template <typename Decode>
void round_trip(Decode decode, std::string_view bytes) {
    if (const auto value = decode(bytes)) {
        const std::string encoded = encode(*value);
        const auto again = decode(encoded);
        TOTEM_CHECK(again ? encode(*again) == encoded : encoded.size() > kRequestBytesMax);
    }
}

void run(fuzz::Bytes input) {
    round_trip(decode_request, as_text(input));
    round_trip(decode_reply, as_text(input));
    round_trip(decode_announcement, as_text(input));
    round_trip(decode_history_page, as_text(input));
    if (const auto notes = file_history::decode_notes(NodeId{1}, std::as_bytes(input))) {
        for (const auto& message : file_history::encode_notes(*notes)) {
            TOTEM_CHECK(file_history::decode_notes(NodeId{1}, message).has_value());
        }
    }
}

// The long one, of nested lists, also makes libFuzzer try inputs of that size.
Buffers seeds() {
    const SavedSet saved{"id", 1, 2, {1, 2}};
    const State state{.sides = {{1}, {2}}, .saved = {saved}, .names = {{1, "a"}}};
    const Request request{std::string(kRead), 1, "id", "/file"};
    const file_history::Author author{"rm", "root"};
    const file_history::AuthorNote note{{}, std::make_shared<file_history::Author>(author)};
    return {buffer_of(encode(request)),
            file_history::encode_notes(std::array{note, note}).front(),
            buffer_of(std::string(kRequestBytesMax, '\x91')),
            buffer_of(encode(Reply{.state = state, .files = {{"/file"}}, .data = "text"})),
            buffer_of(encode(Announcement{{saved}})),
            buffer_of(encode(HistoryPage{{{"/file"}}, "problem"}))};
}

}  // namespace

}  // namespace cfs::control::fuzzing

fuzz::Target fuzz::control_target() {
    return {"control", cfs::control::fuzzing::run, cfs::control::fuzzing::seeds};
}
