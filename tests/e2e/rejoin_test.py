#!/usr/bin/env python3
"""A node that missed a change of corosync.conf, and a node that was removed meanwhile."""

import re
import unittest

import files
import harness
from corosync_conf import UDPU
from harness import OURS, PEERS, wait_for
from lab import ClusterTest

CONF = "/etc/corosync/corosync.conf"
CONFIRMED = "/var/lib/corosync/totemd_confirmed"
ANSWER_LIFE_S = 3  # for which a node goes by another's last answer


class Rejoin(ClusterTest):
    def begin(self, daemons=(OURS,) * 4, secauth=True, start=(1, 2), programs=(), **options):
        """Version 1 lists nodes 1 to 3. Node 3 is off."""
        lab = self.configured(list(daemons), UDPU, secauth=secauth, **options)
        lab.programs.update(programs)
        for node in lab:
            node.write(CONF, self.conf(1))
        lab.start_ring(*start)
        lab.wait_members(start, 15)

    def conf(self, version, listed=(1, 2, 3), totem=""):
        text = self.lab.conf().replace("totem {\n", "totem {\n  config_version: %d\n%s" % (version, totem))
        for node in set(self.lab.nodes()) - set(listed):
            text = re.sub(r"  node \{[^}]*nodeid: %d\n  \}\n" % node, "", text)
        return text

    def change(self, text, running=(1, 2)):
        for node in running:
            self.lab[node].write(CONF, text)
        self.lab[running[0]].tool("corosync-cfgtool", "-R", check=True)
        wanted = "= " + re.search(r"config_version: (\d+)", text).group(1)
        for node in running:
            wait_for("the reload of node %d" % node, lambda n=node: wanted in self.lab[n].tool(
                "corosync-cmapctl", "-g", "totem.config_version"), 10)

    def add_node_4(self, version):
        text = self.conf(version, (1, 2, 3, 4))
        self.change(text)
        self.lab[4].write(CONF, text)
        self.lab[4].totemd.start()
        self.lab.wait_members([1, 2, 4], 15)
        return text

    def file(self, node, suffix=""):
        return self.lab[node].read(CONF + suffix)

    def gathers(self):
        text = self.lab[1].tool("corosync-cmapctl", "-m", "stats", "-g", "stats.srp.gather_entered", check=True)
        return int(text.split()[-1])

    def joins(self, text, members):
        """Node 3 starts, and costs the others one membership."""
        old, before = self.file(3), self.lab[1].rings_formed()
        self.lab[3].totemd.start()
        self.lab.wait_members(members, 15)
        self.assertEqual(self.file(3), text)
        self.assertEqual(self.file(3, ".totemd-old"), old)
        self.assertEqual(self.lab[1].rings_formed(), before + 1)

    def stays_out(self, line):
        """Node 3 starts and logs `line`. The others do not even gather, for many of its merge periods."""
        old, before = self.file(3), self.gathers()
        self.lab[3].totemd.start()
        self.lab[3].totemd.wait_log(line)

        def merge_detects():
            text = self.lab[3].tool("corosync-cmapctl", "-m", "stats", "-g", "stats.srp.memb_merge_detect_tx")
            return int(text.split()[-1])
        wait_for("merge detects of node 3", lambda: merge_detects() >= 3, 15)
        self.assertEqual(self.gathers(), before)
        self.assertEqual(self.lab[3].members()[::2], (False, (3,)))
        self.assertEqual(self.file(3), old)

    def test_a_new_version_a_new_node_and_a_removal(self):
        self.begin()
        self.change(self.conf(2))
        self.joins(self.conf(2), [1, 2, 3])
        self.lab[3].totemd.wait_log("Installed corosync.conf version 2 from 10.99.0.")

        self.lab[3].totemd.stop()
        self.joins(self.add_node_4(3), [1, 2, 3, 4])

        self.lab[3].totemd.stop()
        self.change(self.conf(4, (1, 2, 4)), (1, 2, 4))
        self.stays_out(re.compile(r"This node was removed from the cluster: corosync.conf version 4 on node \d "
                                  r"\S+ has no node 3\. .* Run 'pvecm leave' here"))
        self.lab[1].totemd.wait_log(
            "10.99.0.3 runs as node 3 with corosync.conf version 3, but version 4 has no node 3")

        self.lab[3].totemd.stop()
        self.change(self.conf(5, (1, 2, 3, 4)).replace("name: node3", "name: successor"), (1, 2, 4))
        self.stays_out("gives node 3 another name")

    def test_without_secauth_the_log_names_the_command(self):
        self.begin(secauth=False)
        text = self.add_node_4(2)
        self.stays_out(re.compile(r"Without secauth the file is not sent\. To copy it, run: scp root@10\.99\.0\.[12]:"
                                  "%s %s && systemctl restart corosync" % (CONF, CONF)))
        self.lab[3].write(CONF, text)
        self.lab[3].tool("corosync-cfgtool", "-R", check=True)
        self.lab.wait_members([1, 2, 3, 4], 15)

    @harness.long_only
    def test_multicast_ipv6_and_two_networks(self):
        for options in (dict(transport="udp"), dict(ipv6=True, networks=2)):
            with self.subTest(**options):
                self.begin(**options)
                self.joins(self.add_node_4(2), [1, 2, 3, 4])

    @harness.long_only
    def test_the_id_was_given_to_another_address(self):
        """Also where the members accept frames from any address."""
        self.begin(transport="udp", totem="block_unlisted_ips: no")
        text = self.conf(2, (1, 2, 4)).replace("nodeid: 4", "nodeid: 3")
        self.change(self.conf(2, (1, 2)))
        self.change(text.replace("config_version: 2", "config_version: 3"))
        self.lab[4].write(CONF, self.file(1))
        self.lab[4].totemd.start()
        wait_for("the new node 3", lambda: self.lab[1].members()[2] == (1, 2, 3), 15)
        self.stays_out("gives node 3 another address")

    @harness.long_only
    def test_a_confirmed_file_comes_from_a_restarted_node_without_quorum(self):
        self.begin()
        text = self.add_node_4(2)
        wait_for("the confirmation", lambda: "file 2 " in self.lab[1].read(CONFIRMED), 10)
        for node in (4, 2, 1):
            self.lab[node].totemd.stop()
        self.lab[1].totemd.start()
        self.lab.wait_members([1], 15, quorate=False)
        self.lab[3].totemd.start()
        self.lab.wait_members([1, 3], 15, quorate=False)
        self.assertEqual(self.file(3), text)

    def edit_under_an_override(self, listed):
        """Nodes 1 and 2 have confirmed version 1. Then node 1 is alone, and loads version 2."""
        self.begin()
        for node in (1, 2):
            wait_for("the confirmation", lambda n=node: "file 1 " in self.lab[n].read(CONFIRMED, check=False), 10)
        self.lab[2].totemd.stop()
        self.lab.wait_members([1], 15, quorate=False)
        # Until node 2's last answer expires, node 1 takes it for a majority in service, whose file it would fetch.
        expired = harness.now() + ANSWER_LIFE_S
        self.lab[1].tool("corosync-quorumtool", "-e", "1")
        self.lab.wait_members([1], 15)
        wait_for("the end of node 2's answer", lambda: harness.now() > expired, 15)
        self.change(self.conf(2, listed), (1,))

    @harness.long_only
    def test_an_edit_under_an_override_is_fetched(self):
        self.edit_under_an_override((1, 2, 3))
        self.joins(self.conf(2), [1, 3])

    @harness.long_only
    def test_an_edit_of_the_nodes_under_an_override_is_undone_without_quorum(self):
        self.edit_under_an_override((1, 2, 3, 4))
        self.lab.wait_members([1], 15, quorate=False)  # a quorate ring's file would be fetched
        self.lab[2].totemd.start()
        self.lab.wait_members([1, 2], 30)
        self.assertEqual([self.file(1), self.file(2), self.file(1, ".rival-2")],
                         [self.conf(1), self.conf(1), self.conf(2, (1, 2, 3, 4))])

    @harness.long_only
    def test_a_member_whose_file_was_not_replaced(self):
        self.begin(start=(1, 2, 3))
        before = self.lab[1].rings_formed()
        self.change(self.conf(2))
        self.lab[3].totemd.wait_log("Installed corosync.conf version 2")
        wait_for("the reload of node 3", lambda: "= 2" in self.lab[1].tool(
            "corosync-cmapctl", "-g", "runtime.members.3.config_version"), 10)
        self.assertEqual([self.file(3), self.file(3, ".totemd-old")], [self.conf(2), self.conf(1)])
        self.assertEqual(self.lab[1].rings_formed(), before)

    @harness.long_only
    def test_a_change_that_needs_a_restart(self):
        self.begin()
        text = self.conf(2, totem="  netmtu: 1400\n")
        self.change(text)
        self.joins(text, [1, 2, 3])
        self.lab[3].totemd.wait_log("Restarting for the newer corosync.conf")
        self.assertIn("= 1400", self.lab[3].tool("corosync-cmapctl", "-g", "totem.netmtu"))
        started = harness.now()
        wait_for("the end of the time that a stop may take", lambda: harness.now() > started + 11, 12)
        self.lab.wait_members([1, 2, 3], 1)
        self.lab[3].totemd.stop()

    @harness.long_only
    def test_a_file_that_this_host_cannot_use(self):
        self.begin()
        for node in (1, 2):
            self.lab[node].run("sh", "-c", "echo 10.99.0.2 only-on-members.invalid >>/etc/hosts")
        self.lab[3].write("/etc/nsswitch.conf", "hosts: files\n")
        self.change(self.conf(2).replace("ring0_addr: 10.99.0.2", "ring0_addr: only-on-members.invalid"))
        self.stays_out(re.compile("Cannot use corosync.conf version 2 .*only-on-members.invalid"))
        self.change(self.conf(3))
        self.lab.wait_members([1, 2, 3], 15)

    @harness.long_only
    def test_a_node_that_was_cut_off_while_another_was_added(self):
        self.begin(start=(1, 2, 3))
        self.lab.partition([1, 2, 4], [3])
        self.lab.wait_members([1, 2], 15)
        text = self.add_node_4(2)
        self.lab.heal()
        self.lab.wait_members([1, 2, 3, 4], 20)
        self.assertEqual(self.file(3), text)

    @harness.long_only
    def test_a_local_file_with_a_higher_version_stays(self):
        """Without cfsd it is reported, and even a newly confirmed file does not replace it."""
        self.begin()
        self.change(self.conf(2))
        self.lab[3].write(CONF, self.conf(5))
        self.lab[3].totemd.start()
        self.lab.wait_members([1, 2, 3], 15)
        for node in (1, 3):
            self.lab[node].totemd.wait_log(re.compile("corosync.conf differs: .* Both stay in the ring"), 30)
        self.assertEqual([self.file(1), self.file(3)], [self.conf(2), self.conf(5)])

    @harness.long_only
    def test_the_file_travels_from_and_to_the_last_release(self):
        for old in ((1, 2, 4), (3,)):
            with self.subTest(old=old):
                self.begin(programs=dict.fromkeys(old, harness.released()))
                self.joins(self.add_node_4(2), [1, 2, 3, 4])

    @harness.long_only
    def test_peers_that_do_not_know_the_frames(self):
        """They log nothing about them. An outdated node exits as it always did, and names the command."""
        lab = self.configured([PEERS, PEERS, OURS], UDPU)
        for node in (1, 2, 3):
            lab[node].write(CONF, self.conf(2))
        lab.start_ring()
        lab.wait_members([1, 2, 3], 15)
        lab[3].totemd.stop()
        lab[3].write(CONF, self.conf(1))
        lab[3].totemd.start()
        lab[3].totemd.wait_log("To copy it from a NODE that has the higher version, run: scp root@NODE:")
        wait_for("the exit of node 3", lambda: lab[3].totemd.pid() is None, 15)
        for node in (1, 2):
            self.assertNotRegex(lab[node].totemd.log(), r"(?i)frames from|malformed|invalid|ignoring|wrong")


class WithFiles(ClusterTest):
    @harness.long_only
    def test_the_file_is_changed_in_the_tree(self):
        lab = self.cluster(3, UDPU, secauth=True, totem="config_version: 1")
        wait_for("the first corosync.conf", lambda: "corosync.conf" in lab[1].listing(), 10)
        lab[3].cfsd.stop()
        lab[3].totemd.stop()
        lab.wait_writable([1, 2], 20)
        text = lab.conf().replace("config_version: 1", "config_version: 2\n  netmtu: 1400")
        lab[1].write("corosync.conf.new", text)
        lab[1].run("mv", files.MOUNT + "/corosync.conf.new", files.MOUNT + "/corosync.conf")
        wait_for("the reload", lambda: "= 2" in lab[1].tool("corosync-cmapctl", "-g", "totem.config_version"), 10)
        lab.partition([1, 2], [3])  # so that cfsd is connected when totemd restarts
        lab[3].totemd.start()
        lab[3].mount()
        lab.wait_status([3], obstacle="no-quorum")
        lab.heal()
        lab.wait_writable([1, 2, 3], 20)
        self.assertEqual(lab[3].read("corosync.conf"), text)
        self.assertEqual(lab[3].read(CONF), text)


if __name__ == "__main__":
    unittest.main()
