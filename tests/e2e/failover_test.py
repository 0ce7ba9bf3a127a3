#!/usr/bin/env python3
"""Fast exclusion, relaying and lossy members on real daemons (docs/admin/failover.md).

The deadlines tell fast exclusion from Totem's timers, which cannot exclude a node before the effective token
timeout. bench/failover measures the times.
"""

import unittest

import harness
import timeline
from corosync_conf import KNET, UDPU
from failover_lab import (FIVE, assert_delivers, assert_fast_failover, assert_no_change, assert_slow_failover,
                          base_token, effective_token, heal_ring, ride_out_cut, ring_with_traffic,
                          stall_host, stall_network, timed_ring)
from harness import long_only
from lab import ClusterTest
from node import Daemon
from traffic import Traffic


class Sample(ClusterTest):
    def test_a_cut_and_two_stalls_exclude_nobody_and_silence_does(self):
        """With the default timers and priority: other tests run beside it, and a stall leaves little margin."""
        lab = timed_ring(self, FIVE, UDPU, secauth=True, token=None, realtime=True)
        assert_no_change(lab, lambda: lab.partition([1], [2]), effective_token(lab) + 0.2)
        assert_no_change(lab, lambda: assert_delivers(lab, 20, (1, 4000)), 0.1)
        lab[1].totemd.wait_log("No direct contact with node 2")
        lab.heal()
        stall_network(lab)
        stall_host(lab[1])
        assert_fast_failover(lab, 3)


@long_only
class SilentNode(ClusterTest):
    def first_and_last(self, size, **options):
        """The first node is the ring's representative, which holds an idle token."""
        lab = timed_ring(self, size, UDPU, **options)
        assert_fast_failover(lab, 1)
        heal_ring(lab)
        assert_fast_failover(lab, size)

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
        lab = timed_ring(self, FIVE, UDPU, totem="fast_exclusion: no")
        assert_slow_failover(lab, 5)
        heal_ring(lab)
        lab.settings.totem = "fast_exclusion: yes"
        for node in lab:
            node.configure()
        assert_no_change(lab, lambda: lab[1].tool("corosync-cfgtool", "-R", check=True), base_token(lab))
        lab[1].totemd.wait_log("Fast exclusion is off, as configured")
        lab[1].totemd.wait_log("Fast exclusion is on, with a detection time of 1000 ms")
        assert_fast_failover(lab, 5)

    def test_a_tuned_consensus_keeps_the_timers_of_totem(self):
        lab = timed_ring(self, FIVE, UDPU, totem="consensus: 3600")
        lab[1].totemd.wait_log("Fast exclusion is off because the file sets consensus")
        assert_slow_failover(lab, 5)

    def until_the_last_node_leaves(self, daemon, **options):
        """The last node does not know the option, starts with it all the same, and keeps the ring slow."""
        lab = timed_ring(self, FIVE[:4] + [daemon], UDPU, totem="fast_exclusion: yes", **options)
        assert_slow_failover(lab, 2)
        heal_ring(lab)
        lab[5].totemd.stop()
        lab.wait_members([1, 2, 3, 4], 15)
        assert_fast_failover(lab, 2, [1, 2, 3, 4])

    def test_a_ring_with_corosync(self):
        self.until_the_last_node_leaves(harness.PEERS)

    def test_a_ring_with_corosync_on_knet(self):
        self.until_the_last_node_leaves(harness.PEERS, transport="knet", secauth=True)


@long_only
class CutPair(ClusterTest):
    def both_ways_and_one_way(self, seconds, **options):
        """The token goes from 1 to 2, and from 3 to 4."""
        self.traffic = ring_with_traffic(self, UDPU, **options)
        ride_out_cut(self.traffic, seconds, "partition", "1", "2")
        ride_out_cut(self.traffic, seconds, "cut", "3", "4")
        ride_out_cut(self.traffic, 10, "cut", "5", "2")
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
        lab = timed_ring(self, FIVE, KNET, secauth=False, networks=1)
        assert_no_change(lab, lambda: lab.partition([1], [2]), base_token(lab))
        assert_delivers(lab, 5, (300000, 300000))

    def restart_during_the_cut(self, **options):
        lab = timed_ring(self, FIVE, UDPU, **options)
        lab.partition([1], [2])
        for node, end in ((2, Daemon.kill), (1, Daemon.stop)):
            end(lab[node].totemd)
            moment = harness.now()
            lab[node].totemd.start()
            timeline.quorate_ring(lab, lab.nodes(), moment, 20)
            lab.wait_members(lab, 10)
            assert_no_change(lab, lambda: None, 3 * effective_token(lab))
        lab.mount()
        Traffic(lab).finish()

    def test_a_restart_during_the_cut(self):
        self.restart_during_the_cut(secauth=True)

    def test_a_restart_during_the_cut_on_knet(self):
        self.restart_during_the_cut(transport="knet", secauth=True)


@long_only
class Stalls(ClusterTest):
    def each_stall(self):
        for node in (1, 3):
            stall_network(self.lab)
            stall_host(self.lab[node])

    def test_default_timers(self):
        timed_ring(self, FIVE[:3], UDPU, token=None)
        self.each_stall()

    def test_knet(self):
        timed_ring(self, FIVE[:3], KNET, secauth=False, networks=1)
        self.each_stall()

    @harness.busy
    def test_full_load_on_knet_is_no_stall(self):
        lab = timed_ring(self, FIVE[:3], KNET, networks=1, token=1000)
        assert_no_change(lab, lambda: assert_delivers(lab, 40000, (24, 1000)), base_token(lab))

    @harness.runs_alone
    def test_knet_with_two_links_also_survives_the_loss_of_one(self):
        """The ping timeout, half the effective token, is longer than the detection time."""
        lab = timed_ring(self, 8, KNET, secauth=False, token=2000)
        lab[1].totemd.wait_log("host: 2 link: 0 is up")  # the ring does not wait for the pings
        assert_no_change(lab, lambda: lab.lab("network", "0", "blackout"), 2 * base_token(lab))
        lab[1].totemd.wait_log("host: 2 link: 0 is down")
        lab[1].totemd.wait_log("Path to node 2 on network 0 is down")
        lab.heal()
        self.each_stall()


@long_only
class LossyMember(ClusterTest):
    def test_light_loss_excludes_nobody(self):
        self.traffic = ring_with_traffic(self, UDPU)
        ride_out_cut(self.traffic, 20, "loss", "5", "10")
        self.traffic.finish()

    def test_a_member_that_keeps_falling_silent_is_named_and_stays(self):
        lab = timed_ring(self, FIVE, KNET, networks=1)
        for _ in range(2):
            assert_fast_failover(lab, 5)
            heal_ring(lab)
        lab[1].totemd.wait_log("Contact with node 5 keeps breaking off")
        assert_no_change(lab, lambda: timeline.silence(lab, 5), 1.3 * base_token(lab), nodes=[1, 2, 3, 4])
        lab.heal()
        lab.wait_members(lab, 15)
        lab[1].totemd.wait_log("Fast exclusion applies to node 5 again", 60)
        assert_fast_failover(lab, 5)


if __name__ == "__main__":
    unittest.main()
