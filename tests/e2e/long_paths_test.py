#!/usr/bin/env python3
"""Paths in /etc/pve at and beyond the 4096 bytes that a backup can hold."""

import unittest

import files
import harness
from corosync_conf import UDPU
from harness import wait_for
from lab import ClusterTest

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


class LongPaths(ClusterTest):
    def is_reported(self):
        return "path_too_long" in self.lab[1].pvecm("explain", "-json", check=False)

    def test_the_longest_path_can_be_backed_up_and_restored(self):
        lab = self.cluster(1, UDPU, quorum="files_follow_quorum: yes")
        lab[1].write("note", "")
        lab[1].pvecm("backup", "/run/empty")
        lab[1].run("python3", "-c", DESCEND + AT_THE_LIMIT)
        lab[1].pvecm("backup", "/run/backup")
        self.assertFalse(self.is_reported())

        listing = "find top -printf '%p %m %s\\n' | sort"
        before = lab[1].in_mount(listing)
        lab[1].pvecm("restore", "/run/backup", "-to", "/run/copy")
        self.assertEqual(lab[1].run("sh", "-ec", "cd /run/copy; find top | sort"), lab[1].in_mount("find top | sort"))
        lab[1].in_mount("rm -r top")
        lab[1].pvecm("restore", "/run/backup", files.MOUNT + "/top/" + ("ä" * 125 + "/") * 16 + "f" * 75)
        lab[1].pvecm("restore", "/run/backup")
        self.assertEqual(lab[1].in_mount("stat -c %a top"), "700\n")  # as any directory that was removed
        lab[1].in_mount("chmod -R g+r top")
        self.assertEqual(lab[1].in_mount(listing), before)
        lab[1].pvecm("restore", "/run/empty", "-yes")
        self.assertNotIn("top", lab[1].listing())

    @harness.long_only
    def test_a_stored_longer_path_is_named_and_can_be_shortened_or_removed(self):
        lab = self.cluster(1, UDPU, token=3000)
        lab[1].pvecm("backup", "/run/early")
        for number, remedy in enumerate(("rm -r top", "mv top to; mv to t")):
            lab[1].cfsd.stop()
            lab[1].shell("cd %s; rm *.db*; install -m 600 %s/tests/data/long_path/cfs.db ."
                         % (files.STATE, harness.SOURCE))
            lab[1].mount()
            lab.wait_writable([1], 20)
            wait_for("the problem", self.is_reported, 20)
            self.assertIn("/etc/pve/top/", lab[1].pvecm("explain", check=False))
            for words in ("backup", "/run/deep"), ("restore", "/run/early", "-yes"):
                self.assertIn('It begins with "/top/', lab[1].pvecm(*words, status=1))
            lab[1].in_mount(remedy)
            wait_for("its end", lambda: not self.is_reported(), 20)
            lab[1].pvecm("backup", "/run/backup%d" % number)


if __name__ == "__main__":
    unittest.main()
