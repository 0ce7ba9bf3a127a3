#!/usr/bin/env python3
"""A node that is a majority alone returns after the other has taken its votes away, and stops writing."""

import unittest

from convergence_lab import Convergence
from harness import long_only, wait_for
from health_lab import PRINTED, SYSTEMCTL
from machines import TOOLS

VOTES = "/nodeid: %d$/,/}/s/quorum_votes: ./quorum_votes: %d/"
ADVICE = "To keep corosync.conf and /etc/pve of node2"


class ReplacedNode(Convergence):
    transport = "knet"

    def node_2_takes_the_votes(self):
        lab = self.start(2)
        self.converge([1, 2], self.edit(1, VOTES % (1, 2)))
        lab.stop_daemons(1, signal="KILL")
        lab.wait_members([2], 20, quorate=False)
        self.override(2)
        text = self.edit(2, VOTES % (1, 1) + ";" + VOTES % (2, 2), version=3)
        lab.wait_writable([2])
        lab.shell(2, "echo new >/etc/pve/guest")
        return lab, text

    def node_1_writes_more(self):
        self.lab.start_daemons(1)
        self.lab.wait_writable([1])
        self.lab.shell(1, "for i in {1..100}; do echo $i >/etc/pve/stale; done")

    def assert_only_node_2_writes(self):
        lab = self.lab
        lab.wait_members([1], 20, quorate=False)
        lab.wait_writable([2])
        for node in (1, 2):
            self.explained(node, ADVICE)
        self.assertNotEqual(lab.attempt(1, "touch", "/etc/pve/late")[0], 0)

    def follow_the_advice(self, text):
        lab = self.lab
        lab.write(1, TOOLS + "/systemctl", SYSTEMCTL, "755")
        lab.shell(1, PRINTED.search(lab.attempt(1, "pvecm", "explain")[1])["command"])
        self.converge([1, 2], text)
        self.assertEqual(lab.shell(1, "cat /etc/pve/guest; test ! -e /etc/pve/stale").strip(), "new")
        lab.shell(1, "pvecm restore /var/lib/pve-cluster/old-*/cfs.db /etc/pve/stale -yes")
        wait_for("the restored file", lambda: self.file(2, "/etc/pve/stale") == "100\n", 10)

    def test_its_switch_port_comes_up_late(self):
        lab, text = self.node_2_takes_the_votes()
        lab.lab("partition", "1", "2")
        self.node_1_writes_more()
        lab.lab("heal")
        self.assert_only_node_2_writes()
        self.follow_the_advice(text)

    @long_only
    def test_it_boots_first_and_stays_out_through_reboots(self):
        lab, text = self.node_2_takes_the_votes()
        lab.stop_daemons(2)
        self.node_1_writes_more()
        lab.start_daemons(2)
        self.assert_only_node_2_writes()
        self.reboot(1)
        self.assert_only_node_2_writes()
        lab.stop_daemons(2)
        self.assertNotEqual(lab.attempt(1, "pvecm", "wait-quorum", "-timeout", "8")[0], 0)
        self.explained(1, ADVICE)
        lab.start_daemons(2)
        self.assert_only_node_2_writes()
        self.follow_the_advice(text)


if __name__ == "__main__":
    unittest.main()
