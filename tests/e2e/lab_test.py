#!/usr/bin/env python3
"""The lab itself: `lab down` leaves nothing behind, wherever `lab up` was killed."""

import os
import shutil
import signal
import subprocess
import tempfile
import unittest

import harness

# Read by bash before a script: kills that script before its command number $DIE_AT.
DIE = """
unset BASH_ENV
left=$DIE_AT
set -o functrace
trap '((--left)) || kill -KILL $$' DEBUG
"""


class Lab(unittest.TestCase):
    def setUp(self):
        self.state = tempfile.mkdtemp(prefix="quorate-lab-")
        self.addCleanup(shutil.rmtree, self.state)
        self.addCleanup(self.end_all)
        self.die = os.path.join(self.state, "die")
        with open(self.die, "w") as file:
            file.write(DIE)

    def lab(self, *words, **more):
        return subprocess.run([harness.LAB, *words], env=dict(os.environ, QUORATE_LAB=self.state, **more),
                              stderr=subprocess.DEVNULL).returncode

    def running(self):
        """Processes that were started for this lab."""
        found = []
        for pid in filter(str.isdigit, os.listdir("/proc")):
            try:
                with open("/proc/%s/environ" % pid, "rb") as file:
                    if b"QUORATE_LAB=" + self.state.encode() in file.read().split(b"\0"):
                        found.append(int(pid))
            except OSError:
                pass  # it has ended
        return found

    def end_all(self):
        for pid in self.running():
            os.kill(pid, signal.SIGKILL)

    @harness.long_only
    def test_down_after_any_interruption(self):
        self.assertEqual(self.lab("up", "0"), 0)
        self.assertTrue(self.running(), "what runs is not seen, so nothing that is left would be")
        self.lab("down")
        step, status = 0, -signal.SIGKILL
        while status == -signal.SIGKILL:
            step += 1
            status = self.lab("up", "0", BASH_ENV=self.die, DIE_AT=str(step))
            self.assertEqual(self.lab("down"), 0)
            harness.wait_for("end of everything after a death before command %d" % step,
                             lambda: not self.running(), 3)
        self.assertEqual(status, 0)
        self.assertGreater(step, 10)

    def test_a_machine_does_not_see_the_cluster_folders_of_the_host(self):
        """The inner lab's host is a machine that has them."""
        self.addCleanup(self.lab, "down")
        self.assertEqual(self.lab("up", "1"), 0)
        self.assertEqual(self.lab("run", "1", "sh", "-ec", """
            folders="/etc/corosync /var/lib/corosync /var/log/corosync /var/lib/pve-cluster"
            for folder in $folders; do mkdir -p $folder/of_the_host; done
            export QUORATE_LAB=$QUORATE_LAB/inner
            "$0" up 1
            "$0" run 1 test -d /etc/corosync
            for folder in $folders; do
                "$0" run 1 test ! -e $folder/of_the_host
                test -d $folder/of_the_host
            done""", harness.LAB), 0)

    def test_a_program_may_say_more_than_a_pipe_holds(self):
        with subprocess.Popen(["seq", "100000"], text=True, stdout=subprocess.PIPE) as child:
            self.assertEqual(harness.finish([child], 10)[0].split(), list(map(str, range(1, 100001))))


if __name__ == "__main__":
    unittest.main()
