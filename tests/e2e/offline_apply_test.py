#!/usr/bin/env python3
"""pvecm config apply -offline: changes that a running ring cannot make."""

import json
import os
import re
import unittest

import changes
import harness
from changes import assert_one_cluster, refused, sealed_cluster
from harness import wait_for
from lab import ClusterTest
from machines import CONF, KEY, SHARED_CONF, TOOLS

APPLY = ("config", "apply", "-offline", "/run/new")
JOURNAL = "/var/lib/corosync/unfinished-apply"
RENUMBER = r"s/10\.99\.0\./10.99.1./"
NEW_PORT = r"s/ringnumber: 0/&\n    mcastport: 5505/"


class OfflineTest(ClusterTest):
    def begin(self, count, script="", **options):
        """A cluster with a file in it, and on node 1 an edited copy of corosync.conf."""
        lab = sealed_cluster(self, count, **options)
        lab[1].shell("echo kept >/etc/pve/guest")
        self.edit(script)
        return lab

    def edit(self, script):
        self.lab[1].write("/run/new", self.lab[1].run("sed", script, CONF))

    def leave_out(self, nodes):
        text = self.lab[1].read("/run/new")
        self.lab[1].write("/run/new", re.sub(r"  node {\n    name: node[%s][^}]*}\n" % nodes, "", text))

    def assert_runs(self, line, nodes=None):
        """At once, since the command waits for all of it."""
        for node in nodes or self.lab.listed:
            self.lab[node].shell("cmp %s %s; test ! -e %s; echo x >/etc/pve/mark" % (CONF, SHARED_CONF, JOURNAL))
            self.assertIn(line, self.lab[node].read(CONF))
            self.assertEqual(self.lab[node].read("/etc/pve/guest"), "kept\n")

    def assert_outlasts_a_power_cut(self, line):
        for node in self.lab.listed:
            node.kill()
        for node in self.lab.listed:
            node.start()
        assert_one_cluster(self.lab, self.lab.listed)
        self.assert_runs(line)

    def assert_refused(self, pattern, *options):
        def state():
            return [node.shell("cat %s; pgrep -x 'totemd|cfsd' || true" % CONF) for node in self.lab.listed]
        before = state()
        self.assertRegex(refused(self.lab[1], *APPLY, *options), "(?s)%s.*Nothing was changed" % pattern)
        self.assertEqual(state(), before)

    def run_until(self, line):
        child = self.lab[1].popen("setsid", "sh", "-c", 'echo $$; exec pvecm "$@"', "sh", *APPLY)
        pid = child.stdout.readline().strip()
        self.assertTrue(any(line in printed for printed in child.stdout), line)
        return child, pid

    def interrupt_at(self, line):
        child, pid = self.run_until(line)
        self.lab[1].run("kill", "-KILL", pid)
        child.communicate(timeout=90)
        self.assertNotEqual(child.returncode, 0)


class Applied(OfflineTest):
    def renumber(self, transport):
        lab = self.begin(3, RENUMBER, networks=2, transport=transport)
        for node in self.lab.listed:  # the host names still stand for the old addresses
            node.shell("ip address flush dev eth0")
        self.assertIn("Wrote version 2.\nnode1: applied\nnode2: applied\nnode3: applied\n",
                      lab[1].succeed("pvecm", *APPLY))
        self.assert_runs("10.99.1.3")
        self.assert_outlasts_a_power_cut("10.99.1.3")

    def test_all_addresses_have_changed(self):
        self.renumber("udpu")

    @harness.long_only
    def test_all_addresses_have_changed_on_knet(self):
        self.renumber("knet")

    @harness.long_only
    def test_port_and_transport(self):
        lab = self.begin(2, NEW_PORT)
        report = json.loads(lab[1].succeed("pvecm", *APPLY, "-json"))
        self.assertEqual([node["state"] for node in report["nodes"]], ["applied"] * 2)
        self.assertEqual([change["after"] for change in report["changes"]], ["5505"])
        self.assertIn(":5505", lab[2].shell("ss -Huan"))
        self.edit("s/udpu/knet/; /interface {/,/}/d")
        lab[1].pvecm(*APPLY)
        self.assert_runs("transport: knet")
        self.assertIn("= knet", lab[2].shell("totemctl cmap -g totem.transport"))

    @harness.long_only
    def test_name(self):
        lab = self.begin(2, "s/name: lab/name: other/")
        self.assertIn("-offline renames", refused(self.lab[1], "config", "apply", "/run/new"))
        lab[1].pvecm(*APPLY)
        self.assert_runs("name: other")
        self.assert_outlasts_a_power_cut("name: other")

    @harness.long_only
    def test_no_daemon_starts(self):
        lab = self.begin(2)
        for node in self.lab.listed:
            node.stop()
            node.shell("sed -i 's/config_version: 1/config_version: %d/; $d' %s" % (4 * node, CONF))
        lab[1].pvecm(*APPLY)
        self.assert_runs("config_version: 9")

    @harness.long_only
    def test_one_survivor(self):
        lab = self.begin(4, spare=1, quorum="auto_tie_breaker: 1\n")
        for node in 2, 3, 4:
            lab[node].kill()
        wait_for("node1 alone", lambda: re.search(r"Nodes: +1\n", lab[1].attempt("pvecm", "status")[1]), 60)
        self.leave_out("34")
        self.assert_refused("leaves out node3, node4.*-yes")  # this half has the tie-break node
        self.leave_out("2")
        self.assert_refused("leaves out node2, node3, node4.*-yes")
        lab[1].pvecm(*APPLY, "-yes")
        lab[5].pvecm("add", "node1", "-nodeid", "5")
        self.lab.listed = self.lab.each([1, 5])
        self.assert_outlasts_a_power_cut("node5")

    @harness.long_only
    def test_interrupted_and_repeated(self):
        lab = self.begin(2)
        for token, line in enumerate(("Stopping", "Installing", "Starting the ring", "Starting the files"), 3001):
            self.edit("s/token:.*/token: %d/" % token)
            self.interrupt_at(line)
            lab[1].pvecm(*APPLY)
            self.assert_runs("token: %d" % token)

    def test_repeated_with_roots_keys_in_the_tree(self):
        lab = self.begin(2, NEW_PORT)
        lab[1].shell("mkdir -p /etc/pve/priv; cp /etc/ssh/root_key.pub /etc/pve/priv/authorized_keys")
        for node in self.lab.listed:
            wait_for("the keys", lambda: node.attempt("ls", "/etc/pve/priv/authorized_keys")[0] == 0, 10)
            node.shell("ln -sf /etc/pve/priv/authorized_keys /etc/ssh/root_key.pub")
        self.interrupt_at("Installing")
        for node in self.lab.listed:
            wait_for("the end of the session", lambda: not node.runs("pvecm"), 60)
        lab[1].pvecm(*APPLY)
        self.assert_runs("5505")

    def test_the_terminal_hangs_up(self):
        lab = self.begin(2, NEW_PORT)
        child, pid = self.run_until("Stopping")
        child.stdout.close()
        lab[1].run("kill", "-HUP", "--", "-" + pid)
        child.wait(90)
        self.assert_runs("5505")

    @harness.long_only
    def test_a_quorum_device_is_renumbered_and_then_lost(self):
        lab = self.begin(2, spare=1, networks=2)
        changes.install_device_programs(lab)
        changes.start_arbiter(lab[3])
        lab[1].pvecm("qdevice", "setup", "10.99.0.3")
        for node in lab:
            node.shell("ip address flush dev eth0")
        apply = "pvecm %s 2>&1" % " ".join(APPLY)
        self.edit("/host:/!" + RENUMBER)
        self.assertIn("warning: node1: the QDevice does not vote", lab[1].shell(apply))
        self.edit(RENUMBER)
        self.assertNotIn("warning", lab[1].shell(apply))
        self.assertRegex(lab[2].succeed("pvecm", "status"), "Total votes: +3")

        lab[3].stop("corosync-qnetd")
        lab[2].stop()
        lab.wait_members([1], 60, quorate=False)
        self.leave_out("2")
        self.assertIn("delete the section quorum.device", refused(self.lab[1], *APPLY, "-yes"))
        lab[1].run("sed", "-i", "/^  device {/,/^  }/d", "/run/new")
        lab[1].pvecm(*APPLY, "-yes")
        self.assert_runs("10.99.1.1", [1])
        self.assertNotIn("qdevice", lab[1].run("ls", "/etc/corosync"))


class Refused(OfflineTest):
    def test_before_anything_changes(self):
        lab = self.begin(2, spare=1)
        for script, pattern in (
                ("s/token:.*/token: soon/", "/run/new:8: .*soon"),
                ("s/10.99.0.2/10.99.0.22/", "node2: .*10.99.0.22"),
                (r"s/provider.*/&\n  expected_votes: 5/", "would have no quorum"),
                ("/provider/d", "drops the quorum provider"),
                ("s/nodeid: 2/nodeid: 7/", "leaves out nodes that are running: node2"),
                ("s/node2/node3/; s/10.99.0.2/10.99.0.3/", "node3: it is in no cluster"),
                ("s/name: lab/name: other/; s/node2/10.99.0.2/", "both the cluster's name and its nodes")):
            self.edit(script)
            self.assert_refused(pattern)
        self.edit(NEW_PORT)
        lab[2].shell("mkdir /etc/pve/ha; echo 'vm: 100' >/etc/pve/ha/resources.cfg")
        for program, pattern in ("pve-ha-lrm", "node2: HA runs"), ("pacemakerd", "node2: pacemakerd runs"):
            pid = lab[2].shell("ln -s /bin/sleep %s/%s; %s 600 >/dev/null 2>&1 & echo $!" % (TOOLS, program, program))
            self.assert_refused(pattern)
            lab[2].run("kill", pid.strip())
        # Disarmed HA is no reason, so the next refusals name other ones.
        lab[2].shell("""echo '{"disarm":{"state":"disarmed"}}' >/etc/pve/ha/manager_status""")
        lab[2].shell("pve-ha-lrm 600 >/dev/null 2>&1 &")
        changes.fill_disk(lab[2])
        self.assert_refused("node2: .*No space left")
        changes.free_disk(lab[2])
        lab[2].write(KEY, "another key " * 16, "400")
        self.assert_refused("node2 has another key")
        lab[1].shell("ip route add unreachable 10.99.0.2")
        self.assert_refused("cannot run pvecm on 'node2'.*If node2 is dead, leave it out")

    @harness.long_only
    def test_a_frozen_cfsd(self):
        lab = self.begin(2, NEW_PORT)
        lab[2].run("kill", "-STOP", lab[2].run("pgrep", "-x", "cfsd").strip())
        self.assert_refused("node2: cfsd did not answer")


@harness.long_only
class RolledBack(OfflineTest):
    def test_a_firewall_blocks_the_new_port_on_one_node(self):
        """The other two confirm the new file meanwhile. The files from before an interrupted run come back."""
        lab = self.begin(3, NEW_PORT)
        old = lab[1].read(CONF)
        lab[3].shell("nft 'add table inet t; add chain inet t c { type filter hook input priority 0; };"
                     "add rule inet t c udp dport 5505 drop'")
        self.interrupt_at("Starting the ring")
        self.assertRegex(refused(self.lab[1], *APPLY), "(?s)node1: its ring lacks node3.*old files are back, and")
        assert_one_cluster(self.lab, self.lab.listed)
        self.assert_runs(old)
        self.edit("s/token:.*/token: 4000/")
        lab[1].pvecm("config", "apply", "/run/new")
        self.assert_outlasts_a_power_cut("token: 4000")

    def test_a_node_is_lost_halfway(self):
        lab = self.begin(3, NEW_PORT)
        old = lab[1].read(CONF)
        child, _ = self.run_until("Stopping")
        lab.partition([1, 2], [3])
        self.assertRegex(child.communicate(timeout=180)[0], "old file is back, except on:\nnode3")
        assert_one_cluster(self.lab, [1, 2])
        self.assert_runs(old, [1, 2])
        lab.heal()
        lab[1].pvecm(*APPLY)
        self.assert_runs("5505")

    def test_a_journal_of_format_1(self):
        lab = self.begin(1, NEW_PORT)
        old, new = lab[1].read(CONF), lab[1].read("/run/new")
        lab[1].stop()
        lab[1].write(CONF, new)
        lab[1].write(JOURNAL, "damaged")
        self.assert_refused("unfinished-apply'. Remove that file")
        with open(os.path.join(harness.SOURCE, "tests", "data", "unfinished-apply-1")) as stored:
            lab[1].write(JOURNAL, stored.read())
        lab[1].popen("python3", "-c", "import socket, time; s = socket.socket(type=socket.SOCK_DGRAM);"
                     "s.bind(('10.99.0.1', 5505)); time.sleep(600)")
        wait_for("the port to be taken", lambda: ":5505" in lab[1].shell("ss -Huan"), 30)
        self.assertRegex(refused(self.lab[1], *APPLY), "(?s)starting totemd failed.*old files are back, and")
        assert_one_cluster(self.lab, [1])
        self.assert_runs(old)
        self.assertEqual(lab[1].read("/var/lib/corosync/totemd_example"), "a record\n")


if __name__ == "__main__":
    unittest.main()
