#!/usr/bin/env python3
"""Reads never go back at a restart, equal renames have one winner, and a closed file stays closed when replaced."""

import json
import signal
import time
import unittest

import harness
from files import MOUNT
from lab import ClusterTest
from proxmox_lab import proxmox_cluster, wait_regular
from slow_disk_lab import SLOW, end_stall, syncs_take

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


class Guarantees(ClusterTest):
    def group_reads(self, node, name):
        script = "setpriv --reuid 33 --regid 33 --clear-groups cat %s/%s >/dev/null 2>&1; echo $?" % (MOUNT, name)
        return self.lab[node].run("sh", "-c", script).strip() == "0"

    def a_replaced_file_stays_closed(self):
        self.lab[1].in_mount("echo old >secret; chmod 600 secret; tar cf /run/secret.tar secret; echo new >/run/new")
        for script in ("echo new >new; mv new secret", AS_PROXMOX, "sed -i s/new/newer/ secret",
                       "tar xf /run/secret.tar", "cp --remove-destination /run/new secret", "cp -b /run/new secret",
                       "echo new >new; mv -b new secret"):
            self.lab[1].in_mount(script)
            self.lab.spread(1, 2)
            self.assertFalse(self.group_reads(2, "secret"), script)
        self.lab[2].in_mount("echo new >new; chmod 644 new; mv new secret")
        self.lab.spread(2, 1)
        self.assertTrue(self.group_reads(1, "secret"))

    def equal_renames_have_one_winner(self, count):
        self.lab[1].in_mount("mkdir race; cd race; touch $(seq 0 %d)" % (count - 1))
        self.lab.spread(1, 2, 3)
        renamers = [self.lab[node].popen("python3", "-c", RENAMER, MOUNT + "/race", str(count),
                                         stdin=harness.subprocess.PIPE) for node in NODES]
        self.assertEqual([each.stdout.readline() for each in renamers], ["ready\n"] * 3)
        start = time.time() + 0.05
        for each in renamers:
            print(start, file=each.stdin, flush=True)
        won = [number for each in renamers for number in json.loads(each.communicate(timeout=120)[0])]
        self.assertEqual(sorted(won), list(range(count)))

    def reads_do_not_go_back_at_a_restart(self, sync_ms):
        self.lab[1].write("counter", "old")
        syncs_take(self.lab, sync_ms, 1)
        self.lab[1].in_mount("printf one 1<>counter; printf two 1<>counter")
        self.lab[1].cfsd.kill()
        # Whatever the last run had stored, the next one begins without this write.
        self.lab.wait_status([2, 3], writable=True, synced=[2, 3])
        self.lab[2].write("counter", "three")
        reader = self.lab[1].popen("python3", "-c", READER, MOUNT + "/counter", "three")
        self.assertEqual(reader.stdout.readline(), "reading\n")
        self.lab[1].mount()
        self.assertEqual(json.loads(reader.communicate(timeout=60)[0]), ["three"])
        end_stall(self.lab, 1)
        wait_regular(self.lab, NODES)

    def assert_files_without_a_wait(self):
        before = self.lab[1].cfsd.log().count("has not caught up")
        self.lab[1].mount()
        self.assertEqual(self.lab[1].read("counter"), "three")
        self.assertEqual(self.lab[1].cfsd.log().count("has not caught up"), before)

    def a_start_waits_only_where_it_can_catch_up(self):
        self.lab[1].cfsd.stop()
        self.lab[1].totemd.signal(signal.SIGSTOP)
        self.lab[1].mount()
        self.lab[1].totemd.signal(signal.SIGCONT)
        self.assertIn("has not caught up within 2 s", self.lab[1].cfsd.log())
        wait_regular(self.lab, NODES)
        for node in NODES:
            self.lab[node].cfsd.stop()
        self.assert_files_without_a_wait()  # no other cfsd
        self.lab[1].cfsd.stop()
        for node in NODES:
            self.lab[node].totemd.stop()
        self.assert_files_without_a_wait()  # no ring daemon
        self.lab[1].cfsd.stop()
        self.lab[1].totemd.start()
        self.assert_files_without_a_wait()  # no quorum

    def test_guarantees(self):
        proxmox_cluster(self, 3, **SLOW)
        wait_regular(self.lab, NODES)
        self.a_replaced_file_stays_closed()
        self.equal_renames_have_one_winner(3000 if harness.FULL else 200)
        for sync_ms in [100, 400, 900] if harness.FULL else [100]:
            self.reads_do_not_go_back_at_a_restart(sync_ms)
        self.a_start_waits_only_where_it_can_catch_up()


if __name__ == "__main__":
    unittest.main()
