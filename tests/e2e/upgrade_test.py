#!/usr/bin/env python3
"""A cluster of the last release is upgraded one node at a time, and keeps its quorum and its files."""

import json
import os
import re
import unittest

import files
import harness

NODES = (1, 2, 3)


@harness.long_only  # it builds the release first
class RollingUpgrade(files.FilesTest):
    def replace(self, node, programs):
        """Restarts totemd of `node` from `programs`, while the others write and watch their quorum."""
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
        self.start_cfsd(node, harness.released())
        self.wait_writable(NODES)
        for writer in NODES:
            self.keep(writer)
        for reader in NODES:
            self.assertEqual({name: self.read(reader, name) for name in self.kept}, self.kept)
        for other in others:
            self.assertNotIn("non-primary component", self.lab.log(other)[seen[other]:])

    def start_cfsd(self, node, programs):
        ring_programs, self.lab.programs[node] = self.lab.programs[node], programs
        self.start(node)
        self.lab.programs[node] = ring_programs

    def replace_cfsd(self, node):
        """Old and new replicas may be read-only together. No node loses or invents a file."""
        self.stop(node)
        self.start_cfsd(node, harness.BIN)
        self.wait_status([node], members=list(NODES))
        for writer in NODES:
            try:
                self.keep(writer)
            except AssertionError as error:
                self.assertRegex(str(error), "Permission denied|timed out|I/O error")

    def upgrade_cfsd(self):
        for node in NODES:
            self.replace_cfsd(node)
        self.wait_status(NODES, 30, writable=True, synced=list(NODES))
        self.keep(1)
        for reader in NODES:
            self.assertEqual({name: self.read(reader, name) for name in self.kept}, self.kept)
            status = self.lab.run(reader, os.path.join(harness.BIN, "pvecm"), "status", "--json")
            self.assertEqual(json.loads(status)["files"]["saved"], [])
        self.stop(2)
        self.assertIn("made by a later version", self.lab.run(
            2, os.path.join(harness.released(), "cfsd"), "-f", check=False))

    def keep(self, node):
        name = "file%d" % len(self.kept)
        text = (name + " of node %d\n" % node) * 200
        self.lab.run(node, "sh", "-c", 'printf %s "$2" | dd of="$1" conv=fsync', "sh", files.MOUNT + "/" + name, text)
        self.kept[name] = text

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
        self.upgrade_cfsd()

    def test_over_udpu(self):
        self.upgrade("udpu")

    def test_over_udp(self):
        self.upgrade("udp")


if __name__ == "__main__":
    unittest.main()
