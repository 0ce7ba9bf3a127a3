#!/usr/bin/env python3
"""Harmless, busy and passing states, in which health must name no false cause and advise no override."""

import json
import unittest

import harness
import health_lab
from health_lab import (expect_finding, explain, explanation, health_cluster, is_kind, ongoing,
                        systemctl, until, wait_healthy)
from health_rows.steps import delay_network_1, kill_daemons, signal, start_units
from lab import ClusterTest


@harness.long_only
class Harmless(ClusterTest):
    def test_a_spare_link_that_is_far_away(self):
        lab = health_cluster(self, networks=2, edit="s/udpu/knet/; s/token: 1000/token: 3000/")
        delay_network_1(lab, "0.040")
        for node in 1, 3:
            until(lab[node], "a slow path", lambda: 'state="degraded"} 1' in lab[node].succeed("pvecm", "metrics"))
        wait_healthy(lab)

    def test_a_failover_makes_no_slow_write(self):
        lab = health_cluster(self, edit="s/udpu/knet/; s/token: 1000/token: 3000/")
        wait_healthy(lab)
        kill_daemons(lab, 3)
        began = harness.now()
        lab[1].shell("mkdir /etc/pve/waits")
        self.assertGreater(harness.now() - began, 2)
        for node in 1, 2:
            self.assertNotIn("writes_slow", [finding["cause"] for finding in explain(lab[node])["problems"]])

    def test_heavy_loss_is_no_one_way_fault(self):
        lab = health_cluster(self, networks=2, edit="s/udpu/knet/; s/token: 1000/token: 3000/", daemons=("totemd",))
        lab.lab("network", "1", "loss", "3", "60")
        for node in 1, 2, 3:
            until(lab[node], "the loss", lambda: "are lost or late" in explanation(lab[node]))
        end = harness.now() + 20  # the fault itself
        while harness.now() < end:
            for node in 1, 3:
                self.assertNotIn("one-way", explanation(lab[node]))

    def test_a_write_that_is_refused_during_the_start(self):
        lab = health_cluster(self, daemons=())
        start_units(lab, 1)
        expect_finding(lab[1], "no_quorum")
        until(lab[1], "a refusal", lambda: lab[1].attempt("sh", "-c",
                                                          "test -e /etc/pve/.status && ! mkdir /etc/pve/early")[0] == 0)
        start_units(lab, 2, 3)
        lab.wait_writable(lab.listed)
        for node in lab.listed:
            self.assertNotIn("writes_fail", [finding["cause"] for finding in explain(node)["problems"]])


@harness.long_only
class QuorumReturnsByItself(ClusterTest):
    def assert_waits(self, kind, reason):
        said = until(self.lab[1], kind, lambda: [said for said in [explain(self.lab[1])]
                                                 if any(is_kind(each, kind) for each in said["problems"])])[0]
        self.assertIn(reason, said["text"])
        self.assertNotRegex(json.dumps(said), "pvecm expected|wait_for_all")

    def test_after_a_stall(self):
        lab = health_cluster(self, daemons=("totemd",),
                             edit="s/token: 1000/token: 6000/; s/provider: .*/&\\n wait_for_all: 1/")
        lab.wait_members(lab.listed, 30)
        systemctl(lab[3], "stop", "totemd")
        lab.wait_members([1, 2], 20)
        lab.lab("blackout")
        self.assert_waits("no_quorum/suspended", "suspended until contact")
        lab.heal()
        lab.wait_members([1, 2], 30)

    def test_after_a_start_while_a_node_is_off(self):
        lab = health_cluster(self, daemons=("totemd",), edit="s/token: 1000/token: 10000/")
        for node in 3, 2:
            systemctl(lab[node], "stop", "totemd")
        lab.wait_members([1], 20, quorate=False)
        systemctl(lab[2], "start", "totemd")
        self.assert_waits("no_quorum/forming", "old leases")
        lab.wait_members([1, 2], 30)


@harness.long_only
class Busy(ClusterTest):
    def test_a_mount_with_a_waiting_write_is_not_called_hung(self):
        lab = health_cluster(self, 3, edit="s/token: 1000/token: 20000/")
        lab[1].run("mkdir", "-p", "/etc/pve/nodes")
        signal(lab, 3, "STOP", "corosync")
        lab[1].popen("mkdir", "/etc/pve/nodes/waits")

        def kinds_while_it_waits():
            kinds = [health_lab.kind_of(each) for each in ongoing(explain(lab[1]))]
            return kinds if any(kind.startswith("writes_") for kind in kinds) else None
        self.assertNotIn("mount/hung", until(lab[1], "the waiting write", kinds_while_it_waits))

    def test_a_daemon_that_runs_too_slowly_is_not_called_frozen(self):
        lab = health_cluster(self, 1, daemons=("totemd",))
        lab[1].shell("echo '0.10 0.10 0.10 1/99 99' >/run/load; mount --bind /run/load /proc/loadavg")  # an idle host
        lab[1].popen("strace", "-o", "/dev/null", "-e", "inject=all:delay_exit=200000", "-p",
                     lab[1].read("/run/corosync.pid").strip())
        finding = until(lab[1], "no answer", lambda: [each for each in explain(lab[1])["problems"]
                                                      if is_kind(each, "totemd_hung")])[0]
        self.assertEqual((finding["variant"], finding["remedy"]), ("busy", None))


if __name__ == "__main__":
    unittest.main()
