#!/usr/bin/env python3
"""cfsd starts before the ring daemon, as pmxcfs does: with administrators' units and drop-ins, and broken files."""

import re
import unittest

import booted_machines
import harness
import move_cluster
import proxmox_packages
from harness import wait_for
from machines import CONF, SHARED_CONF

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
        self.lab.succeed(node, "install", "-D", "-m", "644", "/dev/stdin", UNITS + name, typed=text)

    def add_unit(self, node, name, order, commands):
        self.add_file(node, name + ".service", ONESHOT % (order, commands))
        self.lab.shell(node, "systemctl enable " + name)

    def boot(self, node=1):
        """Both daemons come up, and nothing else fails."""
        lab = self.lab
        lab.reboot(node)
        lab.wait_unit(node, "multi-user.target")
        self.assertNotIn("ordering cycle", lab.shell(node, "systemd-analyze verify --man=no default.target 2>&1 || :"))
        self.assertEqual([lab.unit(node, unit) for unit in ("cfsd", "corosync")], ["active"] * 2)
        self.assertEqual(lab.shell(node, "systemctl --failed --no-legend"), "")
        lab.wait_writable([node], 60)

    def seconds(self, node, unit, event):
        return int(self.lab.unit(node, unit, event + "TimestampMonotonic")) / 1e6


@harness.long_only
class OneNode(Boots, booted_machines.BootedTest):
    def setUp(self):
        self.lab = self.booted(1)
        self.lab.install()
        self.lab.form()

    def assert_cfsd_was_first(self):
        self.assertLessEqual(self.seconds(1, "cfsd", "ActiveEnter"), self.seconds(1, "corosync", "InactiveExit"))

    def test_an_invalid_file_is_replaced_before_the_ring_daemon_reads_it(self):
        typos = "sed -i 's/nodeid: 1/nodeid: l/' %s", "sed -i 's/ring0_addr: .*/&x/' %s"
        for mistake in ": >%s", "sed -i '0,/}/s///' %s", "rm %s", *typos:
            with self.subTest(mistake):
                self.lab.shell(1, mistake % CONF)
                self.boot()
                self.lab.shell(1, "cmp %s %s" % (CONF, SHARED_CONF))
        self.lab.shell(1, "echo '# valid' >>" + CONF)
        self.boot()
        self.lab.shell(1, "grep -q valid " + CONF)

    def test_a_drop_in_orders_the_ring_daemon_after_the_files(self):
        self.add_file(1, "corosync.service.d/mine.conf", "[Unit]\nAfter=pve-cluster.service\n")
        self.boot()

    def test_a_unit_before_the_files_provides_the_names_of_the_node_list(self):
        self.add_unit(1, "hosts", "Before=pve-cluster.service",
                      "ExecStart=sh -c 'sleep 3; echo 10.99.0.1 ring-name >>/etc/hosts'")
        self.lab.shell(1, "sed -i 's/ring0_addr: .*/ring0_addr: ring-name/' " + CONF)
        self.boot()
        self.assert_cfsd_was_first()

    def test_the_files_are_there_around_the_ring_daemon(self):
        lab = self.lab
        lab.shell(1, "echo kept >/etc/pve/note")
        self.add_file(1, "corosync.service.d/mine.conf", "[Service]\nExecStartPre=grep kept /etc/pve/note\n")
        self.add_unit(1, "mine", "After=corosync.service",
                      "ExecStart=grep kept /etc/pve/note\nExecStop=sh -c 'sleep 2; echo late >/etc/pve/late'")
        lab.shell(1, "systemctl start mine")
        self.boot()
        self.assertEqual(lab.shell(1, "cat /etc/pve/late"), "late\n")

    def test_hooks_run_outside_the_sandboxes(self):
        lab = self.lab
        lab.shell(1, "mkdir -p /lib/modules; touch /lib/modules/list")
        lab.write(1, "/root/hook", HOOK, "755")
        hooks = "ExecStartPre", "ExecStartPost", "ExecStopPost"
        for unit in "corosync", "pve-cluster":
            self.add_file(1, unit + ".service.d/mine.conf",
                          "[Service]\n" + "".join("{0}=/root/hook {0}\n".format(hook) for hook in hooks))
        lab.shell(1, "systemctl daemon-reload; systemctl restart corosync pve-cluster")
        self.assertCountEqual(lab.shell(1, "cat /run/hooks").split(), hooks * 2)
        for unit in "corosync", "cfsd":
            self.assertRegex(lab.shell(1, "cat /proc/%s/status" % lab.unit(1, unit, "MainPID")),
                             r"NoNewPrivs:\s+1\nSeccomp:\s+2\n")
        lab.shell(1, "test ! -e /proc/%s/root/root/hook" % lab.unit(1, "corosync", "MainPID"))

    def test_a_drop_in_starts_pmxcfs_with_an_option(self):
        lab = self.lab
        script = "sh -c '/usr/bin/pmxcfs -d && cp /etc/pve/corosync.conf /run/seen'"
        for start in "/usr/bin/pmxcfs -d", "/usr/bin/pmxcfs -d\nType=forking", script:
            self.add_file(1, "pve-cluster.service.d/mine.conf", "[Service]\nExecStart=\nExecStart=%s\n" % start)
            lab.shell(1, "systemctl daemon-reload; systemctl restart pve-cluster")
            lab.wait_writable([1])
            pid = lab.unit(1, "cfsd", "MainPID")
            self.assertEqual(lab.shell(1, "cat /run/cfsd.pid").strip(), pid)
            self.assertIn("-d", lab.shell(1, "cat /proc/%s/cmdline" % pid).split("\0"))
            self.assertEqual(lab.unit(1, "cfsd", "NRestarts"), "0")
        wait_for("the rest of the script", lambda: lab.attempt(1, "cmp", "/run/seen", SHARED_CONF)[0] == 0, 10)
        self.assertEqual(lab.unit(1, "cfsd", "MainPID"), pid)

    def test_the_ring_daemon_waits_for_one_attempt_of_a_cfsd_that_fails_or_hangs(self):
        lab = self.lab
        for command, bound in ("sh -c 'sleep 2; exit 1'", 30), ("env --ignore-signal=TERM sleep infinity", 130):
            self.add_file(1, "cfsd.service.d/mine.conf", "[Service]\nExecStart=\nExecStart=%s\n" % command)
            lab.reboot(1, power_cut=True)
            lab.wait_unit(1, "corosync", seconds=bound + 30)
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
                lab.shell(1, "systemctl enable mine")
            self.assertIn("is ordered after it by %s%s. This host keeps" % (UNITS, name), lab.shell(1, upgrade))
            self.boot()
            self.assertEqual(lab.shell(1, "cat '{0}'; rm '{0}'".format(UNITS + name)), text)
        self.assertNotIn("WARNING", lab.shell(1, upgrade + "; test ! -e " + OUR_FILE))
        self.boot()
        self.assert_cfsd_was_first()

        self.add_file(1, "cfsd.service.d/other.conf", "[Unit]\nAfter=corosync.service\n")
        lab.shell(1, "{0}; test -e {1}; dpkg --remove quorate; test ! -e {1}".format(upgrade, OUR_FILE))

    def test_a_cycle_that_is_made_after_the_installation_is_named(self):
        lab, path = self.lab, UNITS + "cfsd.service.d/mine.conf"
        cycle = "ordering cycle cfsd.service after corosync.service after cfsd.service, by %s." % path
        self.add_unit(1, "harmless", "After=cfsd.service", "ExecStart=true")
        self.assertNotIn("cycle", lab.attempt(1, "pvecm", "explain")[1])
        self.add_file(1, "cfsd.service.d/mine.conf", "[Unit]\nAfter = network.target \\\n  totemd.service\n")
        wait_for("the warning", lambda: cycle in lab.attempt(1, "pvecm", "health")[1], 60)
        self.assertIn(cycle, lab.attempt(1, "totemctl", "explain", "--start-check")[1])
        lab.reboot(1)
        lab.wait_unit(1, "multi-user.target")
        said = lab.attempt(1, "pvecm", "explain", "-last", "0")[1]
        self.assertIn("systemd has left it out, to break the " + cycle, said)
        self.assertNotIn("was stopped", said)
        lab.shell(1, "rm %s; systemctl daemon-reload; %s" % (path, re.search("run on .*?: (.*)", said)[1]))
        lab.wait_writable([1], 60)
        self.assertNotIn("cycle", lab.attempt(1, "pvecm", "explain")[1])

    def test_such_a_host_boots_in_the_middle_of_the_upgrade(self):
        lab = self.lab
        lab.shell(1, "rm /lib/systemd/system/cfsd.service.d/before-ring.conf")  # as up to release 0.11.0
        self.add_file(1, "cfsd.service.d/mine.conf", "[Unit]\nAfter=corosync.service\n")
        lab.shell(1, "dpkg --unpack /root/quorate.deb")
        self.boot()
        lab.shell(1, "rm %scfsd.service.d/mine.conf; dpkg --configure -a; test ! -e %s" % (UNITS, OUR_FILE))


@harness.long_only
class Proxmox(Boots, move_cluster.MoveTest):
    def install(self, count, **options):
        lab = self.cluster_of_corosync(count, range(1, count + 1), networks=2, **options)
        lab.install(nodes=lab.nodes())
        lab.wait_members(lab.nodes(), 60)
        return lab

    def move_to_cfsd_and_start_ha(self):
        said = self.move("quorate-move to-cfsd")
        for node in self.lab.nodes():
            proxmox_packages.install_services(self.lab, node)
        self.assert_ha_runs()
        return said

    def boot_with_a_damaged_database(self, node):
        self.lab.shell(node, "systemctl stop pve-ha-lrm pve-ha-crm; systemctl stop cfsd; " + DAMAGE)
        self.boot(node)
        self.assertIn("A new database gets the files", self.lab.shell(node, "journalctl -b -u cfsd"))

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
        lab.shell(3, "systemctl disable after-files")
        self.add_unit(3, "network", "After=pve-cluster.service\nBefore=corosync.service", "ExecStart=true")
        self.boot_with_a_damaged_database(3)
        self.assert_ha_runs([1, 2])

    def test_another_node_learns_of_a_cycle_before_the_reboot(self):
        lab = self.install(3)
        self.move("quorate-move to-cfsd")
        wait_for("a reboot", lambda: lab.attempt(1, "pvecm", "explain", "-without", "node2")[0] == 0, 60)
        self.add_file(2, "corosync.service.d/mine.conf", "[Unit]\nBefore=pve-cluster.service\n")
        for node in 1, 2:
            status, out, _ = lab.attempt(node, "pvecm", "explain", "-without", "node2")
            self.assertEqual(status, 2, out)
            self.assertRegex(out, "ordering cycle .*, by %scorosync.service.d/mine.conf" % UNITS)

    def test_each_node_of_a_pair_reboots_while_the_other_writes(self):
        self.install(2, device=True)
        self.move_to_cfsd_and_start_ha()
        for node in 1, 2:
            self.boot(node)
            wait_for("all votes", lambda: "Total votes:      3" in self.lab.pvecm(node, "status"), 60)
            self.assert_ha_runs([3 - node])
            self.lab.shell(node, ": >/var/log/proxmox-events")


if __name__ == "__main__":
    unittest.main()
