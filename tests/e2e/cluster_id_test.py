#!/usr/bin/env python3
"""The file cluster-id of Proxmox VE 9.3. tests/interop/oracle_test.py compares its protection with pmxcfs's."""

import re
import unittest

import api_lab
import harness
from admin_lab import assert_nothing_lost, override, reunite, saved_files, shut_down
from harness import wait_for
from lab import ClusterTest
from proxmox_lab import proxmox_cluster, wait_regular

ID = "/etc/pve/cluster-id"
VALID = re.compile(r"[a-z2-7]{20}\n")


def install(lab, version, *nodes):
    for node in nodes or lab.nodes():
        api_lab.install_package(lab[node], "pve-cluster", version)


def common_id(lab, *nodes):
    """Waits until the nodes have the same valid id."""
    ids = set()

    def agreed():
        ids.clear()
        ids.update(lab[node].read(ID, check=False) for node in nodes or lab.nodes())
        return len(ids) == 1 and VALID.fullmatch(min(ids))
    wait_for("one id", agreed, 30)
    return ids.pop()


class Commands(ClusterTest):
    def start_alone(self, lab, node):
        """Returns the id, which is there as soon as the mount answers."""
        lab[node].cfsd.start()
        text = lab[node].shell("until test -e /etc/pve/.version; do :; done; cat " + ID)
        self.assertRegex(text, VALID)
        return text

    def test_create_add_restore_and_leave(self):
        lab = self.machines(2, networks=1)
        install(lab, "9.1.6")
        lab[1].cfsd.start()
        lab.wait_writable([1])
        lab[1].shell("echo old >/etc/pve/note; test ! -e %s; pvecm backup /run/without" % ID)
        lab[1].stop()
        install(lab, "9.1.17")
        first, second = self.start_alone(lab, 1), self.start_alone(lab, 2)
        self.assertNotEqual(first, second)
        lab[2].pvecm("backup", "/run/only-id")
        lab[2].shell("echo other >/etc/pve/note; pvecm backup /run/other; rm /etc/pve/note")
        lab.form()
        self.assertEqual(common_id(lab), first)

        for node, backup in (1, "/run/without"), (2, "/run/other"):
            lab[node].pvecm("restore", backup, "-yes")
            self.assertEqual(common_id(lab), first)
        self.assertIn("holds no files", lab[2].shell("! pvecm restore /run/only-id -yes 2>&1"))
        self.assertIn("stays as it is", lab[2].shell("pvecm restore /run/other cluster-id 2>&1"))
        lab.wait_writable([1, 2])
        lab[2].pvecm("leave", "-yes")
        self.assertNotIn(common_id(lab, 2), (first, second))
        self.assertEqual(common_id(lab, 1), first)


class Cluster(ClusterTest):
    def wait_protected(self, *nodes):
        for node in nodes:
            wait_for("the protection", lambda: self.lab[node].run("sh", "-ec", "stat -c %a " + ID) == "440\n", 15)

    def test_an_upgrade_replaces_an_invalid_file_and_the_way_back_keeps_the_id(self):
        lab = proxmox_cluster(self, 2)
        install(lab, "9.1.6")
        lab[1].in_mount("echo mine >cluster-id; rm cluster-id; set -C; echo mine >a.tmp.1; mv a.tmp.1 cluster-id")
        install(lab, "9.1.17")
        text = common_id(lab)
        self.wait_protected(1, 2)
        self.assertIn("Permission denied", lab[2].cannot_write("cluster-id"))
        self.assertEqual(["generated the file cluster-id" in lab[node].cfsd.log() for node in (1, 2)], [True, False])
        for node in 1, 2:
            lab[node].cfsd.stop()
            lab[node].run(lab[node].program("cfsd"), "--export-pmxcfs", "/run/config.db")
            lab[node].pvecm("restore", "/run/config.db", "-to", "/run/files")
            self.assertEqual(lab[node].run("sh", "-ec", "cat /run/files/cluster-id"), text)

    def split_and_generate(self):
        """Nodes 1 and 2 generate the id, while node 3 writes under an override."""
        self.lab.partition([1, 2], [3])
        wait_regular(self.lab, [1, 2])
        override(self.lab, [3])
        install(self.lab, "9.1.17")
        text = common_id(self.lab, 1, 2)
        self.lab[3].write("note", "alone")
        self.assertNotIn("cluster-id", self.lab[3].listing())
        return text

    def test_a_side_that_has_only_generated_the_id_is_idle(self):
        lab = proxmox_cluster(self, 3)
        self.split_and_generate()
        reunite(lab)
        assert_nothing_lost(lab, note="alone")
        common_id(lab)

    @harness.long_only
    def test_the_winning_files_bring_their_id(self):
        lab = proxmox_cluster(self, 3)
        text = self.split_and_generate()
        lab[1].write("note", "majority")
        reunite(lab)
        wait_regular(lab, [1, 2, 3])
        self.assertEqual(common_id(lab), text)
        self.assertEqual(list(saved_files(lab[3]).values()), ["alone"])

    @harness.long_only
    def test_beside_an_older_release(self):
        """That release counts the generation as a write."""
        lab = proxmox_cluster(self, 3)
        shut_down(lab[3])
        lab.programs[3] = harness.released()
        lab[3].boot()
        wait_regular(lab, [1, 2, 3])
        install(lab, "9.1.17")
        text = common_id(lab)
        for order in (3, 1, 2), (1, 2, 3):
            lab.kill(1, 2, 3)
            lab.boot(*order)
            wait_regular(lab, [1, 2, 3])
            self.assertEqual(common_id(lab), text)
        assert_nothing_lost(lab)


if __name__ == "__main__":
    unittest.main()
