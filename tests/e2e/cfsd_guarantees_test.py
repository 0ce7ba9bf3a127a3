#!/usr/bin/env python3
"""Reads never go back at a restart, equal renames have one winner, and a closed file stays closed when replaced."""

import json
import signal
import time
import unittest

import harness
import slow_disk_lab
from files import MOUNT

NODES = [1, 2, 3]
# Reads the file until it has seen the text ARGV[2] on a new mount. Prints all texts that it has seen.
READER = """
import json, os, sys, time
path, wanted, seen = sys.argv[1], sys.argv[2], set()
print('reading', flush=True)
while wanted not in seen:
    try:
        with open(path) as file:
            seen.add(file.read())
    except OSError:
        pass
    time.sleep(0.001)
print(json.dumps(sorted(seen)))
"""
# Renames N to N.new in the directory, for each N below ARGV[2], at the same instants as the other nodes do. The offsets
# vary, so that one node's rename meets every step of another's. Prints those that it has won.
RENAMER = """
import json, os, random, sys, time
os.chdir(sys.argv[1])
print('ready', flush=True)
start, won = float(input()), []
for i in range(int(sys.argv[2])):
    time.sleep(max(0, start + i * 0.01 + random.random() * 0.002 - time.time()))
    try:
        os.rename(str(i), '%d.new' % i)
        won.append(i)
    except FileNotFoundError:
        pass
print(json.dumps(won))
"""
AS_PROXMOX = """python3 -c "
import os
temporary = 'secret.tmp.%d' % os.getpid()
os.write(os.open(temporary, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o644), b'new')
os.rename(temporary, 'secret')" """


class Guarantees(slow_disk_lab.SlowDiskTest):
    def group_reads(self, node, name):
        script = "setpriv --reuid 33 --regid 33 --clear-groups cat %s/%s >/dev/null 2>&1; echo $?" % (MOUNT, name)
        return self.lab.run(node, "sh", "-c", script).strip() == "0"

    def a_replaced_file_stays_closed(self):
        self.in_mount(1, "echo old >secret; chmod 600 secret; tar cf /run/secret.tar secret; echo new >/run/new")
        for script in ("echo new >new; mv new secret", AS_PROXMOX, "sed -i s/new/newer/ secret",
                       "tar xf /run/secret.tar", "cp --remove-destination /run/new secret", "cp -b /run/new secret",
                       "echo new >new; mv -b new secret"):
            self.in_mount(1, script)
            self.spread(1, 2)
            self.assertFalse(self.group_reads(2, "secret"), script)
        self.in_mount(2, "echo new >new; chmod 644 new; mv new secret")
        self.spread(2, 1)
        self.assertTrue(self.group_reads(1, "secret"))

    def equal_renames_have_one_winner(self, count):
        self.in_mount(1, "mkdir race; cd race; touch $(seq 0 %d)" % (count - 1))
        self.spread(1, 2, 3)
        renamers = [self.lab.popen(node, "python3", "-c", RENAMER, MOUNT + "/race", str(count),
                                   stdin=harness.subprocess.PIPE) for node in NODES]
        self.assertEqual([each.stdout.readline() for each in renamers], ["ready\n"] * 3)
        start = time.time() + 0.05
        for each in renamers:
            print(start, file=each.stdin, flush=True)
        won = [number for each in renamers for number in json.loads(each.communicate(timeout=120)[0])]
        self.assertEqual(sorted(won), list(range(count)))

    def reads_do_not_go_back_at_a_restart(self, sync_ms):
        self.write(1, "counter", "old")
        self.syncs_take(sync_ms, 1)
        self.in_mount(1, "printf one 1<>counter; printf two 1<>counter")
        self.kill(1)
        # Whatever the last run had stored, the next one begins without this write.
        self.wait_status([2, 3], writable=True, synced=[2, 3])
        self.write(2, "counter", "three")
        reader = self.lab.popen(1, "python3", "-c", READER, MOUNT + "/counter", "three")
        self.assertEqual(reader.stdout.readline(), "reading\n")
        self.start(1)
        self.assertEqual(json.loads(reader.communicate(timeout=60)[0]), ["three"])
        self.end_stall(1)
        self.wait_regular(NODES)

    def assert_files_without_a_wait(self):
        before = self.log(1).count("has not caught up")
        self.start(1)
        self.assertEqual(self.read(1, "counter"), "three")
        self.assertEqual(self.log(1).count("has not caught up"), before)

    def a_start_waits_only_where_it_can_catch_up(self):
        self.stop(1)
        self.lab.signal(1, signal.SIGSTOP)
        self.start(1)
        self.lab.signal(1, signal.SIGCONT)
        self.assertIn("has not caught up within 2 s", self.log(1))
        self.wait_regular(NODES)
        for node in NODES:
            self.stop(node)
        self.assert_files_without_a_wait()  # no other cfsd
        self.stop(1)
        for node in NODES:
            self.lab.stop(node)
        self.assert_files_without_a_wait()  # no ring daemon
        self.stop(1)
        self.lab.start(1)
        self.assert_files_without_a_wait()  # no quorum

    def test_guarantees(self):
        self.begin(3)
        self.wait_regular(NODES)
        self.a_replaced_file_stays_closed()
        self.equal_renames_have_one_winner(3000 if harness.FULL else 200)
        for sync_ms in [100, 400, 900] if harness.FULL else [100]:
            self.reads_do_not_go_back_at_a_restart(sync_ms)
        self.a_start_waits_only_where_it_can_catch_up()


if __name__ == "__main__":
    unittest.main()
