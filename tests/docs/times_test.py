#!/usr/bin/env python3
"""A link to the table of times names a row, and its text has that row's numbers.

Only a link whose text calls the page by its name may lead to the table as a whole.
"""

import re
import unittest

from references import FENCED, OWN_ANCHOR, Repository, blank
from shown import ROOT, read

TABLE = "docs/admin/times.md"
LINK = re.compile(r"\[([^\[\]]*)\]\((?:[^()\s]*/)?times\.md(?:#([^()\s]*))?\)")
NUMBER = r"\d+(?:\.\d+)?"
# The numbers of "8.0, 26.6 and 49.5 s" or "2 to 10 s" share their unit.
TIMES = re.compile(rf"((?:{NUMBER}(?:,\s+|\s+(?:and|or|to)\s+))*{NUMBER})\s+(ms|s|min|seconds?|minutes?)\b")


def times_in(text):
    return {f"{number} {unit}" for numbers, unit in TIMES.findall(text) for number in re.findall(NUMBER, numbers)}


def rows_of(table):
    """The times in the last cell of each row, by the row's anchor."""
    return {anchor: times_in(line.rstrip("| ").rsplit("|", 1)[1])
            for line in table.splitlines() for anchor in OWN_ANCHOR.findall(line)}


def problem_of(text, anchor, rows):
    if anchor is None:
        names_the_page = re.search(r"(?i)\btimes\b", text) and not times_in(text)
        return None if names_the_page else "names no row"
    if anchor not in rows:
        return f"no such row: {anchor}"
    if not times_in(text):
        return "has no time"
    wrong = times_in(text) - rows[anchor]
    return f"the row lacks {', '.join(sorted(wrong))}" if wrong else None


def problems(page, rows):
    found = [(link[1], problem_of(link[1], link[2], rows)) for link in LINK.finditer(blank(FENCED, page))]
    return [f"[{text}] {problem}" for text, problem in found if problem]


class Docs(unittest.TestCase):
    def test_each_link_has_the_numbers_of_its_row(self):
        rows = rows_of(read(TABLE))
        pages = {path: read(path) for path in Repository(ROOT).files if path.endswith(".md")}
        self.assertGreaterEqual(sum(len(LINK.findall(page)) for page in pages.values()), 15)
        self.assertEqual([f"{path}: {problem}" for path in sorted(pages) for problem in problems(pages[path], rows)],
                         [])

    def test_each_row_with_a_time_has_an_anchor_of_its_own(self):
        timed = [line for line in read(TABLE).splitlines() if line.startswith("|") and times_in(line)]
        self.assertEqual(len(rows_of(read(TABLE))), len(timed))


class Check(unittest.TestCase):
    ROWS = rows_of('| <a id="reset"></a>A reset after 3 s of silence comes in | 60 s |\n'
                   '| <a id="disk"></a>A write waits for | 50 ms |\n'
                   '| <a id="sizes"></a>On 3, 16 and 32 nodes | 8.0, 26.6 and 49.5 s |\n')

    def test_right_links_pass(self):
        page = ("[60 s](times.md#reset), [at most\n50 ms](docs/admin/times.md#disk), [Times](times.md),\n"
                "[8.0 to 26.6 s on 16 nodes](times.md#sizes), [soon](runtimes.md)\n```\n[soon](times.md)\n```\n")
        self.assertEqual(problems(page, self.ROWS), [])

    def test_wrong_links_fail(self):
        for text, anchor, problem in [("soon", "", "names no row"),
                                      ("60 s", "", "names no row"),
                                      ("three times 60 s", "", "names no row"),
                                      ("60 s", "#gone", "no such row: gone"),
                                      ("briefly", "#disk", "has no time"),
                                      ("50", "#disk", "has no time"),
                                      ("6 s", "#reset", "the row lacks 6 s"),
                                      ("50 s", "#disk", "the row lacks 50 s"),
                                      ("60 s", "#disk", "the row lacks 60 s"),
                                      ("3 s", "#reset", "the row lacks 3 s"),
                                      ("7.4 to 26.6 s", "#sizes", "the row lacks 7.4 s")]:
            with self.subTest(text=text, anchor=anchor):
                self.assertEqual(problems(f"It takes [{text}](../times.md{anchor}).", self.ROWS),
                                 [f"[{text}] {problem}"])


if __name__ == "__main__":
    unittest.main()
