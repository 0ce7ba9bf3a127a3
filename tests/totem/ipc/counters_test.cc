// What the server tells of its clients: that they come and go, with what they did, and the numbers
// of all before a request of the map, where they can be read.
#include <map>
#include <mutex>
#include <string>
#include <unistd.h>

#include <gtest/gtest.h>

#include "tests/totem/ipc/toy_daemon.h"

namespace {

using totem::group::ConnectionId;
using totem::group::ServiceId;
using totem::ipc::ClientCounters;
using toy::Client;
using toy::eventually;

class Counters : public ::testing::Test {
  protected:
    Counters() : suffix_("-counters" + std::to_string(::getpid())), daemon_(options()) {}
    void SetUp() override {
        ASSERT_TRUE(daemon_.start()) << daemon_.problem;
        daemon_.server().set_ready(true);
    }
    totem::ipc::ServerOptions options() {
        totem::ipc::ServerOptions options;
        options.services = {toy::cmap_service(), toy::cpg_service()};
        options.name_suffix = suffix_;
        options.on_counters = [this](const ClientCounters& counters) {
            const std::lock_guard lock(mutex_);
            told_[counters.connection] = counters;
        };
        return options;
    }
    // What was told last of the one client of a service.
    ClientCounters of(ServiceId service) {
        const std::lock_guard lock(mutex_);
        for (const auto& [id, counters] : told_) {
            if (counters.service == service) {
                return counters;
            }
        }
        return {};
    }

    std::string suffix_;
    std::mutex mutex_;
    std::map<ConnectionId, ClientCounters> told_;
    toy::Daemon daemon_;
};

TEST_F(Counters, a_client_is_told_of_when_it_comes_and_when_it_goes) {
    Client client("cpg" + suffix_);
    ASSERT_TRUE(client.connected());
    ASSERT_TRUE(eventually([&] { return of(ServiceId::kCpg).pid != 0; }));
    EXPECT_EQ(of(ServiceId::kCpg).pid, static_cast<std::uint32_t>(::getpid()));
    EXPECT_EQ(std::string(of(ServiceId::kCpg).process.data()), "ipc_counters_te");
    for (int i = 0; i < 5; ++i) {
        ASSERT_TRUE(client.echo(100));
    }
    ASSERT_TRUE(client.ask_events(3, 100));
    for (int i = 0; i < 3; ++i) {
        ASSERT_EQ(client.event(100, 5000), i);  // what is not given before it goes is not counted
    }
    EXPECT_EQ(of(ServiceId::kCpg).requests, 0U);  // nothing is told while messages pass
    client.close();
    ASSERT_TRUE(eventually([&] { return of(ServiceId::kCpg).gone; }));
    EXPECT_EQ(of(ServiceId::kCpg).requests, 6U);
    EXPECT_EQ(of(ServiceId::kCpg).responses, 5U);
    EXPECT_EQ(of(ServiceId::kCpg).events, 3U);
}

TEST_F(Counters, who_asks_the_map_learns_of_all) {
    Client busy("cpg" + suffix_);
    Client reader("cmap" + suffix_);
    ASSERT_TRUE(busy.connected() && reader.connected());
    for (int i = 0; i < 5; ++i) {
        ASSERT_TRUE(busy.echo(100));
    }
    // Numbers are told once in a millisecond at most.
    EXPECT_TRUE(eventually([&] { return reader.echo(100) && of(ServiceId::kCpg).requests == 5; }));
    EXPECT_GT(of(ServiceId::kCmap).requests, 0U);
    EXPECT_FALSE(of(ServiceId::kCpg).gone);
}

}  // namespace
