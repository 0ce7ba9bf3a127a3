#!/usr/bin/env python3
"""What administrators do to cfsd: stop and start it often, write on a node alone, kill what hangs."""

import re
import signal
import unittest

import files
import harness
from corosync_conf import UDPU
from files import MOUNT, refused_start, seconds_to_stop, workers
from harness import OURS, PEERS, wait_for
from lab import ClusterTest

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


class Stops(ClusterTest):
    def stops_and_starts(self, node):
        """At every moment: hardly mounted, while it joins, while it takes part."""
        for i in range(STOPS):
            self.took.append(seconds_to_stop(self.lab[node]))
            self.lab[node].mount()
            if i % 3 == 2:
                self.lab.wait_writable([node], 20)
        self.lab.wait_writable([node], 20)

    @harness.runs_alone
    def test_many_in_a_row(self):
        """Of pmxcfs about one stop in six hung for ever, in a cluster only. On both ring daemons."""
        lab = self.cluster([OURS, PEERS, OURS], UDPU)
        self.took = []
        said = workers(lab[1], "work", lambda: [self.stops_and_starts(node) for node in (2, 3)])
        harness.record("cfsd", "%d stops" % len(self.took), "longest %.2f s" % max(self.took))
        self.assertLess(max(self.took), 2)
        self.assertEqual(said["failed"], {})
        for node in (2, 3):
            self.assertEqual(lab[node].cfsd.log().count("] ends\n"), STOPS)
            self.assertNotIn("not done in time", lab[node].cfsd.log())


class Killed(ClusterTest):
    def test_a_writer_while_the_others_hang(self):
        """It goes at once, though nothing can be stored; what it asked for happens later."""
        lab = self.cluster(3, UDPU)
        lab[1].write("f", "before it was")
        for node in (2, 3):
            lab[node].cfsd.signal(signal.SIGSTOP)
        took = int(lab[1].run("python3", "-c", KILLED, MOUNT + "/f"))
        harness.record("cfsd", "a killed writer", "gone after %d ms" % took)
        self.assertLess(took, 200)
        for node in (2, 3):
            lab[node].cfsd.signal(signal.SIGCONT)
        for node in (1, 2, 3):
            wait_for("both changes on node %d" % node, lambda n=node: "f.d" in lab[n].listing() and
                     lab[n].read("f") == "killed it was", 15)


class Damaged(ClusterTest):
    def test_a_database(self):
        """The node fetches the files, without a command."""
        lab = self.cluster(3, UDPU)
        lab[1].write("f", "Q" * 500)
        wait_for("the content on the disk of node 3", lambda: lab[3].run("grep", "-ls", "Q" * 500, files.DATABASE,
                                                                         files.DATABASE + "-wal", check=False), 10)
        lab[3].cfsd.stop()
        lab[3].run("python3", "-c", "import sys; f = open(sys.argv[1], 'r+b'); "
                   "f.seek(f.read().index(b'Q' * 500) + 100); f.write(b'z')", files.DATABASE)
        lab[3].mount()
        self.assertIn("damaged: a row of the journal does not match its checksum", lab[3].cfsd.log())
        lab.wait_writable([1, 2, 3], 20)
        self.assertEqual(lab[3].read("f"), "Q" * 500)


class FormerCluster(ClusterTest):
    def test_its_files_stay_away(self):
        """A machine that was in another cluster, with more epochs than this one, does not bring that
        one's files; nor that one's configuration, when a new cluster is made on it."""
        lab = self.configured(2, UDPU, totem="config_version: 1")
        former = lab.conf().replace("cluster_name: lab", "cluster_name: former")
        former = re.sub(r"  node \{\n    ring0_addr: 10.99.0.1\n.*?\}\n", "", former, flags=re.S)
        lab[2].write("/etc/corosync/corosync.conf", former)
        lab[2].totemd.start()
        for name in ("a", "b", "c"):
            lab[2].mount()
            lab.wait_writable([2], 20)
            lab[2].write(name, "former")
            lab[2].cfsd.stop()
        lab[2].totemd.stop()

        lab[2].configure()
        lab.start_ring()
        lab.wait_members([1, 2], 15)
        lab[1].mount()
        code, output = refused_start(lab[2])
        self.assertEqual(code, 255)
        advised = re.search(r"of cluster 'former', and this node is in 'lab'. Move (\S+) away", output)
        self.assertTrue(advised, output)
        lab[2].run("sh", "-c", "mkdir /run/former && mv %s /run/former" % advised.group(1))
        lab[2].mount()
        lab.wait_writable([1, 2], 20)
        lab[1].write("mine", "x")
        lab.spread(1, 2)
        self.assertEqual(lab[2].listing(), lab[1].listing())
        self.assertNotIn("a", lab[2].listing())


class LocalMode(ClusterTest):
    def asides(self, *words):
        return self.lab[3].run(files.CFSD, *words, check=False)

    def written_alone(self):
        """On node 3, while the others go on."""
        lab = self.cluster(3, UDPU, token=500)
        lab[1].write("shared", "of all")
        lab[1].write("unwanted", "of all")
        lab.spread(1, 3)
        lab[3].cfsd.stop()
        lab[3].mount("-l")
        lab.wait_status([3], writable=True, local=True)
        self.assertIn("changes made now leave /etc/pve when this node rejoins its cluster", lab[3].cfsd.log())
        lab[3].run("mkdir", MOUNT + "/sub")
        lab[3].write("sub/alone", "written alone")
        lab[3].write("shared", "of node 3")
        lab[3].run("rm", MOUNT + "/unwanted")
        lab[1].write("shared", "of the cluster")
        lab[3].cfsd.stop()

    def test_what_was_put_aside(self):
        """With the flags for a stopped cfsd."""
        self.written_alone()
        self.lab[3].mount()
        self.lab.wait_writable([1, 2, 3], 20)
        self.lab[3].cfsd.wait_log(re.compile(r"\d+ operations of this node are not part of the cluster's "
                                             r"history and were put aside"))
        self.assertEqual(self.lab[3].read("shared"), "of the cluster")
        self.assertEqual(self.lab[3].read("unwanted"), "of all")
        self.assertEqual(self.lab[3].listing(), self.lab[1].listing())
        self.assertIn("cfsd runs on this database: stop it first", self.asides("--asides"))

        self.lab[3].cfsd.stop()
        listed = re.fullmatch(r"(\d+)  \d{4}-\d\d-\d\d \d\d:\d\d:\d\d  \d+ operations, \d+ files  "
                              r".+\n", self.asides("--asides"))
        self.assertTrue(listed, self.asides("--asides"))
        number = listed.group(1)
        said = self.asides("--restore", number, "/run/aside")
        self.assertEqual(sorted(said.splitlines()), [
            "removed: /unwanted", "restored: /shared", "restored: /sub", "restored: /sub/alone"])
        self.assertEqual(self.lab[3].read("/run/aside/shared"), "of node 3")
        self.assertEqual(self.lab[3].run("stat", "-c", "%a", "/run/aside").strip(), "700")
        self.assertEqual(self.asides("--drop", number), "")
        self.assertEqual(self.asides("--asides"), "nothing was put aside\n")

        self.lab[3].mount()
        self.lab.wait_writable([1, 2, 3], 20)
        self.lab[3].run("cp", "-r", "/run/aside/sub", MOUNT)
        self.lab.spread(3, 1)
        self.assertEqual(self.lab[1].read("sub/alone"), "written alone")

    def test_the_hosts_corosync_conf(self):
        """A lone node becomes a cluster by the one in its tree. Files that are only looked at change
        nothing on the host."""
        lab = self.configured(1, UDPU, totem="config_version: 7")
        conf = "/etc/corosync/corosync.conf"
        lab[1].run("rm", conf)
        lab[1].mount()
        lab.wait_status([1], writable=True, local=True)
        lab[1].write("corosync.conf", lab.conf())
        lab[1].cfsd.stop()
        lab[1].mount()
        wait_for("the host's file", lambda: lab[1].run("cat", conf, check=False) == lab.conf(), 5)
        lab.start_ring()
        lab.wait_status([1], writable=True, local=False)
        lab[1].cfsd.stop()

        older = lab.conf().replace("config_version: 7", "config_version: 3")
        lab[1].write(conf, older)
        lab[1].mount("-l")
        lab.wait_status([1], writable=True, local=True)
        lab[1].write("file", "x")
        lab[1].cfsd.stop()
        self.assertEqual(lab[1].run("cat", conf), older)


if __name__ == "__main__":
    unittest.main()
