#!/usr/bin/env python3
"""cfsd on real rings: what was written is everywhere, who is cut off only reads, who dies comes back."""

import signal
import sys
import time
import unittest

import files
import harness
from corosync_conf import UDPU
from files import (DATABASE, MOUNT, hang_disk, longest_write, refused_start, refuses_a_full_directory,
                   seconds_to_stop, workers)
from harness import OURS, PEERS, wait_for
from lab import ClusterTest
from scripts import NOTIFIED


class Cluster(ClusterTest):
    """The same on our ring daemon and on the one that it replaces."""

    def written_is_everywhere(self):
        for i in range(20):
            self.lab[1].write("f%d" % i, "content %d" % i)
            self.assertEqual(self.lab[3].read("f%d" % i), "content %d" % i)
        self.lab[2].run("mkdir", MOUNT + "/dir")
        self.lab[2].run("mv", MOUNT + "/f0", MOUNT + "/dir/moved")
        self.assertEqual(self.lab[3].read("dir/moved"), "content 0")
        self.assertNotIn("f0", self.lab[1].listing())

    def cut_off_only_reads(self):
        self.lab.partition([1, 2], [3])
        self.lab.wait_status([3], writable=False, obstacle="no-quorum")
        self.assertRegex(self.lab[3].status()["since"], r"^\d{4}-\d\d-\d\d \d\d:\d\d:\d\d\.\d{3}$")
        self.assertIn("Permission denied", self.lab[3].cannot_write())
        self.assertEqual(self.lab[3].read("f1"), "content 1")
        self.lab.wait_writable([1, 2], 20)
        self.lab[1].write("without3", "yes")
        self.lab[3].cfsd.wait_log("read-only")
        self.lab[3].cfsd.wait_log("no quorum")
        self.lab.heal()
        self.lab.wait_writable([1, 2, 3], 20)
        self.assertEqual(self.lab[3].read("without3"), "yes")

    def ring_daemon_restarts(self):
        self.lab[2].totemd.kill()
        self.lab.wait_status([2], writable=False)
        self.assertEqual(self.lab[2].read("f1"), "content 1")
        self.assertIn("Permission denied", self.lab[2].cannot_write())
        self.lab[2].totemd.start()
        self.lab.wait_writable([1, 2, 3], 20)
        self.lab[2].write("again", "from 2")
        self.assertEqual(self.lab[1].read("again"), "from 2")

    def killed_one_comes_back(self):
        self.lab[3].cfsd.kill()
        self.lab.wait_writable([1, 2], 20)
        self.lab[1].write("while3dead", "yes")
        self.lab[3].mount()
        self.lab.wait_writable([3], 20)
        self.assertEqual(self.lab[3].read("while3dead"), "yes")
        self.assertEqual(self.lab[3].listing(), self.lab[1].listing())

    def all_killed_come_back(self):
        before = self.lab[1].listing()
        for node in (1, 2, 3):
            self.lab[node].cfsd.kill()
        for node in (3, 1, 2):
            self.lab[node].mount()
        self.lab.wait_writable([1, 2, 3], 20)
        for node in (1, 2, 3):
            self.assertEqual(self.lab[node].listing(), before)
            self.assertEqual(self.lab[node].read("f7"), "content 7")
            self.assertEqual(self.lab[node].read("full/x"), "kept")

    def stops_in_time(self):
        """Also when somebody works below the mount point, and when the ring daemon stands still."""
        holder = self.lab[2].popen("sh", "-c", "cd %s && echo in && exec sleep 100" % MOUNT)
        self.assertEqual(holder.stdout.readline().strip(), "in")
        self.assertLess(seconds_to_stop(self.lab[2]), 2)
        self.assertNotIn("fuse", self.lab[2].read("/proc/mounts").replace("fusectl", ""))
        self.lab[2].mount()
        self.lab.wait_writable([1, 2, 3], 20)
        self.lab[2].totemd.signal(signal.SIGSTOP)
        self.assertLess(seconds_to_stop(self.lab[2]), 2)
        self.lab[2].cfsd.wait_log("not done in time: leaving the group")
        self.lab[2].totemd.signal(signal.SIGCONT)
        self.lab.wait_members((1, 2, 3), 15)
        self.lab[2].mount()
        self.lab.wait_writable([1, 2, 3], 20)

    def test_on_totemd(self):
        self.cluster(3, UDPU)
        self.written_is_everywhere()
        refuses_a_full_directory(self.lab[2])
        self.cut_off_only_reads()
        self.ring_daemon_restarts()
        self.killed_one_comes_back()
        self.all_killed_come_back()
        self.stops_in_time()

    @harness.long_only
    def test_on_corosync(self):
        self.cluster([PEERS] * 3, UDPU)
        self.written_is_everywhere()
        self.cut_off_only_reads()
        self.ring_daemon_restarts()
        self.killed_one_comes_back()
        self.stops_in_time()


class Membership(ClusterTest):
    """Who stays and has quorum notices of others' coming and going that a change takes longer."""

    def comes_and_goes(self):
        for _ in range(4):
            self.lab[3].cfsd.kill()
            self.lab.wait_writable([1, 2], 20)
            self.lab[3].mount()
            self.lab.wait_writable([1, 2, 3], 20)
            self.lab[3].cfsd.stop()
            self.lab.wait_writable([1, 2], 20)
            self.lab[3].mount()
            self.lab.wait_writable([1, 2, 3], 20)

    def nothing_is_refused(self, daemons):
        lab = self.cluster(daemons, UDPU)
        said = workers(lab[1], "work", self.comes_and_goes)
        harness.record("cfsd", "changes of the membership", str(said))
        self.assertEqual(said["failed"], {})
        self.assertEqual(set(said["modes"]), {"0o640", "0o755"})
        self.assertGreater(min(said["done"].values()), 20)
        self.assertEqual(lab[3].listing("work"), lab[1].listing("work"))

    def test_on_totemd(self):
        self.nothing_is_refused([OURS] * 3)

    @harness.long_only
    def test_on_corosync(self):
        self.nothing_is_refused([PEERS] * 3)


@harness.runs_alone
class Stalls(ClusterTest):
    def test_a_stopped_replica_holds_up_nobody(self):
        lab = self.cluster(3, UDPU)
        longest_write(lab[1], "warm", 20)
        lab[3].cfsd.signal(signal.SIGSTOP)
        longest = longest_write(lab[1], "stopped", 50)
        harness.record("cfsd", "writes, a replica stopped", "longest %d ms" % longest)
        self.assertLess(longest, 200)  # waited for 100 ms, once
        wait_for("node 3 is named", lambda: "not waited for: node3" in lab[1].cfsd.log(), 5)
        lab[3].cfsd.signal(signal.SIGCONT)
        wait_for("node 3 is back", lambda: "node1, node2, node3\n" in lab[1].cfsd.log().split("not waited for")[-1], 10)
        self.assertEqual(lab[3].listing(), lab[1].listing())

    def test_a_disk_that_hangs(self):
        """Of one node: the others write, it reads, and everything is there afterwards."""
        lab = self.cluster(3, UDPU)
        lab[3].cfsd.kill()
        lab[3].mount(env=files.SLOW_DISK)
        lab.wait_writable([1, 2, 3], 20)
        hang = 10000 if harness.FULL else 5000
        hang_disk(lab[3], hang)
        longest = longest_write(lab[1], "hang", 50)
        harness.record("cfsd", "writes, a disk hangs", "longest %d ms" % longest)
        self.assertLess(longest, 200)
        start = time.monotonic()
        lab[3].read("hang0")
        self.assertLess(time.monotonic() - start, 0.5)
        wait_for("the disk is named", lambda: "is the disk stuck" in lab[3].cfsd.log(), 5)
        lab[1].cfsd.wait_log("not waited for: node3")
        wait_for("the disk's end", lambda: "the disk took" in lab[3].cfsd.log(), hang / 1000 + 5)
        self.assertEqual(lab[3].listing(), lab[1].listing())
        # Told to stop while it hangs: in time, and the reason is said.
        hang_disk(lab[3], 8000)
        longest_write(lab[1], "again", 5)
        self.assertLess(seconds_to_stop(lab[3]), 2)
        lab[3].cfsd.wait_log("not done in time: storing the last changes")

    def test_a_full_disk(self):
        """Of one node: it says so and leaves; the others write on, also in that moment."""
        lab = self.configured(3, UDPU)
        lab[3].run("sh", "-c", "mkdir -p /var/lib/pve-cluster && "
                   "mount -t tmpfs -o size=3m tmpfs /var/lib/pve-cluster")
        lab.start_ring()
        lab.wait_members((1, 2, 3), 15)
        for node in (1, 2, 3):
            lab[node].mount()
        lab.wait_writable([1, 2, 3], 20)
        lab[3].run("sh", "-c", "head -c 100M /dev/zero >/var/lib/pve-cluster/other", check=False)
        longest = longest_write(lab[1], "big", 30, 20000)
        lab.wait_status([3], obstacle="disk-full")
        harness.record("cfsd", "writes, a disk gets full", "longest %d ms" % longest)
        self.assertLess(longest, 200)
        # It comes back when there is room for a little, and leaves when that is not enough.
        longest = longest_write(lab[1], "more", 150, 20000)
        harness.record("cfsd", "writes, a disk stays full", "longest %d ms" % longest)
        self.assertLess(longest, 1000)
        lab.wait_status([3], obstacle="disk-full")
        # It tries to return now and then, and is read-only for another reason meanwhile.
        wait_for("ENOSPC", lambda: "No space left on device" in lab[3].cannot_write(), 10)
        lab.wait_writable([1], 5)
        wait_for("node 3 is missed", lambda: "with node1, node2; without node3" in lab[1].cfsd.log(), 5)
        lab[1].write("without3", "yes")
        lab[3].run("rm", "/var/lib/pve-cluster/other")
        lab[3].run("mount", "-o", "remount,size=200m", "/var/lib/pve-cluster")
        lab.wait_writable([1, 2, 3], 20)
        self.assertEqual(lab[3].read("without3"), "yes")
        self.assertEqual(lab[3].listing(), lab[1].listing())


class Others(ClusterTest):
    def test_another_filesystem_on_the_ring(self):
        """On a ring of both daemons, the other's members on a node of each."""
        lab = self.cluster([OURS, PEERS, OURS], UDPU)
        lab[1].write("before", "yes")
        for node in 2, 3:
            other = lab[node].popen(harness.client("cpg_member"), "pve_dcdb_v1")
            self.assertEqual(other.stdout.readline().strip(), "joined")
        lab.wait_status([1, 2, 3], writable=False, obstacle="foreign")
        self.assertIn("Permission denied", lab[1].cannot_write())
        self.assertEqual(lab[3].read("before"), "yes")
        lab[1].cfsd.wait_log("(pmxcfs) runs on node2")
        lab[2].kill("cpg_member", wait=False)
        lab[3].kill("cpg_member", wait=False)
        lab.wait_writable([1, 2, 3], 20)

    def test_corosync_conf(self):
        """Begins in the tree; changed there it reaches every host and every ring daemon."""
        lab = self.cluster([OURS, PEERS, OURS], UDPU, totem="config_version: 1")
        conf = "/etc/corosync/corosync.conf"
        wait_for("the first corosync.conf", lambda: "corosync.conf" in lab[3].listing()
                 and lab[3].read("corosync.conf"), 5)
        self.assertEqual(lab[3].read("corosync.conf"), lab.conf())
        fresh = lab.conf().replace("config_version: 1", "config_version: 2")
        lab[3].write("corosync.conf.new", fresh)
        lab[3].run("mv", MOUNT + "/corosync.conf.new", MOUNT + "/corosync.conf")
        for node in (1, 2, 3):
            wait_for("corosync.conf of node %d" % node, lambda n=node: lab[n].run("cat", conf) == fresh, 5)
            wait_for("the ring daemon of node %d reads it" % node, lambda n=node: "= 2" in
                     lab[n].tool("corosync-cmapctl", "-g", "totem.config_version"), 10)
        old = fresh.replace("config_version: 2", "config_version: 1")
        lab[1].write("corosync.conf", old)
        lab[1].write("later", "yes")
        self.assertEqual(lab[1].run("cat", conf), fresh)
        lab.wait_writable([1, 2, 3], 20)

    def test_alone(self):
        """Without corosync.conf; a second one; what is not ours."""
        lab = self.configured(1, UDPU)
        lab[1].run("rm", "/etc/corosync/corosync.conf")
        lab[1].mount()
        lab.wait_status([1], writable=True, local=True)
        lab[1].cfsd.wait_log("local mode: there is no corosync.conf")
        lab[1].write("mine", "yes")
        refuses_a_full_directory(lab[1])
        code, output = refused_start(lab[1])
        self.assertEqual(code, 255)
        self.assertIn("another cfsd serves /etc/pve already", output)
        code, output = refused_start(lab[1], "--mount", "/run/other")
        self.assertEqual(code, 255)
        self.assertIn(DATABASE + ": cannot be opened: database is locked, by another cfsd", output)
        self.assertLess(seconds_to_stop(lab[1]), 1.5)
        lab[1].mount()
        lab.wait_status([1], writable=True, local=True)
        self.assertEqual(lab[1].read("mine"), "yes")
        self.assertEqual(lab[1].read("full/x"), "kept")
        self.assertEqual(lab[1].listing("empty"), [])
        lab[1].run("rmdir", MOUNT + "/empty")
        lab[1].cfsd.kill()
        lab[1].mount()  # over the dead one's mount
        self.assertEqual(lab[1].read("mine"), "yes")
        lab[1].cfsd.stop()
        lab[1].run("python3", "-c", "import sqlite3; c = sqlite3.connect('/run/config.db'); "
                   "c.execute('create table tree (inode integer primary key)'); c.commit()")
        before = lab[1].run("sha256sum", "/run/config.db")
        code, output = refused_start(lab[1], "--database", "/run/config.db")
        self.assertEqual(code, 255)
        self.assertIn("/run/config.db", output)
        self.assertEqual(lab[1].run("sha256sum", "/run/config.db"), before)


class WithoutRing(ClusterTest):
    def test_who_is_waited_for_is_said(self):
        """The log and .status of a cfsd that no ring daemon has told which node it is."""
        lab = self.configured(1, UDPU)
        lab[1].mount()
        wait_for("who is waited for", lambda: "read-only: the ring daemon cannot be reached, does "
                 "totemd or corosync run?" in lab[1].cfsd.log(), 8)
        self.assertIn("Permission denied", lab[1].cannot_write())
        lab[1].cfsd.stop()
        conf = lab.conf()
        lab[1].write("/etc/corosync/corosync.conf", conf.replace("  provider: corosync_votequorum\n", ""))
        lab.start_ring()
        wait_for("the ring daemon", lambda: "ready to provide service" in lab[1].totemd.log(), 10)
        lab[1].mount()
        wait_for("what it lacks", lambda: "read-only: the ring daemon has no votequorum, see "
                 "quorum.provider" in lab[1].cfsd.log(), 8)
        self.assertEqual(lab[1].cfsd.log().count("read-only: "), 2)

    def test_a_host_file_that_cannot_be_read(self):
        lab = self.configured(1, UDPU)
        lab.start_ring()
        lab.wait_members((1,), 10)
        lab[1].run("rm", "/etc/corosync/corosync.conf")
        lab[1].run("mkdir", "/etc/corosync/corosync.conf")
        lab[1].mount()
        lab.wait_writable([1], 20)
        lab[1].write("corosync.conf", lab.conf().replace("token:", "config_version: 2\n  token:"))
        wait_for("the line about it", lambda: "cannot read /etc/corosync/corosync.conf: Is a "
                 "directory" in lab[1].cfsd.log(), 5)
        lab[1].write("goes", "on")


class Process(ClusterTest):
    def test_in_the_background(self):
        """The command returns when the files are there, or says why they are not."""
        lab = self.configured(1, UDPU)
        lab[1].run("rm", "/etc/corosync/corosync.conf")
        lab[1].run(files.CFSD)
        lab[1].write("mine", "yes")
        self.assertEqual(lab[1].read("/run/cfsd.pid").strip(), str(lab[1].cfsd.pid()))
        self.assertEqual(lab[1].read("/run/pve-cluster.pid").strip(), str(lab[1].cfsd.pid()))
        said = lab[1].run("sh", "-c", files.CFSD + "; echo status $?")
        self.assertIn("another cfsd serves /etc/pve already", said)
        self.assertIn("status 255", said)
        self.assertLess(seconds_to_stop(lab[1]), 1.5)
        self.assertNotIn("cfsd.pid", lab[1].run("ls", "/run"))

    def test_as_a_service(self):
        """What systemd hears: ready when mounted, the status line, the watchdog, the end."""
        lab = self.configured(1, UDPU)
        heard = lab[1].popen(sys.executable, "-c", NOTIFIED)
        self.assertEqual(heard.stdout.readline().strip(), "listening")
        lab.start_ring()
        lab[1].mount(env=["NOTIFY_SOCKET=/run/notify", "WATCHDOG_USEC=600000"])
        lab.wait_writable([1], 20)
        lab[1].cfsd.signal(signal.SIGHUP)
        wait_for("the log opened anew", lambda: "log reopened" in lab[1].cfsd.log(), 5)
        lab[1].cfsd.stop()
        lines = []
        while not lines or lines[-1] != "STOPPING=1":
            lines.append(heard.stdout.readline().strip())
        self.assertIn("READY=1", lines)
        self.assertIn("WATCHDOG=1", lines)
        self.assertTrue([line for line in lines if line.startswith("STATUS=writable, epoch 1, "
                                                                   "with node1")], lines)

    def told_to_stop_while_it_opens(self, hangs_ms):
        """Exit status and seconds of a cfsd whose disk hangs from its start on."""
        before, status = self.lab[1].cfsd.log().count(" starts"), "/run/cfsd.status"
        hang_disk(self.lab[1], hangs_ms)
        self.lab[1].spawn("cfsd", "env", *files.SLOW_DISK, "sh", "-c",
                          "rm -f %s; %s -f; echo $? >%s" % (status, files.CFSD, status))
        wait_for("its beginning", lambda: self.lab[1].cfsd.log().count(" starts") > before, 5)
        took = seconds_to_stop(self.lab[1])
        return int(wait_for("its status", lambda: self.lab[1].run("cat", status, check=False).strip().isdigit() and
                            self.lab[1].run("cat", status), 5)), took

    def test_told_to_stop_while_it_opens(self):
        lab = self.configured(1, UDPU)
        lab[1].run("rm", "/etc/corosync/corosync.conf")
        status, took = self.told_to_stop_while_it_opens(8000)
        self.assertEqual(status, 3)
        self.assertLess(took, 2)
        self.assertIn("not done in time: opening the database (the disk does not answer)", lab[1].cfsd.log())
        status, took = self.told_to_stop_while_it_opens(600)
        self.assertEqual(status, 0)
        self.assertLess(took, 2)
        lab[1].cfsd.wait_log("] ends\n")
        self.assertNotIn(MOUNT, lab[1].read("/proc/mounts"))
        lab[1].mount()
        lab.wait_writable([1], 20)
        lab[1].write("mine", "yes")

    def test_another_root(self):
        """With totemd --root, beside whatever else the host runs."""
        lab = self.configured(1, UDPU)
        lab.start_ring()
        lab[1].run("sh", "-c", "mkdir -p /run/r/etc/corosync /run/r/var/lib/corosync "
                   "/run/r/run && sed 's/10.99.0.1/127.0.0.1/' /etc/corosync/corosync.conf "
                   ">/run/r/etc/corosync/corosync.conf")
        lab.lab("start", "1", "rooted", harness.os.path.join(harness.BIN, "totemd"), "-f", "--root", "/run/r")
        lab[1].mount("--root", "/run/r")
        status = "/run/r/etc/pve/.status"
        wait_for("writable", lambda: '"writable": true' in lab[1].run("cat", status), 15)
        lab[1].run("sh", "-c", "echo x >/run/r/etc/pve/file")
        self.assertIn("cfs.db", lab[1].run("ls", "/run/r/var/lib/pve-cluster"))
        self.assertLess(seconds_to_stop(lab[1]), 1.5)


if __name__ == "__main__":
    unittest.main()
