#!/usr/bin/env python3
"""Histories that part after an override: which side is kept, what pvecm status says, and pvecm conflict."""

import json
import subprocess
import unittest

import admin_lab
import harness
from admin_lab import HOST_CONF, lab_groups
from files import MOUNT, STATE
from harness import OURS, wait_for
from scripts import LOCKER


class OneSideWrote(admin_lab.AdminTest):
    @harness.long_only
    def test_an_override_without_writes(self):
        """It loses against the majority's write, however many epochs it opened."""
        self.ring([OURS] * 3, token=500)
        self.lab.lab("partition", "1,2", "3")
        self.override([3])
        for _ in range(3):
            self.stop(3)
            self.start(3)
            self.wait_writable([3])
        self.write(1, "a", "of the majority")
        self.heal()
        self.assert_nothing_lost(a="of the majority")

    @harness.long_only
    def test_neither_side_wrote(self):
        self.ring([OURS] * 3, token=500)
        self.write(1, "a", "before")
        self.lab.lab("partition", "1,2", "3")
        self.override([3])
        self.heal()
        self.assert_nothing_lost(a="before")

    def test_a_majority_without_writes(self):
        """It starts first, and then takes what the last survivor wrote."""
        self.ring([OURS] * 3, token=500)
        # A new cluster writes this file by itself. If the cut interrupted that, the majority would write after all.
        wait_for("corosync.conf in the tree", lambda: self.lab.run(1, "find", MOUNT + "/corosync.conf", "-size", "+0",
                                                                   "-printf", "whole", check=False) == "whole", 30)
        self.spread(1, 2)
        self.power_off(1, 2)
        self.override([3])
        self.write(3, "a", "of the survivor")
        self.shut_down(3)
        self.boot(1, 2)
        self.wait_writable([1, 2])
        self.boot(3)
        self.assert_nothing_lost(a="of the survivor")

    @harness.long_only
    def test_the_tie_break_node_returns_first(self):
        self.ring([OURS] * 2, token=500, quorum="two_node: 1")
        self.power_off(1)
        self.wait_status([2], writable=True, synced=[2])
        self.write(2, "a", "of the survivor")
        self.shut_down(2)
        self.boot(1)
        self.lab.wait_members([1], 15, quorate=False)
        self.lab.start(2)
        self.lab.wait_members([1, 2], 15)
        # Its peer's cfsd is late. Node 1 is quorate, but must not write on its stale files.
        wait_for("quorum in cfsd", lambda: self.status(1).get("obstacle") not in ("no-quorum", "starting"), 5)
        writer = self.lab.popen(1, "sh", "-c", "echo; printf waited >%s/b" % MOUNT)
        writer.stdout.readline()
        with self.assertRaises(subprocess.TimeoutExpired):  # node 1 waits up to 10 s for that cfsd
            writer.wait(1)
        self.start(2)
        harness.finish([writer], 30)
        self.spread(1, 2)
        self.assert_nothing_lost(a="of the survivor", b="waited")

    def test_an_override_ends_beside_a_majority(self):
        """Node 1 stays off, so the votes present never reach the configured ones."""
        self.ring([OURS] * 5, token=500)
        self.power_off(1)
        self.lab.lab("partition", "2", "1,3,4,5")
        self.override([2])
        self.write(3, "a", "of the majority")
        self.lab.lab("heal")
        self.wait_status([2, 3, 4, 5], 25, writable=True, synced=[2, 3, 4, 5], override=False)
        self.assertEqual(self.read(2, "a"), "of the majority")
        self.assertRegex(self.pvecm(2, "status"), r"Expected votes: +5\n")

    def test_an_emptied_node_makes_no_majority(self):
        self.ring([OURS] * 3, token=500)
        self.shut_down(3)
        self.write(1, "a", "acknowledged")
        self.power_off(1, 2)
        self.lab.run(2, "rm", "-r", STATE)
        self.boot(2, 3)
        self.wait_status([2, 3], writable=False, obstacle="empty-replica")
        self.cannot_write(3)
        self.assertRegex(self.pvecm(3, "status"),
                         r"is read-only\n(.*\n)+Waiting for: +node1\nWhat to do: .*\n.*pvecm expected 2\n$")
        self.boot(1)
        self.assert_nothing_lost(a="acknowledged")


class LostDisk(admin_lab.AdminTest):
    """Only node 1 still has an acknowledged file, and its history has forgotten the write."""

    def lose(self, damage):
        self.ring([OURS] * 3, token=500)
        self.lab.run(1, "mkdir", "-p", MOUNT + "/priv/lock")
        self.write(1, "shared", "before")
        self.spread(1, 2, 3)
        self.shut_down(3)
        self.stop(2)
        self.lab.run(2, "cp", "-a", STATE, "/run/image")
        self.start(2)
        self.wait_writable([1, 2])
        self.write(1, "a", "acknowledged")
        self.lab.lab("run", "1", "python3", "-c", LOCKER, MOUNT + "/priv/lock/busy", timeout=300)
        last_epoch = self.status(1)["epoch"]
        self.power_off(1, 2)
        self.lab.run(2, "sh", "-c", damage)
        self.boot(2, 3)
        self.lab.wait_members([2, 3], 15)
        self.pvecm(2, "expected", "2", "-yes")
        self.wait_writable([2, 3])
        # Restarts end the override, and bring a regular epoch above the one of node 1.
        while self.status(2)["override"] or self.status(2)["epoch"] <= last_epoch:
            self.power_off(2, 3)
            self.boot(2, 3)
            self.wait_writable([2, 3])
        self.write(2, "shared", "after")
        self.boot(1)
        self.wait_status([1, 2, 3], 25, writable=True, synced=[1, 2, 3])
        self.assertEqual(self.read(1, "shared"), "after")
        self.assertEqual(self.saved_files(1), {"a": "acknowledged"})

    @harness.long_only
    def test_an_emptied_disk(self):
        self.lose("rm -r " + STATE)

    @harness.long_only
    def test_an_old_disk_image(self):
        self.lose("rm -r %s && cp -a /run/image %s" % (STATE, STATE))


class TwoNode(admin_lab.AdminTest):
    def both_write(self):
        self.ring([OURS] * 2, token=500, quorum="two_node: 1")
        self.lab.lab("partition", "1", "2")
        for node in 1, 2:
            self.wait_status([node], writable=True, synced=[node], override=True)
            self.write(node, "a", "of node %d" % node)

    def test_either_node_writes_alone(self):
        self.ring([OURS] * 2, token=500, quorum="two_node: 1")
        for dead, survivor in (1, 2), (2, 1):
            self.power_off(dead)
            self.wait_status([survivor], writable=True, synced=[survivor], override=True)
            self.write(survivor, "a", "of node %d" % survivor)
            self.boot(dead)
            self.assert_nothing_lost(a="of node %d" % survivor)

    def test_the_fenced_node_loses(self):
        self.both_write()
        self.power_off(1)
        self.write(2, "recovered", "a guest of node 1")
        self.lab.lab("heal")
        self.boot(1)
        self.wait_status([1, 2], 25, writable=True, synced=[1, 2])
        self.assertEqual(self.read(1, "a"), "of node 2")
        self.assertEqual(self.saved_files(1), {"a": "of node 1"})

    def test_without_fencing_the_higher_version_is_kept(self):
        self.both_write()
        self.write(1, "more", "x")
        self.heal()
        self.wait_status([1, 2], 25, writable=True, synced=[1, 2])
        self.assertEqual(self.read(2, "a"), "of node 1")
        self.assertEqual(self.saved_files(1), {"a": "of node 2"})


class BothSidesWrote(admin_lab.AdminTest):
    LARGE = "".join("line %d\n" % i for i in range(20000))  # several pages of the control protocol

    def write_before(self):
        self.lab.run(1, "mkdir", MOUNT + "/dir")
        for name in "both", "same", "dir/removed":
            self.write(1, name, "before")

    def part(self, groups):
        self.ring([OURS] * sum(map(len, groups)), totem="config_version: 1")
        self.write_before()
        self.spread(1, *self.lab.nodes())
        self.lab.lab("partition", *lab_groups(*groups))

    def write_as_loser(self, node):
        self.write(node, "both", "of the loser")
        self.lab.run(node, "sh", "-c", "cd %s && mkdir -p new priv/lock/held && rm -r dir" % MOUNT)
        self.lab.write(node, "/run/large", self.LARGE)
        self.lab.run(node, "cp", "/run/large", MOUNT + "/new/large file")

    def resolve(self, losers, winners, idle):
        """No group has a majority, and two write. Most commands run on a node that holds no saved changes."""
        here = winners[-1]
        self.part((losers, winners, idle))
        for group in losers, winners:
            self.override(group)
        self.write_as_loser(losers[0])
        self.write(here, "both", "of the winner")
        # The writers meet first. Either of them and the idle nodes would be a majority, whose files are kept.
        self.lab.lab("heal", *lab_groups(losers + winners, idle))
        self.wait_status(losers + winners, obstacle="conflict")
        self.heal()
        self.wait_status(self.lab.nodes(), obstacle="conflict")
        self.assertIn("Permission denied", self.cannot_write(here))
        wait_for("the sides", lambda: [[node["id"] for node in side] for side in self.files_status(here)["sides"]]
                 == [losers, winners, idle], 10)
        self.assertRegex(self.pvecm(here, "status"),
                         r"Quorate: +Yes\n(.*\n)+/etc/pve is read-only\n(.*\n)+.*pvecm conflict keep \d\n$")
        self.assertIn("/etc/pve/both\n    node1", self.pvecm(here, "conflict", "show"))
        differences = json.loads(self.pvecm(here, "conflict", "show", "--json"))["differences"]
        self.assertEqual({each["path"]: [side and side["size"] for side in each["sides"]] for each in differences}, {
            "/both": [12, 13, 6], "/dir": [None, 0, 0], "/dir/removed": [None, 6, 6], "/new": [0, None, None],
            "/new/large file": [len(self.LARGE), None, None], "/priv": [0, None, None], "/priv/lock": [0, None, None]})
        self.assertIn("name one of node1, node2", self.pvecm(here, "conflict", "keep", "node9", status=255))
        self.assertIn("No side is kept yet: an administrator must choose a side (rule undecided).\n",
                      self.pvecm(here, "conflict", "show"))
        self.pvecm(losers[0], "conflict", "keep", "node%d" % here)
        for node in self.lab.nodes():
            self.assertEqual(self.read(node, "both"), "of the winner")
        self.assertIn("there is no conflict", self.pvecm(here, "conflict", "keep", "1", status=1))
        verdict = json.loads(self.pvecm(losers[0], "conflict", "show", "--json"))["verdict"]
        self.assertEqual(verdict["rule"], "administrator")
        self.assertIn(verdict["kept"]["id"], winners)
        self.restore_and_dismiss(here, losers)

    def restore_and_dismiss(self, here, losers):
        for node in self.lab.nodes():
            wait_for("saved changes in the status of node %d" % node, lambda n=node: [
                [holder["id"] for holder in each["nodes"]] for each in self.files_status(n)["saved"]] == [losers], 10)
        self.assertRegex(self.pvecm(here, "status"),
                         r"Changes were saved aside\n(.*\n)+.*pvecm conflict restore.*\n.*: pvecm conflict show\n$")
        self.assertIn("differs  /etc/pve/both", self.pvecm(here, "conflict", "show"))
        self.assertIn("nothing was dismissed", self.pvecm(here, "conflict", "dismiss", status=255))
        self.assertIn("not among the saved files", self.pvecm(here, "conflict", "restore", "same", status=1))
        # The name is not below the working directory, so it is tried from the root.
        self.lab.run(here, "env", "-C", MOUNT + "/dir", harness.BIN + "/pvecm", "conflict", "restore", "-to",
                     "/run/copy", "both")
        self.assertEqual(self.lab.run(here, "cat", "/run/copy/both"), "of the loser")

        said = self.pvecm(here, "conflict", "restore", status=1)
        self.assertIn("skipped: /etc/pve/both", said)
        self.spread(here, losers[0])
        self.assertEqual(self.read(losers[0], "new/large file"), self.LARGE)
        self.assertEqual((self.read(here, "both"), self.read(here, "dir/removed")), ("of the winner", "before"))
        self.assertEqual(self.listing(here, "priv/lock"), [])
        self.assertEqual(self.pvecm(here, "conflict", "restore", "-force", MOUNT + "/both"),
                         "replaced: /etc/pve/both\n")
        self.pvecm(here, "conflict", "restore", "-force", "dir/")
        self.assertNotIn("dir", self.listing(here))
        self.spread(here, *self.lab.nodes())
        self.pvecm(here, "conflict", "dismiss")
        wait_for("no saved changes", lambda: not any(self.files_status(n)["saved"] for n in self.lab.nodes()), 5)
        self.assert_nothing_lost(both="of the loser", same="before")
        self.assertNotIn("What to do", self.pvecm(here, "status"))

    def test_two_of_three_nodes_alone(self):
        self.resolve([1], [2], [3])

    @harness.long_only
    def test_two_pairs_of_five(self):
        self.resolve([1, 2], [3, 4], [5])

    @harness.long_only
    def test_the_majority_is_kept(self):
        """Without an administrator. The saved changes survive a restart of their node."""
        self.part(([1, 2], [3]))
        self.override([3])
        self.write_as_loser(3)
        self.write(1, "both", "of the winner")
        self.heal()
        self.wait_status([1, 2, 3], writable=True, synced=[1, 2, 3])
        self.stop(3)
        self.start(3)
        self.wait_writable([1, 2, 3])
        self.restore_and_dismiss(1, [3])

    @harness.long_only
    def test_restored_files_stay_closed_to_the_group(self):
        self.part(([1, 2], [3]))
        self.override([3])
        self.write(3, "secret", "of the loser")
        self.lab.run(3, "chmod", "600", MOUNT + "/secret", MOUNT + "/both")
        self.write(1, "other", "of the winner")
        self.heal()
        self.wait_status([1, 2, 3], writable=True, synced=[1, 2, 3])
        self.pvecm(3, "conflict", "restore", "-force")
        modes = self.lab.run(1, "stat", "-c", "%a", MOUNT + "/secret", MOUNT + "/both")
        self.assertEqual(modes.split(), ["600", "600"])

    @harness.long_only
    def test_a_node_wrote_in_local_mode(self):
        self.ring([OURS] * 3, token=500)
        self.write_before()
        self.stop(3)
        self.start(3, "-l")
        self.wait_status([3], writable=True, local=True)
        self.write_as_loser(3)
        self.stop(3)
        self.write(1, "both", "of the winner")
        self.start(3)
        self.wait_writable([1, 2, 3])
        self.restore_and_dismiss(1, [3])

    @harness.long_only
    def test_the_loser_edited_corosync_conf(self):
        """The winner's file reaches the loser's host, under a version above the discarded one."""
        self.part(([1, 2], [3]))
        self.override([3])
        edited = self.lab.conf().replace("config_version: 1", "config_version: 7") + "# of the loser\n"
        self.write(3, "corosync.conf.new", edited)
        self.lab.run(3, "mv", MOUNT + "/corosync.conf.new", MOUNT + "/corosync.conf")
        wait_for("the edit on the host", lambda: self.lab.run(3, "cat", HOST_CONF) == edited, 10)
        self.write(1, "both", "of the winner")
        self.heal()
        wanted = self.lab.conf().replace("config_version: 1", "config_version: 8")
        for node in 1, 2, 3:
            wait_for("version 8 on node %d" % node, lambda n=node: self.lab.run(n, "cat", HOST_CONF) == wanted, 20)
        self.wait_writable([1, 2, 3])
        self.assertIn("skipped: /etc/pve/corosync.conf", self.pvecm(1, "conflict", "restore", "-force", status=1))
        self.assertEqual(self.read(1, "corosync.conf"), wanted)


if __name__ == "__main__":
    unittest.main()
