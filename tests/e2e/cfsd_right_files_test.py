#!/usr/bin/env python3
"""Outages under Proxmox VE after which the same files must remain as on pmxcfs."""

import signal
import unittest

import files
import harness
import proxmox_lab
from admin_lab import HOST_CONF
from files import MOUNT, STATE
from harness import OURS, wait_for
from proxmox_lab import GUEST, KNET, OPTION

# Each has its own directory, since the kernel runs one rename at a time in a directory.
KILLED_REPLACES = """cd /etc/pve; for d in d*; do
    timeout -s KILL 2 perl -MFcntl -e 'chdir shift; sysopen F, "f.tmp.$$", O_WRONLY | O_CREAT | O_EXCL;
        syswrite F, "x"; close F; rename "f.tmp.$$", "f"' $d &
done; wait"""


class WaitingWrites(proxmox_lab.ProxmoxTest):
    def test_a_killed_copy_does_not_empty_the_file_later(self):
        self.ring([OURS] * 3, quorum=OPTION, token=8000, **KNET)
        self.write(1, "storage.cfg", "old")
        self.spread(1, 3)
        self.lab.lab("partition", "1,2", "3")
        self.wait_status([3], 30, writable=False)
        said = self.shell(3, "timeout 2 cp %s %s/storage.cfg || echo $?" % (HOST_CONF, MOUNT))
        self.assertEqual(said.strip(), "124")
        self.write(1, "storage.cfg", "new")
        self.heal()
        self.wait_regular([1, 2, 3])
        self.write(3, "later", "x")
        self.assertEqual(self.read(3, "storage.cfg"), "new")


class Outages(proxmox_lab.ProxmoxTest):
    def assert_work_stays(self):
        self.wait_regular([1, 2, 3])
        self.assertEqual([len(self.listing(node, "work")) for node in (1, 2, 3)], [100] * 3)

    @harness.long_only
    def test_the_majority_is_recabled_first(self):
        self.begin(3)
        self.run_ha(1, 2)
        self.lab.lab("partition", "1", "2", "3")
        self.override([3])
        self.work(3)
        for node in 1, 2:
            self.cannot_write(node)
        self.lab.lab("heal", "1,2", "3")
        self.wait_regular([1, 2])
        self.status_changes(1)
        self.heal()
        self.assert_work_stays()

    def restore_two_nodes(self, meanwhile):
        self.begin(3)
        for node in 1, 2:
            self.stop(node)
            self.lab.run(node, "cp", "-a", STATE, "/run/image")
        for node in 1, 2:
            self.start(node)
        self.wait_regular([1, 2, 3])
        meanwhile()
        self.power_off(3, 1, 2)
        for node in 1, 2:
            self.shell(node, "rm -rf {0}/* /run/cfsd*; cp -a /run/image/. {0}".format(STATE))
        self.boot(1, 2)
        self.wait_regular([1, 2])

    def restart_second(self, nodes):
        for _ in range(4):
            self.stop(2)
            self.start(2)
            self.wait_regular(nodes)
        self.write(1, "restarted", "x")

    def test_restored_nodes_boot_before_the_survivor(self):
        self.restore_two_nodes(lambda: self.work(3))
        self.restart_second([1, 2])
        self.boot(3)
        self.assert_work_stays()
        self.assertEqual(self.saved_files(1), {"restarted": "x"})

    @harness.long_only
    def test_restored_nodes_work_and_the_third_has_seen_more_restarts(self):
        self.restore_two_nodes(lambda: self.restart_second([1, 2, 3]))
        self.work(1)
        self.boot(3)
        self.assert_work_stays()

    @harness.long_only
    def test_two_nodes_are_rebuilt_from_config_db(self):
        self.begin(3)
        for node in 1, 2:
            self.pvecm(node, "backup", "/run/config.db")
        self.work(3)
        self.power_off(3, 1, 2)
        for node in 1, 2:
            self.shell(node, "rm -rf {0}/* /run/cfsd*; cp /run/config.db {0}".format(STATE))
        self.boot(1, 2)
        self.wait_regular([1, 2])
        self.write(1, "boot", "x")
        self.boot(3)
        self.assert_work_stays()

    def delete_guest_on_third(self):
        self.lab.lab("partition", "1,2", "3")
        self.override([3])
        self.shell(3, "rm %s/%s" % (MOUNT, GUEST))
        self.work(3)
        self.write(1, "nodes/node1/lrm_status", "x")

    def test_a_guest_that_the_winner_deleted_is_restored(self):
        self.begin(3)
        self.delete_guest_on_third()
        self.power_off(1, 2)
        self.lab.lab("heal")
        self.boot(1, 2)
        self.assert_work_stays()
        wait_for("the saved guest", lambda: GUEST in self.attempt(3, "conflict", "show")[1], 20)
        self.pvecm(3, "conflict", "restore", "-all", "-force")
        self.assertEqual(self.read(3, GUEST), "memory: 512")

    def replace_cfsd(self, node, programs):
        self.stop(node)
        self.lab.programs[node] = programs
        self.start(node)
        self.wait_regular([1, 2, 3])

    @harness.long_only
    def test_two_histories_meet_halfway_through_an_upgrade(self):
        self.begin(3)
        for older in 1, 3:
            self.replace_cfsd(older, harness.released())
            self.delete_guest_on_third()
            self.heal()
            self.wait_regular([1, 2, 3])
            self.replace_cfsd(older, harness.BIN)
            self.assertEqual(self.read(3, GUEST), "memory: 512")
            self.assertNotRegex(self.log(older), "cannot be read|newer protocol")


class UnacknowledgedTail(proxmox_lab.DeviceTest):
    def write_stays(self, restart):
        """Node 1 stores most of 12 replaces of node 2 after their callers were killed, and after a cut."""
        self.shell(2, "cd %s; mkdir $(seq -f d%%g 12)" % MOUNT)
        self.signal(1, signal.SIGSTOP)
        self.shell(2, KILLED_REPLACES)
        self.lab.lab("partition", "1", "2,3" if restart else "2")
        if restart:
            self.kill(2)
        self.signal(1, signal.SIGCONT)
        # Fewer than half of them are kept back for the next batch; which ones depends on their order of arrival.
        wait_for("the tail", lambda: len(self.shell(1, "find %s/d* -name f" % MOUNT).split()) > 6, 20)
        self.lab.wait_members([2], 60)
        if restart:
            self.start(2)
        self.wait_status([2], 60, writable=True, synced=[2])
        self.write(2, GUEST, "acknowledged")
        self.heal()
        self.wait_regular([1, 2])
        self.assertEqual([self.read(node, GUEST) for node in (1, 2)], ["acknowledged"] * 2)

    def test_with_two_node(self):
        self.begin(2, OPTION + "two_node: 1")
        self.write_stays(restart=False)

    @harness.long_only
    def test_with_a_device_and_a_restart_of_the_survivor(self):
        self.begin_with_device()
        self.write_stays(restart=True)


@harness.long_only
class StalledMember(proxmox_lab.DeviceTest):
    def goes_on_and_is_cut_off(self, resume):
        self.shell(1, "mkdir -p %s/priv/lock/held" % MOUNT)
        self.work(1)
        self.lab.lab("partition", "1", "2,3")
        self.lab.wait_members([2], 60)
        resume()
        self.wait_status([2], 40, writable=True, synced=[2])
        self.assertEqual(len(self.listing(2, "work")), 100)
        self.assertIn("File exists", self.lab.run(2, "mkdir", MOUNT + "/priv/lock/held", check=False))

    def test_its_cfsd_stood_still(self):
        self.begin_with_device()
        self.signal(2, signal.SIGSTOP)
        self.goes_on_and_is_cut_off(lambda: self.signal(2, signal.SIGCONT))

    def test_its_disk_stood_still(self):
        self.begin_with_device()
        self.stop(2)
        self.start(2, env=files.SLOW_DISK)
        self.wait_regular([1, 2])
        self.write(2, "before", "x")
        self.hang_disk(2, 35000)
        self.goes_on_and_is_cut_off(lambda: self.hang_disk(2, 0))


if __name__ == "__main__":
    unittest.main()
