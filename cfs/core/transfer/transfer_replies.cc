#include "cfs/core/transfer/transfer_replies.h"

#include <algorithm>

namespace cfs {

TransferReplies::Reply TransferReplies::answer(Bytes request) {
    const auto peek = peek_transfer(request);
    if (!peek) {
        return std::unexpected{TransferError{TransferProblem::kMalformed, peek.error()}};
    }
    if (peek->is_piece) {
        const auto asked = decode_piece_question(request);
        if (!asked) {
            return std::unexpected{TransferError{TransferProblem::kMalformed, asked.error()}};
        }
        return piece_for(*asked);
    }
    Reply reply = answer_once(peek->head, request);
    if (!reply || reply->empty()) {
        return reply;
    }
    return encode(Piece{peek->head, 0, true, *reply});
}

TransferReplies::Reply TransferReplies::answer_once(const TransferHead& head, Bytes question) {
    if (head.question <= last_question_) {
        return std::vector<std::byte>{};
    }
    last_question_ = head.question;
    return donor_.answer(question);
}

TransferReplies::Reply TransferReplies::piece_for(const PieceAsked& asked) {
    if (asked.offset == 0) {
        Reply reply = answer_once(asked.head, asked.question);
        if (!reply || reply->empty()) {
            return reply;
        }
        if (unfinished_.size() == kQuestionsUnderWay) {
            return std::unexpected{TransferError{TransferProblem::kTooMuch}};
        }
        unfinished_.emplace(asked.head.question, std::move(*reply));
    }
    const auto reply = unfinished_.find(asked.head.question);
    if (reply == unfinished_.end() || asked.offset >= reply->second.size()) {
        return std::vector<std::byte>{};  // it came twice, or after its snapshot was dropped
    }
    const Bytes rest = Bytes(reply->second).subspan(asked.offset);
    const bool last = rest.size() <= asked.most;
    auto piece =
        encode(Piece{asked.head, asked.offset, last, last ? rest : rest.first(asked.most)});
    if (last) {
        unfinished_.erase(reply);
    }
    return piece;
}

}  // namespace cfs
