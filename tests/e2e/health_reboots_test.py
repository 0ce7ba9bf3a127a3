#!/usr/bin/env python3
"""pvecm explain -without says rightly whether the others can write while a node reboots."""

import json
import unittest

import harness
import health_lab
from health_rows.steps import add_device


@harness.long_only
class Reboots(health_lab.HealthTest):
    """The answer of explain -without is compared with what happens."""

    def compare(self, node, observer):
        status, out, _ = self.lab.attempt(observer, "pvecm", "explain", "-without", "node%d" % node, "-json")
        self.assertEqual(status, 0 if json.loads(out)["can_reboot"] else 2, out)
        members = [each["id"] for each in self.explain(observer)["members"] if each["id"] != node]
        self.systemctl(node, "stop", "corosync-qdevice", "cfsd", "totemd")
        self.until("the new ring", observer,
                   lambda: [each["id"] for each in self.explain(observer)["members"]] == members)
        self.until("a settled cfsd", observer, lambda: self.explain(observer)["files"]["reason"] != "exchange")
        wrote = self.lab.attempt(observer, "sh", "-c", "date >/etc/pve/file")[0] == 0
        self.assertEqual(wrote, status == 0, out + self.text(observer))
        return wrote

    def test_three_nodes(self):
        self.start(3)
        self.wait_healthy()
        self.assertEqual([self.compare(3, 1), self.compare(2, 1)], [True, False])

    def test_a_member_without_cfsd(self):
        self.start(3)
        self.systemctl(3, "stop", "cfsd")
        self.expect(1, "cfsd_down")
        self.assertFalse(self.compare(2, 1))

    def test_a_start_check_that_gets_no_answer_is_no_yes(self):
        lab = self.start(3)
        self.wait_healthy()
        ask = "pvecm", "explain", "-without", "node2"
        trace = "strace", "-o", "/run/calls", "-s", "200", "-e", "trace=sendto"
        lab.succeed(1, *trace, *ask)
        calls = lab.run(1, "grep", "^send", "/run/calls").splitlines()
        first = next(number for number, call in enumerate(calls, 1) if "start-check" in call)
        status, out, _ = lab.attempt(1, *trace, "-e", "inject=sendto:error=EPIPE:when=%d+" % first, *ask)
        self.assertEqual((status, "did not finish" in out), (1, True), out)

    def test_two_node(self):
        self.start(2, edit="s/provider: .*/&\\n  two_node: 1/")
        self.wait_healthy()
        self.assertTrue(self.compare(1, 2))

    def test_a_tie_breaker(self):
        for node, survives in (2, True), (1, False):
            self.start(2, edit="s/provider: .*/&\\n  auto_tie_breaker: 1/")
            self.wait_healthy()
            self.assertEqual(self.compare(node, 3 - node), survives)
            self.lab.close()

    def test_a_device(self):
        for alive in True, False:
            self.start(2, spare=1)
            add_device(self)
            if not alive:
                self.systemctl(3, "stop", "corosync-qnetd")
                self.expect(2, "qdevice_no_vote")
            self.assertEqual(self.compare(1, 2), alive)
            self.lab.close()


if __name__ == "__main__":
    unittest.main()
