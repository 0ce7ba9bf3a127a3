"""tests/mutants/plant, on a small tree without git."""

import os
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

BUGS = "tests/mutants/bugs/a.txt"
BLOCK = "# A comment.\n@@ core/a.cc\n one\n-two\n+TOTEM_MUTANT(bug)\n"


class Plant(unittest.TestCase):
    def setUp(self):
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.copy = self.root / "out/planted"
        self.write("tests/mutants/plant", Path(__file__).with_name("plant").read_text())
        self.write("tests/mutants/mutants.txt", "# The list.\nbug full -\n")
        self.write("core/a.cc", "one\ntwo\ntwo\n")
        self.write(BUGS, BLOCK)

    def write(self, path, text):
        (self.root / path).parent.mkdir(parents=True, exist_ok=True)
        (self.root / path).write_text(text)

    def plant(self, argument, error=None):
        done = subprocess.run([sys.executable, self.root / "tests/mutants/plant", argument],
                              text=True, capture_output=True)
        self.assertEqual(done.returncode, 1 if error else 0, done.stderr)
        self.assertRegex(done.stderr, f"^plant: .*{error}.*\n$" if error else "^$")

    def test_blocks_apply_in_order_and_only_to_the_copy(self):
        self.write("tests/mutants/bugs/b.txt", "\ufeff@@ core/a.cc\r\n-two\r\n+three")
        self.plant(self.copy)
        self.assertEqual((self.copy / "core/a.cc").read_text(),
                         '#include "tests/mutants/mutant.h"\none\nTOTEM_MUTANT(bug)\nthree\n')
        self.plant("--check")

    def test_a_second_run_touches_only_what_has_changed(self):
        for path in "gone/file", "script", "build/object":
            self.write(path, "old")
        self.plant(self.copy)
        os.utime(self.copy / "core/a.cc", (1, 1))
        self.write("out/planted/build/kept", "")
        self.write("script", "new")
        (self.root / "script").chmod(0o755)
        (self.root / "gone/file").unlink()
        self.plant(self.copy)
        self.assertEqual((self.copy / "core/a.cc").stat().st_mtime, 1)
        self.assertEqual((self.copy / "script").read_text(), "new")
        self.assertEqual((self.copy / "script").stat().st_mode & 0o777, 0o755)
        self.assertCountEqual(os.listdir(self.copy), [".planted", "build", "core", "script", "tests"])
        self.assertEqual(os.listdir(self.copy / "build"), ["kept"])

    def test_a_folder_with_other_files_is_refused(self):
        self.plant(self.root / "core", "is no planted copy")
        self.assertEqual(os.listdir(self.root / "core"), ["a.cc"])

    def test_a_bad_block_is_named(self):
        for block, error in (("@@ core/a.cc\n-on\n", "1: .*no longer applies to core/a.cc"),
                             ("\n@@ core/a.cc\n-two\n", "2: .*fits 2 places in core/a.cc"),
                             ("@@ core/a.cc\n+new\n", "1: .*needs a line of core/a.cc"),
                             ("@@ core/b.cc\n-one\n", "1: core/b.cc does not exist"),
                             ("@@ core/a.cc\none\n", "2: a block begins with")):
            with self.subTest(block):
                self.write(BUGS, block)
                self.plant("--check", f"{BUGS}:{error}")

    def test_a_listed_bug_must_be_planted(self):
        self.write("tests/mutants/mutants.txt", "bug full -\nother full -\n")
        self.plant("--check", r"mutants.txt:2: no block .*\(other\)")

    def test_the_product_may_have_no_bug(self):
        self.write("core/b.h", "\nTOTEM_MUTANT(bug)\n")
        self.plant("--check", "core/b.h:2: the product may not name")


if __name__ == "__main__":
    unittest.main()
