#!/usr/bin/env python3
"""A keeper that boots from an old state, or with a new disk, and a sleeper that knows no present node."""

import os
import time
import unittest

import harness
from changes import DISK, assert_one_cluster, sealed_cluster
from harness import wait_for
from health_lab import PRINTED, SYSTEMCTL
from lab import ClusterTest
from machines import CONF, TOOLS
from sleep_lab import assert_kept_quorum, put_to_sleep, pvecm_says, wait_votes, wake_up, watch_quorum

ORIGIN = "/var/lib/corosync/totemd_origin"
PORT_DELAY = 4
WAITS = "waits up to 30 s for another node"


class KeeperTest(ClusterTest):
    def night(self):
        """node1 keeps the votes and has guest 100. node3 went to sleep before there was a keeper."""
        lab = sealed_cluster(self, 3, transport="knet", token=1000, quorum="files_follow_quorum: yes\n")
        lab[1].shell("cd /etc/pve; mkdir -p nodes/node{1,2}/qemu-server; echo a >nodes/node1/qemu-server/100.conf")
        put_to_sleep(lab, 3, 2)
        assert_one_cluster(lab, [1])
        return lab

    def boot_keeper(self):
        self.lab[1].shell("rm /run/totemd.*")
        self.lab[1].start()

    def boot_keeper_behind_a_late_port(self):
        lab = self.lab
        lab.partition([1], [2, 3])
        self.boot_keeper()
        wait_for("the reason in explain", lambda: WAITS in pvecm_says(lab[1], "explain"), 15)
        opens = time.monotonic() + PORT_DELAY
        self.assertIn(WAITS, pvecm_says(lab[1], "status", "-watch", "-count", "1"))
        wait_for("the port", lambda: time.monotonic() >= opens, 2 * PORT_DELAY)
        self.assertFalse(lab[1].members()[0])
        lab.heal()

    def move_guest(self):
        self.lab[2].shell("cd /etc/pve/nodes; mv node1/qemu-server/100.conf node2/qemu-server/")

    def assert_guest_on(self, owner, nodes):
        for node in nodes:
            self.assertEqual(self.lab[node].shell("cd /etc/pve/nodes; echo */qemu-server/*.conf").split(),
                             ["node%d/qemu-server/100.conf" % owner])

    def restore_after_a_day(self):
        lab = self.night()
        lab[1].stop()
        lab[1].shell("cp -a %s /run/image" % DISK)
        lab[1].start()
        harness.finish([wake_up(self.lab[2]), wake_up(self.lab[3])], 90)
        wait_votes(self.lab, [1, 2, 3], "1 1 1")
        assert_one_cluster(self.lab, [1, 2, 3])
        self.move_guest()
        lab[1].stop()
        lab[1].shell("find {0} -type f -delete; cp -a /run/image/. {0}".format(DISK))
        assert_one_cluster(self.lab, [2, 3])
        return lab


class OldKeeper(KeeperTest):
    def test_an_image_behind_a_late_port_starts_no_guest(self):
        lab = self.restore_after_a_day()
        self.boot_keeper_behind_a_late_port()
        lab[1].pvecm("wait-quorum")
        self.assert_guest_on(2, [1])
        assert_one_cluster(self.lab, [1, 2, 3])
        self.assert_guest_on(2, [1, 2, 3])

    def test_overridden_sleepers_keep_their_files(self):
        lab = self.night()
        lab[1].shell("for i in {1..300}; do echo $i >/etc/pve/night; done")
        lab[1].kill()
        for node in (2, 3):
            lab[node].start()
        lab.wait_members([2, 3], 20, quorate=False)
        self.assertIn("The keeper is among them", lab[2].attempt("pvecm", "expected", "2", "-yes")[2])
        lab.wait_writable([2, 3])
        wait_votes(self.lab, [2, 3], "4k 1z 1z")
        self.assertIn("set its quorum_votes to its own_votes, delete own_votes", pvecm_says(self.lab[2], "explain"))
        lab[2].shell(r"""sed 's/quorum_votes: 4/quorum_votes: 1/; /own_votes/d' %s >/run/new
            pvecm config apply /run/new -yes""" % CONF)
        wait_votes(self.lab, [2, 3], "1 1z 1z")
        self.move_guest()

        self.boot_keeper_behind_a_late_port()
        for node in (2, 1):
            wait_for("the advice", lambda: "To keep corosync.conf and /etc/pve of" in pvecm_says(
                self.lab[node], "explain"), 30)
        self.assertFalse(lab[1].members()[0])
        advice = PRINTED.search(lab[1].attempt("pvecm", "explain")[1])
        lab[1].write(TOOLS + "/systemctl", SYSTEMCTL, "755")
        lab[1].shell(advice["command"])
        assert_one_cluster(self.lab, [1, 2, 3])
        wait_votes(self.lab, [1, 2, 3], "1 1z 1z")
        self.assert_guest_on(2, [1, 2, 3])
        lab[1].shell("test -s /var/lib/pve-cluster/old-*/cfs.db")


class Takeover(KeeperTest):
    def keeper_dies(self):
        lab = self.night()
        lab[1].shell("for i in {1..300}; do echo $i >/etc/pve/night; done")
        wait_for("the keeper's record", lambda: "seen 2" not in lab[1].read(ORIGIN), 10)
        lab[1].kill()
        lab[1].write(TOOLS + "/systemctl", SYSTEMCTL, "755")
        return lab

    def first_sleeper_takes_over(self):
        lab = self.keeper_dies()
        lab[3].start()
        lab.wait_members([3], 20, quorate=False)
        lab[3].pvecm("expected", "1", "-yes")
        lab.wait_writable([3])
        return lab

    def both_take_the_guest(self):
        lab = self.keeper_dies()
        for node in (2, 3):
            lab[node].start()
        lab.wait_members([2, 3], 20, quorate=False)
        wait_votes(self.lab, [2, 3], "4k 1z 1z")
        lab[2].pvecm("expected", "2", "-yes")
        lab.wait_writable([2, 3])
        self.move_guest()
        return lab

    def choices_after_a_boot(self):
        self.boot_keeper()
        wait_for("the choices", lambda: "To keep /etc/pve of node" in pvecm_says(self.lab[1], "explain"), 30)
        self.assertFalse(self.lab[1].members()[0])
        return [found["command"] for found in PRINTED.finditer(self.lab[1].attempt("pvecm", "explain")[1])]

    def test_the_override_outlasts_the_boot_of_the_other_sleeper(self):
        lab = self.first_sleeper_takes_over()
        watch_quorum(self.lab[3])
        lab[2].start()
        wait_votes(self.lab, [2, 3], "4k 1z 1z")
        assert_one_cluster(self.lab, [2, 3])
        assert_kept_quorum(self.lab[3])

    def test_the_first_choice_keeps_the_files_of_the_sleepers(self):
        lab = self.both_take_the_guest()
        first, _ = self.choices_after_a_boot()
        self.assertIn('"keeper_waits"', pvecm_says(self.lab[1], "explain", "-json"))
        wait_for("the pointer", lambda: "explain' on node1 says why" in pvecm_says(self.lab[2], "explain"), 15)
        lab[1].shell(first)
        lab[1].pvecm("wait-quorum")
        self.assert_guest_on(2, [1])
        assert_one_cluster(self.lab, [1, 2, 3])
        self.assert_guest_on(2, [1, 2, 3])
        lab[1].shell("pvecm restore /var/lib/pve-cluster/old-*/cfs.db /etc/pve/night -yes")
        self.assertEqual(lab[1].read("/etc/pve/night").strip(), "300")

    @harness.long_only
    def test_the_second_choice_saves_them(self):
        lab = self.first_sleeper_takes_over()
        lab[3].shell("echo x >/etc/pve/morning")
        _, second = self.choices_after_a_boot()
        lab[1].shell(second)
        assert_one_cluster(self.lab, [1, 3])
        lab[1].pvecm("conflict", "restore")
        self.assertEqual(lab[1].shell("cat /etc/pve/{night,morning}").split(), ["300", "x"])

    @harness.long_only
    def test_a_power_cut_after_each_step_and_sleepers_that_vanish(self):
        lab = self.both_take_the_guest()
        lab[1].shell("cfsd --export-pmxcfs /var/lib/pve-cluster/config.db")
        first, _ = self.choices_after_a_boot()
        steps = first.split(" && ")
        for count in range(1, steps.index("rm -f " + ORIGIN) + 1):
            lab[1].shell(" && ".join(steps[:count]))
            lab[1].kill()
            self.assertEqual(self.choices_after_a_boot()[0], first)
        lab.partition([1], [2, 3])
        lab[1].shell(" && ".join(steps[:2]))
        lab[1].shell(first)
        lab.wait_members([1], 20)
        self.assertNotEqual(lab[1].attempt("pvecm", "wait-quorum", "-timeout", "15")[0], 0)
        lab[1].shell("test ! -e /etc/pve/nodes/node1/qemu-server/100.conf")
        lab.heal()
        assert_one_cluster(self.lab, [1, 2, 3])
        self.assert_guest_on(2, [1, 2, 3])


@harness.long_only
class Troubles(KeeperTest):
    def test_a_snapshot_with_memory_ends_in_one_cluster(self):
        lab = self.restore_after_a_day()
        lab.partition([1], [2, 3])
        lab[1].start()
        assert_one_cluster(self.lab, [1])
        lab.heal()
        assert_one_cluster(self.lab, [1, 2, 3])
        self.assert_guest_on(2, [1, 2, 3])

    def test_a_lone_keeper_waits_after_a_boot_but_not_after_an_upgrade(self):
        lab = self.night()
        lab[1].stop()
        self.boot_keeper()
        wait_for("the reason in explain", lambda: WAITS in pvecm_says(self.lab[1], "explain"), 15)
        assert_one_cluster(self.lab, [1])
        lab[1].stop("totemd")
        lab[1].shell("rm /run/totemd.*")
        lab[1].shell("setsid --fork %s -f </dev/null &>/dev/null" % os.path.join(harness.released(), "totemd"))
        lab.wait_members([1], 60)  # for the release, that was a boot
        for _ in range(2):
            lab[1].stop("totemd")
            lab[1].totemd.start()
            lab.wait_members([1], 15)

    def new_disk(self):
        lab = self.night()
        lab[1].stop()
        lab[1].shell("find %s/var -type f -delete" % DISK)
        self.boot_keeper()
        return lab

    def test_a_new_disk_and_an_early_sleeper(self):
        self.new_disk()[3].start()
        assert_one_cluster(self.lab, [1, 3])
        self.assert_guest_on(1, [1, 3])

    def test_a_new_disk_and_a_sleeper_that_starts_after_the_wait(self):
        lab = self.new_disk()
        lab.wait_members([1], 60)
        lab[3].start()
        assert_one_cluster(self.lab, [1, 3])
        self.assert_guest_on(1, [1, 3])

    def test_a_sleeper_that_knows_no_present_node(self):
        lab = sealed_cluster(self, 2, spare=1, transport="knet", token=1000)
        put_to_sleep(lab, 2)
        lab[3].pvecm("add", lab[1].address(), *lab[3].links())
        assert_one_cluster(lab, [1, 3])
        lab[1].pvecm("leave", "-yes")
        assert_one_cluster(lab, [3])
        harness.finish([wake_up(lab[2])], 60)
        assert_one_cluster(lab, [2, 3])


if __name__ == "__main__":
    unittest.main()
