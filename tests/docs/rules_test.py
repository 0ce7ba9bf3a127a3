#!/usr/bin/env python3
"""config-sync.md prints the rules of reconfig/rejoin/rules.cc and last_resort.cc row for row."""

import re
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
CODE = (ROOT / "reconfig/rejoin/rules.cc").read_text()
LAST_RESORT = (ROOT / "reconfig/rejoin/last_resort.cc").read_text()
PAGE = (ROOT / "docs/internals/config-sync.md").read_text()
HEADINGS = {"File": "Which file a node takes", "Ring": "Rival files", "Quorum": "When a node waits"}


def rows_under(heading):
    table = re.search(r"(?m)^####? %s\n(?:[^|#\n].*\n|\n)*((?:\|.*\n)+)" % heading, PAGE)[1]
    return [[cell.strip() for cell in row.split("|")[1:-1]] for row in table.splitlines()[2:]]


class Rules(unittest.TestCase):
    def test_each_list_has_the_same_names_and_verdicts_in_the_same_order(self):
        lists = dict(re.findall(r"(?s)to_array<Rule<(\w+)Verdict>>\(\{(.*?)\}\);", CODE))
        self.assertEqual(list(lists), list(HEADINGS))
        for question, heading in HEADINGS.items():
            rules = re.findall(r'\{"([^"]+)",\s*\w+::k(\w+),', lists[question])
            self.assertEqual(len(rules), lists[question].count("{"))
            self.assertEqual([(name, verdict) for name, _, verdict in rows_under(heading)],
                             [(name, verdict.lower()) for name, verdict in rules])

    def test_each_ranking_has_the_same_fields_in_the_same_order(self):
        for name, code, heading in (("Claim", CODE, "Which file a command keeps"),
                                    ("Rank", LAST_RESORT, "The last resort")):
            struct = re.search(r"(?s)struct %s \{(.*?)\n\};" % name, code)[1]
            self.assertEqual([row[0] for row in rows_under(heading)],
                             ["`%s`" % field for field in re.findall(r"(?m)^    [\w:]+ (\w+) = ", struct)])

    def test_the_last_resort_has_the_same_exceptions(self):
        self.assertEqual([row[0] for row in rows_under("Exceptions")], re.findall(r'\.name = "([^"]+)"', LAST_RESORT))


if __name__ == "__main__":
    unittest.main()
