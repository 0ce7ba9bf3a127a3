#!/usr/bin/env python3
"""The removed node of a pair boots. It must leave qnetd, which decides nothing while two node lists differ."""

import re
import unittest

import changes
from changes import assert_one_cluster
from harness import long_only, wait_for
from lab import ClusterTest
from machines import CONF, SHARED_CONF, TOOLS
from sides_lab import form_cluster, kill_services, proxmox_machines, start_services, wait_ring
from third_vote_lab import QDEVICE

SURVIVOR, REMOVED, ARBITER, NEW = 1, 2, 3, 4


class RemovedNode(ClusterTest):
    def begin(self, spare=0):
        lab = proxmox_machines(self, 2, spare=1 + spare)
        form_cluster(lab, *lab.listed)
        changes.install_device_programs(lab)
        changes.start_arbiter(lab[ARBITER])
        lab[SURVIVOR].pvecm("qdevice", "setup", lab[ARBITER].address())
        assert_one_cluster(lab, lab.listed)

    def remove_dead_node(self):
        self.begin()
        kill_services(self.lab, REMOVED)
        self.lab.wait_members([SURVIVOR], 60)
        self.lab.wait_writable([SURVIVOR], 60)
        self.lab[SURVIVOR].pvecm("delnode", "node%d" % REMOVED)
        self.wait_clients(SURVIVOR)

    def wait_clients(self, *nodes):
        def clients():
            return sorted(map(int, re.findall(r"Node ID (\d+):", self.lab[ARBITER].shell("corosync-qnetd-tool -l"))))
        wait_for("qnetd to have the clients %s" % list(nodes), lambda: clients() == list(nodes), 30)

    def boot_apart(self, *members):
        self.lab.partition(members, [REMOVED])
        start_services(self.lab, REMOVED)
        self.wait_clients(*sorted([*members, REMOVED]))

    def learn_of_removal(self):
        self.lab.heal()
        wait_for("the news of the removal", lambda: "was removed from the cluster" in self.lab[REMOVED].totemd.log(),
                 60)

    def assert_device_is_refused(self):
        # The old one keeps its lock file for a moment after it has left qnetd.
        wait_for("the end of its corosync-qdevice", lambda: not self.lab[REMOVED].runs(QDEVICE), 30)
        status, out, err = self.lab[REMOVED].attempt("timeout", "20", TOOLS + "/corosync-qdevice", "-f")
        self.assertEqual(status, 1, out + err)
        self.assertIn("Can't register votequorum device. Error CS_ERR_ACCESS", out + err)

    def assert_survivor_can_reboot(self):
        kill_services(self.lab, SURVIVOR)
        start_services(self.lab, SURVIVOR)
        assert_one_cluster(self.lab, [SURVIVOR])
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
        start_services(self.lab, REMOVED)
        self.learn_of_removal()
        self.assert_survivor_can_reboot()

    @long_only
    def test_it_has_taken_the_vote_while_the_survivor_was_off(self):
        self.remove_dead_node()
        kill_services(self.lab, SURVIVOR)
        start_services(self.lab, REMOVED)
        self.lab.wait_members([REMOVED], 60)
        start_services(self.lab, SURVIVOR)
        assert_one_cluster(self.lab, [SURVIVOR])
        self.wait_clients(SURVIVOR)

    @long_only
    def test_it_was_replaced_under_an_override_and_the_device_was_set_up_again(self):
        self.begin(spare=1)
        kill_services(self.lab, REMOVED, ARBITER)
        self.lab.wait_members([SURVIVOR], 90, quorate=False)
        self.lab[SURVIVOR].pvecm("qdevice", "remove", "-yes")
        self.lab.wait_writable([SURVIVOR], 60)
        self.lab[SURVIVOR].pvecm("delnode", "node%d" % REMOVED)
        self.lab[NEW].pvecm("add", self.lab[SURVIVOR].address(), "-nodeid", str(NEW), *self.lab[NEW].links())
        changes.start_arbiter(self.lab[ARBITER])
        self.lab[SURVIVOR].pvecm("qdevice", "setup", self.lab[ARBITER].address())
        self.boot_apart(SURVIVOR, NEW)
        self.learn_of_removal()
        self.wait_clients(SURVIVOR, NEW)

    @long_only
    def test_it_is_listed_again_while_its_totemd_runs(self):
        self.remove_dead_node()
        start_services(self.lab, REMOVED)
        self.learn_of_removal()
        self.assert_device_is_refused()
        version = changes.version_of(self.lab[SURVIVOR].read(SHARED_CONF))
        both = re.sub(r"config_version: \d+", "config_version: %d" % (version + 1), self.lab[REMOVED].read(CONF))
        self.lab[SURVIVOR].write("/run/both.conf", both)
        self.lab[SURVIVOR].run("cp", "/run/both.conf", SHARED_CONF)
        wait_ring(self.lab, self.lab.listed)
        self.lab[REMOVED].shell("setsid --fork corosync-qdevice -f </dev/null >/dev/null 2>&1")
        self.wait_clients(SURVIVOR, REMOVED)
        assert_one_cluster(self.lab, self.lab.listed)
        kill_services(self.lab, SURVIVOR)
        self.lab.wait_members([REMOVED], 60)


if __name__ == "__main__":
    unittest.main()
