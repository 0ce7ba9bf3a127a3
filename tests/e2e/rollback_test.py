#!/usr/bin/env python3
"""A node of a sealed ring is rolled back with its memory, to a snapshot from the moment of its start.

Both of its runs draw the same random numbers, and so the same salt. The clock of the first is an hour ahead."""

import unittest

import harness
from corosync_conf import UDPU
from lab import ClusterTest

NODES = (1, 2, 3)
RENEWED = "This machine was rolled back"


class Rollback(ClusterTest):
    def roll_back(self, cluster):
        same = ["LD_PRELOAD=" + harness.library("same_random")]
        cluster[3].totemd.env = [*same, "unshare", "--time", "--monotonic=3600", "--fork"]
        cluster.start_ring()
        cluster.wait_members(NODES, 20)
        # An idle node needs over a minute to pass the counter of so many frames.
        harness.finish([cluster[3].load(1, 5000, 5000, sizes=(1300, 1300))], 90)
        cluster[3].totemd.kill()
        cluster.wait_members((1, 2), 20)
        cluster[3].totemd.env = same
        cluster[3].totemd.start()
        cluster.wait_members(NODES, 30)
        cluster[3].totemd.wait_log(RENEWED)
        harness.finish([cluster[node].load(3, 20, 60) for node in NODES], 60)
        # A peer whose echo can be read only after the renewal causes one more.
        self.assertIn([cluster[node].totemd.log().count(RENEWED) for node in NODES], ([0, 0, 1], [0, 0, 2]))
        self.assertNotIn("Two live nodes", cluster[1].totemd.log() + cluster[2].totemd.log())

    @harness.long_only
    def test_it_returns_with_a_new_session(self):
        for transport, networks in ("udpu", 1), ("udp", 2):
            cluster = self.configured(3, UDPU, transport=transport, networks=networks, secauth=True)
            self.roll_back(cluster)
            cluster.close()

    @harness.long_only
    def test_beside_the_last_release(self):
        cluster = self.configured(3, UDPU, secauth=True)
        cluster.programs[1] = harness.released()
        self.roll_back(cluster)


if __name__ == "__main__":
    unittest.main()
