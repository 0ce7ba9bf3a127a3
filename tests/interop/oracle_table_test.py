#!/usr/bin/env python3
"""The recordings and the admitted differences of oracle_test.py fit its scenes and the manual."""

import unittest
from pathlib import Path

from oracle_admitted import ADMITTED, admitted
from oracle_facts import RECORDINGS, Difference, Observer, format_steps, recording
from oracle_scenes import SCENES, START, WRITABLE_KEYS

DOCS = Path(__file__).resolve().parents[2] / "docs"


class Recordings(unittest.TestCase):
    def test_they_have_the_steps_of_the_scenes(self):
        self.assertEqual({path.stem for path in RECORDINGS.glob("*.txt")}, {"start", *SCENES})
        for scene, steps in SCENES.items():
            self.assertEqual(list(recording(scene)), [step.title for step in START + steps])

    def test_reading_loses_nothing(self):
        for scene in SCENES:
            texts = [(RECORDINGS / (name + ".txt")).read_text("utf-8") for name in ("start", scene)]
            self.assertEqual(format_steps(recording(scene), {}), "\n".join(texts))

    def test_each_setting_that_corosync_shows_is_set(self):
        shown = {"totem." + field for _, subject, field in recording("cmap_keys")[START[0].title]
                 if subject == "cmap runtime.config.totem"}
        self.assertIn("totem.token", shown)
        self.assertLessEqual(shown, {setting.split()[0] for each in WRITABLE_KEYS.values() for setting in each})

    def test_a_counter_must_move_with_its_answer(self):
        observer = Observer(1)
        observer.accept({"service": {"file": {"cached": [1, "old"]}}})
        for counter, text, expected in (1, "new", "stale"), (2, "new", None), (2, "old", None), (1, "old", None):
            facts = observer.facts({"service": {"file": {"cached": [counter, text]}}})
            self.assertEqual(facts.get((1, "file", "cached")), expected)


class Table(unittest.TestCase):
    def test_each_entry_names_a_row_of_the_manual(self):
        for entry in ADMITTED:
            lines = (DOCS / entry.page).read_text("utf-8").splitlines()
            self.assertTrue(any(line.startswith(("| " + entry.row, "- " + entry.row)) for line in lines), entry[:2])

    def test_harmful_differences_of_0_8_0_are_not_admitted(self):
        for scene, step, *difference in (
                ("cmap_keys", "set the token", "cmap runtime.config.totem", "token", "6650", "3650"),
                ("files_restart", "node 2's filesystem returns after SIGTERM",
                 "status node2 kv/cpuflags-kvm", "text", "flags of node2", "-"),
                ("proxmox_load", "another round", "/etc/pve/nodes/node1", "mtime", "-", "new")):
            self.assertIsNone(admitted(Difference(1, *difference), step, recording(scene)[step]))


if __name__ == "__main__":
    unittest.main()
