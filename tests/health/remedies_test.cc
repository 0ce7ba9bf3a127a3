// Problems that have several causes, each of which needs another command.
#include <gtest/gtest.h>

#include "health/checks.h"
#include "health/remedy_check.h"
#include "tests/health/clusters.h"

namespace health::health_test {
namespace {

// The nodes run these versions, and node 1 has two different files.
Facts with_files(const std::vector<std::int64_t>& running, std::int64_t installed,
                 std::int64_t shared, bool edited_here) {
    Facts facts = cluster_of(static_cast<std::uint32_t>(running.size()));
    for (std::size_t index = 0; index < running.size(); ++index) {
        facts.nodes[index].version = running[index];
    }
    facts.config = {.path = "HOST",
                    .backup_path = "OLD",
                    .installed = installed,
                    .shared = shared,
                    .differs = true,
                    .edited_here = edited_here,
                    .unchanged_for = 60'000};
    return facts;
}

TEST(Remedies, AnOlderFileInTheClusterIsNeverInstalled) {
    for (const bool edited_here : {false, true}) {
        for (const Facts& facts :
             {with_files({5, 5, 5}, 5, 1, edited_here), with_files({5, 5, 5}, 5, 0, edited_here),
              with_files({5, 5, 4}, 5, 4, edited_here), with_files({5}, 5, 1, edited_here)}) {
            EXPECT_EQ(problems_of(facts), "config_not_in_use/older 1: 1 pvecm config apply HOST");
        }
    }
}

TEST(Remedies, ARenameIsFinishedByItsCommandAndThenByAReboot) {
    Facts facts = with_files({5, 5, 5}, 5, 5, true);
    HostFacts& host = facts.host;
    host.name = host.listed_name = host.stored_name = "old";
    host.mount = {.bytes_max = 1 << 27, .files_max = 1000, .served_name = "old", .has_nodes = true};
    host.mount.node_directories = {"new"};
    host.unfinished_rename = "new";
    EXPECT_EQ(problems_of(facts), "renamed/unfinished 1: 1 pvecm rename new");

    facts.config.differs = false;
    host.unfinished_rename = "";
    host.stored_name = host.name_at_boot = "new";
    for (const char* listed_name : {"new", ""}) {
        host.listed_name = listed_name;
        EXPECT_EQ(problems_of(facts), "renamed/reboot 1: 1 systemctl reboot");
        EXPECT_TRUE(reboot_obstacles(facts).empty());
    }

    host.mount.node_directories = {"new", "old"};
    EXPECT_FALSE(reboot_obstacles(facts).empty());
    host.former_name = "old";
    EXPECT_EQ(problems_of(facts), "renamed/reboot 1: 1 systemctl reboot");
    EXPECT_TRUE(reboot_obstacles(facts).empty());

    host.name = "new";
    host.mount.node_directories = {"old"};
    EXPECT_EQ(problems_of(facts), "renamed 1: 1 pvecm rename new -from old");
    host.listed_name = "old";
    EXPECT_EQ(problems_of(facts), "renamed 1: 1 pvecm rename new");
}

TEST(Remedies, AnEditOnTheHostIsUndoneWhateverItsVersion) {
    for (Facts facts : {with_files({5, 5, 5}, 1, 5, true), with_files({5, 5, 5}, 5, 5, true),
                        with_files({5, 5, 5}, 6, 5, false)}) {
        EXPECT_EQ(problems_of(facts),
                  "config_not_in_use/edited 1: 1 pvecm config apply /etc/pve/corosync.conf");
        facts.config.objection = "totem.cluster_name must stay 'typo'";
        EXPECT_EQ(problems_of(facts),
                  "config_not_in_use/edited 1: 1 cp /etc/pve/corosync.conf HOST");
    }
}

TEST(Remedies, AnInvalidFileInTheClusterIsRejectedWhicheverFileIsLater) {
    for (const bool edited_here : {false, true}) {
        Facts facts = with_files({5, 5, 5}, 5, 5, edited_here);
        facts.config.objection = facts.config.errors[kSharedConfig] = "line 3: no such key";
        facts.config.shared_is_invalid = true;
        EXPECT_EQ(problems_of(facts), "config_not_in_use/rejected 1: 1 pvecm config apply HOST");
    }
}

TEST(Remedies, NoneNeedsAFileThatFailsTheCheck) {
    Facts facts = with_files({5, 5, 5}, 5, 5, true);
    facts.nodes[0].address = "n1";
    const NodeId other{2};
    for (const auto& [path, step] : std::vector<std::pair<std::string, Step>>{
             {kSharedConfig, copy_shared_file(facts)},
             {kSharedConfig, restart_with_shared_file(facts, other)},
             {kSharedConfig, {facts.self, "pvecm config apply /etc/pve/corosync.conf"}},
             {"OLD", apply_backup(facts, false)},
             {"OLD", apply_backup(facts, true)},
             {"HOST", {facts.self, "cp HOST /etc/pve/corosync.conf"}},
             {"HOST", {facts.self, "systemctl restart totemd"}},
             {"HOST", {other, restart_with_fetched_file(facts, "root@n1:HOST")}},
             {"HOST.rival-7", {facts.self, "pvecm config apply HOST.rival-7"}}}) {
        Finding finding{.evidence = decode("stale_config 1 0 1 peer=1 what=replaced version=7\n"),
                        .remedy = {step},
                        .otherwise = {step}};
        EXPECT_EQ(files_to_install(facts, finding), std::vector{path}) << step.command;
        facts.config.errors = {{"another file", "first"}};
        check_remedies(facts, finding);
        EXPECT_EQ(finding.remedy.size() + finding.otherwise.size(), 2U) << step.command;
        facts.config.errors = {{path, "first\nsecond\n"}};
        check_remedies(facts, finding);
        EXPECT_EQ(finding.remedy.size() + finding.otherwise.size(), 0U) << step.command;
        ASSERT_EQ(finding.notes.size(), 1U);
        EXPECT_TRUE(finding.notes.front().ends_with(": first"));
    }
}

TEST(Remedies, AMemberThatCanWriteLeavesOrLosesItsFilesOnlyAsASecondChoice) {
    for (const std::string hint : {"leave", "replace"}) {
        Facts facts = cluster_of(3);
        facts.present.events = decode(
            "stale_config 1 0 1 peer=1 via=2 what=rival version=5 newer=5 text=" + hint + '\n');
        const auto choices = [&facts] {
            const auto problems = assess(facts).problems;
            const auto rival = std::ranges::find(problems, Cause::kRivalConfig, &Finding::cause);
            return std::pair(rival->remedy.size(), rival->otherwise.size());
        };
        EXPECT_EQ(choices(), std::pair(0UL, 1UL)) << hint;
        facts.replicas[0].reason = "unlisted";
        EXPECT_EQ(choices(), std::pair(1UL, 0UL)) << hint;
        facts.replicas[0].reason = "none";
        facts.nodes[1].member = false;  // so this node writes apart from the cluster
        EXPECT_EQ(choices(), std::pair(1UL, 0UL)) << hint;
    }
}

TEST(Remedies, AnEditThatRunsNeedsARestart) {
    for (const Facts& facts :
         {with_files({6, 5, 5}, 6, 5, false), with_files({6, 5}, 6, 5, true)}) {
        EXPECT_EQ(problems_of(facts),
                  "config_not_in_use/edited 1: 1 cp /etc/pve/corosync.conf HOST && systemctl "
                  "restart totemd");
    }
}

TEST(Remedies, AnEditOnTheHostIsNotSpreadAfterTheClustersFileWasSavedAgain) {
    EXPECT_EQ(problems_of(with_files({5, 5, 5}, 5, 5, false)), "config_not_in_use/edited 1");
}

TEST(Remedies, AnEditInTheClusterIsUndoneWithTheHostsFile) {
    EXPECT_EQ(problems_of(with_files({5, 6, 6}, 5, 6, true)),
              "config_not_in_use/not-installed 1: 1 pvecm config apply HOST");
}

TEST(Remedies, NeitherOfTwoEditsUndoesTheOther) {
    EXPECT_EQ(problems_of(with_files({5, 5, 5}, 6, 1, true)), "config_not_in_use/edited 1");
}

TEST(Remedies, OnlyTheFileThatRunsIsAWayBack) {
    Facts facts = with_files({5, 5, 5}, 7, 7, false);
    facts.config.differs = false;
    facts.config.backup = 5;
    EXPECT_EQ(problems_of(facts), "config_not_in_use/refused 1: 1 pvecm config apply OLD");
    facts.config.backup = 6;
    EXPECT_EQ(problems_of(facts), "config_not_in_use/refused-again 1");
}

TEST(Remedies, OnlyTheFileThatRunsReplacesADamagedOrLostOne) {
    for (const std::int64_t shared : {1, 5}) {
        const std::string copy = shared == 5 ? ": 1 cp /etc/pve/corosync.conf HOST" : "";
        Facts facts = with_files({5, 5, 5}, 0, shared, true);
        facts.config.differs = false;
        facts.config.objection = "parser error";
        EXPECT_EQ(problems_of(facts), "config_not_in_use/damaged 1" + copy);
        facts.config.objection.clear();
        facts.config.lost = true;
        facts.host.mount = {.bytes_max = 100'000'000, .files_max = 100};
        EXPECT_EQ(problems_of(facts), "file_missing 1" + copy);
    }
}

TEST(Remedies, AnEditDoesNotReplaceTheClustersDeletedFile) {
    Facts facts = with_files({5, 5, 5}, 5, 0, false);
    facts.config.differs = false;
    facts.host.mount.lacks_config = true;
    EXPECT_EQ(problems_of(facts), "file_missing/shared-config 1: 1 cp HOST /etc/pve/corosync.conf");
    facts.config.installed = 6;
    EXPECT_TRUE(problems_of(facts).ends_with("file_missing/shared-config 1"));
}

TEST(Remedies, NoOverrideIsOfferedAgainstALostDevice) {
    Facts facts = without_last(cluster_of(3, 2));
    facts.replicas.clear();
    facts.nodes[0].device = facts.nodes[1].device = Device::kNoVote;
    facts.votes.present = 2;
    facts.votes.quorate = false;
    const std::string rest = "; silent 3; qdevice_no_vote 12";
    EXPECT_EQ(problems_of(facts), "no_quorum/missing 1!: 1 pvecm qdevice remove" + rest);
    facts.has_pvecm = false;
    EXPECT_EQ(problems_of(facts), "no_quorum/missing 1!: 1 corosync-quorumtool -v 2" + rest);
}

TEST(Remedies, ExtraVotesAreTakenBackOnlyIfQuorumStays) {
    Facts facts = cluster_of(3);
    facts.nodes[0].votes = 2;
    facts.nodes[0].unlisted_votes = 1;
    facts.votes.present = facts.votes.expected = 4;
    EXPECT_EQ(problems_of(facts), "votes_raised/node 1: 1 corosync-cfgtool -R");
    EXPECT_EQ(problems_of(without_last(without_last(facts))), "silent 23; votes_raised/node 1");
}

TEST(Remedies, LeavingIsNeverUnconditionalWhenAWrongFileCanBeTheCause) {
    EXPECT_TRUE(problem_of(Cause::kRemoved, "stopped").condition.starts_with("Only if"));
    EXPECT_TRUE(problem_of(Cause::kReadOnly, "unlisted").condition.starts_with("Only if"));
}

TEST(Remedies, SavedChangesAreOnlyListed) {
    Facts facts = cluster_of(3);
    facts.saved_on = {NodeId{3}};
    EXPECT_EQ(problems_of(facts), "saved_changes/foreign 3: 1 pvecm conflict show");
    facts.changes_undone = true;
    EXPECT_EQ(problems_of(facts), "saved_changes 3: 1 pvecm conflict show");
}

}  // namespace
}  // namespace health::health_test
