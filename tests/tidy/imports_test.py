#!/usr/bin/env python3
"""Nothing imports a Python test. What two tests share belongs in a module whose name does not end in _test."""

import ast
import re
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]


def is_python(path):
    if path.suffix or not path.is_file():
        return path.suffix == ".py"
    with path.open("rb") as file:
        return bool(re.match(rb"#!.*\bpython", file.readline(200)))


def imported_tests(source):
    names = []
    for node in ast.walk(ast.parse(source)):
        if isinstance(node, (ast.Import, ast.ImportFrom)):
            names += [getattr(node, "module", None) or "", *(alias.name for alias in node.names)]
    return [part for name in names for part in name.split(".") if part.endswith("_test")]


class Imports(unittest.TestCase):
    def test_no_file_imports_a_test(self):
        sources = {str(path.relative_to(ROOT)): path.read_text(encoding="utf-8")
                   for folder in (".ci", "bench", "packaging", "tests") for path in (ROOT / folder).rglob("*")
                   if is_python(path)}
        self.assertLessEqual({"tests/e2e/ring_test.py", "bench/compare"}, sources.keys())
        self.assertEqual([(path, name) for path, source in sources.items() for name in imported_tests(source)], [],
                         "move what they share to a helper module; see tests/README.md")

    def test_each_form_of_import_is_found(self):
        for source in ("import os, ring_test as ring", "from ring_test import DAEMON", "from . import ring_test",
                       "import e2e.ring_test", "def later():\n    import ring_test"):
            self.assertEqual(imported_tests(source), ["ring_test"], source)
        self.assertEqual(imported_tests("import unittest  # as ring_test does"), [])


if __name__ == "__main__":
    unittest.main()
