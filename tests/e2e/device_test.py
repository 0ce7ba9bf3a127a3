#!/usr/bin/env python3
"""The quorum device: Debian's unmodified corosync-qdevice on two nodes and corosync-qnetd on a third
machine are the third vote, so that either node may die."""

import os
import re
import unittest

import device_lab
import files
import harness
from device_lab import ARBITER, DEVICE, QNETD
from harness import OURS, PEERS, wait_for


class Device(device_lab.DevicePrograms, files.FilesTest):
    def pair(self, daemons=(OURS, OURS), quorum=DEVICE):
        """Two nodes and the arbiter; the device votes for both nodes."""
        cluster = self.start_pair(daemons, quorum)
        self.start_devices(cluster)
        return cluster

    def start_pair(self, daemons, quorum):
        cluster = self.cluster(list(daemons), quorum=quorum, strangers=1)
        for machine, name in (1, "qdevice"), (2, "qdevice"), (ARBITER, "qnetd"):
            cluster.run(machine, "mkdir", "-p", "/run/corosync-" + name)
        self.start_arbiter(cluster)
        cluster.start()
        cluster.wait_members([1, 2], 10)
        return cluster

    def start_devices(self, cluster):
        for node in 1, 2:
            self.start_device(cluster, node)
        for node in 1, 2:
            self.wait_votes(cluster, node, 3)

    def start_arbiter(self, cluster):
        self.background(cluster, ARBITER, "qnetd", QNETD, "-f", "-s", "off")
        tool = [*harness.PEER_ENV, os.path.join(harness.PEER, QNETD + "-tool"), "-s"]
        wait_for("qnetd", lambda: "QNetd address" in cluster.run(ARBITER, *tool, check=False), 10)

    def votes(self, cluster, node):
        """(quorate, total votes, what the device says on this node) as corosync-quorumtool has it."""
        text = cluster.tool(node, "corosync-quorumtool", "-s")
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
            cluster.kill(victim)
            cluster.wait_members([left], 20)
            self.wait_votes(cluster, left, 2)
            self.assertFalse(lost(), "the survivor was not quorate for a moment")
            cluster.end(left, "quorum_watch")
            cluster.end(victim, "corosync-qdevice")
            cluster.start(victim)
            cluster.wait_members([1, 2], 20)
            self.start_device(cluster, victim)
            self.wait_votes(cluster, victim, 3)

    def test_either_node_dies(self):
        cluster = self.pair()
        for node in 1, 2:
            self.assertEqual(self.votes(cluster, node), ("Yes", "3", "A,V,NMW"))
            self.assertIn(" Qdevice \n", cluster.tool(node, "corosync-quorumtool", "-s"))
        self.check_deaths(cluster)

    @harness.long_only
    def test_either_node_dies_beside_corosync(self):
        self.check_deaths(self.pair((OURS, PEERS)))

    def test_comes_and_goes_with_a_reload(self):
        """A device takes the place of two_node, and two_node that of the device."""
        cluster = self.start_pair((OURS, OURS), "two_node: 1")
        lost = self.watch(cluster, 1)

        def reload(quorum):
            cluster.quorum = quorum
            for node in cluster.nodes():
                cluster.write_files(node)
            cluster.tool(1, "corosync-cfgtool", "-R", check=True)
        reload(DEVICE)
        for node in 1, 2:  # the tool waits only for its own node
            harness.wait_text("the map of node %d" % node,
                              lambda n=node: cluster.tool(n, "corosync-cmapctl", "-g", "quorum.device.model"), "= net")
        self.start_devices(cluster)
        keys = cluster.tool(2, "corosync-cmapctl", "runtime.votequorum.")
        self.assertIn("runtime.votequorum.qdevice_can_operate (u8) = 1\n", keys)
        self.assertIn("runtime.votequorum.two_node (u8) = 0\n", keys)
        for node in 1, 2:  # stopped in order, it says so
            cluster.run(node, "pkill", "-TERM", "-x", "corosync-qdevice"[:15])
            wait_for("its end", lambda: " Qdevice \n" not in cluster.tool(
                node, "corosync-quorumtool", "-s"), 10)
        reload("two_node: 1")
        for node in 1, 2:
            wait_for("two votes", lambda: re.search(r"^Expected votes: +2$", cluster.tool(
                node, "corosync-quorumtool", "-s"), re.M), 10)
        self.assertFalse(lost())
        cluster.kill(2)
        cluster.wait_members([1], 10)

    def test_arbiter_dies(self):
        """Both nodes go on without it, and one alone is then not enough until it is back."""
        cluster = self.pair()
        lost = [self.watch(cluster, node) for node in (1, 2)]
        cluster.end(ARBITER, "corosync-qnetd")
        for node in 1, 2:
            self.wait_votes(cluster, node, 2)
        self.assertEqual([each() for each in lost], [False, False])
        cluster.kill(2)
        self.wait_votes(cluster, 1, 1, quorate="No", seconds=60)
        self.start_arbiter(cluster)
        self.wait_votes(cluster, 1, 2, seconds=60)

    @harness.long_only
    def test_device_dies(self):
        """Its vote is gone after quorum.device.timeout, on its node alone."""
        cluster = self.pair()
        lost = self.watch(cluster, 1)
        cluster.end(1, "corosync-qdevice")
        wait_for("its vote to go", lambda: self.votes(cluster, 1) == ("Yes", "2", "NA,NV,NMW"), 15)
        cluster.wait_log(1, "lost contact with quorum device Qdevice")
        self.assertEqual(self.votes(cluster, 2), ("Yes", "3", "A,V,NMW"))
        self.assertFalse(lost())
        self.start_device(cluster, 1)
        self.wait_votes(cluster, 1, 3)

    @harness.long_only
    def test_device_and_node_die(self):
        """The survivor waits for its device, and not for ever."""
        cluster = self.pair(quorum=DEVICE.replace("votes: 1", "votes: 1\n  sync_timeout: 3000"))
        cluster.end(1, "corosync-qdevice")
        cluster.kill(2)
        cluster.wait_members([1], 20, quorate=False)
        cluster.wait_log(1, "poll (but maximum for 3000 ms)")
        self.assertEqual(self.votes(cluster, 1), ("No", "1", "NA,NV,NMW"))
        self.start_device(cluster, 1)
        self.wait_votes(cluster, 1, 2)

    def test_nodes_part(self):
        """Both live and reach the arbiter, not each other: one of them is quorate."""
        cluster = self.pair()
        lost = self.watch(cluster, 1)
        cluster.lab("partition", "1", "2")
        self.wait_votes(cluster, 2, 1, quorate="No")
        cluster.wait_members([1], 20)
        self.assertFalse(lost())
        cluster.lab("heal")
        cluster.wait_members([1, 2], 20)
        self.wait_votes(cluster, 2, 3)

    def test_files_when_either_node_dies(self):
        """The survivor writes without an administrator, and the other node gets its files."""
        cluster = self.lab = self.pair()
        for node in 1, 2:
            self.start(node)
        self.wait_writable([1, 2])
        for victim, left in ((1, 2), (2, 1))[:2 if harness.FULL else 1]:
            for program in "totemd", "cfsd", "corosync-qdevice":
                cluster.end(victim, program)
            self.wait_status([left], 25, writable=True, synced=[left])
            self.write(left, "file", "of %d" % left)
            cluster.start(victim)
            cluster.wait_members([1, 2], 20)
            self.start_device(cluster, victim)
            self.wait_votes(cluster, victim, 3)
            self.start(victim)
            self.wait_status([1, 2], writable=True, override=False, synced=[1, 2])
            self.assertEqual(self.read(victim, "file"), "of %d" % left)


if __name__ == "__main__":
    unittest.main()
