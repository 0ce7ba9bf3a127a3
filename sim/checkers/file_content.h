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

#include <map>
#include <memory>
#include <optional>
#include <string>

#include "sim/checkers/file_model.h"
#include "sim/trace/checker.h"
#include "sim/trace/file_ledger.h"

namespace sim {

class FileContent : public Checker {
  public:
    // `older`: the nodes that stand for a release without Put.
    FileContent(Findings& findings, const FileLedger& ledger, NodeMask older = 0)
        : Checker("file-content", findings), ledger_(&ledger), older_(older) {
        states_[FileLedger::kRoot];
    }

    using Checker::on;
    void on(const FileApplied& event) override;
    void on(const FileAnswered& event) override;
    void on(const FileAdopted& event) override;
    void on(const FileRead& event) override;
    void on(const FilesSettled& event) override;

  private:
    struct State {
        // A refused operation leaves the files as they were, and shares them.
        std::shared_ptr<FileModel> files = std::make_shared<FileModel>();
        cfs::Outcome outcome;                 // of the operation that led to it
        std::optional<cfs::Digest> compared;  // of a tree that was found to be the same
    };
    // Absent where nobody knows what led to it.
    [[nodiscard]] State* state_at(const FilePlace& place);
    [[nodiscard]] std::optional<cfs::Change> change_of(const cfs::Record& record) const;
    [[nodiscard]] FileModel::Meant meant_by(const cfs::Record& record);
    void check_new_inode(const FileApplied& event);

    const FileLedger* ledger_;
    NodeMask older_;
    std::map<FileLedger::Ref, State> states_;
    std::size_t models_ = 1;                              // different ones in states_
    std::map<cfs::Inode, FileModel::Identity> creators_;  // in all histories
};

}  // namespace sim
