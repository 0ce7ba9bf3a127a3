#include "cfs/core/transfer/transfer_pacer.h"

#include <algorithm>

namespace cfs {

static_assert(TransferWindow::kMost <= kQuestionsUnderWay * kTransferDataMax);

std::size_t TransferPacer::in_flight() const {
    return static_cast<std::size_t>(std::ranges::count_if(
        requests_, [](const auto& each) { return each.second.asked_at.has_value(); }));
}

// A window holds one piece of its own size, or several whole replies. But on a long line a small
// transfer takes round trips rather than bandwidth, so at first the history comes beside the tree.
TransferPacer::Messages TransferPacer::ask(totem::Instant now) {
    constexpr auto kLongLine = 10 * TransferWindow::kDelay;
    const bool small =
        last_round_trip_ >= kLongLine && fetched_bytes() < 2 * TransferWindow::kFirst;
    const std::size_t in_window = (window_.bytes() + kTransferDataMax - 1) / kTransferDataMax;
    const std::size_t places = in_window + (small ? 1 : 0);
    Messages fresh;
    receiver_.ask(fresh, places);
    for (std::vector<std::byte>& bytes : fresh) {
        const std::uint32_t number = peek_transfer(bytes)->head.question;
        requests_.emplace(number, Request{std::move(bytes)});
    }
    Messages messages;
    for (auto& [number, request] : requests_) {
        if (!request.asked_at && in_flight() < places) {
            request.asked_at = now;
            messages.push_back(message_for(number, request));
        }
    }
    return messages;
}

std::vector<std::byte> TransferPacer::message_for(std::uint32_t number,
                                                  const Request& request) const {
    if (number == 1) {
        return request.bytes;  // its reply is small
    }
    return encode(PieceAsked{.head = {receiver_.id(), receiver_.donor(), number},
                             .offset = static_cast<std::uint32_t>(request.reply.size()),
                             .most = static_cast<std::uint32_t>(window_.bytes()),
                             .question = request.reply.empty() ? Bytes(request.bytes) : Bytes{}});
}

TransferPacer::Messages TransferPacer::ask_again() const {
    Messages messages;
    for (const auto& [number, request] : requests_) {
        if (number == 1) {
            messages.push_back(request.bytes);
        }
    }
    return messages;
}

totem::Result<TransferReceiver::Taken, TransferError> TransferPacer::take(totem::Instant now,
                                                                          Bytes message) {
    const auto peek = peek_transfer(message);
    const auto found = peek ? requests_.find(peek->head.question) : requests_.end();
    if (found == requests_.end() || !found->second.asked_at) {
        return TransferReceiver::Taken::kIgnored;
    }
    Request& request = found->second;
    const auto piece = decode_piece(message);
    if (!piece) {
        return std::unexpected{TransferError{TransferProblem::kMalformed, piece.error()}};
    }
    if (piece->offset != request.reply.size()) {
        return TransferReceiver::Taken::kIgnored;  // it came twice
    }
    last_round_trip_ = now - *request.asked_at;
    window_.measured(last_round_trip_, piece->bytes.size() * in_flight());
    request.asked_at.reset();
    request.reply.insert(request.reply.end(), piece->bytes.begin(), piece->bytes.end());
    if (!piece->last) {
        return TransferReceiver::Taken::kTaken;
    }
    const auto taken = receiver_.take(requests_.extract(found).mapped().reply);
    if (taken && *taken == TransferReceiver::Taken::kIgnored) {
        return std::unexpected{TransferError{TransferProblem::kNotAsked}};
    }
    return taken;
}

std::uint64_t TransferPacer::fetched_bytes() const {
    std::uint64_t bytes = receiver_.progress().answer_bytes;
    for (const auto& [number, request] : requests_) {
        bytes += request.reply.size();
    }
    return bytes;
}

std::uint64_t TransferPacer::total_bytes() const {
    const TransferProgress progress = receiver_.progress();
    return std::max(fetched_bytes(), progress.answer_bytes + progress.missing_bytes);
}

}  // namespace cfs
