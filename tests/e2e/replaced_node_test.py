#!/usr/bin/env python3
"""A node that is a majority alone returns after the other has taken its votes away, and stops writing."""

import unittest

from convergence_lab import converge, converged_cluster, edit_shared, explained, file_of, override_on, restart_daemons
from harness import long_only, wait_for
from health_lab import PRINTED, SYSTEMCTL
from lab import ClusterTest
from machines import TOOLS

VOTES = "/nodeid: %d$/,/}/s/quorum_votes: ./quorum_votes: %d/"
ADVICE = "To keep corosync.conf and /etc/pve of node2"


class ReplacedNode(ClusterTest):
    transport = "knet"

    def node_2_takes_the_votes(self):
        lab = converged_cluster(self, 2, transport=self.transport)
        converge(lab, [1, 2], edit_shared(lab[1], VOTES % (1, 2)))
        lab[1].kill()
        lab.wait_members([2], 20, quorate=False)
        override_on(lab[2])
        text = edit_shared(lab[2], VOTES % (1, 1) + ";" + VOTES % (2, 2), version=3)
        lab.wait_writable([2])
        lab[2].shell("echo new >/etc/pve/guest")
        return lab, text

    def node_1_writes_more(self):
        self.lab[1].start()
        self.lab.wait_writable([1])
        self.lab[1].shell("for i in {1..100}; do echo $i >/etc/pve/stale; done")

    def assert_only_node_2_writes(self):
        lab = self.lab
        lab.wait_members([1], 20, quorate=False)
        lab.wait_writable([2])
        for node in (1, 2):
            explained(lab[node], ADVICE)
        self.assertNotEqual(lab[1].attempt("touch", "/etc/pve/late")[0], 0)

    def follow_the_advice(self, text):
        lab = self.lab
        lab[1].write(TOOLS + "/systemctl", SYSTEMCTL, "755")
        lab[1].shell(PRINTED.search(lab[1].attempt("pvecm", "explain")[1])["command"])
        converge(lab, [1, 2], text)
        self.assertEqual(lab[1].shell("cat /etc/pve/guest; test ! -e /etc/pve/stale").strip(), "new")
        lab[1].shell("pvecm restore /var/lib/pve-cluster/old-*/cfs.db /etc/pve/stale -yes")
        wait_for("the restored file", lambda: file_of(lab[2], "/etc/pve/stale") == "100\n", 10)

    def test_its_switch_port_comes_up_late(self):
        lab, text = self.node_2_takes_the_votes()
        lab.partition([1], [2])
        self.node_1_writes_more()
        lab.heal()
        self.assert_only_node_2_writes()
        self.follow_the_advice(text)

    @long_only
    def test_it_boots_first_and_stays_out_through_reboots(self):
        lab, text = self.node_2_takes_the_votes()
        lab[2].stop()
        self.node_1_writes_more()
        lab[2].start()
        self.assert_only_node_2_writes()
        restart_daemons(self.lab[1])
        self.assert_only_node_2_writes()
        lab[2].stop()
        self.assertNotEqual(lab[1].attempt("pvecm", "wait-quorum", "-timeout", "8")[0], 0)
        explained(self.lab[1], ADVICE)
        lab[2].start()
        self.assert_only_node_2_writes()
        self.follow_the_advice(text)


if __name__ == "__main__":
    unittest.main()
