#!/usr/bin/env python3
"""The removed node of a pair boots. It must leave qnetd, which decides nothing while two node lists differ."""

import re
import unittest

import changes
import sides_lab
from harness import long_only, wait_for
from machines import CONF, SHARED_CONF, TOOLS
from third_vote_lab import QDEVICE

SURVIVOR, REMOVED, ARBITER, NEW = 1, 2, 3, 4


class RemovedNode(sides_lab.SidesTest):
    def begin(self, spare=0):
        self.install(2, spare=1 + spare)
        self.form(*self.nodes)
        changes.install_device_programs(self.lab)
        changes.start_arbiter(self.lab, ARBITER)
        self.lab.pvecm(SURVIVOR, "qdevice", "setup", self.lab.address(ARBITER))
        self.assert_one_cluster(self.nodes)

    def remove_dead_node(self):
        self.begin()
        self.power_off(REMOVED)
        self.lab.wait_members([SURVIVOR], 60)
        self.lab.wait_writable([SURVIVOR], 60)
        self.lab.pvecm(SURVIVOR, "delnode", "node%d" % REMOVED)
        self.wait_clients(SURVIVOR)

    def wait_clients(self, *nodes):
        def clients():
            return sorted(map(int, re.findall(r"Node ID (\d+):", self.lab.shell(ARBITER, "corosync-qnetd-tool -l"))))
        wait_for("qnetd to have the clients %s" % list(nodes), lambda: clients() == list(nodes), 30)

    def boot_apart(self, *members):
        self.cut(members, [REMOVED])
        self.boot(REMOVED)
        self.wait_clients(*sorted([*members, REMOVED]))

    def learn_of_removal(self):
        self.lab.lab("heal")
        wait_for("the news of the removal", lambda: "was removed from the cluster" in self.lab.log(REMOVED), 60)

    def assert_device_is_refused(self):
        # The old one keeps its lock file for a moment after it has left qnetd.
        wait_for("the end of its corosync-qdevice", lambda: not self.lab.runs(REMOVED, QDEVICE), 30)
        status, out, err = self.lab.attempt(REMOVED, "timeout", "20", TOOLS + "/corosync-qdevice", "-f")
        self.assertEqual(status, 1, out + err)
        self.assertIn("Can't register votequorum device. Error CS_ERR_ACCESS", out + err)

    def assert_survivor_can_reboot(self):
        self.power_off(SURVIVOR)
        self.boot(SURVIVOR)
        self.assert_one_cluster([SURVIVOR])
        self.wait_clients(SURVIVOR)

    def test_it_reaches_qnetd_before_the_survivor(self):
        """Its corosync-qdevice then waits for a decision, and sends totemd no request that could fail."""
        self.remove_dead_node()
        self.boot_apart(SURVIVOR)
        self.learn_of_removal()
        self.wait_clients(SURVIVOR)
        self.assert_device_is_refused()
        self.assert_survivor_can_reboot()

    @long_only
    def test_it_reaches_both_at_once(self):
        self.remove_dead_node()
        self.boot(REMOVED)
        self.learn_of_removal()
        self.assert_survivor_can_reboot()

    @long_only
    def test_it_has_taken_the_vote_while_the_survivor_was_off(self):
        self.remove_dead_node()
        self.power_off(SURVIVOR)
        self.boot(REMOVED)
        self.lab.wait_members([REMOVED], 60)
        self.boot(SURVIVOR)
        self.assert_one_cluster([SURVIVOR])
        self.wait_clients(SURVIVOR)

    @long_only
    def test_it_was_replaced_under_an_override_and_the_device_was_set_up_again(self):
        self.begin(spare=1)
        self.power_off(REMOVED, ARBITER)
        self.lab.wait_members([SURVIVOR], 90, quorate=False)
        self.lab.pvecm(SURVIVOR, "qdevice", "remove", "-yes")
        self.lab.wait_writable([SURVIVOR], 60)
        self.lab.pvecm(SURVIVOR, "delnode", "node%d" % REMOVED)
        self.lab.pvecm(NEW, "add", self.lab.address(SURVIVOR), "-nodeid", str(NEW), *self.lab.links(NEW))
        changes.start_arbiter(self.lab, ARBITER)
        self.lab.pvecm(SURVIVOR, "qdevice", "setup", self.lab.address(ARBITER))
        self.boot_apart(SURVIVOR, NEW)
        self.learn_of_removal()
        self.wait_clients(SURVIVOR, NEW)

    @long_only
    def test_it_is_listed_again_while_its_totemd_runs(self):
        self.remove_dead_node()
        self.boot(REMOVED)
        self.learn_of_removal()
        self.assert_device_is_refused()
        version = changes.version_of(self.lab.run(SURVIVOR, "cat", SHARED_CONF))
        both = re.sub(r"config_version: \d+", "config_version: %d" % (version + 1), self.lab.run(REMOVED, "cat", CONF))
        self.lab.write(SURVIVOR, "/run/both.conf", both)
        self.lab.run(SURVIVOR, "cp", "/run/both.conf", SHARED_CONF)
        self.wait_ring(self.nodes)
        self.lab.shell(REMOVED, "setsid --fork corosync-qdevice -f </dev/null >/dev/null 2>&1")
        self.wait_clients(SURVIVOR, REMOVED)
        self.assert_one_cluster(self.nodes)
        self.power_off(SURVIVOR)
        self.lab.wait_members([REMOVED], 60)


if __name__ == "__main__":
    unittest.main()
