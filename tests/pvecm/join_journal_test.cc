// Which guests the stored journal of an interrupted join has as arrived.
#include "pvecm/membership/join_journal.h"

#include <gtest/gtest.h>

namespace join_journal_test {
namespace {

using pvecm::guests::Files;
using Ids = std::set<std::string>;

constexpr const char* kVm = "nodes/node2/qemu-server/100.conf";
constexpr const char* kCt = "nodes/node2/lxc/101.conf";

// Both joins were killed before the rename of guest 101.
Ids arrived(const std::string& fixture, const Files& cluster, bool current = true) {
    const auto journal = pvecm::membership::read_join_journal("tests/data/released/" + fixture);
    EXPECT_TRUE(journal && journal->text("host") == "10.99.0.1");
    const Files own{{kVm, ""}, {kCt, ""}};
    return journal
               ? pvecm::membership::arrivals_of(*journal, {own, cluster, "node2"}, current).guests
               : Ids{};
}

TEST(JoinJournal, WithoutRecordsAGuestHasArrivedIfItIsInItsPlace) {
    EXPECT_EQ(arrived("unfinished-join-0.5.0", {{kVm, "edited"}}), Ids{"100"});
    EXPECT_EQ(arrived("unfinished-join-0.5.0", {}), Ids{});
}

TEST(JoinJournal, TheLastGuestHasArrivedIfItsStagedFileIsGone) {
    const std::string fixture = "unfinished-join-arrivals";
    EXPECT_EQ(arrived(fixture, {{"nodes/node2/lxc/.joining-101", ""}, {kCt, "another"}}),
              Ids{"100"});
    EXPECT_EQ(arrived(fixture, {}), (Ids{"100", "101"}));
    EXPECT_EQ(arrived(fixture, {}, false), Ids{"100"});
    EXPECT_EQ(arrived(fixture, {{kCt, ""}}, false), (Ids{"100", "101"}));
}

TEST(JoinJournal, ThatOfAWitnessHasAFormatThatOlderReleasesRefuse) {
    const auto journal =
        pvecm::membership::read_join_journal("tests/data/released/unfinished-join-witness");
    ASSERT_TRUE(journal);
    EXPECT_TRUE(journal->has("witness"));
    EXPECT_EQ(journal->text("format"), "2");
}

}  // namespace
}  // namespace join_journal_test
