#!/usr/bin/env python3
"""A Proxmox VE cluster moves to the packages and back by hand, as docs/admin/migration.md says."""

import re
import unittest

import harness
import machines
import proxmox_packages
from corosync_conf import UDPU
from harness import wait_for
from lab import ClusterTest
from move_cluster import (VERSION, assert_ha_runs, cluster_of_corosync, proxmox_with_ha, run_move,
                          serving, unpack_package, wait_pmxcfs)

CHECK = "dpkg-deb -x /root/%s.deb /tmp/quorate && /tmp/quorate/usr/sbin/quorate-move check"
SERVICE = "[Service]\nExecStart=sleep infinity\n"


@harness.long_only
class Move(ClusterTest):
    systemd = True

    def refused(self, command, node=1):
        status, out, err = self.lab[node].attempt("bash", "-c", command)
        self.assertNotEqual(status, 0, out + err)
        return out + err

    def differences(self, package):
        return set(re.findall(r"(?m)^Note: \[(\S+)\] \S", self.lab[1].shell(CHECK % package)))

    def start_service(self, node, unit):
        self.lab[node].write("/etc/systemd/system/%s.service" % unit, SERVICE)
        self.lab[node].shell("systemctl start " + unit)

    def test_there_and_back(self):
        lab = cluster_of_corosync(self, 3, proxmox=[1, 2, 3])
        lab[2].shell("systemctl disable corosync")  # Proxmox's pve-cluster.service starts it all the same
        self.assertRegex(lab[1].shell(CHECK % "quorate"),
                         r"(?s)\[write-quorum\].*\nMargin to HA's watchdog .* sooner after a node has died"
                         r".*\nPassed: quorate can be installed on node1 node2 node3")
        pmxcfs = lab[1].unit("pve-cluster", "MainPID")
        for package, nodes in ("quorate-totemd", [1]), ("quorate", [1, 2]):
            lab.install(package, nodes)
            lab.wait_members(lab, 30)
            self.assertEqual(lab[1].unit("pve-cluster", "MainPID"), pmxcfs)
            self.assertEqual(lab[1].succeed("pvecm" if package == "quorate-totemd" else "pvecm.distrib"), "theirs\n")
        self.assertIn("node3: install the package quorate first", self.refused("quorate-move to-cfsd"))
        said = lab[3].shell("apt-get install -y /root/quorate.deb 2>&1")
        self.assertIn("pmxcfs goes on serving", said)
        self.assertNotRegex(said, "error|Failed|disabled")

        # Nothing converts a node but the command.
        lab[2].reboot()
        lab[2].wait_unit("multi-user.target")
        upgrades = "/root/quorate.deb " + proxmox_packages.copy_package(lab, 3, 9)
        lab[3].shell("dpkg -i %s; systemctl restart pve-cluster" % upgrades)
        lab.wait_members(lab, 30)
        self.assertEqual(serving(lab), ["pmxcfs"] * 3)
        self.assertFalse(any(node.runs("cfsd") for node in lab))

        for unit in "pve-ha-lrm", "pveproxy":
            self.start_service(2, unit)
        self.assertIn("node2: HA runs", self.refused("quorate-move to-cfsd --local", 2))
        proxy = lab[2].unit("pveproxy", "MainPID")
        self.assertRegex(lab[1].shell("quorate-move to-cfsd"),
                         "(?s)Stopping HA.*cfsd serves /etc/pve on node1 node2 node3.*node2: starting HA")
        self.assertEqual(serving(lab), ["cfsd"] * 3)
        self.assertEqual(lab[3].shell("cat /etc/pve/storage.cfg; echo new >/etc/pve/new"), "dir: local")
        self.assertEqual(lab[3].unit("pve-cluster", "Id"), "cfsd.service")
        self.assertIn("files_follow_quorum: yes", lab[1].succeed("pvecm", "status"))
        self.assertNotEqual(lab[2].unit("pveproxy", "MainPID"), proxy)
        lab[2].reboot()
        lab.wait_writable(lab)
        self.start_service(2, "pveproxy")
        # Root's keys are in /etc/pve, which this unmounts on all nodes.
        self.assertIn("node3: applied", lab[1].succeed("pvecm", "config", "apply", "-offline", machines.CONF))
        self.assertEqual(lab[2].unit("pveproxy"), "active")

        self.assertIn("First run: quorate-move to-pmxcfs", self.refused("apt-get install -y corosync"))
        self.assertEqual([lab[1].unit(unit) for unit in ("corosync", "cfsd")], ["active"] * 2)
        lab[1].shell("quorate-move to-pmxcfs")
        wait_pmxcfs(lab, lab.nodes(), "yes")
        self.assertTrue(lab[2].runs("pmxcfs"))
        lab.install("corosync")
        lab[3].shell("dpkg --purge quorate")
        lab[3].reboot()
        lab.wait_members(lab, 30)
        lab[3].wait_unit("multi-user.target")
        self.assertEqual(serving(lab), ["pmxcfs"] * 3)
        self.assertEqual(lab[3].shell("cat /etc/pve/new; pvecm; dpkg-divert --list 'quorate*'"), "new\ntheirs\n")
        self.assertEqual(lab[3].shell("find /etc/systemd/system -name 'cfsd*' -o -name '*~'"), "")

    def test_the_way_back_while_a_script_writes(self):
        lab = proxmox_with_ha(self, 2)
        run_move(lab, unpack_package(lab, "quorate") + " --cfsd")
        # On node2 the directory is not immutable, as on a filesystem without that flag.
        lab[2].shell("unshare --mount sh -c 'umount --lazy /etc/pve; chattr -i /etc/pve' || true")
        for node in lab:
            node.write("/root/writer", "while sleep 0.01; do date >/etc/pve/mark; done 2>/dev/null")
            node.shell("systemd-run sh /root/writer")
        said = run_move(lab, "quorate-move back")
        self.assertEqual(serving(lab), ["pmxcfs"] * 2)
        assert_ha_runs(lab)
        lab[2].shell("test -e %s/mark" % re.search(r"node2: files were written .* now in (\S+)", said)[1])
        for node in lab:
            node.shell("systemctl stop 'pve-ha-*' 'run-*.service'")
        lab[1].shell("systemctl stop pve-cluster; touch /etc/pve/no-longer-immutable")

    def test_a_way_back_that_fails_ends_with_the_command_that_starts_ha(self):
        lab = proxmox_with_ha(self, 2)
        run_move(lab, unpack_package(lab, "quorate") + " --cfsd")
        lab[2].shell("chmod -x /usr/bin/pmxcfs.distrib")
        said = run_move(lab, "quorate-move back", status=1)
        run_move(lab, re.search(r"run here: (.*)\n\Z", said)[1])
        self.assertEqual(serving(lab), ["cfsd"] * 2)
        assert_ha_runs(lab)

    def test_a_node_that_missed_the_move_follows_while_ha_runs(self):
        lab = cluster_of_corosync(self, 3, proxmox=[1, 2, 3])
        lab[3].shell("systemctl stop pve-cluster corosync")
        lab.install(nodes=[1, 2])
        lab.wait_members([1, 2], 30)
        for node in 1, 2:
            lab[node].shell("quorate-move to-cfsd --local")
        lab[1].pvecm("expected", "2", "-yes")
        lab.wait_writable([1, 2], 60)
        self.assertIn("files_follow_quorum: yes", lab[1].succeed("pvecm", "status"))
        lab[3].shell("systemctl start pve-cluster")
        lab[3].wait_unit("corosync", "failed")
        lab.install(nodes=[3])

        for stopped in "", "corosync", "corosync pve-cluster":
            for node in lab:
                self.start_service(node, "pve-ha-lrm")
            lab.wait_members(lab, 30)
            wait_pmxcfs(lab, [3], "no")
            lab.wait_writable([1, 2])
            lab[1].shell("echo 'stopped: %s' >/etc/pve/new" % stopped)
            if stopped:
                lab[3].shell("systemctl stop " + stopped)
            lab[3].shell("quorate-move to-cfsd --local")
            lab.wait_writable(lab)  # within half of the time that HA's watchdog allows
            self.assertEqual(lab[3].shell("cat /etc/pve/new"), "stopped: %s\n" % stopped)
            self.assertIn("HA runs", self.refused("quorate-move to-pmxcfs --local", 3))
            lab[3].shell("systemctl stop pve-ha-lrm; quorate-move to-pmxcfs --local")

        for node in 1, 2:
            lab[node].shell("systemctl stop pve-ha-lrm; quorate-move to-pmxcfs --local")
        wait_pmxcfs(lab, lab.nodes(), "yes")
        for node in lab:
            node.shell("quorate-move to-cfsd --local")
        lab.wait_writable(lab)

    def test_a_cluster_of_pvecm_create_goes_to_corosync_over_knet(self):
        lab = self.machines(2, UDPU, networks=2)
        lab.install()
        lab.form()
        daemons = [lab[1].unit(unit, "MainPID") for unit in ("corosync", "cfsd")]
        self.assertRegex(self.refused("apt-get install -y corosync"), "encrypts only on knet.*: quorate-move to-knet")
        self.assertEqual([lab[1].unit(unit, "MainPID") for unit in ("corosync", "cfsd")], daemons)
        self.start_service(2, "pacemaker")
        self.assertIn("node2: Pacemaker runs", self.refused("quorate-move to-knet"))
        lab[2].shell("systemctl stop pacemaker")
        self.assertIn("The cluster runs on knet: node1 node2.", lab[1].shell("quorate-move to-knet"))
        lab[1].shell("echo written >/etc/pve/note; cmp %s %s" % (machines.CONF, machines.SHARED_CONF))
        self.assertIn("on knet already", lab[2].shell("quorate-move to-knet"))
        lab.install("corosync", [1])
        lab.wait_members(lab, 30)
        self.assertTrue(lab[1].runs("corosync"))
        self.assertIn("totemknet initialized with nss/aes256/sha256", lab[2].totemd.log())
        wait_for("both links", lambda: len(re.findall(r"\sconnected", lab[1].tool("corosync-cfgtool", "-s"))) == 2, 30)

    def test_the_change_to_knet_under_pmxcfs(self):
        lab = self.machines(2, UDPU)
        lab.settings.secauth = True
        lab.install("quorate-totemd")
        for node in lab:
            node.configure()
            proxmox_packages.install(lab, node, VERSION, [("corosync.conf", lab.conf().encode())])
        lab.wait_members(lab, 30)
        self.assertIn("quorate-move to-knet", self.refused("apt-get install -y corosync"))
        lab[1].shell("quorate-move to-knet; cmp %s %s" % (machines.CONF, machines.SHARED_CONF))
        lab.install("corosync", [2])
        lab.wait_members(lab, 30)

    def test_the_check_prints_the_differences_that_apply(self):
        lab = cluster_of_corosync(self, 2, proxmox=[])
        lab[2].shell("sed -i '1i echo Welcome; printf id=9' /root/.bashrc")
        for node in lab:
            node.shell("sed -i '/consensus\\|token_coefficient\\|fast_exclusion/d' " + machines.CONF)
        plain = self.differences("quorate-totemd")
        self.assertIn("process-names", plain)
        self.assertLessEqual(len(plain), 5)
        self.assertFalse(plain & {"write-quorum", "pve8to9", "tie-breaker", "device-votes"})
        self.start_service(2, "pacemaker")
        self.assertEqual(plain - self.differences("quorate-totemd"), {"fast-exclusion"})
        for node in lab:
            node.shell("sed -i -e '/transport:/a fast_exclusion: yes' -e '/provider:/a auto_tie_breaker: 1' "
                       + machines.CONF)
            proxmox_packages.install(lab, node, VERSION)
        self.assertLess(plain | {"write-quorum", "pve8to9", "config-db", "tie-breaker"}, self.differences("quorate"))

    def test_local_mode_is_that_of_the_daemon_in_charge(self):
        lab = cluster_of_corosync(self, 1, proxmox=[1])
        lab.install()
        for daemon in "pmxcfs", "cfsd":
            lab[1].shell("quorate-move to-%s --local; systemctl stop pve-cluster; pmxcfs -l &>/dev/null" % daemon)
            self.assertEqual(serving(lab), [daemon])
            lab[1].shell("kill $(pgrep -x pmxcfs)")
            wait_for("the end of local mode", lambda: not lab[1].runs("pmxcfs"), 20)
            lab[1].shell("systemctl start pve-cluster")

    def test_a_node_that_cannot_convert_stays_reachable(self):
        lab = cluster_of_corosync(self, 2, proxmox=[1, 2])
        lab.install()
        lab.wait_members(lab, 30)
        lab[2].shell("mount -t tmpfs -o size=2m tmpfs /var/lib/pve-cluster")
        self.assertIn("node2: /var/lib/pve-cluster has 2 MiB free", self.refused("quorate-move to-cfsd"))
        lab[2].shell("umount /var/lib/pve-cluster")
        lab[2].shell("mkdir -p /etc/systemd/system/cfsd.service.d; cd $_\n"
                     "printf '[Service]\nExecStartPre=false\n' >bad.conf")
        self.assertRegex(self.refused("quorate-move to-cfsd"), "node2 could not change to cfsd.*quorate-move to-pmxcfs")
        self.assertEqual(serving(lab), ["cfsd", "pmxcfs"])
        lab[2].shell("rm -r /etc/systemd/system/cfsd.service.d")
        lab[1].shell("quorate-move to-cfsd")
        lab.wait_writable(lab)

    def test_the_check_names_each_problem(self):
        lab = cluster_of_corosync(self, 4, proxmox=[1, 2, 4])
        lab[1].shell("systemctl stop pve-cluster")
        lab[1].shell("sed -i 's/transport: knet/&\\ninterface {\\nknet_transport: sctp\\n}/' " + machines.CONF)
        lab[2].shell("echo other >>" + machines.KEY)
        lab[3].shell("mkdir -p /tmp/p/DEBIAN; printf '%s\\n' 'Package: picky' 'Version: 1' 'Architecture: all' "
                     "'Depends: corosync (<< 3.1.7) | corosync (>> 3.1.7)' 'Maintainer: root' 'Description: x' "
                     ">/tmp/p/DEBIAN/control; dpkg-deb -b /tmp/p; dpkg -i /tmp/p.deb")
        lab[4].shell("systemctl stop ssh")
        said = self.refused(CHECK % "quorate")
        for problem in ("node1: pve-cluster is stopped", "node1: totemd refuses the configuration: .*sctp",
                        "node2: the key differs", "node2: /etc/corosync/corosync.conf differs",
                        "node3: a member without Proxmox VE", "node3: apt would also remove picky",
                        "node4: root cannot log in at node4 .*refused.*check that its sshd runs"):
            self.assertRegex(said, "(?mi)^Problem: " + problem)
        lab[2].shell("systemctl kill -s STOP corosync")
        lab.wait_members([1, 3, 4], 60)
        self.assertRegex(self.refused(CHECK % "quorate"), "(?s)Note: Quorum needs node1.*Problem: node2 has no quorum")
        wait_for("the end of its connections", lambda: not lab[1].runs("ssh"), 10)
        self.assertIn("usage: quorate-move", self.refused("/tmp/quorate/usr/sbin/quorate-move to-corosync"))

    def test_stopping_pmxcfs_first_converts_at_the_installation(self):
        lab = self.machines(1, UDPU)
        lab[1].shell("ln -s /dev/null /run/systemd/system/corosync.service")
        lab.install("corosync")
        lab[1].shell("rm /run/systemd/system/corosync.service " + machines.CONF)
        proxmox_packages.install(lab, 1, VERSION, [("storage.cfg", b"dir: local")])
        self.assertIn("Passed: quorate can", lab[1].shell(CHECK % "quorate"))
        lab[1].shell("systemctl stop pve-cluster")
        lab.install()
        self.assertEqual((serving(lab), lab[1].shell("cat /etc/pve/storage.cfg")), (["cfsd"], "dir: local"))
        lab[1].shell("echo new >/etc/pve/new; systemctl stop cfsd; cfsd --export-pmxcfs /var/lib/pve-cluster/config.db")
        lab.install("corosync")
        lab[1].shell("systemctl enable --now pve-cluster")
        self.assertEqual((serving(lab), lab[1].shell("cat /etc/pve/new")), (["pmxcfs"], "new\n"))


if __name__ == "__main__":
    unittest.main()
