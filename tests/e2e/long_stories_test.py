#!/usr/bin/env python3
"""Stories of two edits of corosync.conf that only the deep searches of tests/reconfig/explorer reach."""

import unittest

from changes import version_of
from harness import long_only
from health_lab import explain, explanation, health_cluster, ongoing, run_remedy, systemctl, until
from lab import ClusterTest
from machines import CONF, KEY

ORIGIN = "/var/lib/corosync/totemd_origin"
# Edits, as scripts for sed.
THREE_VOTES = r"s/nodeid: %d$/&\n    quorum_votes: 3/"
WITHOUT_2 = "/  node {/{N;/node2/{:entry;N;/}/!b entry;d}}"
WITH_3 = r"$s/}/  node {\n    name: node3\n    nodeid: 3\n    ring0_addr: 10.99.0.3\n  }\n}/"
OWN_VOTES = "/quorum_votes\\|own_votes\\|asleep/d"
OTHER_TOKEN = "s/token: 1000/token: 1500/"


class Story(ClusterTest):
    daemons = ("totemd", "cfsd")

    def start_units(self, node):
        systemctl(self.lab[node], "start", *self.daemons)

    def stop(self, node):
        systemctl(self.lab[node], "stop", *reversed(self.daemons))

    def override(self, node, votes=1):
        self.lab.wait_members([node], 60, quorate=False)
        self.lab[node].pvecm("expected", str(votes), "-yes")
        self.lab.wait_members([node], 60)

    def edited(self, node, script):
        raised = "s/config_version:.*/config_version: %d/" % (version_of(self.lab[node].read(CONF)) + 1)
        return self.lab[node].run("sed", "-e", script, "-e", raised, CONF)

    def edit_in_tree(self, node, script):
        text = self.edited(node, script)
        self.lab.wait_writable([node], 60)
        self.lab[node].write("/run/edited.conf", text)
        self.lab[node].shell("cd /etc/pve; cp /run/edited.conf corosync.conf.new; mv corosync.conf.new corosync.conf")
        self.wait_runs([node], text)
        return text

    def edit_by_hand(self, node, script):
        """The node is off, and starts with the result."""
        text = self.edited(node, script)
        self.lab[node].write(CONF, text)
        self.start_units(node)
        self.wait_runs([node], text)
        return text

    def wait_runs(self, nodes, text):
        for node in nodes:
            until(self.lab[node], "version %d" % version_of(text), lambda: self.lab[node].read(CONF) == text
                  and self.lab[node].attempt("totemctl", "cmap", "-g",
                                             "totem.config_version")[1].endswith("= %d\n" % version_of(text)), 60)

    def finding(self, node, text):
        """Waits until the node reports a problem with these words, and a command for it."""
        return until(self.lab[node], text, lambda: [each for each in ongoing(explain(self.lab[node]))
                                                    if text in each["text"] and each["remedy"]], 90)[0]

    def assert_one_cluster(self, nodes):
        self.lab.wait_members(nodes, 90)
        self.lab.wait_writable(nodes, 90)
        until(self.lab[nodes[0]], "one file", lambda: len({self.lab[node].read(CONF) for node in nodes}) == 1, 60)
        for node in nodes:
            self.lab[node].shell("echo %d >/etc/pve/mark" % node)


@long_only
class TwoQuorateRings(Story):
    """Only the last resort of docs/internals/config-sync.md makes one ring of the two."""

    def assert_merged(self, replaced):
        """Node 1 has given way, and has saved its file."""
        self.lab.wait_members([1, 3], 90)
        self.assertEqual(self.lab[1].run("cat", "%s.rival-%d" % (CONF, version_of(replaced))), replaced)

    def test_a_draft_on_a_forced_file_meets_an_override(self):
        lab = health_cluster(self, 3)
        lab.partition([1], [2, 3])
        self.override(1)
        forced = self.edit_in_tree(1, THREE_VOTES % 1)
        # The two others part first, since node 1 would take the file of their majority.
        lab.partition([1], [2], [3])
        lab.wait_members([3], 60, quorate=False)
        self.stop(1)
        draft = self.edit_by_hand(1, WITHOUT_2)
        lab.wait_members([1], 60)
        self.override(3)
        lab.lab("heal", "2", "1,3")
        self.assert_merged(draft)
        # Only node 1 has written, so its tree stays, and the corosync.conf in it.
        self.wait_runs([1, 3], forced)
        self.assert_one_cluster([1, 3])

    def test_a_new_node_edits_the_file_that_added_it(self):
        lab = health_cluster(self, 2, spare=1)
        lab.partition([1], [2, 3])
        self.override(1)
        forced = self.edit_in_tree(1, WITH_3)
        lab[3].write(CONF, forced)
        self.override(1)  # each reload with another node list ends it
        lab[3].write(KEY, lab[1].read(KEY), "400")
        self.start_units(3)
        self.override(3)
        self.edit_in_tree(3, WITHOUT_2)
        self.override(3)
        lab.lab("heal", "2", "1,3")
        self.assert_merged(forced)
        # The new node has never had the cluster's files, so no rule chooses between the two histories.
        until(lab[1], "the conflict", lambda: "pvecm conflict" in explanation(lab[1]), 60)
        lab[1].pvecm("conflict", "keep", "node1")
        self.assert_one_cluster([1, 3])


@long_only
class WithoutASeal(Story):
    """Nodes 1 and 2 may have quorum a moment before node 3 joins them. The ring needs no further command."""

    def test_an_outdated_node_joins_beside_an_override(self):
        lab = health_cluster(self, 3, edit="s/secauth: on/secauth: off/")
        self.wait_runs([2, 3], self.edit_in_tree(1, THREE_VOTES % 1))
        self.assert_one_cluster([1, 2, 3])
        self.stop(1)
        self.stop(3)
        text = self.edit_by_hand(3, THREE_VOTES % 3)
        self.override(3, votes=3)
        self.start_units(1)
        finding = self.finding(1, "corosync.conf on node1 is out of date")
        self.assertEqual([lab[node].members()[0] for node in (1, 2, 3)], [False, False, True])
        run_remedy(lab[1], finding)
        lab.wait_members([1, 2, 3], 90)
        # The edit was made by hand, so cfsd has no file to install on the outdated node.
        run_remedy(lab[2], self.finding(2, "corosync.conf on node2 differs"))
        self.assert_one_cluster([1, 2, 3])
        self.wait_runs([1, 2, 3], text)


@long_only
class AfterARescue(Story):
    """A sleeper takes the keeper's votes by hand. Its next edit by hand is forced too."""

    def rescue(self):
        lab = health_cluster(self, 2)
        lab[1].pvecm("sleep", "-yes")
        # cfsd would keep the draft out of the keeper's ring. pmxcfs lets it in, and installs no older file.
        for node in (1, 2):
            systemctl(lab[node], "stop", "cfsd")
            lab[node].run("rm", "/var/lib/pve-cluster/cfs.db")
        self.daemons = ("totemd",)
        self.stop(1)
        self.edit_by_hand(1, OWN_VOTES)
        lab.wait_members([1, 2], 60)
        self.stop(2)
        self.override(1)
        until(lab[1], "the record of a forced file", lambda: "\nfork " in lab[1].read(ORIGIN))
        self.stop(1)

    def test_it_removes_the_keeper(self):
        self.rescue()
        self.edit_by_hand(1, WITHOUT_2)
        self.lab.wait_members([1], 60)
        self.start_units(2)
        self.lab[2].totemd.wait_log("This node was removed from the cluster", 60)
        self.lab.wait_members([2], 60, quorate=False)
        self.lab.wait_members([1], 60)

    def test_the_keeper_takes_it(self):
        self.rescue()
        text = self.edit_by_hand(1, OTHER_TOKEN)
        self.override(1)
        self.start_units(2)
        self.wait_runs([1, 2], text)
        self.lab.wait_members([1, 2], 60)


if __name__ == "__main__":
    unittest.main()
