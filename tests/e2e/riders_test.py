#!/usr/bin/env python3
"""The answers to a write ride with the token, unless a member would not read them."""

import re
import unittest

import files
from corosync_conf import UDPU
from lab import ClusterTest

NODES = 8
# Counts the multicast frames that arrive in datagrams of their own: byte 3 of a frame is its type.
COUNTER = ("add table inet count; add chain inet count in { type filter hook input priority 0; }; "
           "add rule inet count in udp dport 5405 @th,88,8 1 counter")


class Riders(ClusterTest):
    def stat(self, node, name):
        return int(self.lab[node].tool("corosync-cmapctl", "-m", "stats", "-g", "stats.srp." + name).split()[-1])

    def share_that_came_alone(self):
        """Of the messages that node 2 receives while node 1 writes."""
        lab = self.ring(NODES, UDPU, token=3000, seconds=30)
        lab.mount()
        lab[2].run("nft", COUNTER)
        before = self.stat(2, "mcast_rx")
        lab[1].run("sh", "-c", "for i in $(seq 100); do echo $i; done >>%s/log" % files.MOUNT, timeout=60)
        received = self.stat(2, "mcast_rx") - before
        alone = int(re.search(r"packets (\d+)", lab[2].run("nft", "list table inet count")).group(1))
        self.assertGreater(received, 100 * (NODES - 1))
        self.assertEqual(lab[NODES].read("log").split(), [str(i) for i in range(1, 101)])
        return alone / received

    # On a busy machine the answers come far apart, and more of them are alone on their rotation.
    def test_answers_ride(self):
        self.assertLess(self.share_that_came_alone(), 0.8)


if __name__ == "__main__":
    unittest.main()
