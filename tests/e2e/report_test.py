#!/usr/bin/env python3
"""pvecm report on a cluster that is well, and on one that is not."""

import base64
import io
import json
import tarfile
import unittest

import harness
from lab import ClusterTest
from machines import CONF, KEY

SECRET = "MayNotLeaveTheCluster"


class Report(ClusterTest):
    def report(self, lab, node, *words):
        """What the command prints, and the archive's files by their path below its directory."""
        lab[node].shell("rm -f /run/report.tgz")
        out = lab[node].succeed("pvecm", "report", "/run/report.tgz", *words)
        self.assertEqual(lab[node].shell("stat -c %a /run/report.tgz; find /run -name 'pvecm-report*'"), "600\n")
        with tarfile.open(fileobj=io.BytesIO(base64.b64decode(lab[node].run("base64", "/run/report.tgz")))) as tar:
            return out, {each.name.split("/", 1)[1]: tar.extractfile(each).read().decode() for each in tar}

    def test_all_reachable_nodes_and_no_secret(self):
        lab = self.machines(3, networks=1)
        lab[1].shell("yes %s | head -c 256 >%s; chmod 400 %s" % (SECRET, KEY, KEY))
        lab.form()
        lab[1].shell("echo {0} >/etc/pve/priv/{0}; echo '# key: {0}' >>{1}".format(SECRET, CONF))
        lab[2].stop("cfsd")
        out, files = self.report(lab, 1)
        self.assertIn("node1: included\nnode2: included\nnode3: included\nWrote /run/report.tgz", out)
        for node in ("node1", "node2", "node3"):
            self.assertIn("cluster_name: lab", files[node + "/corosync.conf"])
            self.assertIn("Quorate:          Yes", files[node + "/status.txt"])
            self.assertIn("problems", json.loads(files[node + "/explain.json"]))
            self.assertRegex(files[node + "/paths.txt"], node + " +this node")
            self.assertIn("quorate-records", files[node + "/records.log"])
            self.assertIn("Members[3]", files[node + "/totemd.log"])
            self.assertIn("/etc/pve is mounted", files[node + "/cfsd.log"])
        self.assertIn("cfsd is not running", files["node2/status.txt"])
        self.assertNotIn(SECRET, repr(files))

        # Without any daemon on this node, and with a node that ssh does not reach.
        lab[2].stop()
        lab[2].shell("ip route add unreachable 10.99.0.3")
        out, files = self.report(lab, 2)
        self.assertRegex(out, "(?s)node3: missing: .*ssh root@node3")
        self.assertIn("node3: missing", files["summary.txt"])
        self.assertEqual({path.split("/")[0] for path in files}, {"node1", "node2", "summary.txt"})
        self.assertEqual({path.split("/")[0] for path in self.report(lab, 1, "-local")[1]}, {"node1", "summary.txt"})

    def test_backslash_in_a_name(self):
        lab = self.machines(1, networks=1)
        lab[1].run("python3", "-c", r"import socket; socket.sethostname(r'new\node')")
        self.assertIn("new\\node/status.txt", self.report(lab, 1)[1])

    def test_no_escape_sequence_is_printed(self):
        lab = self.machines(1, networks=1)
        lab[1].shell("echo $'a\\e[2J' >/var/log/corosync/cfsd.log")
        self.assertEqual(self.report(lab, 1)[1]["node1/cfsd.log"], "a\\x1b[2J\n")
        self.assertIn("Wrote /run/a\\x1b[2J.", lab[1].succeed("pvecm", "report", "/run/a\x1b[2J"))

    def test_no_cluster_and_bad_input(self):
        lab = self.machines(1, networks=1)
        self.assertRegex(lab[1].shell("cd /run; pvecm report; ls"), r"(?s)none is known.*\nquorate-report-\d+.tar.gz\n")
        for words, text in ((["/etc/hosts"], "name a new file"), (["/none/x"], "its directory does not exist"),
                            (["/etc/pve/x"], "is inside /etc/pve"), (["a", "b"], "name one file"),
                            (["-"], "is no file name")):
            status, out, err = lab[1].attempt("pvecm", "report", *words)
            self.assertEqual((status, out), (255, ""))
            self.assertIn(text, err)

    @harness.long_only
    def test_frozen_daemons(self):
        lab = self.machines(2, networks=1)
        lab.form()
        lab[2].shell("kill -STOP $(pgrep -x cfsd) $(pgrep -x totemd)")
        files = self.report(lab, 2)[1]
        self.assertIn("no result within", files["node2/files-status.json"])
        self.assertIn("Members[2]", files["node2/totemd.log"])
        self.assertIn("Quorate:", files["node1/status.txt"])


if __name__ == "__main__":
    unittest.main()
