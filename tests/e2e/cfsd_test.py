#!/usr/bin/env python3
"""cfsd on real rings: what was written is everywhere, who is cut off only reads, who dies comes back."""

import signal
import sys
import time
import unittest

import files
import harness
from files import DATABASE, MOUNT
from harness import OURS, PEERS, wait_for
from scripts import NOTIFIED


class Cluster(files.FilesTest):
    """The same on our ring daemon and on the one that it replaces."""

    def written_is_everywhere(self):
        for i in range(20):
            self.write(1, "f%d" % i, "content %d" % i)
            self.assertEqual(self.read(3, "f%d" % i), "content %d" % i)
        self.lab.run(2, "mkdir", MOUNT + "/dir")
        self.lab.run(2, "mv", MOUNT + "/f0", MOUNT + "/dir/moved")
        self.assertEqual(self.read(3, "dir/moved"), "content 0")
        self.assertNotIn("f0", self.listing(1))

    def cut_off_only_reads(self):
        self.lab.lab("partition", "1,2", "3")
        self.wait_status([3], writable=False, obstacle="no-quorum")
        self.assertRegex(self.status(3)["since"], r"^\d{4}-\d\d-\d\d \d\d:\d\d:\d\d\.\d{3}$")
        self.assertIn("Permission denied", self.cannot_write(3))
        self.assertEqual(self.read(3, "f1"), "content 1")
        self.wait_writable([1, 2])
        self.write(1, "without3", "yes")
        self.wait_log(3, "read-only")
        self.wait_log(3, "no quorum")
        self.lab.lab("heal")
        self.wait_writable([1, 2, 3])
        self.assertEqual(self.read(3, "without3"), "yes")

    def ring_daemon_restarts(self):
        self.lab.kill(2)
        self.wait_status([2], writable=False)
        self.assertEqual(self.read(2, "f1"), "content 1")
        self.assertIn("Permission denied", self.cannot_write(2))
        self.lab.start(2)
        self.wait_writable([1, 2, 3])
        self.write(2, "again", "from 2")
        self.assertEqual(self.read(1, "again"), "from 2")

    def killed_one_comes_back(self):
        self.kill(3)
        self.wait_writable([1, 2])
        self.write(1, "while3dead", "yes")
        self.start(3)
        self.wait_writable([3])
        self.assertEqual(self.read(3, "while3dead"), "yes")
        self.assertEqual(self.listing(3), self.listing(1))

    def all_killed_come_back(self):
        before = self.listing(1)
        for node in (1, 2, 3):
            self.kill(node)
        for node in (3, 1, 2):
            self.start(node)
        self.wait_writable([1, 2, 3])
        for node in (1, 2, 3):
            self.assertEqual(self.listing(node), before)
            self.assertEqual(self.read(node, "f7"), "content 7")
            self.assertEqual(self.read(node, "full/x"), "kept")

    def stops_in_time(self):
        """Also when somebody works below the mount point, and when the ring daemon stands still."""
        holder = self.lab.popen(2, "sh", "-c", "cd %s && echo in && exec sleep 100" % MOUNT)
        self.assertEqual(holder.stdout.readline().strip(), "in")
        self.assertLess(self.stop(2), 2)
        self.assertNotIn("fuse", self.lab.run(2, "cat", "/proc/mounts").replace("fusectl", ""))
        self.start(2)
        self.wait_writable([1, 2, 3])
        self.lab.signal(2, signal.SIGSTOP)
        self.assertLess(self.stop(2), 2)
        self.wait_log(2, "not done in time: leaving the group")
        self.lab.signal(2, signal.SIGCONT)
        self.lab.wait_members((1, 2, 3), 15)
        self.start(2)
        self.wait_writable([1, 2, 3])

    def test_on_totemd(self):
        self.ring([OURS] * 3)
        self.written_is_everywhere()
        self.refuses_a_full_directory(2)
        self.cut_off_only_reads()
        self.ring_daemon_restarts()
        self.killed_one_comes_back()
        self.all_killed_come_back()
        self.stops_in_time()

    @harness.long_only
    def test_on_corosync(self):
        self.ring([PEERS] * 3)
        self.written_is_everywhere()
        self.cut_off_only_reads()
        self.ring_daemon_restarts()
        self.killed_one_comes_back()
        self.stops_in_time()


class Membership(files.FilesTest):
    """Who stays and has quorum notices of others' coming and going that a change takes longer."""

    def comes_and_goes(self):
        for _ in range(4):
            self.kill(3)
            self.wait_writable([1, 2])
            self.start(3)
            self.wait_writable([1, 2, 3])
            self.stop(3)
            self.wait_writable([1, 2])
            self.start(3)
            self.wait_writable([1, 2, 3])

    def nothing_is_refused(self, daemons):
        self.ring(daemons)
        said = self.workers(1, "work", self.comes_and_goes)
        harness.record("cfsd", "changes of the membership", str(said))
        self.assertEqual(said["failed"], {})
        self.assertEqual(set(said["modes"]), {"0o640", "0o755"})
        self.assertGreater(min(said["done"].values()), 20)
        self.assertEqual(self.listing(3, "work"), self.listing(1, "work"))

    def test_on_totemd(self):
        self.nothing_is_refused([OURS] * 3)

    @harness.long_only
    def test_on_corosync(self):
        self.nothing_is_refused([PEERS] * 3)


@harness.runs_alone
class Stalls(files.FilesTest):
    def test_a_stopped_replica_holds_up_nobody(self):
        self.ring([OURS] * 3)
        self.longest_write(1, "warm", 20)
        self.signal(3, signal.SIGSTOP)
        longest = self.longest_write(1, "stopped", 50)
        harness.record("cfsd", "writes, a replica stopped", "longest %d ms" % longest)
        self.assertLess(longest, 200)  # waited for 100 ms, once
        wait_for("node 3 is named", lambda: "not waited for: node3" in self.log(1), 5)
        self.signal(3, signal.SIGCONT)
        wait_for("node 3 is back", lambda: "node1, node2, node3\n" in self.log(1).split("not waited for")[-1], 10)
        self.assertEqual(self.listing(3), self.listing(1))

    def test_a_disk_that_hangs(self):
        """Of one node: the others write, it reads, and everything is there afterwards."""
        self.ring([OURS] * 3)
        self.kill(3)
        self.start(3, env=files.SLOW_DISK)
        self.wait_writable([1, 2, 3])
        hang = 10000 if harness.FULL else 5000
        self.hang_disk(3, hang)
        longest = self.longest_write(1, "hang", 50)
        harness.record("cfsd", "writes, a disk hangs", "longest %d ms" % longest)
        self.assertLess(longest, 200)
        start = time.monotonic()
        self.read(3, "hang0")
        self.assertLess(time.monotonic() - start, 0.5)
        wait_for("the disk is named", lambda: "is the disk stuck" in self.log(3), 5)
        self.wait_log(1, "not waited for: node3")
        wait_for("the disk's end", lambda: "the disk took" in self.log(3), hang / 1000 + 5)
        self.assertEqual(self.listing(3), self.listing(1))
        # Told to stop while it hangs: in time, and the reason is said.
        self.hang_disk(3, 8000)
        self.longest_write(1, "again", 5)
        self.assertLess(self.stop(3), 2)
        self.wait_log(3, "not done in time: storing the last changes")

    def test_a_full_disk(self):
        """Of one node: it says so and leaves; the others write on, also in that moment."""
        self.lab = self.cluster([OURS] * 3)
        self.lab.run(3, "sh", "-c", "mkdir -p /var/lib/pve-cluster && "
                     "mount -t tmpfs -o size=3m tmpfs /var/lib/pve-cluster")
        self.lab.start()
        self.lab.wait_members((1, 2, 3), 15)
        for node in (1, 2, 3):
            self.start(node)
        self.wait_writable([1, 2, 3])
        self.lab.run(3, "sh", "-c", "head -c 100M /dev/zero >/var/lib/pve-cluster/other",
                     check=False)
        longest = self.longest_write(1, "big", 30, 20000)
        self.wait_status([3], obstacle="disk-full")
        harness.record("cfsd", "writes, a disk gets full", "longest %d ms" % longest)
        self.assertLess(longest, 200)
        # It comes back when there is room for a little, and leaves when that is not enough.
        longest = self.longest_write(1, "more", 150, 20000)
        harness.record("cfsd", "writes, a disk stays full", "longest %d ms" % longest)
        self.assertLess(longest, 1000)
        self.wait_status([3], obstacle="disk-full")
        # It tries to return now and then, and is read-only for another reason meanwhile.
        wait_for("ENOSPC", lambda: "No space left on device" in self.cannot_write(3), 10)
        self.wait_writable([1], 5)
        wait_for("node 3 is missed", lambda: "with node1, node2; without node3" in self.log(1), 5)
        self.write(1, "without3", "yes")
        self.lab.run(3, "rm", "/var/lib/pve-cluster/other")
        self.lab.run(3, "mount", "-o", "remount,size=200m", "/var/lib/pve-cluster")
        self.wait_writable([1, 2, 3])
        self.assertEqual(self.read(3, "without3"), "yes")
        self.assertEqual(self.listing(3), self.listing(1))


class Others(files.FilesTest):
    def test_another_filesystem_on_the_ring(self):
        """On a ring of both daemons, the other's members on a node of each."""
        self.ring([OURS, PEERS, OURS])
        self.write(1, "before", "yes")
        for node in 2, 3:
            other = self.lab.popen(node, harness.client("cpg_member"), "pve_dcdb_v1")
            self.assertEqual(other.stdout.readline().strip(), "joined")
        self.wait_status([1, 2, 3], writable=False, obstacle="foreign")
        self.assertIn("Permission denied", self.cannot_write(1))
        self.assertEqual(self.read(3, "before"), "yes")
        self.wait_log(1, "(pmxcfs) runs on node2")
        self.lab.end(2, "cpg_member")
        self.lab.end(3, "cpg_member")
        self.wait_writable([1, 2, 3])

    def test_corosync_conf(self):
        """Begins in the tree; changed there it reaches every host and every ring daemon."""
        self.ring([OURS, PEERS, OURS], totem="config_version: 1")
        conf = "/etc/corosync/corosync.conf"
        wait_for("the first corosync.conf",
                 lambda: "corosync.conf" in self.listing(3) and self.read(3, "corosync.conf"), 5)
        self.assertEqual(self.read(3, "corosync.conf"), self.lab.conf())
        fresh = self.lab.conf().replace("config_version: 1", "config_version: 2")
        self.write(3, "corosync.conf.new", fresh)
        self.lab.run(3, "mv", MOUNT + "/corosync.conf.new", MOUNT + "/corosync.conf")
        for node in (1, 2, 3):
            wait_for("corosync.conf of node %d" % node,
                     lambda n=node: self.lab.run(n, "cat", conf) == fresh, 5)
            wait_for("the ring daemon of node %d reads it" % node, lambda n=node: "= 2" in
                     self.lab.tool(n, "corosync-cmapctl", "-g", "totem.config_version"), 10)
        old = fresh.replace("config_version: 2", "config_version: 1")
        self.write(1, "corosync.conf", old)
        self.write(1, "later", "yes")
        self.assertEqual(self.lab.run(1, "cat", conf), fresh)
        self.wait_writable([1, 2, 3])

    def test_alone(self):
        """Without corosync.conf; a second one; what is not ours."""
        self.lab = self.cluster([OURS])
        self.lab.run(1, "rm", "/etc/corosync/corosync.conf")
        self.start(1)
        self.wait_status([1], writable=True, local=True)
        self.wait_log(1, "local mode: there is no corosync.conf")
        self.write(1, "mine", "yes")
        self.refuses_a_full_directory(1)
        code, output = self.refused(1)
        self.assertEqual(code, 255)
        self.assertIn("another cfsd serves /etc/pve already", output)
        code, output = self.refused(1, "--mount", "/run/other")
        self.assertEqual(code, 255)
        self.assertIn(DATABASE + ": cannot be opened: database is locked, by another cfsd", output)
        self.assertLess(self.stop(1), 1.5)
        self.start(1)
        self.wait_status([1], writable=True, local=True)
        self.assertEqual(self.read(1, "mine"), "yes")
        self.assertEqual(self.read(1, "full/x"), "kept")
        self.assertEqual(self.listing(1, "empty"), [])
        self.lab.run(1, "rmdir", MOUNT + "/empty")
        self.kill(1)
        self.start(1)  # over the dead one's mount
        self.assertEqual(self.read(1, "mine"), "yes")
        self.stop(1)
        self.lab.run(1, "python3", "-c", "import sqlite3; c = sqlite3.connect('/run/config.db'); "
                     "c.execute('create table tree (inode integer primary key)'); c.commit()")
        before = self.lab.run(1, "sha256sum", "/run/config.db")
        code, output = self.refused(1, "--database", "/run/config.db")
        self.assertEqual(code, 255)
        self.assertIn("/run/config.db", output)
        self.assertEqual(self.lab.run(1, "sha256sum", "/run/config.db"), before)


class WithoutRing(files.FilesTest):
    def test_who_is_waited_for_is_said(self):
        """The log and .status of a cfsd that no ring daemon has told which node it is."""
        self.lab = self.cluster([OURS])
        self.start(1)
        wait_for("who is waited for", lambda: "read-only: the ring daemon cannot be reached, does "
                 "totemd or corosync run?" in self.log(1), 8)
        self.assertIn("Permission denied", self.cannot_write(1))
        self.stop(1)
        conf = self.lab.conf()
        self.lab.write(1, "/etc/corosync/corosync.conf",
                       conf.replace("  provider: corosync_votequorum\n", ""))
        self.lab.start()
        wait_for("the ring daemon", lambda: "ready to provide service" in self.lab.log(1), 10)
        self.start(1)
        wait_for("what it lacks", lambda: "read-only: the ring daemon has no votequorum, see "
                 "quorum.provider" in self.log(1), 8)
        self.assertEqual(self.log(1).count("read-only: "), 2)

    def test_a_host_file_that_cannot_be_read(self):
        self.lab = self.cluster([OURS])
        self.lab.start()
        self.lab.wait_members((1,), 10)
        self.lab.run(1, "rm", "/etc/corosync/corosync.conf")
        self.lab.run(1, "mkdir", "/etc/corosync/corosync.conf")
        self.start(1)
        self.wait_writable([1])
        self.write(1, "corosync.conf", self.lab.conf().replace("token:", "config_version: 2\n  token:"))
        wait_for("the line about it", lambda: "cannot read /etc/corosync/corosync.conf: Is a "
                 "directory" in self.log(1), 5)
        self.write(1, "goes", "on")


class Process(files.FilesTest):
    def test_in_the_background(self):
        """The command returns when the files are there, or says why they are not."""
        self.lab = self.cluster([OURS])
        self.lab.run(1, "rm", "/etc/corosync/corosync.conf")
        self.lab.run(1, files.CFSD)
        self.write(1, "mine", "yes")
        self.assertEqual(self.lab.run(1, "cat", "/run/cfsd.pid").strip(), self.pid(1))
        self.assertEqual(self.lab.run(1, "cat", "/run/pve-cluster.pid").strip(), self.pid(1))
        said = self.lab.run(1, "sh", "-c", files.CFSD + "; echo status $?")
        self.assertIn("another cfsd serves /etc/pve already", said)
        self.assertIn("status 255", said)
        self.assertLess(self.stop(1), 1.5)
        self.assertNotIn("cfsd.pid", self.lab.run(1, "ls", "/run"))

    def test_as_a_service(self):
        """What systemd hears: ready when mounted, the status line, the watchdog, the end."""
        self.lab = self.cluster([OURS])
        heard = self.lab.popen(1, sys.executable, "-c", NOTIFIED)
        self.assertEqual(heard.stdout.readline().strip(), "listening")
        self.lab.start()
        self.start(1, env=["NOTIFY_SOCKET=/run/notify", "WATCHDOG_USEC=600000"])
        self.wait_writable([1])
        self.signal(1, signal.SIGHUP)
        wait_for("the log opened anew", lambda: "log reopened" in self.log(1), 5)
        self.stop(1)
        lines = []
        while not lines or lines[-1] != "STOPPING=1":
            lines.append(heard.stdout.readline().strip())
        self.assertIn("READY=1", lines)
        self.assertIn("WATCHDOG=1", lines)
        self.assertTrue([line for line in lines if line.startswith("STATUS=writable, epoch 1, "
                                                                   "with node1")], lines)

    def told_to_stop_while_it_opens(self, hangs_ms):
        """Exit status and seconds of a cfsd whose disk hangs from its start on."""
        before, status = self.log(1).count(" starts"), "/run/cfsd.status"
        self.hang_disk(1, hangs_ms)
        self.lab.lab("start", "1", "cfsd1", "env", *files.SLOW_DISK, "sh", "-c",
                     "rm -f %s; %s -f; echo $? >%s" % (status, files.CFSD, status))
        wait_for("its beginning", lambda: self.log(1).count(" starts") > before, 5)
        took = self.stop(1)
        return int(wait_for("its status", lambda: self.lab.run(
            1, "cat", status, check=False).strip().isdigit() and
            self.lab.run(1, "cat", status), 5)), took

    def test_told_to_stop_while_it_opens(self):
        self.lab = self.cluster([OURS])
        self.lab.run(1, "rm", "/etc/corosync/corosync.conf")
        status, took = self.told_to_stop_while_it_opens(8000)
        self.assertEqual(status, 3)
        self.assertLess(took, 2)
        self.assertIn("not done in time: opening the database (the disk does not answer)",
                      self.log(1))
        status, took = self.told_to_stop_while_it_opens(600)
        self.assertEqual(status, 0)
        self.assertLess(took, 2)
        self.wait_log(1, "] ends\n")
        self.assertNotIn(MOUNT, self.lab.run(1, "cat", "/proc/mounts"))
        self.start(1)
        self.wait_writable([1])
        self.write(1, "mine", "yes")

    def test_another_root(self):
        """With totemd --root, beside whatever else the host runs."""
        self.lab = self.cluster([OURS])
        self.lab.start()
        self.lab.run(1, "sh", "-c", "mkdir -p /run/r/etc/corosync /run/r/var/lib/corosync "
                     "/run/r/run && sed 's/10.99.0.1/127.0.0.1/' /etc/corosync/corosync.conf "
                     ">/run/r/etc/corosync/corosync.conf")
        self.lab.lab("start", "1", "rooted", harness.os.path.join(harness.BIN, "totemd"), "-f",
                     "--root", "/run/r")
        self.start(1, "--root", "/run/r")
        status = "/run/r/etc/pve/.status"
        wait_for("writable", lambda: '"writable": true' in self.lab.run(1, "cat", status), 15)
        self.lab.run(1, "sh", "-c", "echo x >/run/r/etc/pve/file")
        self.assertIn("cfs.db", self.lab.run(1, "ls", "/run/r/var/lib/pve-cluster"))
        self.assertLess(self.stop(1), 1.5)


if __name__ == "__main__":
    unittest.main()
