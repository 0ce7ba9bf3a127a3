#!/usr/bin/env python3
"""What two nodes and a witness lose in each failure, and how long their writes wait."""

import itertools
import os
import subprocess
import sys
import time
import unittest

import harness
import timeline
from harness import checks, wait_for
from lab import ClusterTest
from witness_lab import with_witness

ALL = [1, 2, 3]
# A failover takes 3.3 s on an idle machine.
LONGEST_WAIT = 10
# Prints the name of each acknowledged file, and the time.
WRITER = """
import itertools, os, socket, time
for number in itertools.count():
    name = "%s-%d" % (socket.gethostname(), number)
    try:
        with open("/etc/pve/written/" + name, "w") as file:
            file.write(name)
        print(name, time.monotonic(), flush=True)
    except OSError:
        pass
    time.sleep(0.1)
"""
# Prints the median time of a replace, in milliseconds.
REPLACER = """
import os, statistics, time
def replace(temporary="/etc/pve/note.tmp.%d" % os.getpid()):
    began = time.monotonic()
    with open(temporary, "x") as file:
        file.write(str(began))
    os.rename(temporary, "/etc/pve/note")
    return time.monotonic() - began
print(1000 * statistics.median(replace() for _ in range(100)))
"""


def start_writers(*nodes):
    nodes[0].in_mount("mkdir -p written")
    for node in nodes:
        node.spawn("writer", sys.executable, "-c", WRITER)
    wait_for_writes(*nodes)


def acknowledged(node):
    """By name, when."""
    lines = node.log_of("writer").splitlines(keepends=True)
    return {line.split()[0]: float(line.split()[1]) for line in lines if line.endswith("\n")}


def wait_for_writes(*nodes, count=20):
    for node, before in [(node, len(acknowledged(node))) for node in nodes]:
        wait_for("writes on node%d" % node, lambda: len(acknowledged(node)) >= before + count, 90)


def longest_wait(node):
    return max(later - earlier for earlier, later in itertools.pairwise(acknowledged(node).values()))


def assert_has_files(node, names):
    checks.assertEqual(node.run_on_files("cat", "/etc/pve/written", names), "".join(names))


def assert_nothing_undone(lab, story, *writers):
    lab.wait_status(ALL, 90, writable=True, synced=ALL)
    names = [name for node in writers for name in acknowledged(node)]
    for writer in writers:
        lab.spread(writer, *ALL)
    for node in lab:
        assert_has_files(node, names)
        checks.assertNotRegex(node.pvecm("explain", "-json", check=False), "saved_changes|override_kept")
    harness.record("witness", story, "0 of %d files undone" % len(names))


def assert_short_wait(story, *writers):
    seconds = max(map(longest_wait, writers))
    harness.record("witness", story, "writes waited %.1f s" % seconds)
    checks.assertLess(seconds, LONGEST_WAIT)


@harness.long_only
class Stories(ClusterTest):
    def outdated_node_returns(self, story, power_cut):
        one, two, three = lab = with_witness(self)
        two.power_off()
        start_writers(one)
        lab.power_off(1, *[3] * power_cut)
        two.boot()
        if power_cut:
            lab.wait_status([2], 60, obstacle="no-quorum")
            two.cannot_write()
            three.boot()
        lab.wait_status([2, 3], 90, writable=True, synced=[2, 3])
        assert_has_files(two, list(acknowledged(one)))
        start_writers(two)
        one.boot()
        assert_nothing_undone(lab, story, one, two)

    def test_an_outdated_node_returns_alone(self):
        self.outdated_node_returns("outdated node", False)

    def test_an_outdated_node_returns_alone_after_a_power_cut_of_all(self):
        self.outdated_node_returns("outdated node, power cut", True)

    def test_the_nodes_lose_each_other_and_then_one_loses_the_witness(self):
        one, two, three = lab = with_witness(self)
        start_writers(one, two)
        lab.lab("cut", "1", "2")
        lab.lab("cut", "2", "1")
        wait_for_writes(one, two, count=100)
        assert_short_wait("nodes lose each other", one, two)
        lab.partition([1], [2, 3])
        lab.wait_status([1], 60, obstacle="no-quorum")
        wait_for_writes(two)
        lab.heal()
        assert_nothing_undone(lab, "then one loses the witness", one, two)

    def fail_over(self, story, fault, survivors):
        lab = with_witness(self)
        writers = [lab[node] for node in survivors if node != 3]
        start_writers(*writers)
        fault(lab)
        lab.wait_members(survivors, 60)
        wait_for_writes(*writers)
        assert_short_wait(story, *writers)

    def test_a_node_dies(self):
        self.fail_over("a node dies", lambda lab: lab[2].power_off(), [1, 3])

    def test_a_node_freezes(self):
        self.fail_over("a node freezes", lambda lab: lab[2].stop(by="STOP", wait=False), [1, 3])

    def test_the_witness_dies(self):
        self.fail_over("the witness dies", lambda lab: lab[3].power_off(), [1, 2])

    def test_the_disk_of_a_node_stalls_for_a_minute(self):
        one, two, three = lab = with_witness(self, slow_disks=True)
        start_writers(one, two)
        one.syncs_take(600000)
        time.sleep(60)
        self.assertGreater(one.status()["backlog"]["seconds"], 50)
        wait_for_writes(one, two)
        one.syncs_take(0)
        assert_short_wait("a disk stalls", one, two)
        assert_nothing_undone(lab, "a disk stalls", one, two)

    def test_a_replace_waits_for_at_most_two_round_trips_to_the_witness(self):
        lab = with_witness(self)

        def replace_ms(round_trip):
            took = float(lab[1].succeed(sys.executable, "-c", REPLACER))
            harness.record("witness", "%d ms away" % round_trip, "a replace takes %.1f ms" % took)
            return took
        near = replace_ms(0)
        for round_trip in 5, 30:
            delay = os.path.join(harness.SOURCE, "bench", "delay_line.py"), "3", str(round_trip / 2), "1", "3"
            line = subprocess.Popen(timeline.in_switch(lab, sys.executable, *delay), stdout=subprocess.PIPE)
            lab.children.append(line)
            line.stdout.readline()
            for way in "iifname", "oifname":
                timeline.drop(lab, way + " port3 meta l4proto udp")
            self.assertLess(replace_ms(round_trip), 2 * round_trip + 2 * near + 50)  # with room for a busy machine
            lab.heal()
            line.kill()


if __name__ == "__main__":
    unittest.main()
