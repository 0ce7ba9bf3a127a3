#!/usr/bin/env python3
"""Machines under systemd that get Quorate from a signed apt source, which a web server in the lab offers."""

import os
import re
import shutil
import subprocess
import tempfile
import unittest

import booted_machines
import harness
from booted_machines import apt, make_stock
from harness import wait_for
from lab import ClusterTest
from move_cluster import (assert_ha_runs, assert_nothing_is_left, installed_packages, pacemaker_cluster, proxmox_events,
                          proxmox_with_ha, readme_commands, run_move)

URL = "http://10.99.0.1:8000/source"
MARGIN_S = 45  # HA needs the rest of the watchdog's 60 s to renew its lock
MAKE_KEY = "gpg --batch --passphrase '' --quick-generate-key %s ed25519 sign never"
# $0 is the package, and $1 goes at the end of its upstream version.
NEWER = r"""
dpkg-deb --raw-extract "$0" tree
sed -i "/^Version:/s/+/.$1+/" tree/DEBIAN/control
dpkg-deb -Znone --build tree newer.deb
rm -r tree
"""


def commands_that_add_the_source():
    with open(os.path.join(harness.SOURCE, "docs/admin/upgrading.md")) as file:
        return "url=%s\n" % URL + re.search(r"## An apt source\n.*?\n\n((?:    [^\n]*\n)+)", file.read(), re.S)[1]


@harness.long_only
class FromApt(ClusterTest):
    systemd = True

    def setUp(self):
        subprocess.run([os.path.join(booted_machines.PACKAGING, "need"), "sign"], check=True)
        self.folder = self.enterContext(tempfile.TemporaryDirectory())
        self.addCleanup(self.on_the_host, "gpgconf --kill gpg-agent")
        self.on_the_host(MAKE_KEY % "publisher")

    def on_the_host(self, script, *words):
        done = subprocess.run(["bash", "-ec", script, *words], cwd=self.folder, capture_output=True, text=True,
                              env=dict(os.environ, GNUPGHOME=self.folder), umask=0o022)
        self.assertEqual(done.returncode, 0, done.stderr)

    def publish(self, step=0, package="quorate", key="publisher"):
        """Puts a source on machine 1, with the package's version raised by `step`. Returns that version."""
        file = booted_machines.packages()[package]
        if step:
            self.on_the_host(NEWER, file, str(step))
            file = self.folder + "/newer.deb"
        self.on_the_host('rm -rf source; "$0"/apt-source "$1" source "$2"', booted_machines.PACKAGING, key, file)
        self.lab[1].shell("rm -rf /srv/source; systemctl is-active web ||"
                          "systemd-run --unit=web python3 -m http.server --directory /srv")
        shutil.copytree(self.folder + "/source", self.lab[1].machine.path("/srv/source"))
        wait_for("the web server", lambda: ":8000" in self.lab[1].shell("ss -Hltn"), 60)
        return subprocess.check_output(["dpkg-deb", "--field", file, "Version"], text=True).strip()

    def add_source(self):
        """For machines without wget."""
        for node in self.lab:
            node.shell('wget() { /usr/lib/apt/apt-helper download-file "$3" "$2"; }\n'
                       + commands_that_add_the_source())

    def upgrade(self, node, status=0):
        return run_move(self.lab, "apt update && DEBIAN_FRONTEND=noninteractive apt -y upgrade", node, status=status)

    def assert_runs(self, version, nodes=(), package="quorate"):
        for node in self.lab.each(nodes):
            self.assertEqual(node.shell("dpkg --audit; dpkg-query -Wf '${Version}' " + package), version)
            for unit in ("corosync", "cfsd") if package == "quorate" else ("corosync",):
                program = node.shell("readlink /proc/%s/exe" % node.unit(unit, "MainPID"))
                self.assertNotIn("deleted", program)

    def wait_until_each_can_go(self):
        for node in self.lab:
            wait_for("a cluster that can do without node%d" % node, lambda: node.attempt(
                "totemctl", "explain", "--without", str(node))[0] == 0, 120)

    def move_from_the_source(self, package="quorate", options=" --cfsd"):
        version = self.publish(package=package)
        self.add_source()
        unpack, _check, install = readme_commands(package)
        run_move(self.lab, "cd /root && apt download %s && %s && %s%s" % (package, unpack, install, options))
        self.assert_runs(version, package=package)

    def upgrade_each_node(self, package="quorate"):
        version = self.publish(1, package)
        for node in self.lab:
            self.wait_until_each_can_go()
            self.upgrade(node)
        self.wait_until_each_can_go()
        self.assert_runs(version, package=package)
        return version

    def assert_no_node_was_reset(self):
        """The stand-in of the watchdog logs each second of a gap of more than 5 s."""
        for node in self.lab:
            wait_for("HA's writes on node%d" % node, lambda: node.shell(
                "find /run -maxdepth 1 -name 'watchdog.*' -newermt '2 seconds ago'").count("\n") == 2, 60)
        gaps = [int(line.split()[1]) for node in self.lab for line in proxmox_events(node, "watchdog")]
        print("HA's longest time without a write: %s s" % max(gaps, default="under 6"))
        self.assertLess(max(gaps, default=0), MARGIN_S)

    def test_a_machine_without_a_compiler_installs_and_upgrades_only_what_was_signed(self):
        lab = self.machines(2, networks=1, offline="wget")
        make_stock(lab[2])
        lab.install("wget", [2])
        first = self.publish()
        lab[2].shell(commands_that_add_the_source())
        apt(lab[2], "install", "quorate")
        lab[2].pvecm("create", "example")
        lab[2].shell("echo kept >/etc/pve/file")
        self.assert_runs(first, [2])

        self.publish(1)
        lab[1].shell("printf changed | dd of=$(echo /srv/source/pool/*/*.deb) bs=1 seek=100000 conv=notrunc")
        self.assertIn("Hash Sum mismatch", self.upgrade(2, status=100))
        self.on_the_host(MAKE_KEY % "stranger")
        self.publish(2, key="stranger")
        self.assertRegex(run_move(lab, "apt update --error-on=any", 2, status=100), "NO_PUBKEY|Missing key")
        self.assert_runs(first, [2])

        newer = self.publish(3)
        self.upgrade(2)
        self.assert_runs(newer, [2])
        lab.wait_writable([2])
        self.assertEqual(lab[2].shell("cat /etc/pve/file; command -v cc c++ gcc g++ clang cmake || true"), "kept\n")

    def test_three_nodes_with_ha_move_upgrade_and_go_back(self):
        lab = proxmox_with_ha(self, 3, networks=2)
        self.move_from_the_source()
        version = self.upgrade_each_node()

        newer = self.publish(2)
        lab[3].shell("systemctl stop pve-ha-lrm pve-ha-crm; systemctl stop corosync")
        lab.wait_members([1, 2], 60)
        said = self.upgrade(1, status=100)
        self.assertRegex(said, r"held back(.|\n)*HA runs. node1 cannot(.|\n)*quorate-move install quorate")
        self.assert_runs(version, [1, 2])
        lab[3].shell("systemctl start corosync pve-ha-crm pve-ha-lrm")
        self.wait_until_each_can_go()
        run_move(self.lab, "quorate-move install quorate")
        self.assert_runs(newer)
        self.assertIn("apt cannot fetch", run_move(lab, "quorate-move install quorate-totemd", status=1))

        run_move(self.lab, "quorate-move back")
        self.upgrade(1)
        self.assertEqual(installed_packages(lab), ["corosync"] * 3)
        self.assert_no_node_was_reset()

    def test_two_nodes_and_a_device_with_ha(self):
        proxmox_with_ha(self, 2, device=True)
        self.move_from_the_source()
        self.upgrade_each_node()
        self.assert_no_node_was_reset()

    def test_two_nodes_that_need_each_other_are_left_to_quorate_move(self):
        proxmox_with_ha(self, 2)
        self.move_from_the_source()
        version = self.publish(1)
        advice = re.search(r"(?m)^ +(quorate-move .*)", self.upgrade(2, status=100))[1]
        run_move(self.lab, advice, 2)
        self.upgrade(2)
        self.assert_runs(version)
        assert_ha_runs(self.lab)
        assert_nothing_is_left(self.lab)

    def test_three_nodes_of_pacemaker(self):
        lab = pacemaker_cluster(self, 3)
        self.move_from_the_source("quorate-totemd", "")
        self.upgrade_each_node("quorate-totemd")
        wait_for("all nodes and resources", lambda: re.search(
            r"Online: \[ node1 node2 node3 \](.*Started){3}", lab[1].run("crm_mon", "-1"), re.S), 120)


if __name__ == "__main__":
    unittest.main()
