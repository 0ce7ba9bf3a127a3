#!/usr/bin/env python3
"""A node that has missed many writes returns behind a slow line, while the others write."""

import json
import re
import time
import unittest

import files
import harness
from corosync_conf import KNET, UDPU
from harness import OURS, PEERS, PVECM, wait_for
from lab import ClusterTest

RECORD_BYTES = 110  # of one operation in the history, at least

# Writes COUNT files of SIZE random bytes.
FILL = """
import os, sys
for i in range(int(sys.argv[1])):
    with open('/etc/pve/%s-%d' % (sys.argv[2], i), 'wb') as file:
        file.write(os.urandom(int(sys.argv[2])))
"""

# Five small writes a second until /run/stop is there. Prints their errors and their times.
STEADY = """
import json, os, sys, time
failed, times = [], []
print('writing', flush=True)
while not os.path.exists('/run/stop'):
    start = time.monotonic()
    try:
        with open(sys.argv[1], 'w') as file:
            file.write(str(start))
    except OSError as error:
        failed.append(str(error))
    times.append(time.monotonic() - start)
    time.sleep(max(0, 0.2 - times[-1]))
print(json.dumps({'failed': failed, 'times': times}))
"""


class SlowLineTest(ClusterTest):
    def fill(self, count, size):
        """Writes the files on node 1. That may take any time, as long as it goes on."""
        writer = self.lab[1].popen("python3", "-c", FILL, str(count), str(size), own_share=True)
        while writer.poll() is None:
            goal = self.lab[1].status()["version"] + 200
            wait_for("more files", lambda: writer.poll() is not None or self.lab[1].status()["version"] >= goal, 120)
        self.assertEqual(writer.returncode, 0, writer.stdout.read())

    def miss(self, sizes):
        """Node 3 is off while node 1 writes {size: count} files. Returns the bytes it lacks."""
        self.lab[3].cfsd.stop()
        self.lab[3].totemd.stop()
        self.lab.wait_members([1, 2], 15)
        self.lab.wait_writable([1, 2], 20)
        for size, count in sizes.items():
            self.fill(count, size)
        records = min(self.lab[1].status()["version"], 4096)
        return sum(size * count for size, count in sizes.items()) + records * RECORD_BYTES

    def start_node_3(self):
        self.lab[3].totemd.start()
        self.lab[3].cfsd.start()  # it says so only once it has caught up

    def returns(self, missed, mbit, queue_ms):
        writers = [self.lab[node].popen("python3", "-c", STEADY, f"/etc/pve/steady{node}", own_share=True)
                   for node in (1, 2)]
        for writer in writers:
            self.assertEqual(writer.stdout.readline(), "writing\n")
        self.lab.lab("rate", "3", str(mbit), str(queue_ms))
        needed = missed * 8 / (mbit * 1e6)
        start = time.monotonic()
        self.start_node_3()
        self.lab.wait_writable([3], 3 * needed + 15 - (time.monotonic() - start))
        took = time.monotonic() - start
        times = []
        for node, writer in enumerate(writers, 1):
            self.lab[node].run("touch", "/run/stop")
            report = json.loads(writer.communicate(timeout=30)[0])
            self.assertEqual(report["failed"], [])
            times += report["times"]
        times.sort()
        harness.record("slow line", f"{self.lab.daemons[3]} {self.lab.settings.transport} {mbit} Mbit/s "
                       f"{queue_ms} ms", f"{took:.1f} s, the line needs {needed:.1f} s; writes: "
                       f"median {times[len(times) // 2]:.2f} s, longest {times[-1]:.2f} s")
        self.assertNotIn("state transfer from it failed", self.lab[3].cfsd.log())
        self.assertEqual(self.sums(1), self.sums(3))

    def sums(self, node):
        names = [name for name in self.lab[node].listing() if re.fullmatch(r"\d+-\d+", name)]
        return self.lab[node].run_on_files("md5sum", files.MOUNT, names).splitlines()


class Quick(SlowLineTest):
    def fetched_kib(self, node):
        """What `pvecm status` on `node` says that node 3 has fetched."""
        text = self.lab[node].run(PVECM, "status", check=False)
        self.assertNotIn("its mount at /etc/pve does not answer", text)
        found = re.search(r"catching up, (\d+) of about (\d+) KiB fetched", text)
        return int(found[1]) if found and 18000 < int(found[2]) < 26000 else 0

    def test_a_node_that_catches_up_shows_its_progress(self):
        """The line needs 80 s for these files, so the transfer outlasts the questions."""
        lab = self.cluster(3, KNET, secauth=False, networks=1, token=1000)
        self.miss({1024000: 20})
        lab.lab("rate", "3", "2", "50")
        self.start_node_3()
        first = wait_for("progress on node 3", lambda: self.fetched_kib(3), 15)
        wait_for("more progress on node 1", lambda: self.fetched_kib(1) > first, 15)
        self.assertIn("cfsd on node3 is catching up", lab[2].run(PVECM, "explain", check=False))

    def test_a_node_catches_up(self):
        self.cluster(3, KNET, secauth=False, networks=1, token=1000)
        self.returns(self.miss({10240: 100}), 2, 50)

    def test_on_knet_a_write_that_is_larger_than_the_queue_reaches_the_slow_node(self):
        lab = self.cluster(3, KNET, secauth=False, networks=1, token=3000)  # allows the largest frames
        lab.lab("rate", "3", "2", "50")
        lab[1].run("python3", "-c", FILL, "1", "60000")
        lab[3].run("python3", "-c", FILL, "1", "60001")
        sums = [lab[node].run("sh", "-c", "cat /etc/pve/6000?-0 | md5sum") for node in (1, 3)]
        self.assertEqual(sums[0], sums[1])


@harness.long_only
class Matrix(SlowLineTest):
    """Its cases are added below."""


def add_case(daemon, transport, mbit, queue_ms):
    def case(self):
        self.cluster([daemon] * 3, UDPU, transport=transport)
        sizes = {100: 2000, 10240: 20, 60000: 5, 1000000: 1 if mbit == 2 else 5}
        self.returns(self.miss(sizes), mbit, queue_ms)
    setattr(Matrix, f"test_{daemon}_{transport}_{mbit}_mbit_{queue_ms}_ms", case)


for rate, queue in (2, 20), (2, 1000), (10, 200):
    add_case(OURS, "udpu", rate, queue)
    add_case(OURS, "knet", rate, queue)
add_case(OURS, "udp", 2, 50)
add_case(OURS, "udp", 10, 50)
add_case(PEERS, "udpu", 2, 200)
add_case(PEERS, "knet", 10, 50)


@harness.long_only  # it builds the release first
class BesideTheLastRelease(SlowLineTest):
    def catch_up(self, old_nodes):
        lab = self.configured(3, UDPU)
        lab.programs = dict.fromkeys(old_nodes, harness.released())
        lab.start_ring()
        lab.mount()
        self.returns(self.miss({10240: 100, 1000000: 3}), 10, 200)
        for node in lab:
            self.assertNotIn("cannot be read", node.cfsd.log())

    def test_old_donor(self):
        self.catch_up([1, 2])

    def test_old_receiver(self):
        self.catch_up([3])


if __name__ == "__main__":
    unittest.main()
