#!/usr/bin/env python3
"""A broken invariant is logged once and is a critical problem, and cfsd goes on."""

import unittest

from files import DATABASE
from harness import PVECM
from lab import ClusterTest
from proxmox_lab import problems_of, proxmox_cluster

SQL = "import sqlite3, sys; sqlite3.connect(sys.argv[1]).executescript(sys.argv[2])"
OLD_PROMISE = """ATTACH '/run/old.db' AS old; DELETE FROM promise;
                 INSERT INTO promise SELECT * FROM old.promise ORDER BY id"""


class BrokenInvariant(ClusterTest):
    def test_a_state_above_its_promise_is_reported_until_the_next_start(self):
        """The database is made to look as if a bug had left a promise out of its batch."""
        lab = proxmox_cluster(self, 1)
        lab[1].cfsd.stop()
        lab[1].shell("cp %s /run/old.db" % DATABASE)
        self.restart_and_write("in_a_later_epoch")
        self.assertNotIn("broken invariant", lab[1].cfsd.log())
        lab[1].cfsd.stop()
        lab.breaks_invariants = True
        lab[1].run("python3", "-c", SQL, DATABASE, OLD_PROMISE)
        lab[1].shell("rm %s.mark" % DATABASE)

        self.restart_and_write("goes_on")
        self.assertEqual(lab[1].cfsd.log().count("broken invariant"), 1)
        self.assertRegex(lab[1].cfsd.log(),
                         r"broken invariant: the state is of an epoch above the promise \(.* promised=\d")
        problem = problems_of(lab[1])["broken_invariant"]
        for part in ("above the promise", "pvecm backup", "systemctl restart cfsd"):
            self.assertIn(part, problem)
        status, line = lab[1].outcome(PVECM, "health")
        self.assertEqual(status, 2)
        self.assertIn("CRITICAL: cfsd on", line)
        self.assertRegex(lab[1].pvecm("metrics"), r'cause="broken_invariant".* 1\n')

        lab[1].cfsd.stop()
        self.restart_and_write("sound_again")
        self.assertNotIn("broken_invariant", problems_of(lab[1]))

    def restart_and_write(self, name):
        self.lab[1].mount()
        self.lab.wait_writable([1], 20)
        self.lab[1].write(name, "x")


if __name__ == "__main__":
    unittest.main()
