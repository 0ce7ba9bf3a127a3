#!/usr/bin/env python3
"""The views of health on a node that runs only cfsd, or only totemd."""

import json
import unittest

import harness
from health_lab import (disagreement, expect_finding, explain, explanation, health_cluster,
                        run_remedy, systemctl, wait_healthy)
from lab import ClusterTest
from machines import TOOLS


@harness.long_only
class NoCluster(ClusterTest):
    def test_only_the_files_count(self):
        lab = health_cluster(self, 0, spare=1, daemons=())
        lab[1].run("mkdir", "-p", "/var/lib/corosync")
        status, line, _ = lab[1].attempt("pvecm", "health")
        self.assertEqual((status, line.startswith("CRITICAL: This node is in no cluster")), (2, True), line)
        self.assertIn('quorate_problem{cause="no_cluster"', lab[1].succeed("pvecm", "metrics"))
        systemctl(lab[1], "start", "cfsd")
        lab[1].pvecm("wait-quorum", "-timeout", "20")
        self.assertRegex(lab[1].succeed("pvecm", "health"), "^OK: This node is in no cluster. /etc/pve is writable.")
        systemctl(lab[1], "stop", "cfsd")
        self.assertRegex(lab[1].attempt("pvecm", "health")[1], "^CRITICAL: cfsd is not running on this node")


class OnlyTheRingDaemon(ClusterTest):
    """As under pmxcfs or Pacemaker: totemctl has no cfsd beside it, and there is no pvecm."""

    def test_totemctl_has_the_same_views(self):
        lab = health_cluster(self, daemons=("totemd",), explainer="/run/alone/totemctl")
        lab[1].shell("mkdir -p /run/alone /etc/pve; cp -L %s/totemctl /run/alone; rm %s/pvecm" % (TOOLS, TOOLS))
        wait_healthy(lab, [1])
        self.assertEqual(disagreement(lab[1], explain(lab[1])), "")
        self.assertEqual(lab[1].succeed(lab.explainer, "explain", "--without", "node2"),
                         "node2 can be rebooted now. The others keep quorum.\n")
        for node, checked in ("node1", True), ("node2", False):
            status, out, err = lab[1].attempt(lab.explainer, "explain", "--without", node, "--json")
            self.assertEqual((status, json.loads(out)["restart_checked"], "Not checked" in err),
                             (0, checked, not checked), out + err)
        for node in 2, 3:
            systemctl(lab[node], "stop", "totemd")
        finding = expect_finding(lab[1], "no_quorum")
        self.assertNotRegex(explanation(lab[1]), "pvecm|cfsd")
        run_remedy(lab[1], finding)
        lab.wait_members([1], 10)


if __name__ == "__main__":
    unittest.main()
