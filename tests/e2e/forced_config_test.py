#!/usr/bin/env python3
"""What returning nodes make of a corosync.conf that was forced under an override, or edited on one host."""

import os
import unittest

import harness
from changes import version_of
from convergence_lab import (OTHER_TOKEN, WITHOUT, converge, converged_cluster, cut_node_3, edit_host, edit_shared,
                             explained, file_of, override_on, restart_daemons, restart_ring, wait_file, with_version)
from corosync_conf import KEY_TEXT
from harness import long_only
from lab import ClusterTest
from machines import CONF, KEY

THREE_VOTES = "/nodeid: %d$/,/}/s/quorum_votes: 1/quorum_votes: 3/"


class ForcedFile(ClusterTest):
    transport = "udpu"

    def survive_on_3(self):
        for node in (1, 2):
            self.lab[node].stop()
        self.lab.heal()
        self.lab.wait_members([3], 20, quorate=False)
        override_on(self.lab[3])
        return edit_shared(self.lab[3], THREE_VOTES % 3)

    def test_nodes_that_were_off_join_the_survivor(self):
        lab = converged_cluster(self, 3, transport=self.transport)
        text = self.survive_on_3()
        for node in (1, 2):
            lab[node].start()
            wait_file(lab[node], text)
        converge(lab, [1, 2, 3], text)

    @long_only
    def test_nodes_that_were_off_join_the_survivor_and_its_new_node(self):
        lab = converged_cluster(self, 3, spare=1, transport=self.transport)
        for node in (1, 2):
            lab[node].stop()
        lab.wait_members([3], 20, quorate=False)
        override_on(lab[3])
        lab[4].pvecm("add", "node3")
        text = file_of(lab[3])
        for node in (1, 2):
            lab[node].start()
            wait_file(lab[node], text)
        converge(lab, [1, 2, 3, 4], text)

    @long_only
    def test_a_former_majority_needs_no_command(self):
        lab = converged_cluster(self, 3, transport=self.transport)
        cut_node_3(lab, [1, 2])
        text = self.survive_on_3()
        for node in (1, 2):
            lab[node].start()
        # Node 3 gives way. Only it has written, so its tree then brings the edit back.
        wait_file(lab[3], text, CONF + ".rival-2")
        converge(lab, [1, 2, 3], text)

    @long_only
    def test_without_secauth_a_former_majority_waits_for_the_command(self):
        lab = converged_cluster(self, 3, secauth="off", transport=self.transport)
        cut_node_3(lab, [1, 2])
        text = self.survive_on_3()
        for node in (1, 2):
            lab[node].start()
            lab[node].totemd.wait_log("This node forms no second cluster", 30)
        self.assertIn("instead", explained(lab[1], "scp root@node3:"))
        self.assertEqual([lab[node].members()[0] for node in (1, 2, 3)], [False, False, True])
        lab[1].write(CONF, text)
        restart_ring(lab[1])
        converge(lab, [1, 2, 3], text)

    @long_only
    def test_a_working_majority_undoes_the_removal_of_a_member(self):
        lab = converged_cluster(self, 3, transport=self.transport)
        text = file_of(lab[1])
        cut_node_3(lab, [1, 2])
        lab[1].write("/etc/pve/work", "kept")
        override_on(lab[3])
        edited = edit_shared(lab[3], THREE_VOTES % 3 + ";" + WITHOUT % "2")
        lab.heal()
        wait_file(lab[3], edited, CONF + ".rival-2")
        wait_file(lab[3], "kept", "/etc/pve/work")
        converge(lab, [1, 2, 3], with_version(text, 3))

    @long_only
    def test_without_secauth_two_quorate_sides_are_critical(self):
        lab = converged_cluster(self, 3, secauth="off", transport=self.transport)
        cut_node_3(lab, [1, 2])
        override_on(lab[3])
        edit_shared(lab[3], THREE_VOTES % 3 + ";" + WITHOUT % "2")
        lab.heal()
        for node in (1, 3):
            explained(lab[node], "two clusters that both have quorum")
            self.assertEqual(lab[node].attempt("pvecm", "health")[0], 2)

    def majority_goes_on(self):
        lab, text = self.lab, file_of(self.lab[1])
        lab.wait_members([3], 20)
        lab.heal()
        if self.transport != "knet":  # which passes nothing to a node that is not listed
            lab[1].totemd.wait_log("corosync.conf differs", 30)
        restart_daemons(self.lab[2])
        converge(self.lab, [1, 2], text)
        for node in (1, 2):
            self.assertNotIn("pvecm leave", lab[node].totemd.log() + lab[node].attempt("pvecm", "explain")[1])

    def test_a_cut_off_node_removes_the_majority(self):
        lab = converged_cluster(self, 3, transport=self.transport)
        cut_node_3(lab, [1, 2])
        override_on(lab[3])
        edit_shared(lab[3], WITHOUT % "12")
        self.majority_goes_on()

    @long_only
    def test_a_node_lists_only_itself(self):
        lab = converged_cluster(self, 3, transport=self.transport)
        cut_node_3(lab, [1, 2])
        edit_host(lab[3], WITHOUT % "12")
        restart_daemons(lab[3])
        self.majority_goes_on()


@long_only
class ForcedFileOnKnet(ForcedFile):
    transport = "knet"


@long_only
class EditByHand(ClusterTest):
    def cold_start_with(self, script):
        lab = converged_cluster(self, 3)
        for node in (1, 2, 3):
            lab[node].stop()
        draft = edit_host(lab[3], script)
        for node in (3, 2, 1):
            lab[node].start()
        lab.wait_writable([1])
        explained(lab[3], "corosync.conf on")
        self.assertEqual([version_of(file_of(lab[1])), version_of(file_of(lab[2])), file_of(lab[3])], [1, 1, draft])

    def test_a_draft_stays_on_its_host(self):
        self.cold_start_with(OTHER_TOKEN)
        self.lab.wait_members([1, 2, 3], 20)

    def test_the_expected_votes_of_a_draft_give_no_other_node_quorum(self):
        self.cold_start_with(r"s/provider.*/&\n  expected_votes: 1/")
        self.lab.partition([1], [2], [3])
        for node in (1, 2):
            self.lab.wait_members([node], 20, quorate=False)

    def test_an_edit_with_the_same_version_reaches_a_node_that_was_off(self):
        lab = converged_cluster(self, 3)
        lab[3].stop()
        text = file_of(lab[1]).replace("token: 1000", "token: 1500")
        edit_shared(lab[1], OTHER_TOKEN, 1)
        wait_file(lab[2], text)
        lab[3].start()
        converge(lab, [1, 2, 3], text)

    def test_a_mistyped_address_removes_no_node(self):
        self.cold_start_with("s/10.99.0.2/10.99.0.22/")
        self.assertNotIn("was removed", self.lab[2].totemd.log())
        self.assertNotIn("pvecm leave", explained(self.lab[2], "scp root@"))

    def test_without_cfsd_a_rolling_restart_removes_a_dead_node(self):
        lab = converged_cluster(self, 3)
        lab[3].stop()
        for node in (1, 2):
            lab[node].stop("cfsd")
            lab[node].run("rm", "/var/lib/pve-cluster/cfs.db")
            edit_host(lab[node], WITHOUT % "3")
        for node in (1, 2):
            restart_ring(lab[node])
            lab.wait_members([1, 2], 20)

    def test_a_replaced_older_file_is_reported(self):
        lab = converged_cluster(self, 3)
        older = with_version(file_of(lab[1]), 2)
        text = edit_shared(lab[1], OTHER_TOKEN, 5)
        converge(lab, [1, 2, 3], text)
        lab[3].stop()
        lab[3].write(CONF, older)
        lab[3].start()
        converge(lab, [1, 2, 3], text)
        self.assertEqual(file_of(lab[3], CONF + ".rival-2"), older)
        explained(lab[3], "put on node3 by hand.* rm %s.rival-2" % CONF)
        lab[3].run("rm", CONF + ".rival-2")
        explained(lab[3], "^(?!.*by hand)")

    def test_a_corrected_token_timeout_delays_no_failover(self):
        lab = converged_cluster(self, 3)
        converge(lab, [1, 2, 3], edit_shared(lab[1], "s/token: 1000/token: 300000/"))
        converge(lab, [1, 2, 3], edit_shared(lab[1], "s/token: 300000/token: 1000/", 3))
        lab[3].kill()
        lab.wait_members([1, 2], 40)
        lab.wait_writable([1, 2], 40)


@long_only
class Upgrade(ClusterTest):
    def test_the_state_directories_of_78ee305(self):
        lab = self.machines(3, networks=1)
        for node in (1, 2, 3):
            lab[node].run("tar", "-C", "/", "-xzf",
                          "%s/tests/data/state_78ee305/node%d.tar.gz" % (harness.SOURCE, node))
            lab[node].write(KEY, KEY_TEXT, "400")
        text = file_of(lab[1])
        for node in (1, 3):
            lab[node].start()
        wait_file(lab[3], text)  # without quorum, only the stored record says that it is confirmed
        lab[2].start()
        converge(lab, [1, 2, 3], text)
        for node in (1, 2, 3):
            self.assertEqual(file_of(lab[node], "/etc/pve/kept"), "kept\n")
            self.assertNotRegex(lab[node].totemd.log(), "cannot be read|unreadable")

    def test_files_travel_during_a_rolling_upgrade(self):
        lab = converged_cluster(self, 3)
        old = os.path.join(harness.released(), "totemd")
        for node in (1, 2, 3):
            lab[node].stop("totemd")
            lab[node].shell("rm /var/lib/corosync/totemd_*; setsid --fork %s -f </dev/null >/dev/null 2>&1" % old)
        converge(lab, [1, 2, 3], file_of(lab[1]))
        for node in (3, 2, 1):
            # The node misses a change while it is upgraded, and so does a member without cfsd afterwards.
            other, third = node % 3 + 1, (node + 1) % 3 + 1
            lab[node].stop()
            lab.wait_members(sorted([other, third]), 20)
            lab.wait_writable([other])
            text = edit_shared(lab[other], OTHER_TOKEN, 10 - 2 * node)
            lab[node].start()
            converge(lab, [1, 2, 3], text)
            lab[other].stop("cfsd")
            lab.wait_writable([node])
            text = edit_shared(lab[node], OTHER_TOKEN, 11 - 2 * node)
            wait_file(lab[other], text)
            lab[other].cfsd.start()
            converge(lab, [1, 2, 3], text)
            self.assertNotIn("cannot be read", lab[node].totemd.log())


if __name__ == "__main__":
    unittest.main()
