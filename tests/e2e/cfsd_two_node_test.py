#!/usr/bin/env python3
"""cfsd where half of the votes is all there is: two nodes, one tie-break node, an administrator's word.

Without two_node, which cfsd_conflict_test.py covers, the files must never be written in both halves.
"""

import os
import unittest

import chaos
import harness
from harness import wait_for
from lab import ClusterTest

PVECM = os.path.join(harness.BIN, "pvecm")
ROUNDS = 4 if harness.FULL else 2


class TwoNodes(ClusterTest):
    def pair(self):
        """With wait_for_all: a tie-break node that returns alone would write
        before it has heard of what the other one was told to do, and both would be named."""
        self.cluster(2, chaos.QUICK, quorum="auto_tie_breaker: 1\nwait_for_all: 1")
        self.chaos = chaos.Chaos(self)

    def expected_1(self, node):
        said = self.lab[node].run(PVECM, "expected", "1", "-yes")
        self.chaos.tell("expected 1 on %d: %s" % (node, said))

    def acknowledged(self, node):
        return chaos.write_history.counts(self.chaos.attempts([node]))["acknowledged"]

    def goes_on_writing(self, node):
        before = self.acknowledged(node)
        wait_for("acknowledgements on node %d" % node,
                 lambda: self.acknowledged(node) > before + 20, 10)

    def test_a_cut(self):
        """The tie-break node stays writable, the other one not: judge() looks at every answer."""
        self.pair()
        for _ in range(ROUNDS):
            self.chaos.cut([2])
            self.lab.wait_status([2], writable=False)
            self.lab.wait_writable([1], 20)
            self.goes_on_writing(1)
            self.assertFalse(self.lab[2].status()["writable"])
            self.chaos.heal()
            self.lab.wait_writable([1, 2], 20)
            self.goes_on_writing(2)
        self.chaos.judge("tie-break, %d cuts" % ROUNDS)

    def test_deaths(self):
        """The tie-break node is enough; the other one is not, says so, and can be told to be."""
        self.pair()
        both = [(2, k) for k in chaos.KINDS]
        self.chaos.kill_at_once(both)
        self.lab.wait_status([1], writable=True, synced=[1])
        self.goes_on_writing(1)
        self.chaos.revive(both)
        self.lab.wait_writable([1, 2], 20)

        # A write that only the tie-break node has would win over the override (cfsd_conflict_test.py).
        with self.chaos.writers_paused():
            self.lab[2].write("last-of-2", "x")
            self.lab[1].write("last-of-1", "x")
            self.lab.spread(1, 2)
            self.chaos.kill_at_once([(1, "cfsd")])
        self.lab.wait_status([2], writable=False, obstacle="insufficient")
        self.chaos.kill_at_once([(1, "totemd")])
        self.lab.wait_members([2], 15, quorate=False)
        self.lab.wait_status([2], writable=False, obstacle="no-quorum")
        self.lab[2].cfsd.wait_log("too few members take part")
        self.assertIn("Permission denied", self.lab[2].cannot_write())
        self.expected_1(2)
        self.lab.wait_status([2], writable=True)
        self.assertTrue(self.lab[2].status()["override"])
        self.lab[2].cfsd.wait_log("(votes in force were lowered), with node2; without node1\n")
        self.goes_on_writing(2)
        # The tie-break node may write as soon as it is there, alone if it has not met the other
        # yet; after an administrator's word that would be two histories (cfsd_conflict_test.py).
        self.chaos.revive([(1, "totemd")])
        self.lab.wait_members([1, 2], 15)
        self.chaos.revive([(1, "cfsd")])
        self.lab.wait_writable([1, 2], 20)
        self.goes_on_writing(1)
        self.chaos.judge("tie-break, deaths")


class OtherFilesystem(ClusterTest):
    """Members of pmxcfs's group on the ring: a replica quorum writes on, and fewer replicas only read."""

    def foreign_on(self, nodes):
        others = []
        for node in nodes:
            others.append(self.lab[node].popen(harness.client("cpg_member"), "pve_dcdb_v1"))
            self.assertEqual(others[-1].stdout.readline().strip(), "joined")
        ours = [n for n in self.lab if (n, "cfsd") not in self.chaos.dead]
        self.lab.wait_status(ours, writable=False, obstacle="foreign")
        self.chaos.open_cuts.append((ours, chaos.clock()))  # nothing is acknowledged from here
        for node in ours:
            wait_for("node %d names them" % node, lambda n=node: all(
                "(pmxcfs) runs on node%d:" % who in self.lab[n].cfsd.log() for who in nodes), 5)
            self.assertIn("Permission denied", self.lab[node].cannot_write())
        return ours

    def they_leave(self, nodes):
        self.chaos.heal()  # the end of what was noted
        for node in nodes:
            self.chaos.tell("foreign leaves node %d" % node)
            self.lab[node].kill("cpg_member", wait=False)

    def test_one_beside_two(self):
        lab = self.cluster(3, chaos.QUICK)
        self.chaos = chaos.Chaos(self)
        self.chaos.kill_at_once([(3, "cfsd")])
        lab.wait_writable([1, 2], 20)
        lab[3].popen(harness.client("cpg_member"), "pve_dcdb_v1")
        for node in 1, 2:
            lab[node].cfsd.wait_log("(pmxcfs) runs on node3")
            lab[node].write("beside", "x")
        lab[3].kill("cpg_member", wait=False)
        lab.wait_writable([1, 2], 20)
        self.chaos.judge("1 foreign, 2 ours")

    @harness.long_only
    def test_two_beside_one(self):
        """As in a migration: also one of ours that starts while they are there."""
        lab = self.cluster(3, chaos.QUICK)
        self.chaos = chaos.Chaos(self)
        self.chaos.kill_at_once([(2, "cfsd"), (3, "cfsd")])
        self.foreign_on([2, 3])
        self.chaos.revive([(2, "cfsd")])
        lab.wait_status([1, 2], writable=False, obstacle="foreign")
        self.they_leave([2])
        lab.wait_writable([1, 2], 20)
        self.they_leave([3])
        lab.wait_writable([1, 2], 20)
        self.chaos.judge("2 foreign, 1 ours")


if __name__ == "__main__":
    unittest.main()
