// Which removals a revert undoes, and which lock it takes for each file.
#include <gtest/gtest.h>

#include "pvecm/history/file_lock.h"
#include "pvecm/history/removal_run.h"

namespace revert_test {

pvecm::FileVersion removal(const char* path, std::uint64_t time, const char* action = "removed") {
    return {.path = path, .number = time, .time = time, .action = action};
}

// The paths of the run, and that of the removal before it.
std::string run_of(const std::vector<pvecm::FileVersion>& versions,
                   std::optional<std::uint64_t> end = {}) {
    pvecm::RemovalRun run{"", end};
    for (const auto& version : versions) {
        if (!run.add(version)) {
            break;
        }
    }
    std::string text;
    for (const auto& each : run.removals) {
        text += each.path;
    }
    return run.earlier ? text + " after " + run.earlier->path : text;
}

TEST(RemovalRun, EndsAtAPauseOfMoreThanTenSeconds) {
    const std::vector versions{removal("/a", 100), removal("/b", 90), removal("/c", 80),
                               removal("/d", 69), removal("/e", 72)};
    EXPECT_EQ(run_of(versions), "/a/b/c after /d");
    EXPECT_EQ(run_of(versions, 69), "/d/e");
    EXPECT_EQ(run_of(versions, 70), "");
}

TEST(RemovalRun, IsNeitherHiddenNorProlongedByOtherChanges) {
    EXPECT_EQ(run_of({removal("/sdn/.lock", 400), removal("/user.cfg.tmp.77", 300),
                      removal("/ha/.restore.tmp.5", 200), removal("/moved", 150, "moved-away"),
                      removal("/a", 100), removal("/edited", 92, "changed"), removal("/b", 84)}),
              "/a after /b");
}

TEST(FileLock, IsTheOneThatProxmoxTakes) {
    const std::vector<std::pair<std::string, std::string>> locks{
        {"/storage.cfg", "file-storage_cfg"},
        {"/vzdump.cron", "file-vzdump_cron"},
        {"/mapping/pci.cfg", "file-mapping_pci_cfg"},
        {"/multipath-overrides.conf", "file-multipath-overrides_conf"},
        {"/virtual-guest/used-guest-ids", "file-virtual-guest_used-guest-ids"},
        {"/ha/rules.cfg", "domain-ha"},
        {"/sdn/.running-config", "domain-sdn"},
        {"/sdn/mac-cache.json", "file-sdn_mac-cache_json"},
        {"/sdn/firewall/net0.fw", "firewall-vnet-net0"},
        {"/firewall/cluster.fw", "firewall-cluster"},
        {"/firewall/100.fw", "firewall-vm-100"},
        {"/nodes/b/host.fw", "firewall-host-b"},
        {"/authkey.pub.old", "authkey"},
        {"/nodes/a/config", "/run/lock/pvenode.lock"},
        {"/nodes/a/qemu-server/100.conf", "/run/lock/qemu-server/lock-100.conf"},
        {"/nodes/a/lxc/100.conf", "/run/lock/lxc/pve-config-100.lock"},
        {"/nodes/b/lxc/100.conf", ""},
        {"/notes", ""},
        {"", ""}};
    for (const auto& [path, lock] : locks) {
        EXPECT_EQ(pvecm::lock_for_file(path, "a"), lock) << path;
    }
}

}  // namespace revert_test
