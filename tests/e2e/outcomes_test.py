#!/usr/bin/env python3
"""Health tries things: does it work now, would it come back after a reboot, and why did it not start?

health_test.py has the troubles that fit its table.
"""

import re
import unittest

import booted_machines
import harness
import health_lab
from harness import long_only
from health_lab import (expect_finding, explanation, health_cluster, is_kind, kind_of, ongoing,
                        run_remedy, systemctl, until, wait_healthy)
from lab import ClusterTest
from machines import CONF, KEY, SHARED_CONF

KNET = "s/udpu/knet/"
SETTINGS = """transport=udpu
node id=1
cluster_name=lab
fingerprint of authkey and cipher=1660010699
port of network 0=5999
address of node 1 on network 0=10.99.0.1
address of node 2 on network 0=10.99.0.2
"""
# A FUSE filesystem that takes requests and never answers, so that its callers cannot even be killed.
HUNG_MOUNT = """
import ctypes, os, struct, sys
fd = os.open("/dev/fuse", os.O_RDWR)
assert ctypes.CDLL(None).mount(b"hung", sys.argv[1].encode(), b"fuse", 0,
                               b"fd=%d,rootmode=40000,user_id=0,group_id=0" % fd) == 0
unique = struct.unpack_from("IIQ", os.read(fd, 1 << 20))[2]
os.write(fd, struct.pack("IiQIIIIHHI", 40, 0, unique, 7, 22, 0, 0, 0, 0, 4096))
print("mounted", flush=True)
while True:
    os.read(fd, 1 << 20)
"""


class Outcomes(ClusterTest):
    def listed(self, node, kind):
        return until(self.lab[node], kind, lambda: [each for each in ongoing(health_lab.explain(self.lab[node]))
                                                    if is_kind(each, kind)])[0]

    def kinds(self, node):
        return {kind_of(each) for each in ongoing(health_lab.explain(self.lab[node]))
                if each["cause"] not in health_lab.OF_THE_MACHINE}

    def assert_reboot(self, status, reason):
        for asked in 1, 3:
            answer = self.lab[asked].attempt("pvecm", "explain", "-without", "node3")
            self.assertEqual((answer[0], answer[2]), (status, ""), answer)
            self.assertRegex(answer[1], reason)


class NextStart(Outcomes):
    def check_failure(self, damage, repair, error, daemon="totemd"):
        wait_healthy(self.lab, [3])
        self.lab[3].shell(damage)
        self.assertRegex(str(self.listed(3, "would_not_return/start")["readings"]), error)
        self.assert_reboot(2, error)
        systemctl(self.lab[3], "restart", daemon)
        finding = self.listed(3, daemon + "_down/failed")
        self.assertRegex(str(finding["readings"]), error)
        self.assertNotIn("cleanly", explanation(self.lab[3]))
        self.lab[3].shell(repair)
        run_remedy(self.lab[3], finding)
        wait_healthy(self.lab)
        self.assert_reboot(0, "can be rebooted")

    def test_a_deleted_key(self):
        health_cluster(self)
        self.check_failure("mv %s /run/key" % KEY, "mv /run/key " + KEY, "authkey")

    @long_only
    def test_other_files(self):
        health_cluster(self, daemons=(), edit=r"$a logging {\n to_logfile: yes\n logfile: /run/logs/ring\n}")
        for node in self.lab.listed:
            node.run("mkdir", "/run/logs")
            systemctl(node, "start", "totemd", "cfsd")
        self.check_failure("rm -r /run/logs", "mkdir /run/logs", "/run/logs/ring")
        self.check_failure(r"cd /etc/corosync; mkdir -p uidgid.d; printf 'uidgid {\nuid: nosuch\n}\n' >uidgid.d/a",
                           "rm /etc/corosync/uidgid.d/a", "nosuch")
        self.check_failure("mount --bind /dev/null /dev/fuse", "umount /dev/fuse", "/dev/fuse", "cfsd")

    @long_only
    def test_a_replaced_key_and_a_changed_port(self):
        lab = health_cluster(self, edit=KNET)
        wait_healthy(lab)
        lab[3].shell("mv {0} /run/key; head -c 256 /dev/urandom >{0}".format(KEY))
        self.assert_reboot(2, "authkey")
        lab[3].shell("mv /run/key " + KEY)
        lab[1].shell(r"sed 's/config_version: 1/config_version: 2\n interface {\n linknumber: 0\n mcastport: 5999\n}/'"
                     " %s >/etc/pve/new; mv /etc/pve/new %s" % (CONF, SHARED_CONF))
        self.listed(3, "would_not_return/settings")
        self.assert_reboot(2, "port of network 0: from 5405 to 5999")
        systemctl(lab[3], "restart", "totemd")
        self.assertIn("5999", str(self.listed(3, "settings_changed")["readings"]))
        self.assertNotIn("pvecm expected", explanation(lab[3]))

    @long_only
    def test_without_the_hosts_file(self):
        lab = health_cluster(self)
        wait_healthy(lab, [3])
        lab[3].run("rm", CONF)
        self.assertIn(CONF + " is missing", self.listed(3, "file_missing")["text"])
        self.assert_reboot(2, CONF)
        systemctl(lab[3], "restart", "totemd")
        down = self.listed(3, "totemd_down/failed")
        self.assertEqual(lab[3].attempt("pvecm", "explain")[0], 1)
        run_remedy(lab[3], self.listed(3, "file_missing"))
        run_remedy(lab[3], down)
        wait_healthy(lab)

    @long_only
    def test_a_second_daemon_leaves_no_error(self):
        lab = health_cluster(self, 1)
        for daemon in "totemd", "cfsd":
            self.assertNotEqual(lab[1].attempt(daemon, "-f")[0], 0)
        systemctl(lab[1], "stop", "cfsd", "totemd")
        self.assertEqual(self.kinds(1), {"clean_stop", "cfsd_down"})


class StoredFiles(Outcomes):
    def test_those_of_release_0_3_keep_their_meaning(self):
        lab = health_cluster(self, 2, daemons=())
        lab[1].write("/run/corosync.error", "first error\nsecond error\n")
        lab[1].write("/run/cfsd.error", "third error\n")
        lab[1].run("mkdir", "-p", "/etc/pve")
        self.assertEqual(self.listed(1, "totemd_down/failed")["readings"], ["first error", "second error"])
        self.assertEqual(self.listed(1, "cfsd_down/failed")["readings"], ["third error"])
        lab[1].write("/var/lib/corosync/totemd_settings", SETTINGS)
        systemctl(lab[1], "start", "totemd")
        self.assertEqual(self.listed(1, "settings_changed")["readings"],
                         ["Changed port of network 0: from 5999 to 5405."])
        systemctl(lab[2], "start", "totemd")
        until(lab[1], "the same format", lambda: set(SETTINGS.replace("5999", "5405").splitlines()) <= set(
            lab[1].read("/var/lib/corosync/totemd_settings").splitlines()))


@long_only
class Units(unittest.TestCase):
    def test_disabled_and_masked(self):
        machine = booted_machines.Machine()
        self.addCleanup(machine.close)
        machine.boot()
        machine.shell("pvecm create example -start -link0 10.99.0.1")

        def explain():
            return machine.shell("pvecm explain -last 0", check=False)
        for unit in "totemd", "cfsd":
            for verb, state in ("disable", "disabled"), ("mask", "masked"):
                self.assertEqual(machine.shell("totemctl explain --start-check", check=False), "")
                machine.shell("systemctl %s %s" % (verb, unit))
                self.assertIn("after a reboot: the unit %s.service is %s" % (unit, state), explain())
                machine.shell(health_lab.PRINTED.search(explain())["command"])
        machine.shell("systemctl stop totemd; systemctl mask totemd")
        self.assertRegex(explain(), "totemd is not running on .*, and its unit is masked")
        machine.shell("echo other >/etc/hostname")
        self.assertIn("would have the host name other", explain())


@long_only
class Now(Outcomes):
    def test_a_full_tree(self):
        lab = health_cluster(self, 1, daemons=("totemd",))
        lab[1].run("umount", "/var/lib/pve-cluster")
        systemctl(lab[1], "start", "cfsd")
        wait_healthy(lab)
        lab[1].shell("for i in $(seq 120); do truncate -s 1M /etc/pve/a$i; done")
        self.assertEqual(expect_finding(lab[1], "files_full/nearly")["severity"], "warning")
        self.assertRegex(lab[1].succeed("pvecm", "metrics"),
                         r"(?s)limit_bytes 134217728\n.*files_used_bytes 1258\d{5}\n")
        lab[1].shell("while truncate -s 1M /etc/pve/b$((++i)); do :; done")
        self.assertEqual(expect_finding(lab[1], "files_full")["severity"], "critical")
        self.assertNotIn("is writable", explanation(lab[1]))
        lab[1].shell("pvecm wait-quorum -timeout 10; rm /etc/pve/a*")
        wait_healthy(lab)

    def test_hung_mounts_do_not_hang_health(self):
        lab = health_cluster(self, 1)

        def hang(path):
            self.assertEqual(lab[1].popen("python3", "-c", HUNG_MOUNT, path).stdout.readline(), "mounted\n")
        lab[1].shell("cd /etc/pve; setsid --fork sleep 600 &>/dev/null; umount -l /etc/pve")
        hang("/etc/pve")
        self.listed(1, "mount/hung")
        lab[1].kill("cfsd")
        self.assertIn("the mount at /etc/pve does not answer", explanation(lab[1]))
        hang("/var/lib/corosync")
        self.assertLessEqual({"path_unusable/hung", "would_not_return/hung"}, self.kinds(1))
        self.assertRegex(lab[1].attempt("pvecm", "status", timeout=60)[1],
                         "(?s)Quorate: +Yes.*/var/lib/corosync does not answer")

    def test_no_room_for_a_client(self):
        lab = health_cluster(self, 1)
        lab[1].shell("mount -t tmpfs -o size=1m tmpfs /dev/shm; fallocate -l 1M /dev/shm/filler")
        self.assertIsNone(self.listed(1, "totemd_hung/no-room")["remedy"])
        self.assertIn("/etc/pve is writable", explanation(lab[1]))
        lab[1].run("touch", "/etc/pve/file")
        self.assertIn("/dev/shm", str(self.listed(1, "disk_space")["readings"]))

    def test_a_wrong_clock(self):
        lab = health_cluster(self, 2)
        lab[2].write("/run/cfsd.env", "LD_PRELOAD=" + harness.library("fast_clock"))
        systemctl(lab[2], "restart", "cfsd")
        self.assertRegex(expect_finding(lab[1], "clock")["readings"][0], r"On node2: it is (59\d|600) s ahead")
        lab[2].run("rm", "/run/cfsd.env")
        systemctl(lab[2], "restart", "cfsd")
        wait_healthy(lab)

    def test_guests_of_a_removed_node(self):
        lab = health_cluster(self, 1)
        lab[1].shell("pvecm updatecerts; cd /etc/pve/nodes; mkdir -p gone/lxc; touch gone/lxc/{100.conf,notes}")
        self.assertIn("/etc/pve/nodes/gone/lxc/100.conf", expect_finding(lab[1], "orphaned_guests")["text"])
        lab[1].shell("cd /etc/pve/nodes; mv gone/lxc/100.conf node1/lxc")
        wait_healthy(lab)

    def test_an_edit_without_a_higher_version_on_one_member(self):
        lab = health_cluster(self)
        wait_healthy(lab)
        lab[3].run("sed", "-i", "s/token: 1000/token: 1100/", CONF)
        lab[3].succeed("corosync-cfgtool", "-R")
        finding = self.listed(1, "rival_config/members")
        self.assertIn("config_version", finding["advice"])
        lab[finding["nodes"][0]["id"]].succeed(*finding["advice"].split("'")[1].split(), typed="yes\n")
        wait_healthy(lab)

    def test_loss_on_one_knet_link(self):
        lab = health_cluster(self, networks=2, edit=KNET, daemons=("totemd",))

        def lossy():
            return {event["network"] for each in health_lab.explain(lab[1])["problems"] if each["cause"] == "loss"
                    for event in each["evidence"] if event["kind"] == "path"}
        for network in 0, 1:
            lab.lab("network", str(network), "loss", "3", "20")
            until(lab[1], "loss on link %d alone" % network, lambda: lossy() == {network}, 90)
            for _ in range(10):
                self.assertNotIn(1 - network, lossy())
            lab.heal()
            until(lab[1], "no loss", lambda: not re.search(r"loss_ratio.* 0\.", lab[1].succeed("pvecm", "metrics")),
                  120)


@long_only
class FalseAlarms(Outcomes):
    def test_a_write_that_was_refused_at_boot(self):
        """That is normal before the first quorum, so it is not even a past problem."""
        lab = health_cluster(self, 1)
        systemctl(lab[1], "stop", "cfsd", "totemd")
        systemctl(lab[1], "start", "cfsd")
        until(lab[1], "the mount", lambda: lab[1].status())
        self.assertNotEqual(lab[1].attempt("touch", "/etc/pve/file")[0], 0)
        systemctl(lab[1], "start", "totemd")
        lab.wait_writable([1])
        self.assertEqual([each for each in health_lab.explain(lab[1])["problems"] if is_kind(each, "writes_fail")], [])

    def test_fewer_expected_votes_than_nodes(self):
        lab = health_cluster(self,
                             edit=r"s/provider: .*/&\n expected_votes: 1\n wait_for_all: 1\n last_man_standing: 1\n"
                             " auto_tie_breaker: 1/", daemons=("totemd",))
        lab.wait_members(lab.listed, 30)
        self.assertEqual(self.kinds(1), set())

    def test_more_expected_votes_than_nodes(self):
        lab = health_cluster(self, edit=r"s/provider: .*/&\n expected_votes: 30/", daemons=("totemd",))
        lab.wait_members(lab.listed, 30, quorate=False)
        self.assertEqual(expect_finding(lab[1], "votes_raised/configured")["readings"],
                         ["Votes: 30 expected, 3 listed."])
        self.listed(1, "no_quorum/votes")

    def test_an_empty_quorum_section(self):
        lab = health_cluster(self, 2, edit=KNET + "; /provider/d", daemons=("totemd",))
        until(lab[1], "both members", lambda: len(health_lab.explain(lab[1])["members"]) == 2)
        self.assertRegex(explanation(lab[1]), "^node1 has quorum.\n")
        self.assertEqual(self.kinds(1), set())
        systemctl(lab[2], "stop", "totemd")
        self.assertEqual(self.listed(1, "clean_stop")["nodes"], [{"id": 2, "name": "node2"}])


if __name__ == "__main__":
    unittest.main()
