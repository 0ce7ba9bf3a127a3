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
from admin_lab import files_report, reunite, shut_down
from corosync_conf import UDPU
from files import MOUNT
from harness import wait_for
from lab import ClusterTest
from proxmox_lab import GUEST, OPTION, add_guest, proxmox_cluster, proxmox_with_device, wait_regular
from slow_disk_lab import FORGETFUL, FOR_EVER, load_steps, longest_gap, renewals, syncs_take

LOAD = os.path.join(os.path.dirname(os.path.abspath(__file__)), "busy_load.py")
ALL = [1, 2, 3]
STATUS = "nodes/node1/lrm_status"


class BusyTest(ClusterTest):
    def start_load(self, node, *roles, number=""):
        self.lab[node].spawn("load", "env", "ROUND=%s" % number, "python3", LOAD, *roles)

    def results(self, role):
        return [result for node in self.lab for _, result in load_steps(node, role)]


class Stories(BusyTest):
    def lose_two_backlogs(self, restart):
        """Node 3 has more changes on its disk than the others will have made when it returns."""
        lab = proxmox_cluster(self, 3, **FORGETFUL)
        syncs_take(lab, FOR_EVER, 1, 2)
        if restart:
            lab[3].cfsd.kill()
            lab[3].mount()
            wait_regular(lab, ALL)
        lab[3].in_mount("for i in $(seq 50); do echo $i >%s; done" % STATUS)
        lab.power_off(*ALL)
        lab.boot(1, 2)
        wait_regular(lab, [1, 2])
        lab[1].write(GUEST, "stored on two disks")
        lab[3].boot()
        wait_regular(lab, ALL)
        self.assertEqual([lab[node].read(GUEST) for node in ALL], ["stored on two disks"] * 3)

    def test_a_guest_on_two_disks_outweighs_what_only_the_third_has_stored(self):
        self.lose_two_backlogs(restart=False)

    def test_the_same_after_an_epoch_that_the_two_have_forgotten(self):
        self.lose_two_backlogs(restart=True)

    def assert_a_write_waits(self):
        syncs_take(self.lab, FOR_EVER, 2, 3)
        writer = self.lab[1].popen("mkdir", MOUNT + "/waits")
        wait_for("the change", lambda: "waits" in self.lab[2].listing(), 15)
        self.lab[1].write(STATUS, "HA goes on")
        wait_for("the slow disks", lambda: "wait for the disk under cfsd's database on node2 and node3"
                 in self.lab[1].pvecm("explain", check=False), 15)
        self.assertIsNone(writer.poll())
        syncs_take(self.lab, 0, 3)
        self.assertEqual(writer.wait(20), 0)
        self.assertFalse(files_report(self.lab[1])["backlogs_count_as_disks"])

    def test_explain_names_the_disks_that_a_write_waits_for(self):
        proxmox_cluster(self, 3, **FORGETFUL)
        self.assert_a_write_waits()

    def test_on_corosync(self):
        self.cluster([harness.PEERS] * 3, UDPU, quorum=proxmox_lab.OPTION, **FORGETFUL)
        add_guest(self.lab, *ALL)
        self.assert_a_write_waits()

    @harness.long_only
    def test_beside_the_last_release(self):
        lab = proxmox_cluster(self, 3, **FORGETFUL)
        lab[3].cfsd.stop()
        lab.programs[3] = harness.released()
        lab[3].mount()
        wait_regular(lab, ALL)
        self.assert_a_write_waits()
        self.assert_the_release_waits_too()

    @harness.long_only
    def test_beside_the_last_release_on_corosync(self):
        lab = self.cluster([harness.PEERS] * 3, UDPU, quorum=OPTION, **FORGETFUL)
        add_guest(lab, *ALL)
        lab[3].cfsd.stop()
        lab.programs[3] = harness.released()
        lab[3].mount()
        wait_regular(lab, ALL)
        self.assert_a_write_waits()
        self.assert_the_release_waits_too()

    def assert_the_release_waits_too(self):
        """It would acknowledge from memory if it took a member for an older release."""
        for node in 1, 3:
            status = self.lab[node].run(harness.released() + "/pvecm", "status", "--json")
            self.assertFalse(json.loads(status)["files"]["backlogs_count_as_disks"])


@harness.busy
class PowerCuts(BusyTest):
    def cut_under_load(self, draw, number, count):
        """Returns how many files were acknowledged."""
        nodes = self.lab.nodes()
        self.lab[1].in_mount("mkdir round%d; printf 0 >round%d/sum" % (number, number))
        self.lab.spread(1, *nodes)
        before = {node: len(load_steps(node, "sum")) for node in nodes}
        known = set(self.results("created"))
        syncs_take(self.lab, 100, *nodes)
        for node in nodes:
            self.start_load(node, "creator:3", "adder", "saver:2", number=number)
        wait_for("writes", lambda: len(set(self.results("created")) - known) >= 30, 60)
        if draw.random() < 0.5:
            syncs_take(self.lab, FOR_EVER, *draw.sample(nodes, draw.randint(1, len(nodes))))
        time.sleep(draw.uniform(0, 2))
        off = draw.sample(nodes, count)
        self.lab.power_off(*off)
        self.boot_again(off)
        syncs_take(self.lab, 0, *nodes)
        wait_regular(self.lab, nodes)
        for node in nodes:
            node.kill("python3", wait=False)
        created = {name for name in set(self.results("created")) - known if name.startswith("node")}
        sums = [int(each) for node in nodes for _, each in load_steps(node, "sum")[before[node]:] if each.isdigit()]
        self.assert_kept("round%d" % number, created, sums)
        return len(created)

    def boot_again(self, off):
        """Of three nodes, two write first, so that the third cannot make up for what they have lost."""
        if len(self.lab.nodes()) == 2 or len(off) == 1:
            self.lab.boot(*off)
            return
        self.lab.partition(off[:2], [6 - sum(off[:2])])
        self.lab.boot(*off)
        wait_regular(self.lab, sorted(off[:2]))
        self.lab[off[0]].write(GUEST, "after the cut")
        reunite(self.lab)

    def assert_kept(self, folder, created, sums):
        self.assertEqual([each for each, times in collections.Counter(sums).items() if times > 1], [])
        for node in self.lab:
            node.write(GUEST, "in step")
            found = node.in_mount("find %s -name 'node*' ! -name '*.tmp.*' -exec cat {} +" % folder)
            self.assertEqual(created - set(found.split()), set(), "lost on node %d" % node)
            self.assertGreaterEqual(int(node.read(folder + "/sum")), max(sums, default=0))
        # A second after a writer was killed, its node shows the temporary file to the others. Nothing else may appear.
        remove = "rm -r {0} && echo gone || test -z \"$(find {0} -type f ! -name '*.tmp.*')\"".format(folder)
        wait_for("the removal of " + folder, lambda: self.lab[1].in_mount(remove), 10)

    def play(self):
        draw, size = random.Random(harness.seed()), len(self.lab.nodes())
        rounds = 30 if harness.FULL else 2
        for node in self.lab:
            self.start_load(node)
        written = sum(self.cut_under_load(draw, number, size - number % size) for number in range(rounds))
        harness.record("safe writes", self._testMethodName[5:], "%d cuts, %d files, none lost" % (rounds, written))

    def test_three_nodes(self):
        proxmox_cluster(self, 3, **FORGETFUL)
        self.play()

    @harness.long_only
    def test_a_pair(self):
        proxmox_with_device(self, **FORGETFUL)
        self.play()


@harness.busy
class Watchdog(BusyTest):
    """Node 1 has the manager, and the 30 programs that write guests."""

    OTHERS = ("agent", "key:2", "settings:2", "resources", "storage:2")

    def ride_out(self, sync_ms):
        nodes, seconds = self.lab.nodes(), 90 if harness.FULL else 45
        self.lab[1].in_mount(
            "mkdir -p nodes/dead/qemu-server; cd nodes/dead/qemu-server; touch $(seq -f %g.conf 900 939)")
        for node in nodes:
            self.start_load(node, *self.OTHERS, *["manager", "guest:30"] * (node == 1))
        wait_for("HA", lambda: renewals(self.lab[1], "manager")
                 and all(renewals(self.lab[node], "agent") for node in nodes), 60)
        syncs_take(self.lab, sync_ms, *nodes)
        time.sleep(seconds / 9)
        self.lab[1].shell("touch /run/load.recover")
        time.sleep(seconds * 8 / 9)
        syncs_take(self.lab, 0, *nodes)
        wait_for("the recovery", lambda: len(self.results("recovery")) == 40, 60)
        for node in nodes:
            self.lab[node].shell("touch /run/load.stop")
        wait_for("the programs' end", lambda: len(self.results("ended")) == 30 + 7 * len(nodes), 60)
        gap = longest_gap(self.lab, nodes)
        harness.record("safe writes", "%s %s" % (type(self).__name__, self._testMethodName[5:]),
                       "longest gap %.1f s" % gap)
        self.assertLess(gap, 45)
        self.assertEqual(set(self.results("recovery") + self.results("agent") + self.results("manager")), {"ok"})
        self.assertNotIn("ETIMEDOUT", self.results("guest") + self.results("key") + self.results("resources"))
        wait_for("no lock but HA's", lambda: set(self.lab[1].listing("priv/lock")) == {
            "ha_manager_lock", *("ha_agent_node%d_lock" % node for node in nodes)}, 15)


class ThreeNodes(Watchdog):
    def setUp(self):
        proxmox_cluster(self, 3, **FORGETFUL)

    def test_a_stall(self):
        self.ride_out(FOR_EVER)

    @harness.long_only
    def test_slow_syncs(self):
        self.ride_out(2000)


@harness.long_only
class Pair(ThreeNodes):
    def setUp(self):
        proxmox_with_device(self, **FORGETFUL)


@harness.long_only
class BesideTheLastRelease(ThreeNodes):
    def setUp(self):
        lab = proxmox_cluster(self, 3, **FORGETFUL)
        shut_down(lab[3])
        lab.programs[3] = harness.released()
        lab[3].boot()
        wait_regular(lab, ALL)


if __name__ == "__main__":
    unittest.main()
