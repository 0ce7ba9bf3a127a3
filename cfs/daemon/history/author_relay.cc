#include "cfs/daemon/history/author_relay.h"

#include <algorithm>
#include <span>
#include <utility>

#include "cfs/control/history.h"

namespace cfs {

namespace {

constexpr std::chrono::milliseconds kFactPoll{10};
constexpr std::size_t kUnsentMessagesMax = 64;
static_assert(AuthorRelay::kSpacing < control::kAuthorsDelay);

}  // namespace

// Local mode writes as node 1.
AuthorRelay::AuthorRelay(Authors& authors, ControlPeers& peers, bool local, Record record)
    : authors_(&authors),
      peers_(&peers),
      local_(local),
      record_(std::move(record)),
      self_(local ? NodeId{1} : totem::kNoNode) {}

std::optional<Instant> AuthorRelay::wake_at() const {
    if (gather_until_ || waiting_.empty()) {
        return gather_until_;
    }
    return last_run_ + kFactPoll;
}

void AuthorRelay::run(Instant now) {
    if (!gather_until_ || now >= *gather_until_) {
        flush(now);
    }
}

void AuthorRelay::flush(Instant now) {
    last_run_ = now;
    self_ = peers_->self() != 0 ? NodeId{peers_->self()} : self_;
    if (auto notes = take_complete(now); !notes.empty()) {
        paid_until_ = std::max(paid_until_, now) + kSpacing;
        paid_until_ = std::min<Instant>(paid_until_, now + kAtOnce * kSpacing);
        if (!local_) {
            queue(notes);
        }
        record_(std::move(notes));
    }
    for (; !unsent_.empty() && peers_->reaches(totem::raw(self_)); unsent_.pop_front()) {
        peers_->send(now, {ControlPeers::Kind::kAuthors, 0, 0, std::move(unsent_.front())});
    }
    const Instant next = paid_until_ - (kAtOnce - 1) * kSpacing;
    gather_until_ = next > now ? std::optional(next) : std::nullopt;
}

void AuthorRelay::queue(const std::vector<file_history::AuthorNote>& notes) {
    for (const std::vector<std::byte>& message : file_history::encode_notes(notes)) {
        if (unsent_.size() < kUnsentMessagesMax) {
            std::string& body = unsent_.emplace_back(message.size(), '\0');
            std::ranges::copy(message, std::as_writable_bytes(std::span(body)).begin());
        }
    }
}

std::vector<file_history::AuthorNote> AuthorRelay::take_complete(Instant now) {
    for (Authors::Applied& applied : authors_->applied().take()) {
        waiting_.push_back({std::move(applied), now});
    }
    std::vector<file_history::AuthorNote> notes;
    std::erase_if(waiting_, [&](const Waiting& each) {
        const auto& [caller, time, outcome] = each.applied;
        const bool named = self_ != totem::kNoNode;
        const bool due = (named && caller->is_complete()) || now >= each.since + kSlowReadAtMost;
        if (due && named) {
            notes.push_back({{self_, outcome.version, time, outcome.inode}, caller->author()});
        }
        return due;
    });
    return notes;
}

// The changes of a malformed message keep an unknown author.
void AuthorRelay::on_message(const ControlPeers::Message& message) {
    auto notes =
        file_history::decode_notes(NodeId{message.node}, std::as_bytes(std::span(message.body)));
    if (notes) {
        record_(std::move(*notes));
    }
}

}  // namespace cfs
