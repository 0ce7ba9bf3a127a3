#!/usr/bin/env python3
"""The same faults on a ring of real corosyncs and on mixed ones: every node that lives through them is
told the same views of members and quorum, and not later."""

import os
import statistics
import sys
import unittest

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "e2e"))
import harness  # noqa: E402
import storm  # noqa: E402
from harness import OURS, PEERS  # noqa: E402
from lab import ClusterTest  # noqa: E402

SHAPES = [(OURS, PEERS, PEERS), (PEERS, OURS, PEERS), (PEERS, OURS, OURS), (OURS, OURS, PEERS)]
ROUNDS = 3 if harness.FULL else 1
SLACK = 1.25  # of the median time that the real ones take, and as many seconds


class Script:
    """Each node in turn dies, leaves and is cut off, and returns."""

    def __init__(self, test, daemons, transport):
        self.told, self.took = {}, {}
        self.ring = storm.Storm(test, daemons, transport, 1, mixed=False)
        self.ring.mend()
        for _ in range(ROUNDS):
            for node in self.ring.nodes:
                self.step("kill", node, lambda: self.ring.kill([node]))
                self.step("return from death", node, lambda: self.ring.start(node))
                self.step("leave", node, lambda: self.ring.leave(node))
                self.step("return", node, lambda: self.ring.start(node))
                self.step("cut", node, lambda: self.ring.cut([node]))
                self.step("heal", node, self.ring.heal)
        self.ring.lab.close()

    def step(self, name, node, fault):
        ring = self.ring
        witnesses = [n for n in ring.nodes if n != node or name in ("cut", "heal")]
        for view in ring.views.values():
            view.read()
            view.history = []
        started = harness.now()
        fault()
        ring.settle()
        self.took.setdefault(name, []).append(harness.now() - started)
        for witness in witnesses:
            views = [(quorate, members) for _, quorate, members in ring.views[witness].history]
            self.told.setdefault((name, node, witness), set()).add(tuple(
                view for place, view in enumerate(views) if place == 0 or view != views[place - 1]))


class SameViews(ClusterTest):
    def play(self, transports, shapes):
        for transport in transports:
            real = Script(self, (PEERS,) * 3, transport)
            for shape in shapes:
                with self.subTest(transport=transport, shape=shape):
                    name = "%s %s" % (transport, "+".join(shape))
                    self.compare(real, Script(self, shape, transport), name)

    def compare(self, real, mixed, name):
        differ = {step: (told, real.told[step]) for step, told in mixed.told.items()
                  if not told & real.told[step]}
        times = {kind: (statistics.median(took), statistics.median(real.took[kind]))
                 for kind, took in mixed.took.items()}
        harness.record("same views", name, ", ".join("%s %.2f s (%.2f)" % (kind, *both)
                                                     for kind, both in times.items()))
        self.assertEqual(differ, {})
        for kind, (ours, theirs) in times.items():
            self.assertLess(ours, theirs * SLACK + SLACK, kind)


def add_case(name, transports, shapes):
    setattr(SameViews, "test_" + name, lambda self: self.play(transports, shapes))


if harness.FULL:  # each transport with one totemd and with two, and with either kind as the representative
    for each, its_shape in zip(("udpu", "udp", "udpu", "udp"), SHAPES):
        add_case("_".join((each, *its_shape)), [each], [its_shape])
else:
    add_case("same_views", ("udpu", "udp"), SHAPES)

if __name__ == "__main__":
    unittest.main()
