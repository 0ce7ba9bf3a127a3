#!/usr/bin/env python3
"""Never two sides with quorum on totemd where Debian's corosync has one: plays stories of twin_draws.py on both.

Each draw is a case. QUORATE_FULL=1 adds those of LONG to the sample, and QUORATE_DRAWS="7 200-220" plays
only those. QUORATE_TWINS=N: how many run at once.
The daemons' logs of a failed draw are kept in a temporary file. The other differences are only recorded.
"""

import functools
import os
import sys
import tempfile
import unittest

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "e2e"))
import harness  # noqa: E402
import side_by_side  # noqa: E402
import twin_draws  # noqa: E402
import twin_sides  # noqa: E402

SAMPLE = "15 20 94 110"  # on 0.9.0, each ends with two sides
LONG = "1-40 69 95"  # these have each option, number of nodes and kind of step


def numbers(text):
    words = text.split()
    return {number for word in words for number in range(int(word.split("-")[0]), int(word.split("-")[-1]) + 1)}


class Sides(side_by_side.SideBySide):
    def check(self, outcome, number):
        if outcome.differences:
            harness.record("twin_sides", "draw %d" % number, "; ".join(sorted(outcome.differences)))
        if outcome.differences or outcome.error:
            print("\n" + outcome.diary, end="", flush=True)
        if outcome.error:
            with tempfile.NamedTemporaryFile("w", prefix="twin-draw-%d-" % number, suffix=".log", delete=False) as file:
                file.write(outcome.diary + outcome.logs)
            self.fail("%s; the logs are in %s, and QUORATE_DRAWS=%d replays it" % (outcome.error, file.name, number))


ALWAYS = numbers(os.environ.get("QUORATE_DRAWS", SAMPLE))
for each in ALWAYS | numbers(os.environ.get("QUORATE_DRAWS", LONG)):
    Sides.add("draw_%d" % each, functools.partial(twin_sides.play, twin_draws.draw(each)),
              functools.partial(Sides.check, number=each), *[harness.long_only] * (each not in ALWAYS))

if __name__ == "__main__":
    unittest.main()
