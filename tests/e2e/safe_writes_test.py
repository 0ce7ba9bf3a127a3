#!/usr/bin/env python3
"""On slow disks, no power cut takes an acknowledged write, and the writes that wait cost HA no node.

QUORATE_SEED=N: the power cuts of an earlier run; its times differ, so the outcome may.
"""

import collections
import json
import os
import random
import time
import unittest

import harness
import proxmox_lab
import slow_disk_lab
from files import MOUNT
from harness import wait_for
from proxmox_lab import GUEST
from slow_disk_lab import FOR_EVER

LOAD = os.path.join(os.path.dirname(os.path.abspath(__file__)), "busy_load.py")
ALL = [1, 2, 3]
STATUS = "nodes/node1/lrm_status"


class BusyTest(slow_disk_lab.SlowDiskTest):
    forgets = True

    def start_load(self, node, *roles, number=""):
        self.lab.lab("start", str(node), "load%d" % node, "env", "ROUND=%s" % number, "python3", LOAD, *roles)

    def results(self, role):
        return [result for node in self.lab.nodes() for _, result in self.steps(node, role)]


class Stories(BusyTest):
    def lose_two_backlogs(self, restart):
        """Node 3 has more changes on its disk than the others will have made when it returns."""
        self.begin(3)
        self.syncs_take(FOR_EVER, 1, 2)
        if restart:
            self.kill(3)
            self.start(3)
            self.wait_regular(ALL)
        self.in_mount(3, "for i in $(seq 50); do echo $i >%s; done" % STATUS)
        self.cut_power_at_once(*ALL)
        self.boot(1, 2)
        self.wait_regular([1, 2])
        self.write(1, GUEST, "stored on two disks")
        self.boot(3)
        self.wait_regular(ALL)
        self.assertEqual([self.read(node, GUEST) for node in ALL], ["stored on two disks"] * 3)

    def test_a_guest_on_two_disks_outweighs_what_only_the_third_has_stored(self):
        self.lose_two_backlogs(restart=False)

    def test_the_same_after_an_epoch_that_the_two_have_forgotten(self):
        self.lose_two_backlogs(restart=True)

    def assert_a_write_waits(self):
        self.syncs_take(FOR_EVER, 2, 3)
        writer = self.lab.popen(1, "mkdir", MOUNT + "/waits")
        wait_for("the change", lambda: "waits" in self.listing(2), 15)
        self.write(1, STATUS, "HA goes on")
        wait_for("the slow disks", lambda: "wait for the disk under cfsd's database on node2 and node3"
                 in self.attempt(1, "explain")[1], 15)
        self.assertIsNone(writer.poll())
        self.syncs_take(0, 3)
        self.assertEqual(writer.wait(20), 0)
        self.assertFalse(self.files_status(1)["backlogs_count_as_disks"])

    def test_explain_names_the_disks_that_a_write_waits_for(self):
        self.begin(3)
        self.assert_a_write_waits()

    def test_on_corosync(self):
        self.ring([harness.PEERS] * 3, quorum=proxmox_lab.OPTION)
        self.add_guest(*ALL)
        self.assert_a_write_waits()

    @harness.long_only
    def test_beside_the_last_release(self):
        self.begin(3)
        self.stop(3)
        self.lab.programs[3] = harness.released()
        self.start(3)
        self.wait_regular(ALL)
        self.assert_a_write_waits()
        self.assert_the_release_waits_too()

    @harness.long_only
    def test_beside_the_last_release_on_corosync(self):
        self.ring([harness.PEERS] * 3, quorum=proxmox_lab.OPTION)
        self.add_guest(*ALL)
        self.stop(3)
        self.lab.programs[3] = harness.released()
        self.start(3)
        self.wait_regular(ALL)
        self.assert_a_write_waits()
        self.assert_the_release_waits_too()

    def assert_the_release_waits_too(self):
        """It would acknowledge from memory if it took a member for an older release."""
        for node in 1, 3:
            status = self.lab.run(node, harness.released() + "/pvecm", "status", "--json")
            self.assertFalse(json.loads(status)["files"]["backlogs_count_as_disks"])


@harness.busy
class PowerCuts(BusyTest, proxmox_lab.DeviceTest):
    def boot(self, *nodes):
        (proxmox_lab.DeviceTest if len(self.lab.nodes()) == 2 else proxmox_lab.ProxmoxTest).boot(self, *nodes)

    def cut_under_load(self, draw, number, count):
        """Returns how many files were acknowledged."""
        nodes = self.lab.nodes()
        self.in_mount(1, "mkdir round%d; printf 0 >round%d/sum" % (number, number))
        self.spread(1, *nodes)
        before = {node: len(self.steps(node, "sum")) for node in nodes}
        known = set(self.results("created"))
        self.syncs_take(100, *nodes)
        for node in nodes:
            self.start_load(node, "creator:3", "adder", "saver:2", number=number)
        wait_for("writes", lambda: len(set(self.results("created")) - known) >= 30, 60)
        if draw.random() < 0.5:
            self.syncs_take(FOR_EVER, *draw.sample(nodes, draw.randint(1, len(nodes))))
        time.sleep(draw.uniform(0, 2))
        off = draw.sample(nodes, count)
        self.cut_power_at_once(*off)
        self.boot_again(off)
        self.syncs_take(0, *nodes)
        self.wait_regular(nodes)
        for node in nodes:
            self.lab.end(node, "python3")
        created = {name for name in set(self.results("created")) - known if name.startswith("node")}
        sums = [int(each) for node in nodes for _, each in self.steps(node, "sum")[before[node]:] if each.isdigit()]
        self.assert_kept("round%d" % number, created, sums)
        return len(created)

    def boot_again(self, off):
        """Of three nodes, two write first, so that the third cannot make up for what they have lost."""
        if len(self.lab.nodes()) == 2 or len(off) == 1:
            self.boot(*off)
            return
        self.lab.lab("partition", "%d,%d" % tuple(off[:2]), str(6 - sum(off[:2])))
        self.boot(*off)
        self.wait_regular(sorted(off[:2]))
        self.write(off[0], GUEST, "after the cut")
        self.heal()

    def assert_kept(self, folder, created, sums):
        self.assertEqual([each for each, times in collections.Counter(sums).items() if times > 1], [])
        for node in self.lab.nodes():
            self.write(node, GUEST, "in step")
            found = self.in_mount(node, "find %s -name 'node*' ! -name '*.tmp.*' -exec cat {} +" % folder)
            self.assertEqual(created - set(found.split()), set(), "lost on node %d" % node)
            self.assertGreaterEqual(int(self.read(node, folder + "/sum")), max(sums, default=0))
        # A second after a writer was killed, its node shows the temporary file to the others. Nothing else may appear.
        remove = "rm -r {0} && echo gone || test -z \"$(find {0} -type f ! -name '*.tmp.*')\"".format(folder)
        wait_for("the removal of " + folder, lambda: self.in_mount(1, remove), 10)

    def play(self):
        draw, size = random.Random(harness.seed()), len(self.lab.nodes())
        rounds = 30 if harness.FULL else 2
        for node in self.lab.nodes():
            self.start_load(node)
        written = sum(self.cut_under_load(draw, number, size - number % size) for number in range(rounds))
        harness.record("safe writes", self._testMethodName[5:], "%d cuts, %d files, none lost" % (rounds, written))

    def test_three_nodes(self):
        self.begin(3)
        self.play()

    @harness.long_only
    def test_a_pair(self):
        self.begin_with_device()
        self.play()


@harness.busy
class Watchdog(BusyTest):
    """Node 1 has the manager, and the 30 programs that write guests."""

    OTHERS = ("agent", "key:2", "settings:2", "resources", "storage:2")

    def ride_out(self, sync_ms):
        nodes, seconds = self.lab.nodes(), 90 if harness.FULL else 45
        self.in_mount(1, "mkdir -p nodes/dead/qemu-server; cd nodes/dead/qemu-server; touch $(seq -f %g.conf 900 939)")
        for node in nodes:
            self.start_load(node, *self.OTHERS, *["manager", "guest:30"] * (node == 1))
        wait_for("HA", lambda: self.renewals(1, "manager") and all(self.renewals(node, "agent") for node in nodes), 60)
        self.syncs_take(sync_ms, *nodes)
        time.sleep(seconds / 9)
        self.shell(1, "touch /run/load.recover")
        time.sleep(seconds * 8 / 9)
        self.syncs_take(0, *nodes)
        wait_for("the recovery", lambda: len(self.results("recovery")) == 40, 60)
        for node in nodes:
            self.shell(node, "touch /run/load.stop")
        wait_for("the programs' end", lambda: len(self.results("ended")) == 30 + 7 * len(nodes), 60)
        gap = self.longest_gap(nodes)
        harness.record("safe writes", "%s %s" % (type(self).__name__, self._testMethodName[5:]),
                       "longest gap %.1f s" % gap)
        self.assertLess(gap, 45)
        self.assertEqual(set(self.results("recovery") + self.results("agent") + self.results("manager")), {"ok"})
        self.assertNotIn("ETIMEDOUT", self.results("guest") + self.results("key") + self.results("resources"))
        wait_for("no lock but HA's", lambda: set(self.listing(1, "priv/lock")) == {
            "ha_manager_lock", *("ha_agent_node%d_lock" % node for node in nodes)}, 15)


class ThreeNodes(Watchdog):
    def setUp(self):
        self.begin(3)

    def test_a_stall(self):
        self.ride_out(FOR_EVER)

    @harness.long_only
    def test_slow_syncs(self):
        self.ride_out(2000)


@harness.long_only
class Pair(ThreeNodes, proxmox_lab.DeviceTest):
    def setUp(self):
        self.begin_with_device()


@harness.long_only
class BesideTheLastRelease(ThreeNodes):
    def setUp(self):
        self.begin(3)
        self.shut_down(3)
        self.lab.programs[3] = harness.released()
        self.boot(3)
        self.wait_regular(ALL)


if __name__ == "__main__":
    unittest.main()
