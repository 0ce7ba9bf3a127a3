#!/usr/bin/env python3
"""The state directory and the backlog of release a1b94d6 open whole. The fixture's README.md says what they hold."""

import os
import unittest

import files
import harness
from files import CFSD, MOUNT

FIXTURE = os.path.join(harness.SOURCE, "tests", "data", "release_a1b94d6")
STATE, BACKLOG = os.path.dirname(files.DATABASE), "/run/cfsd.backlog"
STORED = {"nodes/node1/qemu-server/100.conf": "memory: 512", "stored": "stored\n"}
WHOLE = {**STORED, "replaced": "new\n", "created": "created\n", "stored.tmp.77": "unfinished\n",
         "large": "".join("%d\n" % line for line in range(1, 9001))}


class ReleasedState(files.FilesTest):
    def setUp(self):
        self.lab = self.cluster([harness.OURS])
        self.addCleanup(self.show_cfsd_logs, self.lab)
        self.lab.run(1, "sh", "-ec", 'mkdir %s; cd "$0"; cp *.db* %s; cp cfsd.backlog /run' % (STATE, STATE), FIXTURE)

    def pvecm(self, *words):
        return self.lab.run(1, harness.client("pvecm"), *words)

    def opened(self):
        """All files but corosync.conf, with their contents."""
        self.start(1, "-l", "--history-days", "36500")
        self.wait_writable([1])
        names = self.lab.run(1, "find", MOUNT, "-type", "f", "!", "-name", ".*", "-printf", "%P\\n").split()
        self.assertIn("name: node3", self.read(1, "corosync.conf"))
        self.assertNotRegex(self.log(1), "damaged|does not fit|older")
        return {name: self.read(1, name) for name in names if name != "corosync.conf"}

    def assert_whole(self):
        self.assertEqual(self.opened(), WHOLE)
        self.assertEqual((self.status(1)["version"], self.listing(1, "priv/lock")), (41, ["held"]))

    def test_a_start_takes_the_backlog(self):
        self.assert_whole()
        self.assertIn("replaced", self.pvecm("log"))
        self.write(1, "later", "x")
        self.kill(1)
        self.assertEqual(self.opened(), {**WHOLE, "later": "x"})

    def test_a_shutdown_stores_the_backlog(self):
        self.lab.run(1, CFSD, "--store-backlog")
        self.lab.run(1, "rm", "-f", BACKLOG)
        self.assert_whole()

    def test_a_power_cut_leaves_the_database(self):
        self.lab.run(1, "rm", BACKLOG)
        self.assertEqual(self.opened(), {**STORED, "replaced": "old\n", "removed": "old\n", "replaced.tmp.76": ""})


if __name__ == "__main__":
    unittest.main()
