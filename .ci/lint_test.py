#!/usr/bin/env python3
"""./check --only lint in a small tree without git: planted findings fail it, and the cache hides none."""

import os
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

SOURCE = Path(__file__).resolve().parent.parent
COPIED = ["check", ".ci/lint", ".clang-tidy", "tests/.clang-tidy", ".flake8", ".mypy.ini", "CMakePresets.json",
          "cmake/compiler.cmake", "packaging/check-toolchain", "packaging/need", "packaging/packages.txt"]
PROJECT = """cmake_minimum_required(VERSION 4.4)
set(CMAKE_CXX_COMPILER_WORKS ON)
project(small CXX)
include(cmake/compiler.cmake)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
add_library(old totem/old.cc)
target_include_directories(old PUBLIC ${CMAKE_SOURCE_DIR})
"""
BAD_NAME = "#pragma once\ninline int BadName() { return 1; }\n"
OLD = {
    "totem/old.cc": "int BadName() { return 1; }\n",
    "totem/old.h": BAD_NAME + "inline int first(const int* numbers) { return *numbers; }\n",
    "old_script": "#!/bin/sh\necho $1\n",
    "old.py": "import os\nnumber: int = ''\n",
}


class Lint(unittest.TestCase):
    def setUp(self):
        folder = Path(tempfile.mkdtemp(prefix="quorate-lint-"))
        self.addCleanup(shutil.rmtree, folder)
        self.root, self.cache = folder / "tree", folder / "cache"
        for name in COPIED:
            (self.root / name).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(SOURCE / name, self.root / name)
        self.write({**OLD, "CMakeLists.txt": PROJECT,
                    ".ci/lint-exempt.txt": "\n".join([*OLD, "check", ".ci/lint", "packaging/need",
                                                      "packaging/check-toolchain"])})

    def write(self, files):
        for name, text in files.items():
            (self.root / name).parent.mkdir(exist_ok=True)
            (self.root / name).write_text(text)

    def lint(self, status, *files):
        done = subprocess.run([self.root / "check", "--only", "lint", *files], text=True, cwd=self.root,
                              env=dict(os.environ, XDG_CACHE_HOME=str(self.cache)),
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        self.assertEqual(done.returncode, status, done.stdout)
        return done.stdout

    def test_a_planted_finding_of_each_linter_fails(self):
        planted = {
            "totem/new.cc": ('#include "totem/included.h"\nint OtherName() { return 1; }\n', "identifier-naming"),
            "totem/included.h": (BAD_NAME, "identifier-naming"),
            "totem/alone.h": (BAD_NAME, "identifier-naming"),
            "tests/new_test.cc": ("int BadName() { return 1; }\n", "identifier-naming"),
            "script": ("#!/usr/bin/env bash\necho $1\n", "SC2086"),
            "tests/new_test.py": ("text = '%s'\n" % ("x" * 112), "E501"),
            "tool": ("#!/usr/bin/env python3\nnumber: int = ''\n", "assignment"),
        }
        self.write({name: text for name, (text, _) in planted.items()})
        output = self.lint(1)
        for name, (_, finding) in planted.items():
            self.assertRegex(output, name + r":\d+.*" + finding)

    def test_files_that_share_a_run_are_judged_apart(self):
        clash = "namespace {\nint helper() { return 1; }\n}  // namespace\nint %s() { return helper(); }\n"
        self.write({"totem/a.cc": clash % "a", "totem/b.cc": "int b() { return 2; }\n", "totem/c.cc": clash % "c",
                    "totem/d.cc": "int d(bool set) {\n    const int zero = set ? 1 : 0;\n    return 1 / zero;\n}\n"})
        output = self.lint(1)
        self.assertRegex(output, r"totem/d.cc:3:.*clang-analyzer-core.DivideZero")
        self.assertIn("3 clean, 0 cached, 1 failed", output)

    def test_exempt_files_and_types_in_tests_do_not_count(self):
        self.write({"totem/new.cc": '#include "totem/old.h"\nint use() { return BadName() + first(nullptr); }\n',
                    "totem/alone.h": "#pragma once\n#include <cstddef>\nusing Size = std::size_t;\n",
                    "tests/new_test.py": "number: int = ''\ntext = '%s'\n" % ("x" * 111),
                    "bad_script": "#!/bin/sh\necho $1\n"})
        self.assertIn("3 clean, 0 cached",
                      self.lint(0, "totem/new.cc", "totem/alone.h", "tests/new_test.py", "old_script"))

    def test_the_cache_follows_headers_and_settings_and_serves_another_clone(self):
        header = {"totem/old.h": "using Number = int;\n"}
        self.write({**header, "totem/new.cc": '#include "totem/old.h"\nint narrow(Number n) { return n; }\n'})
        self.assertIn("1 clean, 0 cached", self.lint(0))
        self.root = self.root.rename(self.root.with_name("clone"))
        shutil.rmtree(self.root / "build-clang")
        self.assertIn("0 clean, 1 cached", self.lint(0))
        self.write({"totem/old.h": "using Number = double;\n"})
        for _ in range(2):  # a failure is not remembered as a pass
            self.assertIn("narrowing-conversions", self.lint(1))
        settings = (self.root / ".clang-tidy").read_text()
        self.write({**header, ".clang-tidy": settings.replace("lower_case", "UPPER_CASE")})
        self.assertIn("identifier-naming", self.lint(1))

    def test_a_missing_file_is_named(self):
        (self.root / "old.py").unlink()
        self.assertIn("old.py does not exist", self.lint(1))
        self.assertIn("typo.cc is no file", self.lint(1, "typo.cc"))


if __name__ == "__main__":
    unittest.main()
