#!/usr/bin/env python3
"""A sealed cluster of the last release is upgraded one node at a time, and keeps its quorum and its files."""

import re
import unittest

import files
import harness

NODES = (1, 2, 3)


@harness.long_only  # it builds the release first
class RollingUpgrade(files.FilesTest):
    def replace(self, node, programs):
        """Restarts `node` from `programs`, while the others write and watch their quorum."""
        others = [other for other in NODES if other != node]
        seen = {other: len(self.lab.log(other)) for other in others}
        self.stop(node)
        self.lab.stop(node)
        self.lab.wait_members(others, 10)
        self.wait_writable(others)
        self.keep(others[0])
        self.lab.programs[node] = programs
        self.lab.start(node)
        self.lab.wait_members(NODES, 15)
        self.start(node)
        self.wait_writable(NODES)
        for writer in NODES:
            self.keep(writer)
        for reader in NODES:
            self.assertEqual({name: self.read(reader, name) for name in self.kept}, self.kept)
        for other in others:
            self.assertNotIn("non-primary component", self.lab.log(other)[seen[other]:])

    def keep(self, node):
        name = "file%d" % len(self.kept)
        self.kept[name] = (name + " of node %d\n" % node) * 200
        self.write(node, name, self.kept[name])

    def upgrade(self, transport):
        released = harness.released()
        self.lab = self.cluster([harness.OURS] * len(NODES), transport=transport, secauth=True)
        self.addCleanup(self.show_cfsd_logs, self.lab)
        self.lab.programs = dict.fromkeys(NODES, released)
        self.lab.start()
        self.lab.wait_members(NODES, 15)
        for node in NODES:
            self.start(node)
        self.wait_writable(NODES)
        self.kept = {}
        self.keep(1)
        for node in NODES:
            self.replace(node, harness.BIN)
        for node in NODES:
            self.lab.wait_log(node, re.compile(r"Path to node \d on network 0 is up"))
        # The way back. Closing the cluster fails the test if any node has logged a malformed frame.
        self.replace(2, released)

    def test_over_udpu(self):
        self.upgrade("udpu")

    def test_over_udp(self):
        self.upgrade("udp")


if __name__ == "__main__":
    unittest.main()
