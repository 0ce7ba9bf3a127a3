#!/usr/bin/env python3
"""Quorum is a lease (docs/admin/failover.md): a node has lost quorum before the others go on without it."""

import os
import signal
import time
import unittest

import files
import harness
import timeline
from corosync_conf import UDPU
from failover_lab import FIVE, assert_fast_failover, assert_no_change, base_token, failover, heal_ring, timed_ring
from harness import long_only
from lab import ClusterTest
from scripts import PAUSE

THREE = [harness.OURS] * 3
KNET = {"transport": "knet", "secauth": True}


class LeaseTest(ClusterTest):
    def begin_with_files(self, **options):
        """With the default timers, whose margin of 300 ms also covers the delays of quorum_watch."""
        lab = timed_ring(self, THREE, UDPU, token=None, realtime=True, **options)
        lab.mount()
        lab[1].write("file", "old")

    def reports(self, node):
        """(milliseconds, quorate, ring number, members) of each notification."""
        return [(int(line[0]), line[2] == "yes", int(line[4].split(".")[1], 16), line[6].split(","))
                for line in timeline.lines(self.lab, "quorum", node) if line[1] == "quorate"]

    def margins(self, loser):
        """For each quorate ring without `loser`: for how many ms it had not been quorate in an older ring."""
        own = self.reports(loser)
        ends = [later[0] for later in own[1:]] + [float("inf")]
        return [at - max(end for (_, held, older, _), end in zip(own, ends) if held and older < ring)
                for node in self.lab for at, quorate, ring, members in self.reports(node) if quorate
                and str(loser) not in members and any(held and older < ring for _, held, older, _ in own)]

    def assert_one_side(self):
        margins = [margin for node in self.lab for margin in self.margins(node)]
        self.assertGreaterEqual(min(margins), 0, "two sides were quorate at once")
        return min(margins)

    def shows_writable(self, node):
        return self.lab[node].run("stat", "-c", "%a", files.MOUNT + "/file").strip() == "640"

    def assert_read_only_after_a_write_elsewhere(self, node):
        self.assertTrue(self.shows_writable(1))
        harness.wait_for("a write on node 1", lambda: "written" in self.lab[1].run(
            "sh", "-c", "printf new >%s/file && echo written" % files.MOUNT, check=False), 30)
        self.assertFalse(self.shows_writable(node))
        self.assertIn("Permission denied", self.lab[node].cannot_write())

    def only_sends_then_only_receives(self):
        """The last heartbeats that node 3 gets echo some of its own, which the others no longer wait for."""
        moment = timeline.filter_frames(self.lab, "add rule bridge lab cut oifname port3 drop")
        time.sleep(max(0, moment + 2.3 - harness.now()))
        timeline.filter_frames(self.lab, "flush chain bridge lab cut; add rule bridge lab cut iifname port3 drop")
        time.sleep(0.3)
        timeline.silence(self.lab, 3)
        timeline.quorate_ring(self.lab, [1, 2], moment, 30)
        self.assert_read_only_after_a_write_elsewhere(3)
        self.assert_one_side()

    def stopped_totemd(self):
        self.assertTrue(self.shows_writable(3))
        moment = harness.now()
        self.lab[3].totemd.signal(signal.SIGSTOP)
        try:
            timeline.quorate_ring(self.lab, [1, 2], moment, 30)
            self.assertFalse(self.shows_writable(3))
            self.assert_read_only_after_a_write_elsewhere(3)
            self.lab.wait_status([3], writable=False)
        finally:
            self.lab[3].totemd.signal(signal.SIGCONT)
        self.lab.wait_writable(self.lab, 40)
        self.lab.spread(1, 3)
        self.assertEqual(self.lab[3].read("file"), "new")

    def heavy_loss(self, rounds, **options):
        lab = timed_ring(self, THREE, UDPU, realtime=True, **options)
        for _ in range(rounds):
            moment = harness.now()
            lab.lab("loss", "3", "90")
            timeline.quorate_ring(lab, [1, 2], moment, 120)
            timeline.last_to_say(lab, "quorum", [3], moment, ["quorate", "no"])
            lab[3].totemd.stop()  # or it would wait ever longer before it returns
            moment = timeline.filter_frames(lab, "flush chain bridge lab loss")
            lab[3].totemd.start()
            timeline.quorate_ring(lab, lab.nodes(), moment, 60)
        return self.assert_one_side()

    def pause(self, node, seconds):
        pause = ["python3", "-c", PAUSE, str(self.lab[node].totemd.pid()), str(seconds)]
        assert_no_change(self.lab, lambda: self.lab[node].run(*pause), 1.5)


class Sample(LeaseTest):
    def test_a_one_way_cut_and_a_stopped_totemd(self):
        self.begin_with_files()
        self.only_sends_then_only_receives()
        heal_ring(self.lab)
        self.lab.wait_writable(self.lab, 20)
        self.stopped_totemd()

    def test_heavy_loss(self):
        self.heavy_loss(1, token=2000)

    def test_an_old_file_without_a_token_line_rides_out_a_pause(self):
        # Options of corosync 2, as in the files that pvecm create of release 94bb336 wrote.
        timed_ring(self, THREE[:2], UDPU, token=None, secauth=True, realtime=True,
                   totem="interface {\nringnumber: 0\nbindnetaddr: 10.99.0.0\n}")
        self.pause(2, 2.2)


@long_only
class Full(LeaseTest):
    def test_a_one_way_cut_on_knet(self):
        self.begin_with_files(**KNET)
        self.only_sends_then_only_receives()

    def test_grants_hold_when_cmapctl_shortens_the_token(self):
        self.begin_with_files(**KNET)
        for node in self.lab:
            node.tool("corosync-cmapctl", "-s", "totem.token", "u32", "10000", check=True)
        for node in self.lab:
            node.totemd.wait_log("detection time of 10000 ms")
        self.lab[1].write("other", "")  # a running timer keeps its end until the token comes again
        self.lab.spread(1, 2, 3)
        self.pause(3, 4)
        moment = timeline.silence(self.lab, 3)
        for node in (1, 2):
            self.lab[node].tool("corosync-cmapctl", "-s", "totem.token", "u32", "1000", check=True)
        timeline.quorate_ring(self.lab, [1, 2], moment, 40)
        self.assert_read_only_after_a_write_elsewhere(3)
        self.assert_one_side()

    def test_a_one_way_cut_with_multicast(self):
        self.begin_with_files(transport="udp")
        self.only_sends_then_only_receives()

    def test_a_stopped_totemd_on_knet(self):
        self.begin_with_files(**KNET)
        self.stopped_totemd()

    def test_30_rounds_of_heavy_loss(self):
        harness.record("lease", "90 % loss, 30 rounds", "least margin %d ms" % self.heavy_loss(30, token=None))

    def test_heavy_loss_on_knet(self):
        self.heavy_loss(3, token=None, **KNET)

    def test_a_node_that_holds_its_grants_through_a_relay(self):
        lab = timed_ring(self, FIVE, UDPU, token=None, realtime=True)
        assert_no_change(lab, lambda: lab.partition([5], [2, 3, 4]), 3 * base_token(lab))
        assert_fast_failover(lab, 5)
        self.assert_one_side()

    def silent_node(self, size):
        lab = timed_ring(self, size, UDPU, token=None, realtime=True)
        for victim in (1, size):
            seconds = failover(lab, victim)[1]
            harness.record("lease", "%d nodes, node %d falls silent" % (size, victim), "%.2f s" % seconds)
            self.assertLess(seconds, 4)
            heal_ring(lab)
        self.assert_one_side()

    @harness.runs_alone
    def test_a_silent_node_of_3_is_excluded_within_4_seconds(self):
        self.silent_node(3)

    @harness.runs_alone
    def test_a_silent_node_of_16_is_excluded_within_4_seconds(self):
        self.silent_node(16)

    def test_a_pause_of_cfsd_for_longer_than_the_lease(self):
        self.begin_with_files()
        self.lab[3].cfsd.signal(signal.SIGSTOP)
        assert_no_change(self.lab, lambda: None, 2 * base_token(self.lab))
        self.lab[3].cfsd.signal(signal.SIGCONT)
        self.lab.wait_writable([3], 20)
        self.lab[3].write("file", "new")

    def test_a_file_of_pvecm_create_rides_out_a_pause(self):
        lab = self.configured(THREE, UDPU)
        conf = "/etc/corosync/corosync.conf"
        lab[1].run("rm", conf)
        lab[1].run("mkdir", "-p", "/run/lock")
        lab[1].run(os.path.join(harness.BIN, "pvecm"), "create", "lab")
        more = "".join("  node {\n    name: node%d\n    nodeid: %d\n    ring0_addr: %s\n  }\n"
                       % (node, node, lab[node].address()) for node in (2, 3))
        text = lab[1].run("cat", conf).replace("nodelist {\n", "nodelist {\n" + more)
        self.assertIn("token: 3000", text)
        lab.settings.secauth = True
        lab.conf = lambda: text.replace("logging {\n", "logging {\n  to_stderr: yes\n")
        lab[1].run("rm", "/etc/corosync/authkey")
        for node in lab:
            node.configure()
        moment = harness.now()
        timeline.watch_quorum(lab)
        lab.start_ring()
        timeline.quorate_ring(lab, lab.nodes(), moment, 30)
        self.pause(3, 2.3)


if __name__ == "__main__":
    unittest.main()
