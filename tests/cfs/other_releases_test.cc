// Replicas beside releases that are too old, and what 0.13.0 needs of them.
#include "cfs/core/replica/messages.h"
#include "tests/cfs/replica.h"
#include "tests/cfs/site.h"

namespace cfs::testing::other_releases {

// How a Hello of kind 1 begins: format, kind, view, round, and claims that announce format 8.
std::vector<std::byte> hello_of_kind_1() {
    return bytes_of(std::string("\7\1\0\0viewname\0\0\0\0\0\10SMIALC", 24));
}

void restart_as_older(Site& site, std::uint32_t id) {
    site.options.older = {id};
    site.restart(id);
}

void say(Site& site, std::uint32_t id, const std::vector<std::byte>& bytes) {
    const auto& node = site.node(id);
    node.ring->log.push_back({std::nullopt, false, {node.id, node.starts}, bytes});
}

TEST(OlderRelease, MakesTheOthersReadOnlyUntilItIsUpgraded) {
    Site site;
    restart_as_older(site, 3);
    for (const std::uint32_t id : {1U, 2U}) {
        EXPECT_EQ(site.status(id).obstacle, Obstacle::kOlder);
        EXPECT_EQ(site.status(id).waiting_for, std::vector{NodeId{3}});
        EXPECT_TRUE(site.told(id, Notice::Kind::kOlderRelease));
        EXPECT_EQ(site.refusal(site.make(id, "refused")), Refusal::kNotWritable);
    }
    site.node(3).paused = true;
    site.cut({{1, 2, 3}});
    EXPECT_EQ(site.status(1).obstacle, Obstacle::kOlder);
    site.node(3).paused = false;
    site.options.older.clear();
    site.restart(3);
    EXPECT_TRUE(site.writes(1, "a") && site.all_have("a"));
}

// Its writes would lose as soon as it stops for its upgrade, and the others go on.
TEST(OlderRelease, DoesNotGoOnAloneWithFilesFollowQuorum) {
    for (const std::uint32_t older : {1U, 3U}) {
        Site site;
        site.follow_quorum();
        restart_as_older(site, older);
        site.run(60s);
        for (const std::uint32_t id : site.options.nodes) {
            EXPECT_NE(site.status(id).obstacle, Obstacle::kNone) << older << id;
        }
        site.kill(older);
        site.run(2s);
        EXPECT_TRUE(site.writes(2, "a"));
    }
}

TEST(OlderRelease, IsKnownByAHelloInFormat7Alone) {
    Site site;
    site.node(3).paused = true;
    site.cut({{1, 2, 3}});
    say(site, 3, hello_of_kind_1());
    site.run(1ms);
    EXPECT_TRUE(site.told(1, Notice::Kind::kOlderRelease));
}

// Its later Hellos look like those of this release.
TEST(OlderRelease, OnCorosyncIsKnownByItsWrappedHello) {
    Site site;
    site.options.unvouched = {3};
    site.restart(3);
    const auto wrapped = encode(Message{Hello{}});
    say(site, 3, encode(Message{Operate{EpochName{}, {wrapped}}}));
    say(site, 3, hello_of_kind_1());
    site.run(2s);
    site.cut({{1, 2, 3}});
    EXPECT_EQ(site.status(1).obstacle, Obstacle::kOlder);
    EXPECT_FALSE(site.told(1, Notice::Kind::kMalformed));
    site.restart(3);
    EXPECT_TRUE(site.writes(1, "a") && site.all_have("a"));
}

// Otherwise 0.13.0 would take it for 0.12.0, and acknowledge writes from memory.
TEST(LastRelease, LearnsBeforeEachHelloOnCorosyncThatFormat12IsRead) {
    Site site;
    site.options.unvouched = {3};
    site.restart(3);
    site.cut({{1, 2, 3}});
    const std::array twelve{std::byte{12}};
    std::vector<std::byte> before;
    int hellos = 0;
    for (const Cluster::Event& event : site.node(3).ring->log) {
        if (event.view || raw(event.sender.node) != 3) {
            continue;
        }
        if (std::holds_alternative<Hello>(*decode_message(event.bytes))) {
            EXPECT_EQ(before, encode(Message{Operate{EpochName{2}, {twelve}}}));
            hellos += 1;
        }
        before = event.bytes;
    }
    EXPECT_GT(hellos, 0);
}

}  // namespace cfs::testing::other_releases
