#!/usr/bin/env python3
"""No recipe ends worse than on the last release, or on corosync with pmxcfs.

Each row has a case on this code, and one for each node that it also plays on the release. QUORATE_FULL=1 plays all.
"""

import functools
import os
import sys
import unittest

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "e2e"))
import harness  # noqa: E402
import recipes  # noqa: E402
import side_by_side  # noqa: E402
from recipe_judge import MIXED, THIS  # noqa: E402

SAMPLE = ["votes_raised_others_together", "cut_off_node_raises_votes", "two_databases_deleted_for_the_third"]


class Recipes(side_by_side.SideBySide):
    AT_ONCE = 4
    maxDiff = None

    def check(self, failures):
        self.assertEqual(failures, [])


def add_case(name, row, stack):
    marks = [unittest.skipUnless(os.environ.get("PMXCFS"), "needs PMXCFS=PROGRAM")] * row.needs_pmxcfs
    marks += [harness.long_only] * (name not in SAMPLE)
    Recipes.add(name, functools.partial(recipes.main, [row.name, "--stack", stack]), Recipes.check, *marks)


for table in recipes.TABLES.values():
    for each in table:
        add_case(each.name, each, THIS)
        for node in each.mixed:
            add_case("%s_with_node_%d_on_the_release" % (each.name, node), each, MIXED + str(node))

if __name__ == "__main__":
    unittest.main()
