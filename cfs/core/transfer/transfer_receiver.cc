#include "cfs/core/transfer/transfer_receiver.h"

#include <utility>

#include "totem/core/check.h"

namespace cfs {

using totem::Result;

namespace {

Result<void, TransferError> other_kind() {
    return std::unexpected{TransferError{TransferProblem::kOtherKind}};
}

}  // namespace

TransferReceiver::TransferReceiver(TransferId id, NodeId donor, TreeView own, TransferCache cache,
                                   std::vector<Record> own_records)
    : id_(id),
      donor_(donor),
      own_(std::move(own)),
      entries_(std::move(cache)),
      rest_(std::move(own_records)) {}

void TransferReceiver::ask(std::vector<std::vector<std::byte>>& out, std::size_t most) {
    while (!ended_ && asked_.size() < most) {
        auto question = next();
        if (!question) {
            return;
        }
        const auto asked = asked_.emplace(++last_question_, std::move(*question)).first;
        out.push_back(encode(TransferAsked{{id_, donor_, asked->first}, asked->second}));
        ++progress_.questions;
        progress_.question_bytes += out.back().size();
    }
}

// The history comes beside the tree; entries only when all that differ are known, or fill a
// message, so that there are few messages.
std::optional<TransferQuestion> TransferReceiver::next() {
    if (!goal_) {
        return asked_.empty() ? std::optional<TransferQuestion>(AskSnapshot{}) : std::nullopt;
    }
    if (const auto ranges = comparison_.next()) {
        return *ranges;
    }
    if (const auto rest = rest_.next()) {
        return *rest;
    }
    return entries_.next(comparison_.done());
}

Result<TransferReceiver::Taken, TransferError> TransferReceiver::take(Bytes answer) {
    const auto peek = peek_transfer(answer);
    if (peek && (peek->is_question || peek->head.id != id_ || peek->head.donor != donor_)) {
        return Taken::kIgnored;
    }
    if (ended_) {
        return Taken::kIgnored;
    }
    const auto message = decode_transfer_answer(answer);
    Result<void, TransferError> taken;
    if (!message) {
        taken = std::unexpected{TransferError{TransferProblem::kMalformed, message.error()}};
    } else if (message->head.question > last_question_) {
        taken = std::unexpected{TransferError{TransferProblem::kNotAsked}};
    } else if (!asked_.contains(message->head.question)) {
        return Taken::kIgnored;
    } else {
        ++progress_.answers;
        progress_.answer_bytes += answer.size();
        taken = take_answer(*message);
    }
    if (!taken) {
        ended_ = true;
        return std::unexpected{taken.error()};
    }
    return Taken::kTaken;
}

Result<void, TransferError> TransferReceiver::take_answer(const TransferAnswered& message) {
    const TransferQuestion question = asked_.extract(message.head.question).mapped();
    if (goal_ && goal_->position != message.snapshot) {
        return std::unexpected{TransferError{TransferProblem::kOtherSnapshot}};
    }
    return std::visit([&](const auto& asked) { return take_answer(asked, message); }, question);
}

Result<void, TransferError> TransferReceiver::take_answer(const AskSnapshot& /*asked*/,
                                                          const TransferAnswered& message) {
    const auto* answer = std::get_if<SnapshotIs>(&message.answer);
    return answer != nullptr ? begin(*answer, message.snapshot) : other_kind();
}

Result<void, TransferError> TransferReceiver::take_answer(const AskRanges& asked,
                                                          const TransferAnswered& message) {
    const auto* answer = std::get_if<RangesAre>(&message.answer);
    if (answer == nullptr) {
        return other_kind();
    }
    const auto taken = comparison_.take(own_, asked, *answer);
    for (const Listed& listed : comparison_.take_wanted()) {
        entries_.want(listed);
    }
    return taken;
}

Result<void, TransferError> TransferReceiver::take_answer(const AskEntries& asked,
                                                          const TransferAnswered& message) {
    const auto* answer = std::get_if<EntriesAre>(&message.answer);
    return answer != nullptr ? entries_.take(own_, asked, *answer) : other_kind();
}

Result<void, TransferError> TransferReceiver::take_answer(const AskBlocks& asked,
                                                          const TransferAnswered& message) {
    const auto* answer = std::get_if<BlocksAre>(&message.answer);
    return answer != nullptr ? entries_.take(asked, *answer) : other_kind();
}

Result<void, TransferError> TransferReceiver::take_answer(const AskRest& asked,
                                                          const TransferAnswered& message) {
    return rest_.take(asked, message.answer);
}

Result<void, TransferError> TransferReceiver::begin(const SnapshotIs& is,
                                                    const Position& position) {
    const bool tree = is.version >= 1 && is.version < kInodeCeiling && is.tree.inodes >= 1 &&
                      is.tree.inodes <= is.version + 1;
    if (!tree) {
        return std::unexpected{TransferError{TransferProblem::kBadSnapshot}};
    }
    if (auto begun = rest_.begin(is, position); !begun) {
        return begun;
    }
    goal_ = TransferGoal{position, is.state, is.turn};
    limits_ = is.limits;
    comparison_.begin(own_, is.tree);
    return {};
}

bool TransferReceiver::done() const {
    return goal_ && !ended_ && asked_.empty() && comparison_.done() && entries_.done() &&
           rest_.done();
}

Image TransferReceiver::image() const {
    TOTEM_CHECK(done());
    Image image;
    image.entries = entries_.entries();
    image.gone = comparison_.gone();
    image.limits = limits_;
    rest_.put_into(image);
    return image;
}

TransferCache TransferReceiver::take_cache() {
    ended_ = true;
    return entries_.take_cache();
}

TransferProgress TransferReceiver::progress() const {
    TransferProgress progress = progress_;
    progress.missing_bytes = entries_.missing_bytes() + rest_.missing_bytes();
    progress.entries = entries_.fetched();
    progress.blocks = entries_.fetched_blocks();
    progress.cached = entries_.cached();
    progress.gone = comparison_.gone_count();
    return progress;
}

}  // namespace cfs
