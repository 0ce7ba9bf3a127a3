#!/usr/bin/env python3
"""pvecm explain -without says rightly whether the others can write while a node reboots."""

import json
import unittest

import harness
from health_lab import expect_finding, explain, explanation, health_cluster, systemctl, until, wait_healthy
from health_rows.steps import add_device
from lab import ClusterTest


@harness.long_only
class Reboots(ClusterTest):
    """The answer of explain -without is compared with what happens."""

    def compare(self, node, observer):
        status, out, _ = self.lab[observer].attempt("pvecm", "explain", "-without", "node%d" % node, "-json")
        self.assertEqual(status, 0 if json.loads(out)["can_reboot"] else 2, out)
        members = [each["id"] for each in explain(self.lab[observer])["members"] if each["id"] != node]
        systemctl(self.lab[node], "stop", "corosync-qdevice", "cfsd", "totemd")
        until(self.lab[observer],
              "the new ring", lambda: [each["id"] for each in explain(self.lab[observer])["members"]] == members)
        until(self.lab[observer],
              "a settled cfsd", lambda: explain(self.lab[observer])["files"]["reason"] != "exchange")
        wrote = self.lab[observer].attempt("sh", "-c", "date >/etc/pve/file")[0] == 0
        self.assertEqual(wrote, status == 0, out + explanation(self.lab[observer]))
        return wrote

    def test_three_nodes(self):
        health_cluster(self, 3)
        wait_healthy(self.lab)
        self.assertEqual([self.compare(3, 1), self.compare(2, 1)], [True, False])

    def test_a_member_without_cfsd(self):
        lab = health_cluster(self, 3)
        systemctl(lab[3], "stop", "cfsd")
        expect_finding(lab[1], "cfsd_down")
        self.assertFalse(self.compare(2, 1))

    def test_a_start_check_that_gets_no_answer_is_no_yes(self):
        lab = health_cluster(self, 3)
        wait_healthy(lab)
        ask = "pvecm", "explain", "-without", "node2"
        trace = "strace", "-o", "/run/calls", "-s", "200", "-e", "trace=sendto"
        lab[1].succeed(*trace, *ask)
        calls = lab[1].run("grep", "^send", "/run/calls").splitlines()
        first = next(number for number, call in enumerate(calls, 1) if "start-check" in call)
        status, out, _ = lab[1].attempt(*trace, "-e", "inject=sendto:error=EPIPE:when=%d+" % first, *ask)
        self.assertEqual((status, "did not finish" in out), (1, True), out)

    def test_two_node(self):
        health_cluster(self, 2, edit="s/provider: .*/&\\n  two_node: 1/")
        wait_healthy(self.lab)
        self.assertTrue(self.compare(1, 2))

    def test_a_tie_breaker(self):
        for node, survives in (2, True), (1, False):
            health_cluster(self, 2, edit="s/provider: .*/&\\n  auto_tie_breaker: 1/")
            wait_healthy(self.lab)
            self.assertEqual(self.compare(node, 3 - node), survives)
            self.lab.close()

    def test_a_device(self):
        for alive in True, False:
            health_cluster(self, 2, spare=1)
            add_device(self.lab)
            if not alive:
                systemctl(self.lab[3], "stop", "corosync-qnetd")
                expect_finding(self.lab[2], "qdevice_no_vote")
            self.assertEqual(self.compare(1, 2), alive)
            self.lab.close()


if __name__ == "__main__":
    unittest.main()
