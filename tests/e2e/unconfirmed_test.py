#!/usr/bin/env python3
"""Each question of pvecm gets the answer no, and each -dry-run runs. Nothing changes, on any machine.

move_transcripts_test.py does the same for quorate-move.
"""

import collections
import json
import pathlib
import re
import subprocess
import sys
import unittest
from typing import NamedTuple

import changes
import harness
from harness import wait_for
from lab import ClusterTest
from machines import CONF
from scripts import EXPECT


class Row(NamedTuple):
    command: str
    shows: str  # a part of the question, or of the output if there is none
    asked_in: str = ""  # the file below pvecm/ that has the question
    node: int = 1
    status: int = 255


# By the state of the cluster: a pair, and a third machine with a guest.
TABLE = {
    "healthy": [
        Row("restore /run/backup", "Files to replace or remove", "commands/backup.cc"),
        Row("restore /run/backup -dry-run", "replace: /etc/pve/note", status=0),
        Row("restore /run/backup -dry-run -yes -to /run/copy", "create: /run/copy/note", status=0),
        Row("revert /etc/pve", "Files and directories to create", "history/directory_revert.cc"),
        Row("revert /etc/pve -dry-run -yes", "create: /etc/pve/gone/file", status=0),
        Row("revert note -dry-run", "-dry-run is for a directory"),
        Row("leave -purge", "Separate node1", "commands/leave.cc"),
        Row("rename other", "Rename node1 to other?", "commands/rename.cc"),
        Row("sleep node2", "Put node2 to sleep?", "commands/sleep.cc"),
        Row("add node1 -keep-guests", "Join cluster 'lab'?", "membership/join.cc", node=3),
        Row("add node1 -witness -force", "root on all nodes. Go on?", "membership/witness.cc", node=3),
    ],
    "cut": [
        Row("expected 1", "Expect 1 vote instead of 2", "commands/expected.cc"),
        Row("delnode node2 -purge", "Is it switched off, or has it run 'pvecm leave'?", "commands/delnode.cc"),
        Row("config apply -offline /run/alone.conf", "Are they off for good?", "offline/offline_change.cc"),
    ],
    "saved": [
        Row("conflict restore -all", "Replace these current files?", "commands/conflict.cc"),
        Row("conflict dismiss", "Delete them?", "commands/conflict.cc"),
    ],
    "device": [Row("qdevice remove", "Is each missing node switched off", "commands/qdevice.cc")],
    "device and quorum": [Row("delnode node2 -purge", "still reaches qnetd", "commands/delnode.cc")],
    # This question is only about the directory, and the node is removed anyway.
    "directory": [Row("delnode node2", "Also delete /etc/pve/nodes/node2", "commands/delnode.cc", status=0)],
    # The node is renamed already, and only the reboot is left.
    "renamed": [Row("rename other", "Reboot it now?", "commands/rename.cc", status=0)],
    # This one is only about the device.
    "paused device": [Row("delnode node3 -purge", "Resume the QDevice?", "commands/delnode.cc", status=0)],
}
ROWS = [row for rows in TABLE.values() for row in rows]

FILES = """cd /etc/pve; mkdir -p gone priv nodes/node2/lxc
    echo old | tee note gone/file nodes/node2/lxc/100.conf priv/.restore.20270101 priv/.restore.tmp.1
    pvecm backup /run/backup; echo new >note; rm -r gone"""
DEVICE = "  device {\n    model: net\n    votes: 1\n    net {\n      host: 10.99.0.3\n    }\n  }\n"
# Write bits only show whether the node has quorum, and the virtual files are left out.
LIST = r"""list() { find "$@" -type f -printf '%p %M %s %T@\n' -o -printf '%p %M %l\n' | sed -E 's/ (.r)w/ \1-/'; }
    """
NODES = "list /etc/pve/nodes"
# The lab keeps all changes of /etc and /var below /run/over. Left out are logs, the daemons' own records, and
# empty lock files.
EVERYTHING = r"""list /etc/pve -regex '/etc/pve/\.[a-z]*' -o
    list /run \( -path '/run/over/*/work' -o -path /run/over/var/log -o -name 'cfs.db*' -o -name 'history.db*' \
        -o -name totemd_records -o -name '*ringid_*' -o -name 'pvecm.lock*' ! -name '*.wake-done' -empty \) -prune -o
    grep -w version /etc/pve/.status; pvecm conflict show
    pgrep -l -x 'totemd|cfsd'; totemctl quorum -s | grep -i votes"""


class EveryQuestionHasARow(unittest.TestCase):
    def test_by_the_source(self):
        top = pathlib.Path(harness.SOURCE, "pvecm")
        asking = collections.Counter(str(path.relative_to(top)) for path in top.rglob("*.cc")
                                     for _ in re.findall(r"dialog::(ask|agrees|confirm)\(", path.read_text()))
        self.assertEqual(asking, collections.Counter(row.asked_in for row in ROWS if row.asked_in))

    def test_by_the_help(self):
        printed = subprocess.check_output([harness.PVECM, "help", "-verbose"], text=True)
        usages = {re.match(r"pvecm ([a-z -]*[a-z])", usage)[1]: usage for usage in printed.split("USAGE: ")[2:]}

        def commands_with(option):
            return {name for name, usage in usages.items() if re.search(r"(?m)^ +%s " % option, usage)}

        def commands_of(rows):
            return {name for name in usages for row in rows if (row.command + " ").startswith(name + " ")}
        self.assertEqual(commands_with("-dry-run"), commands_of([row for row in ROWS if "-dry-run" in row.command]))
        # conflict restore has -force instead.
        self.assertEqual(commands_with("-yes") | {"conflict restore"},
                         commands_of([row for row in ROWS if row.asked_in]))


class Unconfirmed(ClusterTest):
    maxDiff = None

    def state(self, script):
        return {"node%d: %s" % (node, line) for node in self.lab
                for line in node.attempt("bash", "-c", LIST + script)[1].splitlines()}

    def settled_state(self, script):
        states = [self.state(script)]
        wait_for("two equal states", lambda: states.append(self.state(script)) or states[-1] == states[-2], 60)
        return states[-1]

    def play(self, name, script=EVERYTHING):
        for row in TABLE[name]:
            with self.subTest(row.command):
                before = self.settled_state(script)
                steps = [(row.shows, "no")] if row.asked_in else []
                status, out, err = self.lab[row.node].attempt(sys.executable, "-c", EXPECT,
                                                              json.dumps(steps), "pvecm", *row.command.split())
                self.assertEqual(status, row.status, out + err)
                self.assertIn(row.shows, out)
                self.assertIn("node1: /etc/pve/nodes/node2 d", "".join(before))
                self.assertEqual(self.state(script), before, out)

    def pair(self, quorum, spare=0):
        lab = self.machines(2 + spare, networks=1)
        for node in 1, 2:
            lab[node].configure(changes.config_text(2, "knet", 3000).replace("quorum {\n", "quorum {\n" + quorum))
            lab[node].start()
        lab.wait_writable([1, 2], 60)
        lab.wait_shared_conf(30)
        for node in 1, 2:  # totemd stores them up to 2 s after the ring has formed
            wait_for("the ring's settings", lambda: lab[node].attempt("test", "-e",
                                                                      "/var/lib/corosync/totemd_settings")[0] == 0, 30)
        lab[1].shell(FILES)
        return lab

    def test_a_healthy_pair_and_a_machine_that_could_join(self):
        lab = self.pair("", spare=1)
        lab[3].cfsd.start()
        lab.wait_writable([3])
        lab[3].shell("mkdir -p /etc/pve/nodes/node3/lxc; echo 'memory: 512' >/etc/pve/nodes/node3/lxc/101.conf")
        self.play("healthy")
        self.play("directory", NODES)
        lab[1].pvecm("rename", "other", "-yes")
        self.play("renamed")

    def test_a_pair_that_is_cut_and_writes_on_both_sides(self):
        lab = self.pair("  files_follow_quorum: yes\n")
        lab[1].write("/run/alone.conf", re.sub(r"  node {\n    name: node2[^}]*}\n", "", lab[1].read(CONF)))
        lab.partition([1], [2])
        for node in 1, 2:
            lab.wait_members([node], 60, quorate=False)
        self.play("cut")
        for node in 1, 2:
            lab[node].pvecm("expected", "1", "-yes")
            lab.wait_writable([node], 60)
            lab[node].shell("hostname >/etc/pve/note")
        status = lab[1].succeed("pvecm", "status")
        lab.heal()
        lab.wait_members([1, 2], 60)
        for node in 1, 2:
            wait_for("saved changes", lambda: "differs" in lab[node].attempt("pvecm", "conflict", "show")[1], 60)
        lab.wait_writable([1, 2], 60)
        self.play("saved")
        self.assert_each_label_stands_once(status)

    def assert_each_label_stands_once(self, status):
        """Scripts take a number from the line that has its label."""
        self.assertIn("expected votes are lowered on node1", status)
        for label in "Expected votes", "Highest expected", "Total votes", "Nodes:", "Quorum:", "Quorate:", "Flags:":
            self.assertEqual(status.count(label), 1, status)

    def test_a_pair_that_has_lost_a_node_and_its_device(self):
        lab = self.pair(DEVICE)
        lab[2].stop()
        lab.wait_members([1], 60, quorate=False)
        self.play("device")
        lab[1].shell("totemctl quorum -v 3")
        lab.wait_members([1], 60)
        self.play("device and quorum")

    @harness.long_only
    def test_three_nodes_with_a_paused_device(self):
        lab = self.pair(DEVICE.replace("    model: net\n", ""))
        lab[1].pvecm("addnode", "node3", "-link0", "10.99.0.9", "-force")
        self.play("paused device", "list /etc/pve/nodes/node2; grep -c model " + CONF)


if __name__ == "__main__":
    unittest.main()
