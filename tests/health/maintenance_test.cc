// Advice when only some nodes run with a new address or a new key.
#include <gtest/gtest.h>

#include "health/daemon_report.h"
#include "tests/health/clusters.h"

namespace health::health_test {
namespace {

Settings addresses(const std::string& of_first, const std::string& of_last) {
    return {{address_setting(NodeId{1}) + '0', of_first},
            {address_setting(NodeId{3}) + '0', of_last}};
}

// Of three nodes, the last `missing` are away. `present` is what totemd sees of them.
Facts half_done(int missing, const std::string& present = "") {
    Facts facts = cluster_of(3);
    for (NodeFacts& node : facts.nodes) {
        node.address = 'n' + std::to_string(raw(node.id));
        node.version = 5;
    }
    for (int count = 0; count < missing; ++count) {
        facts = without_last(facts);
    }
    facts.present.events = decode(present);
    facts.config = {.path = "HOST",
                    .backup_path = "OLD",
                    .installed = 5,
                    .shared = 5,
                    .unchanged_for = 60'000,
                    .key_path = "KEY"};
    return facts;
}

// The other node's file may have been edited since its daemon read it.
std::string fetch_from(const std::string& source) {
    return "scp " + source +
           " /run/corosync.conf.fetched && totemd -t -c /run/corosync.conf.fetched && cp "
           "/run/corosync.conf.fetched HOST && systemctl restart totemd";
}

std::string second_choice(const Facts& facts, Cause cause) {
    for (const Finding& finding : assess(facts).problems) {
        if (finding.cause == cause && !finding.otherwise.empty()) {
            return finding.otherwise.front().command;
        }
    }
    return {};
}

TEST(Maintenance, TheNodesThatRunTheOldAddressesAreRestartedInTurn) {
    Facts facts = half_done(1);
    facts.config.installed = facts.config.shared = 6;
    facts.config.backup = 5;
    facts.host.running = facts.host.backup = addresses("a", "c");
    facts.host.next = addresses("a", "new");
    EXPECT_EQ(problems_of(facts),
              "config_not_in_use/addresses 12: 1 systemctl restart totemd: 2 systemctl restart "
              "totemd");
    EXPECT_EQ(second_choice(facts, Cause::kConfigUnused), "pvecm config apply OLD");

    const std::string second_link = address_setting(NodeId{3}) + '1';
    facts.host.running[second_link] = facts.host.next[second_link] = "stays";
    EXPECT_EQ(problems_of(facts),
              "silent 3; config_not_in_use/refused 1: 1 pvecm config apply OLD");
}

TEST(Maintenance, ANodeWithANewAddressIsNotToldToLeave) {
    Facts facts =
        half_done(2, "stale_config 1 0 1 peer=1 via=2 what=rival version=5 newer=4 text=leave\n");
    EXPECT_TRUE(problems_of(facts).ends_with("rival_config 1: 1 pvecm leave"));
    facts.host.joined = addresses("a", "c");
    facts.host.running = addresses("new", "c");
    EXPECT_EQ(
        problems_of(facts),
        "no_quorum/own 1!; settings_changed/address-no-backup 1: 2 systemctl restart totemd: 3 "
        "systemctl restart totemd");
    facts.host.joined[address_setting(NodeId{2}) + '0'] = "fd::2";
    EXPECT_EQ(second_choice(facts, Cause::kSettingsChanged), fetch_from("'root@[fd::2]:HOST'"));
    facts.config.differs = true;
    facts.replicas.front().reason = "no-quorum";
    EXPECT_EQ(problems_of(facts),
              "no_quorum/own 1!; settings_changed/address-here 1: 1 pvecm config apply -offline "
              "HOST");
    EXPECT_EQ(second_choice(facts, Cause::kSettingsChanged),
              "cp /etc/pve/corosync.conf HOST && systemctl restart totemd");
}

TEST(Maintenance, ANewAddressWithTheSameVersionGetsTheSameAdvice) {
    Facts facts = half_done(1);
    facts.host.running = facts.host.backup = addresses("a", "c");
    facts.host.next = addresses("a", "new");
    EXPECT_EQ(
        problems_of(facts),
        "config_not_in_use/addresses 12: 1 systemctl restart totemd: 2 systemctl restart totemd");
    EXPECT_EQ(warnings_of(facts), "low_redundancy/quorum 3");
    EXPECT_EQ(assess(facts).problems.at(0).otherwise.at(1).command, fetch_from("root@a:HOST"));
    EXPECT_EQ(second_choice(without_last(facts), Cause::kConfigUnused),
              "pvecm config apply -offline OLD");
    facts.host.backup = facts.host.next;
    EXPECT_EQ(second_choice(facts, Cause::kConfigUnused), "");
}

TEST(Maintenance, ALoneNodeGoesBackOnlyToAFileThatHasWorked) {
    for (const std::string& name : {address_setting(NodeId{1}) + '0', std::string("port")}) {
        Facts facts = half_done(2);
        facts.host.joined[name] = facts.host.backup[name] = "old";
        facts.host.running[name] = "new";
        EXPECT_EQ(second_choice(facts, Cause::kSettingsChanged), "pvecm config apply -offline OLD");
        facts.host.backup[name] = "wrong too";
        EXPECT_FALSE(second_choice(facts, Cause::kSettingsChanged).ends_with("OLD"));
    }
}

TEST(Maintenance, QuorumComesBeforeTheEditOfExpectedVotes) {
    Facts facts = half_done(0);
    facts.votes = {
        .counted = true, .present = 3, .needed = 4, .expected = 7, .configured = 7, .listed = 3};
    EXPECT_EQ(problems_of(facts),
              "no_quorum/votes 1!: 1 pvecm expected 3; votes_raised/configured 1");
    facts.votes.configured = 3;
    EXPECT_EQ(problems_of(facts), "no_quorum/votes 1!; votes_raised 1: 1 pvecm expected 3");
}

TEST(Maintenance, ANodeThatIsListedElsewhereLeavesOnlyAsASecondChoice) {
    const Facts facts =
        half_done(2, "stale_config 1 0 1 peer=1 via=2 what=removed version=5 newer=6 text=copy\n");
    EXPECT_EQ(problems_of(facts), "removed/address 1!: 1 " + fetch_from("root@n2:HOST"));
    EXPECT_EQ(second_choice(facts, Cause::kRemoved), "pvecm leave");
}

constexpr const char* kOtherKeys =
    "key 1 0 1 peer=2 what=other_key\nkey 1 0 1 peer=3 what=other_key\n";

TEST(Maintenance, ALoneNodeSpreadsOrFetchesTheKey) {
    Facts facts = half_done(2, kOtherKeys);
    const std::string fetch = "scp root@n2:KEY KEY && systemctl restart totemd";
    EXPECT_EQ(problems_of(facts), "no_quorum 1!; wrong_key/alone 23: 1 " + fetch);
    facts.host.joined[std::string(kKeySetting)] = "1";
    facts.host.running[std::string(kKeySetting)] = "2";
    EXPECT_EQ(problems_of(facts),
              "no_quorum 1!; wrong_key/changed 23: 1 scp KEY root@n2:KEY && scp KEY root@n3:KEY: 2 "
              "totemctl cfg -R");
    EXPECT_EQ(second_choice(facts, Cause::kWrongKey), fetch);
    facts.config.key_change_unfinished = true;
    EXPECT_EQ(problems_of(facts), "no_quorum 1!; wrong_key/unfinished 23: 1 pvecm rotate-key");
}

TEST(Maintenance, AFileIsCopiedWhereSshIsAdmitted) {
    Facts facts = half_done(2, kOtherKeys);
    const auto copies_from = [&facts](const std::string& host) {
        return problems_of(facts).contains("scp root@" + host + ":KEY");
    };
    facts.host.joined = {{address_setting(NodeId{1}) + '0', "ring1"},
                         {address_setting(NodeId{1}) + '1', "admin1"},
                         {address_setting(NodeId{2}) + '0', "ring2"},
                         {address_setting(NodeId{2}) + '1', "admin2"}};
    EXPECT_TRUE(copies_from("ring2"));
    facts.host.logins.own_addresses = {"admin1"};
    EXPECT_TRUE(copies_from("admin2"));
    facts.host.logins.targets[NodeId{2}] = "name";
    EXPECT_TRUE(copies_from("name"));
}

TEST(Maintenance, AnInterruptedOfflineChangeIsNamedFirstWhileNodesMayDiffer) {
    Facts facts = half_done(1, "key 1 0 1 peer=3 what=other_key\n");
    facts.host.unfinished_apply = true;
    EXPECT_EQ(problems_of(facts), "unfinished_apply 1; wrong_key 3");
    facts = half_done(0);
    facts.host.unfinished_apply = true;
    EXPECT_EQ(problems_of(facts), "");
    facts.nodes.back().version = 6;
    EXPECT_EQ(problems_of(facts), "unfinished_apply 1");
}

TEST(Maintenance, AnUnfinishedMoveIsNamedWithTheCommandThatFinishesIt) {
    Facts facts = half_done(0);
    facts.host.move = {.unfinished = true, .command = "quorate-move back"};
    EXPECT_EQ(problems_of(facts), "unfinished_move 1: 1 quorate-move back");
    EXPECT_EQ(assess(facts).problems.front().remedy.at(0).node, facts.self);
    facts.host.move.ha_stopped = true;
    facts.host.move.node = NodeId{2};
    const Finding finding = assess(facts).problems.front();
    EXPECT_EQ(finding.variant, "ha");
    EXPECT_EQ(finding.remedy.at(0).node, NodeId{2});
    EXPECT_EQ(finding.remedy.at(0).command, "quorate-move back");
}

TEST(Maintenance, ARingDaemonThatAMoveHoldsBackIsNotToBeStartedByHand) {
    Facts facts = half_done(0);
    facts.ring = Presence::kDown;
    facts.host.move = {.unfinished = true, .holds_ring = true};
    const Health health = assess(facts);
    EXPECT_EQ(health.problems.front().variant, "held");
    EXPECT_EQ(health.level(), 2);
    EXPECT_FALSE(std::ranges::contains(health.problems, Cause::kRingDown, &Finding::cause));
}

TEST(Maintenance, NeitherAMajorityNorANodeWithPmxcfsIsOfferedAKey) {
    EXPECT_EQ(problems_of(half_done(1, "key 1 0 1 peer=3 what=other_key\n")), "wrong_key 3");
    Facts facts = half_done(2, kOtherKeys);
    facts.replicas.clear();
    EXPECT_EQ(problems_of(facts), "no_quorum 1!; wrong_key 23");
}

TEST(Maintenance, ADeviceWithoutAVoteMayNeedNewCertificates) {
    Facts facts = cluster_of(2, 1);
    facts.votes.device_host = "a host";
    facts.nodes[0].device = Device::kDown;
    facts.nodes[1].device = Device::kNoVote;
    for (const Cause cause : {Cause::kDeviceDown, Cause::kDeviceNoVote}) {
        EXPECT_EQ(second_choice(facts, cause), "pvecm qdevice setup 'a host' -force");
        EXPECT_EQ(second_choice(without_last(facts), cause), "");
    }
}

}  // namespace
}  // namespace health::health_test
