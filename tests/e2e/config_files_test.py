"""Real daemons on configuration files as other tools write them and as people save them."""

import json
import re
import unittest

import files
from harness import OURS, PEERS

CONF = "/etc/corosync/corosync.conf"


class ConfigFiles(files.FilesTest):
    def write_conf(self, cluster, text):
        for node in cluster.nodes():
            cluster.write(node, CONF, text)

    def test_a_file_for_corosync_2_runs_sealed_multicast(self):
        cluster = self.cluster([OURS] * 2, secauth=True, totem="interface {\n  ringnumber: 0\n}")
        text = cluster.conf().replace("  transport: udpu\n", "").replace("  secauth: on\n", "")
        self.write_conf(cluster, text.replace("timestamp: hires", "timestamp: on"))
        cluster.start()
        cluster.wait_members([1, 2], 20)
        self.assertEqual(cluster.log(1).count("assuming 'transport: udp', 'secauth: on'"), 1)
        self.assertIn("UDP/IP Multicast", cluster.log(1))
        cluster.stop(1)
        cluster.start(1)  # now beside its own ring id file
        cluster.wait_members([1, 2], 20)

    def test_totemd_keeps_the_reading_of_the_corosync_3_that_it_replaces(self):
        cluster = self.cluster([PEERS] * 2)
        self.write_conf(cluster, cluster.conf().replace("timestamp: hires", "timestamp: on"))
        cluster.start()
        cluster.wait_members([1, 2], 20)
        # Node 1 starts twice; node 2 has meanwhile adopted the ring numbers of a totemd.
        for node in (1, 1, 2):
            cluster.stop(node)
            cluster.daemons[node] = OURS
            cluster.start(node)
            cluster.wait_members([1, 2], 20)
            self.assertIn("assuming 'secauth: off'", cluster.log(node))

    def test_quorum_holds_with_a_colon_before_the_brace_and_windows_bytes(self):
        cluster = self.cluster([OURS] * 3)
        text = cluster.conf().replace("quorum {", "quorum: {").replace("  ", "\u00a0")
        self.write_conf(cluster, "\ufeff" + text.replace("\n", "\r\n"))
        cluster.start()
        cluster.wait_members([1, 2, 3], 20)
        cluster.lab("partition", "1", "2,3")
        cluster.wait_members([2, 3], 20)
        cluster.wait_members([1], 20, quorate=False)

    def test_quorum_options_without_a_provider(self):
        line = "provider: corosync_votequorum"
        self.lab = cluster = self.cluster([OURS] * 2, quorum="two_node: 1")

        def advice():
            problems = json.loads(self.pvecm(1, "explain", "--json", check=False))["problems"]
            return {one["cause"]: one["advice"] for one in problems}
        without = cluster.conf().replace(line, "")
        cluster.write(1, "/run/new", without)
        self.assertRegex(self.pvecm(1, "config", "apply", "/run/new", check=False),
                         "(?s)%s.*Nothing was changed" % line)

        self.write_conf(cluster, without)
        cluster.start()
        cluster.wait_log(1, re.compile("Members joined:.* 2"), 20)
        self.assertRegex(cluster.log(1), r"error .*corosync.conf:\d+: 'quorum.two_node' does not .*" + line)
        self.assertIn(line, advice()["no_quorum_provider"])
        self.write_conf(cluster, cluster.conf())
        self.assertIn("restart totemd", advice()["no_quorum_provider"])
        for node in cluster.nodes():
            cluster.stop(node)
            cluster.start(node)
        cluster.wait_members([1, 2], 20)
        self.assertNotIn("no_quorum_provider", advice())


if __name__ == "__main__":
    unittest.main()
