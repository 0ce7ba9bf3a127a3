#!/usr/bin/env python3
"""Nodes as under Proxmox VE start from a database that was restored, or has lost its log."""

import unittest

import harness
from files import DATABASE, STATE
from lab import ClusterTest
from proxmox_lab import GUEST, problems_of, proxmox_cluster, wait_regular


class OldDatabases(ClusterTest):
    def restore_on(self, nodes, name):
        """Each of `nodes` gets back the file `name` of a time before the last write."""
        path = "%s/%s" % (STATE, name)
        for node in 1, 2, 3:
            self.lab[node].shell("touch %s/config.db" % STATE)
            self.lab[node].cfsd.stop()
            self.lab[node].shell("cp %s /run/old" % path)
            self.lab[node].mount()
        wait_regular(self.lab, [1, 2, 3])
        self.lab[1].write("last", "x")
        self.lab.spread(1, 2, 3)
        for node in nodes:
            self.lab[node].cfsd.stop()
            self.lab[node].shell("cp /run/old " + path)
        for node in nodes:
            self.lab[node].mount()

    def test_cfs_db_is_restored_on_all_nodes(self):
        lab = proxmox_cluster(self, 3)
        self.restore_on([1, 2, 3], "cfs.db")
        self.assertEqual(lab[2].read(GUEST), "memory: 512")
        wait_regular(lab, [1, 2, 3])
        self.assertNotIn("last", lab[3].listing())

    def test_config_db_is_restored_on_all_nodes(self):
        lab = proxmox_cluster(self, 3)
        self.restore_on([1, 2, 3], "config.db")
        wait_regular(lab, [1, 2, 3])
        self.assertEqual((lab[2].read(GUEST), "last" in lab[2].listing()), ("memory: 512", False))
        self.assertIn("cfs.db.replaced.", lab[1].run("sh", "-ec", "ls %s/backup" % STATE))

    @harness.long_only
    def test_config_db_is_restored_on_one_node(self):
        lab = proxmox_cluster(self, 3)
        self.restore_on([1], "config.db")
        wait_regular(lab, [1, 2, 3])
        self.assertEqual(lab[1].read("last"), "x")

    @harness.long_only
    def test_a_lone_node_has_lost_its_log(self):
        lab = proxmox_cluster(self, 1)
        lab[1].cfsd.stop()
        lab[1].mount()
        lab.wait_writable([1], 20)
        lab[1].write("last", "x")
        lab[1].cfsd.kill()
        lab[1].shell("rm %s-wal" % DATABASE)
        lab[1].mount()
        lab.wait_writable([1], 5)
        self.assertEqual(lab[1].read(GUEST), "memory: 512")
        self.assertIn("was older at its start", problems_of(lab[1])["store_repaired"])


if __name__ == "__main__":
    unittest.main()
