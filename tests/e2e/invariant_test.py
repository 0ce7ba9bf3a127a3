#!/usr/bin/env python3
"""A broken invariant is logged once and is a critical problem, and cfsd goes on."""

import unittest

import proxmox_lab
from files import DATABASE

SQL = "import sqlite3, sys; sqlite3.connect(sys.argv[1]).executescript(sys.argv[2])"
OLD_PROMISE = """ATTACH '/run/old.db' AS old; DELETE FROM promise;
                 INSERT INTO promise SELECT * FROM old.promise ORDER BY id"""


class BrokenInvariant(proxmox_lab.ProxmoxTest):
    def test_a_state_above_its_promise_is_reported_until_the_next_start(self):
        """The database is made to look as if a bug had left a promise out of its batch."""
        self.begin(1)
        self.stop(1)
        self.shell(1, "cp %s /run/old.db" % DATABASE)
        self.restart_and_write("in_a_later_epoch")
        self.assertNotIn("broken invariant", self.log(1))
        self.stop(1)
        self.lab.breaks_invariants = True
        self.lab.run(1, "python3", "-c", SQL, DATABASE, OLD_PROMISE)
        self.shell(1, "rm %s.mark" % DATABASE)

        self.restart_and_write("goes_on")
        self.assertEqual(self.log(1).count("broken invariant"), 1)
        self.assertRegex(self.log(1), r"broken invariant: the state is of an epoch above the promise \(.* promised=\d")
        problem = self.problems(1)["broken_invariant"]
        for part in ("above the promise", "pvecm backup", "systemctl restart cfsd"):
            self.assertIn(part, problem)
        status, line = self.attempt(1, "health")
        self.assertEqual(status, 2)
        self.assertIn("CRITICAL: cfsd on", line)
        self.assertRegex(self.pvecm(1, "metrics"), r'cause="broken_invariant".* 1\n')

        self.stop(1)
        self.restart_and_write("sound_again")
        self.assertNotIn("broken_invariant", self.problems(1))

    def restart_and_write(self, name):
        self.start(1)
        self.wait_writable([1])
        self.write(1, name, "x")


if __name__ == "__main__":
    unittest.main()
