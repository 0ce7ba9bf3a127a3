"""Real daemons on configuration files as other tools write them and as people save them."""

import json
import re
import unittest

import harness
from corosync_conf import KNET, UDPU
from harness import OURS, PEERS
from lab import ClusterTest

CONF = "/etc/corosync/corosync.conf"
# The part of `quorate-move check` that judges this node's file.
MOVE_CHECK = """cd "$1/packaging/move"; . node.sh; . node/facts.sh; . checks.sh
declare -A fact=([node1.id]=1); nodes=(node1) work=$(mktemp -dp /run) programs=$2
any() { true; }; new_totemd_runs() { true; }; on() { "${@:2}"; }; remark() { echo "$*"; }
new_totemd() { "$programs/totemd" "$@"; }
check_configurations"""


class ConfigFiles(ClusterTest):
    def write_conf(self, cluster, text):
        for node in cluster:
            node.write(CONF, text)

    def test_a_file_for_corosync_2_runs_sealed_multicast(self):
        cluster = self.configured(2, UDPU, secauth=True, totem="interface {\n  ringnumber: 0\n}")
        text = cluster.conf().replace("  transport: udpu\n", "").replace("  secauth: on\n", "")
        self.write_conf(cluster, text.replace("timestamp: hires", "timestamp: on"))
        cluster.start_ring()
        cluster.wait_members([1, 2], 20)
        self.assertEqual(cluster[1].totemd.log().count("assuming 'transport: udp', 'secauth: on'"), 1)
        self.assertIn("UDP/IP Multicast", cluster[1].totemd.log())
        cluster[1].totemd.stop()
        cluster[1].totemd.start()  # now beside its own ring id file
        cluster.wait_members([1, 2], 20)

    def test_totemd_keeps_the_reading_of_the_corosync_3_that_it_replaces(self):
        cluster = self.configured([PEERS] * 2, UDPU)
        self.write_conf(cluster, cluster.conf().replace("timestamp: hires", "timestamp: on"))
        cluster.start_ring()
        cluster.wait_members([1, 2], 20)
        # Node 1 starts twice; node 2 has meanwhile adopted the ring numbers of a totemd.
        for node in (1, 1, 2):
            cluster[node].totemd.stop()
            cluster.daemons[node] = OURS
            cluster[node].totemd.start()
            cluster.wait_members([1, 2], 20)
            self.assertIn("assuming 'secauth: off'", cluster[node].totemd.log())

    def test_both_checks_ask_for_the_line_that_a_new_machine_needs_on_knet(self):
        """The file has ringnumber and no transport, as Puppet writes it."""
        cluster = self.configured([PEERS, OURS], KNET, networks=1, token=1000, totem="interface {\n  ringnumber: 0\n}")
        settled = cluster.conf().replace("timestamp: hires", "timestamp: on")
        self.write_conf(cluster, settled.replace("  transport: knet\n", ""))
        cluster[1].totemd.start()
        cluster.wait_members([1], 20, quorate=False)
        advice = "Write 'transport: knet' in section totem"
        self.assertIn(advice, cluster[1].run("bash", "-c", MOVE_CHECK, "bash", harness.SOURCE, harness.BIN))
        cluster[1].totemd.stop()
        cluster.daemons[1] = OURS
        cluster[1].totemd.start()
        cluster.wait_members([1], 20, quorate=False)
        self.assertIn(advice, self.lab[1].pvecm("config", "check", CONF))
        self.write_conf(cluster, settled)
        self.assertIn("The file has no problems", self.lab[1].pvecm("config", "check", CONF))
        cluster[2].totemd.start()
        cluster.wait_members([1, 2], 20)

    def test_quorum_holds_with_a_colon_before_the_brace_and_windows_bytes(self):
        cluster = self.configured(3, UDPU)
        text = cluster.conf().replace("quorum {", "quorum: {").replace("  ", "\u00a0")
        self.write_conf(cluster, "\ufeff" + text.replace("\n", "\r\n"))
        cluster.start_ring()
        cluster.wait_members([1, 2, 3], 20)
        cluster.partition([1], [2, 3])
        cluster.wait_members([2, 3], 20)
        cluster.wait_members([1], 20, quorate=False)

    def test_quorum_options_without_a_provider(self):
        line = "provider: corosync_votequorum"
        cluster = self.configured(2, UDPU, quorum="two_node: 1")

        def advice():
            problems = json.loads(self.lab[1].pvecm("explain", "--json", check=False))["problems"]
            return {one["cause"]: one["advice"] for one in problems}
        without = cluster.conf().replace(line, "")
        cluster[1].write("/run/new", without)
        self.assertRegex(self.lab[1].pvecm("config", "apply", "/run/new", check=False),
                         "(?s)%s.*Nothing was changed" % line)

        self.write_conf(cluster, without)
        cluster.start_ring()
        cluster[1].totemd.wait_log(re.compile("Members joined:.* 2"), 20)
        self.assertRegex(cluster[1].totemd.log(), r"error .*corosync.conf:\d+: 'quorum.two_node' does not .*" + line)
        self.assertIn(line, advice()["no_quorum_provider"])
        self.write_conf(cluster, cluster.conf())
        self.assertIn("restart totemd", advice()["no_quorum_provider"])
        for node in cluster:
            node.totemd.stop()
            node.totemd.start()
        cluster.wait_members([1, 2], 20)
        self.assertNotIn("no_quorum_provider", advice())


if __name__ == "__main__":
    unittest.main()
