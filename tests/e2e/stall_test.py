#!/usr/bin/env python3
"""Stalls nobody expects: disks, clients and the daemon itself stand still; the ring does not.

A ring of three at the priority of a real installation carries a steady load while something stalls. From
outside one sees: the token is never away for 50 ms, nobody's membership changes, and the log of the node
concerned names the culprit.
"""

import os
import re
import signal
import time
import unittest

import harness
from corosync_conf import UDPU
from lab import ClusterTest

GAP_MS = 50
WINDOW_MS = 15  # what a watcher says may be that late
HANG_S = 10 if harness.FULL else 4  # how long a disk hangs
LOAD_S = 6 if harness.FULL else 4  # how long others send beside a client that misbehaves
# A daemon stands still for less than the timeout of its token, and for longer.
SHORT_PAUSES, LONG_PAUSES = ((0.1, 0.3, 0.6), (1.6, 3.5, 6)) if harness.FULL else ((0.6,), (1.6, 3.5))
RATE = 300  # messages a second of each member
DISK = "/var/lib/corosync"
LOGS = "/var/log/corosync"
SWITCH = "/run/slow_disk"
MEMO = "/run/totemd.ringid_*"  # goes with a boot


class Stall(ClusterTest):
    def started(self, slow="", reads=False, count=3, **options):
        """A loaded ring. `slow`: the disk below this directory of node 1 can be made to hang, with
        `reads` also for what is only read."""
        cluster = self.configured(count, UDPU, realtime=True, **options)
        if slow:
            cluster[1].totemd.env = ["LD_PRELOAD=" + harness.library("slow_disk"), "SLOW_DISK=" + slow,
                                     "SLOW_DISK_SWITCH=" + SWITCH]
            cluster[1].totemd.env += ["SLOW_DISK_READS=1"] if reads else []
        self.begin(cluster)
        return cluster

    def begin(self, cluster):
        cluster.start_ring()
        cluster.wait_members(cluster, 15)
        for node in cluster:
            node.spawn("watch", harness.client("token_watch"))

    def load(self, cluster, nodes, seconds, others):
        count = RATE * seconds
        return [cluster[n].load(len(nodes) + others, count, count * len(nodes), sizes=(64, 1024),
                                deadline=seconds + 60, rate=RATE) for n in nodes]

    def wait_flow(self, cluster, node):
        """Waits until messages flow, that is the token turns without being held."""
        def tokens():
            found = re.findall(r"tokens (\d+)", cluster[node].log_of("watch"))
            return int(found[-1]) if found else 0
        first = tokens()
        harness.wait_for("the token turns fast", lambda: tokens() > first + 500, 20)

    def watched(self, cluster, node, what, since, until):
        """(when it was said, ms) of all that the watcher of `node` said between these ms."""
        lines = map(str.split, cluster[node].log_of("watch").splitlines())
        return [(int(word[0]), float(word[2])) for word in lines
                if word[1:2] == [what] and since <= int(word[0]) <= until]

    def excused(self, cluster, end, gap):
        """Milliseconds of a token gap in which no daemon can have run that wanted to: the machine
        was elsewhere. All of the lab's machines are one."""
        window = end - gap - WINDOW_MS, end + WINDOW_MS
        late = max((ms for _, ms in self.watched(cluster, 1, "late", *window)), default=0.0)
        return late + sum(ms for node in cluster for _, ms in self.watched(cluster, node, "waited", *window))

    def undisturbed(self, name, cluster, fault, nodes, seconds, others=0):
        """Runs `fault` under load; `nodes`, which are to be loaded, must not notice. There are
        `others` in the group of the load already."""
        until = harness.now() + seconds  # the load lasts longer
        loads = self.load(cluster, nodes, seconds, others)
        self.wait_flow(cluster, nodes[0])
        ring = cluster[nodes[0]].members()
        since = harness.now()
        fault()
        orders = harness.orders(harness.finish(loads, seconds + 60))
        gaps = self.watched(cluster, nodes[0], "gap", since * 1000, until * 1000)
        excused = {gap: self.excused(cluster, *gap) for gap in gaps if gap[1] >= GAP_MS}
        own = max((gap[1] - excused.get(gap, 0.0) for gap in gaps), default=0.0)
        harness.record("stall", name, "token gap %.1f ms, of its own %.1f ms" %
                       (max((ms for _, ms in gaps), default=0.0), own))
        self.assertEqual(len(orders), 1)
        self.assertEqual(cluster[nodes[0]].members(), ring)
        self.assertLess(own, GAP_MS, excused)

    # ---- disks -----------------------------------------------------------------------------

    def hang(self, cluster, seconds=HANG_S):
        cluster[1].write(SWITCH, "%d\n" % (seconds * 1000))

    def hang_on(self, cluster):
        """Until it is let go: for what must not wait for the disk, however busy this machine is."""
        self.hang(cluster, 600)

    def let_go(self, cluster):
        cluster[1].run("rm", SWITCH)

    @harness.runs_alone
    def test_disk_hangs_while_logs_are_rotated(self):
        """Logs and their directory hang while files are opened anew and lines are written."""
        cluster = self.started(slow=LOGS, logging="to_logfile: yes\nlogfile: %s/corosync.log" % LOGS)

        def fault():
            self.hang(cluster)
            cluster[1].totemd.signal(signal.SIGHUP)
        self.undisturbed("log disk hangs", cluster, fault, (1, 2, 3), HANG_S + 2)
        cluster[1].totemd.wait_log("is the disk stuck? Still opening the log files")
        cluster[1].totemd.wait_log(re.compile("Done after .* s: opening the log files"))

    @harness.long_only
    @harness.runs_alone
    def test_disk_hangs_while_the_configuration_is_read_anew(self):
        cluster = self.started(slow="/etc/corosync", reads=True)

        def fault():
            self.hang(cluster)
            cluster[1].popen(*harness.PEER_ENV, os.path.join(harness.PEER, "usr/sbin/corosync-cfgtool"), "-R")
        self.undisturbed("configuration hangs", cluster, fault, (1, 2, 3), HANG_S + 2)
        cluster[1].totemd.wait_log("Still reading /etc/corosync/corosync.conf")

    @harness.long_only
    def test_disk_hangs_at_a_membership_change(self):
        """Node 3 dies and comes back while node 1 cannot write: nobody waits for the disk."""
        cluster = self.started(slow=DISK)
        cluster[3].totemd.kill()
        cluster.wait_members((1, 2), 8)
        self.hang_on(cluster)
        cluster[3].totemd.start()
        cluster.wait_members((1, 2, 3), 10)

    def fill(self, cluster, node, directory):
        """A file system of 64 kB on that directory, with nothing left in it."""
        cluster[node].run("sh", "-c", "mount -t tmpfs -o size=64k tmpfs %s; "
                          "dd if=/dev/zero of=%s/filler 2>/dev/null; true" % (directory, directory))

    def log_until(self, cluster, pattern):
        """Makes node 1 write lines until that one is among them; its last block may have room."""
        def wrote():
            cluster[1].totemd.signal(signal.SIGUSR2)
            return re.search(pattern, cluster[1].totemd.log())
        harness.wait_for(pattern, wrote, 15)

    @harness.long_only
    @harness.runs_alone
    def test_full_disk_below_the_logs(self):
        cluster = self.configured(3, UDPU, realtime=True, logging="to_logfile: yes\nlogfile: %s/corosync.log" % LOGS)
        self.fill(cluster, 1, LOGS)
        cluster[1].run("rm", LOGS + "/filler")
        self.begin(cluster)

        def fault():
            cluster[1].run("sh", "-c", "dd if=/dev/zero of=%s/filler 2>/dev/null; true" % LOGS)
            self.log_until(cluster, "Can't write to logfile '%s/corosync.log': No space" % LOGS)
            cluster[1].run("rm", LOGS + "/filler")
            self.log_until(cluster, "is written again; lines lost: ")
        self.undisturbed("log disk full", cluster, fault, (1, 2, 3), 5)

    @harness.long_only
    def test_full_disk_below_the_state(self):
        """A member goes on, also through changes of the membership; one that starts does too."""
        cluster = self.started()
        self.fill(cluster, 1, DISK)
        cluster[3].totemd.kill()
        cluster.wait_members((1, 2), 8)
        cluster[3].totemd.start()
        cluster.wait_members((1, 2, 3), 5)
        cluster[1].totemd.stop()
        cluster.wait_members((2, 3), 5)
        cluster[1].totemd.start()
        cluster.wait_members((1, 2, 3), 15)
        cluster[1].totemd.wait_log(re.compile(r"ringid_1\S*: No space left on device"))

    def ring_with_full_state_directory(self):
        """Three members. The state directory of node 1 holds its ring id file and has no space left."""
        cluster = self.configured(3, UDPU)
        cluster[1].run("mount", "-t", "tmpfs", "-o", "size=64k", "tmpfs", DISK)
        cluster.start_ring()
        cluster.wait_members((1, 2, 3), 15)
        cluster[1].totemd.stop()
        cluster[1].run("sh", "-c", "dd if=/dev/zero of=%s/filler 2>/dev/null; true" % DISK)
        return cluster

    def test_boot_with_a_full_state_directory(self):
        """The ring id file is overwritten in place, which needs no free space."""
        cluster = self.ring_with_full_state_directory()
        before = cluster[1].run("od", "-An", "-tu8", DISK + "/ringid_1")
        cluster[1].run("sh", "-c", "rm " + MEMO)
        cluster[1].totemd.start()
        cluster.wait_members((1, 2, 3), 15)
        cluster[1].totemd.wait_log(re.compile(r"No space left on device.*overwritten in place"))
        self.assertGreater(int(cluster[1].run("od", "-An", "-tu8", DISK + "/ringid_1")), int(before))

    @harness.long_only
    def test_restart_with_a_ring_id_file_that_cannot_be_written(self):
        """As on a full copy-on-write file system."""
        cluster = self.ring_with_full_state_directory()
        ring_id = DISK + "/ringid_1"
        cluster[1].run("mount", "--bind", "-o", "ro", ring_id, ring_id)
        for _ in range(2):
            cluster[1].totemd.start()
            cluster.wait_members((1, 2, 3), 15)
            cluster[1].totemd.wait_log(re.compile(r"No space left on device.*This node goes on"))
            cluster[1].totemd.stop()
        cluster[1].totemd.start()
        cluster.wait_members((1, 2, 3), 15)
        # After a boot node 3 takes its ring number from the clock, far beyond the reserve of node 1.
        cluster[3].totemd.stop()
        cluster[3].run("sh", "-c", "rm " + MEMO)
        cluster[3].totemd.start()
        cluster.wait_members((1, 2, 3), 15)
        cluster[1].run("umount", ring_id)
        number = int(cluster[1].members()[1].split(".")[1], 16)
        harness.wait_for("the number in the file", lambda: int(cluster[1].run("od", "-An", "-tu8", ring_id)) >= number,
                         10)

    # ---- the daemon ------------------------------------------------------------------------

    def pause(self, cluster, node, seconds):
        cluster[node].totemd.signal(signal.SIGSTOP)
        time.sleep(seconds)  # the fault itself
        cluster[node].totemd.signal(signal.SIGCONT)

    @harness.runs_alone
    def test_daemon_stands_still(self):
        """Below the token timeout nothing comes of it; above it, it is left out and comes back."""
        cluster = self.started(token=1000)
        for seconds in SHORT_PAUSES:
            ring = cluster[1].members()
            self.pause(cluster, 2, seconds)
            loads = self.load(cluster, (1, 2, 3), 1, 0)
            harness.finish(loads, 30)
            self.assertEqual(cluster[1].members(), ring)
        for seconds in LONG_PAUSES:
            self.pause(cluster, 2, seconds)
            cluster.wait_members((1, 2, 3), 15)
            harness.finish(self.load(cluster, (1, 2, 3), 1, 0), 30)

    # ---- clients ---------------------------------------------------------------------------

    def misbehave(self, cluster, node, *words):
        """Starts a client of that kind on machine `node`, waits until it has begun."""
        name = "-".join(words)
        cluster.lab("start", str(node), name, harness.client("bad_client"), *words)
        harness.wait_for("start of bad_client " + name, lambda: "ready" in cluster.log_of(name), 20)

    def culprit(self, cluster, node, what):
        cluster[node].totemd.wait_log(re.compile(r"client bad_client \(pid \d+\) .*" + what))

    def works(self, cluster, node):
        """Other clients of that node are served, and it obeys."""
        harness.wait_for("an answer of node %d" % node, lambda: cluster[node].members(), 5)

    @harness.long_only
    @harness.runs_alone
    def test_client_stopped_while_it_sends(self):
        cluster = self.started()
        self.misbehave(cluster, 2, "sender")

        def fault():
            for _ in range(10):  # wherever in its work that is
                cluster[2].run("pkill", "-STOP", "-x", "bad_client")
                cluster[2].run("pkill", "-CONT", "-x", "bad_client")
            cluster[2].run("pkill", "-STOP", "-x", "bad_client")
            # It may have read all that it sent: another member's coming is what it leaves unread.
            self.misbehave(cluster, 1, "sender")
            cluster[1].kill("bad_client", wait=False)
        self.undisturbed("sender stopped", cluster, fault, (1, 2, 3), LOAD_S)
        self.culprit(cluster, 2, "does not keep up: [1-9]")
        self.works(cluster, 2)
        cluster[2].run("pkill", "-CONT", "-x", "bad_client")
        self.culprit(cluster, 2, "has read its events again")
        cluster[2].kill("bad_client", wait=False)
        self.works(cluster, 2)

    @harness.busy
    def test_client_that_reads_nothing(self):
        """It is given up when it owes too much; the daemon's memory stays within that bound."""
        cluster = self.started()
        self.misbehave(cluster, 2, "deaf")
        loads = [n.load(4, 110, 330, sizes=(1000000, 1000000), deadline=90) for n in cluster]
        ring = cluster[1].members()
        harness.finish(loads, 110)
        self.culprit(cluster, 2, "does not read: disconnected")
        self.assertEqual(cluster[1].members(), ring)
        harness.record("stall", "deaf client, 330 MB sent",
                       "resident set %d MB, %d MB at most" % cluster[2].totemd.memory())

    @harness.long_only
    @harness.runs_alone
    def test_client_that_reads_slowly(self):
        cluster = self.started()
        self.misbehave(cluster, 2, "slow")
        self.undisturbed("slow reader", cluster, lambda: None, (1, 2, 3), LOAD_S, 1)
        self.culprit(cluster, 2, "does not keep up: [1-9]")
        harness.record("stall", "slow reader", "resident set %d MB, %d MB at most" % cluster[2].totemd.memory())

    @harness.long_only
    @harness.runs_alone
    def test_client_that_rings_for_less_than_it_asks(self):
        """One request lies there without the byte that tells of it: others are served all the same."""
        cluster = self.started()

        def fault():
            self.misbehave(cluster, 2, "silent")
        self.undisturbed("silent client", cluster, fault, (1, 3), LOAD_S)
        self.works(cluster, 2)
        cluster[2].totemd.stop()
        cluster.wait_members((1, 3), 5)

    @harness.long_only
    @harness.runs_alone
    def test_client_that_announces_what_it_does_not_send(self):
        cluster = self.started()

        def fault():
            self.misbehave(cluster, 2, "liar")
        self.undisturbed("announced, not sent", cluster, fault, (1, 2, 3), LOAD_S)
        self.culprit(cluster, 2, "announces requests that do not come: disconnected")
        self.works(cluster, 2)

    @harness.long_only
    @harness.runs_alone
    def test_client_with_many_trackers(self):
        """Values of 256 kB change while as many trackers as it may have look at them."""
        cluster = self.started()

        def fault():
            self.misbehave(cluster, 2, "trackers")
        self.undisturbed("trackers", cluster, fault, (1, 2, 3), LOAD_S)
        self.works(cluster, 2)
        harness.record("stall", "trackers", "resident set %d MB, %d MB at most" % cluster[2].totemd.memory())
        self.assertLess(cluster[2].totemd.memory()[1], 400)

    @harness.long_only
    @harness.runs_alone
    def test_client_that_takes_its_memory_away(self):
        cluster = self.started()

        def fault():
            for _ in range(3):
                self.misbehave(cluster, 2, "truncate")
                harness.wait_for("end of the client", lambda: "gone" in cluster.log_of("truncate"),
                                 5)
        self.undisturbed("shared memory cut", cluster, fault, (1, 3), LOAD_S)
        self.culprit(cluster, 2, "took away the memory")
        self.works(cluster, 2)

    @harness.long_only
    @harness.runs_alone
    def test_client_that_dies_in_the_middle(self):
        cluster = self.started()

        def fault():
            for _ in range(5):
                cluster.lab("start", "2", "sender", harness.client("bad_client"), "sender")
                harness.wait_for("a sender", lambda: cluster[2].run("pgrep", "-x", "bad_client", check=False), 5)
                cluster[2].kill("bad_client", wait=False)
        self.undisturbed("senders killed", cluster, fault, (1, 2, 3), LOAD_S)

    @harness.long_only
    @harness.runs_alone
    def test_two_hundred_clients(self):
        cluster = self.started()

        def fault():
            self.misbehave(cluster, 2, "crowd", "200")
        self.undisturbed("200 connections", cluster, fault, (1, 2, 3), LOAD_S)
        self.works(cluster, 2)
        cluster[2].kill("bad_client", wait=False)
        self.works(cluster, 2)

    def test_stop_with_a_stuck_client(self):
        """SIGTERM ends the daemon also when a client stands still with everything unread."""
        cluster = self.started()
        self.misbehave(cluster, 2, "sender")
        cluster[2].run("pkill", "-STOP", "-x", "bad_client")
        cluster[2].totemd.stop()
        cluster.wait_members((1, 3), 5)


if __name__ == "__main__":
    unittest.main()
