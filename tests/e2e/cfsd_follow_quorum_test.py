#!/usr/bin/env python3
"""As under Proxmox VE: encrypted knet, HA's status files all the time, and files_follow_quorum."""

import re
import signal
import time
import unittest

import harness
import proxmox_lab
from admin_lab import HOST_CONF
from files import MOUNT
from harness import wait_for
from proxmox_lab import GUEST, OPTION


class TwoHistories(proxmox_lab.ProxmoxTest):
    def test_a_running_majority_keeps_its_guests(self):
        self.begin(3, quorum="")
        self.assertIn("files_follow_quorum: no (the default without Proxmox VE)", self.pvecm(1, "status"))
        self.run_ha(1, 2)
        self.status_changes(1)
        self.lab.lab("partition", "1,2", "3")
        self.override([3])
        self.shell(3, "rm %s/%s" % (MOUNT, GUEST))
        self.work(3)
        self.status_changes(1)
        self.heal()
        self.wait_regular([1, 2, 3])
        self.assertEqual([self.read(node, GUEST) for node in (1, 2, 3)], ["memory: 512"] * 3)
        self.assertEqual(self.saved_files(1)["work/100"], "100\n")

    def test_an_idle_majority_is_told_what_it_lost(self):
        self.begin(3)
        wait_for("the history", lambda: "100.conf@" in self.attempt(1, "log")[1], 20)
        self.lab.lab("partition", "1,2", "3")
        self.override([3])
        self.shell(3, "rm %s/%s" % (MOUNT, GUEST))
        self.heal()
        self.wait_regular([1, 2, 3])
        self.assertIn("0 replaced, 1 removed", self.problems(1)["override_kept"])
        wait_for("the removal", lambda: "removed" in self.pvecm(1, "log", GUEST), 20)
        self.pvecm(1, "revert", re.findall(r"\S+@\d+", self.pvecm(1, "log", GUEST))[-1])
        self.assertEqual(self.read(1, GUEST), "memory: 512")

    def long_work(self):
        self.begin(3)
        self.power_off(3)
        self.write(1, "last", "x")
        self.power_off(1, 2)
        self.boot(3)
        self.override([3])
        self.work(3)
        self.power_off(3)

    def assert_work_stays(self, nodes):
        self.wait_regular(nodes)
        self.assertEqual([len(self.listing(node, "work")) for node in nodes], [100] * len(nodes))

    def test_the_others_boot_first(self):
        self.long_work()
        self.boot(1, 2)
        self.run_ha(1, 2)
        self.wait_writable([1, 2])
        self.status_changes(1)
        self.boot(3)
        self.assert_work_stays([1, 2, 3])

    @harness.long_only
    def test_the_survivor_reboots_with_a_repaired_node(self):
        self.long_work()
        self.boot(1, 3)
        self.assert_work_stays([1, 3])

    @harness.long_only
    def test_the_working_one_of_two_reboots(self):
        self.begin(2, OPTION + "two_node: 1\nwait_for_all: 0")
        self.lab.lab("partition", "1", "2")
        self.run_ha(1)
        self.wait_status([2], writable=True, synced=[2])
        self.work(2)
        self.power_off(2)
        self.boot(2)
        self.heal()
        self.assert_work_stays([1, 2])

    @harness.long_only
    def test_both_of_two_lower_the_votes(self):
        self.begin(2)
        self.lab.lab("partition", "1", "2")
        for node in 1, 2:
            self.override([node])
            self.write(node, GUEST, "of node %d" % node)
        self.work(2)
        self.heal()
        self.assert_work_stays([1, 2])
        self.assertEqual(self.saved_files(2), {GUEST: "of node 1"})


class Device(proxmox_lab.DeviceTest):
    def writes_alone(self, node, seconds=15):
        """Within that time of quorum."""
        wait_for("quorum", lambda: self.attempt(node, "status")[0] == 0, 90)
        self.wait_status([node], seconds, writable=True, automatic_override=True)
        self.write(node, GUEST, "of node %d" % node)

    def rejoins(self, node, survivor):
        self.boot(node)
        self.wait_regular([1, 2])
        self.assertEqual(self.read(node, GUEST), "of node %d" % survivor)
        self.assertEqual(self.files_status(node)["saved"], [])

    def test_both_lose_power_and_one_returns(self):
        self.begin_with_device()
        self.assertIn("files_follow_quorum: yes (set in corosync.conf)", self.pvecm(1, "status"))
        self.assertIn("files_follow_quorum: yes (set in corosync.conf)",
                      self.pvecm(1, "config", "check", HOST_CONF))
        self.power_off(1, 2)
        self.boot(2)
        self.writes_alone(2)
        self.assertIn("node1", self.problems(2)["no_replica_quorum"])
        self.rejoins(1, 2)
        self.assertNotIn("no_replica_quorum", self.problems(2))

    @harness.long_only
    def test_an_outdated_node_writes_alone_and_no_override_is_blamed(self):
        self.begin_with_device()
        self.power_off(2)
        self.wait_status([1], 60, writable=True, synced=[1])
        self.write(1, "missed", "x")
        self.power_off(1)
        self.boot(2)
        self.writes_alone(2)
        self.work(2)
        self.boot(1)
        self.wait_regular([1, 2])
        wait_for("the warning", lambda: "override_kept" in self.problems(1), 15)
        said = " ".join(self.lab.run(1, harness.client("totemctl"), "explain", check=False).split())
        self.assertNotIn("override", said)
        self.assertIn("wrote without a majority of cfsd, and without the latest changes of node1", said)

    @harness.long_only
    def test_one_dies_while_the_switch_is_gone(self):
        self.begin_with_device()
        self.lab.lab("partition", "1", "2", "3")
        self.power_off(1)
        self.wait_status([2], 60, obstacle="no-quorum")
        time.sleep(8)  # the outage lasts as long as time alone can count
        self.lab.lab("heal")
        self.writes_alone(2, 5)
        self.rejoins(1, 2)

    def test_the_other_cfsd_hangs(self):
        self.begin_with_device()
        self.run_ha(2)
        for turn in range(3 if harness.FULL else 1):
            self.signal(1, signal.SIGSTOP)
            self.wait_status([2], 15, writable=True, automatic_override=True)
            self.write(2, GUEST, "turn %d" % turn)
            self.signal(1, signal.SIGCONT)
            self.wait_regular([1, 2])
            self.assertEqual(self.read(1, GUEST), "turn %d" % turn)

    @harness.long_only
    def test_the_last_man_with_lms(self):
        self.begin_with_device(3, "lms")
        for node in 1, 2:
            self.shut_down(node)
            self.lab.end(node, "corosync-qdevice")
            self.lab.wait_members(list(range(node + 1, 4)), 40)
        self.writes_alone(3)
        self.power_off(3)
        self.boot(3)
        self.writes_alone(3)


class Locks(proxmox_lab.ProxmoxTest):
    @harness.long_only
    def test_a_dead_nodes_lock_is_removed_in_local_mode(self):
        self.begin(2)
        self.shell(2, "mkdir -p %s/priv/lock/held" % MOUNT)
        self.spread(2, 1)
        self.assertIn("Permission denied", self.lab.run(1, "rmdir", MOUNT + "/priv/lock/held", check=False))
        self.power_off(2)
        self.stop(1)
        self.start(1, "-l")
        self.shell(1, "rmdir %s/priv/lock/held" % MOUNT)
        self.assertEqual(self.listing(1, "priv/lock"), [])


if __name__ == "__main__":
    unittest.main()
