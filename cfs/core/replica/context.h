// Context: the options, the time and the effects of the current step, for all parts of a replica.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include "cfs/core/replica/messages.h"
#include "cfs/core/replica/replica.h"
#include "cfs/core/replica/ring_delay.h"

namespace cfs::replication {

// A message that is sent again until it has come back.
struct Resend {
    std::optional<Instant> at;
    bool back = false;
};

class Context {
  public:
    explicit Context(const ReplicaOptions& options) : options_(options) {}

    void begin_step(Instant now, ReplicaEffects& out) {
        now_ = now;
        out_ = &out;
        awaited_.reset();
    }
    [[nodiscard]] const ReplicaOptions& options() const noexcept { return options_; }
    [[nodiscard]] NodeId self() const noexcept { return options_.node; }
    [[nodiscard]] Instant now() const noexcept { return now_; }
    [[nodiscard]] ReplicaEffects& out() noexcept { return *out_; }

    void wake_at(Instant deadline) {
        if (!out_->wake_at || deadline < *out_->wake_at) {
            out_->wake_at = deadline;
        }
    }
    // Whether `deadline` is still ahead. If so, the replica wakes then.
    bool before(Instant deadline) {
        if (now_ < deadline) {
            wake_at(deadline);
        }
        return now_ < deadline;
    }
    // The same, for a deadline that Status shows.
    bool waits_until(Instant deadline) {
        awaited_ = now_ < deadline ? deadline : awaited_;
        return before(deadline);
    }
    [[nodiscard]] const std::optional<Instant>& awaited() const noexcept { return awaited_; }

    // When to send a message again. The ring daemon keeps every copy while the ring stands still,
    // and all of them would be ahead of the next epoch. So the wait doubles until one comes back.
    [[nodiscard]] Instant resend_time(Instant sent) const {
        return sent + std::min<totem::Duration>(options_.repeat + ring_delay_.stalled_at(sent),
                                                options_.uncertain);
    }
    // Whether it is time to send the message, for the first time or again. It then counts as sent.
    [[nodiscard]] bool due(Resend& message) {
        if (message.back || (message.at && before(resend_time(*message.at)))) {
            return false;
        }
        message.at = now_;
        wake_at(now_ + options_.repeat);
        return true;
    }
    void send(const Message& message) {
        out_->multicasts.push_back(encode(message));
        ring_delay_.sent(now_);
    }
    void own_message_returned() { ring_delay_.returned(now_); }
    void view_changed() { ring_delay_ = {}; }
    // What the ring may add to a request and its reply.
    [[nodiscard]] totem::Duration round_trip() const { return 2 * ring_delay_.value(now_); }

    void notify(Notice::Kind kind, NodeId node, std::uint64_t number = 0, std::string detail = {}) {
        out_->notices.push_back({kind, node, number, std::move(detail)});
    }
    // Counts a message that cannot be read, and reports at most one a minute.
    void malformed(NodeId sender, std::string why) {
        ++malformed_count_;
        if (!malformed_at_ || now_ >= *malformed_at_ + std::chrono::minutes{1}) {
            malformed_at_ = now_;
            notify(Notice::Kind::kMalformed, sender, malformed_count_, std::move(why));
        }
    }

  private:
    ReplicaOptions options_;
    Instant now_;
    ReplicaEffects* out_ = nullptr;
    RingDelay ring_delay_;
    std::optional<Instant> awaited_;
    std::optional<Instant> malformed_at_;
    std::uint64_t malformed_count_ = 0;
};

}  // namespace cfs::replication
