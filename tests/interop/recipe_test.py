#!/usr/bin/env python3
"""No recipe ends worse than on the last release, or on corosync with pmxcfs.

QUORATE_FULL=1 has a case for each row on this code, and one for each node that the row also plays on the release.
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
    if row.needs_pmxcfs and not os.environ.get("PMXCFS"):
        setattr(Recipes, "test_" + name, unittest.skip("needs PMXCFS=PROGRAM")(lambda self: None))
    else:
        Recipes.add(name, functools.partial(recipes.main, [row.name, "--stack", stack]), Recipes.check)


ROWS = {row.name: row for table in recipes.TABLES.values() for row in table}
for row_name in ROWS if harness.FULL else SAMPLE:
    add_case(row_name, ROWS[row_name], THIS)
    for node in ROWS[row_name].mixed if harness.FULL else ():
        add_case("%s_with_node_%d_on_the_release" % (row_name, node), ROWS[row_name], MIXED + str(node))

if __name__ == "__main__":
    unittest.main()
