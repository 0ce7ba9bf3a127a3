#!/usr/bin/env python3
"""Memory and disk space of the daemons stay bounded."""

import unittest

import files
from harness import OURS, long_only, wait_for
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


class Bounds(files.FilesTest):
    def alone(self, *words):
        self.lab = self.cluster([OURS])
        self.start(1, "-l", *words)

    def test_open_handles_of_one_user(self):
        self.alone()
        self.lab.run(1, "python3", "-c", GUESTS)
        for path in ("/etc/pve/qemu-server", "/etc/pve/.vmlist") * 2:
            count, error = self.lab.run(1, "python3", "-c", HOARDER, path).split()
            self.assertEqual(error, "EMFILE")
            self.assertTrue(100 < int(count) < 400, count)

    def test_history_keeps_to_its_size(self):
        self.alone("--history-mib", "2")
        for count, size in ((2000, 1030), (400, 40000)):
            self.lab.run(1, "python3", "-c", SWEEP, str(count), str(size), timeout=90)
            self.assertIn("moved-here", self.lab.run(1, self.lab.program(1, "pvecm"), "log"))
            database, log = map(int, self.lab.run(1, "sh", "-c", "stat -c %s /var/lib/pve-cluster/history.db*").split())
            self.assertLess(database, 2.2 * 2**20)
            self.assertLess(log, 3 * 2**20)

    @long_only
    def test_a_stalled_disk_costs_little_memory_and_most_of_it_returns(self):
        def mib():
            return int(self.lab.run(1, "awk", "/^RssAnon/ {print $2}", "/proc/%s/status" % self.pid(1))) / 1024

        def save(count, size):
            self.lab.run(1, "python3", "-c", SAVES, str(count), str(size), timeout=120)
        self.lab = self.cluster([OURS], quorum="files_follow_quorum: yes\nfiles_disk_wait: 0\n")
        self.lab.start()
        self.start(1, env=files.SLOW_SYNCS)
        self.wait_writable([1])
        save(2000, 10)
        before = mib()
        self.lab.run(1, "sh", "-c", "echo 1000000 >/run/sync_ms")
        save(4000, 10)
        self.assertIn("busy", self.lab.run(1, "sh", "-c", "! %s log 2>&1" % self.lab.program(1, "pvecm")))
        self.assertLess(mib(), before + 15)
        save(2000, 30000)
        self.assertGreater(mib(), before + 55)
        self.lab.run(1, "rm", "/run/sync_ms")
        wait_for("the memory's return", lambda: mib() < before + 25, 60)

    def test_kills_leave_no_shared_memory(self):
        def servers():
            return {name.split("-")[1] for name in self.lab.run(1, "ls", "/dev/shm").split()}

        self.ring([OURS])
        old = servers()
        self.assertTrue(old)
        self.lab.run(1, "kill", "-STOP", self.pid(1))
        self.lab.kill(1)
        self.kill(1)
        wait_for("the end of totemd", lambda: not old & set(self.lab.run(1, "ls", "/proc").split()), 10)
        self.lab.start()
        self.lab.wait_members([1], 15)
        self.assertEqual(servers() & old, set())


if __name__ == "__main__":
    unittest.main()
