#!/usr/bin/env python3
"""The judge of the table of recipes, and whether the table fits its recordings and the manual."""

import itertools
import tempfile
import unittest
from pathlib import Path
from unittest import mock

from recipes import TABLES
from recipe_judge import PEER, RECORDED, RELEASE, THIS, Outcome, judge, longest_gap, record, recordings, sides_of
from recipe_steps import THREE, Row

WHOLE = Outcome(("123",), True, "", "")
ALONE = Outcome(("1",), True, "", "23")
STOPPED = Outcome(("123",), True, "2", "")
LOST = Outcome(("123",), False, "", "")
DEAD = Outcome((), True, "", "123")
SPLIT = Outcome(("1", "23"), True, "", "")


def passes(outcome, release, peer, stack=THIS, **marks):
    return judge(Row("row", THREE, [], **marks), stack, outcome, {RELEASE: release, PEER: peer})[0]


class Judge(unittest.TestCase):
    def test_the_facts_count_in_their_order_against_each_recording(self):
        for better, worse in itertools.combinations([WHOLE, STOPPED, LOST, DEAD, SPLIT], 2):
            self.assertTrue(passes(better, [worse], [better]))
            self.assertFalse(passes(worse, [better], [worse]))
            self.assertFalse(passes(worse, [worse], [better]))

    def test_a_row_that_heals_needs_every_fact_and_every_node(self):
        self.assertTrue(passes(ALONE, [WHOLE], [WHOLE]))
        for outcome in WHOLE, ALONE, STOPPED, LOST, DEAD, SPLIT:
            self.assertEqual(passes(outcome, [SPLIT], [SPLIT], heals=True), outcome == WHOLE)

    def test_a_mixed_cluster_is_held_against_the_release_alone(self):
        self.assertTrue(passes(SPLIT, [SPLIT], [WHOLE], "mixed1", heals=True))
        self.assertFalse(passes(LOST, [WHOLE], [LOST], "mixed1", known_fault=True))

    def test_no_mark_excuses_a_step_back_or_a_missing_recording(self):
        for mark in {"known_fault": True}, {"differs": "two-histories"}:
            self.assertTrue(passes(LOST, [LOST], [WHOLE], **mark))
            self.assertFalse(passes(SPLIT, [LOST], [WHOLE], **mark))
            self.assertFalse(passes(WHOLE, [], [WHOLE], **mark))
            self.assertFalse(passes(WHOLE, [WHOLE], [], **mark))

    def test_the_worst_outcome_of_a_race_counts(self):
        self.assertTrue(passes(LOST, [WHOLE, LOST], [LOST]))
        self.assertFalse(passes(SPLIT, [WHOLE, LOST], [SPLIT]))

    def test_a_recorded_stack_must_do_as_recorded(self):
        self.assertTrue(passes(LOST, [WHOLE], [LOST], PEER))
        self.assertFalse(passes(WHOLE, [WHOLE], [LOST], PEER))

    def test_sides_are_the_writers_that_see_each_other(self):
        self.assertEqual(sides_of({1: {1}, 2: {2, 3}, 3: {2, 3}}), ("1", "23"))
        self.assertEqual(sides_of({1: {1, 2, 3}, 2: {1, 2}}), ("12",))
        self.assertEqual(sides_of({1: {1, 2}, 2: {2}}), ("12", "2"))

    def test_a_gap_counts_at_either_end_of_the_watch(self):
        for writes, gap in ([], 100), ([0, 170, 180], 70), ([110, 120, 500], 80), ([110, 160, 190], 50):
            self.assertEqual(longest_gap(writes, 100, 200), gap)

    def test_recording_replaces_only_that_row_and_stack(self):
        with tempfile.TemporaryDirectory() as folder, mock.patch("recipe_judge.RECORDINGS", Path(folder)):
            for each in ("a", PEER, [WHOLE]), ("a", RELEASE, [DEAD, SPLIT]), ("b", PEER, [LOST]), ("a", PEER, [ALONE]):
                record("table", *each)
            self.assertEqual(recordings("table"), {"a": {PEER: [ALONE], RELEASE: [DEAD, SPLIT]}, "b": {PEER: [LOST]}})


class Table(unittest.TestCase):
    rows = sum(TABLES.values(), [])

    def test_names_are_unique(self):
        self.assertEqual(len({row.name for row in self.rows}), len(self.rows))

    def test_each_row_has_all_recordings(self):
        for table, rows in TABLES.items():
            self.assertEqual({(name, stack) for name, stacks in recordings(table).items() for stack in stacks},
                             {(row.name, stack) for row in rows for stack in RECORDED})

    def test_each_exception_names_a_row_of_the_manual(self):
        page = (Path(__file__).resolve().parents[2] / "docs/admin/migration.md").read_text("utf-8")
        self.assertEqual([row.name for row in self.rows if row.differs and "\n| `%s` |" % row.differs not in page], [])


if __name__ == "__main__":
    unittest.main()
