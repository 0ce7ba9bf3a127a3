#!/usr/bin/env python3
"""What administrators do to cfsd: stop and start it often, write on a node alone, kill what hangs."""

import re
import signal
import unittest

import files
import harness
from files import MOUNT
from harness import OURS, PEERS, wait_for

STOPS = 13 if harness.FULL else 4  # of each of two nodes

# Changes PATH and makes PATH.d; each is killed when it has waited for 300 ms. Prints the longer time in
# ms from the signal to the end of the process.
KILLED = """
import os, signal, sys, time
def write():
    fd = os.open(sys.argv[1], os.O_WRONLY)
    os.write(fd, b'killed')
    os.fsync(fd)
def make():
    os.mkdir(sys.argv[1] + '.d')
longest = 0
has_begun, begun = os.pipe()
for change in (write, make):
    child = os.fork()
    if child == 0:
        os.write(begun, b'x')
        change()
        os._exit(0)
    os.read(has_begun, 1)
    time.sleep(0.3)
    if os.waitpid(child, os.WNOHANG)[0]:
        sys.exit('it did not wait')
    start = time.monotonic()
    os.kill(child, signal.SIGKILL)
    os.waitpid(child, 0)
    longest = max(longest, time.monotonic() - start)
print(round(longest * 1000))
"""


class Stops(files.FilesTest):
    def stops_and_starts(self, node):
        """At every moment: hardly mounted, while it joins, while it takes part."""
        for i in range(STOPS):
            self.took.append(self.stop(node))
            self.start(node)
            if i % 3 == 2:
                self.wait_writable([node])
        self.wait_writable([node])

    @harness.runs_alone
    def test_many_in_a_row(self):
        """Of pmxcfs about one stop in six hung for ever, in a cluster only. On both ring daemons."""
        self.ring([OURS, PEERS, OURS])
        self.took = []
        said = self.workers(1, "work", lambda: [self.stops_and_starts(node) for node in (2, 3)])
        harness.record("cfsd", "%d stops" % len(self.took), "longest %.2f s" % max(self.took))
        self.assertLess(max(self.took), 2)
        self.assertEqual(said["failed"], {})
        for node in (2, 3):
            self.assertEqual(self.log(node).count("] ends\n"), STOPS)
            self.assertNotIn("not done in time", self.log(node))


class Killed(files.FilesTest):
    def test_a_writer_while_the_others_hang(self):
        """It goes at once, though nothing can be stored; what it asked for happens later."""
        self.ring([OURS] * 3)
        self.write(1, "f", "before it was")
        for node in (2, 3):
            self.signal(node, signal.SIGSTOP)
        took = int(self.lab.run(1, "python3", "-c", KILLED, MOUNT + "/f"))
        harness.record("cfsd", "a killed writer", "gone after %d ms" % took)
        self.assertLess(took, 200)
        for node in (2, 3):
            self.signal(node, signal.SIGCONT)
        for node in (1, 2, 3):
            wait_for("both changes on node %d" % node, lambda n=node: "f.d" in self.listing(n) and
                     self.read(n, "f") == "killed it was", 15)


class Damaged(files.FilesTest):
    def test_a_database(self):
        """The node fetches the files, without a command."""
        self.ring([OURS] * 3)
        self.write(1, "f", "Q" * 500)
        wait_for("the content on the disk of node 3", lambda: self.lab.run(
            3, "grep", "-ls", "Q" * 500, files.DATABASE, files.DATABASE + "-wal", check=False), 10)
        self.stop(3)
        self.lab.run(3, "python3", "-c", "import sys; f = open(sys.argv[1], 'r+b'); "
                     "f.seek(f.read().index(b'Q' * 500) + 100); f.write(b'z')", files.DATABASE)
        self.start(3)
        self.assertIn("damaged: a row of the journal does not match its checksum", self.log(3))
        self.wait_writable([1, 2, 3])
        self.assertEqual(self.read(3, "f"), "Q" * 500)


class FormerCluster(files.FilesTest):
    def test_its_files_stay_away(self):
        """A machine that was in another cluster, with more epochs than this one, does not bring that
        one's files; nor that one's configuration, when a new cluster is made on it."""
        self.lab = self.cluster([OURS] * 2, totem="config_version: 1")
        former = self.lab.conf().replace("cluster_name: lab", "cluster_name: former")
        former = re.sub(r"  node \{\n    ring0_addr: 10.99.0.1\n.*?\}\n", "", former, flags=re.S)
        self.lab.write(2, "/etc/corosync/corosync.conf", former)
        self.lab.start(2)
        for name in ("a", "b", "c"):
            self.start(2)
            self.wait_writable([2])
            self.write(2, name, "former")
            self.stop(2)
        self.lab.stop(2)

        self.lab.write_files(2)
        self.lab.start()
        self.lab.wait_members([1, 2], 15)
        self.start(1)
        code, output = self.refused(2)
        self.assertEqual(code, 255)
        advised = re.search(r"of cluster 'former', and this node is in 'lab'. Move (\S+) away", output)
        self.assertTrue(advised, output)
        self.lab.run(2, "sh", "-c", "mkdir /run/former && mv %s /run/former" % advised.group(1))
        self.start(2)
        self.wait_writable([1, 2])
        self.write(1, "mine", "x")
        self.spread(1, 2)
        self.assertEqual(self.listing(2), self.listing(1))
        self.assertNotIn("a", self.listing(2))


class LocalMode(files.FilesTest):
    def asides(self, *words):
        return self.lab.run(3, files.CFSD, *words, check=False)

    def written_alone(self):
        """On node 3, while the others go on."""
        self.ring([OURS] * 3, token=500)
        self.write(1, "shared", "of all")
        self.write(1, "unwanted", "of all")
        self.spread(1, 3)
        self.stop(3)
        self.start(3, "-l")
        self.wait_status([3], writable=True, local=True)
        self.assertIn("changes made now leave /etc/pve when this node rejoins its cluster",
                      self.log(3))
        self.lab.run(3, "mkdir", MOUNT + "/sub")
        self.write(3, "sub/alone", "written alone")
        self.write(3, "shared", "of node 3")
        self.lab.run(3, "rm", MOUNT + "/unwanted")
        self.write(1, "shared", "of the cluster")
        self.stop(3)

    def test_what_was_put_aside(self):
        """With the flags for a stopped cfsd."""
        self.written_alone()
        self.start(3)
        self.wait_writable([1, 2, 3])
        self.wait_log(3, re.compile(r"\d+ operations of this node are not part of the cluster's "
                                    r"history and were put aside"))
        self.assertEqual(self.read(3, "shared"), "of the cluster")
        self.assertEqual(self.read(3, "unwanted"), "of all")
        self.assertEqual(self.listing(3), self.listing(1))
        self.assertIn("cfsd runs on this database: stop it first", self.asides("--asides"))

        self.stop(3)
        listed = re.fullmatch(r"(\d+)  \d{4}-\d\d-\d\d \d\d:\d\d:\d\d  \d+ operations, \d+ files  "
                              r".+\n", self.asides("--asides"))
        self.assertTrue(listed, self.asides("--asides"))
        number = listed.group(1)
        said = self.asides("--restore", number, "/run/aside")
        self.assertEqual(sorted(said.splitlines()), [
            "removed: /unwanted", "restored: /shared", "restored: /sub", "restored: /sub/alone"])
        self.assertEqual(self.lab.run(3, "cat", "/run/aside/shared"), "of node 3")
        self.assertEqual(self.lab.run(3, "stat", "-c", "%a", "/run/aside").strip(), "700")
        self.assertEqual(self.asides("--drop", number), "")
        self.assertEqual(self.asides("--asides"), "nothing was put aside\n")

        self.start(3)
        self.wait_writable([1, 2, 3])
        self.lab.run(3, "cp", "-r", "/run/aside/sub", MOUNT)
        self.spread(3, 1)
        self.assertEqual(self.read(1, "sub/alone"), "written alone")

    def test_the_hosts_corosync_conf(self):
        """A lone node becomes a cluster by the one in its tree. Files that are only looked at change
        nothing on the host."""
        self.lab = self.cluster([OURS], totem="config_version: 7")
        conf = "/etc/corosync/corosync.conf"
        self.lab.run(1, "rm", conf)
        self.start(1)
        self.wait_status([1], writable=True, local=True)
        self.write(1, "corosync.conf", self.lab.conf())
        self.stop(1)
        self.start(1)
        wait_for("the host's file", lambda: self.lab.run(1, "cat", conf, check=False) ==
                 self.lab.conf(), 5)
        self.lab.start()
        self.wait_status([1], writable=True, local=False)
        self.stop(1)

        older = self.lab.conf().replace("config_version: 7", "config_version: 3")
        self.lab.write(1, conf, older)
        self.start(1, "-l")
        self.wait_status([1], writable=True, local=True)
        self.write(1, "file", "x")
        self.stop(1)
        self.assertEqual(self.lab.run(1, "cat", conf), older)


if __name__ == "__main__":
    unittest.main()
