// Replicas beside 0.12.0, and beside the releases that are too old.
#include "cfs/core/replica/messages.h"
#include "tests/cfs/site.h"

namespace cfs::testing::other_releases {

constexpr Format kOf011{10};

void restart_as(Site& site, std::uint32_t id, Format format) {
    site.replica_options.highest_format = format;
    site.restart(id);
}

void say(Site& site, std::uint32_t id, const Message& message) {
    const auto& node = site.node(id);
    node.ring->log.push_back({std::nullopt, false, {node.id, node.starts}, encode(message)});
}

HelloCopy copy_of(const Hello& hello, Format announced) {
    return {hello.view, hello.round,
            0x434C'4149'4D53'0000 | static_cast<std::uint64_t>(announced) << 8U};
}

TEST(OlderRelease, MakesTheOthersReadOnlyUntilItIsUpgraded) {
    Site site;
    restart_as(site, 3, kOf011);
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
    restart_as(site, 3, Format::k11);
    EXPECT_TRUE(site.writes(1, "a") && site.all_have("a"));
}

// Its writes would lose as soon as it stops for its upgrade, and the others go on.
TEST(OlderRelease, DoesNotGoOnAloneWithFilesFollowQuorum) {
    for (const std::uint32_t older : {1U, 3U}) {
        Site site;
        site.follow_quorum();
        restart_as(site, older, kOf011);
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
    for (const HelloCopy& copy : {HelloCopy{}, copy_of({}, Format{}), copy_of({}, kOf011)}) {
        Site site;
        say(site, 3, copy);
        site.run(1ms);
        EXPECT_TRUE(site.told(1, Notice::Kind::kOlderRelease));
    }
}

TEST(LastRelease, AWrappedHelloCountsAtItsCopy) {
    Site site;
    Hello hello;
    for (const Cluster::Event& event : site.node(3).ring->log) {
        const auto message = decode_message(event.bytes);
        if (message && std::holds_alternative<Hello>(*message) && raw(event.sender.node) == 3) {
            hello = std::get<Hello>(*message);
        }
    }
    const std::uint64_t epoch = site.status(1).epoch;
    say(site, 3, copy_of(hello, Format::k11));  // its envelope was missed
    hello.round += 1;
    const auto wrapped = encode(Message{hello});
    say(site, 3, Operate{EpochName{}, {wrapped}});
    site.run(1s);
    EXPECT_EQ(site.status(1).epoch, epoch);
    say(site, 3, copy_of(hello, Format::k11));
    site.run(1s);
    EXPECT_GT(site.status(1).epoch, epoch);
    EXPECT_TRUE(site.all_have("shared") && !site.told(1, Notice::Kind::kOlderRelease));
}

}  // namespace cfs::testing::other_releases
