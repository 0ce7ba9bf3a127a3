// Saver: a program that overwrites one file again and again. It empties it, writes, and closes it.
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "cfs/core/replica/replica.h"
#include "sim/workload/path_request.h"
#include "totem/core/text.h"

namespace sim {

class Saver {
  public:
    explicit Saver(std::uint32_t node)
        : path_(totem::text("/saved{}", node + 1)),
          ticket_(kTickets * (node + 1) + kTickets / 4 * 3) {}

    // The node's cfsd has started.
    void start(Instant now) { begin_at(now); }
    [[nodiscard]] std::optional<Instant> due() const { return due_; }

    // The next change, if one is due. `tree` is the state at `place`.
    [[nodiscard]] std::optional<FileCallers::Act> act(Instant now, const cfs::TreeView& tree,
                                                      const FilePlace& place) {
        if (!due_ || now < *due_) {
            return std::nullopt;
        }
        due_.reset();
        const cfs::EntryRef file = tree.resolve(path_);
        if (!file || file->is_directory()) {
            step_ = Step::kCreate;
            return request_for(path_, ++ticket_, tree, place).act;
        }
        const auto wish = std::make_shared<FileWish>();
        wish->opened.push_back({file->inode, place, path_});
        wish->data = bytes_with(++ticket_, sizeof(ticket_));
        wish->change = cfs::Write{file->inode, {{0, wish->data}}};
        if (step_ == Step::kEmpty) {
            wish->change = cfs::Truncate{file->inode, 0};
            save_ = ticket_;
        }
        wish->save = save_;
        return FileCallers::Act{0, ticket_, wish};
    }

    // Returns the close, once the write has succeeded. Replies to other callers are ignored.
    [[nodiscard]] std::optional<cfs::AwaitSave> answered(Instant now, const cfs::Answer& answer) {
        if (answer.ticket != ticket_) {
            return std::nullopt;
        }
        if (answer.refusal != cfs::Refusal::kNone || answer.outcome.error != cfs::Errno::kOk ||
            step_ == Step::kCreate) {
            begin_at(now + kPause);
        } else if (step_ == Step::kEmpty) {
            step_ = Step::kWrite;
            due_ = now;
        } else {
            step_ = Step::kClose;
            closed_at_ = now;
            return cfs::AwaitSave{.ticket = ++ticket_, .save = save_};
        }
        return std::nullopt;
    }

    // Absent if this is not the reply to its close.
    [[nodiscard]] std::optional<SaveClosed> closed(const Where& where, const cfs::Answer& answer) {
        if (step_ != Step::kClose || answer.ticket != ticket_) {
            return std::nullopt;
        }
        begin_at(where.at + kPause);
        return SaveClosed{where, ticket_ - 1, closed_at_, answer};
    }

  private:
    enum class Step : std::uint8_t { kCreate, kEmpty, kWrite, kClose };
    static constexpr std::chrono::milliseconds kPause{700};

    void begin_at(Instant at) {
        step_ = Step::kEmpty;
        due_ = at;
    }

    std::string path_;
    std::uint64_t ticket_;  // of the last request; above those of the other callers
    std::uint64_t save_ = 0;
    Step step_ = Step::kEmpty;
    std::optional<Instant> due_;
    Instant closed_at_;
};

}  // namespace sim
