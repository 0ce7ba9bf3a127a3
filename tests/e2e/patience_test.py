#!/usr/bin/env python3
"""Faults that must not cost a cluster its quorum: lost multicast, a starting node, and stalls
(docs/admin/failover.md)."""

import json
import re
import unittest

import failover_lab
import harness
import timeline
from failover_lab import FIVE
from harness import long_only

THREE = [harness.OURS] * 3
DROP_MULTICAST = "add rule bridge lab cut %s ip daddr 224.0.0.0/4 drop"

JOIN_GROUP = """
import ctypes, signal, struct, sys, time
cpg, handle = ctypes.CDLL("libcpg.so.4"), ctypes.c_uint64()
assert cpg.cpg_initialize(ctypes.byref(handle), None) == 1
while cpg.cpg_join(handle, struct.pack("I128s", len(sys.argv[1]) + 1, sys.argv[1].encode())) == 6:
    time.sleep(0.05)
signal.pause()
"""


class PatienceTest(failover_lab.FailoverTest):
    def explain(self, node, *words):
        return self.lab.run(node, harness.client("totemctl"), "explain", *words, check=False)

    def start_files(self):
        self.addCleanup(self.show_cfsd_logs, self.lab)
        for node in self.lab.nodes():
            self.start(node)
        self.wait_writable(self.lab.nodes())


class Multicast(PatienceTest):
    def wait_reported(self, node, lost):
        def reported():
            said = json.loads(self.explain(node, "--json"))
            return any(each["cause"] == "no_multicast" and not each["past"]
                       for each in said["problems"] + said["warnings"])
        harness.wait_for("no_multicast is reported: %s" % lost, lambda: reported() == lost, 30)

    def lose(self, where):
        def fault():
            timeline.filter_frames(self.lab, DROP_MULTICAST % where)
            self.write(1, "file", "without multicast")
            self.assert_delivers(200, (1, 4000))
            self.wait_reported(3, True)
            self.assertEqual(self.read(3, "file"), "without multicast")
            self.lab.lab("heal")
            self.wait_reported(3, False)
        self.assert_no_change(fault, 0.1)

    def test_all_nodes_and_then_one_lose_it(self):
        self.begin(THREE, transport="udp", secauth=True, token=None)
        self.start_files()
        self.lose("")
        self.lose("oifname port3")

    def cold_start(self, **options):
        self.lab = self.cluster(THREE, transport="udp", token=None, **options)
        timeline.filter_frames(self.lab, DROP_MULTICAST % "")
        self.lab.start(1, 2)
        self.lab.wait_members([1, 2], 20)
        self.lab.start(3)
        self.lab.wait_members([1, 2, 3], 20)
        self.assert_delivers(20, (1, 4000))
        self.wait_reported(1, True)

    def test_a_sealed_cold_start(self):
        self.cold_start(secauth=True)

    @long_only
    def test_a_cold_start(self):
        self.cold_start()

    @long_only
    def test_corosync_ignores_the_beacons(self):
        self.begin([harness.PEERS, harness.OURS, harness.OURS], transport="udp", token=None)
        self.lab.wait_log(2, "Fast exclusion is off while a member lacks it")
        before = self.lab.log(1)
        self.assert_no_change(lambda: None, 3)
        self.assertEqual(self.lab.log(1), before)

    @long_only
    def test_a_node_without_it_does_not_disturb_a_ring_of_corosync(self):
        self.begin([harness.PEERS, harness.PEERS, harness.OURS], transport="udp")
        moment = timeline.filter_frames(self.lab, "; ".join(DROP_MULTICAST % (way + "ifname port3") for way in "io"))
        self.lab.kill(3)
        timeline.quorate_ring(self.lab, [1, 2], moment, 30)
        self.assert_no_change(lambda: self.lab.start(3), 6, nodes=[1, 2])


class Fencing(PatienceTest):
    def join(self, node, group):
        self.lab.popen(node, "python3", "-c", JOIN_GROUP, group)

    def test_a_client_on_one_node_brings_totems_timers_to_all(self):
        self.begin(THREE, token=None)
        self.assertIn("Fast exclusion is on, with a detection time of 3000 ms.", self.explain(1))
        self.join(3, "dlm:controld")
        reason = "Fast exclusion is off because dlm, which fences, has used this ring. Totem's timers apply: token 3650"
        for node in self.lab.nodes():
            self.lab.wait_log(node, reason)
        self.lab.tool(1, "corosync-cfgtool", "-R", check=True)
        timeline.stall(self.lab, 4500)
        self.assert_delivers(5, (64, 64))
        self.assertIn(reason, self.explain(1))
        for node in self.lab.nodes():
            self.assertNotRegex(self.lab.log(node), "Members left|non-primary|gives up quorum")

    @long_only
    def test_the_file_can_keep_fast_exclusion(self):
        self.begin(THREE, totem="fast_exclusion: yes", realtime=True)
        self.join(1, "crmd")
        self.lab.wait_log(3, "After a longer stall, Pacemaker may fence")
        self.assert_fast_failover(3)


@long_only
class Writes(PatienceTest):
    def test_they_return_after_a_stall_under_an_override(self):
        self.begin([harness.OURS] * 4, token=None)
        self.start_files()
        for node in (3, 4):
            self.lab.stop(node)
        self.lab.wait_members([1, 2], 20, quorate=False)
        self.lab.tool(1, "corosync-quorumtool", "-e", "2", check=True)
        self.wait_writable([1, 2])
        timeline.stall(self.lab, 5000)
        self.lab.wait_log(1, re.compile("gives up quorum.*within the primary", re.S))
        self.wait_writable([1, 2])
        self.write(2, "file", "after the stall")

    def test_they_go_on_while_a_node_starts_and_another_is_off(self):
        self.begin(FIVE, token=20000)
        self.start_files()
        for node in (4, 5):
            self.lab.stop(node)
        self.lab.wait_members([1, 2, 3], 20)
        self.lab.start(4)
        self.lab.wait_members([1, 2, 3, 4], 8)
        self.write(1, "file", "beside a starting node")


class NamesOnly(harness.LabTest):
    def test_nodes_with_only_an_address_get_corosyncs_token_and_ids(self):
        lab = self.cluster([harness.OURS, harness.PEERS, harness.OURS], token=None, totem="secauth: off")
        for node in (1, 2):
            lab.write(node, "/etc/corosync/corosync.conf", re.sub(r" +(name|nodeid): .*\n", "", lab.conf()))
            lab.start(node)
            harness.wait_for("the links", lambda: "LINK ID 0" in lab.tool(node, "corosync-cfgtool", "-s"), 15)
        ours, theirs = (lab.tool(node, "corosync-cmapctl", "-g", "runtime.config.totem.token", "nodelist.node.2.nodeid")
                        for node in (1, 2))
        self.assertIn("= 5600", theirs)
        self.assertEqual(ours, theirs)


if __name__ == "__main__":
    unittest.main()
