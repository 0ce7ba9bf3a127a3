#!/usr/bin/env python3
"""Outages under Proxmox VE after which the same files must remain as on pmxcfs."""

import unittest

import cfsd_conflict_test as conflict
import cfsd_follow_quorum_test as proxmox
import harness
from files import MOUNT
from harness import OURS, wait_for


class WaitingWrites(proxmox.ProxmoxTest):
    def test_a_killed_copy_does_not_empty_the_file_later(self):
        self.ring([OURS] * 3, quorum=proxmox.OPTION, token=8000, **proxmox.KNET)
        self.write(1, "storage.cfg", "old")
        self.spread(1, 3)
        self.lab.lab("partition", "1,2", "3")
        self.wait_status([3], 30, writable=False)
        said = self.shell(3, "timeout 2 cp %s %s/storage.cfg || echo $?" % (conflict.HOST_CONF, MOUNT))
        self.assertEqual(said.strip(), "124")
        self.write(1, "storage.cfg", "new")
        self.heal()
        self.wait_regular([1, 2, 3])
        self.write(3, "later", "x")
        self.assertEqual(self.read(3, "storage.cfg"), "new")


if __name__ == "__main__":
    unittest.main()
