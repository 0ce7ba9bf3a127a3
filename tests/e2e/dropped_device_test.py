#!/usr/bin/env python3
"""One side has removed the quorum device, and the other still gets its vote: they do not stay two clusters.

The last node is the one that is apart. Two nodes use ffsplit, and three use lms."""

import re
import time
import unittest

import changes
import sides_lab
from harness import long_only, wait_for
from health_lab import PRINTED, SYSTEMCTL
from machines import CONF, TOOLS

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


class DeviceTest(sides_lab.SidesTest):
    count = 2

    def begin(self, spare=0):
        self.install(self.count, spare=1 + spare)
        *self.rest, self.last = self.nodes
        self.arbiter = self.count + 1
        self.form(*self.nodes)
        changes.install_device_programs(self.lab)
        self.set_up_device(self.arbiter)
        self.assert_one_cluster(self.nodes)

    def set_up_device(self, arbiter):
        changes.start_arbiter(self.lab, arbiter)
        self.lab.pvecm(1, "qdevice", "setup", self.lab.address(arbiter), *["-force"] * (self.count % 2))

    def remove_device(self, nodes):
        self.lab.pvecm(nodes[0], "qdevice", "remove", "-yes")
        self.lab.wait_writable(nodes, 60)

    def work_without_node_and_device(self):
        self.power_off(self.last, self.arbiter)
        self.lab.wait_members(self.rest, 90, quorate=False)
        self.remove_device(self.rest)
        self.lab.shell(1, WORK)

    def assert_one_cluster_without_device(self):
        self.assert_one_cluster(self.nodes)
        for node in self.nodes:
            self.assertNotIn("device", self.lab.run(node, "cat", CONF))

    def assert_work_is_kept(self, nodes):
        for node in nodes:
            self.assertEqual(self.lab.run(node, "cat", "/etc/pve/work/30"), "30\n")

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
        changes.start_arbiter(self.lab, self.arbiter)
        self.boot(*reversed(self.nodes))
        self.assert_one_cluster_without_device()
        self.assert_work_is_kept(self.nodes)

    def return_to_the_device_first(self):
        self.cut(self.rest, [self.last])
        changes.start_arbiter(self.lab, self.arbiter)
        self.boot(self.last)
        self.lab.wait_members([self.last], 90)
        time.sleep(5)
        self.lab.lab("heal")

    def assert_only_the_stale_node_loses_quorum(self, told_before):
        self.lab.wait_members([self.last], 60, quorate=False)
        time.sleep(sides_lab.WATCH_SECONDS)
        self.lab.wait_members([self.last], 0, quorate=False)
        self.assertNotEqual(self.lab.attempt(self.last, "touch", "/etc/pve/refused")[0], 0)
        self.assertNotRegex(self.events(1).removeprefix(told_before), "quorate no|gone")
        self.assert_one_cluster(self.rest)
        self.assert_work_is_kept(self.rest)

    def test_all_machines_boot_together(self):
        self.begin()
        self.work_without_node_and_device()
        self.power_off(*self.rest)
        self.boot_all()

    @long_only
    def test_the_power_fails_in_the_last_second_of_the_removal(self):
        """The hosts have the new file, and have not loaded it."""
        self.begin()
        self.power_off(self.last)
        self.lab.wait_members(self.rest, 90)
        self.write(1, "alone")
        self.lab.shell(1, WORK)
        cuts = [self.lab.background(node, "sh", "-ec", POWER_CUT, CONF, "true") for node in self.rest[1:]]
        cuts.append(self.lab.background(1, "sh", "-ec", POWER_CUT, CONF, "pvecm qdevice remove -yes"))
        self.assertEqual([each.wait(120) for each in cuts], [0] * len(self.rest))
        self.power_off(*self.rest, self.arbiter)
        self.boot_all()

    @long_only
    def test_it_reaches_the_device_before_the_others(self):
        self.begin()
        self.work_without_node_and_device()
        self.return_to_the_device_first()
        self.assert_one_cluster_without_device()
        self.assert_work_is_kept(self.nodes)  # the other side has written nothing

    @long_only
    def test_it_was_deleted_and_reaches_the_device_before_the_others(self):
        self.begin()
        self.work_without_node_and_device()
        self.lab.pvecm(1, "delnode", "node%d" % self.last)
        self.assert_one_cluster(self.rest)
        told = self.events(1)
        self.return_to_the_device_first()
        self.assert_only_the_stale_node_loses_quorum(told)

    def replace_the_node(self, arbiter):
        new = self.count + 2
        self.work_without_node_and_device()
        self.lab.pvecm(1, "delnode", "node%d" % self.last)
        self.lab.pvecm(new, "add", self.lab.address(1), "-nodeid", str(new), *self.lab.links(new))
        self.rest.append(new)
        self.set_up_device(arbiter)
        self.assert_one_cluster(self.rest)
        return self.events(1)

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
        self.boot(self.last)
        self.assert_only_the_stale_node_loses_quorum(told)


@long_only
class StaleNodeOfThree(StaleNodeOfTwo):
    count = 3


@long_only
class CutOffNodeOfTwo(DeviceTest):
    """Its administrator wrongly confirms that the others are off. Node 1 works all along, by the device's vote."""

    def remove_device_behind_a_cut(self):
        self.begin()
        self.power_off(*self.rest[1:])
        self.cut([1, self.arbiter], [self.last])
        self.lab.wait_members([1], 90)
        self.lab.wait_members([self.last], 90, quorate=False)
        check_writes = self.watch_writes()
        self.lab.shell(1, WORK)
        self.remove_device([self.last])
        return check_writes

    def explained(self, node):
        return " ".join(self.lab.attempt(node, "pvecm", "explain")[1].split())

    def test_it_removes_the_device(self):
        check_writes = self.remove_device_behind_a_cut()
        both = [1, self.last]
        self.lab.lab("heal")
        time.sleep(2 * sides_lab.WATCH_SECONDS)
        check_writes()
        if self.lab.members(1)[2] != tuple(both):
            node, command = wait_for("the command that ends the split", lambda: re.search(
                r"run on node ?(\d): (pvecm config apply \S+)", self.explained(1)), 60).groups()
            self.lab.shell(int(node), command)
        self.wait_ring(both)
        check_writes()
        self.boot(*self.rest[1:])  # the last node has deleted its certificates, so the device cannot vote for it
        self.assert_one_cluster(self.nodes)
        check_writes()
        self.assert_work_is_kept(self.nodes)

    def test_it_removes_the_device_and_the_working_node(self):
        """That node also loses quorum once, for less time than HA tolerates."""
        check_writes = self.remove_device_behind_a_cut()
        self.lab.pvecm(self.last, "delnode", "node1")
        self.lab.shell(self.last, "for i in $(seq 200); do echo $i >/etc/pve/busy; done")
        self.lab.shell(self.arbiter, "pkill -x corosync-qnetd")
        self.lab.wait_members([1], 60, quorate=False)
        changes.start_arbiter(self.lab, self.arbiter)
        self.lab.wait_writable([1], 60)
        told = self.events(1)
        self.lab.lab("heal")
        time.sleep(2 * sides_lab.WATCH_SECONDS)
        check_writes()
        self.assertNotRegex(self.events(1).removeprefix(told), "quorate no|gone")
        self.assertNotIn("was removed from the cluster", self.lab.log(1))
        self.assert_work_is_kept([1])
        advice = wait_for("the advice", lambda: PRINTED.search(self.lab.attempt(1, "pvecm", "explain")[1]), 60)
        self.assertEqual(advice["host"], "node%d" % self.last)
        self.lab.write(self.last, TOOLS + "/systemctl", SYSTEMCTL, "755")
        self.lab.shell(self.last, advice["command"])
        self.boot(*self.rest[1:])
        self.assert_one_cluster(self.nodes)
        check_writes()
        self.assert_work_is_kept(self.nodes)
        self.assertIn("node1", self.lab.run(1, "cat", CONF))
        self.lab.shell(self.last, "test -s /var/lib/pve-cluster/old-*/cfs.db")


class CutOffNodeOfThree(CutOffNodeOfTwo):
    count = 3


if __name__ == "__main__":
    unittest.main()
