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
from harness import long_only, wait_for
from health_lab import OF_THE_MACHINE
from machines import CONF, KEY, SHARED_CONF, TOOLS
from third_vote_lab import QDEVICE, ThirdVoteTest

DISK = "/etc/corosync /var/lib/corosync /var/lib/pve-cluster"
WIPE = "mkdir -p {0}; find {0} -mindepth 1 -delete".format(DISK)
POWER_CUT = "umount -l /etc/pve || true; rm -rf /run/{cfsd,totemd,corosync,pve-cluster}* /dev/shm/*"
# Prints a line for each write that succeeds. The folder exists only while /etc/pve is mounted.
INTRUDER = "while sleep 0.2; do date >/etc/pve/nodes/intruder && echo written; done 2>/dev/null"
# As ssh without -n: the input stays open, and nothing comes.
SILENT = "rm -f /run/silence; mkfifo /run/silence; exec <>/run/silence; "


class DeviceTest(ThirdVoteTest):
    def power_off(self, *machines):
        super().power_off(*machines)
        for machine in machines:
            self.lab.shell(machine, POWER_CUT)

    def grow(self, *options, spare=1):
        self.begin(*options, spare=spare)
        self.add(3, 1)
        self.assert_device_is_paused([1, 2, 3])

    def reboot(self, node):
        self.power_off(node)
        self.boot(node)

    def assert_healthy(self, nodes):
        of_the_past = OF_THE_MACHINE | {"long_gap", "unsteady"}
        for node in nodes:
            try:
                wait_for("no problem on node%d" % node, lambda: set(self.problems(node)) <= of_the_past, 60)
            except AssertionError as error:
                self.fail("%s\n%s" % (error, self.explained(node)))


class Replacement(DeviceTest):
    def replace(self, dead):
        survivor = 3 - dead
        self.begin()
        check_writes = self.run_ha(survivor)
        self.lose(dead, [survivor])
        self.delnode(dead, survivor)
        self.assert_device_votes([survivor])
        self.add(3, survivor)
        self.assert_device_votes([survivor, 3])
        check_writes()

    def test_of_the_node_with_the_lower_id(self):
        self.replace(1)

    @long_only
    def test_of_the_node_with_the_higher_id(self):
        self.replace(2)
        self.assert_healthy([1, 3])
        self.lose(1, [3])

    @long_only
    def test_by_a_machine_with_the_same_name(self):
        self.begin(spare=0)
        check_writes = self.run_ha(2)
        self.lose(1, [2])
        self.lab.shell(1, WIPE)
        before = self.lab.run(2, "cat", SHARED_CONF)
        self.add(1, 2, "-force")
        self.assert_device_votes([1, 2])
        self.assertEqual(self.lab.run(2, "cat", SHARED_CONF), before)
        check_writes()
        self.lose(2, [1])

    @long_only
    def test_add_asks_for_delnode_and_the_package_first(self):
        self.begin()
        check_writes = self.run_ha(2)
        self.lose(1, [2])

        def refusal():
            before = self.lab.run(2, "cat", SHARED_CONF)
            said = self.refused(3, "add", self.lab.address(2), *self.lab.links(3))
            self.assertEqual(self.lab.run(2, "cat", SHARED_CONF), before)
            self.lab.shell(3, "test ! -e " + CONF)
            return said
        self.assertIn("pvecm delnode node1", refusal())
        self.delnode(1, 2)
        self.lab.shell(3, "mkdir /run/away; mv %s/corosync-qdevice* /run/away" % TOOLS)
        self.assertIn("corosync-qdevice", refusal())
        self.lab.shell(3, "mv /run/away/* " + TOOLS)
        self.add(3, 2)
        self.assert_device_votes([2, 3])
        check_writes()

    @long_only
    def test_after_the_key_was_rotated(self):
        """The dead node has the old key, so it cannot learn of its removal."""
        self.begin()
        self.pvecm(1, "rotate-key")
        check_writes = self.run_ha(2)
        self.lose(1, [2])
        self.delnode(1, 2)
        self.add(3, 2)
        self.pvecm(3, "rotate-key")
        self.assert_device_votes([2, 3])
        self.assertEqual(len({self.lab.run(node, "sha1sum", KEY) for node in (1, 2, 3)}), 2)
        self.boot(1)
        self.assert_stays_without_quorum([1])
        check_writes()

    @long_only
    def test_a_survivor_that_waits_for_qnetd_is_warned_of_the_old_machine(self):
        self.begin()
        self.lose(1, [2])
        self.delnode(1, 2)
        self.add(3, 2)
        self.pvecm(2, "rotate-key")
        self.boot(1)
        self.wait_clients_of_qnetd([1, 2, 3])
        self.power_off(3)
        wait_for("the advice", lambda: "waits for qnetd's decision" in self.explained(2), 120)
        said = self.explained(2)
        self.assertRegex(said, "removed still switched on.*do not restart")
        self.assertNotRegex(said, "stopped or frozen|systemctl restart corosync-qdevice|pvecm qdevice remove")
        status, _, refusal = self.lab.attempt(2, "pvecm", "expected", "1")
        self.assertEqual(status, 1, refusal)
        self.assertIn("each removed node is switched off", refusal)
        # As from cron, with the tool where Debian has it.
        script = "mount --bind %s /usr/sbin; PATH=/usr/bin:/bin /usr/sbin/pvecm explain" % TOOLS
        self.assertIn("waits for qnetd's decision", self.lab.attempt(2, "unshare", "-m", "sh", "-ec", script)[1])
        self.boot(3)
        self.wait_ring([2, 3])
        self.assertIn("removed still switched on", self.refused(2, "qdevice", "repair"))
        self.assertNotIn("qdevice_down", self.problems(2))
        self.power_off(1)
        self.assert_device_votes([2, 3])


@long_only
class GrowAndShrink(DeviceTest):
    def grow_and_shrink(self, *options):
        self.begin(*options)
        check_writes = self.run_ha(2)
        self.add(3, 1)
        self.assert_device_is_paused([1, 2, 3])
        self.assert_healthy([1, 2, 3])
        self.delnode_leaves_device_paused(1, 2, "-yes")
        self.assert_device_is_paused([2, 3])
        for node in 2, 3:
            wait_for("the warning on node%d" % node, lambda: re.search(
                "device is paused.*pvecm qdevice repair", self.lab.attempt(node, "pvecm", "health")[1]), 60)
        self.pvecm(2, "qdevice", "repair")
        self.assert_device_votes([2, 3])
        self.assert_healthy([2, 3])
        check_writes()
        self.lose(2, [3])

    def test_a_pair_grows_and_shrinks(self):
        self.grow_and_shrink()

    def test_expected_votes_follow(self):
        self.grow_and_shrink("expected_votes: 2")

    def test_three_nodes_need_no_qnetd(self):
        self.grow()
        for command in ["status"], ["qdevice", "status"], ["config", "check", CONF]:
            self.assertIn("paused", self.pvecm(1, *command))
        before = self.lab.run(1, "cat", SHARED_CONF)
        self.pvecm(3, "qdevice", "repair")
        self.assertEqual(self.lab.run(1, "cat", SHARED_CONF), before)
        self.power_off(self.arbiter)
        self.lose(1, [2, 3])

    def test_the_device_is_not_resumed_while_qnetd_is_off(self):
        self.grow()
        check_writes = self.run_ha(2)
        self.power_off(self.arbiter)
        self.lose(1, [2, 3])
        self.delnode_leaves_device_paused(1, 2)
        self.assertRegex(self.refused(3, "qdevice", "repair"),
                         "(?s)gone for good, run: pvecm qdevice remove.*pvecm qdevice repair")
        self.wait_votes([2, 3], 2, 2)
        changes.start_arbiter(self.lab, self.arbiter)
        wait_for("the advice", lambda: "pvecm qdevice repair" in self.explained(3), 60)
        self.pvecm(3, "qdevice", "repair")
        self.assert_device_votes([2, 3])
        check_writes()

    def test_a_node_leaves_three(self):
        self.grow()
        self.assertIn("pvecm qdevice repair", self.pvecm(1, "leave", "-yes"))
        self.pvecm(2, "qdevice", "repair")
        self.assert_device_votes([2, 3])

    def test_a_fourth_node_comes_and_goes(self):
        self.grow(spare=2)
        check_writes = self.run_ha(2)
        self.add(4, 3)
        self.assert_device_votes([1, 2, 3, 4])
        self.delnode(1, 2)
        self.assert_device_is_paused([2, 3, 4])
        check_writes()

    def test_a_dead_node_of_four_is_replaced(self):
        self.begin(count=4)
        check_writes = self.run_ha(2)
        self.lose(1, [2, 3, 4])
        self.delnode(1, 2)
        self.assert_device_is_paused([2, 3, 4])
        self.add(5, 2)
        self.assert_device_votes([2, 3, 4, 5])
        check_writes()
        self.power_off(2)
        self.lose(3, [4, 5])

    def test_a_running_node_of_four_stays_while_another_is_off(self):
        self.begin(count=4, spare=0)
        check_writes = self.run_ha(2)
        self.lose(4, [1, 2, 3])
        self.assertIn("start or remove node4", self.refused(2, "delnode", "node1"))
        self.delnode(4, 2)
        self.assert_device_is_paused([1, 2, 3])
        check_writes()

    def test_two_dead_nodes_of_four_are_removed(self):
        """The device's vote keeps the other two working, so it must not be paused in between."""
        self.begin(count=4, spare=0)
        check_writes = self.run_ha(2)
        self.power_off(1)
        self.lose(4, [2, 3])
        self.assertIn("pvecm expected N", self.refused(2, "delnode", "node1"))
        self.pvecm(2, "expected", "3", "-yes")
        self.delnode(1, 2)
        self.wait_votes([2, 3], 4, 3)
        self.delnode(4, 2)
        self.assert_device_votes([2, 3])
        check_writes()

    def test_three_grow_while_a_node_is_off(self):
        """The device cannot be resumed until that node is back."""
        self.grow(spare=2)
        check_writes = self.run_ha(2)
        self.lose(1, [2, 3])
        self.assertIn("pvecm qdevice repair", self.add(4, 2))
        self.wait_votes([2, 3, 4], 4, 3)
        self.assertIn("node1", self.refused(2, "qdevice", "repair"))
        self.boot(1)
        self.assert_one_cluster([1, 2, 3, 4])
        self.pvecm(2, "qdevice", "repair")
        self.assert_device_votes([1, 2, 3, 4])
        check_writes(keeps_quorum=False)  # two of four nodes have none until node4 starts


@long_only
class DeadNodeBoots(DeviceTest):
    """The successor gets the lowest free id, as by default. That is the dead node's."""

    def lose_for_good(self, dead):
        self.dead, self.survivor = dead, 3 - dead
        self.begin()
        self.check_writes = self.run_ha(self.survivor)
        self.lose(dead, [self.survivor])
        self.lab.shell(dead, "tar -cf /run/disk.tar " + DISK)
        self.lab.lab("start", str(dead), "intruder", "sh", "-c", INTRUDER)
        self.told = self.events(dead)

    def add_successor(self):
        self.pvecm(3, "add", self.lab.address(self.survivor), *self.lab.links(3))
        self.wait_votes([self.survivor, 3], 3, 3)

    def boot_dead_node(self, reaches):
        """With its disk as it was at its death."""
        self.lab.shell(self.dead, WIPE + "; tar -C / -xf /run/disk.tar")
        unreached = {"qnetd": [self.survivor, 3], "the survivor": [self.arbiter], "both": []}[reaches]
        self.lab.lab("heal")
        if unreached:
            self.cut([self.dead], unreached)
        self.boot(self.dead)
        wait_for("cfsd on the dead node", lambda: self.lab.files_status(self.dead), 60)

    def assert_dead_node_does_not_write(self):
        time.sleep(sides_lab.WATCH_SECONDS)
        self.assertIn("quorate no", self.events(self.dead).removeprefix(self.told))
        self.assertNotIn("quorate yes", self.events(self.dead).removeprefix(self.told))
        self.assertEqual(self.lab.log_of("intruder"), "")

    def boot_after_each_command(self, dead):
        self.lose_for_good(dead)
        for command in lambda: self.delnode(dead, self.survivor), self.add_successor:
            command()
            for reaches in "qnetd", "the survivor", "both":
                self.boot_dead_node(reaches)
                self.assert_dead_node_does_not_write()
                self.power_off(dead)
                self.told = self.events(dead)
        self.wait_votes([self.survivor, 3], 3, 3)
        self.check_writes()

    def test_with_the_lower_id(self):
        self.boot_after_each_command(1)

    def test_with_the_higher_id(self):
        self.boot_after_each_command(2)

    def test_it_leaves_qnetd_when_it_learns_of_its_removal(self):
        """Otherwise the survivor would have no quorum after a reboot, and qnetd would refuse the successor."""
        self.lose_for_good(1)
        self.delnode(1, 2)
        self.boot_dead_node("both")
        self.assert_dead_node_does_not_write()
        self.wait_clients_of_qnetd([2])
        self.check_writes()
        self.reboot(2)
        self.write(2, "rebooted")
        self.add_successor()
        self.assert_dead_node_does_not_write()

    def test_it_stays_at_qnetd_during_add(self):
        """qnetd then decides nothing, so the survivor waits 30 s for it. HA resets a node after 60 s."""
        self.lose_for_good(1)
        self.delnode(1, 2)
        self.boot_dead_node("qnetd")
        self.wait_clients_of_qnetd([1, 2])
        self.pvecm(3, "add", self.lab.address(2), *self.lab.links(3))
        self.assert_dead_node_does_not_write()
        self.check_writes(longest_wait=45, keeps_quorum=False)
        self.power_off(1)
        self.wait_votes([2, 3], 3, 3)

    def test_it_is_at_qnetd_during_delnode(self):
        """The survivor may lose quorum, until the dead node is switched off."""
        self.lose_for_good(1)
        self.boot_dead_node("qnetd")
        self.wait_clients_of_qnetd([1, 2])
        self.lab.attempt(2, "pvecm", "delnode", "node1", timeout=300)
        self.assert_dead_node_does_not_write()
        self.power_off(1)
        self.assert_device_votes([2])


@long_only
class WebInterface(DeviceTest):
    def join(self, member):
        third_vote_lab.list_as_the_web_interface_does(self.lab, 3, member)
        self.boot(3)

    def test_a_successor_joins_before_delnode(self):
        self.begin()
        self.lose(1, [2])
        self.join(2)
        self.wait_ring([2, 3])
        self.write(2, "joined")
        check_writes = self.run_ha(2)
        self.delnode(1, 2)
        self.assert_device_votes([2, 3])
        check_writes()
        self.lose(2, [3])

    def test_a_third_node_joins(self):
        self.begin()
        check_writes = self.run_ha(2)
        self.join(1)
        self.assert_one_cluster([1, 2, 3])
        for node in 1, 3:
            wait_for("the advice on node%d" % node, lambda: "pvecm qdevice repair" in self.explained(node), 60)
            self.assertNotIn("qdevice setup", self.explained(node))
        self.pvecm(3, "qdevice", "repair")
        self.assert_device_is_paused([1, 2, 3])
        self.lose(1, [2, 3])
        check_writes()


@long_only
class Scripts(DeviceTest):
    def script(self, node, command, stdin=SILENT):
        status, out, err = self.lab.attempt(node, "bash", "-ec", stdin + "pvecm " + command, timeout=300)
        self.assertEqual(status, 0, "pvecm %s\n%s%s" % (command, out, err))
        self.assertNotIn("(yes/no)", out + err)

    def add_in_script(self, machine, member):
        self.script(machine, " ".join(["add node%d -nodeid %d" % (member, machine), *self.lab.links(machine)]))

    def test_the_device_is_removed_and_set_up_around_a_replacement(self):
        self.begin()
        self.allow_ssh_to_qnetd()
        self.lose(1, [2])
        self.script(2, "qdevice remove -yes")
        self.script(2, "delnode node1 -yes")
        self.add_in_script(3, 2)
        self.script(2, "qdevice setup " + self.lab.address(self.arbiter))
        self.assert_device_votes([2, 3])

    def test_the_same_with_a_node_that_runs(self):
        self.begin()
        self.allow_ssh_to_qnetd()
        self.script(2, "qdevice remove")
        self.script(2, "delnode node1")
        self.add_in_script(3, 2)
        self.script(2, "qdevice setup " + self.lab.address(self.arbiter))
        self.assert_device_votes([2, 3])

    def test_the_device_is_removed_and_set_up_after_delnode(self):
        self.begin(count=4, spare=0)
        self.allow_ssh_to_qnetd()
        self.script(1, "delnode node4")
        self.script(1, "qdevice remove")
        for node in 1, 2, 3:
            self.lab.shell(node, "test ! -e /etc/corosync/qdevice; ! grep device " + SHARED_CONF)
        self.script(1, "delnode node3")
        self.script(1, "qdevice setup " + self.lab.address(self.arbiter))
        self.assert_device_votes([1, 2])

    def test_no_question_comes_with_the_device_in_place(self):
        self.begin(spare=2)
        self.lose(1, [2])
        self.script(2, "delnode node1")
        self.add_in_script(3, 2)
        self.add_in_script(4, 2)
        self.script(2, "qdevice repair")
        self.lose(4, [2, 3])
        self.script(2, "delnode node4", stdin="exec </dev/null; ")
        self.assert_device_is_paused([2, 3])
        self.script(2, "qdevice repair")
        self.lose(3, [2])
        # The input may be the rest of the script.
        self.assertEqual(self.lab.succeed(2, "bash", "-e", typed="pvecm delnode node3 >&2\necho next\n"), "next\n")
        self.assert_device_votes([2])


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
        self.power_off(1, 2, 3)
        self.cut([1], [2], [3])
        self.start_corosync(1)
        self.start_released(2)
        self.lab.start_daemons(3)
        self.wait_votes([1, 2, 3], 3, 1)
        self.lab.lab("heal", "1,2", "3")
        self.lab.wait_members([1, 2], 60)
        self.wait_votes([1, 2], 3, 2)
        self.lab.lab("heal")
        self.lab.wait_members([1, 2, 3], 60)
        self.wait_votes([1, 2, 3], 3, 3)
        self.write(2, "released")
        for node in 1, 2, 3:
            self.assertRegex(self.lab.tool(node, "corosync-quorumtool", "-s"), r"(?m)^Flags: +Quorate *$")
            self.assertFalse(self.lab.runs(node, QDEVICE))


if __name__ == "__main__":
    unittest.main()
