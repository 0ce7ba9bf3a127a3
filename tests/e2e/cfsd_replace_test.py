#!/usr/bin/env python3
"""Files are replaced with Proxmox's calls, which files_follow_quorum makes one operation."""

import json
import os
import unittest

import harness
from corosync_conf import UDPU
from files import DATABASE, MOUNT
from harness import wait_for
from lab import ClusterTest

GUEST = "nodes/node1/qemu-server/100.conf"
# Replaces file ARGV[1] with each further argument. At the text "wait" it says the temporary name, and reads a line
# before the rename. Prints the errors, and how many replaces took so long that their file was stored meanwhile.
REPLACE = """
import errno, json, os, sys, time
path, errors, slow = sys.argv[1], [], 0
temporary = '%s.tmp.%d' % (path, os.getpid())
for text in sys.argv[2:]:
    began = time.monotonic()
    try:
        fd = os.open(temporary, os.O_WRONLY | os.O_CREAT | os.O_EXCL)
        os.write(fd, text.encode())
        os.close(fd)
        if text == 'wait':
            print(os.path.basename(temporary), flush=True)
            sys.stdin.readline()
        os.rename(temporary, path)
    except OSError as error:
        errors.append(errno.errorcode[error.errno])
        if os.path.exists(temporary):
            os.unlink(temporary)
    slow += time.monotonic() - began > 0.9
print(json.dumps({'errors': errors, 'slow': slow}))
"""
COUNT_RECORDS = """
import sqlite3, sys
print(sqlite3.connect(sys.argv[1]).execute("select count(*) from record where cast(subject as text) like ?",
                                           [sys.argv[2] + '%']).fetchone()[0])
"""


class Replace(ClusterTest):
    def replace(self, node, name, *texts):
        return json.loads(self.lab[node].run("python3", "-c", REPLACE, MOUNT + "/" + name, *texts))

    def begin_replace(self, name):
        """On node 1. Returns the temporary name, and a function that renames the file and returns the errors."""
        child = self.lab[1].popen("python3", "-c", REPLACE, MOUNT + "/" + name, "wait", stdin=harness.subprocess.PIPE)
        return child.stdout.readline().strip(), lambda: json.loads(child.communicate("\n", timeout=60)[0])["errors"]

    def guests(self, node):
        return json.loads(self.lab[node].read(".vmlist"))["ids"]

    def others_see_what_three_changes_do(self):
        self.assertEqual(self.replace(1, GUEST, "first")["errors"], [])
        self.lab.spread(1, 2)
        before, guest = self.lab[2].status()["version"], self.guests(2)["100"]
        texts = ["memory: %d" % size for size in range(10)]
        done = self.replace(1, GUEST, *texts)
        self.lab.spread(1, 2, 3)
        self.assertEqual((done["errors"], self.lab[2].read(GUEST)), ([], texts[-1]))
        self.assertEqual(self.lab[2].status()["version"], before + 3 * len(texts))
        self.assertGreater(self.guests(2)["100"]["version"], guest["version"])
        self.assertEqual(self.lab[2].listing(os.path.dirname(GUEST)), ["100.conf"])
        log = json.loads(self.lab[2].run(os.path.join(harness.BIN, "pvecm"), "log", "-json", GUEST))["changes"]
        self.assertEqual([(each["action"], each["node"]["name"]) for each in log],
                         [("changed", "node1")] * len(texts) + [("created", "node1")])

    def a_replace_is_one_operation(self):
        done = self.replace(1, "counted", *"abcdefghij")
        self.lab[1].write("large", "x" * 2000)  # this moves the journal into the tables
        self.lab.spread(1, 3)
        self.lab[3].cfsd.stop()
        operations = int(self.lab[3].run("python3", "-c", COUNT_RECORDS, DATABASE, "/counted"))
        self.assertTrue(10 <= operations <= 10 + 2 * done["slow"], (operations, done))
        self.lab[3].mount()
        self.lab.wait_status([1, 2, 3], writable=True, synced=[1, 2, 3])

    def a_guest_gets_no_second_configuration(self):
        self.assertEqual(self.replace(2, "nodes/node2/qemu-server/100.conf", "twin")["errors"], ["EEXIST"])
        self.assertEqual(self.lab[2].listing("nodes/node2/qemu-server"), [])

    def the_configuration_is_installed(self):
        text = self.lab.conf().replace("  version: 2\n", "  version: 2\n  config_version: 77\n")
        self.assertEqual(self.replace(1, "corosync.conf", text)["errors"], [])
        wait_for("the new file on node 2", lambda: self.lab[2].read("/etc/corosync/corosync.conf") == text, 20)

    def a_file_that_waits_is_stored(self):
        temporary, rename = self.begin_replace("slow")
        wait_for("the file on node 2", lambda: temporary in self.lab[2].listing(), 20)
        self.assertEqual(self.lab[2].read(temporary), "wait")
        self.assertEqual((rename(), self.lab[1].read("slow")), ([], "wait"))

    def a_restart_leaves_the_old_or_the_new_content(self):
        self.lab[1].write("kept", "old")
        rename = self.begin_replace("kept")[1]
        self.lab[1].cfsd.kill()
        self.lab[1].mount()
        self.lab.wait_status([1, 2, 3], writable=True, synced=[1, 2, 3])
        self.assertIn((rename(), self.lab[1].read("kept")), [(["ENOENT"], "old"), ([], "wait")])

    def only_a_new_or_removed_name_changes_the_time_of_the_directory(self):
        def times_after(script):
            self.lab[1].run("sh", "-ec", "cd %s/timed; %s" % (MOUNT, script))
            self.lab.spread(1, 2)
            return {int(self.lab[node].run("stat", "-c", "%Y", MOUNT + "/timed")) for node in (1, 2)}

        self.lab[1].run("mkdir", MOUNT + "/timed")
        for script in "touch new", "mv new other", "mv other status", "mkdir sub", "rm status":
            self.assertEqual(times_after("touch status; touch -d @1000 ."), {1000})
            self.assertEqual(self.replace(1, "timed/status", "deferred")["errors"], [])
            self.assertEqual(times_after("echo stored >status.tmp.7; mv status.tmp.7 status; chmod 700 ."), {1000})
            self.assertGreater(min(times_after(script)), 1000, script)
        self.replace(1, "timed/status", "new", "replaced")
        self.assertEqual(times_after("touch -d @2000 ."), {2000})
        self.replace(1, "timed/first", "a new name")
        self.assertGreater(min(times_after("true")), 2000)

    def backups_see_a_replaced_and_a_renamed_file(self):
        def copies():
            self.lab.spread(1, 2)
            return self.lab[2].run("sh", "-ec", """cd /run; mkdir -p by-tar; rsync -a --delete $0/saved by-rsync
                tar -g /run/snapshot -cf level.tar -C $0 saved; tar -Gxf level.tar -C by-tar
                for copy in by-*; do (cd $copy/saved; grep -r .); done""", MOUNT).split()

        self.lab[1].run("sh", "-ec", "mkdir $0; cd $0; echo old >file; touch -d @1000 file .", MOUNT + "/saved")
        self.assertEqual(copies(), ["file:old"] * 2)
        self.replace(1, "saved/file", "new")
        self.assertEqual(copies(), ["file:new"] * 2)
        self.lab[1].run("mv", MOUNT + "/saved/file", MOUNT + "/saved/renamed")
        self.assertEqual(copies(), ["renamed:new"] * 2)

    def test_replacing_files(self):
        lab = self.cluster(3, UDPU, quorum="files_follow_quorum: yes\n")
        lab.wait_status([1, 2, 3], synced=[1, 2, 3])
        lab[1].run("mkdir", "-p", *("%s/nodes/node%d/qemu-server" % (MOUNT, node) for node in (1, 2)))
        self.others_see_what_three_changes_do()
        self.a_replace_is_one_operation()
        self.a_guest_gets_no_second_configuration()
        self.a_file_that_waits_is_stored()
        self.only_a_new_or_removed_name_changes_the_time_of_the_directory()
        self.backups_see_a_replaced_and_a_renamed_file()
        self.a_restart_leaves_the_old_or_the_new_content()
        self.the_configuration_is_installed()


if __name__ == "__main__":
    unittest.main()
