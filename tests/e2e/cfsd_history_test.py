#!/usr/bin/env python3
"""Everyday tools write to /etc/pve, and pvecm lists and undoes what they did."""

import json
import unittest

from corosync_conf import UDPU
from files import MOUNT
from lab import ClusterTest
from scripts import ANSIBLE

SOURCE = """mkdir -p /run/src/sub && cd /run/src && echo a >sub/a && echo s >secret && chmod 600 secret &&
    chown -R 1000:1000 . && touch -d @1000000 sub/a"""


class History(ClusterTest):
    def edit(self, script):
        """On node 1."""
        self.lab[1].in_mount(script)
        self.lab.spread(1, 2, 3)

    def revert(self, node, name):
        self.lab[node].pvecm("revert", name)
        self.lab.spread(node, *{1, 2, 3} - {node})

    def changes(self, node, *words):
        return json.loads(self.lab[node].pvecm("log", "-json", *words))["changes"]

    def group_reads(self, node, name):
        return "denied" not in self.lab[node].run("setpriv", "--reuid=33", "--regid=33", "--clear-groups",
                                                  "cat", MOUNT + "/" + name, check=False)

    def tools_succeed(self):
        self.lab[1].run("sh", "-c", SOURCE)
        self.lab[1].in_mount("rsync -a /run/src/ .; cp -a /run/src copied; mkdir unpacked")
        self.edit("tar -C /run/src -c . | tar -C unpacked -x; install -m 640 /run/src/secret installed")
        for name in "sub/a", "copied/sub/a", "unpacked/sub/a":
            self.assertEqual(self.lab[2].in_mount("stat -c '%a %U %G %Y' " + name), "640 root www-data 1000000\n")
        self.assertEqual([self.group_reads(2, name) for name in ("installed", "secret", "copied/secret")],
                         [True, False, False])
        self.assertEqual({change["action"] for change in self.changes(2)}, {"created"})

    def one_command_undoes_an_edit(self):
        self.lab[1].write("storage.cfg", "good\n")
        for edit in ("echo bad >storage.cfg", "echo bad >>storage.cfg", "sed -i s/good/bad/ storage.cfg",
                     "rsync -a /run/src/sub/a storage.cfg",
                     "python3 -c \"%s\" $PWD/storage.cfg" % ANSIBLE, "mv storage.cfg storage.old", "rm storage.cfg",
                     "install -m 600 /run/src/secret storage.cfg"):
            self.edit(edit)
            self.revert(2, "storage.cfg")
            self.assertEqual(self.lab[3].in_mount("cat storage.*; stat -c %a storage.cfg"),
                             "good\n600\n" if "-m 600" in edit else "good\n640\n", edit)
        changes = self.changes(3, MOUNT + "/storage.cfg")
        self.assertEqual([change["node"]["name"] for change in changes], ["node2", "node1"] * 8 + ["node1"])
        self.assertEqual(changes, self.changes(1, "storage.cfg"))
        first_edit = "storage.cfg@%d" % changes[-2]["version"]
        self.assertEqual(self.lab[1].pvecm("show", first_edit), "bad\n")
        self.assertIn("\n-bad\n+good\n", self.lab[1].pvecm("diff", first_edit))
        self.assertIn("\n-good\n+bad\n", self.lab[1].pvecm("diff", "-change", first_edit))
        self.assertIn("lacks a version", self.lab[1].pvecm("revert", "storage.cfg@", check=False))
        self.assertIn("has no version 1", self.lab[1].pvecm("revert", "storage.cfg@1", check=False))

    def a_node_is_renamed_with_its_guests(self):
        self.lab[1].in_mount("mkdir -p nodes/old/lxc; echo guest >nodes/old/lxc/100.conf; cat .vmlist")
        self.edit("mv nodes/old nodes/node2")
        self.assertEqual(json.loads(self.lab[3].read(".vmlist"))["ids"]["100"]["node"], "node2")
        self.revert(2, "lxc/100.conf")
        self.assertEqual(json.loads(self.lab[3].read(".vmlist"))["ids"]["100"]["node"], "old")

    def priv_is_not_kept(self):
        self.edit("echo 1 >priv/key; echo 2 >priv/key")
        self.assertEqual([change["content_kept"] for change in self.changes(2, "priv")], [False, False])
        self.assertIn("keeps no old content", self.lab[2].pvecm("revert", "priv/key", check=False))

    def a_node_that_was_away_asks_the_others(self):
        before = self.changes(3, "storage.cfg")
        self.lab[3].cfsd.stop()
        self.lab[1].in_mount("echo better >storage.cfg; echo worse >storage.cfg")
        self.lab[3].mount()
        self.lab.wait_writable([3], 20)
        after = self.changes(3, "storage.cfg", "-node", "node3")
        self.assertEqual([change["version"] for change in after[1:]], [change["version"] for change in before])
        self.assertFalse(after[0]["exact"])
        self.revert(3, "storage.cfg")
        self.assertEqual(self.lab[1].read("storage.cfg"), "better\n")
        self.assertFalse(self.group_reads(3, "secret"))

    def test_three_nodes(self):
        self.cluster(3, UDPU)
        self.tools_succeed()
        self.one_command_undoes_an_edit()
        self.a_node_is_renamed_with_its_guests()
        self.priv_is_not_kept()
        self.a_node_that_was_away_asks_the_others()


if __name__ == "__main__":
    unittest.main()
