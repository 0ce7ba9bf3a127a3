#!/usr/bin/env python3
"""The clusters that users run, with default timers, under writers, a counter under a lock, and random faults.

Each fault lasts until the membership has changed, and all nodes meet before the next. So no node needs an override.
No machine loses its /run, so no backlog is lost.

QUORATE_ROUNDS=N: as many rounds; one more lets a lock expire. QUORATE_SEED=N: the faults of an earlier run; its
times differ, so the outcome may.
"""

import dataclasses
import os
import signal
import unittest

import chaos
import harness
import lock_chaos
import lock_history
from corosync_conf import Conf
from device_lab import ARBITER, DEVICE, start_device, start_qnetd
from harness import wait_for
from lab import ClusterTest, listed
from lock_chaos import DEADLINE
from sides_lab import proxmox_conf

ROUNDS = int(os.environ.get("QUORATE_ROUNDS", "10"))
RRP = """rrp_mode: passive
interface {
  ringnumber: 0
  mcastaddr: 239.192.0.1
}
interface {
  ringnumber: 1
  mcastaddr: 239.192.1.1
}"""


def proxmox_file(*options):
    """Proxmox VE names no transport. The lab adds only `sched_rr: no`, since its machines share the processors."""
    return dataclasses.replace(proxmox_conf(*options), transport=None)


class Rounds(ClusterTest):
    """A fault returns when the membership has changed, and mend() ends it. A holder of the lock writes into it."""

    def others(self, node):
        return [other for other in self.nodes if other != node]

    def machines_beside(self, node):
        return self.others(node)

    def start_helpers(self):
        """Starts what the nodes need besides their two daemons, where it does not run."""

    def wait_whole(self):
        self.lab.wait_status(self.nodes, DEADLINE, writable=True, synced=self.nodes, override=False)

    def kill_at_once(self, wanted):
        self.chaos.kill_at_once(wanted)

    def go_on_without(self, node):
        self.lab.wait_members(self.others(node), DEADLINE)
        self.lab.wait_status(self.others(node), DEADLINE, writable=True, synced=self.others(node))

    def drop_frames(self, node, *words):
        """The node is without a majority from now on."""
        self.lab.lab(*words)
        self.chaos.open_cuts.append(([node], chaos.clock()))
        self.counter.let_go()
        self.go_on_without(node)
        self.lab.wait_status([node], DEADLINE, obstacle="no-quorum")

    def end_daemons(self, node, *kinds):
        self.kill_at_once((node, kind) for kind in kinds)
        self.counter.let_go()

    # ---- faults --------------------------------------------------------------------------------

    def cut_off(self, node):
        self.drop_frames(node, "partition", str(node), listed(self.machines_beside(node)))

    def receives_nothing(self, node):
        self.drop_frames(node, "firewall", listed(self.machines_beside(node)), str(node))

    def sends_nothing(self, node):
        self.drop_frames(node, "firewall", str(node), listed(self.machines_beside(node)))

    def restarts_in_a_cut(self, node):
        self.cut_off(node)
        self.end_daemons(node, *chaos.KINDS)
        self.restart()

    def totemd_dies(self, node):
        self.end_daemons(node, "totemd")
        self.go_on_without(node)

    def dies_in_a_write(self, node):
        """The others stand still for a moment, so that they get the node's last changes and it gets no answer."""
        self.freeze(self.others(node), "cfsd")
        self.counter.let_go()
        self.counter.pause(0.3, 0.6)
        self.end_daemons(node, *chaos.KINDS)
        self.thaw()
        self.go_on_without(node)

    def all_die(self, _):
        self.kill_at_once((each, kind) for each in self.nodes for kind in chaos.KINDS)
        self.counter.let_go()

    def cfsd_dies(self, node):
        """Only the replicas' membership changes."""
        self.end_daemons(node, "cfsd")
        self.lab.wait_status(self.others(node), DEADLINE, writable=True, synced=self.others(node))

    def freezes(self, node):
        self.freeze([node], *chaos.KINDS)
        self.counter.let_go()
        self.go_on_without(node)

    def faults(self):
        return [self.cut_off, self.receives_nothing, self.sends_nothing, self.restarts_in_a_cut, self.totemd_dies,
                self.dies_in_a_write, self.all_die, self.cfsd_dies, self.freezes]

    # ---- rounds --------------------------------------------------------------------------------

    def freeze(self, nodes, *kinds):
        self.frozen = self.chaos.host_pids([(node, kind) for node in nodes for kind in kinds])
        self.assertEqual(len(self.frozen), len(nodes) * len(kinds), "a daemon died by itself")
        for pid in self.frozen:
            os.kill(pid, signal.SIGSTOP)

    def thaw(self):
        while self.frozen:
            os.kill(self.frozen.pop(), signal.SIGCONT)

    def restart(self):
        """Every cfsd runs before a ring forms, or a node with quorum might go on without it."""
        self.chaos.revive(each for each in self.chaos.dead if each[1] == "cfsd")
        self.chaos.revive(self.chaos.dead)
        self.start_helpers()

    def mend(self):
        self.chaos.heal()
        self.thaw()
        self.restart()
        self.wait_whole()
        self.chaos.must_live()
        self.counter.counter_advances(self.nodes)
        self.chaos.tell("the counter advances")

    def one_round(self, fault):
        node = self.chaos.random.choice(self.nodes)
        if self.chaos.random.random() < 0.3:
            network = self.chaos.random.randrange(2)
            self.chaos.tell("network %d fails between the nodes" % network)
            self.lab.lab("network", str(network), "partition", *map(str, self.nodes))
            self.counter.counter_advances(self.nodes)
            self.wait_whole()
        # A holder stops the counter while it is away. Otherwise the node returns with an old one.
        if self.chaos.random.random() < 0.3 or fault == self.dies_in_a_write:
            self.counter.hold(node)
        epoch = self.lab[node].status()["epoch"]
        self.chaos.tell("%s: node %d" % (fault.__name__, node))
        fault(node)
        self.chaos.tell("the membership has changed")
        self.counter.pause(1, 12)  # a node that is cut off holds its writes for 8 s
        self.mend()
        self.assertGreater(self.lab[node].status()["epoch"], epoch)

    def a_lock_expires(self):
        node = self.chaos.random.choice(self.nodes)
        self.counter.hold(node)
        self.chaos.tell("node %d is cut off until its lock has expired" % node)
        self.cut_off(node)
        self.counter.counter_advances(self.others(node), lock_history.LOCK_LIFETIME + DEADLINE)
        self.mend()

    def begin(self, count, transport, conf, **options):
        self.frozen, self.nodes = [], self.configured(count, conf, **options).nodes()
        for node in self.nodes:
            node.cfsd.start()
        self.lab.start_ring()
        self.start_helpers()
        self.wait_whole()
        self.chaos = chaos.Chaos(self, writer_pause_us=1_000_000, shell_pause=0.5)
        self.addCleanup(self.thaw)
        self.assertRegex(self.lab[1].pvecm("status"), r"Transport: +%s\nSecure auth: +on\n" % transport)
        self.counter = lock_chaos.Counter(self.chaos)
        self.counter.start_counting()

    def play(self, name):
        """Every fault comes once before any comes again."""
        plan = []
        while len(plan) < ROUNDS:
            plan += self.chaos.random.sample(self.faults(), len(self.faults()))
        expiry = self.chaos.random.randrange(ROUNDS)
        for number, fault in enumerate(plan[:ROUNDS]):
            self.one_round(fault)
            if number == expiry:
                self.a_lock_expires()
        name = "%s, %d rounds" % (name, ROUNDS)
        self.assertTrue(self.counter.judge_counter(name, self.wait_whole).expired, "no lock has expired")
        self.assertGreater(self.chaos.judge(name)["acknowledged"], 20 * ROUNDS)


@harness.long_only
class Knet(Rounds):
    def test_three_nodes(self):
        self.begin(3, "knet", proxmox_file())
        self.play("knet")

    def test_a_planted_stale_read_fails(self):
        self.begin(3, "knet", proxmox_file())
        self.counter.client_file(2, ".stale").touch()
        self.counter.counter_advances(self.nodes)
        with self.assertRaisesRegex(AssertionError, r"(?s)stale read: node 2 locked.*lost step: "):
            self.counter.judge_counter("a planted stale read", self.wait_whole)


@harness.long_only
class KnetWithDevice(Rounds):
    def start_helpers(self):
        if not self.lab[ARBITER].runs("corosync-qnetd"):
            self.lab[ARBITER].run("mkdir", "-p", "/run/corosync-qnetd")
            start_qnetd(self.lab[ARBITER])
        for node in self.nodes:
            if not self.lab[node].runs("corosync-qdevice"):
                wait_for("totemd of node %d" % node, lambda: self.lab[node].members(), DEADLINE)
                self.lab[node].run("mkdir", "-p", "/run/corosync-qdevice")
                start_device(self.lab[node])

    def kill_at_once(self, wanted):
        """corosync-qdevice ends with its totemd, as under systemd."""
        wanted = set(wanted)
        super().kill_at_once(wanted)
        for node in (node for node, kind in wanted if kind == "totemd"):
            self.lab[node].kill("corosync-qdevice", wait=False)
            wait_for("the end of corosync-qdevice", lambda: not self.lab[node].runs("corosync-qdevice"), DEADLINE)

    def wait_whole(self):
        for node in self.nodes:
            wait_for("the device's vote on node %d" % node, lambda: "Total votes:      3" in self.lab[node].tool(
                "corosync-quorumtool", "-s"), DEADLINE)
        super().wait_whole()

    def machines_beside(self, node):
        return [*self.others(node), ARBITER]

    def split(self, _):
        """Both nodes still reach the device, which votes for the lower id."""
        self.drop_frames(2, "partition", "1", "2")

    def faults(self):
        """A cfsd that dies alone leads to an override here, and a node that freezes can undo a write by the manual."""
        return [each for each in super().faults() if each not in (self.cfsd_dies, self.freezes)] + [self.split]

    def test_two_nodes(self):
        self.begin(2, "knet", proxmox_file(DEVICE), strangers=1)
        self.play("knet with a device")


@harness.long_only
class MulticastWithRrp(Rounds):
    def test_three_nodes(self):
        self.begin(3, "udp", Conf("udp", totem=RRP))
        self.play("multicast with RRP")


if __name__ == "__main__":
    unittest.main()
