#!/usr/bin/env python3
"""What programs are told by Debian's client libraries where no tool shows it, by totemd as by corosync."""

import os
import sys
import unittest

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "e2e"))
import harness  # noqa: E402
from corosync_conf import UDPU  # noqa: E402
from harness import wait_for  # noqa: E402
from knet_lab import ON_KNET  # noqa: E402
from lab import ClusterTest  # noqa: E402

CLIENTS = os.path.join(os.path.dirname(os.path.abspath(__file__)), "clients.py")


class Libraries(ClusterTest):
    conf = UDPU

    def each_kind(self, nodes):
        for daemon in (harness.PEERS, harness.OURS):
            cluster = self.ring([daemon] * nodes, self.conf, seconds=20)
            yield cluster
            cluster.close()

    def client(self, cluster, node, *words):
        cluster[node].spawn("client", *harness.PEER_ENV, "python3", CLIENTS, *words)

    def wait_told(self, cluster, node, lines):
        def told():
            return cluster[node].log_of("client").splitlines()
        try:
            wait_for("what a client is told", lambda: told() == lines, 10)
        except AssertionError:
            self.assertEqual(told(), lines)
            raise

    def test_zero_copy(self):
        for cluster in self.each_kind(1):
            sizes = ("1", "0", "1400", "65536", "1000000")
            self.client(cluster, 1, "zero-copy", *sizes)
            self.wait_told(cluster, 1, [size + " 1 True" for size in sizes] + ["after the end 1"])
            self.assertNotIn("corosync_zerocopy", cluster[1].run("ls", "/dev/shm"))

    def test_many_zero_copy_buffers(self):
        for cluster in self.each_kind(1):
            self.client(cluster, 1, "zero-copy-buffers", "100", "4096")
            self.wait_told(cluster, 1, ["sent 100"])
            self.assertNotIn("corosync_zerocopy", cluster[1].run("ls", "/dev/shm"))

    def test_member_of_a_daemon_that_stops(self):
        """It did not leave: whoever shared locks with it has to recover them."""
        down = 5  # CPG_REASON_PROCDOWN
        for cluster in self.each_kind(2):
            self.client(cluster, 1, "member")
            self.wait_told(cluster, 1, ["members 1"])
            self.client(cluster, 2, "member")
            self.wait_told(cluster, 1, ["members 1", "members 2"])
            cluster[2].totemd.stop()
            self.wait_told(cluster, 1, ["members 1", "members 2", "left 2 %d" % down])

    def test_expected_votes(self):
        """Every command is told of, on every node, also one that changes nothing."""
        for cluster in self.each_kind(2):
            told = ["ready"]
            for node in cluster:
                self.client(cluster, node, "votes-tracker")
                self.wait_told(cluster, node, told)
            for expected in ("3", "3", "2"):
                cluster[1].tool("corosync-quorumtool", "-e", expected, check=True)
                told.append("expected 7 " + expected)
                for node in cluster:
                    self.wait_told(cluster, node, told)


@harness.long_only
class LibrariesOnKnet(Libraries):
    conf = ON_KNET


if __name__ == "__main__":
    unittest.main()
