#!/usr/bin/env python3
"""Power cuts while quorate-move hands /etc/pve to cfsd or back, on machines that systemd has booted."""

import itertools
import json
import os
import re
import unittest

import harness
from harness import wait_for
from lab import ClusterTest
from move_cluster import GUEST, assert_nothing_is_left, proxmox_with_ha, run_move, unpack_package

# In front of the program of its name, it halts the first call that matches the pattern in /root/halt.
HALT = """#!/bin/sh
[ ! -e /root/halt ] || case "${0##*/} $*" in $(cat /root/halt)) mv /root/halt /root/halted; sleep infinity;; esac
exec /usr/bin/${0##*/} "$@"
"""
# In place of cfsd.
NO_CONVERSION = """#!/bin/sh
case $1 in --*-pmxcfs) exit 1;; esac
exec /root/cfsd "$@"
"""
OLD, NEW, HELD = "the old daemon", "the new daemon", "no ring daemon"
# What a node is about to do, and what it boots with if its power fails then.
STEPS = (("systemctl stop pve-ha-crm", OLD),
         ("sync */hold.new", OLD),
         ("sync */convert.new", HELD),
         ("sync /etc/systemd/system{synced}", HELD),
         ("systemctl stop {old}", NEW),
         ("systemctl daemon-reload", NEW),
         ("systemctl start {new}", NEW),
         ("systemctl start pve-ha-crm", NEW))
UNITS = {"cfsd": {"old": "pve-cluster", "new": "cfsd", "synced": " *wants"},
         "pmxcfs": {"old": "cfsd", "new": "pve-cluster", "synced": ""}}
OTHER = {"cfsd": "pmxcfs", "pmxcfs": "cfsd"}


@harness.long_only
class Handover(ClusterTest):
    systemd = True

    def begin(self, count=3, **options):
        lab = proxmox_with_ha(self, count, **options)
        run_move(lab, unpack_package(lab, "quorate"))
        for node, program in itertools.product(lab.nodes(), ("sync", "systemctl")):
            lab[node].write("/usr/sbin/" + program, HALT, "755")
        return lab

    def daemon(self, node):
        return "cfsd" if self.lab[node].runs("cfsd") else "pmxcfs" if self.lab[node].runs("pmxcfs") else None

    def writes(self, node):
        return self.lab[node].attempt("timeout", "20", "sh", "-c", "test -e /etc/pve/local && date >/etc/pve/x")[0] == 0

    def ha_runs(self, node):
        return self.lab[node].unit("pve-ha-lrm") == self.lab[node].unit("pve-ha-crm") == "active"

    def finding(self, node):
        """The unfinished move that the node reports."""
        problems = json.loads(self.lab[node].tool("totemctl", "health", "--json"))["problems"]
        return next((each for each in problems if each["cause"] == "unfinished_move"), None)

    def halt(self, node, step, to):
        """Starts the handover on node1, and returns it once that node has come to the step."""
        self.lab[node].write("/root/halt", step.format(**UNITS[to]))
        command = self.lab[1].popen("bash", "-c", "exec quorate-move to-%s 2>&1" % to)
        wait_for("the step", lambda: self.lab[node].attempt("rm", "/root/halted")[0] == 0, 400)
        return command

    def switch_on(self, *nodes):
        for node in nodes:
            self.lab[node].machine.switch_on()
        for node in nodes:
            self.lab[node].machine.boot()
            self.lab.enter(node)
        for node in nodes:
            self.lab[node].wait_unit("multi-user.target", seconds=120)

    def end_of(self, command):
        said = command.communicate(timeout=400)[0]
        if "QUORATE_SHOW" in os.environ:
            print(said, flush=True)
        return said

    def assert_booted(self, node, expected, to):
        if expected == HELD:
            self.assertEqual(self.lab[node].unit("corosync"), "inactive")
            self.assertFalse(self.writes(node))
            self.assertEqual(wait_for("the finding", lambda: self.finding(node), 60)["variant"], "held")
        else:
            self.assertEqual(self.daemon(node), to if expected == NEW else OTHER[to])

    def assert_one_filesystem(self):
        voters = [node for node in self.lab if node.unit("corosync") == "active"]
        self.assertLessEqual(len(set(map(self.daemon, voters))), 1)
        return voters

    def finish(self, node, to):
        """Runs what `explain` advises on that node."""
        lab = self.lab
        for each in lab:
            wait_for("the finding on node%d" % each, lambda: self.finding(each), 60)
        self.assertIn("quorate-move to-" + to, lab[node].tool("totemctl", "explain"))
        voters = [each for each in lab if each.unit("corosync") == "active"]
        if voters == lab.nodes():
            lab.wait_members(voters, 60)
        run_move(lab, "quorate-move to-" + to, node)
        if to == "cfsd":  # a node that joins late saves what its database has from the previous round
            lab[1].pvecm("conflict", "dismiss", "-yes")
        for each in lab:
            self.assertEqual((self.daemon(each), self.writes(each), self.ha_runs(each)), (to, True, True), each)
            self.assertEqual(each.shell("cat /etc/pve/storage.cfg; find /etc/systemd -name 'quorate-move*'"),
                             "dir: local")
            self.assertIsNone(self.finding(each))
        assert_nothing_is_left(lab)

    def steps(self, steps=STEPS):
        for (step, expected), to in itertools.product(steps, ("cfsd", "pmxcfs")):
            print("to-%s: %s" % (to, step.format(**UNITS[to])), flush=True)
            yield step, expected, to

    def node3_loses_power(self, late):
        lab = self.begin()
        for step, expected, to in self.steps():
            command = self.halt(3, step, to)
            lab[3].machine.switch_off()
            said = self.end_of(command) if late else None
            if late:
                self.assertEqual([(self.writes(node), self.ha_runs(node)) for node in (1, 2)], [(True, True)] * 2, said)
            self.switch_on(3)
            said = said or self.end_of(command)
            self.assertEqual(command.returncode, 1, said)
            self.assert_booted(3, expected, to)
            for node in self.assert_one_filesystem():
                wait_for("a write on node%d" % node, lambda: self.writes(node), 60)
                self.assertTrue(self.ha_runs(node), said)
            if step.startswith("systemctl stop {"):
                self.assertRegex(lab[3].shell("journalctl -b --no-pager"),
                                 "imported /var/lib" if to == "cfsd" else "exported to /var/lib")
            self.finish(2 if late else 3, to)

    def test_a_node_loses_power_at_each_step_and_is_back_at_once(self):
        self.node3_loses_power(late=False)

    def test_a_node_loses_power_at_each_step_and_returns_late(self):
        self.node3_loses_power(late=True)

    def test_all_nodes_lose_power_while_one_lags_behind(self):
        lab = self.begin()
        for step, expected, to in self.steps(STEPS[1:5]):
            command = self.halt(3, step, to)
            for node in 1, 2:
                wait_for("node%d to go as far as it can" % node, lambda: self.daemon(node) == to if expected != OLD
                         else lab[node].attempt("test", "-e", "/var/lib/quorate-move/hold")[0] == 0, 60)
            for node in lab:
                node.machine.switch_off()
            self.end_of(command)
            self.switch_on(*lab.nodes())
            self.assert_booted(3, expected, to)
            for node in 1, 2:
                self.assert_booted(node, HELD if expected == OLD else NEW, to)
            self.assert_one_filesystem()
            self.finish(1, to)

    def test_the_node_of_a_pair_that_runs_the_command_loses_power(self):
        lab = self.begin(2, device=True)
        for step, expected, to in self.steps(STEPS[2:5:2]):
            command = self.halt(1, step, to)
            wait_for("the change of node2", lambda: self.daemon(2) == to, 60)
            lab[1].machine.switch_off()
            self.end_of(command)
            self.assertEqual(wait_for("the finding", lambda: self.finding(2), 60)["variant"], "ha")
            self.switch_on(1)
            self.assert_booted(1, expected, to)
            self.assert_one_filesystem()
            self.finish(2, to)
            wait_for("the device on node1", lambda: lab[1].shell("systemctl is-active corosync-qdevice || true")
                     .strip() == "active", 60)

    def test_a_handover_is_taken_back_after_a_power_cut_or_a_killed_step(self):
        lab = self.begin()
        command = self.halt(3, STEPS[3][0], "cfsd")
        lab[3].machine.switch_off()
        self.end_of(command)
        self.switch_on(3)
        self.assertIn("a handover of /etc/pve was interrupted",
                      run_move(self.lab, unpack_package(self.lab, "quorate"), status=1))
        run_move(self.lab, "quorate-move to-pmxcfs", 3)
        for to, then in ("cfsd", "pmxcfs"), ("cfsd", "cfsd"), ("pmxcfs", "cfsd"), ("pmxcfs", "pmxcfs"):
            command = self.halt(3, "systemctl stop {old}", to)
            lab[3].shell("kill -KILL -- -$(pgrep -f '^flock -o /run/quorate-move.step')")
            self.end_of(command)
            run_move(self.lab, "quorate-move to-" + then)
            for node in lab:
                self.assertEqual((self.daemon(node), self.writes(node), self.ha_runs(node)), (then, True, True))
            assert_nothing_is_left(self.lab)

    def test_a_conversion_that_fails_at_the_boot_serves_no_old_files(self):
        lab = self.begin(1)
        lab[1].shell("systemctl disable --now pve-ha-lrm pve-ha-crm")
        for to, then in ("cfsd", "pmxcfs"), ("cfsd", "cfsd"), ("pmxcfs", "cfsd"), ("pmxcfs", "pmxcfs"):
            if to == "pmxcfs":
                lab[1].write("/etc/pve/latest", then)
            command = self.halt(1, "systemctl stop {old}", to)
            lab[1].shell("cp -a /usr/sbin/cfsd /root/cfsd")
            lab[1].write("/root/failing", NO_CONVERSION, "755")
            lab[1].shell("mv /root/failing /usr/sbin/cfsd")
            lab[1].machine.switch_off()
            self.end_of(command)
            self.switch_on(1)
            lab[1].wait_unit("pve-cluster", "failed")
            self.assertNotEqual(lab[1].attempt("mountpoint", "/etc/pve")[0], 0)
            self.assertIn("go back with: quorate-move to-" + OTHER[to], lab[1].daemon("pve-cluster").log())
            lab[1].shell("mv /root/cfsd /usr/sbin/cfsd")
            if then == to:
                lab[1].shell("systemctl reset-failed pve-cluster; systemctl start pve-cluster")
            run_move(lab, "quorate-move to-" + then)
            self.assertEqual((self.daemon(1), self.writes(1)), (then, True))
            name, text = ("latest", then) if to == "pmxcfs" else ("storage.cfg", "dir: local")
            self.assertEqual(lab[1].shell("cat /etc/pve/" + name), text)
            assert_nothing_is_left(lab)

    def test_the_stored_command_is_advised_on_its_node(self):
        lab = self.begin()
        with open(os.path.join(harness.SOURCE, "tests", "data", "move_notes", "command")) as note:
            lab[1].shell("mkdir /var/lib/quorate-move")
            lab[1].write("/var/lib/quorate-move/command", note.read())
        wait_for("the finding", lambda: self.finding(1), 60)
        self.assertRegex(lab[1].tool("totemctl", "explain"), r"(?s)node2.*install /root/new\\ one.deb --cfsd")
        self.assertNotIn("quorate-move", lab[1].shell("flock /run/quorate-move.lock totemctl explain || true"))

    def test_the_way_back_names_a_guest_that_only_the_saved_changes_have(self):
        lab = self.begin()
        run_move(self.lab, "quorate-move to-cfsd")
        lab[3].shell("systemctl stop pve-ha-lrm pve-ha-crm")
        guest = GUEST % (3, 333)
        lab[3].shell("systemctl stop cfsd; cfsd -l &>/dev/null; echo 'cores: 2' >/etc/pve/%s\n"
                     "kill $(cat /run/cfsd.pid)" % guest)
        wait_for("the end of local mode", lambda: not lab[3].runs("cfsd"), 30)
        wait_for("a write", lambda: self.writes(1), 60)
        lab[3].shell("systemctl start cfsd")
        wait_for("the saved changes", lambda: guest in lab[1].tool("pvecm", "conflict", "show"), 60)
        for command in "back", "to-pmxcfs":
            said = run_move(self.lab, "quorate-move " + command, status=1)
            self.assertRegex(said, "Problem: cfsd has saved changes .*: " + re.escape(guest))
            self.assertNotIn("Go on?", said)
        lab[1].pvecm("conflict", "restore")
        run_move(self.lab, "quorate-move to-pmxcfs")
        self.assertEqual(lab[1].shell("cat /etc/pve/" + guest), "cores: 2\n")


if __name__ == "__main__":
    unittest.main()
