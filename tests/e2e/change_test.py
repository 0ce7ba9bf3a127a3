#!/usr/bin/env python3
"""Changing a running cluster: its configuration, its networks, its key and its quorum device."""

import json
import unittest

import changes
import harness
from changes import refused, sealed_cluster
from harness import wait_for
from convergence_lab import wait_value
from lab import ClusterTest
from machines import CONF, KEY, SHARED_CONF, TOOLS


class Change(ClusterTest):
    def wait_value(self, key, value, nodes=None):
        for node in self.lab.each(nodes or ()):
            wait_value(node, key, value, 20)

    def edit(self, script, version):
        """The manual's way: a copy, an edit with a higher version, a backup, a rename."""
        self.lab[1].shell("cd /etc/pve; cp corosync.conf corosync.conf.new; cp corosync.conf corosync.conf.bak;"
                          "sed -i '%s; s/config_version:.*/config_version: %d/' corosync.conf.new;"
                          "mv corosync.conf.new corosync.conf" % (script, version))

    def wait_installed(self, text):
        for node in self.lab.listed:
            wait_for("%r on node%d" % (text, node), lambda: text in node.read(CONF), 15)

    def ring_id(self):
        return [line for line in self.lab[1].succeed("pvecm", "status").splitlines() if line.startswith("Ring ID")]

    def test_edit_safely_and_go_back(self):
        lab = sealed_cluster(self, 2)
        self.edit("s/token: 3000/token: 4000/", 2)
        self.wait_value("totem.token", 4000)
        self.edit("s/10.99.0.2/10.99.0.1/", 3)
        for node in lab.listed:
            wait_for("the refusal", lambda: "To go back" in node.cfsd.log(), 15)
            self.assertIn("config_version: 2", node.read(CONF))
        self.assertRegex(lab[2].succeed("pvecm", "status"),
                         "(?s)Configuration is not in use.*appears twice.*config apply " + CONF)
        self.assertIn("Wrote version 4.\nnode1: applied\nnode2: applied\n",
                      lab[2].succeed("pvecm", "config", "apply", CONF))
        self.assertNotIn("not in use", lab[2].succeed("pvecm", "status"))

        lab[1].shell("sed 's/token: 4000/token: 5000\\n  netmtu: 1400/' %s >/run/new" % CONF)
        found = json.loads(lab[1].succeed("pvecm", "config", "check", "/run/new", "--json"))["changes"]
        self.assertEqual([(one["subject"], one["effect"]) for one in found],
                         [("totem.netmtu", "restart"), ("totem.token", "live")])
        lab[1].shell("sed 's/4000/soon/; s/secauth: on/&\\n  keyfile: \\/none/' %s >/run/bad" % CONF)
        self.assertRegex(refused(lab[1], "config", "apply", "/run/bad"), "(?s)soon.*/none.*Nothing was changed")

        old = lab[1].read(KEY)
        lab[1].pvecm("rotate-key")
        self.assertEqual(len({node.run("sha1sum", KEY) for node in lab.listed}), 1)
        self.assertNotEqual(lab[2].read(KEY), old)

    def test_an_edit_of_the_hosts_file_is_compared_with_what_runs(self):
        lab = self.machines(1, networks=1)
        text = changes.config_text(1, "knet", 3000).replace("config_version: 1", "knet_compression_level: -1")
        lab[1].configure(text)
        lab[1].start()
        lab.wait_writable([1])

        def listed(command):
            said = json.loads(lab[1].succeed("pvecm", "config", command, CONF, "-json"))
            self.assertNotIn("ring daemon", str(said["warnings"]))
            return [(one["subject"], one["before"], one["after"]) for one in said["changes"]]

        self.assertEqual(listed("check"), [])
        lab[1].shell(r"sed -i 's/token: 3000/token: 4000\n  netmtu: 1400/' " + CONF)
        needs_restart = ("totem.netmtu", None, "1400")
        self.assertEqual(listed("apply"), [needs_restart, ("totem.token", "3000", "4000")])
        lab[1].stop("cfsd")
        lab[1].shell("sed -i 's/token: 4000/token: 5000/' " + CONF)
        self.assertEqual(listed("check"), [needs_restart, ("totem.token", "4000", "5000")])

    @harness.long_only
    def test_a_half_written_file(self):
        lab = sealed_cluster(self, 2)
        text = lab[1].read(CONF).replace("config_version: 1", "config_version: 2")
        lab[1].write("/run/half", text)
        lab[1].shell("{ cat /run/half; echo 'totem {'; echo 'join: 60'; echo '}'; } >" + SHARED_CONF)
        self.wait_value("totem.join", 60)
        self.assertEqual(lab[2].cfsd.log().count("was updated to"), 1)
        lab[1].shell("printf 'totem {\\nmerge: 300\\n}\\n' >>" + SHARED_CONF)
        self.wait_value("totem.merge", 300)

    @harness.long_only
    def test_links_change_without_a_new_ring(self):
        lab = sealed_cluster(self, 2, networks=3)
        ring = self.ring_id()
        self.assertIn("node2=ADDRESS is missing", refused(lab[1], "link", "add", "1", "node1=10.99.1.1"))
        self.assertIn("is the only one", refused(lab[1], "link", "remove", "0"))
        self.assertIn("was undone", refused(lab[1], "link", "add", "1", "node1=10.99.1.1", "node2=10.99.1.9"))
        self.assertNotIn("ring1_addr", lab[2].read(CONF))
        print(lab[1].succeed("pvecm", "link", "move", "0", "node1=10.99.2.1", "node2=10.99.2.2"))
        self.assertNotIn("ring7", lab[2].read(CONF))
        print(lab[2].succeed("pvecm", "link", "add", "1", "node1=10.99.1.1", "node2=10.99.1.2"))
        self.assertEqual(lab[2].attempt("totemd", "-t")[0], 0)
        self.assertEqual(json.loads(lab[1].succeed("pvecm", "link", "remove", "0", "--json"))["version"], 8)
        lab.lab("network", "0", "blackout")
        lab.lab("network", "2", "blackout")
        lab[2].shell("echo still >/etc/pve/written")
        self.assertEqual(self.ring_id(), ring)
        self.assertTrue(lab[1].read(CONF).startswith("# ours\n"))

    @harness.long_only
    def test_the_manuals_network_changes_by_hand(self):
        lab = sealed_cluster(self, 2, networks=3, token=1000)
        self.edit("s/10.99.0/10.99.2/", 2)  # a separate network: refused by a reload, taken at a restart
        self.wait_installed("10.99.2.2")
        self.assertRegex(lab[1].succeed("pvecm", "config", "check", CONF),
                         r"Running nodes would refuse.*\n.*follow.quorum.*\n.*needs -offline")
        for node in lab.listed:
            node.stop("totemd")
            node.totemd.start()
        self.wait_value("totem.config_version", 2)
        lab.wait_members(lab.listed, 30)
        lab.wait_writable(lab.listed)
        self.edit(r"s/ring0_addr: 10.99.2\(.*\)/&\n    ring1_addr: 10.99.1\1/;"
                  r"s/secauth: on/&\n  rrp_mode: passive/", 3)
        self.wait_value("totem.config_version", 3)
        lab.lab("network", "2", "blackout")
        lab[2].shell("echo still >/etc/pve/written")

    @harness.long_only
    def test_a_name_that_does_not_resolve_and_a_write_without_quorum(self):
        lab = sealed_cluster(self, 2, token=1000)
        for node in lab.listed:  # no name server is asked
            node.shell("echo 'hosts: files' >/etc/nsswitch.conf")
        self.edit("s/10.99.0.2/two.invalid/", 2)
        wait_for("the refusal", lambda: "two.invalid" in lab[2].cfsd.log(), 15)
        self.assertNotIn("invalid", lab[2].read(CONF))
        lab[1].shell("sed 's/10.99.0.1$/one.invalid/; s/: node1/: one/' %s >/run/bad" % SHARED_CONF)
        self.assertIn("quorum.expected_votes must be configured",
                      lab[1].run(TOOLS + "/totemd", "-t", "-c", "/run/bad", check=False))
        for node in lab.listed:
            node.shell("echo 10.99.0.2 two.invalid >>/etc/hosts")
        self.wait_value("totem.config_version", 2)

        lab[2].stop()
        lab.wait_members([1], 20, quorate=False)
        self.assertIn("no quorum", refused(lab[1], "config", "apply", CONF))
        self.assertIn("Node node2 is offline", refused(lab[1], "rotate-key"))
        self.assertIn("-yes", refused(lab[1], "expected", "1"))
        lab[1].pvecm("expected", "1", "-yes")
        lab.wait_writable([1])
        self.assertIn("node1: applied\nnode2: offline\n", lab[1].succeed("pvecm", "config", "apply", CONF))

    @harness.long_only
    def test_the_key_changes_under_writes_and_after_an_interruption(self):
        lab = sealed_cluster(self, 3)
        ring = self.ring_id()
        writer = lab[2].popen("sh", "-ec", "until test -e /run/stop; do date >/etc/pve/load; done")
        print(lab[1].succeed("pvecm", "rotate-key"))
        lab[2].run("touch", "/run/stop")
        self.assertEqual(writer.wait(20), 0)
        self.assertEqual(self.ring_id(), ring)
        # What a run leaves that is killed after the first node has installed the key; that node then restarts.
        for node in lab.listed:
            node.write(KEY + ".next", "the next key " * 20, "400")
        lab[1].run("cp", KEY + ".next", KEY)
        lab[1].stop("totemd")
        lab[1].totemd.start()
        lab.wait_members([2, 3], 30)
        lab.wait_members([1], 30, quorate=False)
        self.assertIn("Finishing an interrupted", lab[3].succeed("pvecm", "rotate-key"))
        lab.wait_members(lab.listed, 30)
        self.assertEqual(lab[2].shell("cat /etc/corosync/authkey*"), "the next key " * 20)

    @harness.long_only
    def test_qdevice(self):
        lab = sealed_cluster(self, 2, spare=1)
        self.assertIn("No QDevice configured!", refused(lab[1], "qdevice", "remove"))
        self.assertIn("Node not in a cluster. Aborting.", refused(lab[3], "qdevice", "setup", "10.99.0.3"))
        self.assertIn("install the package corosync-qdevice", refused(lab[1], "qdevice", "setup", "10.99.0.3"))
        changes.install_device_programs(lab)
        lab[3].shell("mkdir -p /etc/corosync/qnetd /run/corosync-qnetd")
        self.assertIn("corosync-qnetd is not running", refused(lab[1], "qdevice", "setup", "10.99.0.3"))
        lab[3].shell("corosync-qnetd </dev/null >/dev/null 2>&1; until corosync-qnetd-tool -s; do sleep 0.1; done")
        # bash reads this file when sshd runs it.
        lab[3].shell("sed -i '/^root:/s|/bin/sh|/bin/bash|' /etc/passwd; printf 'printf Welcome' >/run/home/.bashrc")
        self.assertEqual(lab[1].shell("ssh 10.99.0.3 true"), "Welcome")
        print(lab[1].succeed("pvecm", "qdevice", "setup", "10.99.0.3"))
        self.assertRegex(lab[2].succeed("pvecm", "status"), r"Total votes: +3")
        self.assertIn("QDevice already configured!", refused(lab[2], "qdevice", "setup", "10.99.0.3"))
        self.assertEqual(lab[2].succeed("pvecm", "qdevice", "remove"), "Removed Qdevice.\n")
        self.assertRegex(lab[1].succeed("pvecm", "status"), r"Expected votes: +2")
        self.assertEqual(lab[1].attempt("test", "-e", "/etc/corosync/qdevice")[0], 1)


if __name__ == "__main__":
    unittest.main()
