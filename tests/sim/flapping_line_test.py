"""One node's line keeps going down, in many rhythms; QUORATE_FULL=1 plays all of them. Needs no root."""

import itertools
import os
import re
import unittest

from commands_test import SimulatorTest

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


class FlappingLine(SimulatorTest):
    def test_no_sound_node_is_excluded_or_reset(self):
        for index, (trip, up, down, fast) in list(enumerate(RHYTHMS))[::1 if os.environ.get("QUORATE_FULL") else 13]:
            sound = [1, 2, 3]
            sick = sound.pop(index % 3)
            with self.subTest(trip=trip, up=up, down=down, fast=fast, sick=sick):
                self.write("story.toml", STORY.format(fast=fast, sick=sick, sound=sound, trip=trip, jitter=10 * trip,
                                                      down=down, period=up + down))
                log = self.text("run story.toml --log")
                rings = set(re.findall(r"in ring \d+ of (.*)", log))
                self.assertLessEqual(rings, {"all nodes", "node%d" % sick, "node%d, node%d" % tuple(sound)})
                nodes = self.json("run story.toml")["runs"][0]["ha"]["nodes"]
                self.assertLess(max(nodes[node - 1]["longest_gap_s"] for node in sound), 60)


if __name__ == "__main__":
    unittest.main()
