#!/usr/bin/env python3
"""All nodes end with one corosync.conf, after one of them missed a change or made its own."""

import re
import unittest

import convergence_lab
import harness
from changes import version_of
from convergence_lab import OTHER_TOKEN, with_version
from harness import wait_for
from machines import CONF, SHARED_CONF


# An edit, as a script for sed.
TWO_VOTES = "/nodeid: %d$/,/}/s/quorum_votes: 1/quorum_votes: 2/"


def above(rival, text):
    """cfsd writes the cluster's file again if a discarded edit has the same or a higher version."""
    return with_version(text, max(version_of(text), version_of(rival) + 1))


class MissedChange(convergence_lab.Convergence):
    """Of five nodes, node 5 is off, and node 3 misses a change of the nodes or votes."""

    def start_four(self):
        lab = self.start(5)
        lab.stop_daemons(5)
        lab.wait_members([1, 2, 3, 4], 20)
        lab.wait_writable([1, 2, 3, 4])
        return lab

    def remove_node_5(self):
        self.lab.pvecm(1, "delnode", "node5")
        self.assertNotIn("node5", self.file(1, SHARED_CONF))

    def change_votes(self):
        self.edit(1, TWO_VOTES % 1)

    def cut(self):
        self.cut_node_3([1, 2, 4])
        return lambda: self.lab.lab("heal")

    def stop_cfsd(self):
        self.lab.stop_daemons(3, ["cfsd"])
        self.lab.wait_writable([1, 2, 4])
        return lambda: self.lab.start_daemons(3, ["cfsd"])

    def miss(self, fault, change):
        """Returns the file that node 3 has missed."""
        mend = fault()
        change()
        self.lab.wait_writable([1])
        self.lab.shell(1, "echo missed >/etc/pve/missed")
        text = self.file(1, SHARED_CONF)
        mend()
        return text

    def catches_up(self, fault, change):
        lab = self.start_four()
        totemd = lab.pid(3)
        self.converge([1, 2, 3, 4], self.miss(fault, change))
        self.assertEqual(self.file(3, "/etc/pve/missed"), "missed\n")
        self.assertEqual(lab.pid(3), totemd)

    def catches_up_with_a_full_disk(self, fault, change):
        lab = self.start_four()
        old = self.file(3)
        lab.shell(3, "cp -a /etc/corosync /run/kept; mount -t tmpfs -o size=64k tmpfs /etc/corosync;"
                  "cp -a /run/kept/. /etc/corosync; ! cat /dev/zero >/etc/corosync/filler")
        text = self.miss(fault, change)
        self.converge([1, 2, 3, 4], text, unstored=[3])
        self.assertEqual(self.file(3), old)
        self.wait_value(1, "runtime.members.3.config_version", version_of(text))
        self.wait_value(1, "runtime.members.3.config_stored_version", 1)

        lab.run(3, "rm", "/etc/corosync/filler")
        self.wait_file(3, text)
        self.wait_value(1, "runtime.members.3.config_stored_version", version_of(text))

    def test_cut_during_delnode(self):
        self.catches_up(self.cut, self.remove_node_5)

    @harness.long_only
    def test_cut_during_a_change_of_votes(self):
        self.catches_up(self.cut, self.change_votes)

    @harness.long_only
    def test_cfsd_stopped_during_delnode(self):
        self.catches_up(self.stop_cfsd, self.remove_node_5)

    @harness.long_only
    def test_cfsd_stopped_during_a_change_of_votes(self):
        self.catches_up(self.stop_cfsd, self.change_votes)

    @harness.long_only
    def test_full_and_cut_during_delnode(self):
        self.catches_up_with_a_full_disk(self.cut, self.remove_node_5)

    @harness.long_only
    def test_full_and_cfsd_stopped_during_a_change_of_votes(self):
        self.catches_up_with_a_full_disk(self.stop_cfsd, self.change_votes)


class RivalEdit(convergence_lab.Convergence):
    """Node 3 of three is cut off, and its file is edited under an override."""

    def split(self, **options):
        lab = self.start(3, **options)
        self.cut_node_3([1, 2])
        self.override(3)
        return lab

    def remove_node_1(self):
        status, said, _ = self.lab.attempt(3, "sh", "-c", "pvecm delnode node1 -yes 2>&1")
        self.assertEqual(status, 0, said)
        self.assertIn("node2 may not fetch it", said)
        wait_for("the file without node1", lambda: "node1" not in self.file(3), 15)
        return self.file(3)

    def add_node_4(self):
        self.lab.pvecm(4, "add", "10.99.0.1", "-link0", "10.99.0.4")
        text = self.file(1, SHARED_CONF)
        self.converge([1, 2, 4], text)
        return text

    def assert_saved(self, rival):
        self.assertEqual(self.file(3, "%s.rival-%d" % (CONF, version_of(rival))), rival)

    def yields_to_a_new_node(self, rival):
        text = self.add_node_4()
        with self.undisturbed(new_rings=1):
            self.lab.lab("heal")
            self.converge([1, 2, 3, 4], above(rival, text))
        self.assert_saved(rival)

    def stays_out(self, rival, command):
        """Heals the cut. Returns the match of `command`, which both sides log."""
        lab = self.lab
        with self.undisturbed(new_rings=0):
            lab.lab("heal")
            for node in (1, 2, 3):
                lab.wait_log(node, re.compile(command), 30)
        self.assertEqual(lab.members(3)[2], (3,))
        self.assertEqual([version_of(self.file(1)), self.file(3)], [1, rival])
        return re.search(command, lab.log(3))

    def test_the_majority_adds_a_node(self):
        self.split(spare=1)
        self.yields_to_a_new_node(self.edit(3, OTHER_TOKEN))
        self.cut_node_3([1, 2, 4])  # it has no quorum alone: the override has ended

    @harness.long_only
    def test_the_rival_has_a_higher_version(self):
        self.split(spare=1)
        self.yields_to_a_new_node(self.edit(3, OTHER_TOKEN, version=10))

    @harness.long_only
    def test_the_rival_has_other_votes(self):
        self.split(spare=1)
        self.yields_to_a_new_node(self.edit(3, TWO_VOTES % 3))

    @harness.long_only
    def test_the_rival_has_rebooted(self):
        lab = self.split(spare=1)
        rival = self.edit(3, OTHER_TOKEN, version=10)
        self.reboot(3)
        lab.wait_members([3], 20, quorate=False)
        self.yields_to_a_new_node(rival)

    @harness.long_only
    def test_the_rival_lacks_a_node(self):
        self.split(spare=1)
        self.yields_to_a_new_node(self.remove_node_1())

    @harness.long_only
    def test_the_rival_lacks_a_node_and_another_reboots(self):
        lab = self.split(spare=1)
        rival = self.remove_node_1()
        text = self.add_node_4()
        lab.stop_daemons(2)
        lab.lab("heal")
        lab.start_daemons(2)
        self.converge([1, 2, 3, 4], above(rival, text))
        self.assert_saved(rival)

    @harness.long_only
    def test_only_the_rival_removes_a_node(self):
        lab = self.split()
        rival, text = self.remove_node_1(), self.file(1)
        with self.undisturbed(new_rings=1):
            lab.shell(1, "echo kept >/etc/pve/kept")
            lab.lab("heal")
            self.converge([1, 2, 3], above(rival, text))
        self.assert_saved(rival)
        self.assertIn("node1", lab.pvecm(3, "nodes"))

    @harness.long_only
    def test_only_the_rival_changes_votes(self):
        self.split()
        rival, kept = self.edit(3, TWO_VOTES % 3, version=10), self.file(1)
        with self.undisturbed(new_rings=1):
            self.lab.shell(1, "echo kept >/etc/pve/kept")
            self.lab.lab("heal")
            self.converge([1, 2, 3], above(rival, kept))
        self.assert_saved(rival)

    @harness.long_only
    def test_without_secauth_the_file_is_copied_by_hand(self):
        lab = self.split(secauth="off")
        rival, text = self.edit(3, TWO_VOTES % 3), self.file(1)
        named = self.stays_out(rival, r"run on node 3: (scp root@\S+ \S+) && systemctl restart \w+")
        with self.undisturbed(new_rings=1):
            lab.shell(3, named.group(1))
            lab.stop_daemons(3, ["totemd"])
            lab.start_daemons(3, ["totemd"])
            self.converge([1, 2, 3], above(rival, text))

    @harness.long_only
    def test_the_majority_only_writes_files(self):
        """Its history is kept, and with it its corosync.conf."""
        lab = self.split()
        text = above(self.edit(3, OTHER_TOKEN), self.file(1))
        lab.shell(1, "echo kept >/etc/pve/kept")
        with self.undisturbed(new_rings=1):
            lab.lab("heal")
            self.converge([1, 2, 3], text)
        self.assertEqual(self.file(3, "/etc/pve/kept"), "kept\n")
        self.assertIn("corosync.conf", lab.attempt(3, "pvecm", "conflict", "show")[1])


@harness.long_only
class MissedChangeOnKnet(MissedChange):
    transport = "knet"


@harness.long_only
class RivalEditOnKnet(RivalEdit):
    transport = "knet"


class EditWithoutQuorum(convergence_lab.Convergence):
    """Nodes 2 and 3 are off, and the file is edited on node 1 under an override."""

    def edit_alone(self):
        lab = self.start(3)
        for node in (2, 3):
            lab.stop_daemons(node)
        lab.wait_members([1], 20, quorate=False)
        self.override(1)
        text = self.edit(1, OTHER_TOKEN)
        self.converge([1], text)  # the override outlives the reload
        return text

    def test_the_others_boot_together(self):
        text = self.edit_alone()
        for node in (2, 3):
            self.lab.start_daemons(node)
        self.converge([1, 2, 3], text)

    @harness.long_only
    def test_the_others_boot_in_turn_after_a_reboot(self):
        text = self.edit_alone()
        self.reboot(1)
        self.lab.wait_members([1], 20, quorate=False)
        self.lab.start_daemons(3)
        self.converge([1, 3], text)
        self.lab.start_daemons(2)
        self.converge([1, 2, 3], text)

    @harness.long_only
    def test_the_others_boot_first(self):
        text = self.edit_alone()
        self.lab.stop_daemons(1)
        for node in (2, 3):
            self.lab.start_daemons(node)
        self.lab.wait_writable([2, 3])
        self.lab.start_daemons(1)
        self.converge([1, 2, 3], text)


class RemovedMajority(convergence_lab.Convergence):
    @harness.long_only
    def test_a_node_that_lists_only_itself_is_not_believed_at_once(self):
        lab = self.start(3)
        text = self.file(1)
        lab.stop_daemons(3)
        lab.shell(3, "sed -i '/  node {/{N;/node[12]/{N;N;N;N;d}}; s/config_version:.*/config_version: 99/' " + CONF)
        lab.start_daemons(3)
        lab.wait_writable([3])
        lab.shell(3, "echo alone >/etc/pve/alone")
        lab.shell(1, "echo majority >/etc/pve/majority")
        for node in (1, 3):
            wait_for("the report", lambda: "two clusters" in " ".join(lab.attempt(node, "pvecm", "explain")[1].split()),
                     30)
        wait_for("the log line", lambda: "corosync.conf differs" in lab.log(1), 30)
        self.assertNotIn("pvecm leave", lab.attempt(1, "pvecm", "explain")[1])
        lab.stop_daemons(3, ["totemd"])
        lab.write(3, CONF, text)
        lab.start_daemons(3, ["totemd"])
        self.converge([1, 2, 3], text)
        self.assertEqual(self.file(3, "/etc/pve/majority"), "majority\n")
        self.assertIn("alone", lab.attempt(3, "pvecm", "conflict", "show")[1])

    @harness.long_only
    def test_the_rest_goes_on_after_the_named_command(self):
        """Three of five nodes are dead, and are removed on node 1 alone. Node 2 gets that file by hand."""
        lab = self.start(5)
        lab.stop_daemons(1)
        lab.wait_members([2, 3, 4, 5], 20)
        for node in (3, 2):  # node 2 promises later epochs than node 1 will
            lab.stop_daemons(node, ["cfsd"])
            lab.start_daemons(node, ["cfsd"])
            lab.wait_writable([2, 3, 4, 5])
        for node in (2, 3, 4, 5):
            lab.stop_daemons(node)
        lab.start_daemons(1)
        lab.wait_members([1], 20, quorate=False)
        self.override(1)
        text = self.edit(1, "/  node {/{N;/node[345]/{N;N;N;N;d}}")
        lab.write(2, CONF, text)
        lab.start_daemons(2)
        lab.wait_members([1, 2], 20)
        wait_for("the command", lambda: "pvecm conflict keep" in lab.attempt(1, "pvecm", "status")[1], 30)
        self.assertIn("without the removed nodes", lab.pvecm(1, "conflict", "keep", "node1"))
        self.converge([1, 2], text)


if __name__ == "__main__":
    unittest.main()
