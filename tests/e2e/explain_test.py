#!/usr/bin/env python3
"""pvecm explain names the true cause of faults that are planted in a cluster of real daemons.

With EXPLAIN_SHOW=1 each explanation is printed.
"""

import os
import re
import unittest

import harness
from explain_lab import (ALL, RECORDS, check_clean_stop, check_crash, check_pause, expect_departure,
                         expect_problem, explain, explained_ring, firewall, wait_recorded, wait_whole)
from harness import PVECM, wait_for
from lab import ClusterTest

CONF = "/etc/corosync/corosync.conf"
MEMO = "/run/totemd.ringid_*"  # goes with a boot


class Faults(ClusterTest):
    transport = "udpu"

    def test_a_node_that_exchanges_only_heartbeats(self):
        lab = explained_ring(self, secauth=False, transport=self.transport)
        for node, match in (1, "ip saddr 10.99.0.3"), (2, "ip saddr 10.99.0.3"), (3, "iifname != lo"):
            firewall(lab[node], "input", match + " @th,88,8 0-5")  # the types of Totem's frames
        lab.wait_members((1, 2), 20)
        expect_problem(lab, (1, 2), "unresponsive", {3})

    def test_crash_pause_and_clean_stop(self):
        lab = explained_ring(self, transport=self.transport)
        self.assertEqual([problem for problem in explain(lab[1])["problems"]
                          if problem["cause"] not in ("pause", "slow_disk")], [])  # this machine may be busy
        check_crash(lab)
        check_pause(lab)
        check_clean_stop(lab)
        lab[2].totemd.stop()
        lab.wait_members((1,), 10, quorate=False)
        self.assertIn("node1 has no quorum: 1 of 3 votes present, 2 needed. Missing: node2 and node3.",
                      expect_problem(lab, (1,), "clean_stop", {2, 3}))
        before = explain(lab[1])["changes"]
        lab[1].totemd.stop()
        self.assertEqual(explain(lab[1])["changes"][1:], before)

    @harness.long_only
    def test_a_leave_message_that_reaches_one_member(self):
        lab = explained_ring(self, token=None, transport=self.transport)
        check_pause(lab)
        lab.lab("cut", "3", "2")
        check_clean_stop(lab)
        lab[2].totemd.wait_log(re.compile(r"(?s)(Failed to receive the leave message.*){2}"))

    @harness.long_only
    def test_power_off(self):
        lab = explained_ring(self, transport=self.transport)
        wait_recorded(lab[3])
        lab[3].totemd.kill()
        lab.lab("link", "3", "down")
        self.assertIn("a power failure, a crash", expect_departure(lab, (1, 2), "silent", {3}))
        lab[3].run("sh", "-ec", "rm %s; cat /proc/sys/kernel/random/uuid >/run/boot_id;"
                   "mount --bind /run/boot_id /proc/sys/kernel/random/boot_id" % MEMO)
        lab.lab("link", "3", "up")
        expect_problem(lab, (3,), "power_off", {3})
        lab[3].totemd.start()
        expect_departure(lab, (1, 2), "power_off", {3})

    @harness.long_only
    def test_cut(self):
        lab = explained_ring(self, transport=self.transport)
        lab.partition([1, 2], [3])
        lab.wait_members((1, 2), 15)
        self.assertIn("node3 has no quorum", expect_problem(lab, (3,), "isolated", {3}))
        lab.heal()
        wait_whole(lab)
        expect_departure(lab, ALL, "network_cut", {3})

    @harness.long_only
    def test_interface_down(self):
        lab = explained_ring(self, transport=self.transport)
        lab.lab("link", "3", "down")
        lab.wait_members((1, 2), 15)
        expect_problem(lab, (3,), "interface_down", {3})
        lab.lab("link", "3", "up")
        wait_whole(lab)
        expect_departure(lab, ALL, "interface_down", {3})

    @harness.long_only
    def test_firewall_on_the_way_in(self):
        lab = explained_ring(self, transport=self.transport)
        firewall(lab[3], "input", "")
        expect_departure(lab, (1, 2), "one_way", {1, 2}, {3})
        expect_problem(lab, (1, 2), "one_way", {1, 2}, {3})
        lab[3].run("nft", "delete table inet wall")
        wait_whole(lab)
        expect_departure(lab, ALL, "one_way", {1, 2}, {3})

    @harness.long_only
    def test_firewall_on_the_way_out(self):
        lab = explained_ring(self, transport=self.transport)
        firewall(lab[3], "output", "")
        lab.wait_members((1, 2), 15)
        expect_problem(lab, (3,), "one_way", {3}, {1, 2})
        lab[3].run("nft", "delete table inet wall")
        wait_whole(lab)
        expect_departure(lab, ALL, "one_way", {3}, {1, 2})

    @harness.long_only
    def test_bridged_pair(self):
        lab = explained_ring(self, transport=self.transport)
        lab.lab("firewall", "1", "3")
        expect_problem(lab, ALL, "one_way", {1}, {3})
        lab.lab("cut", "3", "1")
        self.assertIn("through node2", expect_problem(lab, ALL, "network_cut", {1, 3}))
        lab.heal()
        for node in ALL:
            wait_for("the end of the cut", lambda: "network_cut" not in str(explain(lab[node])["problems"]), 30)

    @harness.long_only
    def test_loss(self):
        explained_ring(self, transport=self.transport).lab("loss", "3", "10")
        expect_problem(self.lab, ALL, "loss", {3}, seconds=40)

    @harness.long_only
    def test_heavy_loss(self):
        explained_ring(self, transport=self.transport).lab("loss", "3", "60")
        expect_problem(self.lab, ALL, "loss", {3}, seconds=40)

    @harness.long_only
    def test_mtu(self):
        explained_ring(self, transport=self.transport).lab("mtu", "3", "1200")
        self.assertIn("the largest packet that passes has 1", expect_problem(self.lab, ALL, "mtu", {3}, seconds=40))

    @harness.long_only
    def test_one_of_two_networks(self):
        explained_ring(self, networks=2, transport=self.transport).lab("network", "1", "firewall", "1", "3")
        self.assertIn("Network 1, from node1 to node3: nothing arrives",
                      expect_problem(self.lab, (1, 3), "one_way", {1}, {3}))

    @harness.long_only
    def test_slow_disk(self):
        """A node that has booted makes all others store a new ring number, which node 1 cannot."""
        lab = explained_ring(self, start=False, transport=self.transport)
        lab[1].totemd.env = ["LD_PRELOAD=" + harness.library("slow_disk"), "SLOW_DISK=/var/lib/corosync",
                             "SLOW_DISK_SWITCH=/run/slow_disk"]
        lab.start_ring()
        wait_whole(lab)
        lab[3].totemd.stop()
        lab[3].run("sh", "-c", "rm " + MEMO)
        lab[1].write("/run/slow_disk", "600000\n")
        lab[3].totemd.start()
        lab.wait_members(ALL, 20)
        self.assertIn("a write of the ring id file had not finished", expect_problem(lab, (1,), "slow_disk", {1}))
        lab[1].run("rm", "/run/slow_disk")
        wait_whole(lab)
        expect_problem(lab, ALL, "slow_disk", {1})

    @harness.long_only
    def test_wrong_key(self):
        lab = explained_ring(self, transport=self.transport)
        lab[3].totemd.stop()
        lab[3].write("/etc/corosync/authkey", "another key here " * 16, "400")
        lab[3].totemd.start()
        expect_problem(lab, ALL, "wrong_key", {3})

    @harness.long_only
    def test_duplicate_id(self):
        """Machine 4 is a clone of node 3 at another address."""
        for secauth in True, False:
            with self.subTest(secauth=secauth):
                lab = explained_ring(self, secauth=secauth, strangers=1, transport=self.transport)
                lab[4].configure()
                lab[4].write(CONF, lab.conf().replace(lab[3].address(), lab[4].address()))
                lab.lab("start", "4", "clone", os.path.join(harness.BIN, "totemd"), "-f")
                self.assertIn("node id 3 from 10.99.0.4", expect_problem(self.lab, (1, 2), "duplicate_id", {3}))
                expect_problem(self.lab, (4,), "duplicate_id", {3})
                lab.close()

    @harness.long_only
    def test_stale_configuration(self):
        """Without secauth the newer file is not sent, so the node stays out."""
        lab = explained_ring(self, secauth=False, transport=self.transport)
        lab[3].totemd.stop()
        lab[3].write(CONF, lab.conf().replace("config_version: 2", "config_version: 1"))
        lab[3].totemd.start()
        self.assertIn("node3 ran corosync.conf version 1", expect_problem(lab, ALL, "stale_config", {3}))


@harness.long_only
class OtherRings(ClusterTest):
    def test_with_corosync(self):
        lab = explained_ring(self, (harness.OURS, harness.PEERS, harness.OURS), secauth=False)
        self.crash_beside_corosync()
        self.assertIn("keeps no records", lab[2].run(PVECM, "explain"))
        self.assertIn("quorate_members 3\n", lab[2].run(PVECM, "metrics"))
        lab[2].totemd.stop()
        expect_departure(lab, (1, 3), "clean_stop", {2})
        lab[2].write(CONF, lab.conf().replace("config_version: 2", "config_version: 1"))
        lab[2].totemd.start()
        expect_departure(lab, (1, 3), "stale_config", {2})

    def crash_beside_corosync(self):
        wait_recorded(self.lab[3])
        self.lab[3].totemd.kill()
        expect_departure(self.lab, (1,), "silent", {3})
        self.lab[3].totemd.start()
        wait_whole(self.lab)
        expect_departure(self.lab, (1,), "crash", {3})

    def test_on_knet(self):
        lab = explained_ring(self, transport="knet", networks=2)
        check_crash(lab)
        lab.lab("network", "1", "partition", "1", "3")
        self.assertIn("Network 1", expect_problem(lab, (1, 3), "network_cut", {1, 3}, seconds=30))


@harness.long_only
class OnKnet(ClusterTest):
    """The faults of networks and keys have the same causes as on udpu."""

    transport = "knet"

    test_firewall_on_the_way_in = Faults.test_firewall_on_the_way_in
    test_firewall_on_the_way_out = Faults.test_firewall_on_the_way_out
    test_bridged_pair = Faults.test_bridged_pair
    test_interface_down = Faults.test_interface_down
    test_loss = Faults.test_loss
    test_mtu = Faults.test_mtu
    test_one_of_two_networks = Faults.test_one_of_two_networks
    test_wrong_key = Faults.test_wrong_key
    test_duplicate_id = Faults.test_duplicate_id

    def test_loss_in_one_direction(self):
        lab = explained_ring(self, networks=2, transport="knet")
        firewall(lab[3], "input", "iifname eth0 numgen random mod 100 lt 30")
        self.assertRegex(expect_problem(lab, (3, 1), "loss", {3}, seconds=40), "(?i)from node3 to node1: no loss")

    def test_a_clone_with_the_same_address(self):
        lab = explained_ring(self, strangers=1, transport="knet")
        lab[4].configure()
        lab[4].run("sh", "-c", "ip -4 addr flush dev eth0 && ip addr add %s/24 dev eth0" % lab[3].address())
        lab.lab("start", "4", "clone", os.path.join(harness.BIN, "totemd"), "-f")
        expect_problem(lab, (1, 2), "duplicate_id", {3}, seconds=30)


@harness.long_only
class Records(ClusterTest):
    def test_files_that_are_torn_foreign_or_large(self):
        lab = explained_ring(self, (harness.OURS,), start=False)
        line = "membership 1 %d %d what=other text=1.%x duration=1000 members=1\n"
        large = "quorate-records 1 1\n" + "".join(line % (i, 10**12 + i, i) for i in range(1, 9000)) + "lost 1 9"
        for content in "\0" * 4096, "quorate-records 2 1\nnew\n", "quorate-records 1 7\n", large:
            lab[1].write(RECORDS, content)
            lab[1].totemd.start()
            wait_whole(lab)
            said = explain(lab[1])
            self.assertEqual((said["note"], len(said["changes"])), ("", 100 if content is large else 1))
            lab[1].totemd.stop()
            self.assertLess(int(lab[1].run("stat", "-c", "%s", RECORDS)), 132 * 1024)
            if content is not large:
                self.assertEqual(lab[1].read(RECORDS + ".old"), content)


if __name__ == "__main__":
    unittest.main()
