#!/usr/bin/env python3
"""An edit of nodes or votes in one host's corosync.conf is undone and saved, and the cluster stays one."""

import re
import unittest

from convergence_lab import (WITHOUT, converge, converged_cluster, edit_host, explained, file_of,
                             restart_ring, wait_file, wait_value)
from harness import long_only, wait_for
from lab import ClusterTest
from machines import CONF

TWO_VOTES = "/nodeid: 1$/,/}/s/quorum_votes: 1/quorum_votes: 2/"
COPY = CONF + ".rival-2"


class OneHost(ClusterTest):
    transport = "udpu"

    def assert_undone(self, nodes, text, edited):
        wait_file(self.lab[1], edited, COPY)
        converge(self.lab, nodes, text)
        return explained(self.lab[1], "put on node1 by hand.* rm %s .* pvecm config apply %s" % (COPY, COPY))

    def test_votes_that_are_raised_and_reloaded(self):
        lab = converged_cluster(self, 3, transport=self.transport)
        text, edited = file_of(lab[1]), edit_host(lab[1], TWO_VOTES)
        lab[1].succeed("totemctl", "cfg", "-R")
        wait_value(lab[1], "totem.config_version", 2)
        self.assert_undone([1, 2, 3], text, edited)
        status, line, _ = lab[1].attempt("pvecm", "health")
        self.assertEqual(status, 1)
        self.assertIn(COPY + ", which 'pvecm config apply' can install on all nodes", line)
        # The expected votes are the file's again, so two nodes suffice.
        lab[1].stop()
        converge(lab, [2, 3], text)
        lab[1].start()
        advice = self.assert_undone([1, 2, 3], text, edited)

        lab[1].shell("\n".join(re.search(r"(pvecm config apply \S+) .*?(rm \S+)", advice).groups()))
        self.assertIn("quorum_votes: 2", file_of(lab[1]))
        converge(lab, [1, 2, 3], file_of(lab[1]))
        wait_for("the warning's end", lambda: COPY not in lab[1].attempt("pvecm", "health")[1], 30)

    def test_a_restart_before_the_raised_votes_are_undone(self):
        lab = converged_cluster(self, 3, transport=self.transport)
        text, edited = file_of(lab[1]), edit_host(lab[1], TWO_VOTES)
        lab[1].succeed("totemctl", "cfg", "-R")
        wait_value(lab[1], "totem.config_version", 2)
        restart_ring(lab[1])
        self.assert_undone([1, 2, 3], text, edited)

    def test_a_dead_node_is_deleted(self):
        lab = converged_cluster(self, 3, transport=self.transport)
        lab[3].kill()
        lab.wait_members([1, 2], 20)
        text, edited = file_of(lab[1]), edit_host(lab[1], WITHOUT % "3")
        restart_ring(lab[1])
        self.assert_undone([1, 2], text, edited)
        lab[3].start()
        converge(lab, [1, 2, 3], text)


@long_only
class OneHostOnKnet(OneHost):
    transport = "knet"


if __name__ == "__main__":
    unittest.main()
