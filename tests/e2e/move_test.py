#!/usr/bin/env python3
"""A Proxmox VE cluster moves to the packages and back by hand, as docs/admin/migration.md says."""

import re
import unittest

import harness
import machines
import move_cluster
import proxmox_packages
from harness import wait_for
from move_cluster import VERSION

CHECK = "dpkg-deb -x /root/%s.deb /tmp/quorate && /tmp/quorate/usr/sbin/quorate-move check"
SERVICE = "[Service]\nExecStart=sleep infinity\n"


@harness.long_only
class Move(move_cluster.MoveTest):
    def refused(self, command, node=1):
        status, out, err = self.lab.attempt(node, "bash", "-c", command)
        self.assertNotEqual(status, 0, out + err)
        return out + err

    def differences(self, package):
        return set(re.findall(r"(?m)^Note: \[(\S+)\] \S", self.lab.shell(1, CHECK % package)))

    def start_service(self, node, unit):
        self.lab.write(node, "/etc/systemd/system/%s.service" % unit, SERVICE)
        self.lab.shell(node, "systemctl start " + unit)

    def test_there_and_back(self):
        lab = self.cluster_of_corosync(3, proxmox=[1, 2, 3])
        lab.shell(2, "systemctl disable corosync")  # Proxmox's pve-cluster.service starts it all the same
        self.assertRegex(lab.shell(1, CHECK % "quorate"),
                         r"(?s)\[write-quorum\].*\nMargin to HA's watchdog .* sooner after a node has died"
                         r".*\nPassed: quorate can be installed on node1 node2 node3")
        pmxcfs = lab.unit(1, "pve-cluster", "MainPID")
        for package, nodes in ("quorate-totemd", [1]), ("quorate", [1, 2]):
            lab.install(package, nodes)
            lab.wait_members(lab.nodes(), 30)
            self.assertEqual(lab.unit(1, "pve-cluster", "MainPID"), pmxcfs)
            self.assertEqual(lab.succeed(1, "pvecm" if package == "quorate-totemd" else "pvecm.distrib"), "theirs\n")
        self.assertIn("node3: install the package quorate first", self.refused("quorate-move to-cfsd"))
        said = lab.shell(3, "apt-get install -y /root/quorate.deb 2>&1")
        self.assertIn("pmxcfs goes on serving", said)
        self.assertNotRegex(said, "error|Failed|disabled")

        # Nothing converts a node but the command.
        lab.reboot(2)
        lab.wait_unit(2, "multi-user.target")
        upgrades = "/root/quorate.deb " + proxmox_packages.copy_package(lab, 3, 9)
        lab.shell(3, "dpkg -i %s; systemctl restart pve-cluster" % upgrades)
        lab.wait_members(lab.nodes(), 30)
        self.assertEqual(self.serving(), ["pmxcfs"] * 3)
        self.assertFalse(any(lab.runs(node, "cfsd") for node in lab.nodes()))

        for unit in "pve-ha-lrm", "pveproxy":
            self.start_service(2, unit)
        self.assertIn("node2: HA runs", self.refused("quorate-move to-cfsd --local", 2))
        proxy = lab.unit(2, "pveproxy", "MainPID")
        self.assertRegex(lab.shell(1, "quorate-move to-cfsd"),
                         "(?s)Stopping HA.*cfsd serves /etc/pve on node1 node2 node3.*node2: starting HA")
        self.assertEqual(self.serving(), ["cfsd"] * 3)
        self.assertEqual(lab.shell(3, "cat /etc/pve/storage.cfg; echo new >/etc/pve/new"), "dir: local")
        self.assertEqual(lab.unit(3, "pve-cluster", "Id"), "cfsd.service")
        self.assertIn("files_follow_quorum: yes", lab.pvecm(1, "status"))
        self.assertNotEqual(lab.unit(2, "pveproxy", "MainPID"), proxy)
        lab.reboot(2)
        lab.wait_writable(lab.nodes())
        self.start_service(2, "pveproxy")
        # Root's keys are in /etc/pve, which this unmounts on all nodes.
        self.assertIn("node3: applied", lab.pvecm(1, "config", "apply", "-offline", machines.CONF))
        self.assertEqual(lab.unit(2, "pveproxy"), "active")

        self.assertIn("First run: quorate-move to-pmxcfs", self.refused("apt-get install -y corosync"))
        self.assertEqual([lab.unit(1, unit) for unit in ("corosync", "cfsd")], ["active"] * 2)
        lab.shell(1, "quorate-move to-pmxcfs")
        self.wait_pmxcfs(lab.nodes(), "yes")
        self.assertTrue(lab.runs(2, "pmxcfs"))
        lab.install("corosync")
        lab.shell(3, "dpkg --purge quorate")
        lab.reboot(3)
        lab.wait_members(lab.nodes(), 30)
        lab.wait_unit(3, "multi-user.target")
        self.assertEqual(self.serving(), ["pmxcfs"] * 3)
        self.assertEqual(lab.shell(3, "cat /etc/pve/new; pvecm; dpkg-divert --list 'quorate*'"), "new\ntheirs\n")
        self.assertEqual(lab.shell(3, "find /etc/systemd/system -name 'cfsd*' -o -name '*~'"), "")

    def test_the_way_back_while_a_script_writes(self):
        lab = self.proxmox_with_ha(2)
        self.move(self.unpack("quorate") + " --cfsd")
        # On node2 the directory is not immutable, as on a filesystem without that flag.
        lab.shell(2, "unshare --mount sh -c 'umount --lazy /etc/pve; chattr -i /etc/pve' || true")
        for node in lab.nodes():
            lab.write(node, "/root/writer", "while sleep 0.01; do date >/etc/pve/mark; done 2>/dev/null")
            lab.shell(node, "systemd-run sh /root/writer")
        said = self.move("quorate-move back")
        self.assertEqual(self.serving(), ["pmxcfs"] * 2)
        self.assert_ha_runs()
        lab.shell(2, "test -e %s/mark" % re.search(r"node2: files were written .* now in (\S+)", said)[1])
        for node in lab.nodes():
            lab.shell(node, "systemctl stop 'pve-ha-*' 'run-*.service'")
        lab.shell(1, "systemctl stop pve-cluster; touch /etc/pve/no-longer-immutable")

    def test_a_way_back_that_fails_ends_with_the_command_that_starts_ha(self):
        lab = self.proxmox_with_ha(2)
        self.move(self.unpack("quorate") + " --cfsd")
        lab.shell(2, "chmod -x /usr/bin/pmxcfs.distrib")
        said = self.move("quorate-move back", status=1)
        self.move(re.search(r"run here: (.*)\n\Z", said)[1])
        self.assertEqual(self.serving(), ["cfsd"] * 2)
        self.assert_ha_runs()

    def test_a_node_that_missed_the_move_follows_while_ha_runs(self):
        lab = self.cluster_of_corosync(3, proxmox=[1, 2, 3])
        lab.shell(3, "systemctl stop pve-cluster corosync")
        lab.install(nodes=[1, 2])
        lab.wait_members([1, 2], 30)
        for node in 1, 2:
            lab.shell(node, "quorate-move to-cfsd --local")
        lab.pvecm(1, "expected", "2", "-yes")
        lab.wait_writable([1, 2], 60)
        self.assertIn("files_follow_quorum: yes", lab.pvecm(1, "status"))
        lab.shell(3, "systemctl start pve-cluster")
        lab.wait_unit(3, "corosync", "failed")
        lab.install(nodes=[3])

        for stopped in "", "corosync", "corosync pve-cluster":
            for node in lab.nodes():
                self.start_service(node, "pve-ha-lrm")
            lab.wait_members(lab.nodes(), 30)
            self.wait_pmxcfs([3], "no")
            lab.wait_writable([1, 2])
            lab.shell(1, "echo 'stopped: %s' >/etc/pve/new" % stopped)
            if stopped:
                lab.shell(3, "systemctl stop " + stopped)
            lab.shell(3, "quorate-move to-cfsd --local")
            lab.wait_writable(lab.nodes())  # within half of the time that HA's watchdog allows
            self.assertEqual(lab.shell(3, "cat /etc/pve/new"), "stopped: %s\n" % stopped)
            self.assertIn("HA runs", self.refused("quorate-move to-pmxcfs --local", 3))
            lab.shell(3, "systemctl stop pve-ha-lrm; quorate-move to-pmxcfs --local")

        for node in 1, 2:
            lab.shell(node, "systemctl stop pve-ha-lrm; quorate-move to-pmxcfs --local")
        self.wait_pmxcfs(lab.nodes(), "yes")
        for node in lab.nodes():
            lab.shell(node, "quorate-move to-cfsd --local")
        lab.wait_writable(lab.nodes())

    def test_a_cluster_of_pvecm_create_goes_to_corosync_over_knet(self):
        lab = self.lab = self.booted(2, networks=2)
        lab.install()
        lab.form()
        daemons = [lab.unit(1, unit, "MainPID") for unit in ("corosync", "cfsd")]
        self.assertRegex(self.refused("apt-get install -y corosync"), "encrypts only on knet.*: quorate-move to-knet")
        self.assertEqual([lab.unit(1, unit, "MainPID") for unit in ("corosync", "cfsd")], daemons)
        self.start_service(2, "pacemaker")
        self.assertIn("node2: Pacemaker runs", self.refused("quorate-move to-knet"))
        lab.shell(2, "systemctl stop pacemaker")
        self.assertIn("The cluster runs on knet: node1 node2.", lab.shell(1, "quorate-move to-knet"))
        lab.shell(1, "echo written >/etc/pve/note; cmp %s %s" % (machines.CONF, machines.SHARED_CONF))
        self.assertIn("on knet already", lab.shell(2, "quorate-move to-knet"))
        lab.install("corosync", [1])
        lab.wait_members(lab.nodes(), 30)
        self.assertTrue(lab.runs(1, "corosync"))
        self.assertIn("totemknet initialized with nss/aes256/sha256", lab.log(2))
        wait_for("both links", lambda: len(re.findall(r"\sconnected", lab.tool(1, "corosync-cfgtool", "-s"))) == 2, 30)

    def test_the_change_to_knet_under_pmxcfs(self):
        lab = self.lab = self.booted(2)
        lab.secauth = True
        lab.install("quorate-totemd")
        for node in lab.nodes():
            lab.write(node, machines.CONF, lab.conf())
            lab.write(node, machines.KEY, "quorate test key " * 16, "400")
            proxmox_packages.install(lab, node, VERSION, [("corosync.conf", lab.conf().encode())])
        lab.wait_members(lab.nodes(), 30)
        self.assertIn("quorate-move to-knet", self.refused("apt-get install -y corosync"))
        lab.shell(1, "quorate-move to-knet; cmp %s %s" % (machines.CONF, machines.SHARED_CONF))
        lab.install("corosync", [2])
        lab.wait_members(lab.nodes(), 30)

    def test_the_check_prints_the_differences_that_apply(self):
        lab = self.cluster_of_corosync(2, proxmox=[])
        lab.shell(2, "sed -i '1i echo Welcome; printf id=9' /root/.bashrc")
        for node in lab.nodes():
            lab.shell(node, "sed -i '/consensus\\|token_coefficient\\|fast_exclusion/d' " + machines.CONF)
        plain = self.differences("quorate-totemd")
        self.assertIn("process-names", plain)
        self.assertLessEqual(len(plain), 5)
        self.assertFalse(plain & {"write-quorum", "pve8to9", "tie-breaker", "device-votes"})
        self.start_service(2, "pacemaker")
        self.assertEqual(plain - self.differences("quorate-totemd"), {"fast-exclusion"})
        for node in lab.nodes():
            lab.shell(node, "sed -i -e '/transport:/a fast_exclusion: yes' -e '/provider:/a auto_tie_breaker: 1' "
                      + machines.CONF)
            proxmox_packages.install(lab, node, VERSION)
        self.assertLess(plain | {"write-quorum", "pve8to9", "config-db", "tie-breaker"}, self.differences("quorate"))

    def test_local_mode_is_that_of_the_daemon_in_charge(self):
        lab = self.cluster_of_corosync(1, proxmox=[1])
        lab.install()
        for daemon in "pmxcfs", "cfsd":
            lab.shell(1, "quorate-move to-%s --local; systemctl stop pve-cluster; pmxcfs -l &>/dev/null" % daemon)
            self.assertEqual(self.serving(), [daemon])
            lab.shell(1, "kill $(pgrep -x pmxcfs)")
            wait_for("the end of local mode", lambda: not lab.runs(1, "pmxcfs"), 20)
            lab.shell(1, "systemctl start pve-cluster")

    def test_a_node_that_cannot_convert_stays_reachable(self):
        lab = self.cluster_of_corosync(2, proxmox=[1, 2])
        lab.install()
        lab.wait_members(lab.nodes(), 30)
        lab.shell(2, "mount -t tmpfs -o size=2m tmpfs /var/lib/pve-cluster")
        self.assertIn("node2: /var/lib/pve-cluster has 2 MiB free", self.refused("quorate-move to-cfsd"))
        lab.shell(2, "umount /var/lib/pve-cluster")
        lab.shell(2, "mkdir -p /etc/systemd/system/cfsd.service.d; cd $_\n"
                     "printf '[Service]\nExecStartPre=false\n' >bad.conf")
        self.assertRegex(self.refused("quorate-move to-cfsd"), "node2 could not change to cfsd.*quorate-move to-pmxcfs")
        self.assertEqual(self.serving(), ["cfsd", "pmxcfs"])
        lab.shell(2, "rm -r /etc/systemd/system/cfsd.service.d")
        lab.shell(1, "quorate-move to-cfsd")
        lab.wait_writable(lab.nodes())

    def test_the_check_names_each_problem(self):
        lab = self.cluster_of_corosync(4, proxmox=[1, 2, 4])
        lab.shell(1, "systemctl stop pve-cluster")
        lab.shell(1, "sed -i 's/transport: knet/&\\ninterface {\\nknet_transport: sctp\\n}/' " + machines.CONF)
        lab.shell(2, "echo other >>" + machines.KEY)
        lab.shell(3, "mkdir -p /tmp/p/DEBIAN; printf '%s\\n' 'Package: picky' 'Version: 1' 'Architecture: all' "
                     "'Depends: corosync (<< 3.1.7) | corosync (>> 3.1.7)' 'Maintainer: root' 'Description: x' "
                     ">/tmp/p/DEBIAN/control; dpkg-deb -b /tmp/p; dpkg -i /tmp/p.deb")
        lab.shell(4, "systemctl stop ssh")
        said = self.refused(CHECK % "quorate")
        for problem in ("node1: pve-cluster is stopped", "node1: totemd refuses the configuration: .*sctp",
                        "node2: the key differs", "node2: /etc/corosync/corosync.conf differs",
                        "node3: a member without Proxmox VE", "node3: apt would also remove picky",
                        "node4: root cannot log in at node4 .*refused.*check that its sshd runs"):
            self.assertRegex(said, "(?mi)^Problem: " + problem)
        lab.shell(2, "systemctl kill -s STOP corosync")
        lab.wait_members([1, 3, 4], 60)
        self.assertRegex(self.refused(CHECK % "quorate"), "(?s)Note: Quorum needs node1.*Problem: node2 has no quorum")
        wait_for("the end of its connections", lambda: not lab.runs(1, "ssh"), 10)
        self.assertIn("usage: quorate-move", self.refused("/tmp/quorate/usr/sbin/quorate-move to-corosync"))

    def test_stopping_pmxcfs_first_converts_at_the_installation(self):
        lab = self.lab = self.booted(1)
        lab.shell(1, "ln -s /dev/null /run/systemd/system/corosync.service")
        lab.install("corosync")
        lab.shell(1, "rm /run/systemd/system/corosync.service " + machines.CONF)
        proxmox_packages.install(lab, 1, VERSION, [("storage.cfg", b"dir: local")])
        self.assertIn("Passed: quorate can", lab.shell(1, CHECK % "quorate"))
        lab.shell(1, "systemctl stop pve-cluster")
        lab.install()
        self.assertEqual((self.serving(), lab.shell(1, "cat /etc/pve/storage.cfg")), (["cfsd"], "dir: local"))
        lab.shell(1, "echo new >/etc/pve/new; systemctl stop cfsd; cfsd --export-pmxcfs /var/lib/pve-cluster/config.db")
        lab.install("corosync")
        lab.shell(1, "systemctl enable --now pve-cluster")
        self.assertEqual((self.serving(), lab.shell(1, "cat /etc/pve/new")), (["pmxcfs"], "new\n"))


if __name__ == "__main__":
    unittest.main()
