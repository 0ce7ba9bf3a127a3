#!/usr/bin/env python3
"""The docs list the rules that decide which history stays, as the replica has them and in its order."""

import re
import unittest

from shown import read


def rules_of_the_replica():
    source = read("cfs/core/replica/histories/resolution.cc")
    table = source[source.index("constexpr std::array kRules"):]
    return re.findall(r'\{\s*"([\w-]+)",\s*"([^"]+)"\s*\}', table)


def table_rows(page, first_heading):
    table = read(page).split(f"\n| {first_heading} |")[1].split("\n\n")[0]
    return [row.strip("| ").split(" | ") for row in table.splitlines()[2:]]


class Rules(unittest.TestCase):
    def test_the_table_of_conditions_has_each_name_and_reason(self):
        rows = table_rows("docs/internals/histories.md", "rule | reason")
        self.assertEqual([(name.strip("`"), reason) for name, reason, _ in rows], rules_of_the_replica())

    def test_the_table_of_sides_has_each_name(self):
        rows = table_rows("docs/internals/histories.md", "rules, in order")
        self.assertEqual([name.strip("`") for names, _ in rows for name in names.split(", ")],
                         [name for name, _ in rules_of_the_replica()])


if __name__ == "__main__":
    unittest.main()
