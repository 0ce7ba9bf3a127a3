#!/usr/bin/env python3
"""Unequal votes, and changes of them that are interrupted or made under an override."""

import re
import unittest

import changes
import harness
from changes import assert_one_cluster
from harness import wait_for
from lab import ClusterTest
from machines import CONF, SHARED_CONF


def config(votes, version=1):
    text = changes.config_text(len(votes), "knet", 1000).replace("config_version: 1", "config_version: %d" % version)
    return re.sub(r"nodeid: (\d)",
                  lambda found: "%s\n    quorum_votes: %d" % (found[0], votes[int(found[1]) - 1]), text)


class Votes(ClusterTest):
    def start_with(self, *votes):
        lab = self.machines(len(votes), networks=1)
        for node in lab:
            node.configure(config(votes))
            node.start()
        assert_one_cluster(lab, lab.nodes())
        return lab

    def pvecm_config(self, command, *votes):
        self.lab[1].write("/run/new", config(votes, changes.version_of(self.lab[1].read(CONF)) + 1))
        return self.lab[1].succeed("pvecm", "config", command, "/run/new")

    def explain(self, node):
        return " ".join(self.lab[node].attempt("pvecm", "explain")[1].split())

    def install_only_on_1(self, *votes):
        """Node 2 stores the change in its tree, and is killed before its host has a copy."""
        lab = self.lab
        lab[2].shell("mkdir %s.cfsd-new" % CONF)
        lab[1].write("/run/new", config(votes, 2))
        lab[1].shell("""cp /run/new /etc/pve/new; mv /etc/pve/new %s
            timeout 20 sh -c 'until cmp -s /run/new %s; do sleep 0.01; done'""" % (SHARED_CONF, CONF))
        lab[1].kill()
        lab[2].kill()
        lab[2].shell("rmdir %s.cfsd-new" % CONF)

    def test_a_change_that_only_one_host_has_installed(self):
        lab = self.start_with(1, 1)
        self.install_only_on_1(1, 2)
        lab[1].start()
        lab[2].start()
        assert_one_cluster(self.lab, [1, 2])
        self.assertEqual(lab[2].read(CONF), config((1, 2), 2))

    @harness.long_only
    def test_a_node_that_was_off_completes_a_change(self):
        lab = self.start_with(1, 1, 1)
        lab[3].stop()
        assert_one_cluster(self.lab, [1, 2])
        self.install_only_on_1(1, 1, 2)
        lab[1].start()
        lab[3].start()
        assert_one_cluster(self.lab, [1, 3])
        self.assertEqual(lab[3].read(CONF), config((1, 1, 2), 2))

    def test_a_node_that_is_a_majority_alone_forms_no_second_cluster(self):
        lab = self.start_with(1, 1, 3)
        lab[1].stop()
        lab[2].stop()
        assert_one_cluster(self.lab, [3])
        wait_for("node3's record of having run alone", lambda: ["3"] == re.findall(
            r"seen (\d)", lab[3].attempt("cat", "/var/lib/corosync/totemd_origin")[1]), 10)
        lab[3].kill()
        lab[1].start()
        lab[2].start()
        lab.wait_members([1, 2], 20, quorate=False)
        lab[1].pvecm("expected", "2", "-yes")
        lab.wait_writable([1, 2])
        self.pvecm_config("apply", 1, 1, 1)
        lab[3].start()
        wait_for("the command that ends the split", lambda: "scp" in self.explain(3), 30)
        self.assertIn("node3 has no quorum", self.explain(3))
        lab[3].stop("totemd")
        lab[3].write(CONF, lab[1].read(CONF))
        lab[3].totemd.start()
        assert_one_cluster(self.lab, [1, 2, 3])

    def test_single_steps_are_no_override_and_a_jump_gets_a_warning(self):
        lab = self.start_with(1, 1, 3)
        self.assertIn("changes 2 votes at once", self.pvecm_config("check", 1, 1, 1))
        # A new cfsd believes no lowered votes for some seconds, which the first steps use up.
        for votes in [(1, 1, 2), (1, 1, 1), (1, 1, 0), (1, 0, 0), (1, 1, 0), (1, 1, 1)]:
            self.assertIn("no problems", self.pvecm_config("check", *votes))
            self.pvecm_config("apply", *votes)
            assert_one_cluster(self.lab, [1, 2, 3])
        for node in lab:
            self.assertNotRegex(node.cfsd.log(), "override|lowered")

    @harness.long_only
    def test_the_only_node_with_a_vote_dies(self):
        lab = self.start_with(0, 0, 1)
        wait_for("node3's record of its ring", lambda: "seen 1" in lab[3].attempt(
            "cat", "/var/lib/corosync/totemd_origin")[1], 10)
        lab[3].kill()
        lab.wait_members([1, 2], 30, quorate=False)
        status, _, err = lab[1].attempt("pvecm", "expected", "1", "-yes")
        self.assertEqual(status, 1)
        self.assertIn("no node that is present has a vote", err)
        wait_for("the way out", lambda: "quorum_votes: 1" in self.explain(1), 30)
        self.assertNotIn("qdevice", self.explain(1))
        for node in (1, 2):
            lab[node].write(CONF, config((1, 1, 1), 2))
        lab[1].succeed("totemctl", "cfg", "-R")
        lab.wait_members([1, 2], 30)
        lab[1].pvecm("expected", "2", "-yes")
        assert_one_cluster(self.lab, [1, 2])
        lab[3].start()
        assert_one_cluster(self.lab, [1, 2, 3])


if __name__ == "__main__":
    unittest.main()
