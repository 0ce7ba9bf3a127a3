// The votes by which epochs were promised, as far back as it still matters.
//
// Two sufficient sets share a node only when both are sufficient by the same votes. So while votes
// change, an epoch opens only with a set that is sufficient by the new votes and by all those by
// which an earlier one may have acknowledged something; from then on the new votes are enough
// (joint consensus: Ongaro and Ousterhout 2014, section 6). replication.md has the argument.
#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include "cfs/core/replica/voting.h"
#include "cfs/core/tree/types.h"

namespace cfs {

class EarlierVotes {
  public:
    struct Entry {
        std::uint64_t epoch = 0;  // the last one that was promised by these
        Voting voting{};          // never lowered
        // By all these a set must be sufficient to open it; its own are the first.
        std::vector<Voting> asked{};
        friend bool operator==(const Entry&, const Entry&) = default;
    };

    EarlierVotes() = default;
    // Of entries that do not say by which others it was, their own are known to have been asked.
    EarlierVotes(Entry opened, std::vector<Entry> entries);

    // An epoch was proposed by these votes; it opens with a set that is sufficient by the rest too.
    void add(std::uint64_t epoch, const Voting& voting);
    // It has opened (by lowered votes if it was not added): what was before it needs no word any
    // more.
    void open(std::uint64_t epoch);
    void merge(const EarlierVotes& other);

    // Whether who knows this has thought of all that `other` knows.
    [[nodiscard]] bool covers(const EarlierVotes& other) const;
    // By each of them.
    [[nodiscard]] bool sufficient(std::span<const NodeId> nodes) const;
    // Voters of those by which `present` are too few, without these; ascending.
    [[nodiscard]] std::vector<NodeId> missing(std::span<const NodeId> present) const;

    // The last epoch that is known to have opened; without votes when these were lowered.
    [[nodiscard]] const Entry& opened() const noexcept { return opened_; }
    // As if nothing had been promised since.
    [[nodiscard]] EarlierVotes last_opened() const;
    [[nodiscard]] const std::vector<Entry>& entries() const noexcept { return entries_; }
    friend bool operator==(const EarlierVotes&, const EarlierVotes&) = default;

  private:
    void insert(const Entry& entry);
    // Whether it has not opened, or what was acknowledged in it is known to who opened `opened_`.
    [[nodiscard]] bool settled(const Entry& entry) const;
    void drop_settled();

    Entry opened_;
    std::vector<Entry> entries_;  // of epochs from it on; each voting once
};

}  // namespace cfs
