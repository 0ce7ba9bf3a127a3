#!/usr/bin/env python3
"""cfsd starts before the ring daemon, as pmxcfs does: with administrators' units and drop-ins, and broken files."""

import re
import unittest

import harness
import proxmox_packages
from harness import wait_for
from lab import ClusterTest
from machines import CONF, SHARED_CONF
from move_cluster import assert_ha_runs, cluster_of_corosync, run_move

UNITS = "/etc/systemd/system/"
OUR_FILE = UNITS + "cfsd.service.d/before-ring.conf"
ONESHOT = "[Unit]\n%s\n[Service]\nType=oneshot\nRemainAfterExit=yes\n%s\n[Install]\nWantedBy=multi-user.target\n"
# Each line is something that the daemons' sandboxes forbid. The socket is that of arping.
HOOK = """#!/bin/sh -e
cat /lib/modules/list
perl -e 'socket(S, 17, 3, 0) or die $!'
echo "$1" >>/run/hooks
"""
DAMAGE = "cd /var/lib/pve-cluster; dd if=/dev/urandom of=cfs.db bs=4096 seek=1 count=8 conv=notrunc status=none"


class Boots:
    def add_file(self, node, name, text):
        self.lab[node].succeed("install", "-D", "-m", "644", "/dev/stdin", UNITS + name, typed=text)

    def add_unit(self, node, name, order, commands):
        self.add_file(node, name + ".service", ONESHOT % (order, commands))
        self.lab[node].shell("systemctl enable " + name)

    def reboot_cleanly(self, node=1):
        """Both daemons come up, and nothing else fails."""
        lab = self.lab
        lab[node].reboot()
        lab[node].wait_unit("multi-user.target")
        self.assertNotIn("ordering cycle", lab[node].shell("systemd-analyze verify --man=no default.target 2>&1 || :"))
        self.assertEqual([lab[node].unit(unit) for unit in ("cfsd", "corosync")], ["active"] * 2)
        self.assertEqual(lab[node].shell("systemctl --failed --no-legend"), "")
        lab.wait_writable([node], 60)

    def seconds(self, node, unit, event):
        return int(self.lab[node].unit(unit, event + "TimestampMonotonic")) / 1e6


@harness.long_only
class OneNode(Boots, ClusterTest):
    systemd = True

    def setUp(self):
        lab = self.machines(1, networks=1)
        lab.install()
        lab.form()

    def assert_cfsd_was_first(self):
        self.assertLessEqual(self.seconds(1, "cfsd", "ActiveEnter"), self.seconds(1, "corosync", "InactiveExit"))

    def test_an_invalid_file_is_replaced_before_the_ring_daemon_reads_it(self):
        typos = "sed -i 's/nodeid: 1/nodeid: l/' %s", "sed -i 's/ring0_addr: .*/&x/' %s"
        for mistake in ": >%s", "sed -i '0,/}/s///' %s", "rm %s", *typos:
            with self.subTest(mistake):
                self.lab[1].shell(mistake % CONF)
                self.reboot_cleanly()
                self.lab[1].shell("cmp %s %s" % (CONF, SHARED_CONF))
        self.lab[1].shell("echo '# valid' >>" + CONF)
        self.reboot_cleanly()
        self.lab[1].shell("grep -q valid " + CONF)

    def test_a_drop_in_orders_the_ring_daemon_after_the_files(self):
        self.add_file(1, "corosync.service.d/mine.conf", "[Unit]\nAfter=pve-cluster.service\n")
        self.reboot_cleanly()

    def test_a_unit_before_the_files_provides_the_names_of_the_node_list(self):
        self.add_unit(1, "hosts", "Before=pve-cluster.service",
                      "ExecStart=sh -c 'sleep 3; echo 10.99.0.1 ring-name >>/etc/hosts'")
        self.lab[1].shell("sed -i 's/ring0_addr: .*/ring0_addr: ring-name/' " + CONF)
        self.reboot_cleanly()
        self.assert_cfsd_was_first()

    def test_the_files_are_there_around_the_ring_daemon(self):
        lab = self.lab
        lab[1].shell("echo kept >/etc/pve/note")
        self.add_file(1, "corosync.service.d/mine.conf", "[Service]\nExecStartPre=grep kept /etc/pve/note\n")
        self.add_unit(1, "mine", "After=corosync.service",
                      "ExecStart=grep kept /etc/pve/note\nExecStop=sh -c 'sleep 2; echo late >/etc/pve/late'")
        lab[1].shell("systemctl start mine")
        self.reboot_cleanly()
        self.assertEqual(lab[1].shell("cat /etc/pve/late"), "late\n")

    def test_hooks_run_outside_the_sandboxes(self):
        lab = self.lab
        lab[1].shell("mkdir -p /lib/modules; touch /lib/modules/list")
        lab[1].write("/root/hook", HOOK, "755")
        hooks = "ExecStartPre", "ExecStartPost", "ExecStopPost"
        for unit in "corosync", "pve-cluster":
            self.add_file(1, unit + ".service.d/mine.conf",
                          "[Service]\n" + "".join("{0}=/root/hook {0}\n".format(hook) for hook in hooks))
        lab[1].shell("systemctl daemon-reload; systemctl restart corosync pve-cluster")
        self.assertCountEqual(lab[1].shell("cat /run/hooks").split(), hooks * 2)
        for unit in "corosync", "cfsd":
            self.assertRegex(lab[1].shell("cat /proc/%s/status" % lab[1].unit(unit, "MainPID")),
                             r"NoNewPrivs:\s+1\nSeccomp:\s+2\n")
        lab[1].shell("test ! -e /proc/%s/root/root/hook" % lab[1].unit("corosync", "MainPID"))

    def test_a_drop_in_starts_pmxcfs_with_an_option(self):
        lab = self.lab
        script = "sh -c '/usr/bin/pmxcfs -d && cp /etc/pve/corosync.conf /run/seen'"
        for start in "/usr/bin/pmxcfs -d", "/usr/bin/pmxcfs -d\nType=forking", script:
            self.add_file(1, "pve-cluster.service.d/mine.conf", "[Service]\nExecStart=\nExecStart=%s\n" % start)
            lab[1].shell("systemctl daemon-reload; systemctl restart pve-cluster")
            lab.wait_writable([1])
            pid = lab[1].unit("cfsd", "MainPID")
            self.assertEqual(lab[1].shell("cat /run/cfsd.pid").strip(), pid)
            self.assertIn("-d", lab[1].shell("cat /proc/%s/cmdline" % pid).split("\0"))
            self.assertEqual(lab[1].unit("cfsd", "NRestarts"), "0")
        wait_for("the rest of the script", lambda: lab[1].attempt("cmp", "/run/seen", SHARED_CONF)[0] == 0, 10)
        self.assertEqual(lab[1].unit("cfsd", "MainPID"), pid)

    def test_the_ring_daemon_waits_for_one_attempt_of_a_cfsd_that_fails_or_hangs(self):
        lab = self.lab
        for command, bound in ("sh -c 'sleep 2; exit 1'", 30), ("env --ignore-signal=TERM sleep infinity", 130):
            self.add_file(1, "cfsd.service.d/mine.conf", "[Service]\nExecStart=\nExecStart=%s\n" % command)
            lab[1].reboot(power_cut=True)
            lab[1].wait_unit("corosync", seconds=bound + 30)
            began = self.seconds(1, "basic.target", "ActiveEnter")
            self.assertLess(self.seconds(1, "corosync", "InactiveExit") - began, bound)
            lab.wait_members([1], 30)

    def test_an_upgrade_keeps_a_host_bootable_that_orders_cfsd_after_the_ring_daemon(self):
        lab = self.lab
        upgrade = "dpkg -i /root/quorate.deb 2>&1"
        self.add_file(1, "cfsd.service.d/other.conf", "[Unit]\nAfter=network-online.target\n")
        between = ONESHOT % ("After=corosync.service\nBefore=cfsd.service", "ExecStart=true")
        for name, text in (("cfsd.service.d/mine.conf", "[Unit]\nAfter = network.target \\\n  totemd.service\n"),
                           ("corosync.service.d/my order.conf", "[Unit]\nBefore=pve-cluster.service\n"),
                           ("mine.service", between)):
            self.add_file(1, name, text)
            if name == "mine.service":
                lab[1].shell("systemctl enable mine")
            self.assertIn("is ordered after it by %s%s. This host keeps" % (UNITS, name), lab[1].shell(upgrade))
            self.reboot_cleanly()
            self.assertEqual(lab[1].shell("cat '{0}'; rm '{0}'".format(UNITS + name)), text)
        self.assertNotIn("WARNING", lab[1].shell(upgrade + "; test ! -e " + OUR_FILE))
        self.reboot_cleanly()
        self.assert_cfsd_was_first()

        self.add_file(1, "cfsd.service.d/other.conf", "[Unit]\nAfter=corosync.service\n")
        lab[1].shell("{0}; test -e {1}; dpkg --remove quorate; test ! -e {1}".format(upgrade, OUR_FILE))

    def test_a_cycle_that_is_made_after_the_installation_is_named(self):
        lab, path = self.lab, UNITS + "cfsd.service.d/mine.conf"
        cycle = "ordering cycle cfsd.service after corosync.service after cfsd.service, by %s." % path
        self.add_unit(1, "harmless", "After=cfsd.service", "ExecStart=true")
        self.assertNotIn("cycle", lab[1].attempt("pvecm", "explain")[1])
        self.add_file(1, "cfsd.service.d/mine.conf", "[Unit]\nAfter = network.target \\\n  totemd.service\n")
        wait_for("the warning", lambda: cycle in lab[1].attempt("pvecm", "health")[1], 60)
        self.assertIn(cycle, lab[1].attempt("totemctl", "explain", "--start-check")[1])
        lab[1].reboot()
        lab[1].wait_unit("multi-user.target")
        said = lab[1].attempt("pvecm", "explain", "-last", "0")[1]
        self.assertIn("systemd has left it out, to break the " + cycle, said)
        self.assertNotIn("was stopped", said)
        lab[1].shell("rm %s; systemctl daemon-reload; %s" % (path, re.search("run on .*?: (.*)", said)[1]))
        lab.wait_writable([1], 60)
        self.assertNotIn("cycle", lab[1].attempt("pvecm", "explain")[1])

    def test_such_a_host_boots_in_the_middle_of_the_upgrade(self):
        lab = self.lab
        lab[1].shell("rm /lib/systemd/system/cfsd.service.d/before-ring.conf")  # as up to release 0.11.0
        self.add_file(1, "cfsd.service.d/mine.conf", "[Unit]\nAfter=corosync.service\n")
        lab[1].shell("dpkg --unpack /root/quorate.deb")
        self.reboot_cleanly()
        lab[1].shell("rm %scfsd.service.d/mine.conf; dpkg --configure -a; test ! -e %s" % (UNITS, OUR_FILE))


@harness.long_only
class Proxmox(Boots, ClusterTest):
    systemd = True

    def install(self, count, **options):
        lab = cluster_of_corosync(self, count, range(1, count + 1), networks=2, **options)
        lab.install(nodes=lab.nodes())
        lab.wait_members(lab, 60)
        return lab

    def move_to_cfsd_and_start_ha(self):
        said = run_move(self.lab, "quorate-move to-cfsd")
        for node in self.lab:
            proxmox_packages.install_services(self.lab, node)
        assert_ha_runs(self.lab)
        return said

    def boot_with_a_damaged_database(self, node):
        self.lab[node].shell("systemctl stop pve-ha-lrm pve-ha-crm; systemctl stop cfsd; " + DAMAGE)
        self.reboot_cleanly(node)
        self.assertIn("A new database gets the files", self.lab[node].shell("journalctl -b -u cfsd"))

    def test_a_damaged_database_is_fetched_before_later_units_start(self):
        lab = self.install(3)
        self.add_file(1, "cfsd.service.d/mine.conf", "[Unit]\nAfter=corosync.service\n")
        self.assertRegex(self.move_to_cfsd_and_start_ha(), "node1: WARNING: .* by %scfsd.service.d/mine.conf" % UNITS)
        reads = "ExecStart=grep local /etc/pve/storage.cfg"
        self.add_unit(3, "after-ring", "After=corosync.service", reads)
        self.add_unit(3, "after-both", "After=corosync.service pve-cluster.service", reads)
        self.add_unit(3, "after-files", "After=pve-cluster.service", reads)
        self.add_unit(3, "network", "Before=corosync.service", "ExecStart=sleep 2")
        self.boot_with_a_damaged_database(3)
        self.assertLessEqual(self.seconds(3, "network", "ActiveEnter"), self.seconds(3, "corosync", "InactiveExit"))

        # Now the ring daemon cannot start while cfsd's unit waits for it.
        lab[3].shell("systemctl disable after-files")
        self.add_unit(3, "network", "After=pve-cluster.service\nBefore=corosync.service", "ExecStart=true")
        self.boot_with_a_damaged_database(3)
        assert_ha_runs(self.lab, [1, 2])

    def test_another_node_learns_of_a_cycle_before_the_reboot(self):
        lab = self.install(3)
        run_move(self.lab, "quorate-move to-cfsd")
        wait_for("a reboot", lambda: lab[1].attempt("pvecm", "explain", "-without", "node2")[0] == 0, 60)
        self.add_file(2, "corosync.service.d/mine.conf", "[Unit]\nBefore=pve-cluster.service\n")
        for node in 1, 2:
            status, out, _ = lab[node].attempt("pvecm", "explain", "-without", "node2")
            self.assertEqual(status, 2, out)
            self.assertRegex(out, "ordering cycle .*, by %scorosync.service.d/mine.conf" % UNITS)

    def test_each_node_of_a_pair_reboots_while_the_other_writes(self):
        self.install(2, device=True)
        self.move_to_cfsd_and_start_ha()
        for node in 1, 2:
            self.reboot_cleanly(node)
            wait_for("all votes", lambda: "Total votes:      3" in self.lab[node].succeed("pvecm", "status"), 60)
            assert_ha_runs(self.lab, [3 - node])
            self.lab[node].shell(": >/var/log/proxmox-events")


if __name__ == "__main__":
    unittest.main()
