#!/usr/bin/env python3
"""The state directories and the backlogs of releases open whole. Each fixture's README.md says what it holds."""

import os
import unittest

import harness
from corosync_conf import KNET, UDPU
from files import BACKLOG, CFSD, MOUNT, STATE
from lab import ClusterTest

DATA = os.path.join(harness.SOURCE, "tests", "data")
STORED = {"nodes/node1/qemu-server/100.conf": "memory: 512", "stored": "stored\n"}
WRITTEN = {**STORED, "replaced": "new\n", "created": "created\n",
           "large": "".join("%d\n" % line for line in range(1, 9001))}


class ReleasedState(ClusterTest):
    FIXTURE, VERSION, IN_THE_STALLED_SYNC = DATA + "/release_a1b94d6", 41, {"replaced.tmp.76": ""}
    WHOLE = {**WRITTEN, "stored.tmp.77": "unfinished\n"}

    def setUp(self):
        self.configured(1, UDPU)
        self.lab[1].run("sh", "-ec", 'mkdir %s; cd "$0"; cp *.db* %s; cp cfsd.backlog /run' % (STATE, STATE),
                        self.FIXTURE)

    def opened(self):
        """All files but corosync.conf, with their contents."""
        self.lab[1].mount("-l", "--history-days", "36500")
        self.lab.wait_writable([1], 20)
        names = self.lab[1].run("find", MOUNT, "-type", "f", "!", "-name", ".*", "-printf", "%P\\n").split()
        self.assertIn("name: node3", self.lab[1].read("corosync.conf"))
        self.assertNotRegex(self.lab[1].cfsd.log(), "damaged|does not fit|older")
        return {name: self.lab[1].read(name) for name in names if name != "corosync.conf"}

    def assert_whole(self):
        self.assertEqual(self.opened(), self.WHOLE)
        self.assertEqual((self.lab[1].status()["version"], self.lab[1].listing("priv/lock")), (self.VERSION, ["held"]))

    def test_a_start_takes_the_backlog(self):
        self.assert_whole()
        self.assertIn("replaced", self.lab[1].pvecm("log"))
        self.lab[1].write("later", "x")
        self.lab[1].cfsd.kill()
        self.assertEqual(self.opened(), {**self.WHOLE, "later": "x"})

    def test_a_shutdown_stores_the_backlog(self):
        self.lab[1].run(CFSD, "--store-backlog")
        self.lab[1].run("rm", "-f", BACKLOG)
        self.assert_whole()

    def test_a_power_cut_leaves_the_database(self):
        self.lab[1].run("rm", BACKLOG)
        self.assertEqual(self.opened(),
                         {**STORED, "replaced": "old\n", "removed": "old\n", **self.IN_THE_STALLED_SYNC})


class StateOf905b27dc(ReleasedState):
    FIXTURE, VERSION, IN_THE_STALLED_SYNC = DATA + "/release_905b27dc", 40, {"created": ""}
    WHOLE = WRITTEN

    def test_totemd_keeps_its_records(self):
        lab = self.configured(3, KNET, token=1000, totem="config_version: 1")
        lab[3].run("cp", "-r", self.FIXTURE + "/corosync", "/var/lib")

        def records():
            return set(lab[3].read("/var/lib/corosync/totemd_records").splitlines())
        before = records()
        lab.start_ring()
        lab.wait_members([1, 2, 3], 15)
        lab[3].totemd.stop()
        self.assertLess(before, records())
        self.assertNotRegex(lab[3].totemd.log(), "cannot be read|unreadable")


@harness.long_only  # the later releases store the same formats
class StateOf98900dc7(StateOf905b27dc):
    FIXTURE, VERSION = DATA + "/release_98900dc7", 37


@harness.long_only  # the later releases store the same formats
class StateOf07e6ad37(StateOf905b27dc):
    FIXTURE, VERSION = DATA + "/release_07e6ad37", 37


class StateOf7aa95a39(StateOf905b27dc):
    FIXTURE, VERSION = DATA + "/release_7aa95a39", 29


class StateOf9979f30b(StateOf905b27dc):
    FIXTURE, VERSION = DATA + "/release_9979f30b", 29


class StateOf90a3821c(StateOf905b27dc):
    FIXTURE, VERSION = DATA + "/release_90a3821c", 37


class StateOf7c5cba97(StateOf905b27dc):
    FIXTURE, VERSION = DATA + "/release_7c5cba97", 28


class StateOf427ce714(StateOf905b27dc):
    FIXTURE, VERSION, IN_THE_STALLED_SYNC = DATA + "/release_427ce714", 38, {}

    def test_the_history_keeps_its_authors(self):
        self.opened()
        self.assertRegex(self.lab[1].pvecm("log", "stored"), r"stored@\d+  \(7 bytes\)  by root, mv")


if __name__ == "__main__":
    unittest.main()
