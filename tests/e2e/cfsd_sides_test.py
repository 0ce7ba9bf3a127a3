#!/usr/bin/env python3
"""Which side keeps its files, and how the other side's changes are reported and brought back."""

import json
import unittest

import admin_lab
import harness
from admin_lab import HOST_CONF, lab_groups
from files import MOUNT, STATE
from harness import OURS, wait_for
from scripts import LOCKER


class ServiceTest(admin_lab.AdminTest):
    def remedies(self, node):
        """The commands that explain gives for saved changes, once there are some."""
        wait_for("saved changes", lambda: self.files_status(node)["saved"], 20)
        problems = json.loads(self.attempt(node, "explain", "--json")[1])["problems"]
        return [step["command"] for each in problems if each["cause"] == "saved_changes"
                for step in each["remedy"]["steps"]]

    def wait_synced(self, nodes, **more):
        self.wait_status(nodes, 40, writable=True, synced=nodes, **more)


class NothingToRestore(ServiceTest):
    def test_lost_writes_that_left_no_file_are_not_listed(self):
        self.ring([OURS] * 3, token=1000)
        self.in_mount(1, "mkdir -p priv/lock")
        self.spread(1, 2, 3)
        self.lab.lab("partition", "1,2", "3")
        self.override([3])
        self.in_mount(3, "echo x >passing; rm passing")
        self.wait_synced([1, 2])
        self.write(1, "kept", "x")
        self.heal()
        self.wait_log(3, "were put aside")
        self.assert_nothing_lost(kept="x")
        shown = self.pvecm(3, "conflict", "show")
        self.assertIn("No reachable node has saved changes", shown)
        self.assertNotIn("restore", shown)
        self.assertEqual(json.loads(self.pvecm(3, "conflict", "show", "-json"))["saved"], [])


class RepairedNode(ServiceTest):
    def outage(self, **options):
        """Node 3 dies. The others write once more, and die. Node 3 goes on alone."""
        self.ring([OURS] * 3, token=1000, **options)
        self.write(1, "both", "before")
        self.spread(1, 2, 3)
        self.power_off(3)
        for _ in range(3):  # their epochs are above those that node 3 will open
            self.stop(2)
            self.start(2)
            self.wait_synced([1, 2])
        self.write(1, "both", "of the outage")
        self.power_off(1, 2)
        self.boot(3)
        self.override([3])
        self.in_mount(3, "mkdir live; for i in $(seq 100); do echo $i >live/$i; done; printf live >both")

    def assert_live_files_stay(self, nodes):
        self.wait_synced(nodes)
        for node in nodes:
            self.assertEqual((self.read(node, "both"), len(self.listing(node, "live"))), ("live", 100))

    def bring_back(self):
        self.assertEqual(self.remedies(3), ["pvecm conflict show"])
        self.assertIn("leave out -to", self.pvecm(3, "conflict", "restore", "-all", "both", status=255))
        self.assertIn("/etc/pve/both", self.pvecm(3, "conflict", "restore", "-all", status=255))
        self.assertEqual(self.read(3, "both"), "live")
        status, output = self.attempt(3, "conflict", "restore", "-all", typed="yes\n")
        self.assertEqual(status, 0, output)
        wait_for("no saved changes", lambda: not any(self.files_status(n)["saved"] for n in (1, 2, 3)), 20)
        self.assert_nothing_lost(**{"both": "of the outage", "live/100": "100\n"})

    def meets_the_survivor(self, transport):
        self.outage(transport=transport)
        self.boot(1)
        self.assert_live_files_stay([1, 3])
        self.boot(2)
        self.assert_live_files_stay([1, 2, 3])
        self.bring_back()

    def meets_a_new_majority(self, transport):
        self.outage(transport=transport)
        self.lab.run(2, "rm", "-r", STATE)
        self.boot(2)
        self.wait_synced([2, 3])
        self.pvecm(3, "expected", "3", "-yes")
        self.wait_synced([2, 3], override=False)
        self.write(2, "more", "of the new majority")
        self.boot(1)
        self.assert_live_files_stay([1, 2, 3])
        self.bring_back()

    def test_meets_the_survivor_over_udpu(self):
        self.meets_the_survivor("udpu")

    @harness.long_only
    def test_meets_the_survivor_over_knet(self):
        self.meets_the_survivor("knet")

    @harness.long_only
    def test_meets_a_new_majority_over_udpu(self):
        self.meets_a_new_majority("udpu")

    @harness.long_only
    def test_meets_a_new_majority_over_knet(self):
        self.meets_a_new_majority("knet")


class Restore(ServiceTest):
    def part(self, count, before, lost, kept):
        """The first nodes run `lost` under an override, and the majority `kept`. Each is a script."""
        self.ring([OURS] * count, token=1000)
        nodes = self.lab.nodes()
        self.in_mount(1, before)
        self.spread(1, *nodes)
        self.lab.lab("partition", *lab_groups(nodes[:count // 2], nodes[count // 2:]))
        self.override(nodes[:count // 2])
        self.in_mount(1, lost)
        self.wait_synced(nodes[count // 2:])
        self.in_mount(count, kept)
        self.heal()
        self.wait_synced(nodes)
        wait_for("the set", lambda: [len(each["nodes"]) for each in self.files_status(count)["saved"]]
                 == [count // 2], 20)

    def test_a_guest_that_has_moved_gets_its_change_where_it_is(self):
        self.part(3, "mkdir -p nodes/a/lxc nodes/b/lxc nodes/c/lxc d; touch f d/1;"
                     "for i in 0 1 2; do printf a >nodes/a/lxc/10$i.conf; done",
                  "rm -r f d; mkdir f; printf x >f/1; printf y >d;"
                  "cd nodes/a/lxc; printf b >>100.conf; mv 101.conf 102.conf ../../b/lxc",
                  "mv nodes/a/lxc/10[01].conf nodes/c/lxc")
        self.assertRegex(self.pvecm(3, "conflict", "show"),
                         "differs  /etc/pve/nodes/a/lxc/100.conf .*now /etc/pve/nodes/c/lxc/100.conf")
        self.assertRegex(self.pvecm(3, "conflict", "show"),
                         r"The last verdict kept the files of node[12]: .* \(rule in-service\)\.\n")
        self.assertRegex(self.pvecm(3, "conflict", "restore", "-all", status=255),
                         r"(?s)nodes/c/lxc/100.conf.*be deleted: \d+\nGuests that would move, .*: 102 from a to b\n")
        self.assertEqual(self.saved_files(3)["nodes/a/lxc/100.conf"], "ab")
        self.pvecm(3, "conflict", "restore", "-all", "-force")
        self.assertEqual(sorted(self.lab.run(3, "env", "-C", MOUNT, "grep", "-r", ".", "d", "f", "nodes").split()), [
            "d:y", "f/1:x", "nodes/b/lxc/102.conf:a", "nodes/c/lxc/100.conf:ab", "nodes/c/lxc/101.conf:a"])

    @harness.long_only
    def test_the_question_names_the_guests_of_a_deleted_node_directory(self):
        self.part(3, "mkdir -p nodes/b/lxc; cd nodes/b/lxc; touch 100.conf 101.conf", "rm -r nodes/b", "touch f")
        self.assertEqual(self.remedies(1), ["pvecm conflict show"])
        self.assertIn("would be deleted: 4\nGuests that would be deleted: 100 on b, 101 on b\n",
                      self.pvecm(1, "conflict", "restore", "-all", status=255))
        self.assertEqual(self.listing(3, "nodes/b/lxc"), ["100.conf", "101.conf"])

    @harness.long_only
    def test_files_from_outside_the_cluster_come_back_only_on_request(self):
        self.ring([OURS] * 3, token=1000)
        self.write(1, "both", "of the cluster")
        self.stop(3)
        self.lab.run(3, "rm", "-r", STATE)
        self.lab.run(3, "mv", HOST_CONF, "/run/conf")
        self.start(3)
        self.wait_writable([3])
        self.in_mount(3, "printf foreign | tee both >own")
        self.stop(3)
        self.lab.run(3, "mv", "/run/conf", HOST_CONF)
        self.start(3)
        self.wait_synced([1, 2, 3])
        self.assertEqual(self.remedies(1), ["pvecm conflict show"])
        self.assertIn("made apart from the cluster", self.attempt(1, "explain")[1])
        said = self.pvecm(1, "conflict", "restore", "-all", "-force")
        self.assertNotIn("own", self.listing(1))
        self.assertIn("from outside the cluster", said)
        self.pvecm(1, *said.split("pvecm ")[-1].split(), status=1)  # it skips the file that differs
        self.assertEqual((self.read(1, "both"), self.read(1, "own")), ("of the cluster", "foreign"))


@harness.long_only
class Unattended(ServiceTest):
    def test_two_nodes_that_wrote_status_files_heal(self):
        self.ring([OURS] * 2, token=1000, quorum="two_node: 1")
        self.in_mount(1, "mkdir -p nodes/node1 nodes/node2")
        self.spread(1, 2)
        self.lab.lab("partition", "1", "2")
        for node in 2, 1:  # node 1 wins the tie by its later change, or within one second by its id
            self.wait_synced([node])
            self.in_mount(node, "cd nodes/node%d; printf idle >lrm_status.tmp.7; mv lrm_status.tmp.7 lrm_status" % node)
        self.heal()
        self.wait_synced([1, 2])
        self.assertEqual(self.saved_files(1), {"nodes/node2/lrm_status": "idle"})
        self.assertEqual(self.remedies(1), [])

    def test_the_half_that_auto_tie_breaker_keeps_writes(self):
        self.ring([OURS] * 4, token=1000, quorum="auto_tie_breaker: 1")
        self.power_off(1)
        self.lab.wait_members([2, 3, 4], 20)  # only this ring makes node 2 the tie-break node
        self.wait_synced([2, 3, 4])
        self.power_off(4)
        self.wait_synced([2, 3], override=True)
        self.write(3, "a", "of the half")
        self.boot(1, 4)
        self.assert_nothing_lost(a="of the half")

    def test_a_long_absence_brings_no_advice_to_restore(self):
        self.ring([OURS] * 3, token=1000)
        self.in_mount(1, "mkdir -p priv/lock; echo obsolete >a")
        wait_for("the file", lambda: self.read(3, "a") == "obsolete\n", 10)
        self.shut_down(3)
        for number in range(4):
            self.stop(1)
            self.start(1)
            self.wait_synced([1, 2])
            self.write(1, "a", "edit %d" % number)
        self.lab.lab("run", "1", "python3", "-c", LOCKER, MOUNT + "/priv/lock/busy", timeout=300)
        self.boot(3)
        self.wait_synced([1, 2, 3])
        self.assertEqual(self.remedies(1), [])
        self.assertNotIn("restore", self.pvecm(1, "conflict", "show"))
        self.pvecm(1, "conflict", "restore", "-all", "-force")
        self.assertEqual(self.read(3, "a"), "edit 3")


if __name__ == "__main__":
    unittest.main()
