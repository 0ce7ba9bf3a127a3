#!/usr/bin/env python3
"""The file cluster-id of Proxmox VE 9.3. tests/interop/oracle_test.py compares its protection with pmxcfs's."""

import re
import unittest

import api_lab
import harness
import machines
import proxmox_lab
from harness import wait_for

ID = "/etc/pve/cluster-id"
VALID = re.compile(r"[a-z2-7]{20}\n")


def install(lab, version, *nodes):
    for node in nodes or lab.nodes():
        api_lab.install_package(lab, node, "pve-cluster", version)


def common_id(lab, *nodes):
    """Waits until the nodes have the same valid id."""
    ids = set()

    def agreed():
        ids.clear()
        ids.update(lab.run(node, "cat", ID, check=False) for node in nodes or lab.nodes())
        return len(ids) == 1 and VALID.fullmatch(min(ids))
    wait_for("one id", agreed, 30)
    return ids.pop()


class Commands(machines.MachinesTest):
    def start_alone(self, lab, node):
        """Returns the id, which is there as soon as the mount answers."""
        lab.start_daemons(node, ["cfsd"])
        text = lab.shell(node, "until test -e /etc/pve/.version; do :; done; cat " + ID)
        self.assertRegex(text, VALID)
        return text

    def test_create_add_restore_and_leave(self):
        lab = self.machines(2)
        install(lab, "9.1.6")
        lab.start_daemons(1, ["cfsd"])
        lab.wait_writable([1])
        lab.shell(1, "echo old >/etc/pve/note; test ! -e %s; pvecm backup /run/without" % ID)
        lab.stop_daemons(1)
        install(lab, "9.1.17")
        first, second = self.start_alone(lab, 1), self.start_alone(lab, 2)
        self.assertNotEqual(first, second)
        lab.pvecm(2, "backup", "/run/only-id")
        lab.shell(2, "echo other >/etc/pve/note; pvecm backup /run/other; rm /etc/pve/note")
        lab.form()
        self.assertEqual(common_id(lab), first)

        for node, backup in (1, "/run/without"), (2, "/run/other"):
            lab.pvecm(node, "restore", backup, "-yes")
            self.assertEqual(common_id(lab), first)
        self.assertIn("holds no files", lab.shell(2, "! pvecm restore /run/only-id -yes 2>&1"))
        self.assertIn("stays as it is", lab.shell(2, "pvecm restore /run/other cluster-id 2>&1"))
        lab.wait_writable([1, 2])
        lab.pvecm(2, "leave", "-yes")
        self.assertNotIn(common_id(lab, 2), (first, second))
        self.assertEqual(common_id(lab, 1), first)


class Cluster(proxmox_lab.ProxmoxTest):
    def wait_protected(self, *nodes):
        for node in nodes:
            wait_for("the protection", lambda: self.shell(node, "stat -c %a " + ID) == "440\n", 15)

    def test_an_upgrade_replaces_an_invalid_file_and_the_way_back_keeps_the_id(self):
        self.begin(2)
        install(self.lab, "9.1.6")
        self.in_mount(1, "echo mine >cluster-id; rm cluster-id; set -C; echo mine >a.tmp.1; mv a.tmp.1 cluster-id")
        install(self.lab, "9.1.17")
        text = common_id(self.lab)
        self.wait_protected(1, 2)
        self.assertIn("Permission denied", self.cannot_write(2, "cluster-id"))
        self.assertEqual(["generated the file cluster-id" in self.log(node) for node in (1, 2)], [True, False])
        for node in 1, 2:
            self.stop(node)
            self.lab.run(node, self.lab.program(node, "cfsd"), "--export-pmxcfs", "/run/config.db")
            self.pvecm(node, "restore", "/run/config.db", "-to", "/run/files")
            self.assertEqual(self.shell(node, "cat /run/files/cluster-id"), text)

    def split_and_generate(self):
        """Nodes 1 and 2 generate the id, while node 3 writes under an override."""
        self.lab.lab("partition", "1,2", "3")
        self.wait_regular([1, 2])
        self.override([3])
        install(self.lab, "9.1.17")
        text = common_id(self.lab, 1, 2)
        self.write(3, "note", "alone")
        self.assertNotIn("cluster-id", self.listing(3))
        return text

    def test_a_side_that_has_only_generated_the_id_is_idle(self):
        self.begin(3)
        self.split_and_generate()
        self.heal()
        self.assert_nothing_lost(note="alone")
        common_id(self.lab)

    @harness.long_only
    def test_the_winning_files_bring_their_id(self):
        self.begin(3)
        text = self.split_and_generate()
        self.write(1, "note", "majority")
        self.heal()
        self.wait_regular([1, 2, 3])
        self.assertEqual(common_id(self.lab), text)
        self.assertEqual(list(self.saved_files(3).values()), ["alone"])

    @harness.long_only
    def test_beside_an_older_release(self):
        """That release counts the generation as a write."""
        self.begin(3)
        self.shut_down(3)
        self.lab.programs[3] = harness.released()
        self.boot(3)
        self.wait_regular([1, 2, 3])
        install(self.lab, "9.1.17")
        text = common_id(self.lab)
        for order in (3, 1, 2), (1, 2, 3):
            self.power_off(1, 2, 3)
            self.boot(*order)
            self.wait_regular([1, 2, 3])
            self.assertEqual(common_id(self.lab), text)
        self.assert_nothing_lost()


if __name__ == "__main__":
    unittest.main()
