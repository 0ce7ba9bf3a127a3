// When the protocol thread looks for a client's next request instead of sleeping.
#include "totemd/adaptive_polling.h"

#include <gtest/gtest.h>

namespace {

using std::chrono::microseconds;
using totem::Instant;
using totem::daemon::AdaptivePolling;

// A client that asks every 50 us, and another that it may share the daemon with.
class Clients {
  public:
    void ask(int client, int times, microseconds every = microseconds{50}) {
        for (int i = 0; i < times; ++i) {
            at += every;
            polling.asked(client, at);
        }
    }
    // Looks until that is not worth while, every 10 us.
    microseconds look() {
        const Instant from = at;
        while (polling.hopeful() && polling.worth_looking(at)) {
            at += microseconds{10};
        }
        return std::chrono::duration_cast<microseconds>(at - from);
    }

    AdaptivePolling polling;
    Instant at{std::chrono::seconds{1}};
};

TEST(AdaptivePolling, LooksAMomentForAClientThatAsksAgainAndAgain) {
    Clients clients;
    clients.ask(7, 4);
    EXPECT_EQ(clients.look(), microseconds{0});
    clients.ask(7, 8);
    EXPECT_GT(clients.look(), microseconds{0});
    EXPECT_EQ(clients.look(), microseconds{0});  // it did not come
}

TEST(AdaptivePolling, NeverForOneThatTakesItsTimeNorForSeveral) {
    Clients clients;
    clients.ask(7, 1000, std::chrono::milliseconds{1});
    EXPECT_EQ(clients.look(), microseconds{0});
    for (int i = 0; i < 1000; ++i) {
        clients.ask(7 + i % 2, 1);
    }
    EXPECT_EQ(clients.look(), microseconds{0});
    clients.ask(-1, 1000);
    EXPECT_EQ(clients.look(), microseconds{0});
}

TEST(AdaptivePolling, NoClientKeepsItFromSleeping) {
    Clients clients;
    int looks = 0;
    for (int i = 0; i < 2000; ++i) {
        clients.ask(7, 1);
        looks += clients.polling.hopeful() && clients.polling.worth_looking(clients.at) ? 1 : 0;
    }
    EXPECT_GT(looks, 900);
    EXPECT_LE(looks, 1000);
}

TEST(AdaptivePolling, EachLookInVainNeedsTwiceTheExperience) {
    Clients clients;
    clients.ask(7, 9);
    EXPECT_GT(clients.look(), microseconds{0});
    clients.ask(7, 9);
    EXPECT_EQ(clients.look(), microseconds{0});
    clients.ask(7, 17);
    EXPECT_GT(clients.look(), microseconds{0});
    // One that is met makes up for all.
    clients.ask(7, 40);
    ASSERT_TRUE(clients.polling.worth_looking(clients.at));
    clients.ask(7, 1);
    EXPECT_GT(clients.look(), microseconds{0});
    clients.ask(7, 17);
    EXPECT_GT(clients.look(), microseconds{0});
}

}  // namespace
