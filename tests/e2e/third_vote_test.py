#!/usr/bin/env python3
"""A quorum device is set up once. After that, `pvecm add` and `delnode` look after it, without ssh to qnetd.

QUORATE_SHOW=1 prints each command and its output.
"""

import os
import re
import time
import unittest

import changes
import harness
import sides_lab
import third_vote_lab
from changes import assert_one_cluster, refused
from harness import long_only, wait_for
from health_lab import OF_THE_MACHINE
from lab import ClusterTest
from machines import CONF, KEY, SHARED_CONF, TOOLS
from sides_lab import (assert_stays_without_quorum, kill_services, quorum_events, start_services,
                       wait_ring, write_until_done)
from third_vote_lab import (QDEVICE, add_node, allow_ssh_to_qnetd, assert_device_is_paused,
                            assert_device_votes, cluster_with_device, delnode, delnode_leaves_device_paused,
                            explained, lasting_causes, lose_node, wait_clients_of_qnetd, wait_votes, watch_ha)

DISK = "/etc/corosync /var/lib/corosync /var/lib/pve-cluster"
WIPE = "mkdir -p {0}; find {0} -mindepth 1 -delete".format(DISK)
POWER_CUT = "umount -l /etc/pve || true; rm -rf /run/{cfsd,totemd,corosync,pve-cluster}* /dev/shm/*"
# Prints a line for each write that succeeds. The folder exists only while /etc/pve is mounted.
INTRUDER = "while sleep 0.2; do date >/etc/pve/nodes/intruder && echo written; done 2>/dev/null"
# As ssh without -n: the input stays open, and nothing comes.
SILENT = "rm -f /run/silence; mkfifo /run/silence; exec <>/run/silence; "


def crash(lab, *machines):
    """The daemons lose what a power cut would take. The test's own programs there go on."""
    kill_services(lab, *machines)
    for machine in machines:
        lab[machine].shell(POWER_CUT)


class DeviceTest(ClusterTest):
    def grow(self, *options, spare=1):
        lab = cluster_with_device(self, *options, spare=spare)
        add_node(lab[3], 1)
        assert_device_is_paused(lab, [1, 2, 3])

    def reboot(self, node):
        crash(self.lab, node)
        start_services(self.lab, node)

    def assert_healthy(self, nodes):
        of_the_past = OF_THE_MACHINE | {"long_gap", "unsteady"}
        for node in nodes:
            try:
                wait_for("no problem on node%d" % node, lambda: set(lasting_causes(self.lab[node])) <= of_the_past, 60)
            except AssertionError as error:
                self.fail("%s\n%s" % (error, explained(self.lab[node])))


class Replacement(DeviceTest):
    def replace(self, dead):
        survivor = 3 - dead
        lab = cluster_with_device(self)
        check_writes = watch_ha(lab[survivor])
        lose_node(lab[dead], [survivor], crash)
        delnode(lab[dead], survivor)
        assert_device_votes(lab, [survivor])
        add_node(lab[3], survivor)
        assert_device_votes(lab, [survivor, 3])
        check_writes()

    def test_of_the_node_with_the_lower_id(self):
        self.replace(1)

    @long_only
    def test_of_the_node_with_the_higher_id(self):
        self.replace(2)
        self.assert_healthy([1, 3])
        lose_node(self.lab[1], [3], crash)

    @long_only
    def test_by_a_machine_with_the_same_name(self):
        lab = cluster_with_device(self, spare=0)
        check_writes = watch_ha(lab[2])
        lose_node(lab[1], [2], crash)
        lab[1].shell(WIPE)
        before = lab[2].read(SHARED_CONF)
        add_node(lab[1], 2, "-force")
        assert_device_votes(lab, [1, 2])
        self.assertEqual(lab[2].read(SHARED_CONF), before)
        check_writes()
        lose_node(lab[2], [1], crash)

    @long_only
    def test_add_asks_for_delnode_and_the_package_first(self):
        lab = cluster_with_device(self)
        check_writes = watch_ha(lab[2])
        lose_node(lab[1], [2], crash)

        def refusal():
            before = lab[2].read(SHARED_CONF)
            said = refused(lab[3], "add", lab[2].address(), *lab[3].links())
            self.assertEqual(lab[2].read(SHARED_CONF), before)
            lab[3].shell("test ! -e " + CONF)
            return said
        self.assertIn("pvecm delnode node1", refusal())
        delnode(lab[1], 2)
        lab[3].shell("mkdir /run/away; mv %s/corosync-qdevice* /run/away" % TOOLS)
        self.assertIn("corosync-qdevice", refusal())
        lab[3].shell("mv /run/away/* " + TOOLS)
        add_node(lab[3], 2)
        assert_device_votes(lab, [2, 3])
        check_writes()

    @long_only
    def test_after_the_key_was_rotated(self):
        """The dead node has the old key, so it cannot learn of its removal."""
        lab = cluster_with_device(self)
        lab[1].pvecm("rotate-key", timeout=300)
        check_writes = watch_ha(lab[2])
        lose_node(lab[1], [2], crash)
        delnode(lab[1], 2)
        add_node(lab[3], 2)
        lab[3].pvecm("rotate-key", timeout=300)
        assert_device_votes(lab, [2, 3])
        self.assertEqual(len({lab[node].run("sha1sum", KEY) for node in (1, 2, 3)}), 2)
        start_services(lab, 1)
        assert_stays_without_quorum(lab, [1])
        check_writes()

    @long_only
    def test_a_survivor_that_waits_for_qnetd_is_warned_of_the_old_machine(self):
        lab = cluster_with_device(self)
        lose_node(lab[1], [2], crash)
        delnode(lab[1], 2)
        add_node(lab[3], 2)
        lab[2].pvecm("rotate-key", timeout=300)
        start_services(lab, 1)
        wait_clients_of_qnetd(lab, [1, 2, 3])
        crash(lab, 3)
        wait_for("the advice", lambda: "waits for qnetd's decision" in explained(lab[2]), 120)
        said = explained(lab[2])
        self.assertRegex(said, "removed still switched on.*do not restart")
        self.assertNotRegex(said, "stopped or frozen|systemctl restart corosync-qdevice|pvecm qdevice remove")
        status, _, refusal = lab[2].attempt("pvecm", "expected", "1")
        self.assertEqual(status, 1, refusal)
        self.assertIn("each removed node is switched off", refusal)
        # As from cron, with the tool where Debian has it.
        script = "mount --bind %s /usr/sbin; PATH=/usr/bin:/bin /usr/sbin/pvecm explain" % TOOLS
        self.assertIn("waits for qnetd's decision", lab[2].attempt("unshare", "-m", "sh", "-ec", script)[1])
        start_services(lab, 3)
        wait_ring(lab, [2, 3])
        self.assertIn("removed still switched on", refused(lab[2], "qdevice", "repair"))
        self.assertNotIn("qdevice_down", lasting_causes(lab[2]))
        crash(lab, 1)
        assert_device_votes(lab, [2, 3])


@long_only
class GrowAndShrink(DeviceTest):
    def grow_and_shrink(self, *options):
        lab = cluster_with_device(self, *options)
        check_writes = watch_ha(lab[2])
        add_node(lab[3], 1)
        assert_device_is_paused(lab, [1, 2, 3])
        self.assert_healthy([1, 2, 3])
        delnode_leaves_device_paused(lab[1], 2, "-yes")
        assert_device_is_paused(lab, [2, 3])
        for node in 2, 3:
            wait_for("the warning on node%d" % node, lambda: re.search(
                "device is paused.*pvecm qdevice repair", lab[node].attempt("pvecm", "health")[1]), 60)
        lab[2].pvecm("qdevice", "repair", timeout=300)
        assert_device_votes(lab, [2, 3])
        self.assert_healthy([2, 3])
        check_writes()
        lose_node(lab[2], [3], crash)

    def test_a_pair_grows_and_shrinks(self):
        self.grow_and_shrink()

    def test_expected_votes_follow(self):
        self.grow_and_shrink("expected_votes: 2")

    def test_three_nodes_need_no_qnetd(self):
        self.grow()
        for command in ["status"], ["qdevice", "status"], ["config", "check", CONF]:
            self.assertIn("paused", self.lab[1].pvecm(*command, timeout=300))
        before = self.lab[1].read(SHARED_CONF)
        self.lab[3].pvecm("qdevice", "repair", timeout=300)
        self.assertEqual(self.lab[1].read(SHARED_CONF), before)
        crash(self.lab, self.lab.arbiter)
        lose_node(self.lab[1], [2, 3], crash)

    def test_the_device_is_not_resumed_while_qnetd_is_off(self):
        self.grow()
        check_writes = watch_ha(self.lab[2])
        crash(self.lab, self.lab.arbiter)
        lose_node(self.lab[1], [2, 3], crash)
        delnode_leaves_device_paused(self.lab[1], 2)
        self.assertRegex(refused(self.lab[3], "qdevice", "repair"),
                         "(?s)gone for good, run: pvecm qdevice remove.*pvecm qdevice repair")
        wait_votes(self.lab, [2, 3], 2, 2)
        changes.start_arbiter(self.lab[self.lab.arbiter])
        wait_for("the advice", lambda: "pvecm qdevice repair" in explained(self.lab[3]), 60)
        self.lab[3].pvecm("qdevice", "repair", timeout=300)
        assert_device_votes(self.lab, [2, 3])
        check_writes()

    def test_a_node_leaves_three(self):
        self.grow()
        self.assertIn("pvecm qdevice repair", self.lab[1].pvecm("leave", "-yes", timeout=300))
        self.lab[2].pvecm("qdevice", "repair", timeout=300)
        assert_device_votes(self.lab, [2, 3])

    def test_a_fourth_node_comes_and_goes(self):
        self.grow(spare=2)
        check_writes = watch_ha(self.lab[2])
        add_node(self.lab[4], 3)
        assert_device_votes(self.lab, [1, 2, 3, 4])
        delnode(self.lab[1], 2)
        assert_device_is_paused(self.lab, [2, 3, 4])
        check_writes()

    def test_a_dead_node_of_four_is_replaced(self):
        lab = cluster_with_device(self, count=4)
        check_writes = watch_ha(lab[2])
        lose_node(lab[1], [2, 3, 4], crash)
        delnode(lab[1], 2)
        assert_device_is_paused(lab, [2, 3, 4])
        add_node(lab[5], 2)
        assert_device_votes(lab, [2, 3, 4, 5])
        check_writes()
        crash(lab, 2)
        lose_node(lab[3], [4, 5], crash)

    def test_a_running_node_of_four_stays_while_another_is_off(self):
        lab = cluster_with_device(self, count=4, spare=0)
        check_writes = watch_ha(lab[2])
        lose_node(lab[4], [1, 2, 3], crash)
        self.assertIn("start or remove node4", refused(lab[2], "delnode", "node1"))
        delnode(lab[4], 2)
        assert_device_is_paused(lab, [1, 2, 3])
        check_writes()

    def test_two_dead_nodes_of_four_are_removed(self):
        """The device's vote keeps the other two working, so it must not be paused in between."""
        lab = cluster_with_device(self, count=4, spare=0)
        check_writes = watch_ha(lab[2])
        crash(lab, 1)
        lose_node(lab[4], [2, 3], crash)
        self.assertIn("pvecm expected N", refused(lab[2], "delnode", "node1"))
        lab[2].pvecm("expected", "3", "-yes", timeout=300)
        delnode(lab[1], 2)
        wait_votes(lab, [2, 3], 4, 3)
        delnode(lab[4], 2)
        assert_device_votes(lab, [2, 3])
        check_writes()

    def test_three_grow_while_a_node_is_off(self):
        """The device cannot be resumed until that node is back."""
        self.grow(spare=2)
        check_writes = watch_ha(self.lab[2])
        lose_node(self.lab[1], [2, 3], crash)
        self.assertIn("pvecm qdevice repair", add_node(self.lab[4], 2))
        wait_votes(self.lab, [2, 3, 4], 4, 3)
        self.assertIn("node1", refused(self.lab[2], "qdevice", "repair"))
        start_services(self.lab, 1)
        assert_one_cluster(self.lab, [1, 2, 3, 4])
        self.lab[2].pvecm("qdevice", "repair", timeout=300)
        assert_device_votes(self.lab, [1, 2, 3, 4])
        check_writes(keeps_quorum=False)  # two of four nodes have none until node4 starts


@long_only
class DeadNodeBoots(DeviceTest):
    """The successor gets the lowest free id, as by default. That is the dead node's."""

    def lose_for_good(self, dead):
        self.dead, self.survivor = dead, 3 - dead
        lab = cluster_with_device(self)
        self.check_writes = watch_ha(lab[self.survivor])
        lose_node(lab[dead], [self.survivor], crash)
        lab[dead].shell("tar -cf /run/disk.tar " + DISK)
        lab.lab("start", str(dead), "intruder", "sh", "-c", INTRUDER)
        self.told = quorum_events(lab[dead])

    def add_successor(self):
        self.lab[3].pvecm("add", self.lab[self.survivor].address(), *self.lab[3].links(), timeout=300)
        wait_votes(self.lab, [self.survivor, 3], 3, 3)

    def boot_dead_node(self, reaches):
        """With its disk as it was at its death."""
        self.lab[self.dead].shell(WIPE + "; tar -C / -xf /run/disk.tar")
        unreached = {"qnetd": [self.survivor, 3], "the survivor": [self.lab.arbiter], "both": []}[reaches]
        self.lab.heal()
        if unreached:
            self.lab.partition([self.dead], unreached)
        start_services(self.lab, self.dead)
        wait_for("cfsd on the dead node", lambda: self.lab[self.dead].status(), 60)

    def assert_dead_node_does_not_write(self):
        time.sleep(sides_lab.WATCH_SECONDS)
        self.assertIn("quorate no", quorum_events(self.lab[self.dead]).removeprefix(self.told))
        self.assertNotIn("quorate yes", quorum_events(self.lab[self.dead]).removeprefix(self.told))
        self.assertEqual(self.lab.log_of("intruder"), "")

    def boot_after_each_command(self, dead):
        self.lose_for_good(dead)
        for command in lambda: delnode(self.lab[dead], self.survivor), self.add_successor:
            command()
            for reaches in "qnetd", "the survivor", "both":
                self.boot_dead_node(reaches)
                self.assert_dead_node_does_not_write()
                crash(self.lab, dead)
                self.told = quorum_events(self.lab[dead])
        wait_votes(self.lab, [self.survivor, 3], 3, 3)
        self.check_writes()

    def test_with_the_lower_id(self):
        self.boot_after_each_command(1)

    def test_with_the_higher_id(self):
        self.boot_after_each_command(2)

    def test_it_leaves_qnetd_when_it_learns_of_its_removal(self):
        """Otherwise the survivor would have no quorum after a reboot, and qnetd would refuse the successor."""
        self.lose_for_good(1)
        delnode(self.lab[1], 2)
        self.boot_dead_node("both")
        self.assert_dead_node_does_not_write()
        wait_clients_of_qnetd(self.lab, [2])
        self.check_writes()
        self.reboot(2)
        write_until_done(self.lab[2], "rebooted")
        self.add_successor()
        self.assert_dead_node_does_not_write()

    def test_it_stays_at_qnetd_during_add(self):
        """qnetd then decides nothing, so the survivor waits 30 s for it. HA resets a node after 60 s."""
        self.lose_for_good(1)
        delnode(self.lab[1], 2)
        self.boot_dead_node("qnetd")
        wait_clients_of_qnetd(self.lab, [1, 2])
        self.lab[3].pvecm("add", self.lab[2].address(), *self.lab[3].links(), timeout=300)
        self.assert_dead_node_does_not_write()
        self.check_writes(longest_wait=45, keeps_quorum=False)
        crash(self.lab, 1)
        wait_votes(self.lab, [2, 3], 3, 3)

    def test_it_is_at_qnetd_during_delnode(self):
        """The survivor may lose quorum, until the dead node is switched off."""
        self.lose_for_good(1)
        self.boot_dead_node("qnetd")
        wait_clients_of_qnetd(self.lab, [1, 2])
        self.lab[2].attempt("pvecm", "delnode", "node1", timeout=300)
        self.assert_dead_node_does_not_write()
        crash(self.lab, 1)
        assert_device_votes(self.lab, [2])


@long_only
class WebInterface(DeviceTest):
    def join(self, member):
        third_vote_lab.list_as_the_web_interface_does(self.lab, 3, member)
        start_services(self.lab, 3)

    def test_a_successor_joins_before_delnode(self):
        lab = cluster_with_device(self)
        lose_node(lab[1], [2], crash)
        self.join(2)
        wait_ring(lab, [2, 3])
        write_until_done(lab[2], "joined")
        check_writes = watch_ha(lab[2])
        delnode(lab[1], 2)
        assert_device_votes(lab, [2, 3])
        check_writes()
        lose_node(lab[2], [3], crash)

    def test_a_third_node_joins(self):
        lab = cluster_with_device(self)
        check_writes = watch_ha(lab[2])
        self.join(1)
        assert_one_cluster(lab, [1, 2, 3])
        for node in 1, 3:
            wait_for("the advice on node%d" % node, lambda: "pvecm qdevice repair" in explained(lab[node]), 60)
            self.assertNotIn("qdevice setup", explained(lab[node]))
        lab[3].pvecm("qdevice", "repair", timeout=300)
        assert_device_is_paused(lab, [1, 2, 3])
        lose_node(lab[1], [2, 3], crash)
        check_writes()


@long_only
class Scripts(DeviceTest):
    def script(self, node, command, stdin=SILENT):
        status, out, err = self.lab[node].attempt("bash", "-ec", stdin + "pvecm " + command, timeout=300)
        self.assertEqual(status, 0, "pvecm %s\n%s%s" % (command, out, err))
        self.assertNotIn("(yes/no)", out + err)

    def add_in_script(self, machine, member):
        self.script(machine, " ".join(["add node%d -nodeid %d" % (member, machine), *self.lab[machine].links()]))

    def test_the_device_is_removed_and_set_up_around_a_replacement(self):
        lab = cluster_with_device(self)
        allow_ssh_to_qnetd(lab)
        lose_node(lab[1], [2], crash)
        self.script(2, "qdevice remove -yes")
        self.script(2, "delnode node1 -yes")
        self.add_in_script(3, 2)
        self.script(2, "qdevice setup " + lab[lab.arbiter].address())
        assert_device_votes(lab, [2, 3])

    def test_the_same_with_a_node_that_runs(self):
        lab = cluster_with_device(self)
        allow_ssh_to_qnetd(lab)
        self.script(2, "qdevice remove")
        self.script(2, "delnode node1")
        self.add_in_script(3, 2)
        self.script(2, "qdevice setup " + lab[lab.arbiter].address())
        assert_device_votes(lab, [2, 3])

    def test_the_device_is_removed_and_set_up_after_delnode(self):
        lab = cluster_with_device(self, count=4, spare=0)
        allow_ssh_to_qnetd(lab)
        self.script(1, "delnode node4")
        self.script(1, "qdevice remove")
        for node in 1, 2, 3:
            lab[node].shell("test ! -e /etc/corosync/qdevice; ! grep device " + SHARED_CONF)
        self.script(1, "delnode node3")
        self.script(1, "qdevice setup " + lab[lab.arbiter].address())
        assert_device_votes(lab, [1, 2])

    def test_no_question_comes_with_the_device_in_place(self):
        lab = cluster_with_device(self, spare=2)
        lose_node(lab[1], [2], crash)
        self.script(2, "delnode node1")
        self.add_in_script(3, 2)
        self.add_in_script(4, 2)
        self.script(2, "qdevice repair")
        lose_node(lab[4], [2, 3], crash)
        self.script(2, "delnode node4", stdin="exec </dev/null; ")
        assert_device_is_paused(lab, [2, 3])
        self.script(2, "qdevice repair")
        lose_node(lab[3], [2], crash)
        # The input may be the rest of the script.
        self.assertEqual(lab[2].succeed("bash", "-e", typed="pvecm delnode node3 >&2\necho next\n"), "next\n")
        assert_device_votes(lab, [2])


@long_only
class PausedFile(DeviceTest):
    def start_corosync(self, node):
        self.lab.lab("start", str(node), "corosync", *self.lab.peer_command, "-f")

    def start_released(self, node):
        for program in "totemd", "cfsd":
            path = os.path.join(harness.released(), program)
            self.lab.lab("start", str(node), "released_" + program, path, "-f")

    def test_corosync_and_the_last_release_count_the_same_votes(self):
        self.grow("expected_votes: 2")
        crash(self.lab, 1, 2, 3)
        self.lab.partition([1], [2], [3])
        self.start_corosync(1)
        self.start_released(2)
        self.lab[3].start()
        wait_votes(self.lab, [1, 2, 3], 3, 1)
        self.lab.lab("heal", "1,2", "3")
        self.lab.wait_members([1, 2], 60)
        wait_votes(self.lab, [1, 2], 3, 2)
        self.lab.heal()
        self.lab.wait_members([1, 2, 3], 60)
        wait_votes(self.lab, [1, 2, 3], 3, 3)
        write_until_done(self.lab[2], "released")
        for node in 1, 2, 3:
            self.assertRegex(self.lab[node].tool("corosync-quorumtool", "-s"), r"(?m)^Flags: +Quorate *$")
            self.assertFalse(self.lab[node].runs(QDEVICE))


if __name__ == "__main__":
    unittest.main()
