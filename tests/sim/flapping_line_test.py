"""One node's line keeps going down, in many rhythms; QUORATE_FULL=1 plays all of them. Needs no root."""

import itertools
import os
import re
import unittest

from simulator import SimulatorTest

STORY = """
nodes = 3
length = "150s"
totem = {{ transport = "knet", secauth = true, fast_exclusion = {fast} }}
quorum = {{ files_follow_quorum = true }}
workload = {{ messages = "1/s", writes = "0.5/s" }}
link = [{{ between = [[{sick}], {sound}], rtt = "{trip}ms", jitter = "{jitter}us" }}]
fault = [{{ kind = "partition", sides = [[{sick}]], at = "5s", for = "{down}ms", every = "{period}ms" }}]
expect = [{{ that = "no-split-brain" }}]
"""
# Round trip, time up, time down, fast exclusion.
RHYTHMS = list(itertools.product((1, 20, 80, 160, 300), (500, 1200, 2100, 3000, 4200, 6000),
                                 (2000, 4000, 6000, 8000, 10000), ("true", "false")))
# Without fast exclusion, heartbeats are too rare to show the shortest ones (docs/internals/link-layer.md, Limits).
SHORT_OUTAGES = [*itertools.product((160, 300), (200, 450, 750, 1000), (550, 900, 1400, 1750), ["true"]),
                 *itertools.product((160, 300), (200, 450, 750, 1000), (900, 1400, 1750), ["false"])]
# At the edge of quarantine, only one of the sound nodes may find it due.
EDGE = """
nodes = 3
length = "120s"
totem = { transport = "knet", secauth = true, fast_exclusion = true }
quorum = { files_follow_quorum = true }
workload = { messages = "1/s", writes = "6/min" }
fault = [{ kind = "degrade", at = "0s", between = [[3], [1, 2]], latency = "45ms" },
         { kind = "cut", at = "3s", for = "%dms", every = "%dms", between = [[3], [1, 2]] }]
"""
AFTERMATH = """
seed = 7
nodes = %d
length = "120s"
totem = { transport = "knet", secauth = true }
quorum = { files_follow_quorum = true%s }
workload = { messages = "0.5/s", writes = "0.2/s" }
fault = [{ kind = "degrade", at = "2s", between = [[1], %s], latency = "80ms" },
         { kind = "partition", sides = [[1]], at = "10s", for = "8s" },
         { kind = "partition", sides = [[1]], at = "18500ms", for = "1s", every = "3s" }]
"""
# Node 1 is far from the others, and node 2 drops out.
BESIDE = """
nodes = %d
length = "140s"
totem = { transport = "knet", secauth = true }
quorum = { files_follow_quorum = true }
workload = { messages = "0.5/s", writes = "0.2/s" }
fault = [{ kind = "degrade", at = "2s", between = [[1], %s], rtt = "%dms" },
         { kind = "%s", nodes = [2], at = "10s", for = "%dms", every = "%dms" }]
"""
# Nodes, round trip, kind, time up, time down. Shorter outages end no ring, and cause no hold.
NEAR_RHYTHMS = list(itertools.product((3, 5), (80, 200, 420), ("freeze", "interface-down"), (1200, 2500, 4100),
                                      (4500, 6500, 9600)))
# Nodes, round trip, time up, time down. The unit restarts cfsd after 250 ms.
RESTARTS = list(itertools.product((3, 5), (160, 300, 600), (800, 1500, 3000), (250, 1000)))
# Node 3 is the distant one. Time up, fast exclusion, the node that crashes, when and for how long.
CRASHES = list(itertools.product((1200, 2000), ("true", "false"), (1, 2), (12500, 32300, 35000), (1000, 20000)))
CRASH = '}, { kind = "kill", nodes = [%d], at = "%dms", for = "%dms" }]\nexpect'
# Contact with nodes 1 and 4 hardly ever breaks, but their round trips are too long for a ring.
SLOW = """
nodes = 5
networks = 2
length = "130s"
totem = { transport = "knet", secauth = true }
quorum = { files_follow_quorum = true }
workload = { messages = "0.1/s", writes = "0.2/s" }
fault = [{ kind = "degrade", at = "10s", %s }]
"""


def sample(cases, step):
    return list(enumerate(cases))[::1 if os.environ.get("QUORATE_FULL") else step]


class FlappingLine(SimulatorTest):
    def longest_gap(self, sound):
        nodes = self.json("run story.toml")["runs"][0]["ha"]["nodes"]
        return max(nodes[node - 1]["longest_gap_s"] for node in sound)

    def test_no_sound_node_is_excluded_or_reset(self):
        self.assert_spares_the_others(sample(RHYTHMS, 13), 60)

    def test_outages_that_end_no_ring(self):
        self.assert_spares_the_others(sample(SHORT_OUTAGES, 13), 45)

    def test_members_agree_at_the_edge_of_the_hold(self):
        for _, down in sample(range(2220, 3000, 40), 5):
            with self.subTest(down=down):
                self.write("story.toml", EDGE % (down, down + 1590))
                self.assertLess(self.longest_gap([1, 2]), 45)

    def test_outages_within_the_detection_time_cost_no_node(self):
        self.write("story.toml", STORY.format(fast="true", sick=3, sound=[1, 2], trip=160, jitter=1600, down=2500,
                                              period=6000))
        self.assertLess(self.longest_gap([1, 2, 3]), 30)

    def test_short_outages_after_a_long_one_cost_no_node(self):
        for nodes, device in (2, ', device = "ffsplit"'), (3, ""):
            with self.subTest(nodes=nodes):
                self.write("story.toml", AFTERMATH % (nodes, device, list(range(2, nodes + 1))))
                self.assertLess(self.longest_gap(range(1, nodes + 1)), 45)

    def test_a_near_node_drops_out_beside_a_distant_one(self):
        for _, (nodes, trip, kind, up, down) in sample(NEAR_RHYTHMS, 11):
            with self.subTest(nodes=nodes, trip=trip, kind=kind, up=up, down=down):
                self.write("story.toml", BESIDE % (nodes, list(range(2, nodes + 1)), trip, kind, down, up + down))
                self.assertLess(self.longest_gap([1, *range(3, nodes + 1)]), 60)

    def test_a_cfsd_keeps_crashing_beside_a_distant_node(self):
        for _, (nodes, trip, up, down) in sample(RESTARTS, 7):
            with self.subTest(nodes=nodes, trip=trip, up=up, down=down):
                story = BESIDE % (nodes, list(range(2, nodes + 1)), trip, "kill-cfsd", down, up + down)
                self.write("story.toml", story)
                self.assertLess(self.longest_gap([1, *range(3, nodes + 1)]), 45)

    def test_two_cfsd_keep_crashing_in_turn(self):
        story = BESIDE % (5, [2, 3, 4, 5], 300, "kill-cfsd", 250, 1050)
        second = '}, { kind = "kill-cfsd", nodes = [3], at = "12100ms", for = "250ms", every = "1050ms" }]'
        self.write("story.toml", story.replace("}]", second))
        self.assertLess(self.longest_gap([1, 4, 5]), 45)

    def test_short_freezes_of_a_near_node_cost_no_node(self):
        for trip, up, down in (80, 300, 1200), (80, 1500, 2800), (40, 700, 2800):
            with self.subTest(trip=trip, up=up, down=down):
                self.write("story.toml", BESIDE % (3, [2, 3], trip, "freeze", down, up + down))
                self.assertLess(self.longest_gap([1, 2, 3]), 30)

    def test_two_near_nodes_whose_path_flaps_do_not_hold_each_other(self):
        story = BESIDE % (3, [2, 3], 400, "cut", 1400, 1900)
        self.write("story.toml", story.replace("nodes = [2]", "between = [2, 3]"))
        self.assertLess(self.longest_gap([1, 2, 3]), 30)

    def test_two_nodes_behind_a_jittering_or_narrow_line(self):
        for line in ('between = [[1, 4], [2, 3, 5]], jitter = "300ms"',
                     'from = [2, 3, 5], to = [1, 4], jitter = "444ms"',
                     'between = [[1, 4], [2, 3, 5]], bandwidth = "256kbit"'):
            with self.subTest(line):
                self.write("story.toml", SLOW % line)
                self.assertLess(self.longest_gap([2, 3, 5]), 45)

    def test_a_sound_node_crashes_meanwhile(self):
        for _, (up, fast, node, at, lasts) in sample(CRASHES, 15):
            with self.subTest(up=up, fast=fast, node=node, at=at, lasts=lasts):
                story = STORY.format(fast=fast, sick=3, sound=[1, 2], trip=160, jitter=1600, down=6000,
                                     period=up + 6000)
                self.write("story.toml", story.replace("}]\nexpect", CRASH % (node, at, lasts)))
                self.assertLess(self.longest_gap([1, 2]), lasts / 1000 + 40)

    def assert_spares_the_others(self, rhythms, gap):
        for index, (trip, up, down, fast) in rhythms:
            sound = [1, 2, 3]
            sick = sound.pop(index % 3)
            with self.subTest(trip=trip, up=up, down=down, fast=fast, sick=sick):
                self.write("story.toml", STORY.format(fast=fast, sick=sick, sound=sound, trip=trip, jitter=10 * trip,
                                                      down=down, period=up + down))
                log = self.text("run story.toml --log")
                rings = set(re.findall(r"in ring \d+ of (.*)", log))
                self.assertLessEqual(rings, {"all nodes", "node%d" % sick, "node%d, node%d" % tuple(sound)})
                self.assertLess(self.longest_gap(sound), gap)


if __name__ == "__main__":
    unittest.main()
