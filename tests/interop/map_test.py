#!/usr/bin/env python3
"""The maps that clients read: totemd and Debian's corosync on one ring, from the same configuration file,
have the same keys with the same types, and tell the same of what changes."""

import dataclasses
import os
import re
import subprocess
import sys
import unittest

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "e2e"))
import harness  # noqa: E402
from cmap_keys import ABSENT, parse  # noqa: E402
from corosync_conf import UDPU  # noqa: E402
from harness import wait_for  # noqa: E402
from knet_lab import ON_KNET  # noqa: E402
from lab import ClusterTest  # noqa: E402

CONF = "/etc/corosync/corosync.conf"
OURS, THEIRS = 1, 2  # nodes of each ring here

# What totemd keeps and corosync loses when it reads its configuration again.
LOST = r"totem\.interface\.0\.(bindnetaddr|mcastaddr)$"
# What differs between two members of one ring.
OF_NODE = r"(nodelist\.local_node_pos|totem\.interface\.0\.bindnetaddr)$"
OF_FILE = r"(totem|nodelist|quorum|logging|uidgid|system|runtime\.config)\."

UIDGID = "uidgid {\n  uid: 33\n  gid: 44\n}\n"
CONFIGURATIONS = [
    dict(totem="config_version: 3\nip_version: ipv4\nnetmtu: 1400\njoin: 60\nconsensus: 1300\nmerge: 210\n"
               "window_size: 60\nmax_messages: 20\nblock_unlisted_ips: no\nsecauth: off\ntoken_warning: 70",
         logging="debug: off\nlogger_subsys {\n  subsys: QUORUM\n  debug: on\n}"),
    dict(transport="udp", totem="interface {\n  linknumber: 0\n  mcastport: 5410\n}", quorum="two_node: 1"),
    dict(quorum="auto_tie_breaker: 1\nauto_tie_breaker_node: highest"),
    dict(quorum="last_man_standing: 1\nlast_man_standing_window: 5000\nwait_for_all: 1\n"
                "expected_votes_tracking: 1"),
]


class Maps(ClusterTest):
    conf = UDPU

    def started(self, *more, **options):
        cluster = self.configured([harness.OURS, harness.PEERS, *more], self.conf, **options)
        for node in cluster:
            node.write(CONF, cluster.conf() + UIDGID)
        cluster.start_ring()
        cluster.wait_members(cluster, 20)
        return cluster

    def both(self, cluster, *words):
        """What both kinds of daemon answer."""
        return [parse(cluster[node].tool("corosync-cmapctl", *words)) for node in (OURS, THEIRS)]

    def number(self, cluster, node, key, *words):
        return int(cluster[node].tool("corosync-cmapctl", *words, "-g", key, check=True).split()[-1])

    def follow(self, cluster, node, *command):
        child = subprocess.Popen([harness.LAB, "run", str(node), *harness.PEER_ENV, "stdbuf", "-oL", *command],
                                 text=True, env=dict(os.environ, QUORATE_LAB=cluster.state),
                                 stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        for clean in child.stdin.close, child.stdout.close, child.wait, child.kill:
            self.addCleanup(clean)
        return child

    def hear(self, child, last):
        """What it prints up to the first line with `last` in it."""
        heard = ""
        while last not in heard:
            line = child.stdout.readline()
            self.assertTrue(line, heard)
            heard += line
        return heard

    def member(self, cluster, node):
        child = cluster[node].popen(harness.client("cpg_member"), "lab")
        self.assertEqual(child.stdout.readline(), "joined\n")


class Keys(Maps):
    def compare(self, cluster, reloaded):
        ours, theirs = self.both(cluster)
        for _, keys in ABSENT:
            theirs = {key: value for key, value in theirs.items() if not re.match(keys, key)}
        if reloaded:
            ours = {key: value for key, value in ours.items() if not re.match(LOST, key)}
        self.assertEqual({key: kind for key, (kind, _) in ours.items()},
                         {key: kind for key, (kind, _) in theirs.items()})
        for key, value in ours.items():
            if re.match(OF_FILE, key) and not re.match(OF_NODE, key):
                self.assertEqual((key, value), (key, theirs[key]))

    def test_configuration(self):
        for options in CONFIGURATIONS:
            with self.subTest(**options):
                cluster = self.started(**options)
                self.compare(cluster, reloaded=False)
                cluster[OURS].tool("corosync-cfgtool", "-R", check=True)
                wait_for("both to have read it again", lambda: all(
                    "config.reload_in_progress" in keys and keys["config.reload_in_progress"][1] == "0"
                    for keys in self.both(cluster)), 10)
                self.compare(cluster, reloaded=True)
                cluster.close()

    def test_statistics(self):
        cluster = self.started()
        for node in OURS, THEIRS:
            self.member(cluster, node)
        for prefix in ("", "stats.ipcs.", "stats.srp.m", "stats.pg.", "stats.ipcs.service2"):
            ours, theirs = self.both(cluster, "-m", "stats", *prefix.split())
            if not prefix:  # only totemd has these keys; corosync sends it no heartbeats
                path = [ours.pop(f"stats.path.node{THEIRS}.link0.{name}")
                        for name in ("state", "in_use", "recovering", "failures")]
                self.assertEqual(path[0], ("str", "unknown"))
            self.assertEqual({key: kind for key, (kind, _) in ours.items()},
                             {key: kind for key, (kind, _) in theirs.items()})
            self.assertTrue(ours)
        self.assertEqual(ours["stats.ipcs.service2.procname"], ("str", "cpg_member"))
        self.assertEqual(ours["stats.ipcs.service2.requests"], theirs["stats.ipcs.service2.requests"])

    def test_messages_of_services(self):
        cluster = self.started()

        def counted():
            """Messages of processes that join a group: received and sent by ours, then by theirs."""
            return [self.number(cluster, node, "runtime.services.cpg.0." + way)
                    for node in (OURS, THEIRS) for way in ("rx", "tx")]
        before = counted()
        self.member(cluster, OURS)
        expected = [before[0] + 1, before[1] + 1, before[2] + 1, before[3]]
        wait_for("the message on both", lambda: counted() == expected, 5)


class Changes(Maps):
    def test_clients_come_and_go(self):
        cluster = self.started()
        heard = []
        for node in OURS, THEIRS:
            child = self.follow(cluster, node, os.path.join(harness.PEER, "usr/sbin/corosync-cmapctl"),
                                "-m", "stats", "-T", "stats.ipcs.service2")
            self.hear(child, "to finish")
            self.member(cluster, node)
            cluster[node].kill("cpg_member", wait=False)
            text = self.hear(child, "flow_control_count (u64) = 0\ndelete") + self.hear(child, "flow_control_count")
            heard.append(re.sub(r"\.\d+\.0x\w+\.", ".", text))
        self.assertEqual(*heard)

    def test_a_number_changes(self):
        cluster = self.started()
        for node in OURS, THEIRS:
            child = self.follow(cluster, node, os.path.join(harness.PEER, "usr/sbin/corosync-cmapctl"),
                                "-m", "stats", "-t", "stats.srp.orf_token_rx")
            self.assertIn("modify> stats.srp.orf_token_rx (u64) = ", self.hear(child, "modify>"))

    def test_clearing(self):
        cluster = self.started()
        for node in OURS, THEIRS:
            def counted():
                return [self.number(cluster, node, key, "-m", "stats")
                        for key in ("stats.srp.operational_entered", "stats.ipcs.global.closed")]
            for _ in range(10):
                cluster[node].tool("corosync-cpgtool", check=True)
            formed, closed = counted()
            self.assertGreater(formed, 0)
            self.assertGreater(closed, 9)
            cluster[node].tool("corosync-cmapctl", "-C", "ipc", check=True)
            self.assertEqual(counted()[0], formed)
            self.assertLess(counted()[1], 9)
            cluster[node].tool("corosync-cmapctl", "-C", "totem", check=True)
            self.assertEqual(counted()[0], 0)

    def test_votes(self):
        """Who is there, and how many votes an administrator expects."""
        cluster = self.started(harness.OURS)

        def same(what, key, value):
            wait_for(what, lambda: [self.number(cluster, node, "runtime.votequorum." + key)
                                    for node in (OURS, THEIRS)] == [value] * 2, 5)
        same("three members", "highest_node_id", 3)
        cluster[3].totemd.kill()
        cluster.wait_members((OURS, THEIRS), 10)
        same("two members", "highest_node_id", 2)
        same("all expected", "ev_barrier", 3)
        cluster[OURS].tool("corosync-quorumtool", "-e", "2")
        same("fewer expected", "ev_barrier", 2)
        cluster[3].totemd.start()
        cluster.wait_members(cluster, 10)
        same("three members again", "highest_node_id", 3)
        same("what was told last", "ev_barrier", 2)

    @harness.long_only
    def test_votes_change_while_nobody_asks(self):
        """By an order on another node, which changes neither members nor quorum."""
        cluster = self.started(harness.OURS)
        command = "timeout", "20", os.path.join(harness.PEER, "usr/sbin/corosync-cmapctl"), "-T", "runtime.vote"
        trackers = [self.follow(cluster, node, *command) for node in (OURS, THEIRS)]
        for tracker in trackers:
            self.hear(tracker, "to finish")
        cluster[3].tool("corosync-quorumtool", "-e", "4")
        for tracker in trackers:
            self.hear(tracker, "ev_barrier (u32) = 4")

    @harness.long_only
    def test_notifyd(self):
        """corosync-notifyd tells the same of clients, nodes and quorum, whichever daemon it asks."""
        cluster = self.started(harness.OURS)
        command = os.path.join(harness.PEER, "usr/sbin/corosync-notifyd"), "-f", "-o"
        heard = []
        followers = [self.follow(cluster, node, *command) for node in (OURS, THEIRS)]
        for node, child in zip((OURS, THEIRS), followers):
            self.hear(child, "is now quorate")
            cluster[node].tool("corosync-cpgtool")
        cluster[3].totemd.kill()
        for child in followers:
            text = self.hear(child, "node3[3] ip:10.99.0.3 left")
            lines = re.findall(r"^\[notice\] node\d\[\d\] (.*)", text, re.M)
            heard.append(sorted(re.sub(r"0x\w+\.\d+", "client", line) for line in lines))
        self.assertEqual(*heard)
        self.assertIn("client.corosync-cpgtoo is now disconnected from corosync", heard[0])


@harness.long_only
class ChangesOnKnet(Changes):
    conf = dataclasses.replace(ON_KNET, networks=1)  # corosync-notifyd names a node by its last address


if __name__ == "__main__":
    unittest.main()
