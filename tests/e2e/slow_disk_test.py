#!/usr/bin/env python3
"""With files_follow_quorum, a slow disk does not stop HA, and no end of cfsd loses what is in a backlog."""

import contextlib
import re
import unittest

import harness
from admin_lab import reunite, saved_files
from files import BACKLOG, DATABASE, MOUNT, STATE
from harness import wait_for
from lab import ClusterTest
from node import Daemon
from proxmox_lab import GUEST, OPTION, problems_of, proxmox_cluster, proxmox_with_device, wait_regular, write_work
from slow_disk_lab import (FORGETFUL, FOR_EVER, FROM_MEMORY, SLOW, assert_all_writes_stay, assert_gaps, changer,
                           end_stall, has_backlog, kill_and_lose_backlog, load_steps, move_state_to, only_ha_goes_on,
                           rides_out, run_cfsd, run_load, stall_and_write_as_ha, syncs_take, writes_go_on)

ALL = [1, 2, 3]
WORK = {"work/%d" % number: "x" for number in range(100)}


class Stall(ClusterTest):
    def test_no_end_of_cfsd_loses_a_write(self):
        lab = proxmox_cluster(self, 3, FROM_MEMORY, **SLOW)
        run_load(lab)
        syncs_take(lab, FOR_EVER, *ALL)
        for end in Daemon.kill, Daemon.stop:
            for nodes in ([1], [2, 3], ALL) if harness.FULL else [ALL]:
                writes_go_on(lab, ALL)
                for node in nodes:
                    end(lab[node].cfsd)
                for node in nodes:
                    lab[node].mount()
                assert_all_writes_stay(lab)
        self.assertEqual(lab[1].run("sh", "-ec", "stat -c %a " + BACKLOG), "600\n")
        syncs_take(lab, 0, *ALL)
        writes_go_on(lab, ALL)
        for node in ALL:  # from memory, each further write would begin a new backlog
            lab[node].kill("python3", wait=False)
        end_stall(lab, *ALL)
        assert_all_writes_stay(lab)

    def test_no_end_of_cfsd_loses_a_write_of_ha(self):
        lab = proxmox_cluster(self, 3, **SLOW)
        stall_and_write_as_ha(lab, {GUEST: "late"}, *ALL)
        for end in Daemon.kill, Daemon.stop:
            for node in ALL:
                end(lab[node].cfsd)
            for node in ALL:
                lab[node].mount()
            wait_regular(lab, ALL)
            self.assertEqual([lab[node].read(GUEST) for node in ALL], ["late"] * 3)

    def test_tools_answer_and_the_configuration_changes(self):
        lab = proxmox_cluster(self, 3, **SLOW)
        syncs_take(lab, FOR_EVER, *ALL)
        lab.settings.totem = "config_version: 7"
        writer = lab[1].popen(*changer({"corosync.conf": lab.conf()}))
        for node in ALL:
            wait_for("the reload", lambda: "= 7" in lab[node].tool("corosync-cmapctl", "totem.config_version"), 20)
        self.assertRegex(wait_for("the warning", lambda: problems_of(lab[2]).get("disk_behind"), 30),
                         r"\d\d s and \d+ changes? behind")
        self.assertRegex(lab[1].pvecm("metrics"), r"quorate_disk_behind_changes\S* [1-9]")
        self.assertRegex(lab[1].pvecm("metrics"), r"quorate_disk_behind_seconds\S* [1-9]")
        backlog = lab[2].status()["backlog"]
        self.assertTrue(backlog["changes"] > 0 and backlog["seconds"] >= 10, backlog)
        self.assertIsNone(writer.poll())
        end_stall(lab, *ALL)
        harness.finish([writer], 20)
        wait_for("its end", lambda: "disk_behind" not in problems_of(lab[2]), 15)
        lab.wait_status(ALL, backlog={"changes": 0, "seconds": 0})

    def test_a_disk_that_turns_out_to_be_full(self):
        lab = proxmox_cluster(self, 3, FROM_MEMORY, **SLOW)
        for node in ALL:
            move_state_to(lab[node], "mount -t tmpfs -o size=8m tmpfs")
        run_load(lab)
        syncs_take(lab, FOR_EVER, *ALL)
        writes_go_on(lab, ALL)
        lab[1].run("sh", "-ec", "yes | head -c 900000 >%s/large" % MOUNT)
        for node in ALL:
            lab[node].shell("! cat /dev/zero >%s/filler" % STATE)
        syncs_take(lab, 0, *ALL)
        lab[1].cfsd.wait_log("full")
        for node in ALL:
            lab[node].cfsd.stop()
        self.assertRegex(run_cfsd(lab[1], "--store-backlog"), "are not on disk.*\nstatus 1")
        self.assertIn("status 1", run_cfsd(lab[1], "--export-pmxcfs", "/run/export.db"))
        for node in ALL:
            lab[node].mount()
            self.assertEqual(len(lab[node].read("large")), 900000)
            lab[node].shell("rm %s/filler" % STATE)
        assert_all_writes_stay(lab)

    def test_a_new_database_needs_few_syncs(self):
        lab = proxmox_cluster(self, 1, **SLOW)
        lab[1].cfsd.stop()
        lab[1].shell("rm %s*" % DATABASE)
        syncs_take(lab, 500, 1)
        lab[1].mount()
        lab.wait_writable([1], 20)

    def stop_with_backlog(self):
        stall_and_write_as_ha(self.lab, {"first": "x", GUEST: "late"}, 1)
        self.lab[1].cfsd.stop()
        syncs_take(self.lab, 0, 1)
        self.assertTrue(has_backlog(self.lab[1]))

    def test_a_shutdown_stores_the_backlog(self):
        lab = proxmox_cluster(self, 1, **SLOW)
        self.stop_with_backlog()
        self.assertEqual(run_cfsd(lab[1], "--store-backlog"), "status 0\n")
        kill_and_lose_backlog(lab, 1)
        lab[1].boot()
        self.assertEqual(lab[1].read(GUEST), "late")

    def test_a_config_db_that_is_put_back_after_a_stop_with_a_backlog_is_imported(self):
        def exported(node):
            return "memory: 512" in self.lab[node].read(STATE + "/config.db", check=False)
        lab = proxmox_cluster(self, 3, **SLOW)
        for node in ALL:
            lab[node].shell("touch %s/config.db" % STATE)
        for node in ALL:
            wait_for("the export", lambda: exported(node), 30)
            wait_for("its record", lambda: re.search("digest=.",
                                                     lab[node].run("sh", "-ec", "cat %s/*-takeover" % STATE)), 30)
            lab[node].shell("cp -p %s/config.db /run/nightly" % STATE)
        stall_and_write_as_ha(lab, {GUEST: None, "late": "written-late"}, *ALL)
        for node in ALL:
            lab[node].cfsd.stop()
        syncs_take(lab, 0, *ALL)
        for node in ALL:
            self.assertTrue(has_backlog(lab[node]))
            lab[node].shell("cp /run/nightly %s/config.db" % STATE)
            lab[node].mount()
        wait_regular(lab, ALL)
        for node in ALL:
            self.assertEqual(lab[node].read(GUEST), "memory: 512")
            self.assertIn("imported %s/config.db" % STATE, lab[node].cfsd.log())
            lab[node].shell("grep -q written-late %s/backup/cfs.db.replaced.*" % STATE)

    def test_a_restored_database_does_not_take_the_backlog(self):
        lab = proxmox_cluster(self, 1, **SLOW)
        lab[1].cfsd.stop()
        lab[1].shell("cp %s /run/old" % DATABASE)
        lab[1].mount()
        lab.wait_writable([1], 20)
        lab[1].write("stored", "x")
        end_stall(lab, 1)
        self.stop_with_backlog()
        lab[1].shell("rm %s*; cp /run/old %s" % (DATABASE, DATABASE))
        lab[1].mount()
        lab.wait_writable([1], 20)
        self.assertEqual(lab[1].read(GUEST), "memory: 512")
        self.assertEqual(saved_files(lab[1])[GUEST], "late")
        self.assertIn("backlog_unused", problems_of(lab[1]))

    def lose_two_backlogs_and_write(self, *options):
        lab = proxmox_cluster(self, 3, *options, **FORGETFUL)  # from memory, one commit can hold all the work
        lab[1].in_mount("mkdir work")
        stall_and_write_as_ha(lab, WORK, *ALL)
        lab.partition([1, 2], [3])
        kill_and_lose_backlog(lab, 1, 2)
        lab.boot(1, 2)
        wait_regular(lab, [1, 2])
        self.assertEqual(lab[1].listing("work"), [])
        lab[1].write("meanwhile", "x")
        reunite(lab)
        wait_regular(lab, ALL)

    def test_a_lost_backlog_comes_back_from_the_node_that_ran_on(self):
        self.lose_two_backlogs_and_write(FROM_MEMORY)
        self.assertEqual([len(self.lab[node].listing("work")) for node in ALL], [100] * 3)
        self.assertEqual(saved_files(self.lab[1]), {"meanwhile": "x"})

    def test_a_write_on_two_disks_outweighs_the_backlog_of_the_node_that_ran_on(self):
        self.lose_two_backlogs_and_write()
        self.assertEqual([self.lab[node].read("meanwhile") for node in ALL], ["x"] * 3)
        end_stall(self.lab, 3)
        self.assertEqual(saved_files(self.lab[3]), WORK)


class Settings(ClusterTest):
    def assert_writes_wait(self):
        syncs_take(self.lab, FOR_EVER, *self.lab.nodes())
        writer = self.lab[1].popen("mkdir", MOUNT + "/waits")
        self.lab[1].cfsd.wait_log("Reads go on, writes wait")
        self.assertEqual((writer.poll(), has_backlog(self.lab[1])), (None, False))
        syncs_take(self.lab, 0, *self.lab.nodes())
        self.assertEqual(writer.wait(20), 0)

    def test_a_long_wait(self):
        proxmox_cluster(self, 1, OPTION + "files_disk_wait: 86400000", **SLOW)
        self.assert_writes_wait()

    def test_without_files_follow_quorum(self):
        proxmox_cluster(self, 1, "files_disk_wait: 0", **SLOW)
        self.assert_writes_wait()

    def test_a_stop_stores_what_no_write_waited_for(self):
        lab = proxmox_cluster(self, 1, FROM_MEMORY, **SLOW)
        write_work(lab[1])
        lab[1].cfsd.stop()
        kill_and_lose_backlog(lab, 1)
        lab[1].boot()
        self.assertEqual(len(lab[1].listing("work")), 100)


@harness.long_only
class Watchdog(ClusterTest):
    def setUp(self):
        proxmox_cluster(self, 3, **SLOW)

    def test_slow_syncs_on_most_nodes(self):
        run_load(self.lab, "scheduler")
        rides_out(self.lab, 4000, [2, 3], 45)
        rides_out(self.lab, 4000, ALL, 45)

    def test_a_stall_on_most_nodes(self):
        run_load(self.lab, "scheduler")
        rides_out(self.lab, FOR_EVER, [2, 3])
        rides_out(self.lab, FOR_EVER, ALL)

    def test_ring_changes_beside_a_stall(self):
        run_load(self.lab)
        syncs_take(self.lab, FOR_EVER, 2)
        kill_and_lose_backlog(self.lab, 3)
        only_ha_goes_on(self.lab, [1, 2], 20)
        self.lab[3].boot()
        writes_go_on(self.lab, ALL, 20)
        self.lab.partition([1, 2], [3])
        only_ha_goes_on(self.lab, [1, 2], 5)
        reunite(self.lab)
        writes_go_on(self.lab, ALL, 25)
        assert_gaps(self.lab, [1, 2], 20)
        assert_all_writes_stay(self.lab)

    def test_a_restart_in_a_stall(self):
        run_load(self.lab)
        syncs_take(self.lab, FOR_EVER, *ALL)
        for node in ALL:
            only_ha_goes_on(self.lab, ALL, 29)
            self.lab[node].cfsd.stop()
            self.lab[node].mount()
        only_ha_goes_on(self.lab, ALL, 30)
        end_stall(self.lab, *ALL)
        writes_go_on(self.lab, ALL)
        assert_gaps(self.lab, ALL, 20)
        assert_all_writes_stay(self.lab)

    def test_frozen_filesystems(self):
        for node in ALL:
            move_state_to(self.lab[node],
                          "truncate -s 200M /run/image; mkfs.ext4 -q /run/image; mount -o loop /run/image")
            self.lab[node].totemd.stop()
            self.lab[node].shell("for path in /etc/corosync /var/lib/corosync; do cp -a --parents $path %s; "
                                 "mount --bind %s$path $path; done" % (STATE, STATE))
            self.lab[node].totemd.start()
        wait_regular(self.lab, ALL)
        run_load(self.lab)
        with contextlib.ExitStack() as thaw:
            for node in ALL:
                self.lab[node].run("fsfreeze", "-f", STATE)
                thaw.callback(self.lab[node].run, "fsfreeze", "-u", STATE)
            only_ha_goes_on(self.lab, ALL, 70)
            self.assertIn("busy", self.lab[1].pvecm("log", check=False))
            self.assertIn("disk_behind", problems_of(self.lab[1]))
        writes_go_on(self.lab, ALL)
        assert_gaps(self.lab, ALL, 15)
        assert_all_writes_stay(self.lab)


@harness.long_only
class ManyNewGuests(ClusterTest):
    def create(self, *options):
        """Returns what has failed."""
        lab = proxmox_cluster(self, 3, *options, **SLOW)
        syncs_take(lab, 100, *ALL)
        began = harness.now()
        run_load(lab, "guests")
        wait_for("120 guests", lambda: all(len(load_steps(lab[node], "guests")) == 40 for node in ALL), 300)
        failed = [result for node in ALL for _, result in load_steps(lab[node], "guests") if result != "ok"]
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
class TwoNodes(ClusterTest):
    def test_one_slow_disk_of_two(self):
        lab = proxmox_with_device(self, **SLOW)
        run_load(lab, "scheduler")
        rides_out(lab, 4000, [2])
        rides_out(lab, FOR_EVER, [2])
        rides_out(lab, FOR_EVER, [1, 2])


if __name__ == "__main__":
    unittest.main()
