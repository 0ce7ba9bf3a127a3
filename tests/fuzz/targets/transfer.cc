// Messages of a state transfer: questions go to a donor, and answers to a receiver, which must
// refuse them or end with the state that the donor named.
#include "cfs/core/transfer/transfer_pacer.h"
#include "cfs/core/transfer/transfer_replies.h"
#include "tests/cfs/replica.h"
#include "tests/fuzz/target.h"
#include "tests/support/frames.h"

namespace cfs::transfer_fuzz {

namespace {

using fuzz::Buffer;
using fuzz::buffer_of;
using fuzz::Buffers;
using fuzz::check_same_bytes;
using fuzz::joined;
using fuzz::split;

constexpr TransferId kId{NodeId{1}, Life{1}, 1};
constexpr NodeId kDonor{2};

// It has a file that is sent in blocks, and an unfinished large write.
const TransferDonor& donor() {
    static const TransferDonor shared = [] {
        testing::Replica files;
        files.mkdirs("nodes/a/lxc");
        files.put("nodes/a/lxc/100.conf", "text");
        files.put("large", "start");
        files.truncate("large", 2 * kInlineBytesMax);
        const Buffer text = buffer_of("text");
        files.apply(Chunk{1, 0, {{0, text}}});
        return TransferDonor(kDonor, transfer_snapshot(files.state, 1));
    }();
    return shared;
}

void ask_donor(Bytes message) {
    if (const auto question = decode_transfer_question(message)) {
        check_same_bytes(encode(*question), message);
    }
    const auto peek = peek_transfer(message);
    if (peek && peek->is_question && peek->head.donor == kDonor) {
        const auto answer = donor().answer(message);
        TOTEM_CHECK(!answer || decode_transfer_answer(*answer).has_value());
    }
}

// The same messages, to the two ends of a transfer in pieces.
void run_in_pieces(Bytes input) {
    State own;
    TransferPacer pacer(TransferReceiver(kId, kDonor, own.snapshot()));
    TransferReplies replies(donor());
    for (const Buffer& message : split(input)) {
        if (const auto asked = decode_piece_question(message)) {
            check_same_bytes(encode(*asked), message);
        }
        if (const auto piece = decode_piece(message)) {
            check_same_bytes(encode(*piece), message);
        }
        static_cast<void>(pacer.ask({}));
        const auto peek = peek_transfer(message);
        if (peek && peek->is_question && peek->head.donor == kDonor) {
            const auto reply = replies.answer(message);
            TOTEM_CHECK(!reply || reply->empty() || peek_transfer(*reply).has_value());
        } else if (!pacer.take({}, message)) {
            return;
        }
    }
}

// Each request of such a transfer, and its reply.
Buffer seed_in_pieces() {
    State own;
    TransferPacer pacer(TransferReceiver(kId, kDonor, own.snapshot()));
    TransferReplies replies(donor());
    Buffers messages;
    while (!pacer.receiver().done()) {
        messages.push_back(pacer.ask({}).at(0));
        messages.push_back(replies.answer(messages.back()).value());
        TOTEM_CHECK(pacer.take({}, messages.back()).has_value());
    }
    return joined(messages);
}

void run(Bytes input) {
    run_in_pieces(input);
    State own;
    TransferReceiver receiver(kId, kDonor, own.snapshot());
    bool refused = false;
    for (const Buffer& message : split(input)) {
        ask_donor(message);
        if (const auto answer = decode_transfer_answer(message)) {
            check_same_bytes(encode(*answer), message);
        }
        Buffers questions;
        receiver.ask(questions);
        refused = refused || !receiver.take(message);
    }
    if (!refused && receiver.done()) {
        const auto adopted = own.adopt(receiver.image());
        TOTEM_CHECK(!adopted || adopted->digest() == receiver.goal()->state);
    }
}

// The questions and the answers of a whole transfer.
Buffers seeds() {
    State own;
    TransferReceiver receiver(kId, kDonor, own.snapshot());
    Buffers questions;
    Buffers answers;
    while (!receiver.done()) {
        receiver.ask(questions);
        answers.push_back(donor().answer(questions.at(answers.size())).value());
        TOTEM_CHECK(receiver.take(answers.back()).has_value());
    }
    Buffers all = frames::corpus("transfer/messages");
    all.push_back(joined(questions));
    all.push_back(joined(answers));
    all.push_back(seed_in_pieces());
    return all;
}

}  // namespace

}  // namespace cfs::transfer_fuzz

fuzz::Target fuzz::transfer_target() {
    return {"transfer", cfs::transfer_fuzz::run, cfs::transfer_fuzz::seeds};
}
