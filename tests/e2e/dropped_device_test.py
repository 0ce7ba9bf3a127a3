#!/usr/bin/env python3
"""One side has removed the quorum device, and the other still gets its vote: they do not stay two clusters.

The last node is the one that is apart. Two nodes use ffsplit, and three use lms."""

import re
import time
import unittest

import changes
import sides_lab
from changes import assert_one_cluster
from harness import long_only, wait_for
from health_lab import PRINTED, SYSTEMCTL
from lab import ClusterTest
from machines import CONF, TOOLS
from sides_lab import (form_cluster, kill_services, proxmox_machines, quorum_events, start_services,
                       wait_ring, write_until_done)

WORK = "mkdir /etc/pve/work; for i in $(seq 30); do echo $i >/etc/pve/work/$i; done"
# Runs $1, and ends it and the daemons just after the file $0 has lost its device.
POWER_CUT = """daemons=$(pgrep -x 'totemd|cfsd')
$1 &
while grep -q device $0; do sleep 0.02; done
sleep 0.3
kill -KILL $daemons
kill -KILL $! || true"""
# Prints the time of each write that succeeds.
WRITER = "while sleep 0.5; do date >/etc/pve/status && cut -d' ' -f1 /proc/uptime; done 2>/dev/null"
# Proxmox's HA resets a node that cannot write for 60 s.
LONGEST_GAP = 45


class DeviceTest(ClusterTest):
    count = 2

    def begin(self, spare=0):
        lab = proxmox_machines(self, self.count, spare=1 + spare)
        *self.rest, self.last = lab.listed
        self.arbiter = self.count + 1
        form_cluster(lab, *lab.listed)
        changes.install_device_programs(lab)
        self.set_up_device(self.arbiter)
        assert_one_cluster(lab, lab.listed)

    def set_up_device(self, arbiter):
        changes.start_arbiter(self.lab[arbiter])
        self.lab[1].pvecm("qdevice", "setup", self.lab[arbiter].address(), *["-force"] * (self.count % 2))

    def remove_device(self, nodes):
        self.lab[nodes[0]].pvecm("qdevice", "remove", "-yes")
        self.lab.wait_writable(nodes, 60)

    def work_without_node_and_device(self):
        kill_services(self.lab, self.last, self.arbiter)
        self.lab.wait_members(self.rest, 90, quorate=False)
        self.remove_device(self.rest)
        self.lab[1].shell(WORK)

    def assert_one_cluster_without_device(self):
        assert_one_cluster(self.lab, self.lab.listed)
        for node in self.lab.listed:
            self.assertNotIn("device", node.read(CONF))

    def assert_work_is_kept(self, nodes):
        for node in nodes:
            self.assertEqual(self.lab[node].read("/etc/pve/work/30"), "30\n")

    def watch_writes(self):
        """Returns a check that node 1 has gone on writing."""
        self.lab.lab("start", "1", "writes", "sh", "-c", WRITER)

        def times():
            return [float(word) for word in self.lab.log_of("writes").split()]

        def check():
            count = len(times())
            wait_for("another write on node1", lambda: len(times()) > count, LONGEST_GAP)
            seen = times()
            self.assertLess(max(later - earlier for earlier, later in zip(seen, seen[1:])), LONGEST_GAP)
        wait_for("a write on node1", times, 60)
        return check


class StaleNodeOfTwo(DeviceTest):
    def boot_all(self):
        changes.start_arbiter(self.lab[self.arbiter])
        start_services(self.lab, *reversed(self.lab.listed))
        self.assert_one_cluster_without_device()
        self.assert_work_is_kept(self.lab.listed)

    def return_to_the_device_first(self):
        self.lab.partition(self.rest, [self.last])
        changes.start_arbiter(self.lab[self.arbiter])
        start_services(self.lab, self.last)
        self.lab.wait_members([self.last], 90)
        time.sleep(5)
        self.lab.heal()

    def assert_only_the_stale_node_loses_quorum(self, told_before):
        self.lab.wait_members([self.last], 60, quorate=False)
        time.sleep(sides_lab.WATCH_SECONDS)
        self.lab.wait_members([self.last], 0, quorate=False)
        self.assertNotEqual(self.lab[self.last].attempt("touch", "/etc/pve/refused")[0], 0)
        self.assertNotRegex(quorum_events(self.lab[1]).removeprefix(told_before), "quorate no|gone")
        assert_one_cluster(self.lab, self.rest)
        self.assert_work_is_kept(self.rest)

    def test_all_machines_boot_together(self):
        self.begin()
        self.work_without_node_and_device()
        kill_services(self.lab, *self.rest)
        self.boot_all()

    @long_only
    def test_the_power_fails_in_the_last_second_of_the_removal(self):
        """The hosts have the new file, and have not loaded it."""
        self.begin()
        kill_services(self.lab, self.last)
        self.lab.wait_members(self.rest, 90)
        write_until_done(self.lab[1], "alone")
        self.lab[1].shell(WORK)
        cuts = [self.lab[node].popen("sh", "-ec", POWER_CUT, CONF, "true") for node in self.rest[1:]]
        cuts.append(self.lab[1].popen("sh", "-ec", POWER_CUT, CONF, "pvecm qdevice remove -yes"))
        self.assertEqual([each.wait(120) for each in cuts], [0] * len(self.rest))
        kill_services(self.lab, *self.rest, self.arbiter)
        self.boot_all()

    @long_only
    def test_it_reaches_the_device_before_the_others(self):
        self.begin()
        self.work_without_node_and_device()
        self.return_to_the_device_first()
        self.assert_one_cluster_without_device()
        self.assert_work_is_kept(self.lab.listed)  # the other side has written nothing

    @long_only
    def test_it_was_deleted_and_reaches_the_device_before_the_others(self):
        self.begin()
        self.work_without_node_and_device()
        self.lab[1].pvecm("delnode", "node%d" % self.last)
        assert_one_cluster(self.lab, self.rest)
        told = quorum_events(self.lab[1])
        self.return_to_the_device_first()
        self.assert_only_the_stale_node_loses_quorum(told)

    def replace_the_node(self, arbiter):
        new = self.count + 2
        self.work_without_node_and_device()
        self.lab[1].pvecm("delnode", "node%d" % self.last)
        self.lab[new].pvecm("add", self.lab[1].address(), "-nodeid", str(new), *self.lab[new].links())
        self.rest.append(new)
        self.set_up_device(arbiter)
        assert_one_cluster(self.lab, self.rest)
        return quorum_events(self.lab[1])

    @long_only
    def test_it_was_replaced_and_returns_with_the_old_device(self):
        self.begin(spare=2)
        told = self.replace_the_node(arbiter=self.count + 3)
        self.return_to_the_device_first()
        self.assert_only_the_stale_node_loses_quorum(told)

    @long_only
    def test_it_was_replaced_and_finds_the_device_in_use_again(self):
        self.begin(spare=1)
        told = self.replace_the_node(self.arbiter)
        start_services(self.lab, self.last)
        self.assert_only_the_stale_node_loses_quorum(told)


@long_only
class StaleNodeOfThree(StaleNodeOfTwo):
    count = 3


@long_only
class CutOffNodeOfTwo(DeviceTest):
    """Its administrator wrongly confirms that the others are off. Node 1 works all along, by the device's vote."""

    def remove_device_behind_a_cut(self):
        self.begin()
        kill_services(self.lab, *self.rest[1:])
        self.lab.partition([1, self.arbiter], [self.last])
        self.lab.wait_members([1], 90)
        self.lab.wait_members([self.last], 90, quorate=False)
        check_writes = self.watch_writes()
        self.lab[1].shell(WORK)
        self.remove_device([self.last])
        return check_writes

    def explained(self, node):
        return " ".join(self.lab[node].attempt("pvecm", "explain")[1].split())

    def test_it_removes_the_device(self):
        check_writes = self.remove_device_behind_a_cut()
        both = [1, self.last]
        self.lab.heal()
        time.sleep(2 * sides_lab.WATCH_SECONDS)
        check_writes()
        if self.lab[1].members()[2] != tuple(both):
            node, command = wait_for("the command that ends the split", lambda: re.search(
                r"run on node ?(\d): (pvecm config apply \S+)", self.explained(1)), 60).groups()
            self.lab[int(node)].shell(command)
        wait_ring(self.lab, both)
        check_writes()
        start_services(self.lab,
                       *self.rest[1:])  # the last node has deleted its certificates, so the device cannot vote for it
        assert_one_cluster(self.lab, self.lab.listed)
        check_writes()
        self.assert_work_is_kept(self.lab.listed)

    def test_it_removes_the_device_and_the_working_node(self):
        """That node also loses quorum once, for less time than HA tolerates."""
        check_writes = self.remove_device_behind_a_cut()
        self.lab[self.last].pvecm("delnode", "node1")
        self.lab[self.last].shell("for i in $(seq 200); do echo $i >/etc/pve/busy; done")
        self.lab[self.arbiter].shell("pkill -x corosync-qnetd")
        self.lab.wait_members([1], 60, quorate=False)
        changes.start_arbiter(self.lab[self.arbiter])
        self.lab.wait_writable([1], 60)
        told = quorum_events(self.lab[1])
        self.lab.heal()
        time.sleep(2 * sides_lab.WATCH_SECONDS)
        check_writes()
        self.assertNotRegex(quorum_events(self.lab[1]).removeprefix(told), "quorate no|gone")
        self.assertNotIn("was removed from the cluster", self.lab[1].totemd.log())
        self.assert_work_is_kept([1])
        advice = wait_for("the advice", lambda: PRINTED.search(self.lab[1].attempt("pvecm", "explain")[1]), 60)
        self.assertEqual(advice["host"], "node%d" % self.last)
        self.lab[self.last].write(TOOLS + "/systemctl", SYSTEMCTL, "755")
        self.lab[self.last].shell(advice["command"])
        start_services(self.lab, *self.rest[1:])
        assert_one_cluster(self.lab, self.lab.listed)
        check_writes()
        self.assert_work_is_kept(self.lab.listed)
        self.assertIn("node1", self.lab[1].read(CONF))
        self.lab[self.last].shell("test -s /var/lib/pve-cluster/old-*/cfs.db")


class CutOffNodeOfThree(CutOffNodeOfTwo):
    count = 3


if __name__ == "__main__":
    unittest.main()
