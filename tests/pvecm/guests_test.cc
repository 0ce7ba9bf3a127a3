// What `pvecm add -keep-guests` decides from the node's files and the cluster's.
#include <gtest/gtest.h>

#include "tests/pvecm/keep_guests.h"

namespace guests_test {
namespace {

TEST_F(KeepGuests, ListsWhatComesAndWhatStays) {
    own.insert({{"firewall/100.fw", kOn},
                {"firewall/5.fw", ""},
                {"user.cfg", ""},
                {"jobs.cfg", ""},
                {"nodes/new/host.fw", ""},
                {"nodes/new/lrm_status", ""},
                {"nodes/old/lxc/7.conf", ""}});
    cluster["firewall/cluster.fw"] = kOn;
    EXPECT_EQ(plan().taken, (Lines{"guests: 99, 100", "firewall rules of guests: 100",
                                   "its own files: local/host.fw"}));
    EXPECT_EQ(plan().left,
              (Lines{"backup and replication jobs: jobs.cfg",
                     "guests of other nodes: nodes/old/lxc/7.conf", "other files: firewall/5.fw",
                     "users, pools and permissions: user.cfg"}));
    EXPECT_EQ(plan().notes, Lines{"the cluster's firewall is on, and will filter this node too, "
                                  "and these guests, whose rules have no effect now: 100"});
    EXPECT_EQ(written(), (Lines{"99", "100"}));
    EXPECT_EQ(plan().files, (Files{{"nodes/new/host.fw", ""}}));
}

TEST_F(KeepGuests, AnIdClashesAcrossNodesAndTypes) {
    cluster = {{"nodes/a/lxc/100.conf", ""}, {"nodes/new/qemu-server/99.conf", own[kCt]}};
    EXPECT_EQ(problems(),
              (Lines{"guest 99 has an id that the cluster uses for nodes/new/qemu-server/99.conf",
                     "guest 100 has an id that the cluster uses for nodes/a/lxc/100.conf"}));
    EXPECT_TRUE(plan().problems.at(1).ends_with("disks, which may be the other's"));
    EXPECT_EQ(written(), Lines{});
}

TEST_F(KeepGuests, AGuestThatTheClusterHasOnThisNodeIsNeverReplaced) {
    cluster[kVm] = own[kVm];
    EXPECT_EQ(problems(), Lines{});
    EXPECT_EQ(written(), Lines{"99"});
    cluster[kVm] = "name: edited\n";
    EXPECT_EQ(problems().size(), 1U);
    EXPECT_EQ(written(), Lines{"99"});
}

TEST_F(KeepGuests, WhatHasArrivedIsNeitherComparedNorWrittenAgain) {
    own.insert({{"storage.cfg", kThin}, {"nodes/new/config", "old"}});
    cluster["nodes/new/config"] = "edited";
    for (const char* path : {"destroyed", kVm, "nodes/other/qemu-server/100.conf"}) {
        cluster[path] = "name: edited\n";
        const Arrived arrived{{"100"}, true};
        EXPECT_EQ(plan(arrived).problems, Lines{});
        EXPECT_EQ(plan(arrived).files, Files{});
        EXPECT_EQ(written(arrived), Lines{"99"});
    }
}

TEST_F(KeepGuests, GuestsFromSinceReturnWithWhatTheyNeed) {
    own[kVm] = "scsi0: thin:vm-100-disk-0\nargs: /etc/pve/a\n";
    own.insert({{"storage.cfg", kThin}, {"a", ""}, {"firewall/100.fw", kOn}, {"user.cfg", ""}});
    cluster[kCt] = "hostname: older\n";
    const Plan back = pvecm::guests::plan_return({own, cluster, "new"});
    ASSERT_EQ(back.guests.size(), 1U);
    EXPECT_EQ(back.guests[0].files, (Lines{"a", "firewall/100.fw"}));
    EXPECT_EQ(back.files, (Files{{"storage.cfg", std::string(kThin) + "\tnodes new\n"}}));
    ASSERT_EQ(back.problems.size(), 1U);
    EXPECT_TRUE(back.problems[0].starts_with("guest 99 exists twice"));
}

TEST_F(KeepGuests, AddsStoragesWithTheirSecretsAndKeepsTheClustersText) {
    own.insert({{"storage.cfg",
                 "\xEF\xBB\xBFpbs: nas\r\n  server b\r\n# why\r\n  nodes a,new\r\n  disable\r\n\r\n"
                 "cifs: nas.old\n\tnodes a\n\nrbd: ceph\n\tmonhost b"},
                {"priv/storage/nas.pw", "1"},
                {"priv/storage/nas.master.pem", "2"},
                {"priv/storage/nas.old.pw", "3"},
                {"priv/ceph/ceph.keyring", "4"}});
    cluster["storage.cfg"] = "# ours\ndir:   big\n    path /big";
    const Files files = plan().files;
    EXPECT_EQ(files, (Files{{"priv/ceph/ceph.keyring", "4"},
                            {"priv/storage/nas.master.pem", "2"},
                            {"priv/storage/nas.pw", "1"},
                            {"storage.cfg",
                             "# ours\ndir:   big\n    path /big\n\nrbd: ceph\n\tmonhost b\n"
                             "\tnodes new\n\npbs: nas\n\tserver b\n\tdisable\n\tnodes new\n"}}));
    cluster = files;
    EXPECT_EQ(problems(), Lines{});
    EXPECT_EQ(plan().files, Files{});
    cluster = {{"priv/storage/nas.pw", "another"}};
    EXPECT_EQ(problems(), Lines{"storage 'nas' needs priv/storage/nas.pw, but the cluster has "
                                "another file of that name"});
}

TEST_F(KeepGuests, TheSameStorageGainsThisNode) {
    own["storage.cfg"] = std::string(kThin) + "\nzfspool: z\n\tpool tank\n\tsparse\n";
    const auto text = [](const std::string& more) {
        return "zfspool: z\n\tnodes newer" + more + " \r\n\tpool tank\n\nlvmthin: thin\n" +
               "\tvgname pve\n\tthinpool data\n\tnodes a,b" + more;
    };
    cluster["storage.cfg"] = text("");
    EXPECT_EQ(plan().files, (Files{{"storage.cfg", text(",new")}}));
}

TEST_F(KeepGuests, OneStorageNameMustMeanOneThing) {
    const auto clashes = [&](const std::string& here, const std::string& there) {
        own["storage.cfg"] = here;
        cluster["storage.cfg"] = there;
        return joined(problems()).contains("means two things");
    };
    EXPECT_FALSE(clashes("", "dir: local\n\tpath /var/lib/vz/\n\tcontent iso\n"));
    EXPECT_TRUE(clashes("dir: local\n\tpath /srv\n", ""));
    EXPECT_TRUE(clashes(kThin, "lvmthin: thin\n\tthinpool data\n\tvgname other\n"));
    EXPECT_TRUE(clashes("dir: s\n\tpath /s\n", "btrfs: s\n\tpath /s\n"));
    EXPECT_TRUE(clashes("dir: s\n\tpath /s\n\tshared 0\n", "dir: s\n\tpath /s\n\tshared 1\n"));
    EXPECT_FALSE(clashes("rbd: s\n\tmonhost a b\n\tkrbd 1\n", "rbd: s\n\tmonhost b;a\n"));
    EXPECT_FALSE(clashes("nfs: s\n\tserver a\n\tnodes a\n", "nfs: s\n\tserver b\n"));
    EXPECT_TRUE(clashes("plugin: s\n\tarray a\n", "plugin: s\n\tarray b\n"));
    EXPECT_EQ(written(), Lines{});
}

TEST_F(KeepGuests, ADifferenceInOnePlaceIsNeverMendedByANewName) {
    const auto differs = [&](const std::string& here, const std::string& there) {
        own["storage.cfg"] = here;
        cluster["storage.cfg"] = there;
        EXPECT_FALSE(refuses("new name")) << here;
        return refuses("Make the two entries equal");
    };
    const std::string dir = "dir: d\n\tpath /d\n";
    EXPECT_TRUE(differs(dir + "\tsnapshot-as-volume-chain 1\n", dir));
    EXPECT_TRUE(differs(dir, dir + "\ta-future-key 0\n"));
    EXPECT_TRUE(differs("", "dir: local\n\tpath /var/lib/vz\n\tshared 1\n"));
    EXPECT_TRUE(differs("nfs: n\n\tserver nas.example\n", "nfs: n\n\tserver 192.0.2.7\n"));
    EXPECT_FALSE(differs(dir + "\tsnapshot-as-volume-chain 0\n\tshared\n", dir + "\tshared 1\n"));
    EXPECT_FALSE(differs("nfs: n\n\tshared 1\n", "nfs: n\n"));
    EXPECT_FALSE(
        differs("zfspool: z\n\tpool a/b\n\tmountpoint /a/b\n", "zfspool: z\n\tpool a/b\n"));
}

TEST_F(KeepGuests, OnePlaceMustHaveOneName) {
    const auto aliased = [&](const std::string& here, const std::string& there) {
        own["storage.cfg"] = here;
        cluster["storage.cfg"] = there;
        return refuses("is the cluster's storage 'b' under another name");
    };
    cluster["ceph.conf"] = "[global]\n\tmon_host = 192.0.2.1 192.0.2.2\n";
    EXPECT_TRUE(aliased("rbd: a\n\tmonhost 192.0.2.2:6789\n", "rbd: b\n\tpool rbd\n"));
    EXPECT_TRUE(aliased(kThin, "lvmthin: b\n\tvgname pve\n\tthinpool data\n"));
    EXPECT_TRUE(aliased("dir: a\n\tpath /d\n\tshared 1\n", "btrfs: b\n\tpath //d/\n"));
    EXPECT_TRUE(aliased("cifs: a\n\tserver s\n\tshare VM\n", "cifs: b\n\tserver S\n\tshare vm\n"));
    EXPECT_TRUE(aliased("x: a\n\tapi_host nas.example\n\tset 1\n",
                        "x: b\n\tapi_host 192.0.2.7\n\tset 1\n"));
    EXPECT_FALSE(aliased("x: a\n\tset 1\n", "x: b\n\tset 2\n"));
    EXPECT_FALSE(aliased("pbs: a\n\tserver s\n", "pbs: b\n\tserver s\n"));

    const std::string nas = "nfs: a\n\tserver nas.example\n\texport /vm/\n\tpath /mnt/pve/a\n";
    const std::string shared = "nfs: b\n\tserver 192.0.2.7\n\texport /vm\n\tpath /mnt/pve/b\n";
    own[kVm] = "scsi0: a:100/vm-100-disk-0.raw\n";
    EXPECT_FALSE(aliased(nas, shared + "\tnodes other\n"));
    EXPECT_FALSE(aliased(nas, shared + "\tcontent backup\n"));
    EXPECT_TRUE(aliased(nas + '\n' + shared, shared + "\tnodes other\n"));
    EXPECT_TRUE(aliased(nas, shared));
    EXPECT_TRUE(refuses("Give it the name 'b' on this node") && refuses("of guest 100"));
    EXPECT_FALSE(aliased(shared, shared));
    EXPECT_EQ(problems(), Lines{});
}

TEST_F(KeepGuests, OneServerMayHaveTwoAddresses) {
    const std::string nas = "nfs: a\n\tserver 192.0.2.7\n\texport /vm\n\n";
    const std::string shared = "nfs: b\n\tserver 198.51.100.7\n\texport /vm\n";
    own["storage.cfg"] = nas;
    cluster["storage.cfg"] = shared;
    EXPECT_EQ(problems(), Lines{"storage 'a' differs from the cluster's 'b' only in its server"});
    EXPECT_TRUE(refuses("name and the server of 'b'") && refuses("pvesm set b --nodes"));
    // Both remedies, and then a side that has both already.
    for (const auto& [here, there] : {std::pair{shared, shared},
                                      {nas, shared + "\tnodes other\n"},
                                      {nas + shared, shared},
                                      {nas, nas + shared}}) {
        own["storage.cfg"] = here;
        cluster["storage.cfg"] = there;
        EXPECT_EQ(problems(), Lines{}) << here << there;
    }
}

TEST_F(KeepGuests, TellsWhatTheClustersSettingsDoToBackups) {
    own["storage.cfg"] = "pbs: b\n\tusername new@pbs\n\tprune-backups keep-all=1\n";
    cluster["storage.cfg"] = own["storage.cfg"];
    EXPECT_EQ(plan().notes, Lines{});
    cluster["storage.cfg"] = "pbs: b\n\tusername all@pbs\n\tprune-backups keep-last=2\n";
    EXPECT_EQ(plan().notes, (Lines{"storage 'b' gets the cluster's prune-backups keep-last=2, so "
                                   "the next backup may delete older ones",
                                   "storage 'b' gets the cluster's username all@pbs, so backups "
                                   "fail until that user owns the older ones"}));
}

TEST_F(KeepGuests, AKeyThatOnlyTheClusterHasIsSeen) {
    own["storage.cfg"] = cluster["storage.cfg"] = "pbs: b\n\tserver s\n";
    cluster["priv/storage/b.enc"] = "key";
    EXPECT_TRUE(refuses("another encryption key in the cluster. Copy priv/storage/b.enc from"));
    own["priv/storage/b.enc"] = "key";
    EXPECT_EQ(problems(), Lines{});
}

TEST_F(KeepGuests, ADefaultInstallationJoinsWithoutAnEdit) {
    const std::string local = "dir: local\n\tpath /var/lib/vz\n\tcontent iso,vztmpl,backup\n\n";
    const std::string lvm =
        "lvmthin: local-lvm\n\tthinpool data\n\tvgname pve\n\tcontent rootdir,images\n";
    const std::string zfs =
        "zfspool: local-zfs\n\tpool rpool/data\n\tsparse\n\tcontent images,rootdir\n";
    const std::string more =
        "\nnfs: nas\n\texport /vm\n\tpath /mnt/pve/nas\n\tserver nas.example\n\tcontent images\n\n"
        "pbs: pbs\n\tdatastore d\n\tserver pbs.example\n\tcontent backup\n\tusername a@pbs\n";
    for (const char* path : {"nodes/new/pve-ssl.key", "nodes/new/lrm_status", "authkey.pub",
                             "user.cfg", "priv/authorized_keys", "vzdump.cron", "datacenter.cfg"}) {
        own[path] = "# here\n";
        cluster[path] = "# there\n";
    }
    own["priv/storage/pbs.pw"] = "made up";
    own[kVm] =
        "net0: virtio=BC:24,bridge=vmbr0,firewall=1\n[snap]\nscsi0: nas:100/vm-100-disk-0.qcow2\n";
    for (const std::string& here : {lvm, zfs}) {
        for (const std::string& there : {lvm, zfs}) {
            own["storage.cfg"] = std::string(local).append(here).append(more);
            cluster["storage.cfg"] = local + there;
            EXPECT_EQ(written(), (Lines{"99", "100"})) << joined(plan().problems);
            EXPECT_EQ(plan().files.size(), 2U);
            EXPECT_EQ(
                joined(plan().notes).starts_with("this node gets the cluster's storage 'local-"),
                here != there);
        }
    }
}

TEST_F(KeepGuests, TheNodesDirectoryComesAlongAndItsRulesAreChecked) {
    const Files brought{{"nodes/new/host.fw", "[OPTIONS]\nnftables: 1\n[RULES]\nGROUP ssh\n"},
                        {"nodes/new/pveproxy-ssl.key", "key"}};
    own.insert(brought.begin(), brought.end());
    own.insert({{"nodes/new/pve-ssl.pem", ""}, {"nodes/new/lxc/.joining-99", ""}});
    EXPECT_EQ(plan().files, brought);
    own["firewall/cluster.fw"] = std::string(kOn) + "[group ssh]\nIN SSH(ACCEPT)\n";
    cluster["nodes/new/pveproxy-ssl.key"] = "older";
    EXPECT_EQ(problems(),
              (Lines{"this node needs nodes/new/pveproxy-ssl.key, but the cluster has another file "
                     "of that name",
                     "this node would lose its firewall, because the cluster's is off",
                     "this node uses the firewall's group 'ssh', which the cluster lacks"}));
    EXPECT_EQ(written(), Lines{});
    own.erase("nodes/new/host.fw");
    cluster = {{"nodes/new/host.fw", ""}};
    EXPECT_EQ(problems(), Lines{"this node would get other firewall rules"});
}

TEST_F(KeepGuests, NamedFilesComeAlong) {
    own[kVm] =
        "# see /etc/pve/notes\n[snap]\nargs: -fw_cfg name=a,file=/etc/pve/ignition/100.ign,x=1 "
        "-b '/etc/pve/my file' -c /etc/pve/local/pve-ssl.key -d /etc/pve/absent\n";
    own["storage.cfg"] = "x: nas\n\tkey_file /etc/pve/priv//nas.key\n\ndir: s\n\tpath /etc/pve/s\n";
    for (const char* path : {"notes", "ignition/100.ign", "ignition/100.ign.old", "my file",
                             "priv/nas.key", "s/snippets/a", "nodes/new/pve-ssl.key"}) {
        own[path] = "here";
    }
    EXPECT_EQ(plan().guests.at(1).files, (Lines{"ignition/100.ign", "my file"}));
    EXPECT_TRUE(plan().files.contains("priv/nas.key") && plan().files.contains("s/snippets/a"));
    EXPECT_EQ(plan().left, Lines{"other files: ignition/100.ign.old, notes"});
    cluster = {{"priv/nas.key", "there"}, {"my file", "there"}, {"ignition/100.ign", "here"}};
    own[kCt] = "lxc.mount.entry: /etc/pve/user.cfg a none bind\n";
    own["user.cfg"] = "";
    EXPECT_EQ(
        problems(),
        (Lines{"storage 'nas' needs priv/nas.key, but the cluster has another file of that name",
               "guest 99 needs user.cfg, of which the cluster's version will apply",
               "guest 100 needs my file, but the cluster has another file of that name"}));
}

TEST_F(KeepGuests, AVnetNeedsItsZoneAndSubnets) {
    const Files sdn{{"sdn/vnets.cfg", "vnet: office\n\tzone z\n\nvnet: unused\n\tzone y\n"},
                    {"sdn/zones.cfg", "evpn: z\n\tcontroller c\n\nsimple: y\n"},
                    {"sdn/controllers.cfg", "evpn: c\n\tasn 65000\n"},
                    {"sdn/subnets.cfg", "subnet: z-2001:db8::-64\n\tvnet office\n"},
                    {"sdn/.running-config", R"({"vnets":{"ids":{"office":{}}}})"}};
    own.insert(sdn.begin(), sdn.end());
    const std::string start = "guest 100 uses the ";
    const Lines all{start + "VNet 'office', which the cluster lacks",
                    start + "SDN zone 'z', which the cluster lacks",
                    start + "SDN controller 'c', which the cluster lacks",
                    start + "subnet 'z-2001:db8::-64', which the cluster lacks",
                    start + "VNet 'office', which is not applied alike in the cluster"};
    for (const char* set : {"+sdn/office-all", "+office-no-gateway"}) {
        own["firewall/100.fw"] = std::string("[RULES]\nOUT DROP -dest ") + set;
        EXPECT_EQ(problems(), all);
    }
    own.erase("firewall/100.fw");
    own[kVm] = "net0: virtio=BC:24,bridge=office\n";
    EXPECT_EQ(problems(), all);
    EXPECT_TRUE(refuses("-64', which the cluster lacks. Create it"));
    cluster = sdn;
    cluster["sdn/zones.cfg"] = "evpn: z\n\tcontroller c\n\tnodes a,new\n";
    EXPECT_EQ(problems(), Lines{});
    cluster["sdn/zones.cfg"] = "evpn: z\n\tcontroller c\n\tnodes a\n";
    cluster["sdn/subnets.cfg"] += "\nsubnet: more\n\tvnet office\n";
    own["sdn/firewall/office.fw"] = kOn;
    own["firewall/100.fw"] = "[RULES]\nIN ACCEPT -source +sdn/guest-ipam-99\n";
    EXPECT_EQ(problems(),
              (Lines{start + "IP set 'guest-ipam-99', which comes from this node's IPAM",
                     start + "SDN zone 'z', which the cluster defines differently for this node",
                     start + "VNet 'office', to which the cluster adds the subnet more",
                     "guest 100 would get other firewall rules"}));
}

TEST_F(KeepGuests, ABridgeMeansWhatWasLastApplied) {
    own[kVm] = "net0: virtio=BC:24,bridge=lan\n";
    cluster["sdn/vnets.cfg"] = "vnet: lan\n\tzone z\n\ttag 5\n";
    EXPECT_EQ(problems(), Lines{"guest 100 uses the bridge 'lan', which is a VNet in the cluster"});
    own["sdn/vnets.cfg"] = cluster["sdn/vnets.cfg"];
    const auto applied = [](const std::string& tag, const std::string& zone) {
        return R"({"vnets":{"ids":{"lan":{"zone":"z","tag":)" + tag +
               R"(}}},"zones":{"ids":{"z":{"type":"vlan")" + zone + "}}}}";
    };
    own["sdn/.running-config"] = applied("5", "");
    for (const std::string& text : {applied("6", ""), applied("5", R"(,"nodes":{"a":1})"),
                                    std::string(R"({"zones":{"ids":{"lan":{}}}})")}) {
        cluster["sdn/.running-config"] = text;
        EXPECT_TRUE(refuses("not applied alike")) << text;
    }
    cluster["sdn/.running-config"] = applied("\"5\"", R"(,"nodes":{"a":1,"new":1})");
    EXPECT_EQ(problems(), Lines{});
}

TEST_F(KeepGuests, TellsWhatEachGuestLosesAndGets) {
    own.insert(
        {{"user.cfg", "pool:web::100::\nacl:1:/vms/99:anna@pve:PVEVMUser:\n"},
         {"jobs.cfg",
          "vzdump: nightly\n\tschedule 21:00\n\tall 1\n\tstorage pbs\n\nvzdump: off\n\tall 1\n"
          "\tenabled 0\n\nvzdump: web\n\tpool web\n\nvzdump: both\n\tvmid 99,100\n"},
         {"vzdump.cron", "PATH=/bin\n0 2 * * *  root vzdump 99 --quiet 1\n"},
         {"ha/resources.cfg", "ct: 99\n"},
         {"replication.cfg", "local: 100-0\n\ttarget b\n"}});
    cluster["jobs.cfg"] =
        "vzdump: both\n\tvmid 99,100\n\nvzdump: a\n\tall 1\n\tnode a\n\nvzdump: rest\n\tall "
        "1\n\texclude 99\n";
    EXPECT_EQ(plan().notes,
              (Lines{"guests 99, 100 lose the backup job 'nightly' (21:00 to pbs)",
                     "guest 99 loses the backup job 'vzdump.cron:1' (0 2 * * *)",
                     "guest 100 loses the backup job 'web'",
                     "guest 99 loses the permissions of anna@pve", "guest 100 loses the pool 'web'",
                     "guest 99 loses the protection of HA", "guest 100 loses the replication to b",
                     "guest 100 gets the backup job 'rest' from the cluster"}));
}

TEST_F(KeepGuests, ARenamedStorageNeedsAnotherMountPoint) {
    own["storage.cfg"] = "nfs: old\n\tserver a\n\tpath /mnt/pve/nas\n";
    cluster["storage.cfg"] = "nfs: nas\n\tserver b\n\tpath /mnt/pve/nas\n";
    EXPECT_NE(joined(problems()).find("same path as the cluster's storage 'nas'"),
              std::string::npos);
    cluster["storage.cfg"] += "\tnodes a\n";
    EXPECT_EQ(problems(), Lines{});
}

TEST_F(KeepGuests, RefusesAnotherEncryptionKeyAndACephOfItsOwn) {
    own["storage.cfg"] = "pbs: b\n\tserver s\n\nrbd: r\n\tpool p\n";
    cluster["storage.cfg"] = own["storage.cfg"];
    own.insert({{"priv/storage/b.enc", "key"}, {"ceph.conf", "fsid = 1"}});
    EXPECT_EQ(problems(),
              (Lines{"storage 'b' has another encryption key in the cluster",
                     "storage 'r' is in this node's own Ceph cluster, whose ceph.conf cannot come "
                     "along"}));
}

TEST_F(KeepGuests, AVolumeNeedsItsContentTypeAndAnEnabledStorage) {
    own["storage.cfg"] = kThin;
    cluster["storage.cfg"] =
        std::string(kThin) + "\tdisable\n\ndir: local\n\tpath /var/lib/vz\n\tcontent iso,backup\n";
    own[kVm] = "#scsi1: thin:x\nide2: local:iso/a.iso,media=cdrom\n";
    EXPECT_EQ(problems(), Lines{});
    EXPECT_EQ(plan().notes.size(), 6U);
    own[kVm] += "[PENDING]\nscsi0: size=1G,file=local:100/vm-100-disk-0.raw\n";
    own[kCt] = "[snap]\nmp0: thin:vm-99-disk-0,mp=/a\n";
    EXPECT_EQ(problems(),
              (Lines{"storage 'local' holds 'images' here, but does not allow that in the cluster",
                     "storage 'thin' holds 'rootdir' here, but is disabled in the cluster"}));
}

TEST_F(KeepGuests, AnInvalidStorageFileIsNamedWithItsLine) {
    for (const char* text :
         {"dir: a\n\npath /a\n", "dir: a\n\n\tpath /a\n", "dir: a\n\ndir: a\n"}) {
        cluster["storage.cfg"] = text;
        EXPECT_TRUE(joined(problems()).starts_with("the cluster's storage.cfg, line 3: ")) << text;
    }
}

TEST_F(KeepGuests, AGuestKeepsItsFirewall) {
    own.insert({{"firewall/100.fw", kOn}, {"firewall/99.fw", "[OPTIONS]\nenable: 0\n"}});
    EXPECT_EQ(problems(), Lines{});
    own["firewall/cluster.fw"] = std::string(kOn) + "[IPSET blacklist]\n192.0.2.1\n";
    EXPECT_EQ(problems(),
              (Lines{"guest 100 would lose its firewall, because the cluster's is off",
                     "guest 100 uses the firewall's IP set 'blacklist', which the cluster lacks"}));
    cluster["firewall/cluster.fw"] = own["firewall/cluster.fw"] + "192.0.2.0\n";
    EXPECT_EQ(problems(), Lines{});
    own.erase("firewall/99.fw");
    cluster["firewall/99.fw"] = "";
    EXPECT_EQ(problems(), Lines{"guest 99 would get other firewall rules"});
}

TEST_F(KeepGuests, TellsOfAnotherPolicyForTheHost) {
    own["firewall/cluster.fw"] = std::string(kOn) + "policy_in: DROP\npolicy_out: ACCEPT\n";
    cluster["firewall/cluster.fw"] = kOn;
    EXPECT_EQ(plan().notes, Lines{});
    cluster["firewall/cluster.fw"] += "policy_in: ACCEPT\n";
    EXPECT_TRUE(joined(plan().notes).starts_with("the rules, the policies"));
}

TEST_F(KeepGuests, FollowsGroupsAndSetsToTheirAliases) {
    own["firewall/100.fw"] =
        "[ALIASES]\nmine 192.0.2.9\n[IPSET own]\n!dc/gate\n[RULES]\nGROUP Web -i net0 # c\n"
        "|GROUP unused\nIN ACCEPT -source mine,+guest/own --dest 192.0.2.1,local_network\n";
    own["firewall/cluster.fw"] =
        "[ALIASES]\nmine 192.0.2.8\ngate 192.0.2.1\noffice 192.0.2.0/24\n[group unused]\n"
        "[IPSET admins]\noffice\n198.51.100.1\n[group web]\nIN SSH(ACCEPT) -source +dc/admins\n";
    const std::string start = "guest 100 uses the firewall's ";
    EXPECT_EQ(problems(), (Lines{start + "IP set 'admins', which the cluster lacks",
                                 start + "alias 'gate', which the cluster lacks",
                                 start + "alias 'office', which the cluster lacks",
                                 start + "group 'web', which the cluster lacks"}));
    cluster["firewall/cluster.fw"] =
        "[group WEB] # c\r\nIN  SSH(ACCEPT)\t-source +admins\r\n[ipset admins]\n198.51.100.1\n"
        "dc/office\n[ALIASES]\nGate 192.0.2.1 # c\noffice 192.0.2.0/25";
    EXPECT_EQ(problems(), Lines{start + "alias 'office', which the cluster defines differently"});
}

TEST_F(KeepGuests, NeedsItsMappingsForThisNode) {
    own[kVm] =
        "hostpci0: mapping=gpu,pcie=1\nusb0: host=1-2\nnet0: virtio=BC:24,bridge=vmbr0\n"
        "cpu: custom-old\n[snap]\nvirtiofs0: share,cache=auto\nnet1: e1000,bridge=dmz\n";
    own.insert({{"mapping/pci.cfg", "gpu\n\tmap id=1:2,node=new,path=0:1\n"},
                {"mapping/directory.cfg", "share\n\tmap node=new,path=/s\n"},
                {"sdn/vnets.cfg", "vnet: dmz\n\tzone z\n"},
                {"virtual-guest/cpu-models.conf", "cpu-model: old\n\tflags +aes\n"}});
    cluster["mapping/pci.cfg"] = "gpu\n\tdescription d\n\tmap id=1:2,node=a,path=0:1\n";
    const std::string start = "guest 100 uses the ";
    EXPECT_EQ(
        problems(),
        (Lines{start + "CPU model 'old', which the cluster lacks",
               start + "PCI mapping 'gpu', which the cluster defines differently for this node",
               start + "directory mapping 'share', which the cluster lacks",
               start + "VNet 'dmz', which the cluster lacks"}));
    EXPECT_EQ(written(), Lines{"99"});
    cluster["mapping/pci.cfg"] += "\tmap node=new,path=0:1,id=1:2\n";
    EXPECT_EQ(problems().size(), 3U);
}

}  // namespace
}  // namespace guests_test
