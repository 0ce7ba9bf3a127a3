#!/usr/bin/env python3
"""What `totemd --failover` prints for quorate-move. bench/failover compares its times with those of real daemons."""

import os
import pathlib
import re
import subprocess
import tempfile
import unittest

import harness

NODE = "node {\nname: n%d\nnodeid: %d\nring0_addr: 10.99.0.%d\nquorum_votes: %d\n}\n"
CONF = """totem {
version: 2
cluster_name: lab
transport: %s
%s
}
nodelist {
%s}
quorum {
provider: corosync_votequorum
%s
}
"""
DEVICE = "device {\nmodel: net\nvotes: 1\n%s\nnet {\nhost: 10.99.0.99\nalgorithm: ffsplit\n}\n}"


class Forecast(unittest.TestCase):
    def forecast(self, votes, *clients, totem="", quorum="", transport="knet", status=0, node="1"):
        """The output, with | between the columns."""
        root = self.enterContext(tempfile.TemporaryDirectory())
        nodes = "".join(NODE % (at, at, at, each) for at, each in enumerate(votes, 1))
        conf = pathlib.Path(root, "corosync.conf")
        conf.write_text(CONF % (transport, totem, nodes, quorum))
        done = subprocess.run([os.path.join(harness.BIN, "totemd"), "--failover", "--root", root, "-c", conf,
                               "--node", node, *("--with-" + name for name in clients)], capture_output=True, text=True)
        self.assertEqual((done.returncode, os.listdir(root)), (status, [conf.name]), done.stderr)
        return re.sub("  +", "|", done.stdout + done.stderr)

    def test_a_leading_zero_does_not_make_the_node_octal(self):
        self.assertEqual(self.forecast([1] * 9, node="09"), self.forecast([1] * 9, node="9"))

    def test_three_nodes_of_proxmox_as_the_manual_shows_them(self):
        said = self.forecast([1] * 3, "pmxcfs", "ha")
        self.assertIn("writes|8.0 s|3.3 s\nLongest tolerated pause|4.8 s|2.4 s\nMargin", said)
        manual = pathlib.Path(harness.SOURCE, "docs/admin/migration.md").read_text()
        self.assertIn(said, re.sub("  +", "|", manual.replace("\n    ", "\n")))

    def test_the_times_follow_the_file(self):
        for nodes, totem, times in ((16, "", "26.6 s|3.3 s"), (16, "token_coefficient: 125", "10.5 s|3.3 s"),
                                    (3, "token: 10000", "23.4 s|11.0 s"), (3, "token: 40000", "89.4 s|44.0 s")):
            self.assertIn("writes|" + times, self.forecast([1] * nodes, totem=totem))

    def test_corosync_tolerates_less_while_its_knet_links_come_back(self):
        self.assertIn("pause|6.7 s|2.4 s", self.forecast([1] * 3, transport="udpu"))
        self.assertIn("pause|6.3 s|2.4 s", self.forecast(
            [1] * 3, totem="interface {\nlinknumber: 0\nknet_ping_interval: 200\nknet_ping_timeout: 500\n}"))

    def test_the_watchdog(self):
        self.assertIn("watchdog|none|41.7 s", self.forecast([1] * 32, "ha"))
        self.assertNotIn("watchdog", self.forecast([1] * 32))

    def test_nothing_is_gained_without_fast_exclusion(self):
        for clients, totem, why in ((["fencing"], "", "under Pacemaker"), ([], "consensus: 4380", "sets consensus"),
                                    ([], "fast_exclusion: no", "turns fast_exclusion off")):
            self.assertRegex(self.forecast([1] * 3, *clients, totem=totem),
                             r"writes\|8.0 s\|8.0 s\n.*pause\|4.8 s\|6.7 s\n.*gains nothing.*%s.*\n\Z" % why)
        self.assertIn("writes|8.0 s|3.3 s", self.forecast([1] * 3, "fencing", totem="fast_exclusion: yes"))

    def test_two_nodes(self):
        self.assertRegex(self.forecast([1, 1], "ha"),
                         r"(?s)until it returns\|until it returns.*none\|none.*gains nothing.*needs every node")
        self.assertIn("writes|6.6 s|3.3 s", self.forecast([1, 1], quorum="two_node: 1"))
        self.assertRegex(self.forecast([1, 1], "pmxcfs", quorum="two_node: 1"),
                         r"(?s)writes\|6.6 s\|6.6 s.*gains nothing.*under pmxcfs")

    def test_a_node_that_quorum_needs_is_named(self):
        self.assertIn("If n2 dies, the others have no quorum", self.forecast([1, 2]))
        self.assertIn("If n1 dies, the others have no quorum", self.forecast([1, 1], quorum="auto_tie_breaker: 1"))

    def test_both_wait_for_a_quorum_device(self):
        self.assertRegex(self.forecast([1, 1], "pmxcfs", "ha", quorum=DEVICE % ""),
                         r"(?s)writes\|6.6 s to 12.0 s\|6.6 s to 12.0 s.*\|33.0 s\|33.0 s.*gains nothing")
        self.assertRegex(self.forecast([1] * 4, "pmxcfs", quorum=DEVICE % ""),
                         r"(?s)writes\|9.5 s to 12.0 s\|4.0 s to 12.0 s.*gains nothing.*wait for the quorum device")
        self.assertIn("writes|6.6 s|3.3 s", self.forecast([1, 1], quorum=DEVICE % "timeout: 2000"))

    def test_one_node_and_a_bad_file(self):
        self.assertIn("no failover to compare", self.forecast([1]))
        self.assertIn("token", self.forecast([1] * 3, totem="token: soon", status=8))


if __name__ == "__main__":
    unittest.main()
