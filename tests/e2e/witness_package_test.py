#!/usr/bin/env python3
"""A plain Debian becomes the witness of two nodes of Proxmox VE, and quorate-move then looks after it."""

import unittest

import harness
import machines
from booted_machines import make_stock
from health_lab import wait_healthy
from lab import ClusterTest
from move_cluster import assert_ha_runs, assert_nothing_is_left, proxmox_with_ha, run_move, unpack_package

ALL = [1, 2, 3]
# The packages that the running programs belong to.
OWNERS = "readlink /proc/[0-9]*/exe | sort -u | xargs dpkg-query -S 2>/dev/null | cut -d: -f1"
# Makes /root/NAME.deb from the package, with another version, and after a command in its tree.
REPACK = """rm -rf /root/tree; dpkg-deb -R /root/quorate.deb /root/tree; cd /root/tree
    sed -i -E 's/^Version: [^+]*/Version: {1}/' DEBIAN/control usr/share/quorate/control; {2}
    dpkg-deb -Znone --build . /root/{0}.deb"""
VERSION = "dpkg-query -W -f='${Version}' quorate | cut -d+ -f1"


@harness.long_only
class Witness(ClusterTest):
    systemd = True

    def assert_whole(self):
        lab = self.lab
        lab.wait_status(ALL, 90, writable=True, synced=ALL)
        wait_healthy(lab, ALL)
        self.assertNotIn("node3", lab[1].read(".members"))
        for node in lab:
            owners = node.shell(OWNERS)
            self.assertIn("quorate", owners)
            self.assertNotIn("corosync", owners)

    def assert_versions(self, *versions):
        self.assertEqual(tuple(node.shell(VERSION).strip() for node in self.lab), versions)

    def test_it_joins_on_one_of_two_links_boots_and_is_upgraded(self):
        one, two, three = lab = proxmox_with_ha(self, 2, networks=2, spare=1)
        run_move(lab, unpack_package(lab, "quorate") + " --cfsd")
        one.write("pve-root-ca.pem", "the cluster's authority\n")
        make_stock(three)
        three.shell("ip address flush dev eth1; ip link set eth1 down; systemctl disable --now ssh")
        lab.install(nodes=[three])

        three.pvecm("add", "node1", "-witness", "-yes")
        self.assert_whole()
        three.reboot()
        self.assert_whole()
        self.assertEqual(three.shell("systemctl --failed --no-legend"), "")

        one.shell(REPACK.format("old", "0.13.0", "rm usr/share/quorate/move/witness.sh"))
        before = one.read(machines.SHARED_CONF)
        for command in "back", "to-pmxcfs", "install /root/old.deb":
            self.assertIn("on node3: pvecm leave", run_move(lab, "quorate-move " + command, status=1))
        self.assertIn("on node3: pvecm leave", run_move(
            lab, "apt-get install -y --reinstall --allow-downgrades /root/old.deb", status=100))
        self.assertEqual(one.read(machines.SHARED_CONF), before)

        one.shell(REPACK.format("new", "99.0", "true"))
        self.assertIn("To upgrade the witness node3, run there: quorate-move install PACKAGE.deb --local",
                      run_move(lab, "quorate-move install /root/new.deb"))
        three.shell("systemctl enable --now ssh")
        said = run_move(lab, "quorate-move install /root/new.deb")
        self.assertIn("node3: turn 1 of 1", said)
        self.assert_versions("99.0", "99.0", "99.0")
        three.shell(REPACK.format("newer", "99.1", "true"))
        run_move(lab, "quorate-move install /root/newer.deb --local", node=3)
        self.assert_versions("99.0", "99.0", "99.1")
        self.assert_whole()
        assert_ha_runs(lab, [1, 2])
        assert_nothing_is_left(lab)


if __name__ == "__main__":
    unittest.main()
