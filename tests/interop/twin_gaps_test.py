#!/usr/bin/env python3
"""twin_gaps.py reads a scenario as the simulator does, and each of its faults really stops writes."""

import unittest

import twin_gaps
from twin_gaps import harness
from twin_judge import longest_gap, managers_gap, verdict
from twin_relay import Lines
from twin_scenario import Scenario, Unplayable


def scenario(*faults, top='nodes = 3\nlength = "60s"'):
    return Scenario(top + """
        networks = 2
        totem = { transport = "knet", secauth = true, token_coefficient = 125 }
        quorum.files_follow_quorum = true
        workload = { messages = "1/s", writes = "6/min" }
        fault = [%s]""" % ", ".join("{%s}" % fault for fault in faults))


class Parts(unittest.TestCase):
    def test_a_fault_repeats_while_it_begins_before_until(self):
        story = scenario('kind = "hang", nodes = [1], at = "1s", for = "1500ms", every = "4s", until = "9s"')
        self.assertEqual(story.moments(), [1, 2.5, 5, 6.5])
        self.assertEqual([len(story.active(time)) for time in story.moments()], [1, 0, 1, 0])

    def test_a_cut_outweighs_loss_in_its_own_direction(self):
        story = scenario('kind = "cut", from = 1, network = 1, at = "0s"',
                         'kind = "degrade", between = [[1], [2]], network = 1, loss = "50%", at = "0s"')
        self.assertEqual(story.qualities(0), {(1, 1, 2): {"loss": 1}, (1, 1, 3): {"loss": 1}, (1, 2, 1): {"loss": 0.5}})

    def test_what_cannot_be_played_is_refused(self):
        for fault, error in [('kind = "mtu"', "kind must be one of cut"), ('kind = "cut", at = 5', "at must be"),
                             ('kind = "degrade", rtt = "1s"', "cannot play the key rtt"),
                             ('kind = "kill", at = "1s", nodes = [4]', "nodes must be node ids from 1 to 3")]:
            self.assertRaisesRegex(Unplayable, "^fault 1: " + error, scenario, fault)

    def test_a_narrow_line_queues_and_then_drops(self):
        lines, quality = Lines(), {"bandwidth": 12000, "line": "a", "latency": 100}
        self.assertEqual([lines.arrival(0, "path", quality, 1500) for _ in range(18)], [*range(101, 118), None])

    def test_gaps_reach_both_ends_and_leave_out_time_without_power(self):
        self.assertEqual(longest_gap([25, 35], 40), 25)
        self.assertEqual(longest_gap([5, 15, 70], 60), 45)
        self.assertEqual(longest_gap([5, 92], 100, [(10, 80), (20, 30)]), 12)

    def test_a_manager_that_has_given_up_its_lock_has_no_gap(self):
        self.assertEqual(managers_gap([5, 72], 80, []), 67)
        self.assertEqual(managers_gap([5, 72], 80, [21]), 16)

    def test_the_worst_node_decides(self):
        self.assertEqual([verdict([(10, 30), pair]) for pair in [(45, 34), (55, 35), (44, 25)]],
                         ["fails", "worse", "better"])
        self.assertEqual(verdict([(54, 35)]), "same")


class Played(unittest.TestCase):
    def assert_gaps(self, gaps, least, most):
        self.assertTrue(all(least <= gap <= most for gap in gaps), gaps)

    def test_only_the_node_that_is_cut_off_has_a_long_gap(self):
        gaps = twin_gaps.play(scenario('kind = "cut", between = [[3], [1, 2]], at = "1s"',
                                       'kind = "degrade", between = [1, 2], latency = "5ms", at = "0s"',
                                       top='nodes = 3\nlength = "26s"'))
        self.assert_gaps(gaps[1] + gaps[2], 9.9, 22)
        self.assertEqual(gaps[3], [26, 26])

    @harness.long_only
    def test_slow_disks_delay_only_a_cfsd_that_waits_for_them(self):
        for fault in ('kind = "slow-disk", sync = "4s"', 'kind = "disk-stall", for = "30s"'):
            story = scenario(fault + ', nodes = "all", at = "5s"')
            story.files_follow_quorum = False
            ours, peers = twin_gaps.play(story)[1]
            self.assert_gaps([ours], 30, 59.9)
            self.assert_gaps([peers], 9.9, 12)

    @harness.long_only
    def test_with_files_follow_quorum_ha_outlasts_a_stall(self):
        gaps = twin_gaps.play(scenario('kind = "disk-stall", nodes = "all", at = "5s", for = "70s"',
                                       top='nodes = 3\nlength = "90s"'))
        self.assert_gaps([ours for ours, _ in gaps.values()], 9.9, 44.9)


def add_fault(name, *faults, **top):
    """The case that these faults stop writes until they end."""
    def case(self):
        story = scenario(*(fault + ', at = "5s", for = "30s"' for fault in faults), **top)
        self.assert_gaps(twin_gaps.play(story)[1], 30, story.length - 2)
    setattr(Played, "test_writes_stop_during_" + name.replace("-", "_"), harness.long_only(case))


for kind in "freeze", "hang", "hang-cfsd", "stop", "kill", "kill-cfsd", "interface-down":
    add_fault(kind, 'kind = "%s", nodes = 1' % kind)
add_fault("loss", 'kind = "degrade", from = 1, loss = "100%"')
add_fault("latency", 'kind = "degrade", from = 1, latency = "9s"')
add_fault("network-down", 'kind = "network-down"', top='nodes = 3\nlength = "60s"\ncorosync = [2]')
add_fault("device-down", 'kind = "device-down"', 'kind = "power-off", nodes = 2',
          top='nodes = 2\nlength = "70s"\nquorum.device = "ffsplit"')

if __name__ == "__main__":
    unittest.main()
