#!/usr/bin/env python3
"""What returning nodes make of a corosync.conf that was forced under an override, or edited on one host."""

import os
import unittest

import harness
from changes import version_of
from convergence_lab import OTHER_TOKEN, WITHOUT, Convergence, with_version
from harness import long_only
from machines import CONF, KEY

THREE_VOTES = "/nodeid: %d$/,/}/s/quorum_votes: 1/quorum_votes: 3/"


class ForcedFile(Convergence):
    def survive_on_3(self):
        for node in (1, 2):
            self.lab.stop_daemons(node)
        self.lab.lab("heal")
        self.lab.wait_members([3], 20, quorate=False)
        self.override(3)
        return self.edit(3, THREE_VOTES % 3)

    def test_nodes_that_were_off_join_the_survivor(self):
        lab = self.start(3)
        text = self.survive_on_3()
        for node in (1, 2):
            lab.start_daemons(node)
            self.wait_file(node, text)
        self.converge([1, 2, 3], text)

    @long_only
    def test_nodes_that_were_off_join_the_survivor_and_its_new_node(self):
        lab = self.start(3, spare=1)
        for node in (1, 2):
            lab.stop_daemons(node)
        lab.wait_members([3], 20, quorate=False)
        self.override(3)
        lab.pvecm(4, "add", "node3")
        text = self.file(3)
        for node in (1, 2):
            lab.start_daemons(node)
            self.wait_file(node, text)
        self.converge([1, 2, 3, 4], text)

    @long_only
    def test_a_former_majority_needs_no_command(self):
        lab = self.start(3)
        self.cut_node_3([1, 2])
        text = self.survive_on_3()
        for node in (1, 2):
            lab.start_daemons(node)
        # Node 3 gives way. Only it has written, so its tree then brings the edit back.
        self.wait_file(3, text, CONF + ".rival-2")
        self.converge([1, 2, 3], text)

    @long_only
    def test_without_secauth_a_former_majority_waits_for_the_command(self):
        lab = self.start(3, secauth="off")
        self.cut_node_3([1, 2])
        text = self.survive_on_3()
        for node in (1, 2):
            lab.start_daemons(node)
            lab.wait_log(node, "This node forms no second cluster", 30)
        self.assertIn("instead", self.explained(1, "scp root@node3:"))
        self.assertEqual([lab.members(node)[0] for node in (1, 2, 3)], [False, False, True])
        lab.write(1, CONF, text)
        self.restart_ring(1)
        self.converge([1, 2, 3], text)

    @long_only
    def test_a_working_majority_undoes_the_removal_of_a_member(self):
        lab = self.start(3)
        text = self.file(1)
        self.cut_node_3([1, 2])
        lab.write(1, "/etc/pve/work", "kept")
        self.override(3)
        edited = self.edit(3, THREE_VOTES % 3 + ";" + WITHOUT % "2")
        lab.lab("heal")
        self.wait_file(3, edited, CONF + ".rival-2")
        self.wait_file(3, "kept", "/etc/pve/work")
        self.converge([1, 2, 3], with_version(text, 3))

    @long_only
    def test_without_secauth_two_quorate_sides_are_critical(self):
        lab = self.start(3, secauth="off")
        self.cut_node_3([1, 2])
        self.override(3)
        self.edit(3, THREE_VOTES % 3 + ";" + WITHOUT % "2")
        lab.lab("heal")
        for node in (1, 3):
            self.explained(node, "two clusters that both have quorum")
            self.assertEqual(lab.attempt(node, "pvecm", "health")[0], 2)

    def majority_goes_on(self):
        lab, text = self.lab, self.file(1)
        lab.wait_members([3], 20)
        lab.lab("heal")
        if self.transport != "knet":  # which passes nothing to a node that is not listed
            lab.wait_log(1, "corosync.conf differs", 30)
        self.reboot(2)
        self.converge([1, 2], text)
        for node in (1, 2):
            self.assertNotIn("pvecm leave", lab.log(node) + lab.attempt(node, "pvecm", "explain")[1])

    def test_a_cut_off_node_removes_the_majority(self):
        self.start(3)
        self.cut_node_3([1, 2])
        self.override(3)
        self.edit(3, WITHOUT % "12")
        self.majority_goes_on()

    @long_only
    def test_a_node_lists_only_itself(self):
        self.start(3)
        self.cut_node_3([1, 2])
        self.edit_host(3, WITHOUT % "12")
        self.reboot(3)
        self.majority_goes_on()


@long_only
class ForcedFileOnKnet(ForcedFile):
    transport = "knet"


@long_only
class EditByHand(Convergence):
    def cold_start_with(self, script):
        lab = self.start(3)
        for node in (1, 2, 3):
            lab.stop_daemons(node)
        draft = self.edit_host(3, script)
        for node in (3, 2, 1):
            lab.start_daemons(node)
        lab.wait_writable([1])
        self.explained(3, "corosync.conf on")
        self.assertEqual([version_of(self.file(1)), version_of(self.file(2)), self.file(3)], [1, 1, draft])

    def test_a_draft_stays_on_its_host(self):
        self.cold_start_with(OTHER_TOKEN)
        self.lab.wait_members([1, 2, 3], 20)

    def test_the_expected_votes_of_a_draft_give_no_other_node_quorum(self):
        self.cold_start_with(r"s/provider.*/&\n  expected_votes: 1/")
        self.lab.lab("partition", "1", "2", "3")
        for node in (1, 2):
            self.lab.wait_members([node], 20, quorate=False)

    def test_an_edit_with_the_same_version_reaches_a_node_that_was_off(self):
        lab = self.start(3)
        lab.stop_daemons(3)
        text = self.file(1).replace("token: 1000", "token: 1500")
        self.edit(1, OTHER_TOKEN, 1)
        self.wait_file(2, text)
        lab.start_daemons(3)
        self.converge([1, 2, 3], text)

    def test_a_mistyped_address_removes_no_node(self):
        self.cold_start_with("s/10.99.0.2/10.99.0.22/")
        self.assertNotIn("was removed", self.lab.log(2))
        self.assertNotIn("pvecm leave", self.explained(2, "scp root@"))

    def test_without_cfsd_a_rolling_restart_removes_a_dead_node(self):
        lab = self.start(3)
        lab.stop_daemons(3)
        for node in (1, 2):
            lab.stop_daemons(node, ["cfsd"])
            lab.run(node, "rm", "/var/lib/pve-cluster/cfs.db")
            self.edit_host(node, WITHOUT % "3")
        for node in (1, 2):
            self.restart_ring(node)
            lab.wait_members([1, 2], 20)

    def test_a_replaced_older_file_is_reported(self):
        lab = self.start(3)
        older = with_version(self.file(1), 2)
        text = self.edit(1, OTHER_TOKEN, 5)
        self.converge([1, 2, 3], text)
        lab.stop_daemons(3)
        lab.write(3, CONF, older)
        lab.start_daemons(3)
        self.converge([1, 2, 3], text)
        self.assertEqual(self.file(3, CONF + ".rival-2"), older)
        self.explained(3, "put on node3 by hand.* rm %s.rival-2" % CONF)
        lab.run(3, "rm", CONF + ".rival-2")
        self.explained(3, "^(?!.*by hand)")

    def test_a_corrected_token_timeout_delays_no_failover(self):
        lab = self.start(3)
        self.converge([1, 2, 3], self.edit(1, "s/token: 1000/token: 300000/"))
        self.converge([1, 2, 3], self.edit(1, "s/token: 300000/token: 1000/", 3))
        lab.stop_daemons(3, signal="KILL")
        lab.wait_members([1, 2], 40)
        lab.wait_writable([1, 2], 40)


@long_only
class Upgrade(Convergence):
    def test_the_state_directories_of_78ee305(self):
        self.lab = lab = self.machines(3)
        for node in (1, 2, 3):
            lab.run(node, "tar", "-C", "/", "-xzf",
                    "%s/tests/data/state_78ee305/node%d.tar.gz" % (harness.SOURCE, node))
            lab.write(node, KEY, "quorate test key " * 16, "400")
        text = self.file(1)
        for node in (1, 3):
            lab.start_daemons(node)
        self.wait_file(3, text)  # without quorum, only the stored record says that it is confirmed
        lab.start_daemons(2)
        self.converge([1, 2, 3], text)
        for node in (1, 2, 3):
            self.assertEqual(self.file(node, "/etc/pve/kept"), "kept\n")
            self.assertNotRegex(lab.log(node), "cannot be read|unreadable")

    def test_files_travel_during_a_rolling_upgrade(self):
        lab = self.start(3)
        old = os.path.join(harness.released(), "totemd")
        for node in (1, 2, 3):
            lab.stop_daemons(node, ["totemd"])
            lab.shell(node, "rm /var/lib/corosync/totemd_*; setsid --fork %s -f </dev/null >/dev/null 2>&1" % old)
        self.converge([1, 2, 3], self.file(1))
        for node in (3, 2, 1):
            # The node misses a change while it is upgraded, and so does a member without cfsd afterwards.
            other, third = node % 3 + 1, (node + 1) % 3 + 1
            lab.stop_daemons(node)
            lab.wait_members(sorted([other, third]), 20)
            lab.wait_writable([other])
            text = self.edit(other, OTHER_TOKEN, 10 - 2 * node)
            lab.start_daemons(node)
            self.converge([1, 2, 3], text)
            lab.stop_daemons(other, ["cfsd"])
            lab.wait_writable([node])
            text = self.edit(node, OTHER_TOKEN, 11 - 2 * node)
            self.wait_file(other, text)
            lab.start_daemons(other, ["cfsd"])
            self.converge([1, 2, 3], text)
            self.assertNotIn("cannot be read", lab.log(node))


if __name__ == "__main__":
    unittest.main()
