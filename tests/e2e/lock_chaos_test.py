#!/usr/bin/env python3
"""The clusters that users run, with default timers, under writers, a counter under a lock, and random faults.

Each fault lasts until the membership has changed, and all nodes meet before the next. So no node needs an override.
No machine loses its /run, so no backlog is lost.

QUORATE_ROUNDS=N: as many rounds; one more lets a lock expire. QUORATE_SEED=N: the faults of an earlier run; its
times differ, so the outcome may.
"""

import os
import signal
import unittest

import chaos
import device_lab
import harness
import lock_chaos
import lock_history
import sides_lab
from device_lab import ARBITER, DEVICE, QNETD
from harness import wait_for
from lock_chaos import DEADLINE
from sides_lab import listed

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


def proxmox_file(count, *options):
    """Proxmox VE names no transport. The lab adds only `sched_rr: no`, since its machines share the processors."""
    return sides_lab.proxmox_file(count, options).replace("  transport: knet\n", "")


class Rounds(lock_chaos.LockChaosTest):
    """A fault returns when the membership has changed, and mend() ends it. A holder of the lock writes into it."""

    def others(self, node):
        return [other for other in self.nodes if other != node]

    def machines_beside(self, node):
        return self.others(node)

    def go_on_without(self, node):
        self.lab.wait_members(self.others(node), DEADLINE)
        self.wait_status(self.others(node), DEADLINE, writable=True, synced=self.others(node))

    def drop_frames(self, node, *words):
        """The node is without a majority from now on."""
        self.lab.lab(*words)
        self.open_cuts.append(([node], chaos.clock()))
        self.let_go()
        self.go_on_without(node)
        self.wait_status([node], DEADLINE, obstacle="no-quorum")

    def end_daemons(self, node, *kinds):
        self.kill_at_once((node, kind) for kind in kinds)
        self.let_go()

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
        self.let_go()
        self.pause(0.3, 0.6)
        self.end_daemons(node, *chaos.KINDS)
        self.thaw()
        self.go_on_without(node)

    def all_die(self, _):
        self.kill_at_once((each, kind) for each in self.nodes for kind in chaos.KINDS)
        self.let_go()

    def cfsd_dies(self, node):
        """Only the replicas' membership changes."""
        self.end_daemons(node, "cfsd")
        self.wait_status(self.others(node), DEADLINE, writable=True, synced=self.others(node))

    def freezes(self, node):
        self.freeze([node], *chaos.KINDS)
        self.let_go()
        self.go_on_without(node)

    def faults(self):
        return [self.cut_off, self.receives_nothing, self.sends_nothing, self.restarts_in_a_cut, self.totemd_dies,
                self.dies_in_a_write, self.all_die, self.cfsd_dies, self.freezes]

    # ---- rounds --------------------------------------------------------------------------------

    def freeze(self, nodes, *kinds):
        self.frozen = self.host_pids([(node, kind) for node in nodes for kind in kinds])
        self.assertEqual(len(self.frozen), len(nodes) * len(kinds), "a daemon died by itself")
        for pid in self.frozen:
            os.kill(pid, signal.SIGSTOP)

    def thaw(self):
        while self.frozen:
            os.kill(self.frozen.pop(), signal.SIGCONT)

    def restart(self):
        """Every cfsd runs before a ring forms, or a node with quorum might go on without it."""
        self.revive(each for each in self.dead if each[1] == "cfsd")
        self.revive(self.dead)
        self.start_helpers()

    def mend(self):
        self.heal()
        self.thaw()
        self.restart()
        self.wait_whole()
        self.must_live()
        self.counter_advances(self.nodes)
        self.tell("the counter advances")

    def one_round(self, fault):
        node = self.random.choice(self.nodes)
        if self.random.random() < 0.3:
            network = self.random.randrange(2)
            self.tell("network %d fails between the nodes" % network)
            self.lab.lab("network", str(network), "partition", *map(str, self.nodes))
            self.counter_advances(self.nodes)
            self.wait_whole()
        # A holder stops the counter while it is away. Otherwise the node returns with an old one.
        if self.random.random() < 0.3 or fault == self.dies_in_a_write:
            self.hold(node)
        epoch = self.status(node)["epoch"]
        self.tell("%s: node %d" % (fault.__name__, node))
        fault(node)
        self.tell("the membership has changed")
        self.pause(1, 12)  # a node that is cut off holds its writes for 8 s
        self.mend()
        self.assertGreater(self.status(node)["epoch"], epoch)

    def a_lock_expires(self):
        node = self.random.choice(self.nodes)
        self.hold(node)
        self.tell("node %d is cut off until its lock has expired" % node)
        self.cut_off(node)
        self.counter_advances(self.others(node), lock_history.LOCK_LIFETIME + DEADLINE)
        self.mend()

    def begin(self, count, transport, **options):
        self.frozen = []
        self.storm(count, token=None, transport=transport, **options)
        self.addCleanup(self.thaw)
        self.assertRegex(self.pvecm(1, "status"), r"Transport: +%s\nSecure auth: +on\n" % transport)
        self.start_counting()

    def play(self, name):
        """Every fault comes once before any comes again."""
        plan = []
        while len(plan) < ROUNDS:
            plan += self.random.sample(self.faults(), len(self.faults()))
        expiry = self.random.randrange(ROUNDS)
        for number, fault in enumerate(plan[:ROUNDS]):
            self.one_round(fault)
            if number == expiry:
                self.a_lock_expires()
        name = "%s, %d rounds" % (name, ROUNDS)
        self.assertTrue(self.judge_counter(name).expired, "no lock has expired")
        self.assertGreater(self.judge(name)["acknowledged"], 20 * ROUNDS)


@harness.long_only
class Knet(Rounds):
    def conf(self):
        return proxmox_file(3)

    def test_three_nodes(self):
        self.begin(3, "knet")
        self.play("knet")

    def test_a_planted_stale_read_fails(self):
        self.begin(3, "knet")
        self.client_file(2, ".stale").touch()
        self.counter_advances(self.nodes)
        with self.assertRaisesRegex(AssertionError, r"(?s)stale read: node 2 locked.*lost step: "):
            self.judge_counter("a planted stale read")


@harness.long_only
class KnetWithDevice(device_lab.DevicePrograms, Rounds):
    def conf(self):
        return proxmox_file(2, *DEVICE.splitlines())

    def start_helpers(self):
        if not self.runs(ARBITER, "corosync-qnetd"):
            self.lab.run(ARBITER, "mkdir", "-p", "/run/corosync-qnetd")
            self.background(self.lab, ARBITER, "qnetd", QNETD, "-f", "-s", "off")
        for node in self.nodes:
            if not self.runs(node, "corosync-qdevice"):
                wait_for("totemd of node %d" % node, lambda: self.lab.members(node), DEADLINE)
                self.lab.run(node, "mkdir", "-p", "/run/corosync-qdevice")
                self.start_device(self.lab, node)

    def runs(self, machine, program):
        return self.lab.run(machine, "pgrep", "-x", program[:15], check=False)

    def kill_at_once(self, wanted):
        """corosync-qdevice ends with its totemd, as under systemd."""
        wanted = set(wanted)
        super().kill_at_once(wanted)
        for node in (node for node, kind in wanted if kind == "totemd"):
            self.lab.end(node, "corosync-qdevice")
            wait_for("the end of corosync-qdevice", lambda: not self.runs(node, "corosync-qdevice"), DEADLINE)

    def wait_whole(self):
        for node in self.nodes:
            wait_for("the device's vote on node %d" % node,
                     lambda: "Total votes:      3" in self.lab.tool(node, "corosync-quorumtool", "-s"), DEADLINE)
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
        self.begin(2, "knet", strangers=1)
        self.play("knet with a device")


@harness.long_only
class MulticastWithRrp(Rounds):
    def conf(self):
        return self.lab.conf()

    def test_three_nodes(self):
        self.begin(3, "udp", totem=RRP)
        self.play("multicast with RRP")


if __name__ == "__main__":
    unittest.main()
