#!/usr/bin/env python3
"""pvecm status --watch and pvecm metrics on real daemons."""

import os
import signal
import subprocess
import time
import unittest

import harness
from explain_lab import ALL, expect_problem, explain, explained_ring, wait_recorded, wait_whole
from harness import PVECM, wait_for
from lab import ClusterTest
from machines import CONF


class Monitoring(ClusterTest):
    def test_watch_and_metrics(self):
        lab = explained_ring(self, (harness.OURS,) * 2)
        wait_for("a measured path", lambda: "quorate_path_round_trip_seconds{" in lab[1].run(PVECM, "metrics"), 10)
        terminal = lab[1].run("env", "TERM=xterm", "script", "-qec", PVECM + " status --watch --count 1", "/dev/null")
        self.assertRegex(terminal, r"(?s)\x1b\[H.*node2 +member +up \d+\.\d\d ms")
        lab.lab("start", "1", "watch", PVECM, "status", "--watch")
        harness.wait_text("the watch", lambda: lab.log_of("watch"), "node2  member     up\n")
        lab[2].totemd.stop()
        harness.wait_text("the watch", lambda: lab.log_of("watch"), "node2  missing")
        self.assertNotIn("\x1b", lab.log_of("watch"))
        self.assertIn('quorate_problem{cause="clean_stop",node_id="2",node="node2"} 1\n', lab[1].run(PVECM, "metrics"))
        lab[1].run("sh", "-c", PVECM + " status --watch | head -1", timeout=10)

    @harness.long_only
    def test_a_frozen_daemon(self):
        lab = explained_ring(self, (harness.OURS,))
        wait_recorded(lab[1])
        lab[1].totemd.signal(signal.SIGSTOP)
        lab.lab("start", "1", "watch", PVECM, "status", "--watch")
        said = explain(lab[1])
        self.assertEqual((said["daemon"], len(said["changes"])), ("no_answer", 1))
        self.assertIn("quorate_up 0\n", lab[1].run(PVECM, "metrics"))
        time.sleep(18)  # the fault itself: longer than other commands wait
        lab[1].totemd.signal(signal.SIGCONT)
        harness.wait_text("the watch", lambda: lab.log_of("watch"), "Problem: totemd on node1 was paused")

    @harness.long_only
    def test_promtool_accepts_the_metrics(self):
        unpacked = os.path.join(harness.BUILD, "promtool")
        subprocess.run([os.path.join(harness.SOURCE, "packaging", "unpack-peer"), unpacked, "promtool"], check=True)
        lab = explained_ring(self, start=False, networks=2)
        for node in ALL:
            lab[node].write(CONF, lab.conf().replace("name: node2", 'name: a"b\\c é'))
        lab.start_ring()
        wait_whole(lab)
        lab.lab("start", "1", "cfsd", os.path.join(harness.BIN, "cfsd"), "-f")
        lab.lab("network", "1", "mtu", "2", "1200")
        lab[3].totemd.kill()
        expect_problem(lab, (1,), "mtu", {2}, seconds=40)
        expect_problem(lab, (1,), "silent", {3})
        texts = {}
        for node in 1, 3:
            lab[node].run(PVECM, "metrics", "--output", "/run/quorate.prom")
            texts[node] = lab[node].read("/run/quorate.prom")
            done = subprocess.run([os.path.join(unpacked, "usr/bin/promtool"), "check", "metrics"], text=True,
                                  input=texts[node], stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
            self.assertEqual((done.returncode, done.stdout), (0, ""), texts[node])
        for wanted in 'node="a\\"b\\\\c é"', "quorate_path_mtu_bytes{", "quorate_files_writable ":
            self.assertIn(wanted, texts[1])
        self.assertIn("quorate_up 0\n", texts[3])


if __name__ == "__main__":
    unittest.main()
