#!/usr/bin/env python3
"""With files_follow_quorum, a slow disk does not stop HA, and no end of cfsd loses what is in a backlog."""

import contextlib
import re
import unittest

import harness
import proxmox_lab
import slow_disk_lab
from files import BACKLOG, DATABASE, MOUNT, STATE
from harness import wait_for
from proxmox_lab import GUEST, OPTION
from slow_disk_lab import FOR_EVER, FROM_MEMORY, changer

ALL = [1, 2, 3]
WORK = {"work/%d" % number: "x" for number in range(100)}


class Stall(slow_disk_lab.SlowDiskTest):
    def test_no_end_of_cfsd_loses_a_write(self):
        self.begin(3, FROM_MEMORY)
        self.run_load()
        self.syncs_take(FOR_EVER, *ALL)
        for end in self.kill, self.stop:
            for nodes in ([1], [2, 3], ALL) if harness.FULL else [ALL]:
                self.writes_go_on(ALL)
                for node in nodes:
                    end(node)
                for node in nodes:
                    self.start(node)
                self.assert_all_writes_stay()
        self.assertEqual(self.shell(1, "stat -c %a " + BACKLOG), "600\n")
        self.syncs_take(0, *ALL)
        self.writes_go_on(ALL)
        for node in ALL:  # from memory, each further write would begin a new backlog
            self.lab.end(node, "python3")
        self.end_stall(*ALL)
        self.assert_all_writes_stay()

    def test_no_end_of_cfsd_loses_a_write_of_ha(self):
        self.begin(3)
        self.stall_and_write_as_ha({GUEST: "late"}, *ALL)
        for end in self.kill, self.stop:
            for node in ALL:
                end(node)
            for node in ALL:
                self.start(node)
            self.wait_regular(ALL)
            self.assertEqual([self.read(node, GUEST) for node in ALL], ["late"] * 3)

    def test_tools_answer_and_the_configuration_changes(self):
        self.begin(3)
        self.syncs_take(FOR_EVER, *ALL)
        self.lab.totem = "config_version: 7"
        writer = self.lab.popen(1, *changer({"corosync.conf": self.lab.conf()}))
        for node in ALL:
            wait_for("the reload", lambda: "= 7" in self.lab.tool(node, "corosync-cmapctl", "totem.config_version"), 20)
        self.assertRegex(wait_for("the warning", lambda: self.problems(2).get("disk_behind"), 30),
                         r"\d\d s and \d+ changes? behind")
        self.assertRegex(self.pvecm(1, "metrics"), r"quorate_disk_behind_changes\S* [1-9]")
        self.assertRegex(self.pvecm(1, "metrics"), r"quorate_disk_behind_seconds\S* [1-9]")
        backlog = self.status(2)["backlog"]
        self.assertTrue(backlog["changes"] > 0 and backlog["seconds"] >= 10, backlog)
        self.assertIsNone(writer.poll())
        self.end_stall(*ALL)
        harness.finish([writer], 20)
        wait_for("its end", lambda: "disk_behind" not in self.problems(2), 15)
        self.wait_status(ALL, backlog={"changes": 0, "seconds": 0})

    def test_a_disk_that_turns_out_to_be_full(self):
        self.begin(3, FROM_MEMORY)
        for node in ALL:
            self.move_state_to(node, "mount -t tmpfs -o size=8m tmpfs")
        self.run_load()
        self.syncs_take(FOR_EVER, *ALL)
        self.writes_go_on(ALL)
        self.shell(1, "yes | head -c 900000 >%s/large" % MOUNT)
        for node in ALL:
            self.shell(node, "! cat /dev/zero >%s/filler" % STATE)
        self.syncs_take(0, *ALL)
        self.wait_log(1, "full")
        for node in ALL:
            self.stop(node)
        self.assertRegex(self.cfsd(1, "--store-backlog"), "are not on disk.*\nstatus 1")
        self.assertIn("status 1", self.cfsd(1, "--export-pmxcfs", "/run/export.db"))
        for node in ALL:
            self.start(node)
            self.assertEqual(len(self.read(node, "large")), 900000)
            self.shell(node, "rm %s/filler" % STATE)
        self.assert_all_writes_stay()

    def test_a_new_database_needs_few_syncs(self):
        self.begin(1)
        self.stop(1)
        self.shell(1, "rm %s*" % DATABASE)
        self.syncs_take(500, 1)
        self.start(1)
        self.wait_writable([1])

    def stop_with_backlog(self):
        self.stall_and_write_as_ha({"first": "x", GUEST: "late"}, 1)
        self.stop(1)
        self.syncs_take(0, 1)
        self.assertTrue(self.has_backlog(1))

    def test_a_shutdown_stores_the_backlog(self):
        self.begin(1)
        self.stop_with_backlog()
        self.assertEqual(self.cfsd(1, "--store-backlog"), "status 0\n")
        self.cut_power(1)
        self.boot(1)
        self.assertEqual(self.read(1, GUEST), "late")

    def test_a_config_db_that_is_put_back_after_a_stop_with_a_backlog_is_imported(self):
        def exported(node):
            return "memory: 512" in self.lab.run(node, "cat", STATE + "/config.db", check=False)
        self.begin(3)
        for node in ALL:
            self.shell(node, "touch %s/config.db" % STATE)
        for node in ALL:
            wait_for("the export", lambda: exported(node), 30)
            wait_for("its record", lambda: re.search("digest=.", self.shell(node, "cat %s/*-takeover" % STATE)), 30)
            self.shell(node, "cp -p %s/config.db /run/nightly" % STATE)
        self.stall_and_write_as_ha({GUEST: None, "late": "written-late"}, *ALL)
        for node in ALL:
            self.stop(node)
        self.syncs_take(0, *ALL)
        for node in ALL:
            self.assertTrue(self.has_backlog(node))
            self.shell(node, "cp /run/nightly %s/config.db" % STATE)
            self.start(node)
        self.wait_regular(ALL)
        for node in ALL:
            self.assertEqual(self.read(node, GUEST), "memory: 512")
            self.assertIn("imported %s/config.db" % STATE, self.log(node))
            self.shell(node, "grep -q written-late %s/backup/cfs.db.replaced.*" % STATE)

    def test_a_restored_database_does_not_take_the_backlog(self):
        self.begin(1)
        self.stop(1)
        self.shell(1, "cp %s /run/old" % DATABASE)
        self.start(1)
        self.wait_writable([1])
        self.write(1, "stored", "x")
        self.end_stall(1)
        self.stop_with_backlog()
        self.shell(1, "rm %s*; cp /run/old %s" % (DATABASE, DATABASE))
        self.start(1)
        self.wait_writable([1])
        self.assertEqual(self.read(1, GUEST), "memory: 512")
        self.assertEqual(self.saved_files(1)[GUEST], "late")
        self.assertIn("backlog_unused", self.problems(1))

    def lose_two_backlogs_and_write(self, *options):
        self.forgets = True  # from memory, one commit can hold all the work
        self.begin(3, *options)
        self.in_mount(1, "mkdir work")
        self.stall_and_write_as_ha(WORK, *ALL)
        self.lab.lab("partition", "1,2", "3")
        self.cut_power(1, 2)
        self.boot(1, 2)
        self.wait_regular([1, 2])
        self.assertEqual(self.listing(1, "work"), [])
        self.write(1, "meanwhile", "x")
        self.heal()
        self.wait_regular(ALL)

    def test_a_lost_backlog_comes_back_from_the_node_that_ran_on(self):
        self.lose_two_backlogs_and_write(FROM_MEMORY)
        self.assertEqual([len(self.listing(node, "work")) for node in ALL], [100] * 3)
        self.assertEqual(self.saved_files(1), {"meanwhile": "x"})

    def test_a_write_on_two_disks_outweighs_the_backlog_of_the_node_that_ran_on(self):
        self.lose_two_backlogs_and_write()
        self.assertEqual([self.read(node, "meanwhile") for node in ALL], ["x"] * 3)
        self.end_stall(3)
        self.assertEqual(self.saved_files(3), WORK)


class Settings(slow_disk_lab.SlowDiskTest):
    def assert_writes_wait(self):
        self.syncs_take(FOR_EVER, *self.lab.nodes())
        writer = self.lab.popen(1, "mkdir", MOUNT + "/waits")
        self.wait_log(1, "Reads go on, writes wait")
        self.assertEqual((writer.poll(), self.has_backlog(1)), (None, False))
        self.syncs_take(0, *self.lab.nodes())
        self.assertEqual(writer.wait(20), 0)

    def test_a_long_wait(self):
        self.begin(1, OPTION + "files_disk_wait: 86400000")
        self.assert_writes_wait()

    def test_without_files_follow_quorum(self):
        self.begin(1, "files_disk_wait: 0")
        self.assert_writes_wait()

    def test_a_stop_stores_what_no_write_waited_for(self):
        self.begin(1, FROM_MEMORY)
        self.work(1)
        self.stop(1)
        self.cut_power(1)
        self.boot(1)
        self.assertEqual(len(self.listing(1, "work")), 100)


@harness.long_only
class Watchdog(slow_disk_lab.SlowDiskTest):
    def setUp(self):
        self.begin(3)

    def test_slow_syncs_on_most_nodes(self):
        self.run_load("scheduler")
        self.rides_out(4000, [2, 3], 45)
        self.rides_out(4000, ALL, 45)

    def test_a_stall_on_most_nodes(self):
        self.run_load("scheduler")
        self.rides_out(FOR_EVER, [2, 3])
        self.rides_out(FOR_EVER, ALL)

    def test_ring_changes_beside_a_stall(self):
        self.run_load()
        self.syncs_take(FOR_EVER, 2)
        self.cut_power(3)
        self.only_ha_goes_on([1, 2], 20)
        self.boot(3)
        self.writes_go_on(ALL, 20)
        self.lab.lab("partition", "1,2", "3")
        self.only_ha_goes_on([1, 2], 5)
        self.heal()
        self.writes_go_on(ALL, 25)
        self.assert_gaps([1, 2], 20)
        self.assert_all_writes_stay()

    def test_a_restart_in_a_stall(self):
        self.run_load()
        self.syncs_take(FOR_EVER, *ALL)
        for node in ALL:
            self.only_ha_goes_on(ALL, 29)
            self.stop(node)
            self.start(node)
        self.only_ha_goes_on(ALL, 30)
        self.end_stall(*ALL)
        self.writes_go_on(ALL)
        self.assert_gaps(ALL, 20)
        self.assert_all_writes_stay()

    def test_frozen_filesystems(self):
        for node in ALL:
            self.move_state_to(node, "truncate -s 200M /run/image; mkfs.ext4 -q /run/image; mount -o loop /run/image")
            self.lab.stop(node)
            self.shell(node, "for path in /etc/corosync /var/lib/corosync; do cp -a --parents $path %s; "
                       "mount --bind %s$path $path; done" % (STATE, STATE))
            self.lab.start(node)
        self.wait_regular(ALL)
        self.run_load()
        with contextlib.ExitStack() as thaw:
            for node in ALL:
                self.lab.run(node, "fsfreeze", "-f", STATE)
                thaw.callback(self.lab.run, node, "fsfreeze", "-u", STATE)
            self.only_ha_goes_on(ALL, 70)
            self.assertIn("busy", self.attempt(1, "log")[1])
            self.assertIn("disk_behind", self.problems(1))
        self.writes_go_on(ALL)
        self.assert_gaps(ALL, 15)
        self.assert_all_writes_stay()


@harness.long_only
class ManyNewGuests(slow_disk_lab.SlowDiskTest):
    def create(self, *options):
        """Returns what has failed."""
        self.begin(3, *options)
        self.syncs_take(100, *ALL)
        began = harness.now()
        self.run_load("guests")
        wait_for("120 guests", lambda: all(len(self.steps(node, "guests")) == 40 for node in ALL), 300)
        failed = [result for node in ALL for _, result in self.steps(node, "guests") if result != "ok"]
        harness.record("slow disk", "120 guests " + self._testMethodName[5:],
                       "%.0f s, %d failed" % (harness.now() - began, len(failed)))
        return failed

    def test_from_memory(self):
        self.assertEqual(self.create(FROM_MEMORY), [])

    def test_on_the_disks(self):
        """A lock is held while its writes wait, so all ten tries of another node can find it taken."""
        failed = self.create()
        self.assertLessEqual(set(failed), {"ETIME"})
        self.assertLessEqual(len(failed), 6)


@harness.long_only
class TwoNodes(slow_disk_lab.SlowDiskTest, proxmox_lab.DeviceTest):
    def test_one_slow_disk_of_two(self):
        self.begin_with_device()
        self.run_load("scheduler")
        self.rides_out(4000, [2])
        self.rides_out(FOR_EVER, [2])
        self.rides_out(FOR_EVER, [1, 2])


if __name__ == "__main__":
    unittest.main()
