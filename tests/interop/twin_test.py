#!/usr/bin/env python3
"""No client is worse off on totemd than on Debian's corosync: plays each story of twin_stories.py on both.

QUORATE_FULL=1 plays all stories, and `-k NAME` chooses among them. QUORATE_TWINS=N: how many run at once.
The daemons' logs of a failed story are kept in a temporary file.
"""

import functools
import os
import re
import sys
import tempfile
import unittest

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "e2e"))
import harness  # noqa: E402
import side_by_side  # noqa: E402
import twin_runner  # noqa: E402
from twin_stories import SAMPLE, STORIES  # noqa: E402

BY_NAME = {story.name: story for story in STORIES}


class Table(unittest.TestCase):
    def test_names_are_unique(self):
        self.assertEqual(len(BY_NAME), len(STORIES))

    def test_allowed_differences_are_in_the_manual(self):
        with open(os.path.join(harness.SOURCE, "docs", "admin", "migration.md")) as page:
            section = page.read().partition("\n## What differs")[2].partition("\n## ")[0]
        entries = {scene.allowed.entry for story in STORIES for scene in story.scenes if scene.allowed}
        self.assertEqual(entries - set(re.findall(r"`([a-z-]+)`", section)), set())

    def test_no_exclusion_is_allowed_under_a_client_that_fences(self):
        for story in STORIES:
            for scene in story.scenes:
                if story.groups and scene.allowed:
                    self.assertNotEqual(scene.allowed.entry, "fast-exclusion", story.name)


class Twins(side_by_side.SideBySide):
    """A case for each story."""

    def check(self, played):
        wrong, logs = played
        if wrong:
            prefix = "twin-%s-" % self.id().rpartition(".test_")[2]
            with tempfile.NamedTemporaryFile("w", prefix=prefix, suffix=".log", delete=False) as file:
                file.write("\n".join([*wrong, logs]))
            self.fail("\n".join(["the logs are in " + file.name, *wrong]))


for story_name in BY_NAME:
    Twins.add(story_name, functools.partial(twin_runner.play, BY_NAME[story_name]), Twins.check,
              *[harness.long_only] * (story_name not in SAMPLE))

if __name__ == "__main__":
    unittest.main()
