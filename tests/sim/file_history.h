// A history of replicated files on three nodes, told to every checker, for the tests that plant
// bugs into it.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "sim/trace/store_record.h"
#include "tests/sim/history.h"

namespace sim {

// States are told apart by their digests, which are made from the operations that led to them.
class FileTale : public History {
  public:
    using History::History;

    // All have started empty and promised the first epoch.
    void open(std::uint64_t epoch, NodeMask nodes = 0b111) {
        for (std::uint32_t node = 0; node < 3; ++node) {
            if ((nodes & mask_of(node)) != 0) {
                promise_[node] = epoch;
                store(node);
            }
        }
        epoch_ = epoch;
    }
    void start(std::uint32_t node) {
        publish(FilesStarted{at(node), stored_[node], promise_[node]});
    }
    void crash(std::uint32_t node, DiskFate fate = DiskFate::kPowerCut) {
        publish(FilesFailed{at(node), fate, stored_[node], promise_[node]});
        applied_[node] = stored_[node];
    }
    // From now on, what it stores is only in its backlog.
    void stall(std::uint32_t node) {
        synced_[node] = stored_[node];
        tell_checkers(StoreStep{at(node), StoreStep::Kind::kFileWritten});
    }
    void lose_backlog(std::uint32_t node) {
        applied_[node] = stored_[node] = synced_[node];
        publish(FilesFailed{at(node), DiskFate::kRolledBack, stored_[node], promise_[node], true});
        tell_checkers(
            StoreStep{at(node), StoreStep::Kind::kAdded, true, std::make_shared<cfs::Batch>()});
        start(node);
    }
    std::uint64_t ask(std::uint32_t node, WishRef what = nullptr, bool by_ha = false) {
        const std::uint64_t ticket = kTickets + ++tickets_;
        publish(FileAsked{at(node), ticket, std::move(what), by_ha});
        return ticket;
    }
    // The operation gets its place after what the node has.
    void apply(std::uint32_t node, std::uint64_t ticket) {
        const FilePlace& before = applied_[node];
        cfs::Record record;
        record.position = {epoch_, before.position.index + 1};
        record.id = {id_of(0), cfs::Life{1}, ticket};
        record.kind = 1;
        record.time = ticket;
        record.outcome.version = record.position.index;
        record.state = before.digest;
        record.state.words[0] = mix(before.digest.words[0] ^ ticket ^ epoch_ << 40U);
        tell(node, record);
    }
    void tell(std::uint32_t node, const cfs::Record& record) {
        publish(FileApplied{at(node), applied_[node], &record});
        applied_[node] = {record.position, record.state};
    }
    void store(std::uint32_t node) {
        stored_[node] = applied_[node];
        publish(FileStored{at(node), stored_[node], promise_[node]});
    }
    void answer(std::uint32_t node, std::uint64_t ticket,
                cfs::Refusal refusal = cfs::Refusal::kNone) {
        publish(FileAnswered{at(node), ticket, refusal, {}, epoch_});
    }
    void adopt(std::uint32_t node, const FilePlace& place, NodeMask members = 0b111,
               std::optional<std::uint64_t> epoch = {}) {
        publish(FileAdopted{at(node), applied_[node], place, members, epoch.value_or(epoch_)});
        applied_[node] = place;
    }
    void vote(std::uint32_t expected) {
        for (std::uint32_t node = 0; node < 3; ++node) {
            publish(FileVotes{at(node), expected, 3});
        }
    }
    void settle(NodeMask members = 0b111) {
        for (std::uint32_t node = 0; node < 3; ++node) {
            if ((members & mask_of(node)) != 0) {
                publish(FilesSettled{at(node), members, applied_[node], true});
            }
        }
    }

    // Node `node` wants something, `nodes` apply and store it, and the caller hears so.
    std::uint64_t write(std::uint32_t node, NodeMask nodes = 0b111, bool by_ha = false) {
        const std::uint64_t ticket = ask(node, nullptr, by_ha);
        for (std::uint32_t other = 0; other < 3; ++other) {
            if ((nodes & mask_of(other)) != 0) {
                apply(other, ticket);
                store(other);
            }
        }
        answer(node, ticket);
        return ticket;
    }
    void form_files() {
        for (std::uint32_t node = 0; node < 3; ++node) {
            start(node);
        }
        open(1);
        static_cast<void>(write(0));
        static_cast<void>(write(1));
    }

    [[nodiscard]] std::uint64_t last_ticket() const { return kTickets + tickets_; }
    [[nodiscard]] const FilePlace& place(std::uint32_t node) const { return applied_[node]; }

  private:
    FilePlace applied_[3];
    FilePlace stored_[3];
    FilePlace synced_[3];
    std::uint64_t promise_[3] = {};
    std::uint64_t epoch_ = 0;
    std::uint64_t tickets_ = 0;
};

}  // namespace sim
