#!/usr/bin/env python3
"""The lab itself: `lab down` leaves nothing behind, wherever `lab up` was killed. Nor does a terminated ./check."""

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
# Stands in for the first program that ./check runs.
TEST_WITH_A_LAB = """#!/bin/sh
python3 -Bc '
import signal
from lab import Cluster
lab = Cluster(1)
lab.lab("start", "1", "daemon", "sleep", "600")
print(lab.state, signal.getsignal(signal.SIGINT) != signal.SIG_IGN, flush=True)
signal.pause()'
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

    def running(self, variable="QUORATE_LAB"):
        """Processes that were started for this lab."""
        found = []
        for pid in filter(str.isdigit, os.listdir("/proc")):
            try:
                with open("/proc/%s/environ" % pid, "rb") as file:
                    if ("%s=%s" % (variable, self.state)).encode() in file.read().split(b"\0"):
                        found.append(int(pid))
            except OSError:
                pass  # it has ended
        return found

    def end_all(self):
        for pid in self.running() + self.running("OF_CHECK"):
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

    def test_a_terminated_check_leaves_nothing(self):
        check = shutil.copy(os.path.join(harness.SOURCE, "check"), self.state)
        os.mkdir(os.path.join(self.state, "packaging"))
        with open(os.path.join(self.state, "packaging", "check-toolchain"), "w") as file:
            file.write(TEST_WITH_A_LAB)
            os.fchmod(file.fileno(), 0o755)
        env = dict(os.environ, OF_CHECK=self.state, PYTHONPATH=os.path.dirname(harness.__file__), QUORATE_BUILT="")
        for number, send in (signal.SIGTERM, os.kill), (signal.SIGINT, os.kill), (signal.SIGINT, os.killpg):
            with subprocess.Popen(["env", "--default-signal", check, "--only", "unit"], env=env, text=True,
                                  stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, start_new_session=True) as child:
                state, takes_sigint = child.stdout.readline().split()
                self.assertEqual(takes_sigint, "True")
                self.assertGreater(len(self.running("OF_CHECK")), 5)
                send(child.pid, number)
                self.assertEqual(child.wait(30), -number)
            harness.wait_for("the end of all that it started", lambda: not self.running("OF_CHECK"), 30)
            self.assertFalse(os.path.exists(state))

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

    def test_a_cut_that_is_reopened_closes_by_itself(self):
        def answers():
            return self.lab("run", "1", "timeout", "1", "bash", "-c", "echo >/dev/tcp/10.99.0.2/9") == 1  # refused
        self.addCleanup(self.lab, "down")
        for words in ("up", "2"), ("blackout",):
            self.assertEqual(self.lab(*words), 0)
        self.assertFalse(answers())
        self.assertEqual(self.lab("reopen", "600000"), 0)
        harness.wait_for("an answer", answers, 60)
        self.assertEqual(self.lab("reopen", "100"), 0)
        harness.wait_for("the end of the answers", lambda: not answers(), 60)

    def test_a_program_may_say_more_than_a_pipe_holds(self):
        with subprocess.Popen(["seq", "100000"], text=True, stdout=subprocess.PIPE) as child:
            self.assertEqual(harness.finish([child], 10)[0].split(), list(map(str, range(1, 100001))))


if __name__ == "__main__":
    unittest.main()
