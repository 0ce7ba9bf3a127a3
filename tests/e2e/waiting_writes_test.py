#!/usr/bin/env python3
"""Where a write on corosync and pmxcfs would wait and then succeed, ours does too."""

import json
import time
import unittest

import files
import harness
import timeline
from corosync_conf import UDPU
from failover_lab import timed_ring
from harness import OURS, PEERS
from lab import ClusterTest

NODES = [1, 2, 3]

# Replaces a file five times a second until /run/stop exists. Prints the longest time without a write, and the errors.
WRITER = """
import json, os, sys, time
last, longest, errors = time.monotonic(), 0, []
print(flush=True)
while not os.path.exists('/run/stop'):
    try:
        with open(sys.argv[1] + '.tmp', 'w') as file:
            file.write('x' * 3000)
        os.rename(sys.argv[1] + '.tmp', sys.argv[1])
        longest, last = max(longest, time.monotonic() - last), time.monotonic()
    except OSError as error:
        errors.append(time.strftime('%T ') + str(error))
    time.sleep(0.2)
print(json.dumps([max(longest, time.monotonic() - last), errors]))
"""


class Writing:
    def start_writers(self, mount):
        self.writers = [self.lab[node].popen("python3", "-c", WRITER, "%s/from%d" % (mount, node)) for node in NODES]
        for writer in self.writers:
            writer.stdout.readline()

    def assert_no_write_failed(self):
        """Returns the longest gap."""
        for node in NODES:
            self.lab[node].run("touch", "/run/stop")
        gaps, errors = zip(*map(json.loads, harness.finish(self.writers, 90)))
        harness.record("waiting writes", self.id().split(".")[-1], "longest gap %.2f s" % max(gaps))
        self.assertEqual(errors, ([], [], []))
        return max(gaps)


class Troubles(Writing, ClusterTest):
    def begin_writing(self, daemons, **options):
        lab = timed_ring(self, daemons, UDPU, token=None, realtime=True, **options)
        for node in NODES:
            lab[node].mount()
        lab.wait_writable(NODES, 20)
        self.start_writers(files.MOUNT)

    def stall_repeatedly(self, seconds, times):
        self.begin_writing([OURS] * 3, transport="knet", secauth=True)
        for _ in range(times):
            moment = harness.now()
            timeline.stall(self.lab, seconds * 1000)
            timeline.last_to_say(self.lab, "quorum", NODES, moment, ["quorate", "no"])
            time.sleep(max(0, moment + seconds + 6 - harness.now()))
        self.assert_no_write_failed()

    def test_the_network_stalls_for_4_seconds_of_every_10(self):
        self.stall_repeatedly(4, 12 if harness.FULL else 2)

    @harness.long_only
    def test_the_network_stalls_for_7_seconds_of_every_13(self):
        self.stall_repeatedly(7, 6)

    @harness.long_only
    def test_a_node_loses_a_fifth_of_its_frames_beside_a_corosync(self):
        """On udpu. libknet would keep taking the link down, and then no ring lasts, not even one of corosyncs."""
        self.begin_writing([PEERS, OURS, OURS])
        self.lab.lab("loss", "3", "20")
        time.sleep(120)
        timeline.filter_frames(self.lab, "flush chain bridge lab loss")
        self.assertLess(self.assert_no_write_failed(), 60)


class Leave(Writing, ClusterTest):
    def test_one_of_four_nodes_leaves(self):
        """As on a busy machine, pvecm takes 2 s from its change of the node list to stopping the daemons."""
        lab = self.machines(4, networks=1)
        lab.form()
        self.start_writers("/etc/pve")
        lab[4].succeed("strace", "-o", "/dev/null", "-e", "trace=rmdir", "-e", "inject=rmdir:delay_enter=1000000",
                       "pvecm", "leave")
        for node in NODES:
            harness.wait_for("three votes", lambda: "Expected votes:   3\n" in lab[node].attempt("pvecm", "status")[1],
                             30)
        lab.wait_writable(NODES)
        self.assert_no_write_failed()
        for node in NODES:
            self.assertNotIn("Failed to receive the leave message", lab[node].totemd.log())


if __name__ == "__main__":
    unittest.main()
