#!/usr/bin/env python3
"""What administrators do to nodes that run: reload, in the words that corosync's tools and logs use."""

import os
import re
import signal
import sys
import time
import unittest

import harness
from corosync_conf import UDPU
from harness import wait_for
from lab import ClusterTest

PUT_BACK = "Modified entry '%s' in corosync.conf cannot be changed at run-time"


class Admin(ClusterTest):
    def started(self, count, **options):
        return self.ring(count, UDPU, seconds=10, **options)

    def edit(self, cluster, nodes, *changes):
        """Replaces texts in the configuration file of `nodes`; each must be there."""
        for node in nodes:
            text = cluster[node].read("/etc/corosync/corosync.conf")
            for old, new in changes:
                self.assertIn(old, text)
                text = text.replace(old, new, 1)
            cluster[node].write("/etc/corosync/corosync.conf", text)

    def reload(self, cluster, node):
        return cluster[node].tool("corosync-cfgtool", "-R")


class Reload(Admin):
    def test_what_takes_effect(self):
        """Timers on all nodes, from one command; the ring stays as it is."""
        cluster = self.started(3)
        before = cluster[1].members()
        self.edit(cluster, cluster.nodes(), ("token: 1000", "token: 5000\n  config_version: 2"))
        self.assertIn("Done", self.reload(cluster, 2))
        for node in cluster:
            wait_for("the new token timeout on node %d" % node, lambda n=node: "= 5650" in cluster[n].tool(
                "corosync-cmapctl", "runtime.config.totem.token"), 5)
        wait_for("the versions of all", lambda: cluster[1].tool("corosync-cmapctl", "runtime.members.").count(
            "config_version (u64) = 2") == 3, 5)
        self.assertEqual(cluster[1].members(), before)

    def test_who_is_sent_to(self):
        """A node that comes into the list or leaves it is named as corosync names it."""
        cluster = self.started(1)
        more = "nodelist {\n  node {\n    ring0_addr: 10.99.0.9\n    nodeid: 9\n  }"
        for change, line in (("nodelist {", more), "adding new"), ((more, "nodelist {"), "removing"):
            self.edit(cluster, [1], change)
            self.reload(cluster, 1)
            cluster[1].totemd.wait_log(line + " UDPU member {10.99.0.9}", 5)

    def test_what_is_put_back(self):
        """Each entry that cannot change is named, stays in the map, and the rest takes effect."""
        cluster = self.started(1)
        self.edit(cluster, [1], ("transport: udpu", "transport: udp"),
                  ("cluster_name: lab", "cluster_name: other"), ("token: 1000", "token: 2000"),
                  ("totem {", "totem {\n  interface {\n    linknumber: 0\n    mcastport: 5500\n  }"),
                  ("  provider: corosync_votequorum\n", ""), ("sched_rr: no", "sched_rr: yes"))
        self.assertIn("Done", self.reload(cluster, 1))
        for key in ("totem.transport", "totem.cluster_name", "quorum.provider", "system.sched_rr",
                    "totem.interface.0.mcastport"):
            cluster[1].totemd.wait_log(PUT_BACK % key, 5)
        keys = cluster[1].tool("corosync-cmapctl")
        for line in ("totem.transport (str) = udpu", "totem.cluster_name (str) = lab",
                     "quorum.provider (str) = corosync_votequorum", "totem.token (u32) = 2000"):
            self.assertIn(line, keys)
        self.assertNotIn("mcastport", keys)
        log = len(cluster[1].totemd.log())
        self.assertIn("Done", self.reload(cluster, 1))
        cluster[1].totemd.wait_log("Config reload requested by node 1", 5)
        wait_for("the notices again", lambda: cluster[1].totemd.log()[log:].count("Modified entry") == 5, 5)

    def test_what_is_refused(self):
        """A file with a problem, or another address or id of a node that stays: nothing changes."""
        cluster = self.started(2)
        for node, change, text in (
                (1, ("token: 1000", "token: 10"), "may not be less than"),
                (1, ("nodelist {", "nodelist"), "corosync.conf:"),
                (1, ("nodeid: 2", "nodeid: 7"),
                 "the id of node 2 (10.99.0.2) cannot be changed to 7"),
                (1, ("ring0_addr: 10.99.0.2", "ring0_addr: 10.99.0.9"),
                 "new config has different address for link 0 (addr changed from 10.99.0.2 to "
                 "10.99.0.9)")):
            cluster[node].configure()
            self.edit(cluster, [node], change)
            self.assertIn("CS_ERR_INVALID_PARAM", self.reload(cluster, node))
            cluster[node].totemd.wait_log(re.compile(r"Unable to reload config file: .*" + re.escape(text)), 5)
            self.assertIn("config.reload_status (i32) = 7", cluster[node].tool("corosync-cmapctl", "config."))
        cluster.wait_members((1, 2), 5)

    def test_what_is_no_file(self):
        """Whatever stands where the configuration should be: a ring that runs goes on."""
        cluster = self.started(2)
        for node in cluster:
            node.run("rm", "/etc/corosync/corosync.conf")
            node.run("mkdir", "/etc/corosync/corosync.conf")
        self.assertIn("CS_ERR_INVALID_PARAM", self.reload(cluster, 1))
        for node in cluster:
            node.totemd.wait_log("Can't read file /etc/corosync/corosync.conf: Is a directory", 5)
        cluster.wait_members((1, 2), 5)


class VotesAtRunTime(Admin):
    def test_a_restarted_node_makes_no_second_side(self):
        """Its file knows nothing of the votes by which the node that was cut off has quorum."""
        cluster = self.started(3)
        cluster[1].tool("corosync-quorumtool", "-n", "1", "-v", "3", check=True)
        wait_for("five votes on all nodes", lambda: all("Total votes:      5" in n.tool("corosync-quorumtool", "-s")
                                                        for n in cluster), 5)
        cluster.partition([1], [2, 3])
        cluster.wait_members([1], 15)
        cluster.wait_members([2, 3], 15, quorate=False)
        cluster[2].totemd.kill()
        cluster[2].totemd.start()
        cluster.wait_members([2, 3], 15, quorate=False)
        self.assertIn("Highest expected: 5", cluster[2].tool("corosync-quorumtool", "-s"))


ACCEPTED = "Key change: the new key is accepted"
SWITCHED = "Key change: every member accepts the new key"
OVER = "Key change: only the key of the configuration is accepted now"


class KeyChange(Admin):
    def put_key(self, cluster, nodes, word):
        for node in nodes:
            cluster[node].run("rm", "-f", "/etc/corosync/authkey")
            cluster[node].write("/etc/corosync/authkey", (word + " ") * 64, "400")

    def test_without_a_membership_change(self):
        """Messages flow, the ring stays, and afterwards the old key is worth nothing."""
        cluster = self.started(3, secauth=True)
        ring = cluster[1].members()
        for round_, word in enumerate(("second", "third"), 1):
            loads = [cluster[n].load(3, 4000, 12000, sizes=(1, 4096), deadline=50) for n in (1, 2, 3)]
            self.put_key(cluster, (1, 2, 3), word)
            self.assertIn("Done", self.reload(cluster, 2))
            for node in cluster:
                wait_for("the end of the key change on node %d"
                         % node, lambda n=node: cluster[n].totemd.log().count(OVER) == round_, 10)
            self.assertEqual(len(harness.orders(harness.finish(loads, 60))), 1)
        for node in cluster:
            self.assertEqual(node.members(), ring)
            self.assertEqual(node.totemd.log().count("A new membership"),
                             node.totemd.log().split(ACCEPTED)[0].count("A new membership"))
        cluster[3].totemd.kill()
        cluster.wait_members((1, 2), 10)
        self.put_key(cluster, [3], "second")
        cluster[3].totemd.start()
        cluster.wait_members((3,), 10, quorate=False)
        cluster[3].totemd.kill()
        self.put_key(cluster, [3], "third")
        cluster[3].totemd.start()
        cluster.wait_members((1, 2, 3), 10)

    @harness.long_only
    def test_a_node_without_the_new_key_is_waited_for(self):
        """Nobody is cut off: the change goes on when the last node has the key."""
        cluster = self.started(3, secauth=True)
        ring = cluster[1].members()
        self.put_key(cluster, (1, 2), "second")
        self.reload(cluster, 1)
        cluster[1].totemd.wait_log("The change of the key waits for nodes 3", 15)
        self.assertNotIn(SWITCHED, cluster[1].totemd.log())
        self.assertEqual(cluster[3].members(), ring)
        self.put_key(cluster, [3], "second")
        self.reload(cluster, 3)
        for node in cluster:
            node.totemd.wait_log(OVER, 5)
        self.assertEqual(cluster[2].members(), ring)

    @harness.long_only
    def test_a_member_that_restarts_while_the_change_is_held_up(self):
        """It has the new key alone: it says whose frames it cannot read, and disturbs nobody."""
        cluster = self.started(3, secauth=True)
        self.put_key(cluster, (1, 2), "second")
        self.reload(cluster, 1)
        cluster[1].totemd.wait_log(ACCEPTED, 5)
        cluster[2].totemd.kill()
        cluster.wait_members((1, 3), 10)
        cluster[2].totemd.start()
        cluster[2].totemd.wait_log("from the address of node 1 are sealed with a key", 10)
        self.assertNotIn("A new membership", cluster[1].totemd.log().split("Members left: 2")[1])
        self.put_key(cluster, (3,), "second")
        self.reload(cluster, 3)
        cluster.wait_members((1, 2, 3), 15)  # the change goes on in the ring that was formed

    def test_a_key_that_cannot_be_read_is_refused(self):
        cluster = self.started(1, secauth=True)
        cluster[1].run("truncate", "-s", "10", "/etc/corosync/authkey")
        self.assertIn("CS_ERR_INVALID_PARAM", self.reload(cluster, 1))
        cluster[1].totemd.wait_log("Unable to reload config file: ", 5)
        self.assertNotIn(ACCEPTED, cluster[1].totemd.log())


class Telling(Admin):
    """What the log and the tools say about a ring that does not run smoothly."""

    def test_a_late_token_and_lost_messages(self):
        cluster = self.started(2, token=4000)
        cluster[2].totemd.signal(signal.SIGSTOP)
        cluster[1].totemd.wait_log("Token has not been received in 3", 6)  # 75 % of 4000 ms
        cluster[2].totemd.signal(signal.SIGCONT)
        cluster.wait_members((1, 2), 20)
        self.assertEqual(cluster[1].totemd.log().count("Token has not been received"), 1)
        self.assertNotIn("Retransmit List", cluster[1].totemd.log())
        cluster.lab("loss", "2", "20")
        loads = [cluster[n].load(2, 300, 600, deadline=50) for n in (1, 2)]
        harness.finish(loads, 60)
        wait_for("what was asked for again", lambda: re.search(r"Retransmit List: [0-9a-f]+",
                                                               cluster[1].totemd.log() + cluster[2].totemd.log()), 5)

    @harness.long_only
    def test_a_daemon_that_stood_still(self):
        cluster = self.started(2, token=2000)
        before = time.monotonic()
        cluster[2].totemd.signal(signal.SIGSTOP)
        time.sleep(1.8)  # the fault itself
        cluster[2].totemd.signal(signal.SIGCONT)
        at_most = 1000 * (time.monotonic() - before)
        line = wait_for("the line about it", lambda: re.search(
            r"warning \[MAIN  \] totemd main process was not scheduled for (\d{4}) to (\d{4}) ms \(threshold is "
            r"1000 ms, the deadline was \d\d:\d\d:\d\d\.\d{3}\);", cluster[2].totemd.log()), 5)
        least, most = int(line[1]), int(line[2])
        self.assertLess(least, at_most + 100)  # it may wait for a processor after the signal
        self.assertGreaterEqual(most, 1800)
        self.assertLessEqual(most - least, 110)  # the heartbeats' interval
        self.assertNotIn("was not scheduled", cluster[1].totemd.log())

    def test_the_mtu_that_tools_show(self):
        cluster = self.started(2)
        self.assertIn("enabled connected mtu: 1410", cluster[1].tool("corosync-cfgtool", "-n"))

    def test_the_blackbox_keys_show_the_state(self):
        cluster = self.started(1)
        cluster[1].tool("corosync-cmapctl", "-s", "runtime.blackbox.dump_state", "str", "now", check=True)
        cluster[1].totemd.wait_log("state 0 ring 1.", 5)


# Holds one thread of a process by ptrace as long as it lives.
FREEZE = """
import ctypes, os, sys
pid, name = sys.argv[1:]
libc = ctypes.CDLL(None, use_errno=True)
for task in os.listdir('/proc/%s/task' % pid):
    if open('/proc/%s/task/%s/comm' % (pid, task)).read().strip() == name:
        seized = libc.ptrace(0x4206, int(task), None, None)
        interrupted = libc.ptrace(0x4207, int(task), None, None)
        os.waitpid(int(task), 0x40000000)
        print('frozen' if (seized, interrupted) == (0, 0) else 'failed', flush=True)
        os.waitpid(int(task), 0x40000000)
"""

# Opens a pipe for reading, makes it as small as it gets, and reads nothing.
STUCK_READER = """
import fcntl, os, sys, time
end = os.open(sys.argv[1], os.O_RDONLY)
fcntl.fcntl(end, 1031, 4096)
print('open', flush=True)
time.sleep(1000)
"""


class Ending(Admin):
    def term_and_expect(self, cluster, node, seconds):
        """Leaves the ring at once (far below the token timeout), and ends within `seconds`."""
        cluster[node].totemd.signal(signal.SIGTERM)
        rest = [n for n in cluster if n != node]
        cluster.wait_members(rest, 5, quorate=len(rest) > 1)
        wait_for("end of the daemon of node %d" % node, lambda: cluster[node].totemd.pid() is None, seconds)

    def test_with_a_client(self):
        """A process in a group on the node that ends is seen to leave it, not to fall with its node."""
        cluster = self.started(2, token=10000)
        load = cluster[2].load(1, 0, 1, deadline=30)
        watch = cluster[1].load(2, 0, 1, deadline=30)
        wait_for("both in the group", lambda: cluster[1].tool("corosync-cpgtool", "-e").count("\n\t") >= 2, 10)
        self.term_and_expect(cluster, 2, 3)
        self.assertIn("exiting normally", cluster[2].totemd.log())
        self.assertNotIn("do not close", cluster[2].totemd.log())
        self.assertNotIn("Failed to receive the leave message", cluster[1].totemd.log())
        for child in (load, watch):
            child.kill()

    @harness.long_only
    def test_when_the_clients_thread_hangs(self):
        cluster = self.started(3, token=10000)
        freeze = cluster[3].popen(sys.executable, "-c", FREEZE, str(cluster[3].totemd.pid()), "totemd-clients")
        self.assertEqual(freeze.stdout.readline(), "frozen\n")
        self.term_and_expect(cluster, 3, 15)
        self.assertIn("do not close: leaving all the same", cluster[3].totemd.log())

    @harness.long_only
    def test_when_the_log_hangs(self):
        """A log file on a disk that stopped answering: the ring, reloads and the end do not wait."""
        cluster = self.configured(3, UDPU, token=10000)
        cluster[3].run("mkfifo", "/run/pipe")
        reader = cluster[3].popen(sys.executable, "-c", STUCK_READER, "/run/pipe")
        self.edit(cluster, [3], ("to_stderr: yes",
                                 "to_logfile: yes\n  logfile: /run/pipe\n  debug: on"))
        cluster.start_ring()
        self.assertEqual(reader.stdout.readline(), "open\n")
        cluster.wait_members(cluster, 10)
        ring = cluster[1].members()
        loads = [n.load(3, 500, 1500, deadline=30) for n in cluster]
        self.assertIn("Done", self.reload(cluster, 3))
        cluster[3].totemd.signal(signal.SIGHUP)
        self.assertEqual(len(harness.orders(harness.finish(loads, 40))), 1)
        self.assertEqual(cluster[1].members(), ring)
        self.term_and_expect(cluster, 3, 15)


class DuplicateId(Admin):
    PROBATION = 3.63  # seconds: token and consensus of three nodes
    # Prints the kinds of frames that arrive until the sender's ring is idle.
    LISTENER = """
import socket
port = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
port.bind(('', 5405))
print('listening')
kinds = set()
while 'merge_detect' not in kinds:
    kinds.add(['token', 'message', 'merge_detect', 'join', 'commit', 'hold_cancel'][port.recv(65536)[3]])
print(*sorted(kinds))
"""

    def misnumber(self, cluster, first):
        """In its own file node 3 changes ids with `first`."""
        self.edit(cluster, [3], ("nodeid: 3", "nodeid: X"), ("nodeid: %d" % first, "nodeid: 3"),
                  ("nodeid: X", "nodeid: %d" % first))

    def check(self, first, **options):
        """Node 3 starts with a file that calls it `first`, while that node lives."""
        cluster = self.configured(3, UDPU, token=1000, **options)
        cluster.start_ring(1, 2)
        cluster.wait_members((1, 2), 10)
        ring, formed = cluster[1].members(), {node: cluster[node].rings_formed() for node in (1, 2)}
        self.misnumber(cluster, first)
        cluster[3].totemd.start()
        said = "Another node (10.99.0.3) uses the id of this node, %d" % first
        cluster[first].totemd.wait_log(said, 3)
        if first == 1:  # node 1 says who it is now and then, as the ring's representative
            cluster[3].totemd.wait_log("Another node (10.99.0.1) uses the id of this node, 1", 5)
        cluster[3 - first].totemd.wait_log("Frames from 10.99.0.3 name node %d, which has another "
                                           "address in the nodelist: dropped" % first, 3)
        load = cluster[2].load(1, 200, 200, deadline=30)
        harness.finish([load], 40)
        for node in (1, 2):
            self.assertEqual(cluster[node].members(), ring)
            self.assertEqual(cluster[node].rings_formed(), formed[node])
        self.assertEqual(cluster[first].totemd.log().count(said), 1)

    def test_a_node_returns_when_its_copy_is_switched_off(self):
        """Machine 4 runs with the files and the address of node 3."""
        cluster = self.configured(3, UDPU, secauth=True, strangers=1)
        cluster.start_ring()
        cluster.wait_members((1, 2, 3), 20)
        cluster[4].configure()
        for turn in range(3 if harness.FULL else 1):
            cluster[4].run("sh", "-c", "ip -4 addr flush dev eth0 && ip addr add %s/24 dev eth0" % cluster[3].address())
            cluster.lab("start", "4", "copy%d" % turn, cluster[4].program("totemd"), "-f")
            cluster.wait_members((3,), 30, quorate=False)
            time.sleep(15 if harness.FULL else 1)
            cluster[4].run("ip", "-4", "addr", "flush", "dev", "eth0")
            cluster[4].run("kill", "-KILL", cluster[4].run("pgrep", "-x", "totemd").strip())
            for node in (1, 2):  # or they would send to the copy's hardware address for up to a minute
                cluster[node].run("ip", "neigh", "flush", "dev", "eth0")
            cluster.wait_members((1, 2, 3), 30)

    def test_of_the_representative(self):
        for transport in ("udpu", "udp"):
            with self.subTest(transport=transport):
                self.check(1, transport=transport)

    @harness.long_only
    def test_of_another_member(self):
        self.check(2)

    @harness.long_only
    def test_sealed(self):
        self.check(1, secauth=True)

    def test_among_corosyncs_the_newcomer_gives_way(self):
        """They would form one ring after the other."""
        for first in (1, 2):
            with self.subTest(first=first):
                cluster = self.configured([harness.PEERS, harness.PEERS, harness.OURS], UDPU)
                cluster.start_ring(1, 2)
                cluster.wait_members((1, 2), 10)
                self.misnumber(cluster, first)
                newcomer = cluster[3].popen(os.path.join(harness.BIN, "totemd"), "-f")
                self.assertIn("Nodeid %d is in use by %s" % (first, cluster[first].address()),
                              newcomer.communicate(timeout=20)[0])
                self.assertEqual(newcomer.returncode, 8)
                cluster.wait_members((1, 2), 15)

    def test_a_newcomer_sends_no_messages_of_its_ring_of_one(self):
        """The others' next ring may get the same ring id, and a corosync dies of such messages."""
        cluster = self.configured(3, UDPU)
        listener = cluster[2].popen("python3", "-uc", self.LISTENER)
        self.assertEqual(listener.stdout.readline(), "listening\n")
        cluster[1].totemd.start()
        self.assertEqual(harness.finish([listener], 20)[0].split(), ["join", "merge_detect"])

    @harness.long_only
    def test_the_rightful_one_waits_for_the_others(self):
        cluster = self.configured([harness.OURS, harness.OURS, harness.PEERS], UDPU)
        self.misnumber(cluster, 2)
        cluster.start_ring(3, 2)
        cluster[2].totemd.wait_log("uses the id of this node")
        time.sleep(self.PROBATION + 1)  # in which nothing must happen
        cluster[1].totemd.start()
        cluster.wait_members((1, 2), 10)


if __name__ == "__main__":
    unittest.main()
