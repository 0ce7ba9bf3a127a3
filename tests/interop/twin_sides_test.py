#!/usr/bin/env python3
"""Never two sides with quorum on totemd where Debian's corosync has one: plays stories of twin_draws.py on both.

QUORATE_FULL=1 plays the draws 1 to 150, and QUORATE_DRAWS="7 200-220" those. QUORATE_TWINS=N: how many run at once.
The daemons' logs of a failed draw are kept in a temporary file. The other differences are only counted.
"""

import collections
import os
import sys
import tempfile
import unittest
from concurrent.futures import ThreadPoolExecutor

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "e2e"))
import harness  # noqa: E402
import twin_draws  # noqa: E402
import twin_sides  # noqa: E402

SAMPLE = "15 20 94 110"  # on 0.9.0, each ends with two sides


def chosen():
    words = os.environ.get("QUORATE_DRAWS", "1-150" if harness.FULL else SAMPLE).split()
    return [number for word in words for number in range(int(word.split("-")[0]), int(word.split("-")[-1]) + 1)]


class Sides(unittest.TestCase):
    def check(self, number, outcome):
        if outcome.differences or outcome.error:
            print("\n" + outcome.diary, end="", flush=True)
        if outcome.error:
            with tempfile.NamedTemporaryFile("w", prefix="twin-draw-%d-" % number, suffix=".log", delete=False) as file:
                file.write(outcome.diary + outcome.logs)
            self.fail("%s; the logs are in %s, and QUORATE_DRAWS=%d replays it" % (outcome.error, file.name, number))

    def test_drawn_stories(self):
        pool = ThreadPoolExecutor(int(os.environ.get("QUORATE_TWINS", "6")))
        self.addCleanup(pool.shutdown, cancel_futures=True)
        plays = {number: pool.submit(twin_sides.play, twin_draws.draw(number)) for number in chosen()}
        draws = collections.defaultdict(list)
        for number, play in plays.items():
            with self.subTest(draw=number):
                for difference in play.result().differences:
                    draws[difference].append(number)
                self.check(number, play.result())
        for difference, numbers in sorted(draws.items()):
            harness.record("twin_sides", difference, "%d of %d draws: %s" % (len(numbers), len(plays), numbers))


if __name__ == "__main__":
    unittest.main()
