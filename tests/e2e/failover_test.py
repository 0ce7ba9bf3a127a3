#!/usr/bin/env python3
"""Fast exclusion, relaying and lossy members on real daemons (docs/admin/failover.md).

The deadlines tell fast exclusion from Totem's timers, which cannot exclude a node before the effective token
timeout. bench/failover measures the times.
"""

import time
import unittest

import files
import harness
import timeline
from harness import long_only
from traffic import Traffic

FIVE = [harness.OURS] * 5
COEFFICIENT = 650

PAUSE = """
import os, signal, sys, time
os.kill(int(sys.argv[1]), signal.SIGSTOP)
time.sleep(float(sys.argv[2]))
os.kill(int(sys.argv[1]), signal.SIGCONT)
"""


class FailoverTest(files.FilesTest):
    def begin(self, daemons, programs=None, **options):
        """A ring without cfsd."""
        self.lab = self.cluster(daemons, **options)
        self.lab.programs = programs or {}
        began = harness.now()
        timeline.watch_quorum(self.lab)
        self.lab.start()
        timeline.quorate_ring(self.lab, self.lab.nodes(), began, 90)
        self.lab.wait_members(self.lab.nodes(), 30)

    def begin_with_traffic(self, **options):
        self.begin(FIVE, **options)
        for node in self.lab.nodes():
            self.start(node)
        self.wait_writable(self.lab.nodes())
        self.traffic = Traffic(self, self.lab)

    def base_token(self):
        return (self.lab.token or 3000) / 1000

    def effective_token(self):
        return self.base_token() + (len(self.lab.nodes()) - 2) * COEFFICIENT / 1000

    def assert_no_change(self, fault, seconds, meanwhile=lambda: time.sleep(0.1), nodes=None):
        """From fault() until `seconds` later, no node reports a new membership or a change of quorum."""
        def reports():
            return {node: timeline.lines(self.lab, "quorum", node) for node in nodes or self.lab.nodes()}
        before = reports()
        fault()
        end = harness.now() + seconds
        while harness.now() < end:
            meanwhile()
            self.assertEqual(reports(), before)

    def assert_delivers(self, count, sizes):
        nodes = self.lab.nodes()
        loads = [self.lab.load(node, len(nodes), count, count * len(nodes), sizes, deadline=200) for node in nodes]
        self.assertEqual(len(harness.orders(harness.finish(loads, 210))), 1)

    def cut(self, seconds, *words):
        self.assert_no_change(lambda: self.lab.lab(*words), seconds, self.traffic.wait_progress)
        self.lab.lab("heal")

    def stall_network(self):
        token = self.base_token()
        self.assert_no_change(lambda: timeline.stall(self.lab, int(780 * token)), 1.5 * token)

    def stall_host(self, node):
        token = self.base_token()
        pause = ["python3", "-c", PAUSE, str(self.lab.pid(node)), str(0.75 * token)]
        self.assert_no_change(lambda: self.lab.run(node, *pause), 0.75 * token)

    def failover(self, victim, members=None):
        """Silences `victim`. Returns that moment, and the seconds until the others have a quorate ring."""
        others = [node for node in members or self.lab.nodes() if node != victim]
        moment = timeline.silence(self.lab, victim)
        return moment, timeline.quorate_ring(self.lab, others, moment, 3 * self.effective_token() + 10)

    def assert_fast_failover(self, victim, members=None):
        moment, seconds = self.failover(victim, members)
        harness.record("failover", "%s, %d nodes, token %s" % (
            self.lab.transport, len(self.lab.nodes()), self.lab.token or "default"), "%.2f s" % seconds)
        # Totem's timers need the effective token and then 1.2 times that for consensus.
        self.assertLess(seconds, min(self.base_token() + 2, 2 * self.effective_token()))
        self.assertLess(timeline.last_to_say(self.lab, "quorum", [victim], moment, ["quorate", "no"]), seconds)

    def assert_slow_failover(self, victim):
        self.assertGreater(self.failover(victim)[1], self.effective_token())

    def heal(self):
        moment = timeline.filter_frames(self.lab, "flush chain bridge lab cut; flush chain bridge lab loss")
        timeline.quorate_ring(self.lab, self.lab.nodes(), moment, 60)


class Sample(FailoverTest):
    def test_a_cut_and_two_stalls_exclude_nobody_and_silence_does(self):
        """With the default timers and priority: other tests run beside it, and a stall leaves little margin."""
        self.begin(FIVE, secauth=True, token=None, realtime=True)
        self.assert_no_change(lambda: self.lab.lab("partition", "1", "2"), self.effective_token() + 0.2)
        self.assert_no_change(lambda: self.assert_delivers(20, (1, 4000)), 0.1)
        self.lab.wait_log(1, "No direct contact with node 2")
        self.lab.lab("heal")
        self.stall_network()
        self.stall_host(1)
        self.assert_fast_failover(3)


@long_only
class SilentNode(FailoverTest):
    def first_and_last(self, size, **options):
        """The first node is the ring's representative, which holds an idle token."""
        self.begin([harness.OURS] * size, **options)
        self.assert_fast_failover(1)
        self.heal()
        self.assert_fast_failover(size)

    def test_3_nodes(self):
        self.first_and_last(3, token=None)

    def test_16_nodes(self):
        self.first_and_last(16, token=None)

    def test_32_nodes(self):
        self.first_and_last(32, token=None)

    def test_16_nodes_with_a_short_token(self):
        self.first_and_last(16, token=500)

    def test_multicast(self):
        self.first_and_last(5, transport="udp")

    def test_two_networks(self):
        self.first_and_last(5, networks=2)

    def test_knet(self):
        self.first_and_last(5, transport="knet", secauth=True)

    def test_the_option_is_off_and_a_reload_switches_it_on(self):
        self.begin(FIVE, totem="fast_exclusion: no")
        self.assert_slow_failover(5)
        self.heal()
        self.lab.totem = "fast_exclusion: yes"
        for node in self.lab.nodes():
            self.lab.write_files(node)
        self.assert_no_change(lambda: self.lab.tool(1, "corosync-cfgtool", "-R", check=True), self.base_token())
        self.lab.wait_log(1, "Fast exclusion is off, as configured")
        self.lab.wait_log(1, "Fast exclusion is on, with a detection time of 1000 ms")
        self.assert_fast_failover(5)

    def test_a_tuned_consensus_keeps_the_timers_of_totem(self):
        self.begin(FIVE, totem="consensus: 3600")
        self.lab.wait_log(1, "Fast exclusion is off because the file sets consensus")
        self.assert_slow_failover(5)

    def until_the_last_node_leaves(self, daemon, **options):
        """The last node does not know the option, starts with it all the same, and keeps the ring slow."""
        self.begin(FIVE[:4] + [daemon], totem="fast_exclusion: yes", **options)
        self.assert_slow_failover(2)
        self.heal()
        self.lab.stop(5)
        self.lab.wait_members([1, 2, 3, 4], 15)
        self.assert_fast_failover(2, [1, 2, 3, 4])

    def test_a_ring_with_corosync(self):
        self.until_the_last_node_leaves(harness.PEERS)

    def test_a_ring_with_corosync_on_knet(self):
        self.until_the_last_node_leaves(harness.PEERS, transport="knet", secauth=True)

    def test_a_ring_with_release_0641bc7(self):
        self.until_the_last_node_leaves(harness.OURS, programs={5: harness.released("0641bc7")})


@long_only
class CutPair(FailoverTest):
    def both_ways_and_one_way(self, seconds, **options):
        """The token goes from 1 to 2, and from 3 to 4."""
        self.begin_with_traffic(**options)
        self.cut(seconds, "partition", "1", "2")
        self.cut(seconds, "cut", "3", "4")
        self.cut(10, "cut", "5", "2")
        self.traffic.finish()

    def test_a_minute_with_default_timers(self):
        self.both_ways_and_one_way(60, token=None)

    def test_sealed(self):
        self.both_ways_and_one_way(10, secauth=True)

    def test_multicast(self):
        self.both_ways_and_one_way(10, transport="udp")

    def test_knet(self):
        self.both_ways_and_one_way(15, transport="knet", secauth=True)

    def test_the_largest_messages_are_relayed_on_knet(self):
        self.begin(FIVE, transport="knet", token=None)
        self.assert_no_change(lambda: self.lab.lab("partition", "1", "2"), self.base_token())
        self.assert_delivers(5, (300000, 300000))

    def restart_during_the_cut(self, **options):
        self.begin(FIVE, **options)
        self.lab.lab("partition", "1", "2")
        for node, end in ((2, self.lab.kill), (1, self.lab.stop)):
            end(node)
            moment = harness.now()
            self.lab.start(node)
            timeline.quorate_ring(self.lab, self.lab.nodes(), moment, 20)
            self.lab.wait_members(self.lab.nodes(), 10)
            self.assert_no_change(lambda: None, 3 * self.effective_token())
        for node in self.lab.nodes():
            self.start(node)
        self.wait_writable(self.lab.nodes())
        Traffic(self, self.lab).finish()

    def test_a_restart_during_the_cut(self):
        self.restart_during_the_cut(secauth=True)

    def test_a_restart_during_the_cut_on_knet(self):
        self.restart_during_the_cut(transport="knet", secauth=True)


@long_only
class Stalls(FailoverTest):
    def each_stall(self):
        for node in (1, 3):
            self.stall_network()
            self.stall_host(node)

    def test_default_timers(self):
        self.begin(FIVE[:3], token=None)
        self.each_stall()

    def test_knet(self):
        self.begin(FIVE[:3], token=None, transport="knet")
        self.each_stall()

    def test_full_load_on_knet_is_no_stall(self):
        self.begin(FIVE[:3], transport="knet", secauth=True)
        self.assert_no_change(lambda: self.assert_delivers(40000, (24, 1000)), self.base_token())

    def test_knet_with_two_links_also_survives_the_loss_of_one(self):
        """The ping timeout, half the effective token, is longer than the detection time."""
        self.begin([harness.OURS] * 8, token=2000, transport="knet", networks=2)
        self.assert_no_change(lambda: self.lab.lab("network", "0", "blackout"), 2 * self.base_token())
        self.lab.wait_log(1, "host: 2 link: 0 is down")
        self.lab.wait_log(1, "Path to node 2 on network 0 is down")
        self.lab.lab("heal")
        self.each_stall()


@long_only
class LossyMember(FailoverTest):
    def test_light_loss_excludes_nobody(self):
        self.begin_with_traffic()
        self.cut(20, "loss", "5", "10")
        self.traffic.finish()

    def test_a_member_that_keeps_falling_silent_is_named_and_stays(self):
        self.begin(FIVE, token=None, transport="knet", secauth=True)
        for _ in range(2):
            self.assert_fast_failover(5)
            self.heal()
        self.lab.wait_log(1, "Contact with node 5 keeps breaking off")
        self.assert_no_change(lambda: timeline.silence(self.lab, 5), 1.3 * self.base_token(), nodes=[1, 2, 3, 4])
        self.lab.lab("heal")
        self.lab.wait_members(self.lab.nodes(), 15)
        self.lab.wait_log(1, "Fast exclusion applies to node 5 again", 60)
        self.assert_fast_failover(5)


if __name__ == "__main__":
    unittest.main()
