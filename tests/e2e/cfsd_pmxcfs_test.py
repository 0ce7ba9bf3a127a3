#!/usr/bin/env python3
"""A pmxcfs on the ring of a cluster that runs cfsd. A client in pmxcfs's process group stands in for it."""

import json
import os
import time
import unittest

import files
import harness
from harness import OURS, PEERS, wait_for

TOTEMCTL = os.path.join(harness.BIN, "totemctl")
MOVE = "quorate-move to-cfsd --local"

# Writes until /run/enough exists and a last write has succeeded. Prints the longest pause in s, and the failures.
WRITER = """
import os, time
last, longest, failures, enough = time.monotonic(), 0, 0, False
print('writing', flush=True)
while not enough:
    try:
        final = os.path.exists('/run/enough')
        with open('/etc/pve/beat', 'w') as file:
            file.write('x')
        longest, last, enough = max(longest, time.monotonic() - last), time.monotonic(), final
    except OSError:
        failures += 1
    time.sleep(0.05)
print(longest, failures)
"""

OLD_DATABASE = """
import sys
sys.path.insert(0, sys.argv[1])
import pmxcfs_db
pmxcfs_db.write('/var/lib/pve-cluster/config.db', [('file', b'old')])
"""


class PmxcfsTest(files.FilesTest):
    def ring(self, daemons, token=None, **options):
        super().ring(daemons, token=token, **options)
        self.write(1, "file", "new")
        self.spread(1, *self.lab.nodes())

    def start_pmxcfs(self, node):
        if self.pid(node):
            self.stop(node)
        self.lab.lab("start", str(node), "pmxcfs%d" % node, harness.client("pmxcfs_standin"))

    def told(self, node):
        return self.lab.log_of("pmxcfs%d" % node).split()

    def wait_told(self, node, word, seconds=10):
        wait_for("pmxcfs of node %d is %s" % (node, word), lambda: self.told(node)[-1:] == [word], seconds)

    def move_to_cfsd(self, node):
        self.lab.end(node, "pmxcfs_standin")
        self.lab.run(node, "mkdir", "-p", "/var/lib/pve-cluster")
        self.lab.run(node, "python3", "-Bc", OLD_DATABASE, os.path.dirname(os.path.abspath(__file__)))
        self.lab.run(node, files.CFSD, "--import-pmxcfs")
        self.start(node)

    def problems(self, node):
        return json.loads(self.lab.run(node, TOTEMCTL, "explain", "--json", check=False))["problems"]

    def wait_problem(self, node, variant, severity):
        def found():
            return [(each["variant"], each["severity"], [step["command"] for step in each["remedy"]["steps"]])
                    for each in self.problems(node) if each["cause"] == "pmxcfs"]
        wait_for("node %d names the pmxcfs" % node, lambda: found() == [(variant, severity, [MOVE])], 15)

    def start_writer(self):
        writer = self.lab.popen(1, "python3", "-c", WRITER)
        self.assertEqual(writer.stdout.readline().strip(), "writing")
        return writer

    def check_writer(self, writer):
        self.lab.run(1, "touch", "/run/enough")
        longest, failures = writer.communicate(timeout=30)[0].split()
        print("longest pause of writes: %.1f s" % float(longest))
        self.assertLess(float(longest), 10)
        self.assertEqual(failures, "0")

    def one_of_three(self, told, variant):
        writer = self.start_writer()
        self.start_pmxcfs(3)
        self.wait_told(3, told)
        self.wait_log(1, "(pmxcfs) runs on node3")
        self.check_writer(writer)
        self.wait_problem(1, variant, "minor")
        self.assertFalse({"cfsd_down", "silent", "clean_stop"} & {each["cause"] for each in self.problems(1)})
        self.lab.wait_log(3, MOVE)

    def follow_the_advice(self, node):
        self.move_to_cfsd(node)
        if not self.lab.pid(node):
            self.lab.daemons[node] = OURS
            self.lab.start(node)
        self.wait_writable(self.lab.nodes())
        self.assertEqual(self.read(node, "file"), "new")
        for each in 1, node:
            wait_for("no pmxcfs in health", lambda n=each: all(p["cause"] != "pmxcfs" for p in self.problems(n)), 10)

    def cold_start(self, daemon, told):
        self.ring([OURS, OURS, daemon])
        for node in self.lab.nodes():
            self.kill(node)
            self.lab.kill(node)
        self.lab.start()
        self.lab.wait_members([1, 2, 3], 20)
        self.start_pmxcfs(3)
        self.wait_told(3, "quorate")
        self.start(1)
        self.wait_status([1], obstacle="foreign")
        self.start(2)
        self.wait_told(3, told)
        self.wait_writable([1, 2])
        self.write(2, "after", "x")


class OnTotemd(PmxcfsTest):
    def test_one_of_three(self):
        self.ring([OURS] * 3)
        self.one_of_three("inquorate", "denied")
        self.wait_problem(3, "denied", "critical")
        told = self.told(3)
        # Neither the death of one cfsd nor a restart of all gives it quorum.
        self.kill(2)
        self.wait_status([1], writable=False, obstacle="foreign")
        self.stop(1)
        self.start(1)
        self.start(2)
        self.wait_writable([1, 2])
        self.lab.wait_members([1, 2, 3], 5)
        self.assertEqual(self.told(3), told)
        self.follow_the_advice(3)

    def test_back_and_forth_node_by_node(self):
        self.ring([OURS] * 3)
        self.start_pmxcfs(3)
        self.wait_told(3, "inquorate")
        self.start_pmxcfs(2)
        for node in 2, 3:
            self.wait_told(node, "quorate")
        self.wait_status([1], writable=False, obstacle="foreign")
        self.start_pmxcfs(1)
        self.wait_told(1, "quorate")
        told = self.told(3)
        self.move_to_cfsd(1)
        self.move_to_cfsd(2)
        self.wait_status([1, 2], writable=False, obstacle="foreign", waiting_for=[3])
        self.assertEqual(self.told(3), told)
        self.move_to_cfsd(3)
        self.wait_writable([1, 2, 3])

    def test_cold_start(self):
        self.cold_start(OURS, "inquorate")

    @harness.long_only
    def test_no_quorum_on_a_new_ring_until_every_cfsd_has_gone(self):
        self.ring([OURS] * 3)
        self.lab.lab("partition", "1,2", "3")
        self.lab.wait_members([3], 20, quorate=False)
        self.start_pmxcfs(3)
        self.wait_told(3, "inquorate")
        self.lab.lab("heal")
        self.lab.wait_members([1, 2, 3], 20)
        self.wait_problem(1, "denied", "minor")
        self.stop(1)
        began = time.monotonic()
        self.stop(2)
        self.wait_told(3, "quorate", 20)
        self.assertGreater(time.monotonic() - began, 10)
        self.assertEqual(self.told(3), ["inquorate", "quorate"])

    @harness.long_only
    def test_two_nodes(self):
        self.ring([OURS] * 2)
        writer = self.start_writer()
        self.start_pmxcfs(2)
        self.wait_told(2, "inquorate")
        self.wait_problem(1, "denied", "minor")
        self.check_writer(writer)
        self.start_pmxcfs(1)
        for node in 1, 2:
            self.wait_told(node, "quorate")


class OnCorosync(PmxcfsTest):
    def test_one_of_three(self):
        self.ring([OURS, OURS, PEERS])
        self.one_of_three("disconnected", "stopped")
        self.follow_the_advice(3)

    def test_two_nodes_need_its_vote(self):
        self.ring([OURS, PEERS])
        writer = self.start_writer()
        self.start_pmxcfs(2)
        self.wait_problem(1, "quorate", "critical")
        self.check_writer(writer)
        self.assertEqual(self.told(2), ["quorate"])
        self.follow_the_advice(2)

    @harness.long_only
    def test_cold_start(self):
        self.cold_start(PEERS, "disconnected")

    @harness.long_only
    def test_two_nodes_that_can_spare_its_vote(self):
        for option in "two_node: 1", "auto_tie_breaker: 1":
            self.ring([PEERS] * 2, quorum=option)
            self.start_pmxcfs(2)
            self.wait_told(2, "disconnected")
            self.lab.wait_members([1], 20)
            self.wait_writable([1])
            self.write(1, "after", "x")
            self.lab.close()

    @harness.long_only
    def test_a_fourth_node_joins(self):
        self.ring([OURS] * 3, token=1000, strangers=1, totem="config_version: 1")
        wait_for("the first corosync.conf", lambda: "corosync.conf" in self.listing(1), 10)
        writer = self.start_writer()
        self.lab.daemons[4], self.lab.totem = PEERS, "config_version: 2"
        self.write(1, "corosync.conf.new", self.lab.conf())
        self.lab.run(1, "mv", "/etc/pve/corosync.conf.new", "/etc/pve/corosync.conf")
        wait_for("the new node list", lambda: "node4" in self.read(3, ".members"), 20)
        self.lab.write_files(4)
        self.lab.start(4)
        self.lab.wait_members([1, 2, 3, 4], 30)
        self.start_pmxcfs(4)
        self.wait_told(4, "disconnected")
        self.check_writer(writer)
        self.wait_problem(1, "stopped", "minor")
        self.follow_the_advice(4)


if __name__ == "__main__":
    unittest.main()
