#!/usr/bin/env python3
"""Three nodes take over pmxcfs's databases, are backed up and restored, and hand the files back."""

import json
import os
import unittest

import files
import harness
import pmxcfs_db
from corosync_conf import UDPU
from files import STATE
from lab import ClusterTest

NODES = (1, 2, 3)
CONFIG_DB = STATE + "/config.db"
GUEST = "nodes/node1/qemu-server/100.conf"
LISTING = ("cd /etc/pve && find . -mindepth 1 ! -type l ! -path './.*' -printf '%p %m\\n' | sort && "
           "find . -type f ! -path './.*' -exec sha256sum {} + | sort")
NO_CHECKSUM = "DROP TABLE quorate_backup; "
NESTED = ("WITH RECURSIVE n(i) AS (SELECT 1000 UNION ALL SELECT i + 1 FROM n WHERE i < 101000) "
          "INSERT INTO tree SELECT i, iif(i = 1000, 0, i - 1), i, 1, 1, 4, 'd', NULL FROM n")
# What is done to a backup, and what the refusal says.
DAMAGE = [("DELETE FROM tree", "all its rows are gone"),
          ("DELETE FROM tree WHERE inode != 0", "do not match its checksum"),
          ("DELETE FROM tree WHERE inode != 0; UPDATE tree SET version = version + 1", "holds no files"),
          (NO_CHECKSUM + "DELETE FROM tree", "holds no files"),
          (NO_CHECKSUM + "DELETE FROM tree WHERE inode != 0 AND type = 8", "holds no files"),
          (NESTED, "a path may have 4096 bytes")]


class Takeover(ClusterTest):
    def give_config_db(self, node, more):
        path = os.path.join(self.lab.state, "config%d.db" % node)
        pmxcfs_db.write(path, [("corosync.conf", self.lab.conf().encode()), (GUEST, b"memory: 512\n"),
                               ("nodes/node2/qemu-server/101.conf", b""), ("priv/key", bytes(range(256)) * 800),
                               *more])
        self.lab[node].shell("mkdir -p %s && cp %s %s" % (STATE, path, CONFIG_DB))

    def take_over(self):
        lab = self.configured([harness.OURS] * len(NODES), UDPU)
        lab.start_ring()
        self.give_config_db(1, [("storage.cfg", b"stale\n")])
        for node in (2, 3):
            self.give_config_db(node, [("storage.cfg", b"newest\n"), ("user.cfg", b"anna\n")])
        for node in NODES:
            lab[node].mount()
            self.assertIn("imported %s: " % CONFIG_DB, lab[node].cfsd.log())
        lab.wait_status(NODES, 30, writable=True, synced=list(NODES))
        self.assertEqual([lab[node].read("storage.cfg") for node in NODES], ["newest\n"] * 3)
        lab[1].pvecm("conflict", "restore", "-to", "/run/saved")
        self.assertEqual(lab[1].run("sh", "-ec", "cat /run/saved/storage.cfg"), "stale\n")
        lab[1].pvecm("conflict", "dismiss", "-yes")

    def back_up_and_restore(self):
        self.lab[1].run("sh", "-ec", "cd /etc/pve && chmod 600 user.cfg && mkdir hidden open && chmod 700 hidden")
        before = self.lab[1].run("sh", "-ec", LISTING)
        self.assertEqual(json.loads(self.lab[1].pvecm("backup", "/run/backup.db", "-json"))["entries"], 14)
        self.assertEqual(self.lab[1].run("sh", "-ec", "stat -c %a /run/backup.db*"), "600\n")
        self.assertIn("-force replaces it", self.lab[1].pvecm("backup", "/run/backup.db", status=255))
        self.assertIn("is inside /etc/pve", self.lab[1].pvecm("backup", "/etc/pve/backup.db", status=255))
        self.lab.spread(1, 2)
        self.lab[2].run("sh", "-ec",
                        "cd /etc/pve && echo bad >storage.cfg && rm -r priv/key user.cfg hidden && mkdir -p user.cfg/x "
                        "&& chmod 700 open && mv %s nodes/node2/qemu-server/" % GUEST)
        self.lab.spread(2, 1)
        damaged = self.lab[1].run("sh", "-ec", LISTING)
        self.assertIn("replace: /etc/pve/storage.cfg", self.lab[1].pvecm("restore", "/run/backup.db", "-dry-run"))
        self.assertIn("nothing was restored", self.lab[1].pvecm("restore", "/run/backup.db", status=255))
        self.assertEqual(self.lab[1].run("sh", "-ec", LISTING), damaged)
        self.assertEqual(self.lab[1].run("sh", "-ec", "%s restore /run/backup.db storage.cfg -yes 2>/dev/null"
                                         % harness.PVECM), "replaced: /etc/pve/storage.cfg\n")
        for directory, path in (("/etc/pve/priv", "key"), ("/etc/pve/nodes", "../priv/key"), ("/run", "priv/key"),
                                ("/etc/pve/nodes", "priv/key")):
            self.assertEqual(self.lab[1].run("sh", "-ec", "cd %s; %s/pvecm restore /run/backup.db %s -dry-run"
                                             % (directory, harness.BIN, path)), "create: /etc/pve/priv/key\n")
        for path in ".", "./priv/key", "y/..":
            self.assertIn("is not in the backup", self.lab[1].run(
                "sh", "-ec",
                "cd /etc/pve/user.cfg/x; ! %s/pvecm restore /run/backup.db %s -yes 2>&1" % (harness.BIN, path)))
        self.assertIn("chmod g+r /etc/pve/open\n", self.lab[1].pvecm("restore", "/run/backup.db", typed="yes\n"))
        self.lab[1].run("sh", "-ec", "chmod g+r /etc/pve/open")
        harness.wait_for("the restored files on node 3", lambda: self.lab[3].run("sh", "-ec", LISTING) == before, 10)
        self.assertIn("nothing to restore", self.lab[1].pvecm("restore", "/run/backup.db"))
        self.lab[1].pvecm("restore", "/run/backup.db", "qemu-server/100.conf", "-to", "/run/extracted")
        self.assertEqual(self.lab[1].run("sh", "-ec", "cat /run/extracted/" + GUEST), "memory: 512\n")

    def refuse_damaged_backups(self):
        before = self.lab[1].run("sh", "-ec", LISTING)
        for sql, error in DAMAGE:
            self.lab[1].shell("mkdir -p /run/bad; cp /run/backup.db /run/bad/config.db")
            self.lab[1].run("python3", "-c", "import sqlite3, sys; "
                            "sqlite3.connect('/run/bad/config.db').executescript(sys.argv[1])", sql)
            self.assertIn(error, self.lab[1].pvecm("restore", "/run/bad/config.db", "-yes", status=255))
            self.assertEqual(self.lab[1].run("sh", "-ec", LISTING), before)
        self.assertIn(error,
                      self.lab[1].run("sh", "-ec", "! %s --database /run/bad/cfs.db --import-pmxcfs 2>&1" % files.CFSD))

    def catch_up_without_a_copy(self):
        self.lab[3].cfsd.stop()
        self.lab[1].write("missed", "x")
        self.lab[3].mount()
        self.lab.wait_status(NODES, 30, writable=True, synced=list(NODES))
        self.assertEqual(self.lab[3].read("missed"), "x")
        for node in NODES:
            self.assertNotIn("cfs.db", self.lab[node].run("sh", "-ec", "ls %s/backup" % STATE))

    def hand_back_and_return(self):
        before = self.lab[1].run("sh", "-ec", LISTING)
        for node in NODES:
            self.lab[node].cfsd.stop()
        for node in NODES:
            self.assertIn('"/user.cfg": pmxcfs does not keep its chmod',
                          self.lab[node].run(files.CFSD, "--export-pmxcfs", CONFIG_DB))
        self.assertEqual(len({self.lab[node].run("sh", "-ec", "sha256sum " + CONFIG_DB) for node in NODES}), 1)
        for node in NODES:
            self.lab[node].run("python3", "-c", "import sqlite3, sys; sqlite3.connect(sys.argv[1]).executescript("
                               "'UPDATE tree SET version = version + 1 WHERE inode = 0')", CONFIG_DB)
            if node == 1:  # the others import it by themselves
                self.lab[node].run(files.CFSD, "--import-pmxcfs")
            self.lab[node].mount()
            self.assertIn("cfs.db.replaced.", self.lab[node].run("sh", "-ec", "ls %s/backup" % STATE))
        self.lab.wait_writable(NODES, 20)
        self.assertEqual(self.lab[2].run("sh", "-ec", LISTING), before)

    def test_there_and_back(self):
        self.take_over()
        self.back_up_and_restore()
        self.refuse_damaged_backups()
        self.catch_up_without_a_copy()
        self.hand_back_and_return()

    def test_config_db_has_each_change_within_seconds(self):
        """With the pause between exports, it would lack each for over 20 s."""
        lab = self.configured(1, UDPU)
        lab.start_ring()
        self.give_config_db(1, [("nodes/node1/lxc/%d.conf" % guest, b"x" * 500) for guest in range(200, 500)])
        lab[1].mount()
        lab.wait_writable([1], 20)
        for change in range(20 if harness.FULL else 3):
            lab[1].write("storage.cfg", "change %d" % change)
            harness.wait_for("change %d in config.db" % change, lambda: lab[1].run(
                "grep", "-ls", "change %d" % change, CONFIG_DB, check=False), 10)


if __name__ == "__main__":
    unittest.main()
