// mtunnel, wait-quorum and apiver on an invented machine.
#include <gtest/gtest.h>

#include "tests/pvecm/fakes.h"

namespace small_commands_test {

using pvecm_test::Program;
using pvecm_test::write_file;

void set_files(Program& pvecm, bool writable) {
    write_file(pvecm.directory / "pve/.status",
               writable ? R"({"writable":true,"obstacle":"none"})"
                        : R"({"writable":false,"obstacle":"no-quorum"})");
    std::filesystem::remove(pvecm.directory / "pve/local");
    write_file(pvecm.directory / "pve/local", "");
    std::filesystem::permissions(pvecm.directory / "pve/local",
                                 std::filesystem::perms{writable ? 0755U : 0555U});
}

TEST(Mtunnel, StaysOnlineOnlyWithQuorum) {
    Program pvecm;
    set_files(pvecm, false);
    EXPECT_EQ(pvecm.run({"mtunnel"}), 0);
    EXPECT_EQ(pvecm.out, "no quorum\n");
    set_files(pvecm, true);
    EXPECT_EQ(pvecm.run({"mtunnel"}, "other\nquit\n"), 0);
    EXPECT_EQ(pvecm.out, "tunnel online\n");
}

TEST(Mtunnel, NeedsExactlyOneAddressInTheMigrationNetwork) {
    Program pvecm;
    set_files(pvecm, true);
    EXPECT_EQ(pvecm.run({"mtunnel", "-get_migration_ip"}), 0);
    EXPECT_EQ(pvecm.out, "no ip\n");
    write_file(pvecm.directory / "pve/datacenter.cfg",
               "# migration: network=10.9.0.0/16\r\nmigration: secure,network=10.0.0.0/24\r\n");
    EXPECT_EQ(pvecm.run({"mtunnel", "-get_migration_ip"}), 0);
    EXPECT_EQ(pvecm.out, "ip: '10.0.0.1'\n");
    EXPECT_EQ(pvecm.run({"mtunnel", "-get_migration_ip", "-migration_network", "fd00::/64"}), 0);
    EXPECT_EQ(pvecm.out, "ip: 'fd00::1'\n");
    EXPECT_EQ(pvecm.run({"mtunnel", "-get_migration_ip", "-migration_network", "10.9.0.0/16"}),
              255);
    EXPECT_NE(pvecm.err.find("no IP address configured"), std::string::npos);
    pvecm.host.interfaces.push_back({"eth1", pvecm_test::address("10.0.0.7"), 24, true});
    EXPECT_EQ(pvecm.run({"mtunnel", "-get_migration_ip"}), 255);
    EXPECT_NE(pvecm.err.find("multiple"), std::string::npos);
}

TEST(Mtunnel, RefusesBadInput) {
    Program pvecm;
    set_files(pvecm, true);
    for (const char* network : {"10.0.0.0", "10.0.0.0/", "10.0.0.0/33", "x/8", "10.0.0.0/8x"}) {
        EXPECT_EQ(pvecm.run({"mtunnel", "-get_migration_ip", "-migration_network", network}), 255);
        EXPECT_NE(pvecm.err.find("is not of the form"), std::string::npos) << network;
    }
    EXPECT_EQ(pvecm.run({"mtunnel", "-get_migration_ip", "-run-command"}), 255);
    EXPECT_EQ(pvecm.run({"mtunnel", "-run-command"}), 255);
    EXPECT_EQ(pvecm.err, "missing command\n");
    pvecm.host.name = "lo";  // only loopback addresses
    EXPECT_EQ(pvecm.run({"mtunnel", "-run-command", "--", "cat"}), 255);
    EXPECT_EQ(pvecm.err, "failed to get migration IP address to listen on\n");
}

TEST(WaitQuorum, WaitsForTheRingAndForTheFiles) {
    Program pvecm;
    pvecm.configured();
    pvecm.cluster.view = pvecm_test::view_of({1}, 3, 9);
    EXPECT_EQ(pvecm.run({"wait-quorum", "--timeout", "0"}), 2);
    EXPECT_EQ(pvecm.err, "gave up after 0 s: no quorum\n");
    pvecm.cluster.looks = 0;
    pvecm.cluster.later = pvecm_test::view_of({1, 2}, 3, 10);
    EXPECT_EQ(pvecm.run({"wait-quorum"}), 0);
    EXPECT_EQ(pvecm.err, "waiting: no quorum\n");
    set_files(pvecm, false);
    EXPECT_EQ(pvecm.run({"wait-quorum", "--timeout", "0"}), 2);
}

TEST(Apiver, PrintsOne) {
    Program pvecm;
    EXPECT_EQ(pvecm.run({"apiver"}), 0);
    EXPECT_EQ(pvecm.out, "1\n");
}

}  // namespace small_commands_test
