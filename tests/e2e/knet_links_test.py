#!/usr/bin/env python3
"""Troubles of one of two knet links, in a cluster as Proxmox VE sets it up: encrypted, with the default timers.

No node may leave the ring or lose quorum, and each goes on writing.
"""

import unittest

import harness
import timeline
from failover_lab import Writers, assert_no_change
from harness import long_only
from lab import ClusterTest
from scripts import PAUSE

SINK = "import socket; s = socket.create_server(('', 9000)); print(); c = s.accept()[0]\nwhile c.recv(1 << 20): pass"
# Fills the queue for two minutes at most.
STREAM = """
import socket, time
stream, end = socket.socket(), time.monotonic() + 120
stream.setsockopt(socket.IPPROTO_TCP, socket.TCP_CONGESTION, b'reno')
stream.connect(('10.99.0.1', 9000))
while time.monotonic() < end:
    stream.sendall(bytes(65536))
"""


class TwoLinks(ClusterTest):
    def setUp(self):
        self.writers = Writers(self)

    def cut_link_0(self):
        self.lab.lab("network", "0", "partition", "1,2", "3")

    def key(self, node, name):
        return self.lab[node].tool("corosync-cmapctl", "-m", "stats", "-g", name).split("= ")[-1].strip()

    def wait_key(self, node, name, value):
        harness.wait_for("%s to be %s" % (name, value), lambda: self.key(node, name) == value, 30)

    def explain(self, node):
        return self.lab[node].run(self.lab[node].program("pvecm"), "explain", check=False)

    def test_the_link_in_use_flaps(self):
        """By turns the switch drops its frames, and the interface loses its carrier."""
        for turn in range(8 if harness.FULL else 2):
            if turn % 2 == 0:
                assert_no_change(self.lab, self.cut_link_0, 4)
                assert_no_change(self.lab, lambda: self.lab.heal(), 3)
            else:
                assert_no_change(self.lab, lambda: self.lab.lab("link", "3", "down"), 3)
                assert_no_change(self.lab, lambda: self.lab.lab("link", "3", "up"), 3)
        self.lab[1].totemd.wait_log("[KNET  ] link: host: 3 link: 0 is down")
        self.lab[1].totemd.wait_log("Path to node 3 on network 0 is down")
        self.writers.assert_gaps_below(3)

    @long_only
    def test_a_stream_fills_the_queue_of_the_link_in_use(self):
        self.lab.lab("rate", "3", "10", "700")
        self.lab[1].popen("python3", "-uc", SINK).stdout.readline()
        assert_no_change(self.lab, lambda: self.lab[3].popen("python3", "-c", STREAM), 70)
        self.wait_key(3, "stats.path.node1.link1.in_use", "1")
        self.assertEqual(self.key(3, "stats.path.node1.link0.in_use"), "0")
        self.writers.assert_gaps_below(3)

    @long_only
    def test_the_last_link_stalls(self):
        self.lab.lab("network", "1", "blackout")
        self.wait_key(1, "stats.knet.node2.link1.connected", "0")
        for milliseconds in (1200, 1600, 2000) * 4:
            assert_no_change(self.lab, lambda: timeline.stall(self.lab, milliseconds), 6)
        self.assertRegex(self.explain(1), "Network 1 .* is cut")
        self.writers.assert_gaps_below(4)

    @long_only
    def test_the_link_fails_soon_after_a_pause(self):
        for _ in range(5):
            pause = ["python3", "-c", PAUSE, str(self.lab[3].totemd.pid()), "2"]
            assert_no_change(self.lab, lambda: self.lab[3].run(*pause), 3)
            assert_no_change(self.lab, self.cut_link_0, 6)
            self.lab.heal()
            self.wait_key(1, "stats.path.node3.link0.in_use", "1")
        self.writers.assert_gaps_below(4)

    @long_only
    def test_the_send_queue_of_one_interface_is_stuck(self):
        """First it refuses every packet, and then it keeps them."""
        for queue in "pfifo limit 0", "tbf rate 8bit burst 1600 limit 100000000":
            assert_no_change(self.lab, lambda: self.lab[3].run("tc", "qdisc", "replace", "dev",
                                                               "eth0", "root", *queue.split()), 30)
            self.assertIn("Network 0", self.explain(3))
            self.lab[3].run(self.lab[3].program("totemctl"), "cfg", "-R")
            self.lab[3].run("tc", "qdisc", "del", "dev", "eth0", "root")
            self.wait_key(3, "stats.path.node1.link0.in_use", "1")
        self.writers.assert_gaps_below(3)


if __name__ == "__main__":
    unittest.main()
