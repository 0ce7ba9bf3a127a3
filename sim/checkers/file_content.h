// S3, S4, S11, S12, S14, S15, S20: every operation has the answer, and every replica and every
// reader the tree, that a plain model of files comes to by the same operations in the same order
// (properties.md section 7; file_model.h).
//
// The other checkers compare replicas with each other, by digests that these make themselves: what
// all of them do wrong alike is seen here only.
//
// S21: a replica that takes another history saves, in the same commit, each file as its own history
// had changed it. A replica that is only behind saves no file.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "sim/checkers/file_model.h"
#include "sim/checkers/kept_change.h"
#include "sim/checkers/model_cache.h"
#include "sim/trace/checker.h"
#include "sim/trace/file_ledger.h"

namespace sim {

class FileContent : public Checker {
  public:
    // `older`: the nodes that stand for a release without Put.
    FileContent(Findings& findings, const FileLedger& ledger, NodeMask older = 0)
        : Checker("file-content", findings), ledger_(&ledger), older_(older) {
        states_.emplace_back().known = true;
    }

    using Checker::on;
    void on(const FileAsked& event) override;
    void on(const FileApplied& event) override;
    void on(const FileAnswered& event) override;
    void on(const FileAdopted& event) override;
    void on(const FileRead& event) override;
    void on(const FilesSettled& event) override;

  private:
    using Ref = FileLedger::Ref;
    struct Request {
        KeptChange change;
        FileModel::Meant meant;
    };
    // The operation that led to a step of the ledger, from which its files can be made again.
    struct State {
        bool known = false;  // all the way from the root
        bool raises_version = false;
        std::uint8_t kind = 0;
        cfs::OperationId id;
        std::uint64_t time = 0;
        cfs::Outcome outcome;
        std::optional<cfs::Digest> compared;  // of a tree that was found to be the same
    };
    // Absent where nobody knows what led to it.
    [[nodiscard]] std::optional<Ref> known(std::optional<Ref> ref) const;
    [[nodiscard]] std::optional<Ref> known(const FilePlace& place) const {
        return known(ledger_->find(place));
    }
    [[nodiscard]] State& state_at(Ref ref) { return states_[static_cast<std::size_t>(ref)]; }
    // `ref` is known.
    [[nodiscard]] ModelCache::Model files_at(Ref ref);
    [[nodiscard]] bool raises_version(const cfs::Record& record) const;
    cfs::Outcome perform(const State& state, FileModel& files) const;
    void check_new_inode(const FileApplied& event);

    const FileLedger* ledger_;
    NodeMask older_;
    std::map<std::uint64_t, Request> requests_;  // by ticket
    std::deque<State> states_;                   // by step
    ModelCache models_;
    std::map<cfs::Inode, FileModel::Identity> creators_;  // in all histories
};

}  // namespace sim
