#!/usr/bin/env python3
"""config-sync.md prints the rules of reconfig/rejoin/rules.cc row for row."""

import re
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
CODE = (ROOT / "reconfig/rejoin/rules.cc").read_text()
PAGE = (ROOT / "docs/internals/config-sync.md").read_text()
HEADINGS = {"File": "Which file a node takes", "Ring": "Rival files", "Quorum": "When a node waits"}


def rows_under(heading):
    table = re.search(r"(?m)^### %s\n(?:[^|#\n].*\n|\n)*((?:\|.*\n)+)" % heading, PAGE)[1]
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

    def test_the_ranking_has_the_same_fields_in_the_same_order(self):
        fields = re.findall(r"(?m)^    [\w:]+ (\w+) = ", re.search(r"(?s)struct Claim \{(.*?)\n\};", CODE)[1])
        self.assertEqual([row[0] for row in rows_under("Which file a command keeps")],
                         ["`%s`" % field for field in fields])


if __name__ == "__main__":
    unittest.main()
