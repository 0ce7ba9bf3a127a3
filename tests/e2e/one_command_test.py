#!/usr/bin/env python3
"""quorate-move install and back, from stock nodes and by the README's words."""

import os
import re
import signal
import unittest

import harness
import machines
import proxmox_packages
from harness import wait_for
from lab import ClusterTest
from move_cluster import (GUEST, KEY, assert_ha_runs, assert_nothing_is_left, cluster_of_corosync,
                          installed_packages, pacemaker_cluster, proxmox_events, proxmox_with_ha,
                          run_move, serving, unpack_package, wait_pmxcfs)

# Prints the number of each write that was acknowledged.
WRITER = """
for k in $(seq 100000); do
    ! { test -e /etc/pve/.status && echo $k >/etc/pve/written-$k; } 2>/dev/null || echo $k
    sleep 0.2
done
"""
# As if pmxcfs had written far more than the cluster, and made guest 222.
NEW_GUEST = """
import sqlite3
sqlite3.connect("/var/lib/pve-cluster/config.db").executescript(
    "UPDATE tree SET name = '222.conf' WHERE name = '200.conf'; UPDATE tree SET version = 100000 WHERE inode = 0")
"""
NO_TOTEMD = "[Service]\nExecStartPre=test ! -e /usr/sbin/totemd\n"
# As Proxmox's firewall, it admits ssh only on a network that the ring does not use.
FIREWALL = """
ip address add 10.99.9.{0}/24 dev $(ip -o route show 10.99.0.0/24 | cut -d ' ' -f 3)
echo "$(sed s/10.99.0/10.99.9/ /etc/hosts)" >/etc/hosts
nft 'add table ip pve; add chain ip pve input {{ type filter hook input priority 0; }}'
nft 'add rule ip pve input ip daddr != 10.99.9.0/24 tcp dport 22 drop'
"""
MANAGER = '{"master_node":"node1","service_status":{"vm:300":{"node":"node%d","running":1,"state":"started"}}}'
# In front of the program of its name, it halts the first maintainer script whose call matches the pattern.
HALT = """#!/bin/sh
case "$DPKG_MAINTSCRIPT_PACKAGE $DPKG_MAINTSCRIPT_NAME $*" in %s) mv $0 /root/halted; sleep infinity;; esac
exec /usr/bin/${0##*/} "$@"
"""
DROP_IN = "/etc/systemd/system/corosync.service.d"


@harness.long_only
class Proxmox(ClusterTest):
    systemd = True

    def back_under_writes(self, back):
        """`back` returns the cluster, and pmxcfs then has each write that cfsd has acknowledged."""
        lab = self.lab
        self.assertEqual((set(installed_packages(lab)), set(serving(lab))), ({"quorate"}, {"cfsd"}))
        assert_ha_runs(lab)
        lab[2].write("/root/writer", WRITER)
        lab[2].shell("systemd-run -u writer -p StandardOutput=file:/root/written bash /root/writer")
        back()
        lab[2].shell("systemctl stop writer; test -s /root/written")
        # The stand-in does not replicate, where pmxcfs would take the newest database.
        lab[2].shell("for k in $(</root/written); do grep -qx $k /etc/pve/written-$k; done")
        self.assertEqual((set(installed_packages(lab)), set(serving(lab))), ({"corosync"}, {"pmxcfs"}))
        lab.wait_members(lab, 1)
        assert_ha_runs(lab)
        assert_nothing_is_left(lab)
        for node in lab:
            self.assertEqual(proxmox_events(node, "started"), ["started %d.conf" % (100 * node)])

    def test_three_nodes_there_and_back(self):
        lab = proxmox_with_ha(self, 3, networks=2)
        install = unpack_package(lab, "quorate") + " --cfsd"
        installed = lab[1].shell("dpkg -l")
        self.assertIn("nothing was changed (in a script, add --yes)", run_move(lab, install, typed="", status=1))
        self.assertEqual(lab[1].shell("dpkg -l"), installed)
        said = run_move(lab, install)
        self.assertEqual(said.count("Go on?"), 1)
        self.assertRegex(said, "(?s)node3: stop HA, install quorate .* start HA\n.*node3: done\n.*cfsd serves /etc/pve")
        self.assertNotRegex(said, r"Problem|\bfuse")
        self.assertNotIn("Go on?", run_move(lab, install))
        self.back_under_writes(lambda: run_move(lab, "quorate-move back", 3))

    def test_two_nodes_there_and_back(self):
        lab = proxmox_with_ha(self, 2)
        install = unpack_package(lab, "quorate") + " --cfsd"
        self.assertIn("HA would reboot the others", run_move(lab, install + " --local", status=1))
        self.assertIn("all nodes: stop HA until the end", run_move(lab, install))
        self.back_under_writes(self.go_back_without_a_terminal)

    def test_behind_a_firewall_and_with_notifications(self):
        lab = proxmox_with_ha(self, 2)
        for node in lab:
            node.shell(FIREWALL.format(node))
        self.assertIn("files_disk_wait: 50", run_move(lab, unpack_package(lab, "quorate")))
        for node in lab:
            node.write("/etc/quorate/notify.d/keep", "#!/bin/sh\ncat >>/root/messages\n", "755")
            self.assertIn("are off", node.succeed("pvecm", "notify", "status"))
            node.shell("pvecm notify on; pvecm notify test; mkdir /etc/systemd/system/cfsd.service.d")
            self.assertRegex(node.succeed("pvecm", "notify", "status"), "(?s)are on.*notify.d/keep")
        # Its cfsd takes long enough for a message, and its stop fails.
        lab[2].write("/etc/systemd/system/cfsd.service.d/slow.conf",
                     "[Service]\nExecStartPre=sleep 35\nExecStopPost=false\n")
        run_move(lab, "quorate-move to-cfsd")
        for node in lab:
            node.wait_unit("quorate-notify")
        # Only .members leads to node2 now.
        lab[1].shell('echo "$(grep -v node2 /etc/hosts)" >/etc/hosts')
        self.assertIn("node2: included", lab[1].succeed("pvecm", "report", "/root/report.tar.gz"))
        lab[1].pvecm("rotate-key")
        run_move(lab, "quorate-move back")
        assert_nothing_is_left(lab)
        for node in lab:
            self.assertNotIn("CRITICAL", node.shell("cat /root/messages"))
            node.shell("systemctl is-enabled corosync; test -s " + machines.CONF)

    def test_ha_first_recovers_the_guest_of_a_dead_node(self):
        lab = proxmox_with_ha(self, 3)
        self.switch_off(3)
        lab[1].write("/etc/pve/ha/manager_status", MANAGER % 3)
        child = lab[1].popen("bash", "-c", unpack_package(lab, "quorate") + " --cfsd --without node3 --yes")
        self.assertIn("Waiting until HA has recovered vm:300",
                      next(line for line in child.stdout if re.search("Waiting until|topping HA", line)))
        assert_ha_runs(lab, [1, 2])
        lab[1].write("/etc/pve/ha/manager_status", MANAGER % 1)
        self.assertRegex(child.communicate(timeout=600)[0], "(?s)HA has finished.*Stopping HA.*is installed on")

    def go_back_without_a_terminal(self):
        lab = self.lab
        child = lab[1].popen("setsid", "-w", "bash", "-c", "echo $$; exec quorate-move back --yes")
        group = child.stdout.readline().strip()
        next(line for line in child.stdout if line.startswith("node2: changing to pmxcfs"))
        child.stdout.close()
        lab[1].run("kill", "-HUP", "--", "-" + group)
        self.assertEqual(child.wait(900), 0)
        self.assertIn("corosync is installed on", lab[1].shell("tail -n 1 /var/log/quorate-move.log"))

    def kill_at_each_step(self, command):
        """Kills the command at each line of progress that it prints for the first time, and repeats it. On node2 the
        step that is under way is killed too, unless that would lock root out."""
        lab, seen = self.lab, set()
        for _ in range(60):
            child = lab[1].popen("setsid", "-w", "bash", "-c", "echo $$; exec " + command)
            group, said, killed = child.stdout.readline().strip(), "", False
            for line in child.stdout:
                said += line
                if not killed and re.match(r"node\d: (?!waiting for the step)|Stopping", line) and line not in seen:
                    seen.add(line)
                    killed = True
                    if line.startswith("node2: installing"):
                        wait_for("dpkg", lambda: lab[2].runs("dpkg"), 30)
                    lab[1].run("kill", "-KILL", "--", "-" + group, check=False)
                    if line.startswith("node2") and "changing" not in line:
                        lab[2].attempt("bash", "-c", "pkill -KILL -s $(pgrep -f '^flock -o /run/quorate-move.step')")
            if "QUORATE_SHOW" in os.environ:
                print(said + "---- killed: %s" % killed, flush=True)
            if child.wait() == 0 or not killed:
                self.assertEqual(child.wait(), 0, said)
                return len(seen)
        self.fail("no end")

    def test_killed_at_each_step_and_a_node_whose_totemd_does_not_start(self):
        lab = proxmox_with_ha(self, 3)
        install = unpack_package(lab, "quorate") + " --cfsd --yes"
        lab[1].shell("mkdir " + DROP_IN)
        lab[1].write(DROP_IN + "/bad.conf", NO_TOTEMD)
        self.assertRegex(run_move(lab, install, status=1),
                         "(?s)totemd does not start.*node1: putting corosync .* back.*"
                         "Where things stand:\n  node1: corosync .*has quorum.*node1 could not take quorate")
        self.assertEqual(installed_packages(lab), ["corosync"] * 3)
        lab.wait_members(lab, 1)
        assert_ha_runs(lab)
        lab[1].shell("rm -r %s; systemctl daemon-reload" % DROP_IN)
        kills = self.kill_at_each_step(install)
        back = "$(ls /usr/sbin/quorate-move /var/lib/quorate-move/usr/sbin/* 2>/dev/null | head -n 1) back --yes"
        self.back_under_writes(lambda: harness.record(
            "one_command", "killed", "%d times there, %d times back" % (kills, self.kill_at_each_step(back))))

    def test_a_power_cut_in_the_turn_of_the_node_that_runs_the_command(self):
        lab = proxmox_with_ha(self, 3)
        child = lab[1].popen("bash", "-c", unpack_package(lab) + " --yes")
        next(line for line in child.stdout if line.startswith("node1: installing"))
        wait_for("the removal of corosync", lambda: lab[1].unit("corosync") != "active", 60)
        lab[1].reboot(power_cut=True)
        lab[1].wait_unit("pve-cluster")
        # Later releases must read these notes.
        self.assertEqual(lab[1].shell("cd /var/lib/quorate-move; grep '' stopped.* unfinished").split(
            "\n"), ["stopped.corosync:", "stopped.pve-ha-crm:", "stopped.pve-ha-lrm:", "unfinished:1 3 3 2 1", ""])
        run_move(lab, unpack_package(lab))
        self.assertEqual(installed_packages(lab), ["quorate-totemd"] * 3)
        assert_ha_runs(lab)
        assert_nothing_is_left(lab)

    def cut_the_power_of_node2(self, command, program, pattern):
        """While dpkg has half of a package. Root's keys are in /etc/pve, so a repeat needs pmxcfs after the boot."""
        lab = self.lab
        lab[2].write("/usr/sbin/" + program, HALT % pattern, "755")
        child = lab[1].popen("bash", "-c", command + " --yes")
        wait_for("the script on node2", lambda: lab[2].shell("rm /root/halted 2>/dev/null && echo halted; true"), 300)
        self.assertIn("half-installed", lab[2].shell("dpkg-query -W -f='${Status}'"))
        lab[2].reboot(power_cut=True)
        lab[2].wait_unit("pve-cluster")
        self.assertIn("connection to node2 was lost", child.communicate(timeout=300)[0])

    def assert_pmxcfs_serves_beside(self, package):
        self.assertEqual((set(installed_packages(self.lab)), set(serving(self.lab))), ({package}, {"pmxcfs"}))
        wait_pmxcfs(self.lab, self.lab.nodes(), "yes")
        self.assertEqual(self.lab[2].shell("dpkg --verify pve-cluster; ls /usr/bin/pmxcfs*").split(),
                         ["/usr/bin/pmxcfs"] + ["/usr/bin/pmxcfs.distrib"] * (package == "quorate"))
        assert_nothing_is_left(self.lab)

    def test_a_move_is_repeated_after_power_cuts_in_the_scripts_of_the_packages(self):
        lab = cluster_of_corosync(self, 3, proxmox=(1, 2, 3))
        install = unpack_package(lab, "quorate")
        self.cut_the_power_of_node2(install, "systemctl", "corosync?postrm*")
        for file in "/etc/corosync/corosync.conf", "/usr/bin/pmxcfs", "/usr/bin/pvecm":
            self.cut_the_power_of_node2(install, "dpkg-divert", "quorate?preinst*" + file)
        run_move(lab, install)
        self.assert_pmxcfs_serves_beside("quorate")
        for file in "/etc/corosync/corosync.conf", "/usr/bin/pvecm", "/usr/bin/pmxcfs":
            self.cut_the_power_of_node2("quorate-move back", "dpkg-divert", "quorate?postrm*" + file)
        run_move(lab, "quorate-move back")
        self.assert_pmxcfs_serves_beside("corosync")

    def test_a_move_is_taken_back_after_a_power_cut_in_the_script_of_the_package(self):
        lab = cluster_of_corosync(self, 3, proxmox=(1, 2, 3))
        self.cut_the_power_of_node2(unpack_package(lab, "quorate"), "dpkg-divert", "quorate?preinst*/usr/bin/pvecm")
        run_move(lab, "quorate-move back")
        self.assert_pmxcfs_serves_beside("corosync")

    def test_another_node_fails_during_a_turn_and_a_log_is_full(self):
        lab = proxmox_with_ha(self, 3)
        lab[1].shell("ln -s /dev/full /var/log/quorate-move.log")
        child = lab[1].popen("bash", "-c", unpack_package(lab) + " --yes")
        next(line for line in child.stdout if line.startswith("node1: waiting for its vote"))
        lab[3].shell("systemctl stop corosync; pkill sshd; systemctl stop ssh")
        said = child.communicate(timeout=300)[0]
        self.assertRegex(said, "(?s)node3: does not answer.*node1 has quorate-totemd, but another node")
        self.assertEqual(installed_packages(lab), ["quorate-totemd", "corosync", "corosync"])
        for node in 1, 2:
            lab[node].wait_unit("pve-ha-lrm")
        self.assertNotIn("putting", said)
        # Also an interrupted turn that had counted node3 can be finished without it.
        lab[1].write("/var/lib/quorate-move/unfinished", "1 3 3 2 1\n")
        run_move(lab, unpack_package(lab) + " --without node3")
        self.assertEqual(installed_packages(lab), ["quorate-totemd", "quorate-totemd", "corosync"])
        for node in 1, 2:
            lab[node].wait_unit("pve-ha-lrm")

    def test_two_nodes_with_a_device_are_upgraded_and_one_upgrade_fails(self):
        lab = proxmox_with_ha(self, 2, device=True)
        self.assertNotIn("until the end", run_move(lab, unpack_package(lab, "quorate") + " --cfsd"))
        build = ("rm -rf /tmp/p; dpkg-deb -R /root/quorate.deb /tmp/p\n"
                 "sed -i 's/^Version: .*/&+%s/' /tmp/p/DEBIAN/control; %s; dpkg-deb -Znone -b /tmp/p /tmp/new.deb")
        versions = [node.shell("dpkg-query -W quorate") for node in lab]
        lab[2].shell(build % ("bad", "cp /bin/false /tmp/p/usr/sbin/cfsd"))
        self.assertRegex(run_move(lab, "quorate-move install /tmp/new.deb", 2, status=1),
                         "node2: putting quorate .* back")
        self.assertEqual([node.shell("dpkg-query -W quorate; dpkg --verify quorate") for node in lab], versions)
        lab[2].shell(build % ("good", "true"))
        said = run_move(lab, "quorate-move install /tmp/new.deb", 2)
        self.assertIn("all nodes: stop HA until the end", said)
        self.assertNotIn("Note: [", said)
        for node in lab:
            self.assertIn("+good", node.shell("dpkg-query -W quorate; echo x >/etc/pve/new"))
        assert_ha_runs(lab)
        assert_nothing_is_left(lab)

    def switch_off(self, node):
        lab = self.lab
        lab[node].shell("systemctl stop " + " ".join(proxmox_packages.SERVICES))
        lab[node].shell("systemctl stop pve-cluster corosync ssh")
        lab.wait_members([other for other in lab if other != node], 30)

    def move_without_node3(self):
        """Its guest moves to node1, and then it boots."""
        lab = proxmox_with_ha(self, 3)
        self.switch_off(3)
        install = unpack_package(lab, "quorate") + " --cfsd"
        self.assertIn("add: --without node3", run_move(lab, install, status=1))
        self.assertIn("--without is for nodes that are off",
                      run_move(lab, install + " --without node2,node3", status=1))
        self.assertIn("change the cluster's key to lock out node3", run_move(lab, install + " --without node3"))
        self.assertRegex(lab[1].succeed("pvecm", "status"), "Expected votes: +3")
        lab[1].shell("mv /etc/pve/%s /etc/pve/%s" % (GUEST % (3, 300), GUEST % (1, 300)))
        lab[3].shell("rm /var/log/proxmox-events")
        lab[3].reboot()
        harness.wait_text("corosync's log", lambda: lab[3].totemd.log(), "Unable to decrypt", 60)
        lab.wait_members([3], 10, quorate=False)
        self.assertIn("node3 was off during the move", run_move(lab, install, status=1))
        self.assertEqual(proxmox_events(lab[3], "started"), [])
        return lab

    def test_a_node_that_was_off_starts_no_guest_and_follows(self):
        lab = self.move_without_node3()
        said = run_move(self.lab, unpack_package(self.lab, "quorate", 3) + " --cfsd --local", 3)
        self.assertIn("missing: %s (the cluster has that id as %s)" % (GUEST % (3, 300), GUEST % (1, 300)), said)
        lab.wait_members(lab, 1)
        lab[3].wait_unit("pve-guests", "inactive")
        self.assertEqual(proxmox_events(self.lab[3], "started"), [])
        assert_ha_runs(self.lab)
        self.assertIn("Restoring the cluster's old key", run_move(self.lab, "quorate-move to-pmxcfs", 3))
        self.assertEqual({node.read(machines.KEY) for node in lab}, {KEY})
        assert_ha_runs(self.lab)

    def test_the_way_back_lets_that_node_in_again(self):
        lab = self.move_without_node3()
        lab[3].shell("systemctl stop pve-guests")
        run_move(self.lab, "quorate-move back --without node3")
        lab.wait_members(lab, 30)
        self.assertEqual({node.read(machines.KEY) for node in lab}, {KEY})
        assert_ha_runs(self.lab)

    def test_without_a_key_it_warns_of_a_node_that_is_off(self):
        lab = cluster_of_corosync(self, 3, [1, 2, 3], secauth=False)
        lab[3].shell("systemctl stop pve-cluster corosync ssh")
        lab.install(nodes=[1, 2])
        lab.wait_members([1, 2], 30)
        self.assertRegex(run_move(lab, "quorate-move to-cfsd --without node3", typed="no\n", status=1),
                         "(?s)since the cluster uses no key.*onboot guests.*Go on?")
        self.assertRegex(run_move(lab, "script -qec 'quorate-move to-cfsd --local' /dev/null", typed="no\n", status=1),
                         "(?s)since --local cannot change the key.*Go on?")
        self.assertEqual(serving(lab, [1, 2]), ["pmxcfs"] * 2)
        run_move(lab, "quorate-move to-cfsd --without node3")
        lab.wait_writable([1, 2], 1)

    def test_a_stock_node_that_has_joined_cfsd_keeps_a_copy_of_its_guest(self):
        lab = cluster_of_corosync(self, 2, [1, 2])
        lab[2].shell("systemctl stop pve-cluster corosync")
        lab.install(nodes=[1])
        lab.wait_members([1], 30, quorate=False)
        lab[1].shell("quorate-move to-cfsd --local; pvecm expected 1 -yes")
        lab.wait_writable([1], 60)
        lab[2].succeed("python3", "-", typed=NEW_GUEST)
        lab[2].shell("systemctl start pve-cluster")
        lab.wait_members([1, 2], 30)
        wait_pmxcfs(lab, [2], "yes")
        lab.install(nodes=[2])
        lab.wait_members([1, 2], 30)
        lab.wait_writable([1], 60)
        said = run_move(lab, "quorate-move to-cfsd --local", 2)
        self.assertIn("missing: " + GUEST % (2, 222), said)
        lab[1].shell("test -e /etc/pve/" + GUEST % (2, 200))
        saved = re.search(r"saved in (\S+):", said)[1]
        self.assertEqual(lab[2].shell("cat %s/%s" % (saved, GUEST % (2, 222))), "onboot: 1\n")

    def test_bad_input_and_a_second_run(self):
        lab = cluster_of_corosync(self, 2, [1, 2])
        install = unpack_package(lab)
        program = install.split()[0]
        lab[1].shell("head -c 300000 /root/quorate.deb >/root/cut.deb")
        for words, status, text in (("install", 2, "needs the file"), ("install a b", 2, "one word too many: b"),
                                    ("back --cfsd", 2, "only with install"), ("install 'a b'", 1, "a b: no such file"),
                                    ("install /srv/mirror/fuse.deb", 1, "neither the package quorate"),
                                    ("install /root/cut.deb", 1, "cannot be unpacked"),
                                    ("install /root/quorate-totemd.deb --cfsd", 1, "--cfsd needs the package quorate"),
                                    ("check --without node9", 1, "the other nodes are: node2")):
            self.assertIn(text, run_move(lab, program + " " + words, status=status))
        waiting = lab[1].popen("bash", "-c", "echo $$; exec %s < <(sleep 600 2>&-)" % install)
        pid = waiting.stdout.readline().strip()
        next(line for line in waiting.stdout if line.startswith("Plan:"))
        self.assertIn("another quorate-move is at work", run_move(lab, unpack_package(lab, node=2), 2, status=1))
        lab[1].run("kill", "-%d" % signal.SIGKILL, pid)
        lab[2].shell("mv /srv/mirror/corosync.deb /srv")
        self.assertRegex(run_move(lab, install, status=1), "(?s)node2: corosync cannot be fetched.*nothing was changed")
        self.assertEqual(installed_packages(lab), ["corosync"] * 2)


@harness.long_only
class Pacemaker(ClusterTest):
    systemd = True

    def there_and_back(self):
        lab = self.lab
        lab[1].shell("systemd-run -u writer -p StandardOutput=file:/root/written bash -c 'for k in $(seq 9999); do "
                     "! crm_attribute -n written -v $k 2>/dev/null || echo $k; sleep 2; done'")
        for command, package in (unpack_package(lab), "quorate-totemd"), ("quorate-move back", "corosync"):
            said = run_move(lab, command)
            self.assertEqual(set(installed_packages(lab)), {package})
            self.assertEqual(said.count("ending Pacemaker's standby"), len(lab.nodes()))
            status = lab[1].run("crm_mon", "-1")
            self.assertIn("Online: [ %s ]" % " ".join("node%d" % node for node in lab), status)
            self.assertEqual(status.count("Started"), 3, status)
            self.assertNotIn("Failed", status)
        lab[1].shell("systemctl stop writer")
        self.assertGreaterEqual(int(lab[2].shell("crm_attribute -n written -Gq")),
                                int(lab[1].shell("tail -n 1 /root/written")))
        assert_nothing_is_left(lab)

    def test_three_nodes(self):
        lab = pacemaker_cluster(self, 3)
        self.there_and_back()
        lab[3].shell("systemctl stop corosync")
        self.assertIn("Pacemaker would stop all resources",
                      run_move(lab, unpack_package(lab) + " --without node3", status=1))

    def test_two_nodes(self):
        pacemaker_cluster(self, 2, quorum="two_node: 1")
        self.there_and_back()


if __name__ == "__main__":
    unittest.main()
