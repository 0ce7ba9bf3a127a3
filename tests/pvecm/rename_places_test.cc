// The texts that `pvecm rename` edits: only whole values change.
#include <algorithm>

#include <gtest/gtest.h>

#include "pvecm/rename/host_files.h"
#include "pvecm/rename/places.h"

namespace pvecm::renaming::rename_places_test {

const Place& place_at(std::string_view path) {
    return *std::ranges::find(places(), path, &Place::path);
}

std::string replaced(std::string text, std::string_view from, std::string_view to) {
    for (std::size_t at = 0; (at = text.find(from, at)) != std::string::npos; at += to.size()) {
        text.replace(at, from.size(), to);
    }
    return text;
}

// In `pattern`, "%" stands for the node. Each "pve" in it is something else.
void expect_edit(std::string_view path, const std::string& pattern) {
    const std::string unended = pattern.substr(0, pattern.size() - 1);
    for (const std::string& form :
         {pattern, replaced(pattern, "\n", "\r\n"), "\xEF\xBB\xBF" + pattern, unended,
          replaced(pattern, "\t", "    "), replaced(pattern, "\n", " \t\n")}) {
        const std::string text = replaced(form, "%", "pve");
        const auto matches = matches_in(place_at(path), text, "pve");
        ASSERT_TRUE(matches) << matches.error();
        EXPECT_EQ(with_new_name(text, *matches, "pve", "alpha-1"), replaced(form, "%", "alpha-1"));
    }
}

std::size_t count_at(std::string_view path, std::string_view text) {
    return matches_in(place_at(path), text, "pve").value().size();
}

TEST(RenamePlaces, AStorageKeepsItsNameAndItsOtherNodes) {
    expect_edit("storage.cfg",
                "# nodes pve\nzfspool: pve\n\tpool pve\n\tnodes pve2,%,my-pve,pve-2\n\n"
                "lvmthin: a\n\t# nodes pve\n\tvgname pve\n\tnodes   %; pve2 %\n\n"
                "dir: b\n\tpath /mnt/pve\n\tnodes PVE,pve2\n\ndir: c\n\tnodes % # was pve\n");
}

TEST(RenamePlaces, AMultipathLunKeepsItsAlias) {
    expect_edit("multipath.cfg",
                "wwid: 3600a0980\n\talias pve\n\tnodes pve2,%\n\nwwid: nvme.8086:pve\n\tnodes %\n");
}

TEST(RenamePlaces, HaKeepsPriorities) {
    expect_edit("ha/groups.cfg", "group: pve\n\tcomment nodes pve\n\tnodes pve2:1,%:20\n");
    expect_edit("ha/rules.cfg", "node-affinity: pve\n\tresources vm:100\n\tnodes %:2,pve2\n");
}

TEST(RenamePlaces, JobsAndReplication) {
    expect_edit("jobs.cfg", "vzdump: pve\n\tstorage pve\n\tnotes-template node pve\n\tnode %\n");
    expect_edit("replication.cfg",
                "local: 100-0\n\tcomment pve\n\ttarget %\n\tsource pve2\n\n"
                "local: 101-0\n\ttarget pve2\n\tsource %\n");
}

TEST(RenamePlaces, CronLinesAreSplitAsTheShellDoes) {
    expect_edit("vzdump.cron",
                "# vzdump --node pve\nPATH=\"/usr/bin:/pve\"\n\n"
                "0 1 * * *\troot vzdump 100 --storage pve --node % --quiet 1\n"
                "0 2 * * *\troot #vzdump --all 1 -node '%' # --node pve\n"
                "0 3 * * *\troot vzdump --notes-template 'it'\\''s --node pve' --node=%\n"
                "0 4 * * *\troot vzdump --node pve2 --mailto pve\n");
}

TEST(RenamePlaces, MappingsChangeOnlyTheNodePart) {
    for (const char* path : {"mapping/pci.cfg", "mapping/usb.cfg", "mapping/directory.cfg"}) {
        expect_edit(path,
                    "pve\n\tdescription node=pve\n\tmap node=pve2,path=/pve\n"
                    "\tmap description=node=pve,node=%,path=/pve\n\nb\n\tmap path=/a,node=%\n");
    }
}

TEST(RenamePlaces, PermissionsChangeOnlyThePathOfTheNode) {
    expect_edit("user.cfg",
                "user:pve@pve:1:0:::::/nodes/pve:\npool:pve:/nodes/pve:::\n#acl:1:/nodes/pve:a:b:\n"
                "acl:1:/nodes/%:pve@pve:PVEAdmin:\nacl:1:/nodes/pve2:@pve:PVEAdmin:\n"
                "acl:1:/storage/pve:pve@pve:PVEAdmin:\n acl :: nodes//%/ :a@pam:PVEAuditor:\n");
}

TEST(RenamePlaces, OnlyAFileWithTheNameMustParse) {
    const Place& place = place_at("storage.cfg");
    EXPECT_TRUE(matches_in(place, "what is this\n\tnodes pve2\n", "pve"));
    const auto matches = matches_in(place, "dir: a\n\n\tnodes pve\n", "pve");
    ASSERT_FALSE(matches);
    EXPECT_TRUE(matches.error().starts_with("line 3: expected")) << matches.error();
    EXPECT_FALSE(matches_in(place_at("sdn/.running-config"), "{\"nodes\": \"pve\"", "pve"));
}

TEST(RenamePlaces, Sdn) {
    EXPECT_EQ(count_at("sdn/zones.cfg",
                       "evpn: pve\n\tnodes pve\n\texitnodes pve2,pve\n\texitnodes-primary pve\n"
                       "\tcontroller pve\n"),
              3);
    EXPECT_EQ(count_at("sdn/controllers.cfg", "bgp: bgppve\n\tnode pve\n"), 1);
    EXPECT_EQ(count_at("sdn/fabrics.cfg",
                       "ospf_fabric: pve\n\nospf_node: pve_pve2\n\nopenfabric_node: a_pve\n"),
              1);
    EXPECT_EQ(count_at("sdn/.running-config", R"({"version": 3,
        "zones": {"ids": {"pve": {"ipam": "pve"}, "a": {"nodes": {"pve": 1}},
                          "b": {"exitnodes": "pve2,pve"}, "c": {"nodes": {"pve2": 1}}, "d": 1}},
        "controllers": {"ids": {"e": {"node": "pve"}}},
        "fabrics": {"ids": {"pve": {}, "pve_pve2": {}, "f_pve": {}}}})"),
              4);
}

TEST(RenamePlaces, RingAddresses) {
    EXPECT_EQ(count_at("corosync.conf",
                       "name: pve\nring0_addr: pve\nring1_addr:PVE.ring\nring2_addr: pve-ring\n"
                       "# ring3_addr: pve\n"),
              2);
}

TEST(RenamePlaces, ANumericAddressNamesNoNode) {
    for (const char* name : {"10", "fd00"}) {
        const auto matches = matches_in(place_at("corosync.conf"),
                                        "ring0_addr: 10.0.0.1\nring1_addr: fd00::1\n", name);
        EXPECT_TRUE(matches.value().empty()) << name;
    }
}

TEST(RenamePlaces, AWordIsNoPartOfAPathOrOfAKey) {
    EXPECT_EQ(count_at("ceph.conf", "keyring = /etc/pve/priv/a\n[mon.pve]\n# pve\n[mon.pve2]\n"),
              1);
    EXPECT_EQ(count_at("priv/authorized_keys", "ssh-rsa AA+pve/B root@pve2\nssh-rsa A root@pve"),
              1);
}

TEST(RenameHosts, TheNewNameComesFirstAndTheOldOneStays) {
    const std::string before =
        "127.0.0.1 localhost\n# 10.0.0.9 pve\n10.0.0.1\tpve.lan  pve pvelocalhost # pve\r\n"
        "10.0.0.2 pve2.lan pve2\nfd00::1 ring PVE";
    const std::string after =
        "127.0.0.1 localhost\n# 10.0.0.9 pve\n10.0.0.1\ta.lan a pve.lan  pve pvelocalhost # pve\r\n"
        "10.0.0.2 pve2.lan pve2\nfd00::1 ring a PVE";
    EXPECT_EQ(hosts_with_new_name(before, "pve", "a"), after);
    EXPECT_EQ(hosts_with_new_name(after, "pve", "a"), after);
    EXPECT_EQ(addresses_in_hosts(after, "a"), (std::vector<std::string>{"10.0.0.1", "fd00::1"}));
}

TEST(RenameHosts, RenamingBackRepeatsNoName) {
    EXPECT_EQ(hosts_with_new_name("10.0.0.1 a.lan a pve.lan pve b\n", "a", "pve"),
              "10.0.0.1 pve.lan pve a.lan a b\n");
    const std::string upper = hosts_with_new_name("10.0.0.1 pve\n", "pve", "PVE");
    EXPECT_EQ(upper, "10.0.0.1 PVE pve\n");
    EXPECT_EQ(hosts_with_new_name(upper, "pve", "PVE"), upper);
}

TEST(RenameHosts, TheHostNameKeepsItsDomain) {
    EXPECT_EQ(hostname_with_new_name("# pve\npve.lan\n", "a"), "# pve\na.lan\n");
    EXPECT_EQ(hostname_with_new_name("pve", "a"), "a");
    EXPECT_EQ(hostname_with_new_name("", "a"), "a\n");
}

}  // namespace pvecm::renaming::rename_places_test
