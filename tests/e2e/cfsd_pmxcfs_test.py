#!/usr/bin/env python3
"""A pmxcfs on the ring of a cluster that runs cfsd. A client in pmxcfs's process group stands in for it."""

import json
import os
import time
import unittest

import files
import harness
from corosync_conf import UDPU
from harness import OURS, PEERS, wait_for
from lab import ClusterTest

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


class PmxcfsTest(ClusterTest):
    def started(self, daemons, token=None, **options):
        lab = self.cluster(daemons, UDPU, token=token, **options)
        lab[1].write("file", "new")
        lab.spread(1, *lab.nodes())

    def start_pmxcfs(self, node):
        if self.lab[node].cfsd.pid():
            self.lab[node].cfsd.stop()
        self.lab[node].spawn("pmxcfs", harness.client("pmxcfs_standin"))

    def told(self, node):
        return self.lab[node].log_of("pmxcfs").split()

    def wait_told(self, node, word, seconds=10):
        wait_for("pmxcfs of node %d is %s" % (node, word), lambda: self.told(node)[-1:] == [word], seconds)

    def move_to_cfsd(self, node):
        self.lab[node].kill("pmxcfs_standin", wait=False)
        self.lab[node].run("mkdir", "-p", "/var/lib/pve-cluster")
        self.lab[node].run("python3", "-Bc", OLD_DATABASE, os.path.dirname(os.path.abspath(__file__)))
        self.lab[node].run(files.CFSD, "--import-pmxcfs")
        self.lab[node].mount()

    def problems(self, node):
        return json.loads(self.lab[node].run(TOTEMCTL, "explain", "--json", check=False))["problems"]

    def wait_problem(self, node, variant, severity):
        def found():
            return [(each["variant"], each["severity"], [step["command"] for step in each["remedy"]["steps"]])
                    for each in self.problems(node) if each["cause"] == "pmxcfs"]
        wait_for("node %d names the pmxcfs" % node, lambda: found() == [(variant, severity, [MOVE])], 15)

    def start_writer(self):
        writer = self.lab[1].popen("python3", "-c", WRITER)
        self.assertEqual(writer.stdout.readline().strip(), "writing")
        return writer

    def check_writer(self, writer):
        self.lab[1].run("touch", "/run/enough")
        longest, failures = writer.communicate(timeout=30)[0].split()
        print("longest pause of writes: %.1f s" % float(longest))
        self.assertLess(float(longest), 10)
        self.assertEqual(failures, "0")

    def one_of_three(self, told, variant):
        writer = self.start_writer()
        self.start_pmxcfs(3)
        self.wait_told(3, told)
        self.lab[1].cfsd.wait_log("(pmxcfs) runs on node3")
        self.check_writer(writer)
        self.wait_problem(1, variant, "minor")
        self.assertFalse({"cfsd_down", "silent", "clean_stop"} & {each["cause"] for each in self.problems(1)})
        self.lab[3].totemd.wait_log(MOVE)

    def follow_the_advice(self, node):
        self.move_to_cfsd(node)
        if not self.lab[node].totemd.pid():
            self.lab.daemons[node] = OURS
            self.lab[node].totemd.start()
        self.lab.wait_writable(self.lab, 20)
        self.assertEqual(self.lab[node].read("file"), "new")
        for each in 1, node:
            wait_for("no pmxcfs in health", lambda n=each: all(p["cause"] != "pmxcfs" for p in self.problems(n)), 10)

    def cold_start(self, daemon, told):
        self.started([OURS, OURS, daemon])
        for node in self.lab:
            node.cfsd.kill()
            node.totemd.kill()
        self.lab.start_ring()
        self.lab.wait_members([1, 2, 3], 20)
        self.start_pmxcfs(3)
        self.wait_told(3, "quorate")
        self.lab[1].mount()
        self.lab.wait_status([1], obstacle="foreign")
        self.lab[2].mount()
        self.wait_told(3, told)
        self.lab.wait_writable([1, 2], 20)
        self.lab[2].write("after", "x")


class OnTotemd(PmxcfsTest):
    def test_one_of_three(self):
        self.started([OURS] * 3)
        self.one_of_three("inquorate", "denied")
        self.wait_problem(3, "denied", "critical")
        told = self.told(3)
        # Neither the death of one cfsd nor a restart of all gives it quorum.
        self.lab[2].cfsd.kill()
        self.lab.wait_status([1], writable=False, obstacle="foreign")
        self.lab[1].cfsd.stop()
        self.lab[1].mount()
        self.lab[2].mount()
        self.lab.wait_writable([1, 2], 20)
        self.lab.wait_members([1, 2, 3], 5)
        self.assertEqual(self.told(3), told)
        self.follow_the_advice(3)

    def test_back_and_forth_node_by_node(self):
        self.started([OURS] * 3)
        self.start_pmxcfs(3)
        self.wait_told(3, "inquorate")
        self.start_pmxcfs(2)
        for node in 2, 3:
            self.wait_told(node, "quorate")
        self.lab.wait_status([1], writable=False, obstacle="foreign")
        self.start_pmxcfs(1)
        self.wait_told(1, "quorate")
        told = self.told(3)
        self.move_to_cfsd(1)
        self.move_to_cfsd(2)
        self.lab.wait_status([1, 2], writable=False, obstacle="foreign", waiting_for=[3])
        self.assertEqual(self.told(3), told)
        self.move_to_cfsd(3)
        self.lab.wait_writable([1, 2, 3], 20)

    def test_cold_start(self):
        self.cold_start(OURS, "inquorate")

    @harness.long_only
    def test_no_quorum_on_a_new_ring_until_every_cfsd_has_gone(self):
        self.started([OURS] * 3)
        self.lab.partition([1, 2], [3])
        self.lab.wait_members([3], 20, quorate=False)
        self.start_pmxcfs(3)
        self.wait_told(3, "inquorate")
        self.lab.heal()
        self.lab.wait_members([1, 2, 3], 20)
        self.wait_problem(1, "denied", "minor")
        self.lab[1].cfsd.stop()
        began = time.monotonic()
        self.lab[2].cfsd.stop()
        self.wait_told(3, "quorate", 20)
        self.assertGreater(time.monotonic() - began, 10)
        self.assertEqual(self.told(3), ["inquorate", "quorate"])

    @harness.long_only
    def test_two_nodes(self):
        self.started([OURS] * 2)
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
        self.started([OURS, OURS, PEERS])
        self.one_of_three("disconnected", "stopped")
        self.follow_the_advice(3)

    def test_two_nodes_need_its_vote(self):
        self.started([OURS, PEERS])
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
            self.started([PEERS] * 2, quorum=option)
            self.start_pmxcfs(2)
            self.wait_told(2, "disconnected")
            self.lab.wait_members([1], 20)
            self.lab.wait_writable([1], 20)
            self.lab[1].write("after", "x")
            self.lab.close()

    @harness.long_only
    def test_a_fourth_node_joins(self):
        self.started([OURS] * 3, token=1000, strangers=1, totem="config_version: 1")
        wait_for("the first corosync.conf", lambda: "corosync.conf" in self.lab[1].listing(), 10)
        writer = self.start_writer()
        self.lab.daemons[4], self.lab.settings.totem = PEERS, "config_version: 2"
        self.lab[1].write("corosync.conf.new", self.lab.conf())
        self.lab[1].run("mv", "/etc/pve/corosync.conf.new", "/etc/pve/corosync.conf")
        wait_for("the new node list", lambda: "node4" in self.lab[3].read(".members"), 20)
        self.lab[4].configure()
        self.lab[4].totemd.start()
        self.lab.wait_members([1, 2, 3, 4], 30)
        self.start_pmxcfs(4)
        self.wait_told(4, "disconnected")
        self.check_writer(writer)
        self.wait_problem(1, "stopped", "minor")
        self.follow_the_advice(4)


if __name__ == "__main__":
    unittest.main()
