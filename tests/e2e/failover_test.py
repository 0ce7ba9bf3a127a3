#!/usr/bin/env python3
"""Fast exclusion, relaying and lossy members on real daemons (docs/admin/failover.md).

The deadlines tell fast exclusion from Totem's timers, which cannot exclude a node before the effective token
timeout. bench/failover measures the times.
"""

import unittest

import failover_lab
import harness
import timeline
from failover_lab import FIVE
from harness import long_only
from traffic import Traffic


class Sample(failover_lab.FailoverTest):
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
class SilentNode(failover_lab.FailoverTest):
    def first_and_last(self, size, **options):
        """The first node is the ring's representative, which holds an idle token."""
        self.begin([harness.OURS] * size, **options)
        self.assert_fast_failover(1)
        self.heal()
        self.assert_fast_failover(size)

    def test_3_nodes(self):
        self.first_and_last(3, token=None)

    @harness.runs_alone
    def test_16_nodes(self):
        self.first_and_last(16, token=None)

    @harness.runs_alone
    def test_32_nodes(self):
        self.first_and_last(32, token=None)

    @harness.runs_alone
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


@long_only
class CutPair(failover_lab.FailoverTest):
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
class Stalls(failover_lab.FailoverTest):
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

    @harness.busy
    def test_full_load_on_knet_is_no_stall(self):
        self.begin(FIVE[:3], transport="knet", secauth=True)
        self.assert_no_change(lambda: self.assert_delivers(40000, (24, 1000)), self.base_token())

    @harness.runs_alone
    def test_knet_with_two_links_also_survives_the_loss_of_one(self):
        """The ping timeout, half the effective token, is longer than the detection time."""
        self.begin([harness.OURS] * 8, token=2000, transport="knet", networks=2)
        self.lab.wait_log(1, "host: 2 link: 0 is up")  # the ring does not wait for the pings
        self.assert_no_change(lambda: self.lab.lab("network", "0", "blackout"), 2 * self.base_token())
        self.lab.wait_log(1, "host: 2 link: 0 is down")
        self.lab.wait_log(1, "Path to node 2 on network 0 is down")
        self.lab.lab("heal")
        self.each_stall()


@long_only
class LossyMember(failover_lab.FailoverTest):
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
