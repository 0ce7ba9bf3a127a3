#!/usr/bin/env python3
"""Nodes as under Proxmox VE start from a database that was restored, or has lost its log."""

import unittest

import harness
import proxmox_lab
from files import DATABASE, STATE
from proxmox_lab import GUEST


class OldDatabases(proxmox_lab.ProxmoxTest):
    def restore_on(self, nodes, name):
        """Each of `nodes` gets back the file `name` of a time before the last write."""
        path = "%s/%s" % (STATE, name)
        for node in 1, 2, 3:
            self.shell(node, "touch %s/config.db" % STATE)
            self.stop(node)
            self.shell(node, "cp %s /run/old" % path)
            self.start(node)
        self.wait_regular([1, 2, 3])
        self.write(1, "last", "x")
        self.spread(1, 2, 3)
        for node in nodes:
            self.stop(node)
            self.shell(node, "cp /run/old " + path)
        for node in nodes:
            self.start(node)

    def test_cfs_db_is_restored_on_all_nodes(self):
        self.begin(3)
        self.restore_on([1, 2, 3], "cfs.db")
        self.assertEqual(self.read(2, GUEST), "memory: 512")
        self.wait_regular([1, 2, 3])
        self.assertNotIn("last", self.listing(3))

    def test_config_db_is_restored_on_all_nodes(self):
        self.begin(3)
        self.restore_on([1, 2, 3], "config.db")
        self.wait_regular([1, 2, 3])
        self.assertEqual((self.read(2, GUEST), "last" in self.listing(2)), ("memory: 512", False))
        self.assertIn("cfs.db.replaced.", self.shell(1, "ls %s/backup" % STATE))

    @harness.long_only
    def test_config_db_is_restored_on_one_node(self):
        self.begin(3)
        self.restore_on([1], "config.db")
        self.wait_regular([1, 2, 3])
        self.assertEqual(self.read(1, "last"), "x")

    @harness.long_only
    def test_a_lone_node_has_lost_its_log(self):
        self.begin(1)
        self.stop(1)
        self.start(1)
        self.wait_writable([1])
        self.write(1, "last", "x")
        self.kill(1)
        self.shell(1, "rm %s-wal" % DATABASE)
        self.start(1)
        self.wait_writable([1], 5)
        self.assertEqual(self.read(1, GUEST), "memory: 512")
        self.assertIn("was older at its start", self.problems(1)["store_repaired"])


if __name__ == "__main__":
    unittest.main()
