#!/usr/bin/env python3
"""An edit of nodes or votes in one host's corosync.conf is undone and saved, and the cluster stays one."""

import re
import unittest

from convergence_lab import WITHOUT, Convergence
from harness import long_only, wait_for
from machines import CONF

TWO_VOTES = "/nodeid: 1$/,/}/s/quorum_votes: 1/quorum_votes: 2/"
COPY = CONF + ".rival-2"


class OneHost(Convergence):
    def assert_undone(self, nodes, text, edited):
        self.wait_file(1, edited, COPY)
        self.converge(nodes, text)
        return self.explained(1, "put on node1 by hand.* rm %s .* pvecm config apply %s" % (COPY, COPY))

    def test_votes_that_are_raised_and_reloaded(self):
        lab = self.start(3)
        text, edited = self.file(1), self.edit_host(1, TWO_VOTES)
        lab.succeed(1, "totemctl", "cfg", "-R")
        self.wait_value(1, "totem.config_version", 2)
        self.assert_undone([1, 2, 3], text, edited)
        status, line, _ = lab.attempt(1, "pvecm", "health")
        self.assertEqual(status, 1)
        self.assertIn(COPY + ", which 'pvecm config apply' can install on all nodes", line)
        # The expected votes are the file's again, so two nodes suffice.
        lab.stop_daemons(1)
        self.converge([2, 3], text)
        lab.start_daemons(1)
        advice = self.assert_undone([1, 2, 3], text, edited)

        lab.shell(1, "\n".join(re.search(r"(pvecm config apply \S+) .*?(rm \S+)", advice).groups()))
        self.assertIn("quorum_votes: 2", self.file(1))
        self.converge([1, 2, 3], self.file(1))
        wait_for("the warning's end", lambda: COPY not in lab.attempt(1, "pvecm", "health")[1], 30)

    def test_a_restart_before_the_raised_votes_are_undone(self):
        lab = self.start(3)
        text, edited = self.file(1), self.edit_host(1, TWO_VOTES)
        lab.succeed(1, "totemctl", "cfg", "-R")
        self.wait_value(1, "totem.config_version", 2)
        self.restart_ring(1)
        self.assert_undone([1, 2, 3], text, edited)

    def test_a_dead_node_is_deleted(self):
        lab = self.start(3)
        lab.stop_daemons(3, signal="KILL")
        lab.wait_members([1, 2], 20)
        text, edited = self.file(1), self.edit_host(1, WITHOUT % "3")
        self.restart_ring(1)
        self.assert_undone([1, 2], text, edited)
        lab.start_daemons(3)
        self.converge([1, 2, 3], text)


@long_only
class OneHostOnKnet(OneHost):
    transport = "knet"


if __name__ == "__main__":
    unittest.main()
