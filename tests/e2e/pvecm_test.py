#!/usr/bin/env python3
"""pvecm against real daemons: a cluster made from nothing, and what it shows and changes of one, to the
byte as corosync-quorumtool does, on totemd and on Debian's corosync."""

import os
import re
import signal
import unittest

import harness
from corosync_conf import UDPU
from harness import wait_for
from lab import ClusterTest

PVECM = os.path.join(harness.BIN, "pvecm")
TOTEMD = os.path.join(harness.BIN, "totemd")
CONF = "/etc/corosync/corosync.conf"
KEY = "/etc/corosync/authkey"
# A second may pass between two programs.
DATE = re.compile(r"^Date: .*$", re.M)
INFORMATION = re.compile(r"\ACluster information\n-{19}\nName: {13}\w+\nConfig Version:   \d+\n"
                         r"Transport: {8}\w+\nSecure auth: {6}(on|off)\n\n")
# The tool prints a scope behind IPv6 addresses that nobody gave it: it reads what its library leaves unset.
SCOPE = re.compile(r"(?<=[0-9a-f])%\w+")


class Pvecm(ClusterTest):
    def pvecm(self, cluster, node, *words, typed=""):
        """(exit status, stdout, stderr)"""
        return cluster[node].attempt(PVECM, *words, typed=typed, timeout=60)

    def succeed(self, cluster, node, *words, typed=""):
        status, out, err = self.pvecm(cluster, node, *words, typed=typed)
        self.assertEqual(status, 0, out + err)
        return out

    def assert_as_the_tool(self, cluster, node, quorate=True, more=""):
        """status and nodes are what the tool prints; `more` is what status prints before its problems."""
        status, out, err = self.pvecm(cluster, node, "status")
        self.assertEqual((status, err), (0 if quorate else 2, ""))
        self.assertEqual(len(DATE.findall(out)), 1)
        self.assertRegex(out, INFORMATION)
        tool = SCOPE.sub("", cluster[node].tool("corosync-quorumtool", "-siH"))
        out = re.split("\n(?:Problems|Warnings)\n", out)[0]
        self.assertEqual(DATE.sub("", INFORMATION.sub("", out)), DATE.sub("", tool) + more)
        self.assertEqual(self.succeed(cluster, node, "nodes"), cluster[node].tool("corosync-quorumtool", "-l"))


class Create(Pvecm):
    def machine(self):
        """One without a configuration."""
        cluster = self.configured(1, UDPU)
        cluster[1].run("rm", CONF)
        cluster[1].run("mkdir", "-p", "/run/lock")  # as systemd does
        return cluster

    def test_a_cluster_from_nothing(self):
        cluster = self.machine()
        self.assertIn("then pvecm status", self.succeed(cluster, 1, "create", "fresh"))
        self.assertEqual(cluster[1].run("stat", "-c", "%a %U %s", KEY), "400 root 256\n")
        self.assertEqual(cluster[1].run("stat", "-c", "%a %U", CONF), "644 root\n")
        self.assertEqual(cluster[1].run("ls", "-A", "/etc/corosync"), "authkey\ncorosync.conf\n")
        self.assertNotIn("warning", cluster[1].run(TOTEMD, "-t"))
        cluster.start_ring()
        cluster.wait_members([1], 10)
        self.assert_as_the_tool(cluster, 1)
        self.assertIn("1          1 node1 (local)", self.succeed(cluster, 1, "nodes"))
        # Again: refused, and nothing is touched.
        before = cluster[1].run("sha256sum", CONF, KEY)
        status, out, err = self.pvecm(cluster, 1, "create", "other")
        self.assertEqual((status, out, err),
                         (255, "", "cluster config '%s' already exists\n" % CONF))
        self.assertEqual(cluster[1].run("sha256sum", CONF, KEY), before)

    def test_its_options(self):
        cluster = self.machine()
        self.succeed(cluster, 1, "keygen", KEY)
        self.succeed(cluster, 1, "create", "-nodeid", "9", "--votes=2", "fresh", "-link0",
                     "fd99::1", "-bindnet0", "fd99::")
        self.assertIn("ip_version: ipv6\n", cluster[1].read(CONF))
        cluster.start_ring()
        wait_for("quorum", lambda: self.pvecm(cluster, 1, "status")[0] == 0, 10)
        self.assert_as_the_tool(cluster, 1)
        self.assertIn("\n0x00000009          2 fd99::1 (local)\n", self.succeed(cluster, 1, "status"))

    def test_an_address_of_another_machine(self):
        cluster = self.machine()
        status, _, err = self.pvecm(cluster, 1, "create", "fresh", "-ring0_addr", "10.99.0.2")
        self.assertEqual((status, err), (255, "ring0: cannot use IP '10.99.0.2', it must be "
                                              "configured exactly once on local node!\n"))
        self.assertEqual(cluster[1].run("ls", "-A", "/etc/corosync"), "")

    def test_a_disk_without_room(self):
        """Neither a key nor a configuration, nor any part of them."""
        cluster = self.machine()
        cluster[1].run("mount", "-t", "tmpfs", "-o", "size=4k", "tmpfs", "/etc/corosync")
        status, _, err = self.pvecm(cluster, 1, "create", "fresh")
        self.assertEqual(status, 255)
        self.assertIn("cannot create '%s" % CONF, err)
        self.assertEqual(cluster[1].run("ls", "-A", "/etc/corosync"), "")

    def test_not_root(self):
        cluster = self.machine()
        done = cluster[1].run("setpriv", "--reuid=65534", "--regid=65534", "--clear-groups",
                              PVECM, "status", check=False)
        self.assertEqual(done, "please run as root\n")


class Quorum(Pvecm):
    def mark(self, in_force, *missing):
        return ("\nLowered expected votes\n----------------------\nConfigured votes: 3\n"
                "In force:         %d\nUntil return of:  %s\n" %
                (in_force, ", ".join("node%d (node %d, 1 vote)" % (n, n) for n in missing)))

    def check_expected(self, daemon):
        cluster = self.ring([daemon] * 3, UDPU, seconds=20)
        for node in (1, 3):
            self.assert_as_the_tool(cluster, node)
        # Neither fewer than are present, nor so many that these are no majority.
        for votes, why in (("1", "fewer than the 3 that are present: expect 3 or more\n"),
                           ("6", "and here there are 3: expect 3 to 5\n")):
            status, _, err = self.pvecm(cluster, 1, "expected", votes)
            self.assertEqual(status, 1)
            self.assertTrue(err.endswith(why), err)
        cluster[2].totemd.kill()
        cluster[3].totemd.kill()
        cluster.wait_members([1], 20, quorate=False)
        self.assert_as_the_tool(cluster, 1, quorate=False)

        for typed in ("", "no\n"):
            status, out, err = self.pvecm(cluster, 1, "expected", "1", typed=typed)
            self.assertEqual(status, 255)
            self.assertIn("(yes/no)", out)
            self.assertIn("node2 (node 2, 1 vote), node3 (node 3, 1 vote)", err)
        self.assert_as_the_tool(cluster, 1, quorate=False)
        self.assertEqual(self.pvecm(cluster, 1, "expected", "2", "-yes")[0], 1)

        self.succeed(cluster, 1, "expected", "1", typed="yes\n")
        cluster.wait_members([1], 5)
        self.assert_as_the_tool(cluster, 1, more=self.mark(1, 2, 3))
        # Those who return end it, one by one, and every node knows.
        cluster[2].totemd.start()
        cluster.wait_members([1, 2], 20)
        for node in (1, 2):
            self.assert_as_the_tool(cluster, node, more=self.mark(2, 3))
        cluster[3].totemd.start()
        cluster.wait_members([1, 2, 3], 20)
        for node in (1, 2, 3):
            self.assert_as_the_tool(cluster, node)

        self.assertEqual(self.succeed(cluster, 1, "expected", "5"), "")
        wait_for("five expected votes on node 3", lambda: "Expected votes:   5" in
                 self.pvecm(cluster, 3, "status")[1], 5)
        self.assert_as_the_tool(cluster, 3)

    def test_on_totemd(self):
        self.check_expected(harness.OURS)

    @harness.long_only
    def test_on_corosync(self):
        self.check_expected(harness.PEERS)

    def test_expected_of_scripts(self):
        cluster = self.ring([harness.OURS] * 3, UDPU, seconds=20)
        cluster[2].totemd.kill()
        cluster[3].totemd.kill()
        cluster.wait_members([1], 20, quorate=False)
        self.assertEqual(self.succeed(cluster, 1, "expected", "1", "--yes"), "")
        cluster.wait_members([1], 5)
        self.assert_as_the_tool(cluster, 1, more=self.mark(1, 2, 3))


class NoEngine(Pvecm):
    def test_down(self):
        cluster = self.configured(1, UDPU)
        for words in (("status",), ("nodes",), ("expected", "1")):
            status, out, err = self.pvecm(cluster, 1, *words)
            self.assertEqual((status, INFORMATION.sub("", out).split("\nProblems\n")[0]), (1, ""))
            self.assertEqual("systemctl start totemd" in out, words == ("status",))
            self.assertTrue(err.startswith("Cannot initialize CMAP service\n"), err)
            self.assertIn("systemctl status totemd", err)

    @harness.long_only
    def test_stopped(self):
        """It does not wait without end for a daemon that hangs."""
        cluster = self.configured(1, UDPU)
        cluster.start_ring()
        cluster.wait_members([1], 10)
        cluster[1].totemd.signal(signal.SIGSTOP)
        begin = harness.now()
        status, _, err = self.pvecm(cluster, 1, "status")
        self.assertEqual(status, 1)
        self.assertIn("the cluster engine does not answer", err)
        self.assertLess(harness.now() - begin, 30)
        cluster[1].totemd.signal(signal.SIGCONT)
        wait_for("an answer", lambda: self.pvecm(cluster, 1, "status")[0] == 0, 10)

    def test_no_quorum_provider(self):
        cluster = self.configured(1, UDPU)
        text = cluster.conf().replace("  provider: corosync_votequorum\n", "")
        cluster[1].write(CONF, text)
        cluster.start_ring()
        wait_for("the daemon", lambda: self.pvecm(cluster, 1, "nodes")[0] == 0, 10)
        self.assertEqual(self.succeed(cluster, 1, "nodes"), cluster[1].tool("corosync-quorumtool", "-l"))
        status, _, err = self.pvecm(cluster, 1, "status")
        self.assertEqual((status, err), (1, "Unable to start votequorum status tracking: "
                                            "CS_ERR_BAD_HANDLE\n"))


if __name__ == "__main__":
    unittest.main()
