// What a joining guest depends on without naming it: a second way to its disks, and SDN's routing.
#include <gtest/gtest.h>

#include "tests/pvecm/keep_guests.h"

namespace guests_test {
namespace {

constexpr const char* kTank = "dir: a\n\tpath /tank/vm\n";
constexpr const char* kExport = "nfs: b\n\tserver nas.example\n\texport /tank/vm/\n";

class TwoStorages : public KeepGuests {
  protected:
    std::string verdict(const std::string& here, const std::string& there) {
        own["storage.cfg"] = here;
        cluster["storage.cfg"] = there;
        if (!problems().empty()) {
            return refuses("'b' under another name") ? "refused" : joined(problems());
        }
        const std::string notes = joined(plan().notes);
        return notes.contains("'a' and the cluster's 'b' may be one") ? "warned" : "silent";
    }
};

TEST_F(TwoStorages, AnExportOfThisNodeIsRefused) {
    EXPECT_EQ(verdict(kTank, "nfs: b\n\tserver NEW\n\texport /tank/vm\n"), "refused");
    addresses = {"192.0.2.7"};
    EXPECT_EQ(verdict("zfspool: a\n\tpool t\n", "zfs: b\n\tportal 192.0.2.7\n\tpool t\n"),
              "refused");
    EXPECT_EQ(verdict("", "nfs: b\n\tserver 192.0.2.7\n\texport /var/lib/vz\n"), "refused");
    EXPECT_EQ(verdict(kTank, kExport), "refused");
    EXPECT_TRUE(refuses("Give it the name 'b'") && refuses("Then replace its entry"));
    EXPECT_EQ(verdict(kExport, kExport), "silent");
    EXPECT_EQ(verdict(kTank, std::string(kExport) + "\tcontent backup\n"), "silent");
    EXPECT_EQ(verdict(kTank, std::string(kExport) + "\tnodes other\n"), "warned");
}

TEST_F(TwoStorages, WhatMayBeOnePlaceGetsAWarning) {
    EXPECT_EQ(verdict(kTank, kExport), "warned");
    EXPECT_EQ(verdict(kTank, "cifs: b\n\tserver new\n\tshare disks\n"), "warned");
    EXPECT_EQ(verdict("cifs: a\n\tserver 192.0.2.7\n\tshare disks\n", kExport), "warned");
    EXPECT_EQ(verdict("plugin: a\n\tapi_host 192.0.2.7\n", kExport), "warned");
    EXPECT_EQ(verdict("nfs: a\n\tserver 192.0.2.7\n\texport /vm\n", kExport), "warned");
    EXPECT_EQ(verdict("dir: a\n\tpath /mnt/nas\n\tshared 1\n", kExport), "warned");
    EXPECT_EQ(verdict("nfs: a\n\tserver old\n\texport /d\n", "dir: b\n\tpath /d\n\tnodes old\n"),
              "warned");
}

TEST_F(TwoStorages, UnrelatedOnesGetNone) {
    EXPECT_EQ(verdict("dir: a\n\tpath /ssd\n", kExport), "silent");
    EXPECT_EQ(verdict("zfspool: a\n\tpool tank/vm\n", kExport), "silent");
    EXPECT_EQ(verdict("nfs: a\n\tserver 192.0.2.7\n\texport /other\n", kExport), "silent");
    EXPECT_EQ(verdict(kTank, "dir: b\n\tpath /ssd/vm\n"), "silent");
}

TEST_F(KeepGuests, ARoutedZoneNeedsAllOfTheNodesRouting) {
    const Files sections{{"sdn/controllers.cfg", "bgp: bgpnew\n\tnode new\n"},
                         {"sdn/fabrics.cfg", "ospf_node: f_new\n\tip 192.0.2.9\n"},
                         {"sdn/route-maps.cfg", "route-map-entry: in_10\n\taction permit\n"},
                         {"sdn/prefix-lists.cfg", "prefix-list: own\n\tentries action=deny\n"}};
    for (const std::string key : {"controller", "secondary-controllers", "fabric", "bridge"}) {
        for (const auto& [path, section] : sections) {
            SCOPED_TRACE(joined({key, path}));
            own = cluster = {{"sdn/vnets.cfg", "vnet: office\n\tzone z\n"},
                             {"sdn/zones.cfg", "evpn: z\n\t" + key + " f\n"}};
            own.insert({{kVm, "net0: virtio=BC:24,bridge=office\n"}, {path, section}});
            EXPECT_EQ(refuses("Copy its lines to the cluster's " + path), key != "bridge");
            cluster[path] = section + "\tmore 1\n";
            EXPECT_EQ(refuses("Define it alike in " + path), key != "bridge");
            cluster[path] = section + "\nany: further\n";
            EXPECT_EQ(problems(), Lines{});
        }
    }
}

}  // namespace
}  // namespace guests_test
