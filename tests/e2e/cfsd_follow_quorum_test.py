#!/usr/bin/env python3
"""As under Proxmox VE: encrypted knet, HA's status files all the time, and files_follow_quorum."""

import re
import signal
import time
import unittest

import harness
from admin_lab import HOST_CONF, files_report, override, reunite, saved_files, shut_down
from files import MOUNT
from harness import PVECM, wait_for
from lab import ClusterTest
from proxmox_lab import (GUEST, OPTION, problems_of, proxmox_cluster, proxmox_with_device,
                         run_ha, status_changes, wait_regular, write_work)


class TwoHistories(ClusterTest):
    def test_a_running_majority_keeps_its_guests(self):
        lab = proxmox_cluster(self, 3, quorum="")
        self.assertIn("files_follow_quorum: no (the default without Proxmox VE)", lab[1].pvecm("status"))
        run_ha(lab, 1, 2)
        status_changes(lab[1])
        lab.partition([1, 2], [3])
        override(lab, [3])
        lab[3].run("sh", "-ec", "rm %s/%s" % (MOUNT, GUEST))
        write_work(lab[3])
        status_changes(lab[1])
        reunite(lab)
        wait_regular(lab, [1, 2, 3])
        self.assertEqual([lab[node].read(GUEST) for node in (1, 2, 3)], ["memory: 512"] * 3)
        self.assertEqual(saved_files(lab[1])["work/100"], "100\n")

    def test_an_idle_majority_is_told_what_it_lost(self):
        lab = proxmox_cluster(self, 3)
        wait_for("the history", lambda: "100.conf@" in lab[1].pvecm("log", check=False), 20)
        lab.partition([1, 2], [3])
        override(lab, [3])
        lab[3].run("sh", "-ec", "rm %s/%s" % (MOUNT, GUEST))
        reunite(lab)
        wait_regular(lab, [1, 2, 3])
        self.assertIn("0 replaced, 1 removed", problems_of(lab[1])["override_kept"])
        wait_for("the removal", lambda: "removed" in lab[1].pvecm("log", GUEST), 20)
        lab[1].pvecm("revert", re.findall(r"\S+@\d+", lab[1].pvecm("log", GUEST))[-1])
        self.assertEqual(lab[1].read(GUEST), "memory: 512")

    def long_work(self):
        lab = proxmox_cluster(self, 3)
        lab.kill(3)
        lab[1].write("last", "x")
        lab.kill(1, 2)
        lab[3].boot()
        override(lab, [3])
        write_work(lab[3])
        lab.kill(3)

    def assert_work_stays(self, nodes):
        wait_regular(self.lab, nodes)
        self.assertEqual([len(self.lab[node].listing("work")) for node in nodes], [100] * len(nodes))

    def test_the_others_boot_first(self):
        self.long_work()
        self.lab.boot(1, 2)
        run_ha(self.lab, 1, 2)
        self.lab.wait_writable([1, 2], 20)
        status_changes(self.lab[1])
        self.lab[3].boot()
        self.assert_work_stays([1, 2, 3])

    @harness.long_only
    def test_the_survivor_reboots_with_a_repaired_node(self):
        self.long_work()
        self.lab.boot(1, 3)
        self.assert_work_stays([1, 3])

    @harness.long_only
    def test_the_working_one_of_two_reboots(self):
        lab = proxmox_cluster(self, 2, OPTION + "two_node: 1\nwait_for_all: 0")
        lab.partition([1], [2])
        run_ha(lab, 1)
        lab.wait_status([2], writable=True, synced=[2])
        write_work(lab[2])
        lab.kill(2)
        lab[2].boot()
        reunite(lab)
        self.assert_work_stays([1, 2])

    @harness.long_only
    def test_both_of_two_lower_the_votes(self):
        lab = proxmox_cluster(self, 2)
        lab.partition([1], [2])
        for node in 1, 2:
            override(lab, [node])
            lab[node].write(GUEST, "of node %d" % node)
        write_work(lab[2])
        reunite(lab)
        self.assert_work_stays([1, 2])
        self.assertEqual(saved_files(lab[2]), {GUEST: "of node 1"})


class Device(ClusterTest):
    def writes_alone(self, node, seconds=15):
        """Within that time of quorum."""
        wait_for("quorum", lambda: self.lab[node].outcome(PVECM, "status")[0] == 0, 90)
        self.lab.wait_status([node], seconds, writable=True, automatic_override=True)
        self.lab[node].write(GUEST, "of node %d" % node)

    def rejoins(self, node, survivor):
        self.lab[node].boot()
        wait_regular(self.lab, [1, 2])
        self.assertEqual(self.lab[node].read(GUEST), "of node %d" % survivor)
        self.assertEqual(files_report(self.lab[node])["saved"], [])

    def test_both_lose_power_and_one_returns(self):
        lab = proxmox_with_device(self)
        self.assertIn("files_follow_quorum: yes (set in corosync.conf)", lab[1].pvecm("status"))
        self.assertIn("files_follow_quorum: yes (set in corosync.conf)", lab[1].pvecm("config", "check", HOST_CONF))
        lab.kill(1, 2)
        lab[2].boot()
        self.writes_alone(2)
        self.assertIn("node1", problems_of(lab[2])["no_replica_quorum"])
        self.rejoins(1, 2)
        self.assertNotIn("no_replica_quorum", problems_of(lab[2]))

    @harness.long_only
    def test_an_outdated_node_writes_alone_and_no_override_is_blamed(self):
        lab = proxmox_with_device(self)
        lab.kill(2)
        lab.wait_status([1], 60, writable=True, synced=[1])
        lab[1].write("missed", "x")
        lab.kill(1)
        lab[2].boot()
        self.writes_alone(2)
        write_work(lab[2])
        lab[1].boot()
        wait_regular(lab, [1, 2])
        wait_for("the warning", lambda: "override_kept" in problems_of(lab[1]), 15)
        said = " ".join(lab[1].run(harness.client("totemctl"), "explain", check=False).split())
        self.assertNotIn("override", said)
        self.assertIn("wrote without a majority of cfsd, and without the latest changes of node1", said)
        self.assertIn("see 'A witness or a quorum device'", said)

    @harness.long_only
    def test_one_dies_while_the_switch_is_gone(self):
        lab = proxmox_with_device(self)
        lab.partition([1], [2], [3])
        lab.kill(1)
        lab.wait_status([2], 60, obstacle="no-quorum")
        time.sleep(8)  # the outage lasts as long as time alone can count
        lab.heal()
        self.writes_alone(2, 5)
        self.rejoins(1, 2)

    def test_the_other_cfsd_hangs(self):
        lab = proxmox_with_device(self)
        run_ha(lab, 2)
        for turn in range(3 if harness.FULL else 1):
            lab[1].cfsd.signal(signal.SIGSTOP)
            lab.wait_status([2], 15, writable=True, automatic_override=True)
            lab[2].write(GUEST, "turn %d" % turn)
            lab[1].cfsd.signal(signal.SIGCONT)
            wait_regular(lab, [1, 2])
            self.assertEqual(lab[1].read(GUEST), "turn %d" % turn)

    @harness.long_only
    def test_the_last_man_with_lms(self):
        lab = proxmox_with_device(self, 3, "lms")
        for node in 1, 2:
            shut_down(lab[node])
            lab[node].kill("corosync-qdevice", wait=False)
            lab.wait_members(list(range(node + 1, 4)), 40)
        self.writes_alone(3)
        lab.kill(3)
        lab[3].boot()
        self.writes_alone(3)


class Locks(ClusterTest):
    @harness.long_only
    def test_a_dead_nodes_lock_is_removed_in_local_mode(self):
        lab = proxmox_cluster(self, 2)
        lab[2].run("sh", "-ec", "mkdir -p %s/priv/lock/held" % MOUNT)
        lab.spread(2, 1)
        self.assertIn("Permission denied", lab[1].run("rmdir", MOUNT + "/priv/lock/held", check=False))
        lab.kill(2)
        lab[1].cfsd.stop()
        lab[1].mount("-l")
        lab[1].run("sh", "-ec", "rmdir %s/priv/lock/held" % MOUNT)
        self.assertEqual(lab[1].listing("priv/lock"), [])


if __name__ == "__main__":
    unittest.main()
