#!/usr/bin/env python3
"""pvecm explain names the true cause of faults that are planted in a cluster of real daemons.

With EXPLAIN_SHOW=1 each explanation is printed.
"""

import os
import re
import unittest

import explain_lab
import harness
from explain_lab import ALL, RECORDS
from harness import PVECM, wait_for

CONF = "/etc/corosync/corosync.conf"
MEMO = "/run/totemd.ringid_*"  # goes with a boot


class Faults(explain_lab.Explain):
    def test_a_node_that_exchanges_only_heartbeats(self):
        lab = self.ring(secauth=False)
        for node, match in (1, "ip saddr 10.99.0.3"), (2, "ip saddr 10.99.0.3"), (3, "iifname != lo"):
            self.firewall(node, "input", match + " @th,88,8 0-5")  # the types of Totem's frames
        lab.wait_members((1, 2), 20)
        self.problem((1, 2), "unresponsive", {3})

    def test_crash_pause_and_clean_stop(self):
        lab = self.ring()
        self.assertEqual([problem for problem in self.explain(1)["problems"]
                          if problem["cause"] not in ("pause", "slow_disk")], [])  # this machine may be busy
        self.crash()
        self.pause()
        self.clean_stop()
        lab.stop(2)
        lab.wait_members((1,), 10, quorate=False)
        self.assertIn("node1 has no quorum: 1 of 3 votes present, 2 needed. Missing: node2 and node3.",
                      self.problem((1,), "clean_stop", {2, 3}))
        before = self.explain(1)["changes"]
        lab.stop(1)
        self.assertEqual(self.explain(1)["changes"][1:], before)

    @harness.long_only
    def test_a_leave_message_that_reaches_one_member(self):
        lab = self.ring(token=None)
        self.pause()
        lab.lab("cut", "3", "2")
        self.clean_stop()
        lab.wait_log(2, re.compile(r"(?s)(Failed to receive the leave message.*){2}"))

    @harness.long_only
    def test_power_off(self):
        lab = self.ring()
        self.wait_recorded(3)
        lab.kill(3)
        lab.lab("link", "3", "down")
        self.assertIn("a power failure, a crash", self.departure((1, 2), "silent", {3}))
        lab.run(3, "sh", "-ec", "rm %s; cat /proc/sys/kernel/random/uuid >/run/boot_id;"
                "mount --bind /run/boot_id /proc/sys/kernel/random/boot_id" % MEMO)
        lab.lab("link", "3", "up")
        self.problem((3,), "power_off", {3})
        lab.start(3)
        self.departure((1, 2), "power_off", {3})

    @harness.long_only
    def test_cut(self):
        lab = self.ring()
        lab.lab("partition", "1,2", "3")
        lab.wait_members((1, 2), 15)
        self.assertIn("node3 has no quorum", self.problem((3,), "isolated", {3}))
        lab.lab("heal")
        self.healthy()
        self.departure(ALL, "network_cut", {3})

    @harness.long_only
    def test_interface_down(self):
        lab = self.ring()
        lab.lab("link", "3", "down")
        lab.wait_members((1, 2), 15)
        self.problem((3,), "interface_down", {3})
        lab.lab("link", "3", "up")
        self.healthy()
        self.departure(ALL, "interface_down", {3})

    @harness.long_only
    def test_firewall_on_the_way_in(self):
        lab = self.ring()
        self.firewall(3, "input", "")
        self.departure((1, 2), "one_way", {1, 2}, {3})
        self.problem((1, 2), "one_way", {1, 2}, {3})
        lab.run(3, "nft", "delete table inet wall")
        self.healthy()
        self.departure(ALL, "one_way", {1, 2}, {3})

    @harness.long_only
    def test_firewall_on_the_way_out(self):
        lab = self.ring()
        self.firewall(3, "output", "")
        lab.wait_members((1, 2), 15)
        self.problem((3,), "one_way", {3}, {1, 2})
        lab.run(3, "nft", "delete table inet wall")
        self.healthy()
        self.departure(ALL, "one_way", {3}, {1, 2})

    @harness.long_only
    def test_bridged_pair(self):
        lab = self.ring()
        lab.lab("firewall", "1", "3")
        self.problem(ALL, "one_way", {1}, {3})
        lab.lab("cut", "3", "1")
        self.assertIn("through node2", self.problem(ALL, "network_cut", {1, 3}))
        lab.lab("heal")
        for node in ALL:
            wait_for("the end of the cut", lambda: "network_cut" not in str(self.explain(node)["problems"]), 30)

    @harness.long_only
    def test_loss(self):
        self.ring().lab("loss", "3", "10")
        self.problem(ALL, "loss", {3}, seconds=40)

    @harness.long_only
    def test_heavy_loss(self):
        self.ring().lab("loss", "3", "60")
        self.problem(ALL, "loss", {3}, seconds=40)

    @harness.long_only
    def test_mtu(self):
        self.ring().lab("mtu", "3", "1200")
        self.assertIn("the largest packet that passes has 1", self.problem(ALL, "mtu", {3}, seconds=40))

    @harness.long_only
    def test_one_of_two_networks(self):
        self.ring(networks=2).lab("network", "1", "firewall", "1", "3")
        self.assertIn("Network 1, from node1 to node3: nothing arrives", self.problem((1, 3), "one_way", {1}, {3}))

    @harness.long_only
    def test_slow_disk(self):
        """A node that has booted makes all others store a new ring number, which node 1 cannot."""
        lab = self.ring(start=False)
        lab.node_env[1] = ["LD_PRELOAD=" + harness.library("slow_disk"), "SLOW_DISK=/var/lib/corosync",
                           "SLOW_DISK_SWITCH=/run/slow_disk"]
        lab.start()
        self.healthy()
        lab.stop(3)
        lab.run(3, "sh", "-c", "rm " + MEMO)
        lab.write(1, "/run/slow_disk", "600000\n")
        lab.start(3)
        lab.wait_members(ALL, 20)
        self.assertIn("a write of the ring id file had not finished", self.problem((1,), "slow_disk", {1}))
        lab.run(1, "rm", "/run/slow_disk")
        self.healthy()
        self.problem(ALL, "slow_disk", {1})

    @harness.long_only
    def test_wrong_key(self):
        lab = self.ring()
        lab.stop(3)
        lab.write(3, "/etc/corosync/authkey", "another key here " * 16, "400")
        lab.start(3)
        self.problem(ALL, "wrong_key", {3})

    @harness.long_only
    def test_duplicate_id(self):
        """Machine 4 is a clone of node 3 at another address."""
        for secauth in True, False:
            with self.subTest(secauth=secauth):
                lab = self.ring(secauth=secauth, strangers=1)
                lab.write_files(4)
                lab.write(4, CONF, lab.conf().replace(lab.address(3), lab.address(4)))
                lab.lab("start", "4", "clone", os.path.join(harness.BIN, "totemd"), "-f")
                self.assertIn("node id 3 from 10.99.0.4", self.problem((1, 2), "duplicate_id", {3}))
                self.problem((4,), "duplicate_id", {3})
                lab.close()

    @harness.long_only
    def test_stale_configuration(self):
        """Without secauth the newer file is not sent, so the node stays out."""
        lab = self.ring(secauth=False)
        lab.stop(3)
        lab.write(3, CONF, lab.conf().replace("config_version: 2", "config_version: 1"))
        lab.start(3)
        self.assertIn("node3 ran corosync.conf version 1", self.problem(ALL, "stale_config", {3}))


@harness.long_only
class OtherRings(explain_lab.Explain):
    def test_with_corosync(self):
        lab = self.ring((harness.OURS, harness.PEERS, harness.OURS), secauth=False)
        self.crash_beside_corosync()
        self.assertIn("keeps no records", lab.run(2, PVECM, "explain"))
        self.assertIn("quorate_members 3\n", lab.run(2, PVECM, "metrics"))
        lab.stop(2)
        self.departure((1, 3), "clean_stop", {2})
        lab.write(2, CONF, lab.conf().replace("config_version: 2", "config_version: 1"))
        lab.start(2)
        self.departure((1, 3), "stale_config", {2})

    def crash_beside_corosync(self):
        self.wait_recorded(3)
        self.lab.kill(3)
        self.departure((1,), "silent", {3})
        self.lab.start(3)
        self.healthy()
        self.departure((1,), "crash", {3})

    def test_on_knet(self):
        lab = self.ring(transport="knet", networks=2)
        self.crash()
        lab.lab("network", "1", "partition", "1", "3")
        self.assertIn("Network 1", self.problem((1, 3), "network_cut", {1, 3}, seconds=30))


@harness.long_only
class OnKnet(explain_lab.Explain):
    """The faults of networks and keys have the same causes as on udpu."""

    def ring(self, *words, **options):
        return super().ring(*words, **options, transport="knet")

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
        self.ring(networks=2)
        self.firewall(3, "input", "iifname eth0 numgen random mod 100 lt 30")
        self.assertRegex(self.problem((3, 1), "loss", {3}, seconds=40), "(?i)from node3 to node1: no loss")

    def test_a_clone_with_the_same_address(self):
        lab = self.ring(strangers=1)
        lab.write_files(4)
        lab.run(4, "sh", "-c", "ip -4 addr flush dev eth0 && ip addr add %s/24 dev eth0" % lab.address(3))
        lab.lab("start", "4", "clone", os.path.join(harness.BIN, "totemd"), "-f")
        self.problem((1, 2), "duplicate_id", {3}, seconds=30)


@harness.long_only
class Records(explain_lab.Explain):
    def test_files_that_are_torn_foreign_or_large(self):
        lab = self.ring((harness.OURS,), start=False)
        line = "membership 1 %d %d what=other text=1.%x duration=1000 members=1\n"
        large = "quorate-records 1 1\n" + "".join(line % (i, 10**12 + i, i) for i in range(1, 9000)) + "lost 1 9"
        for content in "\0" * 4096, "quorate-records 2 1\nnew\n", "quorate-records 1 7\n", large:
            lab.write(1, RECORDS, content)
            lab.start(1)
            self.healthy()
            said = self.explain(1)
            self.assertEqual((said["note"], len(said["changes"])), ("", 100 if content is large else 1))
            lab.stop(1)
            self.assertLess(int(lab.run(1, "stat", "-c", "%s", RECORDS)), 132 * 1024)
            if content is not large:
                self.assertEqual(lab.run(1, "cat", RECORDS + ".old"), content)


if __name__ == "__main__":
    unittest.main()
