#!/usr/bin/env python3
"""Which side keeps its files, and how the other side's changes are reported and brought back."""

import json
import unittest

import harness
from admin_lab import HOST_CONF, assert_nothing_lost, files_report, override, reunite, saved_files, shut_down
from corosync_conf import UDPU
from files import MOUNT, STATE
from harness import PVECM, wait_for
from lab import ClusterTest
from scripts import LOCKER


class ServiceTest(ClusterTest):
    def remedies(self, node):
        """The commands that explain gives for saved changes, once there are some."""
        wait_for("saved changes", lambda: files_report(self.lab[node])["saved"], 20)
        problems = json.loads(self.lab[node].pvecm("explain", "--json", check=False))["problems"]
        return [step["command"] for each in problems if each["cause"] == "saved_changes"
                for step in each["remedy"]["steps"]]

    def wait_synced(self, nodes, **more):
        self.lab.wait_status(nodes, 40, writable=True, synced=nodes, **more)


class NothingToRestore(ServiceTest):
    def test_lost_writes_that_left_no_file_are_not_listed(self):
        lab = self.cluster(3, UDPU, token=1000)
        lab[1].in_mount("mkdir -p priv/lock")
        lab.spread(1, 2, 3)
        lab.partition([1, 2], [3])
        override(lab, [3])
        lab[3].in_mount("echo x >passing; rm passing")
        self.wait_synced([1, 2])
        lab[1].write("kept", "x")
        reunite(lab)
        lab[3].cfsd.wait_log("were put aside")
        assert_nothing_lost(lab, kept="x")
        shown = lab[3].pvecm("conflict", "show")
        self.assertIn("No reachable node has saved changes", shown)
        self.assertNotIn("restore", shown)
        self.assertEqual(json.loads(lab[3].pvecm("conflict", "show", "-json"))["saved"], [])


class RepairedNode(ServiceTest):
    def outage(self, **options):
        """Node 3 dies. The others write once more, and die. Node 3 goes on alone."""
        lab = self.cluster(3, UDPU, token=1000, **options)
        lab[1].write("both", "before")
        lab.spread(1, 2, 3)
        lab.kill(3)
        for _ in range(3):  # their epochs are above those that node 3 will open
            lab[2].cfsd.stop()
            lab[2].mount()
            self.wait_synced([1, 2])
        lab[1].write("both", "of the outage")
        lab.kill(1, 2)
        lab[3].boot()
        override(lab, [3])
        lab[3].in_mount("mkdir live; for i in $(seq 100); do echo $i >live/$i; done; printf live >both")

    def assert_live_files_stay(self, nodes):
        self.wait_synced(nodes)
        for node in nodes:
            self.assertEqual((self.lab[node].read("both"), len(self.lab[node].listing("live"))), ("live", 100))

    def bring_back(self):
        self.assertEqual(self.remedies(3), ["pvecm conflict show"])
        self.assertIn("leave out -to", self.lab[3].pvecm("conflict", "restore", "-all", "both", status=255))
        self.assertIn("/etc/pve/both", self.lab[3].pvecm("conflict", "restore", "-all", status=255))
        self.assertEqual(self.lab[3].read("both"), "live")
        status, output = self.lab[3].outcome(PVECM, "conflict", "restore", "-all", typed="yes\n")
        self.assertEqual(status, 0, output)
        wait_for("no saved changes", lambda: not any(files_report(self.lab[n])["saved"] for n in (1, 2, 3)), 20)
        assert_nothing_lost(self.lab, **{"both": "of the outage", "live/100": "100\n"})

    def meets_the_survivor(self, transport):
        self.outage(transport=transport)
        self.lab[1].boot()
        self.assert_live_files_stay([1, 3])
        self.lab[2].boot()
        self.assert_live_files_stay([1, 2, 3])
        self.bring_back()

    def meets_a_new_majority(self, transport):
        self.outage(transport=transport)
        self.lab[2].run("rm", "-r", STATE)
        self.lab[2].boot()
        self.wait_synced([2, 3])
        self.lab[3].pvecm("expected", "3", "-yes")
        self.wait_synced([2, 3], override=False)
        self.lab[2].write("more", "of the new majority")
        self.lab[1].boot()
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
        lab = self.cluster(count, UDPU, token=1000)
        nodes = lab.nodes()
        lab[1].in_mount(before)
        lab.spread(1, *nodes)
        lab.partition(nodes[:count // 2], nodes[count // 2:])
        override(lab, nodes[:count // 2])
        lab[1].in_mount(lost)
        self.wait_synced(nodes[count // 2:])
        lab[count].in_mount(kept)
        reunite(lab)
        self.wait_synced(nodes)
        wait_for("the set", lambda: [len(each["nodes"]) for each in files_report(lab[count])["saved"]]
                 == [count // 2], 20)

    def test_a_guest_that_has_moved_gets_its_change_where_it_is(self):
        self.part(3, "mkdir -p nodes/a/lxc nodes/b/lxc nodes/c/lxc d; touch f d/1;"
                     "for i in 0 1 2; do printf a >nodes/a/lxc/10$i.conf; done",
                  "rm -r f d; mkdir f; printf x >f/1; printf y >d;"
                  "cd nodes/a/lxc; printf b >>100.conf; mv 101.conf 102.conf ../../b/lxc",
                  "mv nodes/a/lxc/10[01].conf nodes/c/lxc")
        self.assertRegex(self.lab[3].pvecm("conflict", "show"),
                         "differs  /etc/pve/nodes/a/lxc/100.conf .*now /etc/pve/nodes/c/lxc/100.conf")
        self.assertRegex(self.lab[3].pvecm("conflict", "show"),
                         r"The last verdict kept the files of node[12]: .* \(rule in-service\)\.\n")
        self.assertRegex(self.lab[3].pvecm("conflict", "restore", "-all", status=255),
                         r"(?s)nodes/c/lxc/100.conf.*be deleted: \d+\nGuests that would move, .*: 102 from a to b\n")
        self.assertEqual(saved_files(self.lab[3])["nodes/a/lxc/100.conf"], "ab")
        self.lab[3].pvecm("conflict", "restore", "-all", "-force")
        self.assertEqual(sorted(self.lab[3].run("env", "-C", MOUNT, "grep", "-r", ".", "d", "f", "nodes").split()), [
            "d:y", "f/1:x", "nodes/b/lxc/102.conf:a", "nodes/c/lxc/100.conf:ab", "nodes/c/lxc/101.conf:a"])

    @harness.long_only
    def test_the_question_names_the_guests_of_a_deleted_node_directory(self):
        self.part(3, "mkdir -p nodes/b/lxc; cd nodes/b/lxc; touch 100.conf 101.conf", "rm -r nodes/b", "touch f")
        self.assertEqual(self.remedies(1), ["pvecm conflict show"])
        self.assertIn("would be deleted: 4\nGuests that would be deleted: 100 on b, 101 on b\n",
                      self.lab[1].pvecm("conflict", "restore", "-all", status=255))
        self.assertEqual(self.lab[3].listing("nodes/b/lxc"), ["100.conf", "101.conf"])

    @harness.long_only
    def test_files_from_outside_the_cluster_come_back_only_on_request(self):
        lab = self.cluster(3, UDPU, token=1000)
        lab[1].write("both", "of the cluster")
        lab[3].cfsd.stop()
        lab[3].run("rm", "-r", STATE)
        lab[3].run("mv", HOST_CONF, "/run/conf")
        lab[3].mount()
        lab.wait_writable([3], 20)
        lab[3].in_mount("printf foreign | tee both >own")
        lab[3].cfsd.stop()
        lab[3].run("mv", "/run/conf", HOST_CONF)
        lab[3].mount()
        self.wait_synced([1, 2, 3])
        self.assertEqual(self.remedies(1), ["pvecm conflict show"])
        self.assertIn("made apart from the cluster", lab[1].pvecm("explain", check=False))
        said = lab[1].pvecm("conflict", "restore", "-all", "-force")
        self.assertNotIn("own", lab[1].listing())
        self.assertIn("from outside the cluster", said)
        lab[1].pvecm(*said.split("pvecm ")[-1].split(), status=1)  # it skips the file that differs
        self.assertEqual((lab[1].read("both"), lab[1].read("own")), ("of the cluster", "foreign"))


@harness.long_only
class Unattended(ServiceTest):
    def test_two_nodes_that_wrote_status_files_heal(self):
        lab = self.cluster(2, UDPU, token=1000, quorum="two_node: 1")
        lab[1].in_mount("mkdir -p nodes/node1 nodes/node2")
        lab.spread(1, 2)
        lab.partition([1], [2])
        for node in 2, 1:  # node 1 wins the tie by its later change, or within one second by its id
            self.wait_synced([node])
            lab[node].in_mount("cd nodes/node%d; printf idle >lrm_status.tmp.7; mv lrm_status.tmp.7 lrm_status" % node)
        reunite(lab)
        self.wait_synced([1, 2])
        self.assertEqual(saved_files(lab[1]), {"nodes/node2/lrm_status": "idle"})
        self.assertEqual(self.remedies(1), [])

    def test_the_half_that_auto_tie_breaker_keeps_writes(self):
        lab = self.cluster(4, UDPU, token=1000, quorum="auto_tie_breaker: 1")
        lab.kill(1)
        lab.wait_members([2, 3, 4], 20)  # only this ring makes node 2 the tie-break node
        self.wait_synced([2, 3, 4])
        lab.kill(4)
        self.wait_synced([2, 3], override=True)
        lab[3].write("a", "of the half")
        lab.boot(1, 4)
        assert_nothing_lost(lab, a="of the half")

    def test_a_long_absence_brings_no_advice_to_restore(self):
        lab = self.cluster(3, UDPU, token=1000)
        lab[1].in_mount("mkdir -p priv/lock; echo obsolete >a")
        wait_for("the file", lambda: lab[3].read("a") == "obsolete\n", 10)
        shut_down(lab[3])
        for number in range(4):
            lab[1].cfsd.stop()
            lab[1].mount()
            self.wait_synced([1, 2])
            lab[1].write("a", "edit %d" % number)
        lab[1].run("python3", "-c", LOCKER, MOUNT + "/priv/lock/busy", timeout=300)
        lab[3].boot()
        self.wait_synced([1, 2, 3])
        self.assertEqual(self.remedies(1), [])
        self.assertNotIn("restore", lab[1].pvecm("conflict", "show"))
        lab[1].pvecm("conflict", "restore", "-all", "-force")
        self.assertEqual(lab[3].read("a"), "edit 3")


if __name__ == "__main__":
    unittest.main()
