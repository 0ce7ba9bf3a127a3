// B3: the disk and the file in /run together hold all that a replica was told is stored.
//
// Seeds crash few daemons while a disk is behind. So the checker also asks what a start would find
// at other moments, and compares that with the reported batches, applied one by one.
#pragma once

#include <cstdint>
#include <memory>
#include <vector>

#include "cfs/core/tree/stored_state.h"
#include "sim/trace/checker.h"
#include "sim/trace/store_record.h"

namespace sim {

class BacklogContent : public Checker {
  public:
    BacklogContent(Findings& findings, std::uint32_t nodes)
        : Checker("backlog-content", findings), nodes_(nodes) {}

    using Checker::on;
    void on(const StoreStep& event) override;

  private:
    struct Stored {
        cfs::StoredState state;
        std::vector<cfs::Aside> saved;  // since the disk was opened
        void apply(const cfs::Batch& batch);
    };
    struct Node {
        Stored disk;
        Stored reported;
        std::shared_ptr<const cfs::Batch> open;
        std::shared_ptr<const cfs::Batch> committing;
        bool had_file = false;
        bool changed = false;  // the disk or the file has, while there was one
        // A comparison costs a pass over all files, so they get rarer as the run goes on.
        std::uint32_t skip = 0;
        std::uint32_t compared = 0;
    };

    static void open(Node& node, const StoreStep& event);
    void check_commit(const Node& node, const StoreStep& event);
    void sample(Node& node, const StoreStep& event);
    void check_restart(const Node& node, const Where& where, cfs::Bytes file);
    void check_damage(const Node& node, const StoreStep& event);
    void check_misfit(const Node& node, const StoreStep& event);

    std::vector<Node> nodes_;
};

}  // namespace sim
