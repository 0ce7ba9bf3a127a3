#!/usr/bin/env python3
"""Histories that part after an override: which side is kept, what pvecm status says, and pvecm conflict."""

import json
import subprocess
import unittest

import harness
from admin_lab import HOST_CONF, assert_nothing_lost, files_report, override, reunite, saved_files, shut_down
from corosync_conf import UDPU
from files import MOUNT, STATE
from harness import OURS, wait_for
from lab import ClusterTest
from scripts import LOCKER


class OneSideWrote(ClusterTest):
    @harness.long_only
    def test_an_override_without_writes(self):
        """It loses against the majority's write, however many epochs it opened."""
        lab = self.cluster(3, UDPU, token=500)
        lab.partition([1, 2], [3])
        override(lab, [3])
        for _ in range(3):
            lab[3].cfsd.stop()
            lab[3].mount()
            lab.wait_writable([3], 20)
        lab[1].write("a", "of the majority")
        reunite(lab)
        assert_nothing_lost(lab, a="of the majority")

    @harness.long_only
    def test_neither_side_wrote(self):
        lab = self.cluster(3, UDPU, token=500)
        lab[1].write("a", "before")
        lab.partition([1, 2], [3])
        override(lab, [3])
        reunite(lab)
        assert_nothing_lost(lab, a="before")

    def test_a_majority_without_writes(self):
        """It starts first, and then takes what the last survivor wrote."""
        lab = self.cluster(3, UDPU, token=500)
        # A new cluster writes this file by itself. If the cut interrupted that, the majority would write after all.
        wait_for("corosync.conf in the tree", lambda: lab[1].run("find", MOUNT + "/corosync.conf", "-size",
                                                                 "+0", "-printf", "whole", check=False) == "whole", 30)
        lab.spread(1, 2)
        lab.kill(1, 2)
        override(lab, [3])
        lab[3].write("a", "of the survivor")
        shut_down(lab[3])
        lab.boot(1, 2)
        lab.wait_writable([1, 2], 20)
        lab[3].boot()
        assert_nothing_lost(lab, a="of the survivor")

    @harness.long_only
    def test_the_tie_break_node_returns_first(self):
        lab = self.cluster(2, UDPU, token=500, quorum="two_node: 1")
        lab.kill(1)
        lab.wait_status([2], writable=True, synced=[2])
        lab[2].write("a", "of the survivor")
        shut_down(lab[2])
        lab[1].boot()
        lab.wait_members([1], 15, quorate=False)
        lab[2].totemd.start()
        lab.wait_members([1, 2], 15)
        # Its peer's cfsd is late. Node 1 is quorate, but must not write on its stale files.
        wait_for("quorum in cfsd", lambda: lab[1].status().get("obstacle") not in ("no-quorum", "starting"), 5)
        writer = lab[1].popen("sh", "-c", "echo; printf waited >%s/b" % MOUNT)
        writer.stdout.readline()
        with self.assertRaises(subprocess.TimeoutExpired):  # node 1 waits up to 10 s for that cfsd
            writer.wait(1)
        lab[2].mount()
        harness.finish([writer], 30)
        lab.spread(1, 2)
        assert_nothing_lost(lab, a="of the survivor", b="waited")

    def test_an_override_ends_beside_a_majority(self):
        """Node 1 stays off, so the votes present never reach the configured ones."""
        lab = self.cluster(5, UDPU, token=500)
        lab.kill(1)
        lab.partition([2], [1, 3, 4, 5])
        override(lab, [2])
        lab[3].write("a", "of the majority")
        lab.heal()
        lab.wait_status([2, 3, 4, 5], 25, writable=True, synced=[2, 3, 4, 5], override=False)
        self.assertEqual(lab[2].read("a"), "of the majority")
        self.assertRegex(lab[2].pvecm("status"), r"Expected votes: +5\n")

    def test_an_emptied_node_makes_no_majority(self):
        lab = self.cluster(3, UDPU, token=500)
        shut_down(lab[3])
        lab[1].write("a", "acknowledged")
        lab.kill(1, 2)
        lab[2].run("rm", "-r", STATE)
        lab.boot(2, 3)
        lab.wait_status([2, 3], writable=False, obstacle="empty-replica")
        lab[3].cannot_write()
        self.assertRegex(lab[3].pvecm("status"),
                         r"is read-only\n(.*\n)+Waiting for: +node1\nWhat to do: .*\n.*pvecm expected 2\n$")
        lab[1].boot()
        assert_nothing_lost(lab, a="acknowledged")


class LostDisk(ClusterTest):
    """Only node 1 still has an acknowledged file, and its history has forgotten the write."""

    def lose(self, damage):
        lab = self.cluster(3, UDPU, token=500)
        lab[1].run("mkdir", "-p", MOUNT + "/priv/lock")
        lab[1].write("shared", "before")
        lab.spread(1, 2, 3)
        shut_down(lab[3])
        lab[2].cfsd.stop()
        lab[2].run("cp", "-a", STATE, "/run/image")
        lab[2].mount()
        lab.wait_writable([1, 2], 20)
        lab[1].write("a", "acknowledged")
        lab[1].run("python3", "-c", LOCKER, MOUNT + "/priv/lock/busy", timeout=300)
        last_epoch = lab[1].status()["epoch"]
        lab.kill(1, 2)
        lab[2].run("sh", "-c", damage)
        lab.boot(2, 3)
        lab.wait_members([2, 3], 15)
        lab[2].pvecm("expected", "2", "-yes")
        lab.wait_writable([2, 3], 20)
        # Restarts end the override, and bring a regular epoch above the one of node 1.
        while lab[2].status()["override"] or lab[2].status()["epoch"] <= last_epoch:
            lab.kill(2, 3)
            lab.boot(2, 3)
            lab.wait_writable([2, 3], 20)
        lab[2].write("shared", "after")
        lab[1].boot()
        lab.wait_status([1, 2, 3], 25, writable=True, synced=[1, 2, 3])
        self.assertEqual(lab[1].read("shared"), "after")
        self.assertEqual(saved_files(lab[1]), {"a": "acknowledged"})

    @harness.long_only
    def test_an_emptied_disk(self):
        self.lose("rm -r " + STATE)

    @harness.long_only
    def test_an_old_disk_image(self):
        self.lose("rm -r %s && cp -a /run/image %s" % (STATE, STATE))


class TwoNode(ClusterTest):
    def both_write(self):
        lab = self.cluster(2, UDPU, token=500, quorum="two_node: 1")
        lab.partition([1], [2])
        for node in 1, 2:
            lab.wait_status([node], writable=True, synced=[node], override=True)
            lab[node].write("a", "of node %d" % node)

    def test_either_node_writes_alone(self):
        lab = self.cluster(2, UDPU, token=500, quorum="two_node: 1")
        for dead, survivor in (1, 2), (2, 1):
            lab.kill(dead)
            lab.wait_status([survivor], writable=True, synced=[survivor], override=True)
            lab[survivor].write("a", "of node %d" % survivor)
            lab[dead].boot()
            assert_nothing_lost(lab, a="of node %d" % survivor)

    def test_the_fenced_node_loses(self):
        self.both_write()
        self.lab.kill(1)
        self.lab[2].write("recovered", "a guest of node 1")
        self.lab.heal()
        self.lab[1].boot()
        self.lab.wait_status([1, 2], 25, writable=True, synced=[1, 2])
        self.assertEqual(self.lab[1].read("a"), "of node 2")
        self.assertEqual(saved_files(self.lab[1]), {"a": "of node 1"})

    def test_without_fencing_the_higher_version_is_kept(self):
        self.both_write()
        self.lab[1].write("more", "x")
        reunite(self.lab)
        self.lab.wait_status([1, 2], 25, writable=True, synced=[1, 2])
        self.assertEqual(self.lab[2].read("a"), "of node 1")
        self.assertEqual(saved_files(self.lab[1]), {"a": "of node 2"})


class BothSidesWrote(ClusterTest):
    LARGE = "".join("line %d\n" % i for i in range(20000))  # several pages of the control protocol

    def write_before(self):
        self.lab[1].run("mkdir", MOUNT + "/dir")
        for name in "both", "same", "dir/removed":
            self.lab[1].write(name, "before")

    def part(self, groups):
        lab = self.cluster([OURS] * sum(map(len, groups)), UDPU, totem="config_version: 1")
        self.write_before()
        lab.spread(1, *lab.nodes())
        lab.partition(*groups)

    def write_as_loser(self, node):
        self.lab[node].write("both", "of the loser")
        self.lab[node].run("sh", "-c", "cd %s && mkdir -p new priv/lock/held && rm -r dir" % MOUNT)
        self.lab[node].write("/run/large", self.LARGE)
        self.lab[node].run("cp", "/run/large", MOUNT + "/new/large file")

    def resolve(self, losers, winners, idle):
        """No group has a majority, and two write. Most commands run on a node that holds no saved changes."""
        here = winners[-1]
        self.part((losers, winners, idle))
        for group in losers, winners:
            override(self.lab, group)
        self.write_as_loser(losers[0])
        self.lab[here].write("both", "of the winner")
        # The writers meet first. Either of them and the idle nodes would be a majority, whose files are kept.
        self.lab.heal(losers + winners, idle)
        self.lab.wait_status(losers + winners, obstacle="conflict")
        reunite(self.lab)
        self.lab.wait_status(self.lab, obstacle="conflict")
        self.assertIn("Permission denied", self.lab[here].cannot_write())
        wait_for("the sides", lambda: [[node["id"] for node in side] for side in files_report(self.lab[here])["sides"]]
                 == [losers, winners, idle], 10)
        self.assertRegex(self.lab[here].pvecm("status"),
                         r"Quorate: +Yes\n(.*\n)+/etc/pve is read-only\n(.*\n)+.*pvecm conflict keep \d\n$")
        self.assertIn("/etc/pve/both\n    node1", self.lab[here].pvecm("conflict", "show"))
        differences = json.loads(self.lab[here].pvecm("conflict", "show", "--json"))["differences"]
        self.assertEqual({each["path"]: [side and side["size"] for side in each["sides"]] for each in differences}, {
            "/both": [12, 13, 6], "/dir": [None, 0, 0], "/dir/removed": [None, 6, 6], "/new": [0, None, None],
            "/new/large file": [len(self.LARGE), None, None], "/priv": [0, None, None], "/priv/lock": [0, None, None]})
        self.assertIn("name one of node1, node2", self.lab[here].pvecm("conflict", "keep", "node9", status=255))
        self.assertIn("No side is kept yet: an administrator must choose a side (rule undecided).\n",
                      self.lab[here].pvecm("conflict", "show"))
        self.lab[losers[0]].pvecm("conflict", "keep", "node%d" % here)
        for node in self.lab:
            self.assertEqual(node.read("both"), "of the winner")
        self.assertIn("there is no conflict", self.lab[here].pvecm("conflict", "keep", "1", status=1))
        verdict = json.loads(self.lab[losers[0]].pvecm("conflict", "show", "--json"))["verdict"]
        self.assertEqual(verdict["rule"], "administrator")
        self.assertIn(verdict["kept"]["id"], winners)
        self.restore_and_dismiss(here, losers)

    def restore_and_dismiss(self, here, losers):
        for node in self.lab:
            wait_for("saved changes in the status of node %d"
                     % node, lambda n=node: [[holder["id"] for holder in each["nodes"]]
                                             for each in files_report(self.lab[n])["saved"]] == [losers], 10)
        self.assertRegex(self.lab[here].pvecm("status"),
                         r"Changes were saved aside\n(.*\n)+.*pvecm conflict restore.*\n.*: pvecm conflict show\n$")
        self.assertIn("differs  /etc/pve/both", self.lab[here].pvecm("conflict", "show"))
        self.assertIn("nothing was dismissed", self.lab[here].pvecm("conflict", "dismiss", status=255))
        self.assertIn("not among the saved files", self.lab[here].pvecm("conflict", "restore", "same", status=1))
        # The name is not below the working directory, so it is tried from the root.
        self.lab[here].run("env", "-C", MOUNT + "/dir", harness.BIN + "/pvecm", "conflict",
                           "restore", "-to", "/run/copy", "both")
        self.assertEqual(self.lab[here].read("/run/copy/both"), "of the loser")

        said = self.lab[here].pvecm("conflict", "restore", status=1)
        self.assertIn("skipped: /etc/pve/both", said)
        self.lab.spread(here, losers[0])
        self.assertEqual(self.lab[losers[0]].read("new/large file"), self.LARGE)
        self.assertEqual((self.lab[here].read("both"), self.lab[here].read("dir/removed")), ("of the winner", "before"))
        self.assertEqual(self.lab[here].listing("priv/lock"), [])
        self.assertEqual(self.lab[here].pvecm("conflict", "restore", "-force", MOUNT + "/both"),
                         "replaced: /etc/pve/both\n")
        self.lab[here].pvecm("conflict", "restore", "-force", "dir/")
        self.assertNotIn("dir", self.lab[here].listing())
        self.lab.spread(here, *self.lab.nodes())
        self.lab[here].pvecm("conflict", "dismiss")
        wait_for("no saved changes", lambda: not any(files_report(n)["saved"] for n in self.lab), 5)
        assert_nothing_lost(self.lab, both="of the loser", same="before")
        self.assertNotIn("What to do", self.lab[here].pvecm("status"))

    def test_two_of_three_nodes_alone(self):
        self.resolve([1], [2], [3])

    @harness.long_only
    def test_two_pairs_of_five(self):
        self.resolve([1, 2], [3, 4], [5])

    @harness.long_only
    def test_the_majority_is_kept(self):
        """Without an administrator. The saved changes survive a restart of their node."""
        self.part(([1, 2], [3]))
        override(self.lab, [3])
        self.write_as_loser(3)
        self.lab[1].write("both", "of the winner")
        reunite(self.lab)
        self.lab.wait_status([1, 2, 3], writable=True, synced=[1, 2, 3])
        self.lab[3].cfsd.stop()
        self.lab[3].mount()
        self.lab.wait_writable([1, 2, 3], 20)
        self.restore_and_dismiss(1, [3])

    @harness.long_only
    def test_restored_files_stay_closed_to_the_group(self):
        self.part(([1, 2], [3]))
        override(self.lab, [3])
        self.lab[3].write("secret", "of the loser")
        self.lab[3].run("chmod", "600", MOUNT + "/secret", MOUNT + "/both")
        self.lab[3].in_mount("echo loser | tee same dir/removed new")
        self.lab[1].in_mount("chmod 600 same; rm same; mv dir/removed moved; chmod 600 moved")
        self.lab[1].write("other", "of the winner")
        reunite(self.lab)
        self.lab.wait_status([1, 2, 3], writable=True, synced=[1, 2, 3])
        self.lab[3].pvecm("conflict", "restore", "-force")
        modes = self.lab[1].in_mount("stat -c %a secret both same dir/removed new")
        self.assertEqual(modes.split(), ["600", "600", "600", "600", "640"])

    @harness.long_only
    def test_a_node_wrote_in_local_mode(self):
        lab = self.cluster(3, UDPU, token=500)
        self.write_before()
        lab[3].cfsd.stop()
        lab[3].mount("-l")
        lab.wait_status([3], writable=True, local=True)
        self.write_as_loser(3)
        lab[3].cfsd.stop()
        lab[1].write("both", "of the winner")
        lab[3].mount()
        lab.wait_writable([1, 2, 3], 20)
        self.restore_and_dismiss(1, [3])

    @harness.long_only
    def test_the_loser_edited_corosync_conf(self):
        """The winner's file reaches the loser's host, under a version above the discarded one."""
        self.part(([1, 2], [3]))
        override(self.lab, [3])
        edited = self.lab.conf().replace("config_version: 1", "config_version: 7") + "# of the loser\n"
        self.lab[3].write("corosync.conf.new", edited)
        self.lab[3].run("mv", MOUNT + "/corosync.conf.new", MOUNT + "/corosync.conf")
        wait_for("the edit on the host", lambda: self.lab[3].read(HOST_CONF) == edited, 10)
        self.lab[1].write("both", "of the winner")
        reunite(self.lab)
        wanted = self.lab.conf().replace("config_version: 1", "config_version: 8")
        for node in 1, 2, 3:
            wait_for("version 8 on node %d" % node, lambda n=node: self.lab[n].read(HOST_CONF) == wanted, 20)
        self.lab.wait_writable([1, 2, 3], 20)
        self.assertIn("skipped: /etc/pve/corosync.conf", self.lab[1].pvecm("conflict", "restore", "-force", status=1))
        self.assertEqual(self.lab[1].read("corosync.conf"), wanted)


if __name__ == "__main__":
    unittest.main()
