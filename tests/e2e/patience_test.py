#!/usr/bin/env python3
"""Faults that must not cost a cluster its quorum: lost multicast, a starting node, and stalls
(docs/admin/failover.md)."""

import json
import re
import unittest

import harness
import timeline
from corosync_conf import UDPU
from failover_lab import FIVE, assert_delivers, assert_fast_failover, assert_no_change, timed_ring
from harness import long_only
from lab import ClusterTest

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


class PatienceTest(ClusterTest):
    def explain(self, node, *words):
        return self.lab[node].run(harness.client("totemctl"), "explain", *words, check=False)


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
            self.lab[1].write("file", "without multicast")
            assert_delivers(self.lab, 200, (1, 4000))
            self.wait_reported(3, True)
            self.assertEqual(self.lab[3].read("file"), "without multicast")
            self.lab.heal()
            self.wait_reported(3, False)
        assert_no_change(self.lab, fault, 0.1)

    def test_all_nodes_and_then_one_lose_it(self):
        timed_ring(self, THREE, UDPU, transport="udp", secauth=True, token=None)
        self.lab.mount()
        self.lose("")
        self.lose("oifname port3")

    def cold_start(self, **options):
        lab = self.configured(THREE, UDPU, transport="udp", token=None, **options)
        timeline.filter_frames(lab, DROP_MULTICAST % "")
        lab.start_ring(1, 2)
        lab.wait_members([1, 2], 20)
        lab[3].totemd.start()
        lab.wait_members([1, 2, 3], 20)
        assert_delivers(lab, 20, (1, 4000))
        self.wait_reported(1, True)

    def test_a_sealed_cold_start(self):
        self.cold_start(secauth=True)

    @long_only
    def test_a_cold_start(self):
        self.cold_start()

    @long_only
    def test_corosync_ignores_the_beacons(self):
        lab = timed_ring(self, [harness.PEERS, harness.OURS, harness.OURS], UDPU, transport="udp", token=None)
        lab[2].totemd.wait_log("Fast exclusion is off while a member lacks it")
        before = lab[1].totemd.log()
        assert_no_change(lab, lambda: None, 3)
        self.assertEqual(lab[1].totemd.log(), before)

    @long_only
    def test_a_node_without_it_does_not_disturb_a_ring_of_corosync(self):
        lab = timed_ring(self, [harness.PEERS, harness.PEERS, harness.OURS], UDPU, transport="udp")
        moment = timeline.filter_frames(lab, "; ".join(DROP_MULTICAST % (way + "ifname port3") for way in "io"))
        lab[3].totemd.kill()
        timeline.quorate_ring(lab, [1, 2], moment, 30)
        assert_no_change(lab, lambda: lab[3].totemd.start(), 6, nodes=[1, 2])


class Fencing(PatienceTest):
    def join(self, node, group):
        self.lab[node].popen("python3", "-c", JOIN_GROUP, group)

    def test_a_client_on_one_node_brings_totems_timers_to_all(self):
        lab = timed_ring(self, THREE, UDPU, token=None)
        self.assertIn("Fast exclusion is on, with a detection time of 3000 ms.", self.explain(1))
        self.join(3, "dlm:controld")
        reason = "Fast exclusion is off because dlm, which fences, has used this ring. Totem's timers apply: token 3650"
        for node in lab:
            node.totemd.wait_log(reason)
        lab[1].tool("corosync-cfgtool", "-R", check=True)
        timeline.stall(lab, 4500)
        assert_delivers(lab, 5, (64, 64))
        self.assertIn(reason, self.explain(1))
        for node in lab:
            self.assertNotRegex(node.totemd.log(), "Members left|non-primary|gives up quorum")

    @long_only
    def test_the_file_can_keep_fast_exclusion(self):
        lab = timed_ring(self, THREE, UDPU, totem="fast_exclusion: yes", realtime=True)
        self.join(1, "crmd")
        lab[3].totemd.wait_log("After a longer stall, Pacemaker may fence")
        assert_fast_failover(lab, 3)


@long_only
class Writes(PatienceTest):
    def test_they_return_after_a_stall_under_an_override(self):
        lab = timed_ring(self, 4, UDPU, token=None)
        lab.mount()
        for node in (3, 4):
            lab[node].totemd.stop()
        lab.wait_members([1, 2], 20, quorate=False)
        lab[1].tool("corosync-quorumtool", "-e", "2", check=True)
        lab.wait_writable([1, 2], 20)
        timeline.stall(lab, 5000)
        lab[1].totemd.wait_log(re.compile("gives up quorum.*within the primary", re.S))
        lab.wait_writable([1, 2], 20)
        lab[2].write("file", "after the stall")

    def test_they_go_on_while_a_node_starts_and_another_is_off(self):
        lab = timed_ring(self, FIVE, UDPU, token=20000)
        lab.mount()
        for node in (4, 5):
            lab[node].totemd.stop()
        lab.wait_members([1, 2, 3], 20)
        lab[4].totemd.start()
        lab.wait_members([1, 2, 3, 4], 8)
        lab[1].write("file", "beside a starting node")


class NamesOnly(ClusterTest):
    def test_nodes_with_only_an_address_get_corosyncs_token_and_ids(self):
        lab = self.configured([harness.OURS, harness.PEERS, harness.OURS], UDPU, token=None, totem="secauth: off")
        for node in (1, 2):
            lab[node].write("/etc/corosync/corosync.conf", re.sub(r" +(name|nodeid): .*\n", "", lab.conf()))
            lab[node].totemd.start()
            harness.wait_for("the links", lambda: "LINK ID 0" in lab[node].tool("corosync-cfgtool", "-s"), 15)
        ours, theirs = (lab[node].tool("corosync-cmapctl", "-g", "runtime.config.totem.token", "nodelist.node.2.nodeid")
                        for node in (1, 2))
        self.assertIn("= 5600", theirs)
        self.assertEqual(ours, theirs)


if __name__ == "__main__":
    unittest.main()
