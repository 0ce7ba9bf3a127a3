#!/usr/bin/env python3
"""Memory and disk space of the daemons stay bounded."""

import unittest

import files
from corosync_conf import UDPU
from harness import long_only, wait_for
from lab import ClusterTest
from scripts import SWEEP

GUESTS = """
import os
os.makedirs('/etc/pve/nodes/node1/qemu-server')
for guest in range(100, 1100):
    open('/etc/pve/nodes/node1/qemu-server/%d.conf' % guest, 'w').close()
"""
# As nobody, in the group www-data. Prints how many handles it got, and the error.
HOARDER = """
import errno, os, resource, sys
def use(path):
    handle = os.scandir(path) if os.path.isdir(path) else open(path)
    next(handle)
    return handle
resource.setrlimit(resource.RLIMIT_NOFILE, (4096, 4096))
os.setgid(33)
os.seteuid(65534)
held, error = [], None
try:
    while len(held) < 4000:
        held.append(use(sys.argv[1]))
except OSError as failure:
    error = errno.errorcode[failure.errno]
print(len(held), error)
os.seteuid(0)
os.seteuid(33)
use(sys.argv[1])
"""
# Replaces one of 50 files after the other.
SAVES = """
import os, sys
for i in range(int(sys.argv[1])):
    with open('/etc/pve/new.tmp', 'w') as file:
        file.write(str(i).ljust(int(sys.argv[2])))
    os.rename(file.name, '/etc/pve/file%d' % (i % 50))
"""


class Bounds(ClusterTest):
    def alone(self, *words):
        self.configured(1, UDPU)
        self.lab[1].mount("-l", *words)

    def test_open_handles_of_one_user(self):
        self.alone()
        self.lab[1].run("python3", "-c", GUESTS)
        for path in ("/etc/pve/qemu-server", "/etc/pve/.vmlist") * 2:
            count, error = self.lab[1].run("python3", "-c", HOARDER, path).split()
            self.assertEqual(error, "EMFILE")
            self.assertTrue(100 < int(count) < 400, count)

    def test_history_keeps_to_its_size(self):
        self.alone("--history-mib", "2")
        for count, size in ((2000, 1030), (400, 40000)):
            self.lab[1].run("python3", "-c", SWEEP, str(count), str(size), timeout=90)
            self.assertIn("moved-here", self.lab[1].run(self.lab[1].program("pvecm"), "log"))
            database, log = map(int, self.lab[1].run("sh", "-c", "stat -c %s /var/lib/pve-cluster/history.db*").split())
            self.assertLess(database, 2.2 * 2**20)
            self.assertLess(log, 3 * 2**20)

    @long_only
    def test_a_stalled_disk_costs_little_memory_and_most_of_it_returns(self):
        def mib():
            return int(self.lab[1].run("awk", "/^RssAnon/ {print $2}",
                                       "/proc/%s/status" % self.lab[1].cfsd.pid())) / 1024

        def save(count, size):
            self.lab[1].run("python3", "-c", SAVES, str(count), str(size), timeout=120)
        lab = self.configured(1, UDPU, quorum="files_follow_quorum: yes\nfiles_disk_wait: 0\n")
        lab.start_ring()
        lab[1].mount(env=files.SLOW_SYNCS)
        lab.wait_writable([1], 20)
        save(2000, 10)
        before = mib()
        lab[1].run("sh", "-c", "echo 1000000 >/run/sync_ms")
        save(4000, 10)
        self.assertIn("busy", lab[1].run("sh", "-c", "! %s log 2>&1" % lab[1].program("pvecm")))
        self.assertLess(mib(), before + 15)
        save(2000, 30000)
        self.assertGreater(mib(), before + 55)
        lab[1].run("rm", "/run/sync_ms")
        wait_for("the memory's return", lambda: mib() < before + 25, 60)

    def test_kills_leave_no_shared_memory(self):
        def servers():
            return {name.split("-")[1] for name in self.lab[1].run("ls", "/dev/shm").split()}

        lab = self.cluster(1, UDPU)
        old = servers()
        self.assertTrue(old)
        lab[1].run("kill", "-STOP", str(lab[1].cfsd.pid()))
        lab[1].totemd.kill()
        lab[1].cfsd.kill()
        wait_for("the end of totemd", lambda: not old & set(lab[1].run("ls", "/proc").split()), 10)
        lab.start_ring()
        lab.wait_members([1], 15)
        self.assertEqual(servers() & old, set())


if __name__ == "__main__":
    unittest.main()
