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

SHAPES = [(harness.OURS, harness.PEERS), (harness.PEERS, harness.OURS),
          (harness.OURS, harness.OURS, harness.PEERS), (harness.PEERS, harness.PEERS, harness.OURS)]
if harness.FULL:
    SHAPES.append((harness.OURS, harness.PEERS) * 2 + (harness.OURS,))
MESSAGES = 7000 if harness.FULL else 1000
if harness.FULL:
    RINGS = SOME_RINGS = [(transport, shape) for transport in ("udpu", "udp") for shape in SHAPES]
else:
    # Over udp one corosync can end another (docs/admin/migration.md).
    RINGS = list(zip(("udpu", "udp", "udpu", "udpu"), SHAPES))
    SOME_RINGS = RINGS[:2]  # for deaths and leaves, which the storm has on rings of three


def wait_expected(cluster, nodes, votes):
    harness.wait_for("%s to expect %d votes" % (nodes, votes), lambda: all(
        re.search(r"^Expected votes:\s+%d$" % votes, cluster.tool(n, "corosync-quorumtool", "-s"), re.M)
        for n in nodes), 5)


class MixedRing(harness.LabTest):
    def each_ring(self, rings):
        for transport, shape in rings:
            with self.subTest(transport=transport, shape=shape):
                cluster = self.cluster(list(shape), transport=transport)
                cluster.start()
                cluster.wait_members(cluster.nodes(), 10)
                yield cluster
                for node, daemon in cluster.daemons.items():
                    self.assertIsNotNone(cluster.pid(node), "%s of node %d died" % (daemon, node))
                cluster.close()

    def test_messages(self):
        """Messages of all members at once arrive everywhere in one order."""
        for cluster in self.each_ring(RINGS):
            count = len(cluster.nodes())
            started = harness.now()
            loads = [cluster.load(n, count, MESSAGES, MESSAGES * count, sizes=(1, 65536),
                                  deadline=160) for n in cluster.nodes()]
            self.assertEqual(len(harness.orders(harness.finish(loads, 170))), 1)
            harness.record("mixed ring", "%s, %s" % (cluster.transport, ", ".join(
                cluster.daemons.values())), "%d in %.1f s" % (MESSAGES * count,
                                                              harness.now() - started))

    def test_longest_messages(self):
        """Of 1 MiB, which libcpg sends in two parts."""
        for cluster in self.each_ring(SOME_RINGS):
            count = len(cluster.nodes())
            loads = [cluster.load(n, count, 3, 3 * count, sizes=(1024 * 1024,) * 2)
                     for n in cluster.nodes()]
            self.assertEqual(len(harness.orders(harness.finish(loads, 70))), 1)

    @harness.long_only
    def test_a_million(self):
        """Of small messages, checked one by one by every member: on our daemons alone and on mixed
        rings."""
        each = 333334
        for shape in [(harness.OURS,) * 3, *SHAPES[2:4]]:
            with self.subTest(shape=shape):
                cluster = self.cluster(list(shape))
                cluster.start()
                cluster.wait_members(cluster.nodes(), 10)
                started = harness.now()
                loads = [cluster.load(n, 3, each, 3 * each, sizes=(24, 1000), deadline=600)
                         for n in cluster.nodes()]
                outputs = harness.finish(loads, 620)
                self.assertEqual(len(harness.orders(outputs)), 1, outputs)
                harness.record("a million", ", ".join(shape), "%d in %.1f s" % (
                    3 * each, harness.now() - started))
                cluster.close()

    def test_joins_under_load(self):
        """A member dies and returns while others send without pause, so that each time messages are cut
        that share their frames with others: no gap, nothing twice."""
        rings = [ring for ring in RINGS if len(ring[1]) > 2]
        for cluster in self.each_ring(rings if harness.FULL else rings[:1]):
            *survivors, victim = cluster.nodes()
            each = 15 * MESSAGES
            loads = [cluster.load(n, len(survivors), each, each * len(survivors), sizes=(1, 5000),
                                  deadline=160) for n in survivors]
            for _ in range(2):
                cluster.kill(victim)
                cluster.wait_members(survivors, 10)
                cluster.start(victim)
                cluster.wait_members(cluster.nodes(), 10)
            self.assertEqual(len(harness.orders(harness.finish(loads, 170))), 1)

    def test_kill_each_side(self):
        for cluster in self.each_ring(SOME_RINGS):
            for victim in cluster.nodes():
                rest = [n for n in cluster.nodes() if n != victim]
                cluster.kill(victim)
                cluster.wait_members(rest, 10, quorate=len(rest) > 1)
                cluster.start(victim)
                cluster.wait_members(cluster.nodes(), 10)

    @harness.long_only
    def test_leave_each_side(self):
        for cluster in self.each_ring(SOME_RINGS):
            for leaver in cluster.nodes():
                rest = [n for n in cluster.nodes() if n != leaver]
                cluster.stop(leaver)
                # A peer drops a leave that comes while it empties its sockets for a token, and then
                # finds out like of a death.
                cluster.wait_members(rest, 10, quorate=len(rest) > 1)
                cluster.start(leaver)
                cluster.wait_members(cluster.nodes(), 10)

    @harness.long_only
    def test_auto_tie_breaker(self):
        """Both kinds give quorum to the same half, although no half has a majority."""
        cluster = self.cluster([harness.OURS, harness.PEERS] * 2, token=500,
                               totem="token_coefficient: 0", quorum="auto_tie_breaker: 1")
        cluster.start()
        for half, quorate in (((1, 2), True), ((3, 4), False)):
            cluster.wait_members(cluster.nodes(), 10)
            rest = [n for n in cluster.nodes() if n not in half]
            for node in rest:
                cluster.kill(node)
            cluster.wait_members(half, 10, quorate=quorate)
            for node in half:
                self.assertIn("AutoTieBreaker", cluster.tool(node, "corosync-quorumtool", "-s"))
            cluster.start(*rest)

    @harness.long_only
    def test_last_man_standing(self):
        """Both kinds stop counting on nodes that are gone, so that two of five go on."""
        cluster = self.cluster([harness.OURS, harness.PEERS] * 2 + [harness.OURS], token=500,
                               totem="token_coefficient: 0",
                               quorum="last_man_standing: 1\nlast_man_standing_window: 500\nwait_for_all: 1")
        cluster.start()
        cluster.wait_members(cluster.nodes(), 10)
        for left in ((1, 2, 3, 4), (1, 2, 3), (1, 2)):
            cluster.kill(left[-1] + 1)
            cluster.wait_members(left, 10)
            wait_expected(cluster, left, len(left))
        cluster.kill(2)
        cluster.wait_members((1,), 10, quorate=False)

    @harness.long_only
    def test_allow_downscale(self):
        """Each kind follows the leave of the other; ours not below the configured votes."""
        cluster = self.cluster([harness.OURS] + [harness.OURS, harness.PEERS] * 2,
                               totem="token_coefficient: 0",
                               quorum="allow_downscale: 1\nexpected_votes: 3\nwait_for_all: 1")
        cluster.start()
        cluster.wait_members(cluster.nodes(), 10)
        self.assertIn("AllowDownscale", cluster.tool(1, "corosync-quorumtool", "-s"))
        for left in ((1, 2, 3, 4), (1, 2, 3), (1, 2)):
            cluster.stop(left[-1] + 1)
            cluster.wait_members(left, 10)
            wait_expected(cluster, left, max(len(left), 3))
        cluster.wait_log(1, "allow_downscale: 3 votes are expected from now on")
        cluster.stop(2)
        cluster.wait_members((1,), 10, quorate=False)
        wait_expected(cluster, (1,), 5)
        cluster.start(2)
        cluster.wait_members((1, 2), 10, quorate=False)
        cluster.wait_log(2, "5 votes were expected once")


@harness.long_only
class MixedRingOnKnet(knet_lab.OnKnet, MixedRing):
    def each_ring(self, rings):
        return super().each_ring([("knet", shape) for shape in knet_lab.SHAPES])


if __name__ == "__main__":
    unittest.main()
