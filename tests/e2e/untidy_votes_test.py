#!/usr/bin/env python3
"""A stale option or a change of votes, and then a cut: only one side has quorum, as on corosync."""

import unittest

import harness
from changes import assert_one_cluster
from harness import long_only, wait_for
from lab import ClusterTest
from machines import CONF, SHARED_CONF
from sides_lab import (assert_stays_without_quorum, form_cluster, kill_services, proxmox_conf,
                       proxmox_machines, quorum_events, start_services, wait_ring, write_until_done)

NEXT_VERSION = "sed 's/config_version: 1/config_version: 2/' %s >%s.new; mv %s.new %s" % ((SHARED_CONF,) * 4)


class UntidyVotes(ClusterTest):
    def wait_votes(self, nodes, **numbers):
        for node in nodes:
            for name, number in numbers.items():
                harness.wait_text("the votes of node%d" % node, lambda: " ".join(self.lab[node].tool(
                    "corosync-quorumtool", "-s").split()), "%s votes: %d " % (name.title(), number), 30)

    def assert_only_side(self, writers, others):
        assert_stays_without_quorum(self.lab, others)
        self.lab.wait_members(writers, 30)
        write_until_done(self.lab[writers[0]], "after")

    def test_expected_votes_of_one_were_left_in_the_file(self):
        lab = proxmox_machines(self, 3, "expected_votes: 1")
        form_cluster(lab, 1, 2, 3)
        self.wait_votes([1, 2, 3], expected=3)
        lab.partition([1], [2, 3])
        self.assert_only_side([2, 3], [1])

    @long_only
    def test_expected_votes_of_one_were_set_in_cmap_during_an_outage(self):
        lab = proxmox_machines(self, 3)
        form_cluster(lab, 1, 2, 3)
        kill_services(lab, 2, 3)
        lab.wait_members([1], 60, quorate=False)
        lab[1].tool("corosync-cmapctl", "-s", "quorum.expected_votes", "u32", "1", check=True)
        lab.wait_members([1], 30)
        start_services(lab, 2, 3)
        assert_one_cluster(lab, [1, 2, 3])
        self.wait_votes([1, 2, 3], expected=3)
        lab.partition([1], [2, 3])
        self.assert_only_side([2, 3], [1])

    def test_a_node_got_three_votes_by_quorumtool(self):
        lab = proxmox_machines(self, 3)
        form_cluster(lab, 1, 2, 3)
        lab[1].tool("corosync-quorumtool", "-v", "3", "-n", "1", check=True)
        self.wait_votes([1, 2, 3], expected=5, total=5)
        lab.partition([1], [2, 3])
        self.assert_only_side([1], [2, 3])

    @long_only
    def test_a_node_got_three_votes_by_an_edit_of_its_own_file(self):
        lab = proxmox_machines(self, 3)
        form_cluster(lab, 1, 2, 3)
        lab[1].run("sed", "-i", "0,/quorum_votes: 1/s//quorum_votes: 3/", CONF)
        for _ in range(2):
            lab[1].tool("corosync-cfgtool", "-R", check=True)
            self.wait_votes([1, 2, 3], expected=5, total=5)
        lab.partition([1], [2, 3])
        self.assert_only_side([1], [2, 3])

    @long_only
    def test_a_tie_breaker_for_two_was_left_when_a_third_node_came(self):
        lab = proxmox_machines(self, 3, "auto_tie_breaker: 1", "expected_votes: 2")
        form_cluster(lab, 1, 2)
        lab.partition([1], [2, 3])
        wait_ring(lab, [2])
        start_services(lab, 3)
        self.assert_only_side([2, 3], [1])

    def start_three_of_four(self):
        proxmox_machines(self, 4, "expected_votes: 1")
        form_cluster(self.lab, 1, 2, 3)
        self.wait_votes([1, 2, 3], expected=3)

    @long_only
    def test_only_a_reload_by_hand_applies_a_number_that_was_left_in_the_file(self):
        lab = proxmox_machines(self, 2, "expected_votes: 1")
        form_cluster(lab, 1, 2)
        kill_services(lab, 2)
        wait_ring(lab, [1])
        lab[1].succeed("totemctl", "cfg", "-R", "--unattended")
        assert_stays_without_quorum(lab, [1])
        lab[1].tool("corosync-cfgtool", "-R", check=True)
        write_until_done(lab[1], "after")

    @long_only
    def test_the_number_is_lowered_just_before_the_cut(self):
        """cfsd asks for the reload in another ring than the one that wrote the file."""
        lab = proxmox_machines(self, 3)
        form_cluster(lab, 1, 2, 3)
        lab[2].shell(NEXT_VERSION.replace("sed '", r"sed 's/provider.*/&\n  expected_votes: 1/; "))
        lab[1].shell("timeout 30 sh -c 'until grep -q expected_votes %s; do sleep 0.02; done'" % CONF)
        lab.partition([1], [2, 3])
        self.assert_only_side([2, 3], [1])

    @long_only
    def test_the_last_node_of_two_is_never_told_of_a_loss(self):
        """As pcs removes a node."""
        lab = proxmox_machines(self, 2, "two_node: 1")
        form_cluster(lab, 1, 2)
        lab[2].stop()
        wait_ring(lab, [1])
        told = quorum_events(lab[1])
        lab[1].write(CONF, proxmox_conf().text([1]))
        lab[1].tool("corosync-cfgtool", "-R", check=True)
        self.wait_votes([1], expected=1)
        self.assertNotIn("quorate no", quorum_events(lab[1]).removeprefix(told))

    @long_only
    def test_the_file_is_edited_just_before_the_cut(self):
        """cfsd asks for the reload when its node is alone."""
        self.start_three_of_four()
        self.lab[2].shell(NEXT_VERSION)
        self.lab[1].shell("timeout 30 sh -c 'until grep -q \"config_version: 2\" %s; do sleep 0.02; done'" % CONF)
        self.lab.partition([1], [2, 3])
        self.assert_only_side([2, 3], [1])

    @long_only
    def test_a_file_is_fetched_just_before_the_cut(self):
        """The disk hangs, so totemd reloads when its node is alone."""
        self.start_three_of_four()
        self.lab[1].stop()
        self.lab[1].shell("""export LD_PRELOAD=%s SLOW_DISK=/etc/corosync SLOW_DISK_SWITCH=/run/hang
            setsid --fork totemd -f </dev/null >>/var/log/corosync/totemd.log 2>&1""" % harness.library("slow_disk"))
        self.lab.wait_members([1, 2, 3], 60)
        self.lab[1].write("/run/hang", "600000")
        write_until_done(self.lab[2], "before")
        self.lab[2].shell(NEXT_VERSION)
        wait_for("the fetch", lambda: "totemd-install" in self.lab[1].run("ps", "-eLo", "comm"), 60)
        self.lab.partition([1], [2, 3])
        self.lab.wait_members([1], 60, quorate=False)
        self.lab[1].run("rm", "/run/hang")
        self.lab[1].totemd.wait_log("Installed corosync.conf version 2", 30)
        self.lab[1].cfsd.start()
        self.lab[1].shell("timeout 30 sh -c 'until test -e %s; do sleep 0.1; done'" % SHARED_CONF)
        self.assert_only_side([2, 3], [1])


if __name__ == "__main__":
    unittest.main()
