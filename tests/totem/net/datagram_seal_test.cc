// Datagrams that are sealed without a session, and what the ring's seal makes of them.
#include "totem/net/datagram_seal.h"

#include "tests/totem/net/seal_fixture.h"

namespace totem::net::test {
namespace {

TEST(DatagramSeal, OpensOnlyUnchangedAndWithAKeyOfTheCluster) {
    DatagramSeal sender(kThree, keys(), system_random());
    DatagramSeal receiver(kOne, keys({8, 7}), system_random());
    const Bytes message = bytes_of("config_version: 2");
    const Bytes sealed = sender.seal(message);
    EXPECT_EQ(receiver.open(sealed), message);
    EXPECT_TRUE(std::ranges::search(sealed, message).empty());
    EXPECT_NE(sender.seal(message), sealed);
    for (std::size_t i = 0; i < sealed.size(); ++i) {
        Bytes changed = sealed;
        changed[i] ^= std::byte{1};
        EXPECT_FALSE(receiver.open(changed)) << i;
        EXPECT_FALSE(receiver.open(std::span(sealed).first(i))) << i;
    }
    EXPECT_FALSE(DatagramSeal(kOne, keys({8}), system_random()).open(sealed));
    EXPECT_FALSE(DatagramSeal(kOne, keys({7}, "other"), system_random()).open(sealed));
}

TEST(DatagramSeal, AndTheSealOfTheRingIgnoreEachOther) {
    Life one(kOne);
    Life three(kThree);
    introduce(one, three);
    DatagramSeal seal(kThree, keys(), system_random());
    const auto opened =
        one.seal->open(one.now, kLink, one.pool.copy(seal.seal(bytes_of("query"))), kThree);
    EXPECT_EQ(opened.verdict, Verdict::kForged);
    EXPECT_FALSE(opened.event);
    EXPECT_TRUE(opened.reply.empty());
    const Bytes frame = three.say(kNoNode, "join");
    EXPECT_FALSE(seal.open(frame));
    EXPECT_EQ(one.verdict(frame), Verdict::kAccepted);
}

}  // namespace
}  // namespace totem::net::test
