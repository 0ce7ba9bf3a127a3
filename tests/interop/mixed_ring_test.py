#!/usr/bin/env python3
"""Mixed rings: totemd and Debian's corosync 3.1.7 as members of one ring, seen by unmodified clients.

Each fault alone, on rings where nothing else happens; storm_test.py has them all at once.
"""

import os
import re
import sys
import unittest

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "e2e"))
import harness  # noqa: E402
import knet_lab  # noqa: E402
from corosync_conf import UDPU  # noqa: E402
from knet_lab import ON_KNET  # noqa: E402
from lab import ClusterTest  # noqa: E402

SHAPES = [(harness.OURS, harness.PEERS), (harness.PEERS, harness.OURS),
          (harness.OURS, harness.OURS, harness.PEERS), (harness.PEERS, harness.PEERS, harness.OURS)]


def wait_expected(cluster, nodes, votes):
    harness.wait_for("%s to expect %d votes" % (nodes, votes), lambda: all(re.search(
        r"^Expected votes:\s+%d$" % votes, cluster[n].tool("corosync-quorumtool", "-s"), re.M) for n in nodes), 5)


class EachRing:
    """The cases for every ring. A class names its `rings` as (transport, shape)."""
    messages = 2000  # of each member

    @property
    def some_rings(self):
        """For deaths and leaves."""
        return self.rings

    @property
    def rings_for_joins(self):
        return [ring for ring in self.rings if len(ring[1]) > 2]

    def each_ring(self, rings):
        for transport, shape in rings:
            with self.subTest(transport=transport, shape=shape):
                cluster = self.ring(shape, ON_KNET if transport == "knet" else UDPU, transport=transport, seconds=10)
                yield cluster
                for node, daemon in cluster.daemons.items():
                    self.assertIsNotNone(cluster[node].totemd.pid(), "%s of node %d died" % (daemon, node))
                cluster.close()

    @harness.busy
    def test_messages(self):
        """Messages of all members at once arrive everywhere in one order."""
        for cluster in self.each_ring(self.rings):
            count = len(cluster.nodes())
            started = harness.now()
            loads = [n.load(count, self.messages, self.messages * count, sizes=(1, 65536), deadline=160)
                     for n in cluster]
            self.assertEqual(len(harness.orders(harness.finish(loads, 170))), 1)
            harness.record("mixed ring", "%s, %s" % (cluster.settings.transport, ", ".join(cluster.daemons.values())),
                           "%d in %.1f s" % (self.messages * count, harness.now() - started))

    def test_longest_messages(self):
        """Of 1 MiB, which libcpg sends in two parts."""
        for cluster in self.each_ring(self.some_rings):
            count = len(cluster.nodes())
            loads = [n.load(count, 3, 3 * count, sizes=(1024 * 1024,) * 2) for n in cluster]
            self.assertEqual(len(harness.orders(harness.finish(loads, 70))), 1)

    @harness.busy
    def test_joins_under_load(self):
        """A member dies and returns while others send without pause, so that each time messages are cut
        that share their frames with others: no gap, nothing twice."""
        for cluster in self.each_ring(self.rings_for_joins):
            *survivors, victim = cluster.nodes()
            each = 15 * self.messages
            loads = [cluster[n].load(len(survivors), each, each * len(survivors), sizes=(1, 5000), deadline=160)
                     for n in survivors]
            for _ in range(2):
                cluster[victim].totemd.kill()
                cluster.wait_members(survivors, 10)
                cluster[victim].totemd.start()
                cluster.wait_members(cluster, 10)
            self.assertEqual(len(harness.orders(harness.finish(loads, 170))), 1)

    def test_kill_each_side(self):
        for cluster in self.each_ring(self.some_rings):
            for victim in cluster:
                rest = [n for n in cluster if n != victim]
                victim.totemd.kill()
                cluster.wait_members(rest, 10, quorate=len(rest) > 1)
                victim.totemd.start()
                cluster.wait_members(cluster, 10)

    @harness.long_only
    def test_leave_each_side(self):
        for cluster in self.each_ring(self.some_rings):
            for leaver in cluster:
                rest = [n for n in cluster if n != leaver]
                leaver.totemd.stop()
                # A peer drops a leave that comes while it empties its sockets for a token, and then
                # finds out like of a death.
                cluster.wait_members(rest, 10, quorate=len(rest) > 1)
                leaver.totemd.start()
                cluster.wait_members(cluster, 10)

    def a_million(self, transport, shape):
        """Of small messages, checked one by one by every member."""
        each = 333334
        for cluster in self.each_ring([(transport, shape)]):
            started = harness.now()
            loads = [n.load(3, each, 3 * each, sizes=(24, 1000), deadline=600) for n in cluster]
            outputs = harness.finish(loads, 620)
            self.assertEqual(len(harness.orders(outputs)), 1, outputs)
            harness.record("a million", ", ".join(shape), "%d in %.1f s" % (3 * each, harness.now() - started))


class MixedRing(EachRing, ClusterTest):
    # Over udp one corosync can end another (docs/admin/migration.md).
    rings = list(zip(("udpu", "udp", "udpu", "udpu"), SHAPES))
    some_rings = rings[:2]  # the storm has deaths and leaves on rings of three
    rings_for_joins = rings[2:3]
    messages = 1000

    @harness.long_only
    @harness.busy
    def test_a_million(self):
        self.a_million("udpu", SHAPES[2])

    @harness.long_only
    def test_auto_tie_breaker(self):
        """Both kinds give quorum to the same half, although no half has a majority."""
        cluster = self.configured([harness.OURS, harness.PEERS] * 2, UDPU, token=500, totem="token_coefficient: 0",
                                  quorum="auto_tie_breaker: 1")
        cluster.start_ring()
        for half, quorate in (((1, 2), True), ((3, 4), False)):
            cluster.wait_members(cluster, 10)
            rest = [n for n in cluster if n not in half]
            for node in rest:
                cluster[node].totemd.kill()
            cluster.wait_members(half, 10, quorate=quorate)
            for node in half:
                self.assertIn("AutoTieBreaker", cluster[node].tool("corosync-quorumtool", "-s"))
            cluster.start_ring(*rest)

    @harness.long_only
    def test_last_man_standing(self):
        """Both kinds stop counting on nodes that are gone, so that two of five go on."""
        cluster = self.ring([harness.OURS, harness.PEERS] * 2 + [harness.OURS],
                            UDPU, token=500, totem="token_coefficient: 0",
                            quorum="last_man_standing: 1\nlast_man_standing_window: 500\nwait_for_all: 1", seconds=10)
        for left in ((1, 2, 3, 4), (1, 2, 3), (1, 2)):
            cluster[left[-1] + 1].totemd.kill()
            cluster.wait_members(left, 10)
            wait_expected(cluster, left, len(left))
        cluster[2].totemd.kill()
        cluster.wait_members((1,), 10, quorate=False)

    @harness.long_only
    def test_allow_downscale(self):
        """Each kind follows the leave of the other; ours not below the configured votes."""
        cluster = self.ring([harness.OURS] + [harness.OURS, harness.PEERS] * 2, UDPU, totem="token_coefficient: 0",
                            quorum="allow_downscale: 1\nexpected_votes: 3\nwait_for_all: 1", seconds=10)
        self.assertIn("AllowDownscale", cluster[1].tool("corosync-quorumtool", "-s"))
        for left in ((1, 2, 3, 4), (1, 2, 3), (1, 2)):
            cluster[left[-1] + 1].totemd.stop()
            cluster.wait_members(left, 10)
            wait_expected(cluster, left, max(len(left), 3))
        cluster[1].totemd.wait_log("allow_downscale: 3 votes are expected from now on")
        cluster[2].totemd.stop()
        cluster.wait_members((1,), 10, quorate=False)
        wait_expected(cluster, (1,), 5)
        cluster[2].totemd.start()
        cluster.wait_members((1, 2), 10, quorate=False)
        cluster[2].totemd.wait_log("5 votes were expected once")


@harness.long_only
class ThreeOnMulticast(EachRing, ClusterTest):
    rings = [("udp", SHAPES[2]), ("udp", SHAPES[3])]


@harness.long_only
class Five(EachRing, ClusterTest):
    rings = [("udpu", (harness.OURS, harness.PEERS) * 2 + (harness.OURS,))]


@harness.long_only
class MixedRingOnKnet(EachRing, ClusterTest):
    rings = [("knet", shape) for shape in knet_lab.SHAPES]

    @harness.busy
    def test_a_million(self):
        self.a_million("knet", SHAPES[3])


if __name__ == "__main__":
    unittest.main()
