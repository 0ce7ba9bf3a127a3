#!/usr/bin/env python3
"""Plants every kind of problem in a cluster of real daemons. status, explain, health and metrics must agree on it, and
it must be gone after the remedy that they print.

The faults are in the folder health_rows. With EXPLAIN_SHOW=1 each explanation is printed.
"""

import pathlib
import re
import unittest

import harness
from health_lab import expect_finding, explain, health_cluster, is_kind, ongoing, run_remedy, until, wait_healthy
from health_rows.table import MISTAKE, ROWS
from lab import ClusterTest
from machines import CONF


class Table(ClusterTest):
    def check(self, row):
        lab = health_cluster(self, **row.cluster)
        if "cfsd" in row.cluster.get("daemons", ["cfsd"]):
            wait_healthy(lab)
        lift = row.plant(lab)
        findings = {node: expect_finding(lab[node], kind.rstrip("!")) for node, kind in row.seen.items()}
        for node, kind in row.seen.items():
            if not findings[node]["past"] and not kind.startswith("writes_fail"):
                self.assertEqual(findings[node]["severity"] == "critical", kind.endswith("!"), findings[node])
        node = next(iter(row.seen))
        self.assertEqual(findings[node]["remedy"] is not None, row.remedy, findings[node])
        self.assertTrue(findings[node]["advice"] or findings[node]["severity"] == "warning")
        if lift:
            lift()
        if row.remedy:
            run_remedy(lab[node], findings[node])
        for node, kind in row.seen.items():
            if lab[node].attempt("test", "-e", CONF)[0] == 0:
                until(lab[node], "the end of " + kind, lambda: not any(
                    is_kind(finding, kind.rstrip("!")) for finding in ongoing(explain(lab[node]))), 90)
        for node in lab.listed:
            self.assertNotIn(MISTAKE, node.attempt("cat", CONF)[1], "the remedy has kept or spread it")
        if row.healthy == []:
            lab.wait_writable([next(iter(row.seen))])
        else:
            wait_healthy(lab, row.healthy)

    def test_every_cause_is_planted(self):
        """By a row, or by another test that names it: some need stand-ins for Proxmox's programs, or a large disk."""
        source = pathlib.Path(harness.SOURCE)
        rows = "".join(path.read_text() for path in source.glob("health/catalogue/*.def"))
        causes = {found[1] for found in re.finditer(r'(?ms)^PROBLEM\(\w+, "(\w+)"(.*?)\)$', rows)
                  if "only as the cause of a change" not in found[2]}
        planted = {re.match(r"\w+", kind).group() for row in ROWS for kind in row.seen.values()}
        self.assertEqual(planted - causes, set())
        tests = "".join(path.read_text() for pattern in ("e2e/*_test.py", "interop/*_test.py", "cfs/daemon/*.cc")
                        for path in source.glob("tests/" + pattern))
        self.assertEqual({cause for cause in causes - planted if not re.search(r'"%s[/"]' % cause, tests)}, set())


for each in ROWS:
    def test(self, row=each):
        self.check(row)
    setattr(Table, "test_" + each.plant.__name__, test if each.sample else harness.long_only(test))

if __name__ == "__main__":
    unittest.main()
