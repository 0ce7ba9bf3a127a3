#!/usr/bin/env python3
"""All nodes end with one corosync.conf, after one of them missed a change or made its own."""

import re
import unittest

import harness
from changes import version_of
from convergence_lab import (OTHER_TOKEN, converge, converged_cluster, cut_node_3, edit_shared,
                             file_of, override_on, restart_daemons, undisturbed, wait_file, wait_value, with_version)
from harness import wait_for
from lab import ClusterTest
from machines import CONF, SHARED_CONF


# An edit, as a script for sed.
TWO_VOTES = "/nodeid: %d$/,/}/s/quorum_votes: 1/quorum_votes: 2/"


def above(rival, text):
    """cfsd writes the cluster's file again if a discarded edit has the same or a higher version."""
    return with_version(text, max(version_of(text), version_of(rival) + 1))


class MissedChange(ClusterTest):
    """Of five nodes, node 5 is off, and node 3 misses a change of the nodes or votes."""

    transport = "udpu"

    def start_four(self):
        lab = converged_cluster(self, 5, transport=self.transport)
        lab[5].stop()
        lab.wait_members([1, 2, 3, 4], 20)
        lab.wait_writable([1, 2, 3, 4])
        return lab

    def remove_node_5(self):
        self.lab[1].pvecm("delnode", "node5")
        self.assertNotIn("node5", file_of(self.lab[1], SHARED_CONF))

    def change_votes(self):
        edit_shared(self.lab[1], TWO_VOTES % 1)

    def cut(self):
        cut_node_3(self.lab, [1, 2, 4])
        return lambda: self.lab.heal()

    def stop_cfsd(self):
        self.lab[3].stop("cfsd")
        self.lab.wait_writable([1, 2, 4])
        return lambda: self.lab[3].cfsd.start()

    def miss(self, fault, change):
        """Returns the file that node 3 has missed."""
        mend = fault()
        change()
        self.lab.wait_writable([1])
        self.lab[1].shell("echo missed >/etc/pve/missed")
        text = file_of(self.lab[1], SHARED_CONF)
        mend()
        return text

    def catches_up(self, fault, change):
        lab = self.start_four()
        totemd = lab[3].totemd.pid()
        converge(self.lab, [1, 2, 3, 4], self.miss(fault, change))
        self.assertEqual(file_of(self.lab[3], "/etc/pve/missed"), "missed\n")
        self.assertEqual(lab[3].totemd.pid(), totemd)

    def catches_up_with_a_full_disk(self, fault, change):
        lab = self.start_four()
        old = file_of(self.lab[3])
        lab[3].shell("cp -a /etc/corosync /run/kept; mount -t tmpfs -o size=64k tmpfs /etc/corosync;"
                     "cp -a /run/kept/. /etc/corosync; ! cat /dev/zero >/etc/corosync/filler")
        text = self.miss(fault, change)
        converge(self.lab, [1, 2, 3, 4], text, unstored=[3])
        self.assertEqual(file_of(self.lab[3]), old)
        wait_value(self.lab[1], "runtime.members.3.config_version", version_of(text))
        wait_value(self.lab[1], "runtime.members.3.config_stored_version", 1)

        lab[3].run("rm", "/etc/corosync/filler")
        wait_file(self.lab[3], text)
        wait_value(self.lab[1], "runtime.members.3.config_stored_version", version_of(text))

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


class RivalEdit(ClusterTest):
    """Node 3 of three is cut off, and its file is edited under an override."""

    transport = "udpu"

    def split(self, **options):
        lab = converged_cluster(self, 3, transport=self.transport, **options)
        cut_node_3(lab, [1, 2])
        override_on(lab[3])
        return lab

    def remove_node_1(self):
        status, said, _ = self.lab[3].attempt("sh", "-c", "pvecm delnode node1 -yes 2>&1")
        self.assertEqual(status, 0, said)
        self.assertIn("node2 may not fetch it", said)
        wait_for("the file without node1", lambda: "node1" not in file_of(self.lab[3]), 15)
        return file_of(self.lab[3])

    def add_node_4(self):
        self.lab[4].pvecm("add", "10.99.0.1", "-link0", "10.99.0.4")
        text = file_of(self.lab[1], SHARED_CONF)
        converge(self.lab, [1, 2, 4], text)
        return text

    def assert_saved(self, rival):
        self.assertEqual(file_of(self.lab[3], "%s.rival-%d" % (CONF, version_of(rival))), rival)

    def yields_to_a_new_node(self, rival):
        text = self.add_node_4()
        with undisturbed(self.lab, new_rings=1):
            self.lab.heal()
            converge(self.lab, [1, 2, 3, 4], above(rival, text))
        self.assert_saved(rival)

    def stays_out(self, rival, command):
        """Heals the cut. Returns the match of `command`, which both sides log."""
        lab = self.lab
        with undisturbed(lab, new_rings=0):
            lab.heal()
            for node in (1, 2, 3):
                lab[node].totemd.wait_log(re.compile(command), 30)
        self.assertEqual(lab[3].members()[2], (3,))
        self.assertEqual([version_of(file_of(lab[1])), file_of(lab[3])], [1, rival])
        return re.search(command, lab[3].totemd.log())

    def test_the_majority_adds_a_node(self):
        self.split(spare=1)
        self.yields_to_a_new_node(edit_shared(self.lab[3], OTHER_TOKEN))
        cut_node_3(self.lab, [1, 2, 4])  # it has no quorum alone: the override has ended

    @harness.long_only
    def test_the_rival_has_a_higher_version(self):
        self.split(spare=1)
        self.yields_to_a_new_node(edit_shared(self.lab[3], OTHER_TOKEN, version=10))

    @harness.long_only
    def test_the_rival_has_other_votes(self):
        self.split(spare=1)
        self.yields_to_a_new_node(edit_shared(self.lab[3], TWO_VOTES % 3))

    @harness.long_only
    def test_the_rival_has_rebooted(self):
        lab = self.split(spare=1)
        rival = edit_shared(self.lab[3], OTHER_TOKEN, version=10)
        restart_daemons(self.lab[3])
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
        lab[2].stop()
        lab.heal()
        lab[2].start()
        converge(self.lab, [1, 2, 3, 4], above(rival, text))
        self.assert_saved(rival)

    @harness.long_only
    def test_only_the_rival_removes_a_node(self):
        lab = self.split()
        rival, text = self.remove_node_1(), file_of(self.lab[1])
        with undisturbed(self.lab, new_rings=1):
            lab[1].shell("echo kept >/etc/pve/kept")
            lab.heal()
            converge(self.lab, [1, 2, 3], above(rival, text))
        self.assert_saved(rival)
        self.assertIn("node1", lab[3].succeed("pvecm", "nodes"))

    @harness.long_only
    def test_only_the_rival_changes_votes(self):
        self.split()
        rival, kept = edit_shared(self.lab[3], TWO_VOTES % 3, version=10), file_of(self.lab[1])
        with undisturbed(self.lab, new_rings=1):
            self.lab[1].shell("echo kept >/etc/pve/kept")
            self.lab.heal()
            converge(self.lab, [1, 2, 3], above(rival, kept))
        self.assert_saved(rival)

    @harness.long_only
    def test_without_secauth_the_file_is_copied_by_hand(self):
        lab = self.split(secauth="off")
        rival, text = edit_shared(self.lab[3], TWO_VOTES % 3), file_of(self.lab[1])
        named = self.stays_out(rival, r"run on node 3: (scp root@\S+ \S+) && systemctl restart \w+")
        with undisturbed(self.lab, new_rings=1):
            lab[3].shell(named.group(1))
            lab[3].stop("totemd")
            lab[3].totemd.start()
            converge(self.lab, [1, 2, 3], above(rival, text))

    @harness.long_only
    def test_the_majority_only_writes_files(self):
        """Its history is kept, and with it its corosync.conf."""
        lab = self.split()
        text = above(edit_shared(self.lab[3], OTHER_TOKEN), file_of(self.lab[1]))
        lab[1].shell("echo kept >/etc/pve/kept")
        with undisturbed(self.lab, new_rings=1):
            lab.heal()
            converge(self.lab, [1, 2, 3], text)
        self.assertEqual(file_of(self.lab[3], "/etc/pve/kept"), "kept\n")
        self.assertIn("corosync.conf", lab[3].attempt("pvecm", "conflict", "show")[1])


@harness.long_only
class MissedChangeOnKnet(MissedChange):
    transport = "knet"


@harness.long_only
class RivalEditOnKnet(RivalEdit):
    transport = "knet"


class EditWithoutQuorum(ClusterTest):
    """Nodes 2 and 3 are off, and the file is edited on node 1 under an override."""

    def edit_alone(self):
        lab = converged_cluster(self, 3)
        for node in (2, 3):
            lab[node].stop()
        lab.wait_members([1], 20, quorate=False)
        override_on(lab[1])
        text = edit_shared(lab[1], OTHER_TOKEN)
        converge(lab, [1], text)  # the override outlives the reload
        return text

    def test_the_others_boot_together(self):
        text = self.edit_alone()
        for node in (2, 3):
            self.lab[node].start()
        converge(self.lab, [1, 2, 3], text)

    @harness.long_only
    def test_the_others_boot_in_turn_after_a_reboot(self):
        text = self.edit_alone()
        restart_daemons(self.lab[1])
        self.lab.wait_members([1], 20, quorate=False)
        self.lab[3].start()
        converge(self.lab, [1, 3], text)
        self.lab[2].start()
        converge(self.lab, [1, 2, 3], text)

    @harness.long_only
    def test_the_others_boot_first(self):
        text = self.edit_alone()
        self.lab[1].stop()
        for node in (2, 3):
            self.lab[node].start()
        self.lab.wait_writable([2, 3])
        self.lab[1].start()
        converge(self.lab, [1, 2, 3], text)


class RemovedMajority(ClusterTest):
    @harness.long_only
    def test_a_node_that_lists_only_itself_is_not_believed_at_once(self):
        lab = converged_cluster(self, 3)
        text = file_of(lab[1])
        lab[3].stop()
        lab[3].shell("sed -i '/  node {/{N;/node[12]/{N;N;N;N;d}}; s/config_version:.*/config_version: 99/' " + CONF)
        lab[3].start()
        lab.wait_writable([3])
        lab[3].shell("echo alone >/etc/pve/alone")
        lab[1].shell("echo majority >/etc/pve/majority")
        for node in (1, 3):
            wait_for("the report", lambda: "two clusters" in " ".join(lab[node].attempt("pvecm", "explain")[1].split()),
                     30)
        wait_for("the log line", lambda: "corosync.conf differs" in lab[1].totemd.log(), 30)
        self.assertNotIn("pvecm leave", lab[1].attempt("pvecm", "explain")[1])
        lab[3].stop("totemd")
        lab[3].write(CONF, text)
        lab[3].totemd.start()
        converge(lab, [1, 2, 3], text)
        self.assertEqual(file_of(lab[3], "/etc/pve/majority"), "majority\n")
        self.assertIn("alone", lab[3].attempt("pvecm", "conflict", "show")[1])

    @harness.long_only
    def test_the_rest_goes_on_after_the_named_command(self):
        """Three of five nodes are dead, and are removed on node 1 alone. Node 2 gets that file by hand."""
        lab = converged_cluster(self, 5)
        lab[1].stop()
        lab.wait_members([2, 3, 4, 5], 20)
        for node in (3, 2):  # node 2 promises later epochs than node 1 will
            lab[node].stop("cfsd")
            lab[node].cfsd.start()
            lab.wait_writable([2, 3, 4, 5])
        for node in (2, 3, 4, 5):
            lab[node].stop()
        lab[1].start()
        lab.wait_members([1], 20, quorate=False)
        override_on(lab[1])
        text = edit_shared(lab[1], "/  node {/{N;/node[345]/{N;N;N;N;d}}")
        lab[2].write(CONF, text)
        lab[2].start()
        lab.wait_members([1, 2], 20)
        wait_for("the command", lambda: "pvecm conflict keep" in lab[1].attempt("pvecm", "status")[1], 30)
        self.assertIn("without the removed nodes", lab[1].succeed("pvecm", "conflict", "keep", "node1"))
        converge(lab, [1, 2], text)


if __name__ == "__main__":
    unittest.main()
