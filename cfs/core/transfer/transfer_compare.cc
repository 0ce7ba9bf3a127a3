#include "cfs/core/transfer/transfer_compare.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "totem/core/check.h"

namespace cfs {

namespace {

TransferError bad(const InodeRange& range) { return {TransferProblem::kBadRange, {}, range.from}; }

// Whether a set of entries with inodes in the range can amount to that.
bool possible(const InodeRange& range, const Summary& summary) {
    return summary.inodes <= range.width() && (summary.inodes != 0 || summary == Summary{});
}

// Empty unless the cuts ascend within the range.
std::vector<InodeRange> cut(const InodeRange& range, const std::vector<Inode>& cuts) {
    std::vector<InodeRange> shares{range};
    for (const Inode at : cuts) {
        if (at <= shares.back().from || at >= range.to) {
            return {};
        }
        shares.back().to = at;
        shares.push_back({at, range.to});
    }
    return shares;
}

}  // namespace

void TreeComparison::begin(const TreeView& own, const Summary& theirs) {
    classify(own, {kRootInode, Inode{kInodeCeiling}}, theirs);
}

void TreeComparison::classify(const TreeView& own, const InodeRange& range, const Summary& theirs) {
    if (own.summary(range.from, range.to) == theirs) {
        return;
    }
    if (theirs.inodes == 0) {
        compare(own, range, {});
        return;
    }
    waiting_.emplace(range.from, Open{range, theirs});
}

std::optional<AskRanges> TreeComparison::next() {
    if (waiting_.empty()) {
        return std::nullopt;
    }
    AskRanges question;
    while (!waiting_.empty() && question.ranges.size() < kRangesPerQuestion) {
        auto open = waiting_.extract(waiting_.begin());
        question.ranges.push_back(open.mapped().range);
        asked_.insert(std::move(open));
    }
    return question;
}

totem::Result<void, TransferError> TreeComparison::take(const TreeView& own, const AskRanges& asked,
                                                        const RangesAre& answer) {
    if (answer.ranges.size() != asked.ranges.size()) {
        return std::unexpected{bad(asked.ranges.front())};
    }
    for (std::size_t i = 0; i < asked.ranges.size(); ++i) {
        const auto open = asked_.extract(asked.ranges[i].from);
        TOTEM_CHECK(!open.empty());
        if (auto taken = take(own, open.mapped(), answer.ranges[i]); !taken) {
            return taken;
        }
    }
    return {};
}

totem::Result<void, TransferError> TreeComparison::take_shares(const TreeView& own,
                                                               const Open& open,
                                                               const RangeIs& is) {
    const std::vector<InodeRange> shares = cut(open.range, is.cuts);
    if (is.shares.size() != shares.size()) {
        return std::unexpected{bad(open.range)};
    }
    Summary sum;
    for (std::size_t i = 0; i < shares.size(); ++i) {
        // Each share has fewer entries than the range, so that splitting ends.
        if (!possible(shares[i], is.shares[i]) || is.shares[i].inodes >= open.theirs.inodes) {
            return std::unexpected{bad(open.range)};
        }
        sum += is.shares[i];
    }
    if (sum != open.theirs) {
        return std::unexpected{bad(open.range)};
    }
    for (std::size_t i = 0; i < shares.size(); ++i) {
        classify(own, shares[i], is.shares[i]);
    }
    return {};
}

totem::Result<void, TransferError> TreeComparison::take(const TreeView& own, const Open& open,
                                                        const RangeIs& is) {
    if (open.theirs.inodes > kListedMax) {
        return take_shares(own, open, is);
    }
    Summary sum;
    for (const Listed& listed : is.listed) {
        if (listed.inode < open.range.from || !(listed.inode < open.range.to) ||
            listed.size > kFileBytesCeiling) {
            return std::unexpected{bad(open.range)};
        }
        sum += Summary{1, listed.size, listed.digest};
    }
    if (sum != open.theirs) {
        return std::unexpected{bad(open.range)};
    }
    compare(own, open.range, is.listed);
    return {};
}

// Both are ascending.
void TreeComparison::compare(const TreeView& own, const InodeRange& range,
                             const std::vector<Listed>& listed) {
    auto theirs = listed.begin();
    own.visit_entries(range.from, [&](const EntryRef& entry) {
        if (!(entry->inode < range.to)) {
            return false;
        }
        for (; theirs != listed.end() && theirs->inode < entry->inode; ++theirs) {
            wanted_.push_back(*theirs);
        }
        if (theirs == listed.end() || theirs->inode != entry->inode) {
            gone_.push_back(entry->inode);
            return true;
        }
        if (theirs->digest != entry->digest) {
            wanted_.push_back(*theirs);
        }
        ++theirs;
        return true;
    });
    wanted_.insert(wanted_.end(), theirs, listed.end());
}

std::vector<Inode> TreeComparison::gone() const {
    TOTEM_CHECK(done());
    std::vector<Inode> gone = gone_;
    std::sort(gone.begin(), gone.end());
    return gone;
}

}  // namespace cfs
