#!/usr/bin/env python3
"""The quorum device: Debian's unmodified corosync-qdevice on two nodes and corosync-qnetd on a third
machine are the third vote, so that either node may die."""

import os
import re
import unittest

import harness
from corosync_conf import UDPU
from device_lab import ARBITER, DEVICE, QNETD, start_device, start_qnetd
from harness import OURS, PEERS, wait_for
from lab import ClusterTest


class Device(ClusterTest):
    def pair(self, daemons=(OURS, OURS), quorum=DEVICE):
        """Two nodes and the arbiter; the device votes for both nodes."""
        cluster = self.start_pair(daemons, quorum)
        self.start_devices(cluster)
        return cluster

    def start_pair(self, daemons, quorum):
        cluster = self.configured(list(daemons), UDPU, quorum=quorum, strangers=1)
        for machine, name in (1, "qdevice"), (2, "qdevice"), (ARBITER, "qnetd"):
            cluster[machine].run("mkdir", "-p", "/run/corosync-" + name)
        self.start_arbiter(cluster)
        cluster.start_ring()
        cluster.wait_members([1, 2], 10)
        return cluster

    def start_devices(self, cluster):
        for node in 1, 2:
            start_device(cluster[node])
        for node in 1, 2:
            self.wait_votes(cluster, node, 3)

    def start_arbiter(self, cluster):
        start_qnetd(cluster[ARBITER])
        tool = [*harness.PEER_ENV, os.path.join(harness.PEER, QNETD + "-tool"), "-s"]
        wait_for("qnetd", lambda: "QNetd address" in cluster[ARBITER].run(*tool, check=False), 10)

    def votes(self, cluster, node):
        """(quorate, total votes, what the device says on this node) as corosync-quorumtool has it."""
        text = cluster[node].tool("corosync-quorumtool", "-s")
        found = [re.search(pattern, text, re.M) for pattern in (
            r"^Quorate: +(\w+)", r"^Total votes: +(\d+)", r"^ .* (\S+) node\d \(local\)")]
        return tuple(match and match.group(1) for match in found)

    def wait_votes(self, cluster, node, votes, quorate="Yes", seconds=20):
        wait_for("node %d to have %d votes" % (node, votes),
                 lambda: self.votes(cluster, node)[:2] == (quorate, str(votes)), seconds)

    def watch(self, cluster, node):
        """Follows quorum on `node`; gives a function that tells whether it was ever lost."""
        name = "watch%d" % node
        cluster.lab("start", str(node), name, harness.client("quorum_watch"))
        wait_for("the first event", lambda: "quorate yes" in cluster.log_of(name), 5)
        return lambda: "quorate no" in cluster.log_of(name)

    def check_deaths(self, cluster):
        for victim, left in (1, 2), (2, 1):
            lost = self.watch(cluster, left)
            cluster[victim].totemd.kill()
            cluster.wait_members([left], 20)
            self.wait_votes(cluster, left, 2)
            self.assertFalse(lost(), "the survivor was not quorate for a moment")
            cluster[left].kill("quorum_watch", wait=False)
            cluster[victim].kill("corosync-qdevice", wait=False)
            cluster[victim].totemd.start()
            cluster.wait_members([1, 2], 20)
            start_device(cluster[victim])
            self.wait_votes(cluster, victim, 3)

    def test_either_node_dies(self):
        cluster = self.pair()
        for node in 1, 2:
            self.assertEqual(self.votes(cluster, node), ("Yes", "3", "A,V,NMW"))
            self.assertIn(" Qdevice \n", cluster[node].tool("corosync-quorumtool", "-s"))
        self.check_deaths(cluster)

    @harness.long_only
    def test_either_node_dies_beside_corosync(self):
        self.check_deaths(self.pair((OURS, PEERS)))

    def test_comes_and_goes_with_a_reload(self):
        """A device takes the place of two_node, and two_node that of the device."""
        cluster = self.start_pair((OURS, OURS), "two_node: 1")
        lost = self.watch(cluster, 1)

        def reload(quorum):
            cluster.settings.quorum = quorum
            for node in cluster:
                node.configure()
            cluster[1].tool("corosync-cfgtool", "-R", check=True)
        reload(DEVICE)
        for node in 1, 2:  # the tool waits only for its own node
            harness.wait_text("the map of node %d" % node, lambda n=node: cluster[n].tool(
                "corosync-cmapctl", "-g", "quorum.device.model"), "= net")
        self.start_devices(cluster)
        keys = cluster[2].tool("corosync-cmapctl", "runtime.votequorum.")
        self.assertIn("runtime.votequorum.qdevice_can_operate (u8) = 1\n", keys)
        self.assertIn("runtime.votequorum.two_node (u8) = 0\n", keys)
        for node in 1, 2:  # stopped in order, it says so
            cluster[node].run("pkill", "-TERM", "-x", "corosync-qdevice"[:15])
            wait_for("its end", lambda: " Qdevice \n" not in cluster[node].tool("corosync-quorumtool", "-s"), 10)
        reload("two_node: 1")
        for node in 1, 2:
            wait_for("two votes", lambda: re.search(r"^Expected votes: +2$",
                                                    cluster[node].tool("corosync-quorumtool", "-s"), re.M), 10)
        self.assertFalse(lost())
        cluster[2].totemd.kill()
        cluster.wait_members([1], 10)

    def test_arbiter_dies(self):
        """Both nodes go on without it, and one alone is then not enough until it is back."""
        cluster = self.pair()
        lost = [self.watch(cluster, node) for node in (1, 2)]
        cluster[ARBITER].kill("corosync-qnetd", wait=False)
        for node in 1, 2:
            self.wait_votes(cluster, node, 2)
        self.assertEqual([each() for each in lost], [False, False])
        cluster[2].totemd.kill()
        self.wait_votes(cluster, 1, 1, quorate="No", seconds=60)
        self.start_arbiter(cluster)
        self.wait_votes(cluster, 1, 2, seconds=60)

    @harness.long_only
    def test_device_dies(self):
        """Its vote is gone after quorum.device.timeout, on its node alone."""
        cluster = self.pair()
        lost = self.watch(cluster, 1)
        cluster[1].kill("corosync-qdevice", wait=False)
        wait_for("its vote to go", lambda: self.votes(cluster, 1) == ("Yes", "2", "NA,NV,NMW"), 15)
        cluster[1].totemd.wait_log("lost contact with quorum device Qdevice")
        self.assertEqual(self.votes(cluster, 2), ("Yes", "3", "A,V,NMW"))
        self.assertFalse(lost())
        start_device(cluster[1])
        self.wait_votes(cluster, 1, 3)

    @harness.long_only
    def test_device_and_node_die(self):
        """The survivor waits for its device, and not for ever."""
        cluster = self.pair(quorum=DEVICE.replace("votes: 1", "votes: 1\n  sync_timeout: 3000"))
        cluster[1].kill("corosync-qdevice", wait=False)
        cluster[2].totemd.kill()
        cluster.wait_members([1], 20, quorate=False)
        cluster[1].totemd.wait_log("poll (but maximum for 3000 ms)")
        self.assertEqual(self.votes(cluster, 1), ("No", "1", "NA,NV,NMW"))
        start_device(cluster[1])
        self.wait_votes(cluster, 1, 2)

    def test_nodes_part(self):
        """Both live and reach the arbiter, not each other: one of them is quorate."""
        cluster = self.pair()
        lost = self.watch(cluster, 1)
        cluster.partition([1], [2])
        self.wait_votes(cluster, 2, 1, quorate="No")
        cluster.wait_members([1], 20)
        self.assertFalse(lost())
        cluster.heal()
        cluster.wait_members([1, 2], 20)
        self.wait_votes(cluster, 2, 3)

    def test_files_when_either_node_dies(self):
        """The survivor writes without an administrator, and the other node gets its files."""
        cluster = self.lab = self.pair()
        for node in 1, 2:
            self.lab[node].mount()
        self.lab.wait_writable([1, 2], 20)
        for victim, left in ((1, 2), (2, 1))[:2 if harness.FULL else 1]:
            for program in "totemd", "cfsd", "corosync-qdevice":
                cluster[victim].kill(program, wait=False)
            self.lab.wait_status([left], 25, writable=True, synced=[left])
            self.lab[left].write("file", "of %d" % left)
            cluster[victim].totemd.start()
            cluster.wait_members([1, 2], 20)
            start_device(cluster[victim])
            self.wait_votes(cluster, victim, 3)
            self.lab[victim].mount()
            self.lab.wait_status([1, 2], writable=True, override=False, synced=[1, 2])
            self.assertEqual(self.lab[victim].read("file"), "of %d" % left)


if __name__ == "__main__":
    unittest.main()
