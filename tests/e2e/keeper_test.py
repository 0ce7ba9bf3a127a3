#!/usr/bin/env python3
"""A keeper that boots from an old state, or with a new disk, and a sleeper that knows no present node."""

import os
import time
import unittest

import harness
import sleep_lab
from changes import DISK
from harness import wait_for
from health_lab import PRINTED, SYSTEMCTL
from machines import CONF, TOOLS

ORIGIN = "/var/lib/corosync/totemd_origin"
PORT_DELAY = 4
WAITS = "waits up to 30 s for another node"


class KeeperTest(sleep_lab.SleepTest):
    def night(self):
        """node1 keeps the votes and has guest 100. node3 went to sleep before there was a keeper."""
        lab = self.start(3, transport="knet", token=1000, quorum="  files_follow_quorum: yes\n")
        lab.shell(1, "cd /etc/pve; mkdir -p nodes/node{1,2}/qemu-server; echo a >nodes/node1/qemu-server/100.conf")
        self.switch_off(3, 2)
        self.assert_one_cluster([1])
        return lab

    def boot_keeper(self):
        self.lab.shell(1, "rm /run/totemd.*")
        self.lab.start_daemons(1)

    def boot_keeper_behind_a_late_port(self):
        lab = self.lab
        lab.lab("partition", "1", "2,3")
        self.boot_keeper()
        wait_for("the reason in explain", lambda: WAITS in self.said(1, "explain"), 15)
        opens = time.monotonic() + PORT_DELAY
        self.assertIn(WAITS, self.said(1, "status", "-watch", "-count", "1"))
        wait_for("the port", lambda: time.monotonic() >= opens, 2 * PORT_DELAY)
        self.assertFalse(lab.members(1)[0])
        lab.lab("heal")

    def move_guest(self):
        self.lab.shell(2, "cd /etc/pve/nodes; mv node1/qemu-server/100.conf node2/qemu-server/")

    def assert_guest_on(self, owner, nodes):
        for node in nodes:
            self.assertEqual(self.lab.shell(node, "cd /etc/pve/nodes; echo */qemu-server/*.conf").split(),
                             ["node%d/qemu-server/100.conf" % owner])

    def restore_after_a_day(self):
        lab = self.night()
        lab.stop_daemons(1)
        lab.shell(1, "cp -a %s /run/image" % DISK)
        lab.start_daemons(1)
        harness.finish([self.boot(2), self.boot(3)], 90)
        self.wait_votes([1, 2, 3], "1 1 1")
        self.assert_one_cluster([1, 2, 3])
        self.move_guest()
        lab.stop_daemons(1)
        lab.shell(1, "find {0} -type f -delete; cp -a /run/image/. {0}".format(DISK))
        self.assert_one_cluster([2, 3])
        return lab


class OldKeeper(KeeperTest):
    def test_an_image_behind_a_late_port_starts_no_guest(self):
        lab = self.restore_after_a_day()
        self.boot_keeper_behind_a_late_port()
        lab.pvecm(1, "wait-quorum")
        self.assert_guest_on(2, [1])
        self.assert_one_cluster([1, 2, 3])
        self.assert_guest_on(2, [1, 2, 3])

    def test_overridden_sleepers_keep_their_files(self):
        lab = self.night()
        lab.shell(1, "for i in {1..300}; do echo $i >/etc/pve/night; done")
        lab.stop_daemons(1, signal="KILL")
        for node in (2, 3):
            lab.start_daemons(node)
        lab.wait_members([2, 3], 20, quorate=False)
        self.assertIn("The keeper is among them", lab.attempt(2, "pvecm", "expected", "2", "-yes")[2])
        lab.wait_writable([2, 3])
        self.wait_votes([2, 3], "4k 1z 1z")
        self.assertIn("set its quorum_votes to its own_votes, delete own_votes", self.said(2, "explain"))
        lab.shell(2, r"""sed 's/quorum_votes: 4/quorum_votes: 1/; /own_votes/d' %s >/run/new
            pvecm config apply /run/new -yes""" % CONF)
        self.wait_votes([2, 3], "1 1z 1z")
        self.move_guest()

        self.boot_keeper_behind_a_late_port()
        for node in (2, 1):
            wait_for("the advice", lambda: "To keep corosync.conf and /etc/pve of" in self.said(node, "explain"), 30)
        self.assertFalse(lab.members(1)[0])
        advice = PRINTED.search(lab.attempt(1, "pvecm", "explain")[1])
        lab.write(1, TOOLS + "/systemctl", SYSTEMCTL, "755")
        lab.shell(1, advice["command"])
        self.assert_one_cluster([1, 2, 3])
        self.wait_votes([1, 2, 3], "1 1z 1z")
        self.assert_guest_on(2, [1, 2, 3])
        lab.shell(1, "test -s /var/lib/pve-cluster/old-*/cfs.db")


class Takeover(KeeperTest):
    def keeper_dies(self):
        lab = self.night()
        lab.shell(1, "for i in {1..300}; do echo $i >/etc/pve/night; done")
        wait_for("the keeper's record", lambda: "seen 2" not in lab.run(1, "cat", ORIGIN), 10)
        lab.stop_daemons(1, signal="KILL")
        lab.write(1, TOOLS + "/systemctl", SYSTEMCTL, "755")
        return lab

    def first_sleeper_takes_over(self):
        lab = self.keeper_dies()
        lab.start_daemons(3)
        lab.wait_members([3], 20, quorate=False)
        lab.pvecm(3, "expected", "1", "-yes")
        lab.wait_writable([3])
        return lab

    def both_take_the_guest(self):
        lab = self.keeper_dies()
        for node in (2, 3):
            lab.start_daemons(node)
        lab.wait_members([2, 3], 20, quorate=False)
        self.wait_votes([2, 3], "4k 1z 1z")
        lab.pvecm(2, "expected", "2", "-yes")
        lab.wait_writable([2, 3])
        self.move_guest()
        return lab

    def choices_after_a_boot(self):
        self.boot_keeper()
        wait_for("the choices", lambda: "To keep /etc/pve of node" in self.said(1, "explain"), 30)
        self.assertFalse(self.lab.members(1)[0])
        return [found["command"] for found in PRINTED.finditer(self.lab.attempt(1, "pvecm", "explain")[1])]

    def test_the_override_outlasts_the_boot_of_the_other_sleeper(self):
        lab = self.first_sleeper_takes_over()
        self.watch_quorum(3)
        lab.start_daemons(2)
        self.wait_votes([2, 3], "4k 1z 1z")
        self.assert_one_cluster([2, 3])
        self.assert_kept_quorum(3)

    def test_the_first_choice_keeps_the_files_of_the_sleepers(self):
        lab = self.both_take_the_guest()
        first, _ = self.choices_after_a_boot()
        self.assertIn('"keeper_waits"', self.said(1, "explain", "-json"))
        wait_for("the pointer", lambda: "explain' on node1 says why" in self.said(2, "explain"), 15)
        lab.shell(1, first)
        lab.pvecm(1, "wait-quorum")
        self.assert_guest_on(2, [1])
        self.assert_one_cluster([1, 2, 3])
        self.assert_guest_on(2, [1, 2, 3])
        lab.shell(1, "pvecm restore /var/lib/pve-cluster/old-*/cfs.db /etc/pve/night -yes")
        self.assertEqual(lab.run(1, "cat", "/etc/pve/night").strip(), "300")

    @harness.long_only
    def test_the_second_choice_saves_them(self):
        lab = self.first_sleeper_takes_over()
        lab.shell(3, "echo x >/etc/pve/morning")
        _, second = self.choices_after_a_boot()
        lab.shell(1, second)
        self.assert_one_cluster([1, 3])
        lab.pvecm(1, "conflict", "restore")
        self.assertEqual(lab.shell(1, "cat /etc/pve/{night,morning}").split(), ["300", "x"])

    @harness.long_only
    def test_a_power_cut_after_each_step_and_sleepers_that_vanish(self):
        lab = self.both_take_the_guest()
        lab.shell(1, "cfsd --export-pmxcfs /var/lib/pve-cluster/config.db")
        first, _ = self.choices_after_a_boot()
        steps = first.split(" && ")
        for count in range(1, steps.index("rm -f " + ORIGIN) + 1):
            lab.shell(1, " && ".join(steps[:count]))
            lab.stop_daemons(1, signal="KILL")
            self.assertEqual(self.choices_after_a_boot()[0], first)
        lab.lab("partition", "1", "2,3")
        lab.shell(1, " && ".join(steps[:2]))
        lab.shell(1, first)
        lab.wait_members([1], 20)
        self.assertNotEqual(lab.attempt(1, "pvecm", "wait-quorum", "-timeout", "15")[0], 0)
        lab.shell(1, "test ! -e /etc/pve/nodes/node1/qemu-server/100.conf")
        lab.lab("heal")
        self.assert_one_cluster([1, 2, 3])
        self.assert_guest_on(2, [1, 2, 3])


@harness.long_only
class Troubles(KeeperTest):
    def test_a_snapshot_with_memory_ends_in_one_cluster(self):
        lab = self.restore_after_a_day()
        lab.lab("partition", "1", "2,3")
        lab.start_daemons(1)
        self.assert_one_cluster([1])
        lab.lab("heal")
        self.assert_one_cluster([1, 2, 3])
        self.assert_guest_on(2, [1, 2, 3])

    def test_a_lone_keeper_waits_after_a_boot_but_not_after_an_upgrade(self):
        lab = self.night()
        lab.stop_daemons(1)
        self.boot_keeper()
        wait_for("the reason in explain", lambda: WAITS in self.said(1, "explain"), 15)
        self.assert_one_cluster([1])
        lab.stop_daemons(1, ["totemd"])
        lab.shell(1, "rm /run/totemd.*")
        lab.shell(1, "setsid --fork %s -f </dev/null &>/dev/null" % os.path.join(harness.released(), "totemd"))
        lab.wait_members([1], 60)  # for the release, that was a boot
        for _ in range(2):
            lab.stop_daemons(1, ["totemd"])
            lab.start_daemons(1, ["totemd"])
            lab.wait_members([1], 15)

    def new_disk(self):
        lab = self.night()
        lab.stop_daemons(1)
        lab.shell(1, "find %s/var -type f -delete" % DISK)
        self.boot_keeper()
        return lab

    def test_a_new_disk_and_an_early_sleeper(self):
        self.new_disk().start_daemons(3)
        self.assert_one_cluster([1, 3])
        self.assert_guest_on(1, [1, 3])

    def test_a_new_disk_and_a_sleeper_that_starts_after_the_wait(self):
        lab = self.new_disk()
        lab.wait_members([1], 60)
        lab.start_daemons(3)
        self.assert_one_cluster([1, 3])
        self.assert_guest_on(1, [1, 3])

    def test_a_sleeper_that_knows_no_present_node(self):
        lab = self.start(2, spare=1, transport="knet", token=1000)
        self.switch_off(2)
        lab.pvecm(3, "add", lab.address(1), *lab.links(3))
        self.assert_one_cluster([1, 3])
        lab.pvecm(1, "leave", "-yes")
        self.assert_one_cluster([3])
        harness.finish([self.boot(2)], 60)
        self.assert_one_cluster([2, 3])


if __name__ == "__main__":
    unittest.main()
