#!/usr/bin/env python3
"""cfsd where half of the votes is all there is: two nodes, one tie-break node, an administrator's word.

Without two_node, which cfsd_conflict_test.py covers, the files must never be written in both halves.
"""

import os
import unittest

import chaos
import harness
from harness import wait_for

PVECM = os.path.join(harness.BIN, "pvecm")
ROUNDS = 4 if harness.FULL else 2


class TwoNodes(chaos.ChaosTest):
    def pair(self):
        """With wait_for_all: a tie-break node that returns alone would write
        before it has heard of what the other one was told to do, and both would be named."""
        self.storm(2, quorum="auto_tie_breaker: 1\nwait_for_all: 1")

    def expected_1(self, node):
        said = self.lab.run(node, PVECM, "expected", "1", "-yes")
        self.tell("expected 1 on %d: %s" % (node, said))

    def acknowledged(self, node):
        return chaos.write_history.counts(self.attempts([node]))["acknowledged"]

    def goes_on_writing(self, node):
        before = self.acknowledged(node)
        wait_for("acknowledgements on node %d" % node,
                 lambda: self.acknowledged(node) > before + 20, 10)

    def test_a_cut(self):
        """The tie-break node stays writable, the other one not: judge() looks at every answer."""
        self.pair()
        for _ in range(ROUNDS):
            self.cut([2])
            self.wait_status([2], writable=False)
            self.wait_writable([1])
            self.goes_on_writing(1)
            self.assertFalse(self.status(2)["writable"])
            self.heal()
            self.wait_writable([1, 2])
            self.goes_on_writing(2)
        self.judge("tie-break, %d cuts" % ROUNDS)

    def test_deaths(self):
        """The tie-break node is enough; the other one is not, says so, and can be told to be."""
        self.pair()
        both = [(2, k) for k in chaos.KINDS]
        self.kill_at_once(both)
        self.wait_status([1], writable=True, synced=[1])
        self.goes_on_writing(1)
        self.revive(both)
        self.wait_writable([1, 2])

        # A write that only the tie-break node has would win over the override (cfsd_conflict_test.py).
        with self.writers_paused():
            self.write(2, "last-of-2", "x")
            self.write(1, "last-of-1", "x")
            self.spread(1, 2)
            self.kill_at_once([(1, "cfsd")])
        self.wait_status([2], writable=False, obstacle="insufficient")
        self.kill_at_once([(1, "totemd")])
        self.lab.wait_members([2], 15, quorate=False)
        self.wait_status([2], writable=False, obstacle="no-quorum")
        self.wait_log(2, "too few members take part")
        self.assertIn("Permission denied", self.cannot_write(2))
        self.expected_1(2)
        self.wait_status([2], writable=True)
        self.assertTrue(self.status(2)["override"])
        self.wait_log(2, "(votes in force were lowered), with node2; without node1\n")
        self.goes_on_writing(2)
        # The tie-break node may write as soon as it is there, alone if it has not met the other
        # yet; after an administrator's word that would be two histories (cfsd_conflict_test.py).
        self.revive([(1, "totemd")])
        self.lab.wait_members([1, 2], 15)
        self.revive([(1, "cfsd")])
        self.wait_writable([1, 2])
        self.goes_on_writing(1)
        self.judge("tie-break, deaths")


class OtherFilesystem(chaos.ChaosTest):
    """Members of pmxcfs's group on the ring: a replica quorum writes on, and fewer replicas only read."""

    def foreign_on(self, nodes):
        others = []
        for node in nodes:
            others.append(self.lab.popen(node, harness.client("cpg_member"), "pve_dcdb_v1"))
            self.assertEqual(others[-1].stdout.readline().strip(), "joined")
        ours = [n for n in self.lab.nodes() if (n, "cfsd") not in self.dead]
        self.wait_status(ours, writable=False, obstacle="foreign")
        self.open_cuts.append((ours, chaos.clock()))  # nothing is acknowledged from here
        for node in ours:
            wait_for("node %d names them" % node, lambda n=node: all(
                "(pmxcfs) runs on node%d:" % who in self.log(n) for who in nodes), 5)
            self.assertIn("Permission denied", self.cannot_write(node))
        return ours

    def they_leave(self, nodes):
        self.heal()  # the end of what was noted
        for node in nodes:
            self.tell("foreign leaves node %d" % node)
            self.lab.end(node, "cpg_member")

    def test_one_beside_two(self):
        self.storm(3)
        self.kill_at_once([(3, "cfsd")])
        self.wait_writable([1, 2])
        self.lab.popen(3, harness.client("cpg_member"), "pve_dcdb_v1")
        for node in 1, 2:
            self.wait_log(node, "(pmxcfs) runs on node3")
            self.write(node, "beside", "x")
        self.lab.end(3, "cpg_member")
        self.wait_writable([1, 2])
        self.judge("1 foreign, 2 ours")

    @harness.long_only
    def test_two_beside_one(self):
        """As in a migration: also one of ours that starts while they are there."""
        self.storm(3)
        self.kill_at_once([(2, "cfsd"), (3, "cfsd")])
        self.foreign_on([2, 3])
        self.revive([(2, "cfsd")])
        self.wait_status([1, 2], writable=False, obstacle="foreign")
        self.they_leave([2])
        self.wait_writable([1, 2])
        self.they_leave([3])
        self.wait_writable([1, 2])
        self.judge("2 foreign, 1 ours")


if __name__ == "__main__":
    unittest.main()
