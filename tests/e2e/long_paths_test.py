#!/usr/bin/env python3
"""Paths in /etc/pve at and beyond the 4096 bytes that a backup can hold."""

import unittest

import files
import harness
from harness import OURS, wait_for

# Leaves the script in a directory whose path has 4020 bytes below /etc/pve.
DESCEND = """
import errno, os
os.chdir('/etc/pve')
for name in ['top'] + ['ä' * 125] * 16:
    os.mkdir(name)
    os.chdir(name)
"""

AT_THE_LIMIT = """
def refused(call, *words):
    try:
        call(*words)
    except OSError as error:
        return error.errno == errno.ENAMETOOLONG
open('f' * 75, 'w').close()
os.mkdir('d' * 75)
os.mkdir('e' * 73)
print('no room for a longer name', file=open('e' * 73 + '/f', 'w'), flush=True)
assert refused(os.mkdir, 'x' * 76)
assert refused(os.mknod, 'x' * 76)
assert refused(open, 'x' * 76, 'w')
assert refused(open, 'x' * 75 + '.tmp.%d' % os.getpid(), 'x')
assert refused(os.rename, 'f' * 75, 'x' * 76)
assert refused(os.rename, '/etc/pve/top', '/etc/pve/top2')
os.rename('/etc/pve/top', '/etc/pve/t')
os.rename('/etc/pve/t', '/etc/pve/top')
"""


class LongPaths(files.FilesTest):
    def is_reported(self):
        return "path_too_long" in self.pvecm(1, "explain", "-json", check=False)

    def test_the_longest_path_can_be_backed_up_and_restored(self):
        self.ring([OURS], quorum="files_follow_quorum: yes")
        self.write(1, "note", "")
        self.pvecm(1, "backup", "/run/empty")
        self.lab.run(1, "python3", "-c", DESCEND + AT_THE_LIMIT)
        self.pvecm(1, "backup", "/run/backup")
        self.assertFalse(self.is_reported())

        listing = "find top -printf '%p %m %s\\n' | sort"
        before = self.in_mount(1, listing)
        self.pvecm(1, "restore", "/run/backup", "-to", "/run/copy")
        self.assertEqual(self.shell(1, "cd /run/copy; find top | sort"), self.in_mount(1, "find top | sort"))
        self.in_mount(1, "rm -r top")
        self.pvecm(1, "restore", "/run/backup", files.MOUNT + "/top/" + ("ä" * 125 + "/") * 16 + "f" * 75)
        self.pvecm(1, "restore", "/run/backup")
        self.assertEqual(self.in_mount(1, listing), before)
        self.pvecm(1, "restore", "/run/empty", "-yes")
        self.assertNotIn("top", self.listing(1))

    @harness.long_only
    def test_a_stored_longer_path_is_named_and_can_be_shortened_or_removed(self):
        self.ring([OURS], token=3000)
        self.pvecm(1, "backup", "/run/early")
        for number, remedy in enumerate(("rm -r top", "mv top to; mv to t")):
            self.stop(1)
            self.shell(1, "cd %s; rm *.db*; install -m 600 %s/tests/data/long_path/cfs.db ."
                       % (files.STATE, harness.SOURCE))
            self.start(1)
            self.wait_writable([1])
            wait_for("the problem", self.is_reported, 20)
            self.assertIn("/etc/pve/top/", self.pvecm(1, "explain", check=False))
            for words in ("backup", "/run/deep"), ("restore", "/run/early", "-yes"):
                self.assertIn('It begins with "/top/', self.pvecm(1, *words, status=1))
            self.in_mount(1, remedy)
            wait_for("its end", lambda: not self.is_reported(), 20)
            self.pvecm(1, "backup", "/run/backup%d" % number)


if __name__ == "__main__":
    unittest.main()
