#!/usr/bin/env python3
"""Harmless, busy and passing states, in which health must name no false cause and advise no override."""

import json
import unittest

import harness
import health_lab
from health_lab import is_kind, ongoing
from health_rows.steps import boot, delay_network_1, power_off, signal


@harness.long_only
class Harmless(health_lab.HealthTest):
    def test_a_spare_link_that_is_far_away(self):
        lab = self.start(networks=2, edit="s/udpu/knet/; s/token: 1000/token: 3000/")
        delay_network_1(self, "0.040")
        for node in 1, 3:
            self.until("a slow path", node, lambda: 'state="degraded"} 1' in lab.pvecm(node, "metrics"))
        self.wait_healthy()

    def test_a_failover_makes_no_slow_write(self):
        lab = self.start(edit="s/udpu/knet/; s/token: 1000/token: 3000/")
        self.wait_healthy()
        power_off(self, 3)
        began = harness.now()
        lab.shell(1, "mkdir /etc/pve/waits")
        self.assertGreater(harness.now() - began, 2)
        for node in 1, 2:
            self.assertNotIn("writes_slow", [finding["cause"] for finding in self.explain(node)["problems"]])

    def test_heavy_loss_is_no_one_way_fault(self):
        lab = self.start(networks=2, edit="s/udpu/knet/; s/token: 1000/token: 3000/", daemons=("totemd",))
        lab.lab("network", "1", "loss", "3", "60")
        for node in 1, 2, 3:
            self.until("the loss", node, lambda: "are lost or late" in self.text(node))
        end = harness.now() + 20  # the fault itself
        while harness.now() < end:
            for node in 1, 3:
                self.assertNotIn("one-way", self.text(node))

    def test_a_write_that_is_refused_during_the_start(self):
        lab = self.start(daemons=())
        boot(self, 1)
        self.expect(1, "no_quorum")
        self.until("a refusal", 1, lambda: lab.attempt(
            1, "sh", "-c", "test -e /etc/pve/.status && ! mkdir /etc/pve/early")[0] == 0)
        boot(self, 2, 3)
        lab.wait_writable(self.nodes)
        for node in self.nodes:
            self.assertNotIn("writes_fail", [finding["cause"] for finding in self.explain(node)["problems"]])


@harness.long_only
class QuorumReturnsByItself(health_lab.HealthTest):
    def assert_waits(self, kind, reason):
        said = self.until(kind, 1, lambda: [said for said in [self.explain(1)]
                                            if any(is_kind(each, kind) for each in said["problems"])])[0]
        self.assertIn(reason, said["text"])
        self.assertNotRegex(json.dumps(said), "pvecm expected|wait_for_all")

    def test_after_a_stall(self):
        lab = self.start(daemons=("totemd",), edit="s/token: 1000/token: 6000/; s/provider: .*/&\\n wait_for_all: 1/")
        lab.wait_members(self.nodes, 30)
        self.systemctl(3, "stop", "totemd")
        lab.wait_members([1, 2], 20)
        lab.lab("blackout")
        self.assert_waits("no_quorum/suspended", "suspended until contact")
        lab.lab("heal")
        lab.wait_members([1, 2], 30)

    def test_after_a_start_while_a_node_is_off(self):
        lab = self.start(daemons=("totemd",), edit="s/token: 1000/token: 10000/")
        for node in 3, 2:
            self.systemctl(node, "stop", "totemd")
        lab.wait_members([1], 20, quorate=False)
        self.systemctl(2, "start", "totemd")
        self.assert_waits("no_quorum/forming", "old leases")
        lab.wait_members([1, 2], 30)


@harness.long_only
class Busy(health_lab.HealthTest):
    def test_a_mount_with_a_waiting_write_is_not_called_hung(self):
        lab = self.start(3, edit="s/token: 1000/token: 20000/")
        lab.run(1, "mkdir", "-p", "/etc/pve/nodes")
        signal(self, 3, "STOP", "corosync")
        lab.background(1, "mkdir", "/etc/pve/nodes/waits")

        def kinds_while_it_waits():
            kinds = [health_lab.kind_of(each) for each in ongoing(self.explain(1))]
            return kinds if any(kind.startswith("writes_") for kind in kinds) else None
        self.assertNotIn("mount/hung", self.until("the waiting write", 1, kinds_while_it_waits))

    def test_a_daemon_that_runs_too_slowly_is_not_called_frozen(self):
        lab = self.start(1, daemons=("totemd",))
        lab.shell(1, "echo '0.10 0.10 0.10 1/99 99' >/run/load; mount --bind /run/load /proc/loadavg")  # an idle host
        lab.background(1, "strace", "-o", "/dev/null", "-e", "inject=all:delay_exit=200000", "-p",
                       lab.run(1, "cat", "/run/corosync.pid").strip())
        finding = self.until("no answer", 1, lambda: [
            each for each in self.explain(1)["problems"] if is_kind(each, "totemd_hung")])[0]
        self.assertEqual((finding["variant"], finding["remedy"]), ("busy", None))


if __name__ == "__main__":
    unittest.main()
