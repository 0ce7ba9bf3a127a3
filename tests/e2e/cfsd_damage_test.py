#!/usr/bin/env python3
"""cfs.db and its log are flipped, truncated or deleted, under a running cfsd or a stopped one."""

import collections
import os
import random
import unittest

import files
import harness
from corosync_conf import UDPU
from files import DATABASE, MOUNT, refused_start
from harness import wait_for
from lab import ClusterTest

LOG = DATABASE + "-wal"
STATE = os.path.dirname(DATABASE)
REWRITTEN = "The database was rewritten from memory"
FETCHED = "A new database gets the files from the other nodes"
# FILE HOW PER_MILLE BIT
DAMAGE = r"""
at=$(($(stat -c %s $1) * $3 / 1000))
case $2 in
delete) rm $1 ;;
truncate) truncate -s $at $1 ;;
flip) printf "\\$(printf %o $(($(od -An -tu1 -j$at -N1 $1) + 0 ^ 1 << $4)))" |
    dd of=$1 bs=1 seek=$at conv=notrunc status=none ;;
esac
"""


class DamageTest(ClusterTest):
    def setUp(self):
        self.cluster(3, UDPU)
        self.written = {}

    def shell(self, node, script, *words):
        return self.lab[node].run("bash", "-ec", script, "bash", *map(str, words))

    def damage(self, node, file, how, per_mille=500, bit=0):
        self.shell(node, DAMAGE, file, how, per_mille, bit)

    def keep(self, node, count=1, size=20):
        names = ["f%d" % (len(self.written) + i) for i in range(count)]
        self.shell(node, 'cd %s; for f; do echo ${f}%s >$f; done' % (MOUNT, "x" * size), *names)
        self.written.update({name: name + "x" * size for name in names})

    def has_all(self, node):
        self.lab.wait_writable([node], 30)
        lines = self.shell(node, "cd %s; grep -H . f*" % MOUNT).split()
        self.assertEqual(dict(line.split(":") for line in lines), self.written)

    def tool(self, node, name, *words):
        return self.lab[node].run(os.path.join(harness.BIN, name), *words, check=False)

    def wait_warning(self, node, cause, text):
        harness.wait_text("the metrics", lambda: self.tool(node, "totemctl", "metrics"), '{cause="%s"' % cause)
        harness.wait_text("explain", lambda: " ".join(self.tool(node, "totemctl", "explain").split()), text)


class Running(DamageTest):
    def test_all_nodes_rewrite_their_database(self):
        self.keep(1, 5)
        self.shell(1, "rm %s*" % DATABASE)
        self.damage(2, DATABASE, "truncate")
        self.damage(3, LOG, "flip", 0)
        for node in 1, 2, 3:
            self.lab[node].cfsd.wait_log(REWRITTEN)
        self.keep(2, 5)
        self.wait_warning(1, "store_repaired", "was damaged, and cfsd has replaced it")
        self.assertRegex(self.tool(1, "totemctl", "metrics"), r"(?m)^quorate_store_repairs_total\S* 1$")
        self.assertIn("by another cfsd", refused_start(self.lab[3], "--mount", "/run/other")[1])
        for node in 1, 2, 3:
            self.lab[node].cfsd.kill()
        for node in 1, 2, 3:
            self.lab[node].mount()
        for node in 1, 2, 3:
            self.has_all(node)
            self.assertNotIn(FETCHED, self.lab[node].cfsd.log())

    @harness.long_only
    def test_a_full_disk_delays_the_repair(self):
        self.lab[3].cfsd.stop()
        self.shell(3, "mount -t tmpfs -o size=3m tmpfs " + STATE)
        self.lab[3].mount()
        self.keep(1, 3)
        for running in True, False:
            self.has_all(3)
            if not running:
                self.lab[3].cfsd.stop()
            self.shell(3, "head -c 9M /dev/zero >%s/other || true" % STATE)
            self.damage(3, DATABASE, "delete" if running else "flip", 0)
            if not running:
                self.lab[3].cfsd.start()
            self.wait_warning(1, "store_unrepaired", "cannot write a new one")
            self.keep(1)
            self.shell(3, "rm %s/other" % STATE)
            self.lab[3].cfsd.wait_log(REWRITTEN if running else FETCHED)
        self.has_all(3)


class Stopped(DamageTest):
    def lose_writes_on(self, *damaged):
        """Only nodes 1 and 2 have the last 20 writes. The damaged nodes and node 3 start."""
        self.keep(1)
        self.lab.spread(1, 3)
        self.lab[3].cfsd.stop()
        self.keep(1, 20)
        for node in 1, 2:
            self.lab[node].cfsd.kill()
        for node in damaged:
            self.damage(node, LOG, "flip")
            self.lab[node].cfsd.start()
        self.lab[3].mount()
        for node in damaged:
            self.lab[node].cfsd.wait_log("is not mounted until the files are fetched")
            self.wait_warning(node, "store_damaged", "cfsd --accept-older")
            self.assertEqual(self.lab[node].status(), {})
        self.lab[3].cannot_write()

    def test_a_node_with_a_damaged_log_does_not_count(self):
        self.lose_writes_on(2)
        self.lab[1].mount()
        for node in 1, 2, 3:
            self.has_all(node)
        self.assertRegex(self.shell(2, "ls %s/backup" % STATE), r"cfs\.db\.damaged\.\w+-wal")

    def test_with_all_current_copies_damaged_the_administrator_decides(self):
        self.lose_writes_on(1, 2)
        self.assertIn(STATE + "/backup", self.lab[1].cfsd.log())
        self.wait_warning(3, "store_damaged", "cfsd --accept-older")
        self.assertIn("no files yet", self.tool(1, "pvecm", "backup", "/run/backup.db"))
        self.assertIn("stop cfsd first", refused_start(self.lab[1], "--accept-older")[1])
        for node in 1, 2:
            self.lab[node].cfsd.stop()
            self.assertIn("--accept-older", refused_start(self.lab[node], "--export-pmxcfs", "/run/export.db")[1])
            self.assertIn("Accepted " + STATE + "/backup/", self.lab[node].run(files.CFSD, "--accept-older"))
            self.lab[node].mount()
        self.lab.wait_writable([1, 2, 3], 20)
        self.assertIn("f1", self.lab[3].listing())
        self.assertNotIn("f20", self.lab[3].listing())


class BesideConfigDb(DamageTest):
    def setUp(self):
        super().setUp()
        self.keep(1, 3)
        for node in 1, 2, 3:
            self.shell(node, "touch %s/config.db" % STATE)
        for node in 1, 2, 3:
            self.wait_copy(node, "config.db")

    def wait_copy(self, node, pattern):
        wait_for("the last file in " + pattern,
                 lambda: self.shell(node, "grep -ls f2xxx %s/%s || true" % (STATE, pattern)), 30)

    def restart_all(self, script):
        for node in 1, 2, 3:
            self.lab[node].cfsd.kill()
            self.shell(node, script, DATABASE, files.CFSD)
        for node in 1, 2, 3:
            self.lab[node].cfsd.start()

    def test_the_export_replaces_databases_that_are_all_lost(self):
        self.restart_all("rm $1 $1-wal; $2 --accept-older")
        for node in 1, 2, 3:
            self.has_all(node)

    def test_an_older_database_does_not_overwrite_the_export(self):
        self.lab[1].cfsd.stop()
        self.shell(1, "cp %s /run/older" % DATABASE)
        self.lab[1].mount()
        self.lab.wait_writable([1], 20)
        self.lab[1].write("later", "only in the export")
        for node in 1, 2, 3:
            self.lab[node].cfsd.stop()
        printed = self.shell(1, "rm -r %s/backup; cp /run/older $1; $2 --accept-older" % STATE, DATABASE, files.CFSD)
        self.lab[1].mount()
        self.wait_copy(1, "backup/config.db.*")
        self.shell(1, "grep -q 'only in the export' %s/backup/config.db.*" % STATE)
        self.assertIn("config.db is newer", printed)
        self.assertNotIn("later", self.lab[1].listing())

    @harness.long_only
    def test_a_reset_is_reported_unless_the_files_return(self):
        self.lab[1].cfsd.stop()
        self.shell(1, "rm %s*" % DATABASE)
        self.lab[1].mount()
        self.wait_copy(1, "backup/config.db.*")
        self.wait_copy(1, "config.db")
        self.assertNotIn("started empty", self.tool(1, "totemctl", "explain"))
        self.restart_all("rm $1*")
        self.wait_warning(1, "files_reset", "The previous files are in %s/backup/config.db" % STATE)

    @harness.long_only
    def test_the_whole_directory_is_deleted(self):
        self.shell(1, "mv {0} {0}.gone".format(STATE))
        self.wait_copy(1, "config.db")

    @harness.long_only
    def test_a_damaged_node_that_is_cut_off(self):
        self.lab.partition([1, 2], [3])
        self.lab[3].cfsd.kill()
        self.shell(3, "rm $1 $1-wal", DATABASE)
        self.lab[3].cfsd.start()
        self.wait_warning(3, "store_damaged", "cfsd --accept-older")
        self.assertNotRegex(self.tool(3, "pvecm", "explain"), "pvecm expected|does not answer")
        self.lab[3].cfsd.stop()
        self.lab[3].run(files.CFSD, "--accept-older")
        self.lab[3].mount()
        self.lab[3].cannot_write()
        self.keep(1)
        self.lab.heal()
        self.has_all(3)


class Downgrade(DamageTest):
    @harness.long_only
    def test_the_last_release_uses_the_database_in_between(self):
        for programs in harness.released(), harness.BIN:
            self.keep(3, 5)
            self.lab[3].cfsd.stop()
            self.lab.programs[3] = programs
            self.lab[3].mount()
            self.has_all(3)
        self.assertNotIn("damaged", self.lab[3].cfsd.log())


class Seeded(DamageTest):
    def test_one_node_always_returns_with_every_file(self):
        draws, done = random.Random(harness.seed()), collections.Counter()
        for turn in range(50 if harness.FULL else 6):
            node, when = draws.randint(1, 3), draws.choice(["running", "running", "killed", "stopped"])
            file = DATABASE if when == "stopped" else draws.choice([DATABASE, LOG])
            how = draws.choice(["flip", "flip", "truncate", "delete"])
            print(turn, node, when, file, how, flush=True)
            self.keep(node, 2, draws.choice([20, 20, 3000]))
            if when != "running":
                self.lab[node].cfsd.signal(9 if when == "killed" else 15)
                wait_for("the end of cfsd", lambda n=node: self.lab[n].cfsd.pid() is None, 10)
            self.damage(node, file, how, draws.randrange(1000), draws.randrange(8))
            if when != "running":
                self.lab[node].mount()
            self.has_all(node)
            self.keep(node)
            done[when] += 1
        logs = "".join(self.lab[node].cfsd.log() for node in (1, 2, 3))
        harness.record("damage", "one node", "%s: %d rewritten, %d fetched" %
                       (dict(done), logs.count(REWRITTEN), logs.count(FETCHED)))


if __name__ == "__main__":
    unittest.main()
