#!/usr/bin/env python3
"""The views of health on a node that runs only cfsd, or only totemd."""

import json
import unittest

import harness
import health_lab
from machines import TOOLS


@harness.long_only
class NoCluster(health_lab.HealthTest):
    def test_only_the_files_count(self):
        lab = self.start(0, spare=1, daemons=())
        lab.run(1, "mkdir", "-p", "/var/lib/corosync")
        status, line, _ = lab.attempt(1, "pvecm", "health")
        self.assertEqual((status, line.startswith("CRITICAL: This node is in no cluster")), (2, True), line)
        self.assertIn('quorate_problem{cause="no_cluster"', lab.pvecm(1, "metrics"))
        self.systemctl(1, "start", "cfsd")
        lab.pvecm(1, "wait-quorum", "-timeout", "20")
        self.assertRegex(lab.pvecm(1, "health"), "^OK: This node is in no cluster. /etc/pve is writable.")
        self.systemctl(1, "stop", "cfsd")
        self.assertRegex(lab.attempt(1, "pvecm", "health")[1], "^CRITICAL: cfsd is not running on this node")


class OnlyTheRingDaemon(health_lab.HealthTest):
    """As under pmxcfs or Pacemaker: totemctl has no cfsd beside it, and there is no pvecm."""
    tool = "/run/alone/totemctl"

    def test_totemctl_has_the_same_views(self):
        lab = self.start(daemons=("totemd",))
        lab.shell(1, "mkdir -p /run/alone /etc/pve; cp -L %s/totemctl /run/alone; rm %s/pvecm" % (TOOLS, TOOLS))
        self.wait_healthy([1])
        self.assertEqual(self.disagreement(1, self.explain(1)), "")
        self.assertEqual(lab.succeed(1, self.tool, "explain", "--without", "node2"),
                         "node2 can be rebooted now. The others keep quorum.\n")
        for node, checked in ("node1", True), ("node2", False):
            status, out, err = lab.attempt(1, self.tool, "explain", "--without", node, "--json")
            self.assertEqual((status, json.loads(out)["restart_checked"], "Not checked" in err),
                             (0, checked, not checked), out + err)
        for node in 2, 3:
            self.systemctl(node, "stop", "totemd")
        finding = self.expect(1, "no_quorum")
        self.assertNotRegex(self.text(1), "pvecm|cfsd")
        self.run_remedy(1, finding)
        lab.wait_members([1], 10)


if __name__ == "__main__":
    unittest.main()
