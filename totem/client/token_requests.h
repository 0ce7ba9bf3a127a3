// TokenRequests: what a member of a group tells totemd about when the token should wait for it.
// See docs/reference/ipc.md, "Vouching".
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <utility>

#include "totem/client/fields.h"
#include "totem/client/messages.h"

namespace totem::client {

class TokenRequests {
  public:
    void on_news(const OrderNews& news) noexcept {
        heeded_ = news.takes_announcements;
        if (news.kind == OrderNews::Kind::kTokenWaits) {
            asked_ = news.messages;
        }
    }
    [[nodiscard]] bool token_waits() const noexcept { return asked_.has_value(); }
    void nothing_more() noexcept {
        answered_ = std::max(answered_, std::exchange(asked_, std::nullopt));
    }

    [[nodiscard]] bool is_news(Announcement announcement) const noexcept {
        return heeded_ && announcement != known_;
    }
    void announce(Announcement announcement) noexcept {
        due_ = due_ || is_news(announcement);
        known_ = announcement;
    }
    // The daemon draws these two conclusions too, so they need no request.
    void on_own_message() noexcept { known_.next = Upcoming::kNothing; }
    void on_message_of_other_node(ByteView message) {
        const bool question = known_.question != 0 && message.size() >= sizeof known_.question &&
                              u32_field(message, 0) == known_.question;
        if (question || known_.next == Upcoming::kAfterAnswers) {
            known_.next = Upcoming::kAnswer;
        }
    }

    // A request is not repeated if it is not taken: that costs only time, and no wait is long.
    [[nodiscard]] std::optional<Bytes> take() {
        if (answered_) {
            return cpg_answered(*std::exchange(answered_, std::nullopt));
        }
        return std::exchange(due_, false) ? std::optional(cpg_announce(known_)) : std::nullopt;
    }

  private:
    std::optional<std::uint64_t> asked_;     // of the last kTokenWaits, until nothing_more()
    std::optional<std::uint64_t> answered_;  // the same from then on, until it is sent
    Announcement known_;                     // to the daemon, unless `due_` or messages crossed
    bool due_ = false;
    bool heeded_ = false;
};

}  // namespace totem::client
