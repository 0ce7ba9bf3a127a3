#!/usr/bin/env python3
"""Outages under Proxmox VE after which the same files must remain as on pmxcfs."""

import signal
import unittest

import corosync_conf
import files
import harness
from admin_lab import HOST_CONF, override, reunite, saved_files
from files import MOUNT, STATE, hang_disk
from harness import wait_for
from lab import ClusterTest
from proxmox_lab import (GUEST, OPTION, proxmox_cluster, proxmox_with_device, run_ha, status_changes,
                         wait_regular, write_work)

# Each has its own directory, since the kernel runs one rename at a time in a directory.
KILLED_REPLACES = """cd /etc/pve; for d in d*; do
    timeout -s KILL 2 perl -MFcntl -e 'chdir shift; sysopen F, "f.tmp.$$", O_WRONLY | O_CREAT | O_EXCL;
        syswrite F, "x"; close F; rename "f.tmp.$$", "f"' $d &
done; wait"""


class WaitingWrites(ClusterTest):
    def test_a_killed_copy_does_not_empty_the_file_later(self):
        lab = self.cluster(3, corosync_conf.KNET, token=8000, quorum=OPTION)
        lab[1].write("storage.cfg", "old")
        lab.spread(1, 3)
        lab.partition([1, 2], [3])
        lab.wait_status([3], 30, writable=False)
        said = lab[3].run("sh", "-ec", "timeout 2 cp %s %s/storage.cfg || echo $?" % (HOST_CONF, MOUNT))
        self.assertEqual(said.strip(), "124")
        lab[1].write("storage.cfg", "new")
        reunite(lab)
        wait_regular(lab, [1, 2, 3])
        lab[3].write("later", "x")
        self.assertEqual(lab[3].read("storage.cfg"), "new")


class Outages(ClusterTest):
    def assert_work_stays(self):
        wait_regular(self.lab, [1, 2, 3])
        self.assertEqual([len(self.lab[node].listing("work")) for node in (1, 2, 3)], [100] * 3)

    @harness.long_only
    def test_the_majority_is_recabled_first(self):
        lab = proxmox_cluster(self, 3)
        run_ha(lab, 1, 2)
        lab.partition([1], [2], [3])
        override(lab, [3])
        write_work(lab[3])
        for node in 1, 2:
            lab[node].cannot_write()
        lab.lab("heal", "1,2", "3")
        wait_regular(lab, [1, 2])
        status_changes(lab[1])
        reunite(lab)
        self.assert_work_stays()

    def restore_two_nodes(self, meanwhile):
        lab = proxmox_cluster(self, 3)
        for node in 1, 2:
            lab[node].cfsd.stop()
            lab[node].run("cp", "-a", STATE, "/run/image")
        for node in 1, 2:
            lab[node].mount()
        wait_regular(lab, [1, 2, 3])
        meanwhile()
        lab.kill(3, 1, 2)
        for node in 1, 2:
            lab[node].shell("rm -rf {0}/* /run/cfsd*; cp -a /run/image/. {0}".format(STATE))
        lab.boot(1, 2)
        wait_regular(lab, [1, 2])

    def restart_second(self, nodes):
        for _ in range(4):
            self.lab[2].cfsd.stop()
            self.lab[2].mount()
            wait_regular(self.lab, nodes)
        self.lab[1].write("restarted", "x")

    def test_restored_nodes_boot_before_the_survivor(self):
        self.restore_two_nodes(lambda: write_work(self.lab[3]))
        self.restart_second([1, 2])
        self.lab[3].boot()
        self.assert_work_stays()
        self.assertEqual(saved_files(self.lab[1]), {"restarted": "x"})

    @harness.long_only
    def test_restored_nodes_work_and_the_third_has_seen_more_restarts(self):
        self.restore_two_nodes(lambda: self.restart_second([1, 2, 3]))
        write_work(self.lab[1])
        self.lab[3].boot()
        self.assert_work_stays()

    @harness.long_only
    def test_two_nodes_are_rebuilt_from_config_db(self):
        lab = proxmox_cluster(self, 3)
        for node in 1, 2:
            lab[node].pvecm("backup", "/run/config.db")
        write_work(lab[3])
        lab.kill(3, 1, 2)
        for node in 1, 2:
            lab[node].shell("rm -rf {0}/* /run/cfsd*; cp /run/config.db {0}".format(STATE))
        lab.boot(1, 2)
        wait_regular(lab, [1, 2])
        lab[1].write("boot", "x")
        lab[3].boot()
        self.assert_work_stays()

    def delete_guest_on_third(self):
        self.lab.partition([1, 2], [3])
        override(self.lab, [3])
        self.lab[3].run("sh", "-ec", "rm %s/%s" % (MOUNT, GUEST))
        write_work(self.lab[3])
        self.lab[1].write("nodes/node1/lrm_status", "x")

    def test_a_guest_that_the_winner_deleted_is_restored(self):
        lab = proxmox_cluster(self, 3)
        self.delete_guest_on_third()
        lab.kill(1, 2)
        lab.heal()
        lab.boot(1, 2)
        self.assert_work_stays()
        wait_for("the saved guest", lambda: GUEST in lab[3].pvecm("conflict", "show", check=False), 20)
        lab[3].pvecm("conflict", "restore", "-all", "-force")
        self.assertEqual(lab[3].read(GUEST), "memory: 512")

    def replace_cfsd(self, node, programs):
        self.lab[node].cfsd.stop()
        self.lab.programs[node] = programs
        self.lab[node].mount()
        wait_regular(self.lab, [1, 2, 3])

    @harness.long_only
    def test_two_histories_meet_halfway_through_an_upgrade(self):
        lab = proxmox_cluster(self, 3)
        for older in 1, 3:
            self.replace_cfsd(older, harness.released())
            self.delete_guest_on_third()
            reunite(lab)
            wait_regular(lab, [1, 2, 3])
            self.replace_cfsd(older, harness.BIN)
            self.assertEqual(lab[3].read(GUEST), "memory: 512")
            self.assertNotRegex(lab[older].cfsd.log(), "cannot be read|newer protocol")


class UnacknowledgedTail(ClusterTest):
    def write_stays(self, restart):
        """Node 1 stores most of 12 replaces of node 2 after their callers were killed, and after a cut."""
        self.lab[2].run("sh", "-ec", "cd %s; mkdir $(seq -f d%%g 12)" % MOUNT)
        self.lab[1].cfsd.signal(signal.SIGSTOP)
        self.lab[2].run("sh", "-ec", KILLED_REPLACES)
        self.lab.lab("partition", "1", "2,3" if restart else "2")
        if restart:
            self.lab[2].cfsd.kill()
        self.lab[1].cfsd.signal(signal.SIGCONT)
        # Fewer than half of them are kept back for the next batch; which ones depends on their order of arrival.
        wait_for("the tail", lambda: len(self.lab[1].run("sh", "-ec", "find %s/d* -name f" % MOUNT).split()) > 6, 20)
        self.lab.wait_members([2], 60)
        if restart:
            self.lab[2].mount()
        self.lab.wait_status([2], 60, writable=True, synced=[2])
        self.lab[2].write(GUEST, "acknowledged")
        reunite(self.lab)
        wait_regular(self.lab, [1, 2])
        self.assertEqual([self.lab[node].read(GUEST) for node in (1, 2)], ["acknowledged"] * 2)

    def test_with_two_node(self):
        proxmox_cluster(self, 2, OPTION + "two_node: 1")
        self.write_stays(restart=False)

    @harness.long_only
    def test_with_a_device_and_a_restart_of_the_survivor(self):
        proxmox_with_device(self)
        self.write_stays(restart=True)


@harness.long_only
class StalledMember(ClusterTest):
    def goes_on_and_is_cut_off(self, resume):
        self.lab[1].run("sh", "-ec", "mkdir -p %s/priv/lock/held" % MOUNT)
        write_work(self.lab[1])
        self.lab.partition([1], [2, 3])
        self.lab.wait_members([2], 60)
        resume()
        self.lab.wait_status([2], 40, writable=True, synced=[2])
        self.assertEqual(len(self.lab[2].listing("work")), 100)
        self.assertIn("File exists", self.lab[2].run("mkdir", MOUNT + "/priv/lock/held", check=False))

    def test_its_cfsd_stood_still(self):
        lab = proxmox_with_device(self)
        lab[2].cfsd.signal(signal.SIGSTOP)
        self.goes_on_and_is_cut_off(lambda: lab[2].cfsd.signal(signal.SIGCONT))

    def test_its_disk_stood_still(self):
        lab = proxmox_with_device(self)
        lab[2].cfsd.stop()
        lab[2].mount(env=files.SLOW_DISK)
        wait_regular(lab, [1, 2])
        lab[2].write("before", "x")
        hang_disk(lab[2], 35000)
        self.goes_on_and_is_cut_off(lambda: hang_disk(lab[2], 0))


if __name__ == "__main__":
    unittest.main()
