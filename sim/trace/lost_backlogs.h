// LostBacklogs: what machines have lost by going down with a backlog, and whether a quorum has
// formed without it. Only then may acknowledged writes leave the tree.
#pragma once

#include <cstdint>
#include <vector>

#include "sim/trace/file_record.h"

namespace sim {

class FileLedger;

class LostBacklogs {
  public:
    // The first one comes before the ledger has taken the event in, and the others after that.
    void on(const FileLedger& ledger, const FilesFailed& event);
    void on(const FileLedger& ledger, const FileStored& event);
    void on(const FileLedger& ledger, const FileStatus& event);

    [[nodiscard]] bool forgotten() const noexcept { return forgotten_; }

  private:
    // What the node had reported as stored.
    struct Loss {
        std::uint32_t node = 0;
        FilePlace place;
        std::uint64_t promise = 0;
    };

    // `members` may be about to decide.
    void meet(const FileLedger& ledger, NodeMask members);

    std::vector<Loss> losses_;
    bool forgotten_ = false;
};

}  // namespace sim
