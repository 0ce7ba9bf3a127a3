// What a joining guest depends on without naming it: a second way to its disks, and SDN's routing.
#include <gtest/gtest.h>

#include "pvecm/guests/used_ids.h"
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

TEST_F(TwoStorages, EachContentTypeOfGuestsCountsAsDisks) {
    const std::string nas = "\tserver nas.example\n\texport /vm\n\tcontent ";
    const Lines contents{"images", "rootdir", "vm-vol", "iso,vm-state", "iso,\tct-vol"};
    for (const std::string& here : contents) {
        for (const std::string& there : contents) {
            EXPECT_EQ(verdict(joined(Lines{"nfs: a\n", nas, here}, ""),
                              joined(Lines{"nfs: b\n", nas, there}, "")),
                      "refused")
                << here << ' ' << there;
        }
        EXPECT_EQ(verdict(joined(Lines{"nfs: a\n", nas, here}, ""), "nfs: b\n" + nas + "iso"),
                  "silent");
    }
}

TEST_F(TwoStorages, AnNvmeSubsystemIsFoundByItsNameAndPortals) {
    const std::string nqn = "\n\tsubsysnqn nqn.2026-01.example:san\n\tportals ";
    const std::string here = "nvmeof: a" + nqn + "192.0.2.7,[2001:db8::7]\n";
    EXPECT_EQ(verdict(here, "nvmeof: b" + nqn + "192.0.2.7:4421\n\tfast-io-fail-tmo 5\n"),
              "refused");
    EXPECT_EQ(verdict(here, "nvmeof: b" + nqn + "192.0.2.8;[2001:db8::7]:4420\n"), "refused");
    EXPECT_TRUE(verdict(here, "nvmeof: b" + nqn + "192.0.2.8\n").contains("only in its server"));
    EXPECT_EQ(verdict(here, "nvmeof: b\n\tsubsysnqn nqn.other\n\tportals 192.0.2.7\n"), "silent");
    EXPECT_EQ(verdict(here, kExport), "silent");
    EXPECT_EQ(verdict(here, "nvmeof: a" + nqn +
                                "[2001:db8::7]:4420,192.0.2.7:4420\n\tfast-io-fail-tmo 5\n"),
              "silent");
    EXPECT_TRUE(verdict(here, "nvmeof: a" + nqn + "192.0.2.8\n").contains("means two things"));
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

class StorageContent : public KeepGuests {
  protected:
    // The guests for which the join is refused.
    std::string refused_for(const std::string& here, const std::string& there) {
        own["storage.cfg"] = "dir: a\n\tpath /a\n\tcontent " + here;
        cluster["storage.cfg"] = "dir: a\n\tpath /a\n\tcontent " + there;
        const std::string text = joined(plan().problems);
        return text.empty() ? text : text.substr(text.find("for guest "));
    }
};

TEST_F(StorageContent, ADiskNeedsItsOwnTypeOrTheOneThatIncludesIt) {
    own[kVm] = "scsi0: a:100/vm-100-disk-0.raw\n";
    EXPECT_EQ(refused_for("vm-vol", "iso"), "for guest 100");
    EXPECT_EQ(refused_for("images", "vm-state,ct-vol"), "for guest 100");
    EXPECT_EQ(refused_for("images", "vm-vol"), "");
    EXPECT_TRUE(joined(plan().notes).contains("'a' holds 'vm-state' here, but does not allow"));
    EXPECT_EQ(refused_for("vm-vol,vm-state", "images"), "");
    EXPECT_EQ(plan().notes, Lines{});
    own[kCt] = "rootfs: a:99/vm-99-disk-0.raw\n";
    EXPECT_EQ(refused_for("vm-vol,ct-vol", "images"), "for guest 99");
    EXPECT_EQ(refused_for("images,rootdir", "vm-vol,ct-vol"), "");
    EXPECT_EQ(refused_for("vm-vol,ct-vol", "images,rootdir"), "");
}

TEST_F(StorageContent, ASavedStateIsNoDisk) {
    own[kVm] = "[snap]\nvmstate: a:100/vm-100-state-snap.raw\n";
    EXPECT_EQ(refused_for("images", "vm-vol"), "for guest 100");
    EXPECT_EQ(refused_for("images", "vm-state"), "");
    own[kVm] += "scsi0: a:100/vm-100-disk-0.raw\n";
    EXPECT_EQ(refused_for("images", "iso"), "for guest 100");
}

TEST_F(KeepGuests, AGuestsUidMustBeFreeInTheCluster) {
    const std::string meta = "meta: ctime=1,uid=abcdefghijklmnopqrst,rtime=2\r\n";
    const std::string other = "nodes/old/lxc/300.conf";
    own[kVm] = meta;
    cluster[other] = "hostname: copy\nmeta: uid=abcdefghijklmnopqrst\n";
    EXPECT_TRUE(refuses("guest 100 has the same uid as the cluster's guest 300"));
    EXPECT_EQ(written(), Lines{"99"});
    for (const std::string& text : {"[snap]\n" + meta, "[PENDING]\n" + meta, '#' + meta,
                                    meta + "meta: uid=tsrqponmlkjihgfedcba\n", std::string()}) {
        cluster[other] = text;
        EXPECT_EQ(problems(), Lines{}) << text;
    }
    // A repeated join: the guest that is there already has come from this node.
    own[kCt] = cluster[kCt] = meta;
    EXPECT_EQ(problems(), Lines{});
}

TEST_F(KeepGuests, UsedIdsAreMergedIfTheClusterLacksOne) {
    const std::string file(pvecm::guests::kUsedIdsFile);
    EXPECT_FALSE(plan().merges_used_ids);
    own[file] = "100-102\n";
    own["cluster-id"] = "abcdefghijklmnopqrst\n";
    EXPECT_TRUE(plan().merges_used_ids);
    EXPECT_EQ(plan().left, Lines{});
    cluster[file] = "102-200\n100\n101\n";
    EXPECT_FALSE(plan().merges_used_ids);
    for (int id = 100'000; id < 420'000; id += 4) {
        own[file] += std::to_string(id) + '\n';
        cluster[file] += std::to_string(id + 2) + '\n';
    }
    EXPECT_TRUE(refuses("used-guest-ids would grow beyond 1 MiB"));
}

TEST(UsedGuestIds, RangesAreSortedAndJoined) {
    using pvecm::guests::merged_used_ids;
    EXPECT_EQ(merged_used_ids("900\n100-105\n107\n", "101\n106\n200-300\n250-310\n999999999"),
              "100-107\n200-310\n900\n999999999\n");
    EXPECT_EQ(merged_used_ids("\xEF\xBB\xBF"
                              "100 \r\n\r\n101\r\n",
                              "x\n9-5\n7-\n-3\n1-2-3\n99999999999999999999\n"),
              "100-101\n");
}

TEST_F(KeepGuests, ARoutedZoneNeedsAllOfTheNodesRouting) {
    const Files sections{{"sdn/controllers.cfg", "bgp: bgpnew\n\tnode new\n"},
                         {"sdn/fabrics.cfg", "ospf_node: f_new\n\tip 192.0.2.9\n"},
                         {"sdn/route-maps.cfg", "route-map-entry: in_10\n\taction permit\n"},
                         {"sdn/prefix-lists.cfg", "prefix-list: own\n\tentries action=deny\n"}};
    for (const std::string key : {"controller", "secondary-controllers", "fabric", "bridge"}) {
        for (const auto& [path, section] : sections) {
            SCOPED_TRACE(joined(Lines{key, path}));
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
