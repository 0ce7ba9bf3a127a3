"""./check --release leaves out no case on daemons, and counts what the units print."""

import os
import unittest
from unittest import mock

import lab_cases
import plan
import tally
import unit

SOURCE = """
from storm import Storm
ROUNDS = 9 if harness.FULL else 1
if harness.FULL:
    SIZES = (1, 2)
class A:
    def play(self): return ROUNDS
    def test_through_a_method(self): self.play()
    def test_through_a_branch(self): SIZES
    def test_through_a_module(self): Storm()
    def test_fixed(self): self.ring(3)
"""
GTEST = """7: [  FAILED  ] Some/Suite.Case/1, where GetParam() = 2 (3 ms)
7: [  SKIPPED ] Suite.Root (0 ms)
7: [==========] 5 tests from 2 test suites ran. (9 ms total)
7: [  FAILED  ] 1 test, listed below:
"""


class Plan(unittest.TestCase):
    def test_each_case_on_daemons_has_one_place(self):
        tests = plan.ctest_tests()
        short, full = lab_cases.listed(full=False), lab_cases.listed(full=True)
        self.assertEqual([case.file for case in full if not case.name], [], "these cannot be imported")
        long = [(each.command[1], case) for each in plan.long_labs(tests, short, full)
                if "/trixie/" not in each.name for case in each.cases]
        self.assertEqual(len(long), len(set(long)))
        self.assertLessEqual({(case.file, case.name) for case in short if case.long_only}
                             & {(case.file, case.name) for case in full}, set(long))
        registered = {test.script()[0] for test in tests}
        self.assertLessEqual({(case.file, case.name) for case in full if case.grows or case.file not in registered},
                             set(long))
        self.assertNotIn("tests/e2e/example_test.py", dict(long))
        by_name = {each.name: each for each in plan.part_all(tests, short)}
        self.assertEqual([each.name for each in by_name.values() if each.is_lab and not each.cases],
                         ["all/cfs_fuse_mount_test"], "a script without a case to run would fail")
        self.assertEqual(by_name["all/e2e_cfsd_admin"].load, unit.ALONE)

    def test_a_test_that_the_sanitized_build_lacks_runs_only_in_the_plain_one(self):
        tests = plan.ctest_tests()
        names = [each.name for each in (*plan.part_all(tests, []), *plan.part_sanitizers(tests, []))]
        self.assertEqual([name for name in names if name.endswith(("/sim_growth", "/sim_twins"))],
                         ["all/sim_twins", "all/sim_growth", "sanitizers/sim_twins"])

    def test_the_lint_is_planned_in_a_source_archive_too(self):
        with mock.patch.dict(os.environ, GIT_DIR=os.devnull):
            linted = [name for each in plan.part_all([], []) if "lint@" in each.name for name in each.command[3:]]
        self.assertEqual([linted.count(name) for name in ("totemd/main.cc", "totem/core/check.h")], [1, 1])
        self.assertEqual([name for name in linted if name.startswith("build")], [])

    def test_a_case_grows_by_what_it_names(self):
        mentions = lab_cases.Mentions(SOURCE)
        self.assertEqual([bool({"FULL", "storm"} & mentions.of("test_" + name)) for name in (
            "through_a_method", "through_a_branch", "through_a_module", "fixed")], [True, True, True, False])

    def test_cases_are_counted(self):
        def judged(status, text):
            result = unit.judge("a/b", status, tally.count(text, through_ctest=True))
            return result.verdict, result.passed, result.failed_cases, result.skipped_cases
        self.assertEqual(judged(8, GTEST), ("to-repeat", 3, "Some/Suite.Case/1", "Suite.Root"))
        self.assertEqual(judged(0, "3: mount ... skipped 'no root'\n1/1 Test #3: mount ...***Skipped 0.1 sec"),
                         ("skipped", 0, "", "mount"))
        self.assertEqual(judged(1, "lazy   SURVIVED 9 seeds\n4 planted bugs, 1 survived"), ("to-repeat", 3, "lazy", ""))
        self.assertEqual(judged(0, "a script"), ("passed", 1, "", ""))


if __name__ == "__main__":
    unittest.main()
