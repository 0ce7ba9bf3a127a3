#!/usr/bin/env python3
"""The power of all machines fails after each step of each pvecm command that changes the cluster.

A command runs once, and the machines boot from each copy of their disks that power_cuts.py has made meanwhile. Nodes
that differ in corosync.conf are first kept apart, and at most one side may get quorum. Then there must be one
cluster, by itself or by the advice of `explain`, with every acknowledged file. Last, a repeat must finish the command.

QUORATE_CUTS=3,7 boots only from these cuts. QUORATE_SHOW=1 prints each cut, and what was run after it.
"""

import dataclasses
import json
import os
import re
import subprocess
import time
import unittest
from collections.abc import Callable

import changes
import harness
import health_lab
import third_vote_lab
from health_lab import explanation, health_cluster, ongoing, until, wait_healthy
from lab import ClusterTest
from machines import CONF, KEY, SHARED_CONF
from power_cuts import ENABLED, WRITTEN, Power, Recorder

OUTSIDER = 4  # the machine of qnetd, or the one that joins
LAYOUTS = {"lone": [1], "three": [1, 2, 3], "pair": [1, 2]}  # a pair has a quorum device
PROXMOX = r"s/udpu/knet/; s/token: 1000/token: 3000/; s/votequorum/&\n  files_follow_quorum: yes/"
APART_SECONDS = 6  # for which sides are watched, once their daemons run
READING_SECONDS = 4  # for which advice must stand before it is followed
MOST_REMEDIES = 4
PATIENCE = 90  # seconds without new advice
TRUE = re.compile("$|To |Unless it was edited")  # conditions of remedies
DISCARDS = re.compile(r"pvecm (leave|delnode|expected|conflict (keep|dismiss))|\.db\b")

# These change nothing, or only this machine.
HARMLESS = {
    "status", "nodes", "explain", "link status", "qdevice status", "report", "notify on", "notify off", "notify status",
    "notify test", "health", "metrics", "preflight", "config check", "log", "diff", "show", "backup", "conflict show",
    "wait-quorum", "keygen", "mtunnel", "apiver", "help"}
CUT_ELSEWHERE = {"rename"}  # by rename_test.py, whose disks have the host's name too


@dataclasses.dataclass
class Row:
    """In the texts, {last} is the last node's id, and {addresses} gives each node its address on a third network."""
    command: str  # the words after pvecm
    effect: str  # a script that succeeds on each member once the command has finished
    prepare: str | Callable = ""  # a script for node1, or a method of the test
    layouts: tuple[str, ...] = ("three", "pair")
    node: str = "1"  # runs the command
    joins: str = ""
    goes: str = ""  # a node that is no member afterwards
    dead: bool = False  # that node never boots again
    # A repeated command may fail with these words if it has nothing left to do. A group is the command that it advises.
    done: str = "^$"
    repeat: bool = True
    apart: bool = True  # sides boot apart. The manual exempts nodes that were declared off
    alone: bool = False  # node1 repeats the command before the other machines boot
    works: tuple[int, ...] = ()  # after each cut, these nodes write without a command, with only qnetd beside them
    stays: tuple[str, ...] = ()  # causes of problems that are true afterwards


def in_conf(pattern, count=1):
    return "test $(grep -c '%s' %s) = %s" % (pattern, CONF, count)


def edited(script):
    return "sed '%s' %s >/run/new.conf" % (script, CONF)


def without_device(t):
    if t.layout == "pair":
        t.lab[1].pvecm("qdevice", "remove")
    else:
        changes.start_arbiter(t.lab[OUTSIDER])


def with_device(t):
    if t.layout == "three":
        t.add_device()


def last_is_off(t):
    t.lab[1].shell("mkdir -p /etc/pve/nodes/node%d/lxc; cd $_; echo guest >100.conf" % t.lab.listed[-1])
    t.power.cut(t.lab.listed[-1])
    t.lab.wait_members(t.lab.listed[:-1], 90)
    t.lab.wait_writable([1], 90)


def last_and_device_are_off(t):
    with_device(t)
    t.power.cut(t.lab.listed[-1], OUTSIDER)
    t.lab.wait_members(t.lab.listed[:-1], 120, quorate=False)


def with_machine_3(t):
    t.machines_used.insert(-1, 3)
    t.power.boot(3)
    t.lab.wait_writable([3], 90)


def dead_node_is_removed(t):
    last_is_off(t)
    t.run_on(1, "pvecm delnode node2 -purge")
    t.lab.listed.remove(2)
    t.machines_used.remove(2)
    with_machine_3(t)


def device_is_paused(t):
    with_machine_3(t)
    t.run_on(3, "pvecm " + ADD_THIRD)
    t.lab.listed.append(t.lab[3])
    for node in t.lab.listed:  # as pvecm does to the unit
        node.shell("rm -f " + ENABLED)


def device_was_not_resumed(t):
    device_is_paused(t)
    t.power.cut(3, OUTSIDER)
    t.lab.wait_members([1, 2], 90)
    t.run_on(1, "pvecm delnode node3 -purge")
    t.lab.listed.remove(3)
    t.machines_used.remove(3)
    t.power.boot(OUTSIDER)
    harness.wait_for("qnetd", lambda: t.power.have_booted([OUTSIDER]), 60)


def device_was_not_paused(t):
    third_vote_lab.list_as_the_web_interface_does(t.lab, 3, 1)
    t.machines_used.insert(-1, 3)
    t.lab.listed.append(t.lab[3])
    t.power.boot(3)
    t.lab.wait_writable(t.lab.listed, 90)
    t.lab[3].pvecm("updatecerts")


def others_are_off(t):
    t.power.cut(*t.lab.listed[1:])
    t.lab.wait_members([1], 90, quorate=False)


def no_cluster(t):
    t.lab[1].shell("pvecm leave -yes; rm -r /etc/pve/nodes/node1")


def split(t):
    """node3 writes under an override, and so does the rest."""
    t.lab.partition([1, 2], [3])
    t.lab.wait_members([3], 90, quorate=False)
    t.lab[3].shell("pvecm expected 1 -yes; pvecm wait-quorum; cd /etc/pve; for f in a b c; do echo $f >$f; done")
    t.lab[1].shell("pvecm wait-quorum; echo x >/etc/pve/x")


def saved_changes(t):
    split(t)
    t.lab.heal()
    until(t.lab[1], "saved changes", lambda: "conflict restore" in explanation(t.lab[1]), 90)


def conflict(t):
    t.lab[1].shell(edited("/files_follow_quorum/s/yes/no/") + "; pvecm config apply /run/new.conf")
    t.lab.partition([1], [2], [3])
    for node in 1, 3:
        t.lab.wait_members([node], 90, quorate=False)
        t.lab[node].shell("pvecm expected 1 -yes; pvecm wait-quorum; hostname >/etc/pve/side")
    t.lab.heal()
    until(t.lab[1], "a conflict", lambda: t.lab[1].status().get("obstacle") == "conflict", 90)


FILES = "mkdir /etc/pve/d; cd /etc/pve/d; for f in a b c; do echo $f >$f; done; "
FILES_ARE_BACK = "cd /etc/pve/d; test \"$(ls -A | xargs) $(cat a b c | xargs)\" = 'a b c a b c'"
REMOVED_FILE_IS_SAVED = "test $(uname -n) != node1 || grep only-today /var/lib/pve-cluster/backup/before-restore-*/*.db"
NO_DEVICE = "test ! -e /etc/corosync/qdevice/net/nssdb; " + in_conf("device", 0)
DEVICE_VOTES = "pvecm status | grep 'A,V,.*local'"
ENABLED_DEVICE_VOTES = "if test -e %s && grep model: %s; then %s; fi" % (ENABLED, CONF, DEVICE_VOTES)
DEVICE_IS_PAUSED = "test -s %s/cert9.db; test -z \"$(pgrep corosync-qdev)\"; %s; %s" % (
    third_vote_lab.CERTIFICATES, in_conf("model", 0), in_conf("ffsplit"))
LINKS = "-link0 10.99.0.4 -link1 10.99.1.4"
ADD_THIRD = "add node1 -nodeid 3 -link0 10.99.0.3 -link1 10.99.1.3"
ROWS = {
    "create": Row("create new -transport knet -link0 10.99.0.1", "test -d /etc/pve/nodes/node1", no_cluster, ("lone",),
                  done="already exists"),
    "add": Row("add node1 -nodeid 4 " + LINKS, "test -d /etc/pve/nodes/node4", layouts=("lone", "three"), node="4",
               joins="4", done="already in a cluster"),
    "add_of_a_successor": Row(ADD_THIRD, DEVICE_VOTES, dead_node_is_removed, ("pair",), node="3", joins="3",
                              done="already in a cluster", works=(1,)),
    "add_that_pauses": Row(ADD_THIRD, DEVICE_IS_PAUSED, with_machine_3, ("pair",), node="3", joins="3",
                           done="already in a cluster", works=(1, 2)),
    "add_of_a_witness": Row("add node1 -witness -yes", in_conf("witness: yes") + "; " + DEVICE_IS_PAUSED,
                            with_machine_3, ("pair",), node="3", joins="3", done="already in a cluster", works=(1, 2)),
    "addnode": Row("addnode node4 -nodeid 4 -force " + LINKS, in_conf("node4"), layouts=("three",),
                   stays=("silent", "low_redundancy")),
    "delnode": Row("delnode node{last}", in_conf("node{last}", 0), goes="{last}", done="not a known host"),
    "delnode_that_is_off": Row("delnode node{last} -purge -yes", "test ! -e /etc/pve/nodes/node{last}", last_is_off,
                               goes="{last}", dead=True, done="not a known host", apart=False),
    "delnode_before_a_successor": Row("delnode node2 -purge", in_conf("node2", 0) + "; " + DEVICE_VOTES, last_is_off,
                                      ("pair",), goes="2", dead=True, done="not a known host", works=(1,)),
    "delnode_beside_a_paused_device": Row("delnode node3", in_conf("node3", 0) + "; " + DEVICE_IS_PAUSED,
                                          device_is_paused, ("pair",), goes="3", done="not a known host",
                                          works=(1, 2), stays=("qdevice_paused",)),
    "leave": Row("leave -yes", in_conf("node{last}", 0), node="{last}", goes="{last}",
                 done="is this node part of a cluster"),
    "sleep": Row("sleep node2 -yes", "pvecm explain | grep 'Asleep:.*node2'",
                 "test {last} = 2 || pvecm sleep node3 -yes"),
    "wake": Row("wake node2", "test -z \"$(pvecm explain | grep 'Asleep:.*node2')\"",
                "for node in $(seq {last} -1 2); do pvecm sleep node$node -yes; done"),
    "expected": Row("expected 1 -yes", "true", others_are_off, ("three",), repeat=False),
    "qdevice_setup": Row("qdevice setup 10.99.0.4{force}", "pvecm status | grep A,V,", without_device,
                         done="If a setup was interrupted.* run: (pvecm .*)"),
    "qdevice_repair_that_pauses": Row("qdevice repair", DEVICE_IS_PAUSED, device_was_not_paused, ("pair",),
                                      works=(1, 2)),
    "qdevice_repair_that_resumes": Row("qdevice repair", DEVICE_VOTES, device_was_not_resumed, ("pair",), works=(1, 2)),
    "qdevice_remove": Row("qdevice remove", NO_DEVICE, with_device, done="No QDevice configured"),
    "qdevice_remove_while_a_node_is_off": Row("qdevice remove -yes", in_conf("device", 0), last_and_device_are_off,
                                              done="No QDevice configured", apart=False),
    "qdevice_remove_by_a_survivor": Row("qdevice remove -yes", in_conf("device", 0), last_and_device_are_off, ("pair",),
                                        done="No QDevice configured", apart=False, alone=True),
    "qdevice_remove_by_a_survivor_with_its_vote": Row("qdevice remove -yes", in_conf("device", 0), last_is_off,
                                                      ("pair",), done="No QDevice configured", apart=False, alone=True),
    "config_apply": Row("config apply /run/new.conf", "totemctl cmap -g totem.token | grep 4000",
                        edited("s/token: .*/token: 4000/")),
    "config_apply_of_votes": Row("config apply /run/new.conf", in_conf("quorum_votes: 3"),
                                 edited(r"s/nodeid: 2/&\n    quorum_votes: 3/"), ("three",)),
    "config_apply_offline_of_a_name": Row("config apply /run/new.conf -offline", in_conf("name: other"),
                                          edited("s/name: lab/name: other/"), ("three",)),
    "config_apply_offline_of_a_transport": Row("config apply /run/new.conf -offline", in_conf("transport: udpu"),
                                               edited("s/knet/udpu/"), ("pair",)),
    "link_add": Row("link add 2 {addresses}", in_conf("ring2_addr", "{last}"), done="exists already"),
    "link_move": Row("link move 1 {addresses}", in_conf("ring1_addr: 10.99.2", "{last}") + "; " + in_conf(
        "_addr", "$((2 * {last}))")),
    "link_priority": Row("link priority 1 20", in_conf("priority: 20")),
    "link_remove": Row("link remove 0", in_conf("ring0_addr", 0), done="does not exist"),
    "rotate_key": Row("rotate-key", "test ! -e %s.next; if grep 'test key' %s; then false; fi" % (KEY, KEY)),
    "revert": Row("revert /etc/pve/d -yes", FILES_ARE_BACK, FILES + "rm -r /etc/pve/d"),
    "restore": Row("restore /run/pve.db /etc/pve/d -yes", FILES_ARE_BACK + "; " + REMOVED_FILE_IS_SAVED,
                   FILES + "pvecm backup /run/pve.db; rm a; echo other >b; echo only-today >d"),
    "updatecerts": Row("updatecerts", "test -d /etc/pve/nodes/node1/lxc", "rm -rf /etc/pve/nodes/node1"),
    "conflict_keep": Row("conflict keep node1", "grep node1 /etc/pve/side", conflict, ("three",),
                         stays=("saved_changes",)),
    "conflict_restore": Row("conflict restore -all", "cd /etc/pve; test \"$(cat a b c x | xargs)\" = 'a b c x'",
                            saved_changes, ("three",)),
    "conflict_dismiss": Row("conflict dismiss -yes", "test ! -e /etc/pve/a", saved_changes, ("three",)),
}
SAMPLE = {"restore_on_three"}


def name_of(command):
    words = command.split()
    return " ".join(words[:2] if words[0] in ("link", "qdevice", "config", "conflict", "notify") else words[:1])


class Table(unittest.TestCase):
    def test_each_command_has_a_row_or_is_harmless(self):
        text = subprocess.run([harness.PVECM, "help"], text=True, capture_output=True, check=True).stdout
        commands = re.findall(r"(?m)^  (\S+(?: \S+)?)  +\S", text)
        self.assertCountEqual(commands, [*{name_of(row.command) for row in ROWS.values()}, *HARMLESS, *CUT_ELSEWHERE])


class PowerCuts(ClusterTest):
    first_disks = {}  # by layout, since certificates take long to make

    def show_logs(self, cluster):
        """A failure has those of its own boot."""

    def tell(self, text):
        self.story.append("%5.1f %s" % (harness.now() - self.booted, text))
        if os.environ.get("QUORATE_SHOW"):
            print(self.story[-1], flush=True)

    def add_device(self):
        changes.start_arbiter(self.lab[OUTSIDER])
        self.run_on(1, self.fill("pvecm qdevice setup 10.99.0.4{force}"))

    def build(self):
        count = len(LAYOUTS[self.layout])
        lab = health_cluster(self, count, OUTSIDER - count, 3, PROXMOX, daemons=())
        changes.install_device_programs(lab)
        for machine in lab:  # with room for the history of files
            machine.run("mount", "-o", "remount,size=256m", changes.DISK)
        self.power = Power(lab)
        self.machines_used = [*lab.listed, OUTSIDER]
        self.power.load(self.first_disks.get(self.layout) or self.power.disks())
        self.power.boot(*self.machines_used)
        lab.wait_writable(lab.listed, 90)
        if self.layout not in self.first_disks:
            for node in lab.listed:
                node.pvecm("updatecerts")
            lab[1].shell("mkdir " + WRITTEN)
            if self.layout == "pair":
                self.add_device()
        wait_healthy(lab)
        self.first_disks.setdefault(self.layout, self.power.disks())

    def fill(self, text):
        return text.format(last=self.lab.listed[-1], force=" -force" * (self.layout == "three"),
                           addresses=" ".join("node%d=10.99.2.%d" % (node, node) for node in self.lab.listed))

    def run_on(self, node, command, excuse="^$"):
        status, out, err = self.lab[node].attempt("bash", "-ec", command, typed="yes\n", timeout=600)
        self.tell("node%d# %s: exit %d%s" % (node, command, status, "\n" + out + err if status else ""))
        self.assertTrue(status == 0 or excuse != "^$" and re.search(excuse, err), "%s has failed" % command)
        for advised in re.search(excuse, err).groups() if status else ():
            self.run_on(node, advised)

    # ---- what the machines show ----------------------------------------------------------------

    def quorate(self):
        return [machine for machine in self.machines_used
                if self.power.read_json(machine, "/etc/pve/.members").get("cluster", {}).get("quorate")]

    def one_cluster(self, least, most):
        """Whether the nodes with quorum are `least` and some of `most`, write together and have one corosync.conf."""
        nodes = self.quorate()
        states = [self.power.read_json(node, "/etc/pve/.status") for node in nodes]
        texts = {self.power.read(node, path) for node in nodes for path in (CONF, SHARED_CONF)}
        return least <= set(nodes) <= most and len(texts) == 1 and all(
            state.get("writable") and state["synced"] == nodes and not state["override"] for state in states)

    def problems(self, node):
        out = self.lab[node].attempt("pvecm", "explain", "-json", "-last", "0")[1]
        return [finding for finding in ongoing(json.loads(out))
                if finding["cause"] not in health_lab.OF_THE_MACHINE | set(self.row.stays)] if out else []

    def advice(self, machines, tried):
        """The first steps, as (machine, command), that were not just tried and discard nothing of the cluster."""
        for machine in machines:
            for finding in self.problems(machine):
                remedy = health_lab.decided(finding) or {"steps": [], "condition": ""}
                steps = tuple((step["node"] or machine, step["command"]) for step in remedy["steps"])
                words = finding["text"] + finding["advice"]
                if re.search("(?i)repeat", words) and "pvecm " + name_of(self.command) in words:
                    steps = ((self.node, "pvecm " + self.command),)
                elif "'pvecm updatecerts' makes" in words:
                    steps = ((machine, "pvecm updatecerts"),)
                elif not TRUE.match(remedy["condition"]) or any(
                        DISCARDS.search(command) and str(node) != self.fill(self.row.goes) for node, command in steps):
                    continue
                if steps and steps not in tried[-1:]:
                    return steps
        return ()

    # ---- one boot ------------------------------------------------------------------------------

    def obey(self, what, reached, machines):
        """Waits until `reached()`, and meanwhile follows the advice on `machines`."""
        tried, read = [], ()
        looked = acted = harness.now()
        while not reached():
            self.assertLess(harness.now() - acted, PATIENCE, "no advice leads to " + what)
            time.sleep(min(0.2 + (harness.now() - acted) / 10, 2))
            if harness.now() - looked < READING_SECONDS:
                continue
            earlier, read = read, self.advice(machines, tried)
            if read and read == earlier:
                tried.append(read)
                self.assertLessEqual(len(tried), MOST_REMEDIES)
                self.advised = True
                for machine, command in read:
                    self.run_on(machine, command, ".")  # it may fail, if further advice leads on
                acted = harness.now()
            looked = harness.now()
        self.tell(what)

    def boot_apart(self, sides):
        self.lab.partition(*sides)
        self.power.boot(*self.machines_used)
        for node in sum(sides, []):
            harness.wait_for("cfsd on node%d" % node, lambda: self.power.read(node, "/etc/pve/.status"), 60)
        end = harness.now() + APART_SECONDS
        while harness.now() < end:
            time.sleep(0.2)
            quorate = set(self.quorate()) & set(self.quorate())  # twice, since the machines are read in turn
            self.assertLessEqual(sum(bool(quorate & set(side)) for side in sides), 1, "two sides have quorum")
        if "-offline" in self.command:
            self.assertIn("unfinished_apply", [finding["cause"] for finding in self.problems(1)])
        self.tell("apart as %s, %s had quorum" % (sides, sorted(quorate)))
        self.lab.heal()

    def boot_only(self, nodes, cut):
        self.power.load(cut.disks)
        self.power.boot(*nodes, OUTSIDER)
        for node in nodes:
            until(self.lab[node],
                  "writable files", lambda: self.power.read_json(node, "/etc/pve/.status").get("writable"))
        self.tell("%s worked without the others" % (nodes,))

    def boot_from(self, cut):
        self.lab.heal()
        self.booted, self.story, self.advised = harness.now(), [], False
        if self.row.works:
            self.boot_only(self.row.works, cut)
        self.power.load(cut.disks)
        sides = {}
        for machine in self.machines_used:
            if CONF in cut.disks[machine]:
                sides.setdefault(cut.disks[machine][CONF].content, []).append(machine)
        if len(sides) > 1 and self.row.apart:
            self.boot_apart(list(sides.values()))
        elif self.row.alone:
            self.power.boot(1)
            until(self.lab[1], "cfsd", lambda: self.lab[1].status().get("obstacle") == "no-quorum")
            self.run_on(1, "pvecm %s; echo x >/etc/pve/mark" % self.command, self.row.done)
            self.power.boot(*self.machines_used[1:])
        else:
            self.power.boot(*self.machines_used)

    def assert_files(self, nodes, names):
        for node in nodes:
            lost = [name for name in names if self.power.read(node, WRITTEN + "/" + name) != name + "\n"]
            self.assertEqual(lost, [], "acknowledged files that node%d lacks" % node)

    def recover(self, cut):
        row = self.row
        before = set(self.lab.listed)
        after = before - set(map(int, self.fill(row.goes))) | set(map(int, row.joins))
        involved = sorted(after if row.dead else before | after)
        self.boot_from(cut)
        if CONF in cut.disks[1]:
            self.obey("one cluster", lambda: self.one_cluster(before & after, before | after), involved)
            self.assert_files(before & after, cut.acknowledged)
        else:
            self.obey("a mount", lambda: all(self.lab[node].status() for node in before), [])
        # The nodes have quorum before the device votes, and until then a join or a sleep is rightly refused.
        if row.joins or name_of(self.command) == "sleep":
            self.obey("the vote of a device that starts at boot", lambda: not any(
                self.lab[node].attempt("bash", "-ec", ENABLED_DEVICE_VOTES)[0] for node in before), [])
        if row.repeat and cut.after != "the end":
            self.run_on(self.node, "pvecm " + self.command, row.done)
        if name_of(self.command) == "sleep":  # which must not undo the command
            self.obey("the end of the boot", lambda: self.power.have_booted(after), involved)
        self.obey("the new cluster", lambda: self.one_cluster(after, after), involved)
        if cut.after != "the end" or name_of(self.command) != "sleep":  # a boot ends a sleep
            self.obey("the command's effect", lambda: not any(
                self.lab[node].attempt("bash", "-ec", self.fill(row.effect))[0] for node in after), involved)
        self.obey("no problem", lambda: not any(map(self.problems, after)), sorted(after))
        self.assert_files(after, cut.acknowledged)
        self.lab[1].shell("echo x >/etc/pve/mark")
        for machine in involved:
            for program in "totemd", "cfsd":
                self.assertNotRegex(self.log(machine, program), "(?i)broken invariant: |Malformed frame")

    def log(self, machine, program):
        return self.power.read(machine, "/var/log/corosync/%s.log" % program)

    def evidence(self):
        text = "\n".join(self.story)
        for machine in filter(lambda each: each != OUTSIDER or str(each) in self.row.joins, self.machines_used):
            text += "\n==== node%d\n%s%s" % (machine, self.power.read(machine, CONF), explanation(self.lab[machine]))
            for name in "totemd", "cfsd", "wake":
                text += "---- %s\n%s" % (name, self.log(machine, name)[-3000:])
        return text

    def play(self, row, layout):
        began = self.booted = harness.now()
        self.row, self.layout, self.story = row, layout, []
        self.build()
        self.command, self.node = self.fill(row.command), int(self.fill(row.node))
        if callable(row.prepare):
            row.prepare(self)
        else:
            self.lab[1].shell(self.fill(row.prepare))
        if row.dead:
            self.machines_used.remove(int(self.fill(row.goes)))
        cuts = Recorder(self.power, 1).record(self.node, "pvecm " + self.command)
        chosen = os.environ.get("QUORATE_CUTS")
        advised = 0
        for number, cut in enumerate(cuts, 1):
            if chosen and str(number) not in chosen.split(","):
                continue
            with self.subTest("cut %d of %d, after %s" % (number, len(cuts), cut.after)):
                self.tell("cut %d of %d, after %s" % (number, len(cuts), cut.after))
                try:
                    self.recover(cut)
                except AssertionError as error:
                    print("FAILED: %s\n%s" % (error, self.evidence()), flush=True)
                    raise error from None
                advised += self.advised
        harness.record("power_cut", self.id().split(".test_")[1],
                       "%d cuts, %d needed advice, %d s" % (len(cuts), advised, harness.now() - began))


for title, each in ROWS.items():
    for kind in each.layouts:
        def test(self, row=each, layout=kind):
            self.play(row, layout)
        name = "%s_on_%s" % (title, kind)
        setattr(PowerCuts, "test_" + name, test if name in SAMPLE else harness.long_only(test))

if __name__ == "__main__":
    unittest.main()
