#!/usr/bin/env python3
"""Settings that corosync-cmapctl changes on a running node."""

import json
import os
import unittest

import harness
from corosync_conf import KNET, UDPU
from harness import wait_for
from lab import ClusterTest
from scripts import PAUSE

CONF = "/etc/corosync/corosync.conf"


class MapSettings(ClusterTest):
    def cmap(self, node, words):
        return self.lab[node].tool("corosync-cmapctl", *words.split())

    def change(self, node, words):
        self.assertEqual(self.cmap(node, words), "")

    def token(self, node):
        return int(self.cmap(node, "-g runtime.config.totem.token").split()[-1])

    def differences(self, node):
        return json.loads(self.lab[node].pvecm("config", "check", CONF, "-json"))["changes"]

    def warns(self, node):
        return "runtime_settings" in self.lab[node].pvecm("explain", "-json", check=False)

    def wait_votes(self, node, wanted):
        harness.wait_text("the votes", lambda: " ".join(self.lab[node].tool("corosync-quorumtool").split()), wanted)

    def test_a_longer_token_rides_out_a_pause_until_the_next_reload(self):
        lab = self.cluster(3, KNET, networks=1, token=1000)
        lab[1].run("mv", "/etc/corosync", "/etc/away")  # neither the file nor the key is read
        for node in lab:
            self.change(node, "-s totem.token u32 20000")
            self.assertEqual(self.token(node), 20650)
        for node in lab:
            node.totemd.wait_log("detection time of 20000 ms")
        lab[1].run("mv", "/etc/away", "/etc/corosync")
        lab[1].write("file", "")  # a running timer keeps its end until the token comes again
        lab.spread(1, 2, 3)
        rings = lab[1].rings_formed()
        lab[3].run("python3", "-c", PAUSE, str(lab[3].totemd.pid()), "5")
        lab[1].write("file", "x")
        self.assertEqual(lab[1].rings_formed(), rings)
        self.assertTrue(self.warns(1))
        lab[1].pvecm("health", status=1)
        self.assertIn("corosync-cmapctl: totem.token.", lab[1].pvecm("explain", check=False))
        self.assertRegex(str(self.differences(1)), "totem.token.*20000.*1000")
        self.change(2, "-s totem.token str 1000")
        self.assertIn("(u32) = 1000", self.cmap(2, "-g totem.token"))
        self.assertFalse(self.warns(2))
        self.change(2, "-d totem.token")
        self.assertEqual(self.token(2), 3650)
        lab[1].run(os.path.join(harness.BIN, "totemctl"), "cfg", "-R")
        wait_for("the file's token", lambda: [self.token(node) for node in lab] == [1650] * 3, 15)
        self.assertFalse(self.warns(1))
        self.assertEqual(self.differences(1), [])

    def test_wrong_values_keys_without_effect_votes_and_logging(self):
        lab = self.cluster(2, UDPU, token=3000)
        before = self.cmap(1, "totem. quorum. logging. runtime.config.")
        for wrong in ("totem.token u32 5", "totem.token i32 -- -1", "totem.join str x", "logging.debug str loud",
                      "quorum.two_node u32 256"):
            self.assertIn("CS_ERR_INVALID_PARAM", self.cmap(1, "-s " + wrong))
        lab[1].totemd.wait_log("Cannot change totem.token: The token timeout parameter (5 ms) may not be less")
        self.assertEqual(self.cmap(1, "totem. quorum. logging. runtime.config."), before)

        self.change(1, "-s totem.interface.0.knet_link_priority u8 7")
        self.change(1, "-d quorum.provider")
        self.assertIn("= 7", self.cmap(1, "-g totem.interface.0.knet_link_priority"))
        self.assertEqual(self.differences(1), [])
        self.assertIn("Expected votes", lab[1].pvecm("status"))
        self.change(1, "-s quorum.provider str corosync_votequorum")

        lab[1].tool("corosync-quorumtool", "-v", "2")
        self.wait_votes(1, "Total votes: 3")
        self.change(1, "-s logging.logfile str /run/ring.log")
        self.change(1, "-s logging.to_logfile str yes")
        self.assertFalse(self.warns(1))
        self.change(1, "-s totem.token u32 4000")
        harness.wait_text("the new log", lambda: lab[1].read("/run/ring.log", check=False), "totem.token is 4000")
        self.wait_votes(1, "Total votes: 3")

        lab[1].tool("corosync-quorumtool", "-v", "1")
        self.change(2, "-s quorum.expected_votes u32 5")
        self.wait_votes(2, "Expected votes: 5")
        self.assertTrue(self.warns(2))
        said = lab[2].pvecm("explain", check=False)
        self.assertNotIn("expected_votes in corosync.conf", said)
        self.assertIn("Votes: 5 expected, 2 configured.", said)


if __name__ == "__main__":
    unittest.main()
