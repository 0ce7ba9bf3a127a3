#!/usr/bin/env python3
"""A stalled disk fails no change, pauses no migrating guest, and leaves no file half written."""

import os
import time
import unittest

import harness
import slow_disk_lab
from admin_lab import shut_down
from files import MOUNT
from harness import wait_for
from lab import ClusterTest
from proxmox_lab import GUEST, problems_of, proxmox_cluster, proxmox_with_device, wait_regular
from slow_disk_lab import FORGETFUL, FOR_EVER, changer, end_stall, run_load, syncs_take

STEPS = os.path.join(slow_disk_lab.HERE, "stall_steps.py")
GUESTS = "nodes/node1/qemu-server"
OLD = "old line\n" * 1200
NEW = "new\n" + OLD
# Longer than any change may wait for the ring.
STALL = 70 if harness.FULL else 2
SAVES = {"cp": "cp /run/new cp", "cat": "cat /run/new >cat", "sed": "sed 1inew /run/old >sed",
         "script": "{ echo new; echo $(head -1 /run/old); sed 1d /run/old; } >script",
         "interrupted": "timeout -s INT 3 cp /run/new interrupted; test $? = 124"}
# These change a name first, which waits.
REPLACES = {"mv": "cp /run/new /run/moved; mv /run/moved mv", "install": "install -m 640 /run/new install",
            "created": "cp /run/new created"}


class ThreeNodes(ClusterTest):
    most = [2, 3]  # without these disks, a change waits

    def setUp(self):
        self.start_cluster()
        self.nodes = self.lab.nodes()
        self.lab[1].in_mount("mkdir -p priv/lock nodes/node2/qemu-server")

    def start_cluster(self):
        proxmox_cluster(self, 3, **FORGETFUL)

    def step(self, node, *words):
        """Returns once the step is ready."""
        child = self.lab[node].popen("python3", STEPS, *words)
        self.assertEqual(child.stdout.readline(), "ready\n")
        return child

    def background_shell(self, script):
        return self.lab[1].popen("sh", "-c", "cd %s; %s" % (MOUNT, script))

    def assert_waiting(self, children, seconds):
        time.sleep(seconds)
        self.assertEqual([child.poll() for child in children], [None] * len(children))

    def cut_all_power_and_boot(self):
        self.lab.power_off(*self.nodes)
        self.lab.boot(*self.nodes)
        wait_regular(self.lab, self.nodes)

    def test_one_stalled_disk_holds_up_no_change(self):
        if harness.FULL:
            run_load(self.lab)
        syncs_take(self.lab, FOR_EVER, 2)
        self.lab[1].run("python3", STEPS, "edit_users", "30")
        self.assertEqual(self.lab[1].read("user.cfg"), "29")
        self.assertEqual("disk_left_out" in problems_of(self.lab[1]), len(self.nodes) == 2)
        self.cut_all_power_and_boot()
        self.assertEqual(self.lab[2].read("user.cfg"), "29")

    def pause_of_migrations(self, sync_ms, slow, first):
        """Four guests migrate at once, while a backup waits to lock a fifth."""
        self.lab[1].shell("rm -f /run/go")
        tasks = [self.step(1, "migrate", str(first + guest)) for guest in range(4)]
        syncs_take(self.lab, sync_ms, *slow)
        backup = self.lab[1].popen(*changer({GUEST: "lock: backup %d" % first}))
        wait_for("the backup's lock", lambda: self.lab[2].read(GUEST).endswith(str(first)), 20)
        self.lab[1].shell("touch /run/go")
        pause = max(map(float, harness.finish(tasks, 20)))
        self.assertLessEqual({"%d.conf" % (first + guest) for guest in range(4)},
                             set(self.lab[1].listing("nodes/node2/qemu-server")))
        end_stall(self.lab, *slow)
        harness.finish([backup], 20)
        harness.record("stalled disk", "%s migration" % type(self).__name__,
                       "paused for %.3f s, syncs of %d ms on %s" % (pause, sync_ms, slow))
        return pause

    def test_a_migration_is_not_paused_for_a_disk(self):
        for number, (sync_ms, slow) in enumerate([(FOR_EVER, self.most), (FOR_EVER, [2]), (2000, [2])]):
            # Any wait for these disks would take 2 s at least.
            self.assertLess(self.pause_of_migrations(sync_ms, slow, 200 + 10 * number), 1.5)
        self.assertEqual(self.lab[1].listing("priv/lock"), [])

    def test_changes_wait_until_they_are_safe(self):
        self.lab[1].in_mount("mkdir a b c d; echo x >a/mode; echo x >b/gone")
        syncs_take(self.lab, FOR_EVER, *self.nodes)
        calls = [self.lab[1].popen(*changer({GUEST: "lock: backup"})),
                 *map(self.background_shell, ["chmod 600 a/mode", "rm -f b/gone", "mkdir -p c/new"])]
        killed = self.background_shell("exec timeout -s KILL 1 mkdir d/killed")
        self.assertNotEqual(killed.wait(20), 0)
        self.assert_waiting(calls, STALL)
        syncs_take(self.lab, 0, *self.nodes)
        harness.finish(calls, 20)
        self.cut_all_power_and_boot()
        self.assertEqual(self.lab[2].in_mount("stat -c %%a a/mode; ls b c; cat %s" % GUEST).split(),
                         ["600", "b:", "c:", "new", "lock:", "backup"])

    def test_no_way_to_save_destroys_a_file(self):
        editors = ["nano", "vim"]
        self.lab[1].run("sh", "-c", 'printf %s "$1" >/run/old; printf %s "$2" >/run/new', "sh", OLD, NEW)
        self.lab[1].in_mount("mkdir saved %s" % " ".join(REPLACES))
        self.lab[1].in_mount("for path in mv/mv install/install %s; do cp /run/old $path; done"
                             % " ".join("saved/" + name for name in [*SAVES, *editors]))
        self.lab.spread(1, 2)
        savers = [self.step(1, "edit", name, "%s/saved/%s" % (MOUNT, name)) for name in editors]
        reader = self.step(2, "watch", MOUNT + "/saved", str(len(OLD)), str(len(NEW)))
        syncs_take(self.lab, FOR_EVER, *self.most)
        shells = {name: self.background_shell("cd saved; " + script) for name, script in SAVES.items()}
        harness.finish([shells.pop("interrupted")], 20)
        for name in SAVES:
            wait_for("the content from " + name, lambda n=name: self.lab[2].read("saved/" + n) == NEW, 20)
        self.lab[1].shell("touch /run/go")
        savers += [*shells.values(), *(self.background_shell("cd %s; %s" % each) for each in REPLACES.items())]
        self.assert_waiting(savers, STALL)
        self.lab[2].shell("touch /run/watch.stop")
        partial = float(harness.finish([reader], 20)[0])
        harness.record("stalled disk", "%s saves" % type(self).__name__, "partial for %.3f s" % partial)
        self.assertLess(partial, 1)
        syncs_take(self.lab, 0, *self.most)
        harness.finish(savers, 30)
        self.cut_all_power_and_boot()
        for path in [*("saved/" + name for name in [*SAVES, *editors]), *(name + "/" + name for name in REPLACES)]:
            self.assertEqual(self.lab[2].read(path), NEW, path)

    @harness.long_only
    def test_editors_leave_no_file_partial_on_slow_disks(self):
        self.lab[1].in_mount("mkdir saved; for name in nano vim; do yes old line | head -1200 >saved/$name; done")
        self.lab.spread(1, 2)
        editors = [self.step(1, "edit", name, "%s/saved/%s" % (MOUNT, name)) for name in ["nano", "vim"]]
        reader = self.step(2, "watch", MOUNT + "/saved", str(len(OLD)), str(len(NEW)))
        syncs_take(self.lab, 2000, *self.nodes)
        self.lab[1].shell("touch /run/go")
        harness.finish(editors, 120)
        self.lab[2].shell("touch /run/watch.stop")
        self.assertLess(float(harness.finish([reader], 20)[0]), 1)
        self.assertEqual([self.lab[2].read("saved/" + name) for name in ["nano", "vim"]], [NEW] * 2)

    def test_a_power_cut_leaves_no_overwritten_file_empty(self):
        for number, sync_ms in enumerate([100, 0] * (4 if harness.FULL else 1)):
            self.lab[1].in_mount("echo new >/run/new; for i in $(seq 200 219); do echo old >%s/$i.conf; done" % GUESTS)
            syncs_take(self.lab, sync_ms, *self.nodes)
            self.step(1, "overwrite", MOUNT + "/" + GUESTS, "20")
            time.sleep(0.037 * number)
            self.cut_all_power_and_boot()
            contents = self.lab[2].in_mount("cat %s/2??.conf" % GUESTS).split()
            self.assertEqual((len(contents), set(contents) - {"old", "new"}), (20, set()))


@harness.long_only
class Pair(ThreeNodes):
    most = [1, 2]

    def start_cluster(self):
        proxmox_with_device(self, **FORGETFUL)


@harness.long_only
class BesideTheLastRelease(ThreeNodes):
    def start_cluster(self):
        lab = proxmox_cluster(self, 3, **FORGETFUL)
        shut_down(lab[3])
        lab.programs[3] = harness.released()
        lab[3].boot()
        wait_regular(lab, [1, 2, 3])

    # Its store syncs a truncation alone, and may have the latest files after a power cut.
    test_a_power_cut_leaves_no_overwritten_file_empty = None


if __name__ == "__main__":
    unittest.main()
