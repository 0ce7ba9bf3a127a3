// The server offers whatever services its table lists, each under its own name and rules.
#include "totem/ipc/service_table.h"

#include <cerrno>
#include <cstdlib>
#include <memory>
#include <string>
#include <sys/wait.h>
#include <unistd.h>
#include <utility>

#include <gtest/gtest.h>

#include "tests/totem/ipc/toy_daemon.h"

namespace {

using totem::group::ServiceId;
using totem::ipc::RequestFilter;
using totem::ipc::ServiceTable;
using toy::Client;

constexpr ServiceId kFirst{40};
constexpr ServiceId kSecond{41};
constexpr std::uint32_t kNobody = 65534;

std::string suffix() { return "-table" + std::to_string(::getpid()); }

totem::ipc::ServerOptions options(ServiceTable table) {
    totem::ipc::ServerOptions options;
    options.services = std::move(table);
    options.name_suffix = suffix();
    return options;
}

// Connects as the user and group nobody: 0, or errno.
int connect_as_nobody(const std::string& service) {
    const std::string name = service + suffix();
    const pid_t child = ::fork();
    if (child == 0) {
        const bool dropped = ::setgid(kNobody) == 0 && ::setuid(kNobody) == 0;
        const int error = dropped ? Client(name).error : EPERM;
        std::_Exit(error);
    }
    int status = 0;
    ::waitpid(child, &status, 0);
    return WIFEXITED(status) ? WEXITSTATUS(status) : -1;
}

// Turns each request that is only counted into one that is answered.
class CountToEcho final : public RequestFilter {
  public:
    [[nodiscard]] bool concerns(std::span<const std::byte> request) const override {
        return totem::group::StructReader(request).u32(0) == toy::kCount;
    }
    [[nodiscard]] Served serve(std::span<const std::byte> request, std::uint32_t /*uid*/) override {
        Served served{{request.begin(), request.end()}};
        totem::group::StructWriter(served.request).u32(0, toy::kEcho);
        return served;
    }
};

TEST(ServiceTable, EachServiceHasItsOwnAccessRules) {
    toy::Daemon daemon(options({{.id = kFirst, .name = "first"},
                                {.id = kSecond, .name = "second", .access = {{}, {kNobody}}}}));
    ASSERT_TRUE(daemon.start()) << daemon.problem;
    daemon.server().set_ready(true);
    EXPECT_TRUE(Client("first" + suffix()).echo(100));
    if (::geteuid() != 0) {
        GTEST_SKIP() << "only root can connect as another user";
    }
    EXPECT_EQ(connect_as_nobody("first"), EACCES);
    EXPECT_EQ(connect_as_nobody("second"), 0);
    daemon.server().set_access(kFirst, {{kNobody}, {}});
    daemon.server().set_access(kSecond, {});
    EXPECT_EQ(connect_as_nobody("first"), 0);
    EXPECT_EQ(connect_as_nobody("second"), EACCES);
}

TEST(ServiceTable, AFilterRewritesRequestsOfItsServiceOnly) {
    const auto make_filter = [] { return std::make_unique<CountToEcho>(); };
    toy::Daemon daemon(options({{.id = kFirst, .name = "first"},
                                {.id = kSecond, .name = "second", .make_filter = make_filter}}));
    ASSERT_TRUE(daemon.start()) << daemon.problem;
    daemon.server().set_ready(true);
    Client plain("first" + suffix());
    Client filtered("second" + suffix());
    ASSERT_GT(filtered.send(toy::kCount, 100), 0);
    EXPECT_EQ(filtered.reply(), toy::kEcho);
    ASSERT_GT(plain.send(toy::kCount, 100), 0);
    EXPECT_TRUE(plain.echo(100));
    EXPECT_EQ(daemon.counted, 1);
}

TEST(ServiceTable, TwoServicesWithOneIdAreRefused) {
    toy::Daemon daemon(
        options({{.id = kFirst, .name = "first"}, {.id = kFirst, .name = "second"}}));
    EXPECT_FALSE(daemon.start());
    EXPECT_EQ(daemon.problem, "The IPC services first and second have the same id");
}

}  // namespace
