#!/usr/bin/env python3
"""A write's result is the truth: on a node that is cut off, is killed, shares a file, or runs out of disk."""

import errno
import os
import subprocess
import time
import unittest

import files
import harness
from corosync_conf import UDPU
from files import MOUNT
from harness import PVECM
from lab import ClusterTest

# Opens PATH with the named FLAGS. For each line of input it writes that, lets a child close the file, and prints
# the errno of the write.
HOLDER = """
import os, sys
file = os.open(sys.argv[1], sum(getattr(os, flag) for flag in sys.argv[2:]))
print('open', flush=True)
for line in sys.stdin:
    error = 0
    try:
        os.write(file, line.encode())
    except OSError as failure:
        error = failure.errno
    if os.fork() == 0:
        os._exit(0)
    os.wait()
    print(error, flush=True)
"""


class Writes(ClusterTest):
    def hold(self, node, name, *flags):
        holder = self.lab[node].popen("python3", "-c", HOLDER, MOUNT + "/" + name, "O_WRONLY",
                                      "O_CREAT", *flags, stdin=subprocess.PIPE)
        self.addCleanup(holder.stdin.close)
        self.assertEqual(holder.stdout.readline().strip(), "open")
        return holder

    def write_through(self, holder, line):
        print(line, file=holder.stdin, flush=True)
        return int(holder.stdout.readline())

    def appends_of_two_nodes_are_all_there(self):
        script = 'for i in $(seq 200); do echo "node$0 line $i" >>%s/log || exit; done' % MOUNT
        harness.finish([self.lab[node].popen("sh", "-c", script, str(node)) for node in (1, 2)], 60)
        for node in 1, 2:
            self.lab.spread(node, 3)
        lines = self.lab[3].read("log").splitlines()
        self.assertEqual(len(lines), 400)
        for name in "node1", "node2":
            self.assertEqual([line for line in lines if line.startswith(name)],
                             ["%s line %d" % (name, i) for i in range(1, 201)])

    def limits_are_taken_as_people_write_them(self):
        def write(text):
            script = 'printf "$0" 2>/dev/null >%s/.limits' % MOUNT  # bash writes each line by itself
            return self.lab[1].popen("bash", "-c", script, text).wait(30)
        forms = ("inodes %d\r\n", "inodes %d \n", "\n inodes\t%d\n\n", "\ufeffinodes %d\n",
                 "inodes %d\nname_bytes 256\n")
        for number, form in enumerate(forms, 300000):
            self.assertEqual(write(form % number), 0, form)
            self.assertIn("inodes %d\n" % number, self.lab[1].read(".limits"))
        before = self.lab[1].read(".limits")
        for text, why in (("inodes 30", "end the last line with a newline"), ("inodes 1M\n", "each line must be"),
                          ("inodes 0\n", "file_bytes must be at most")):
            self.assertNotEqual(write(text), 0)
            self.lab[1].cfsd.wait_log('.limits" failed: Invalid argument; ' + why)
        self.assertEqual(self.lab[1].read(".limits"), before)

    def a_write_survives_the_death_of_cfsd(self):
        self.assertEqual(self.write_through(self.hold(1, "synced", "O_SYNC"), "stored"), 0)
        self.lab[1].cfsd.kill()
        self.lab.wait_status([2], writable=True, synced=[2, 3])
        self.assertEqual(self.lab[2].read("synced"), "stored\n")
        self.lab[1].mount()
        self.lab.wait_status([1, 2, 3], writable=True, synced=[1, 2, 3])

    def a_write_that_is_cut_off_fails(self):
        self.lab[1].write("cut", "before\n")
        holder = self.hold(1, "forked")
        self.lab.partition([1], [2, 3])
        start = time.monotonic()
        shell = self.lab[1].popen("sh", "-c", "echo x >>%s/cut" % MOUNT)
        self.assertIn(self.write_through(holder, "x"), (errno.ETIMEDOUT, errno.EACCES))
        self.assertNotEqual(shell.wait(30), 0)
        self.assertLess(time.monotonic() - start, 12, "the ring notices within 3.6 s, and writes wait as long again")
        for name in "cut", "forked":
            self.lab[1].cfsd.wait_log('writing to "%s/%s" failed: ' % (MOUNT, name))

    def a_file_of_the_discarded_side_is_stale(self):
        """Node 1 is still cut off."""
        self.lab.wait_members([1], 15, quorate=False)
        self.lab[1].run(PVECM, "expected", "1", "-yes")
        self.lab.wait_writable([1, 2, 3], 20)
        holder = self.hold(1, "minority")
        self.lab[2].write("majority", "kept")
        self.lab.heal()
        self.lab.wait_status([1, 2, 3], 30, writable=True, synced=[1, 2, 3])
        self.assertEqual(self.write_through(holder, "overwritten"), errno.ESTALE)
        self.assertEqual(self.lab[1].read("majority"), "kept")
        self.assertEqual(self.lab[1].read("cut"), "before\n")

    def test_three_nodes(self):
        self.cluster(3, UDPU)
        self.appends_of_two_nodes_are_all_there()
        self.limits_are_taken_as_people_write_them()
        self.a_write_survives_the_death_of_cfsd()
        self.a_write_that_is_cut_off_fails()
        self.a_file_of_the_discarded_side_is_stale()

    def test_a_full_disk_gives_the_true_result(self):
        lab = self.configured(3, UDPU)
        state = os.path.dirname(files.DATABASE)
        lab[3].run("sh", "-c", "mkdir -p %s && mount -t tmpfs -o size=3m tmpfs %s" % (state, state))
        lab.start_ring()
        for node in 1, 2, 3:
            lab[node].mount()
        lab.wait_status([1, 2, 3], 30, writable=True, synced=[1, 2, 3])
        holder = self.hold(3, "log", "O_APPEND")
        lab[3].run("sh", "-c", "head -c 100M /dev/zero >%s/other" % state, check=False)
        start = time.monotonic()
        line, written = "x" * 20000, 0
        while (error := self.write_through(holder, line)) == 0:
            written += len(line) + 1
        self.assertEqual(error, errno.ENOSPC)
        self.assertLess(time.monotonic() - start, 8)
        self.assertEqual(len(lab[1].read("log")), written)


if __name__ == "__main__":
    unittest.main()
