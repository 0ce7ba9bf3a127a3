#!/usr/bin/env python3
"""Advice in messages and docs works however the node was installed."""

import re
import subprocess
import unittest
from pathlib import Path

import catalogue
from references import Repository

ROOT = Path(__file__).resolve().parents[2]


class Advice(unittest.TestCase):
    def test_the_log_of_totemd_is_not_asked_for_by_an_alias_alone(self):
        """In the package, totemd.service is an alias of corosync.service, and journalctl ignores aliases."""
        repository = Repository(ROOT)
        found = []
        for path in sorted(path for path in repository.files if not path.startswith("tests/")):
            text = re.sub(r'"\s*\n\s*"', "", repository.read(path))  # joins wrapped string literals
            found += [(path, command) for command in re.findall(r"journalctl(?: -\w+(?: \w+)?)+", text)
                      if "u totemd" in command and "u corosync" not in command]
        self.assertEqual(found, [], "write: journalctl -u corosync -u totemd")

    def test_the_list_of_problems_is_that_of_the_catalogue(self):
        self.assertEqual(catalogue.PAGE.read_text(), catalogue.page(), "run tests/docs/catalogue.py")

    def test_quorate_move_gets_every_difference_of_the_manual(self):
        section = (ROOT / "docs/admin/migration.md").read_text().split("## What differs\n")[1].split("\n### ")[0]
        ids = [row.split("`")[1] for row in re.findall(r"(?m)^\|.*", section)[2:]]
        listed = subprocess.check_output([ROOT / "packaging/list-differences"], text=True)
        rows = [line.split("\t") for line in listed.splitlines()]
        self.assertEqual([row[0] for row in rows], ids)
        self.assertEqual(len(set(ids)), len(ids))
        known = re.findall(r"(?m)^ +'?([\w ]+)'?\)", (ROOT / "packaging/move/checks.sh").read_text().split(
            "applies() {")[1].split("esac")[0])
        for _, conditions, text in rows:
            self.assertNotIn("](", text)
            for condition in conditions.split(", "):
                self.assertTrue(condition in known or re.fullmatch(r"`\w+`", condition), condition)


if __name__ == "__main__":
    unittest.main()
