"""./check --release in a small repository, whose plan has a few quick units."""

import os
import shutil
import signal
import subprocess
import sys
import tempfile
import time
import unittest
from pathlib import Path

HERE = Path(__file__).resolve().parent
PLAN = """
import sys
from unit import *
def sh(name, script, load=WAITS, **more): return Unit(name, ["sh", "-ec", script], load, **more)
def py(name, *cases, **more): return Unit(name, [sys.executable, "cases.py", "-v"], WAITS, cases=list(cases), **more)
def preparations(): return [sh("prepare/good", "touch build/made"), sh("prepare/bad", "false")]
def units(): return [%s]
"""
CASES = """
import os, unittest
class A(unittest.TestCase):
    def setUp(self): print(self._testMethodName, file=open("build/ran", "a"))
    def test_good(self): "A docstring stands between the name and the verdict."
    def test_bad(self): self.assertTrue(os.path.exists("mended"))
    def test_once(self): self.assertGreater(open("build/ran").read().count("test_once"), 1)
    def test_dies(self): os._exit(3)
    def test_new_debian(self):
        print("some output", flush=True)
        if "OLD" in os.environ: self.skipTest("too old")
    @unittest.skipUnless(os.environ.get("PMXCFS"), "needs PMXCFS=PROGRAM")
    def test_peer(self): pass
unittest.main()
"""
MEET = "touch build/%s; until [ -e build/%s ]; do sleep 0.02; done"


class Release(unittest.TestCase):
    def setUp(self):
        self.tree = Path(tempfile.mkdtemp(prefix="quorate check "))
        self.addCleanup(shutil.rmtree, self.tree)
        shutil.copytree(HERE, self.tree / "tests/release")
        (self.tree / "cases.py").write_text(CASES)
        (self.tree / ".gitignore").write_text("/build\n")
        self.file = self.tree / "tests/release-results.tsv"
        self.env = {"PATH": os.environ["PATH"]}
        self.set_version("1.0")

    def set_version(self, version):
        (self.tree / "CMakeLists.txt").write_text("project(quorate VERSION %s LANGUAGES CXX)\n" % version)

    def commit(self):
        return subprocess.check_output("git init -q; git add .; git -c user.name=t -c user.email=t commit -qm t;"
                                       "git rev-parse --short=8 HEAD", shell=True, cwd=self.tree, text=True,
                                       env=self.env).strip()

    def plan(self, units):
        (self.tree / "tests/release/plan.py").write_text(PLAN % units)
        return self.commit()

    def start(self, *words):
        return subprocess.Popen([sys.executable, "tests/release/run", *words], cwd=self.tree, env=self.env, text=True,
                                stdout=subprocess.PIPE, stderr=subprocess.STDOUT)

    def check(self, *words, status=0):
        with self.start(*words) as child:
            said = child.communicate(timeout=600)[0]
        self.assertEqual(child.returncode, status, said)
        return said

    def lines(self, *columns):
        header, *rows = (line.split("\t") for line in self.file.read_text().splitlines()[2:])
        return {row[0]: " ".join(row[header.index(column)] for column in columns) for row in rows}

    def ran(self):
        names = (self.tree / "build/ran").read_text().split()
        (self.tree / "build/ran").write_text("")
        return sorted(names)

    def wait_for(self, condition):
        deadline = time.monotonic() + 120
        while not condition():
            self.assertLess(time.monotonic(), deadline)
            time.sleep(0.02)

    def test_a_failed_case_is_repeated_once_and_named_and_hides_nothing(self):
        commit = self.plan('py("a/flaky", "A.test_good", "A.test_once"), py("a/red", "A.test_bad"),'
                           'sh("b/built", "test -e build/made", needs=["prepare/good"]),'
                           'sh("b/unbuilt", "true", needs=["prepare/bad"])')
        said = self.check(status=1)
        self.assertIn("passed only when repeated: a/flaky A.test_once\nfailed: a/red A.test_bad\nnot run: 1 of b", said)
        self.assertEqual(self.ran(), ["test_bad", "test_bad", "test_good", "test_once", "test_once"])
        self.assertEqual(self.lines("verdict", "passed", "failed", "commit", "repeated_cases"), {
            "a/flaky": "passed 2 0 %s A.test_once" % commit, "a/red": "failed 0 1 %s A.test_bad" % commit,
            "b/built": "passed 1 0 %s -" % commit, "b/unbuilt": "not-run 0 0 - -"})
        (self.tree / "mended").touch()
        self.assertIn("passed only on earlier code, %s: 1 of a" % commit, self.commit() and self.check("a"))
        self.assertEqual(self.ran(), ["test_bad"])
        self.assertEqual(self.lines("verdict", "repeated_cases")["a/red"], "passed -")

    def test_what_does_not_reach_its_end_fails_as_a_whole(self):
        self.plan('py("a/dies", "A.test_bad", "A.test_dies", "A.test_good"), sh("a/hangs", "sleep 600", limit_s=0.2),'
                  'sh("a/empty", "echo [==========] 0 tests from 0 test suites ran.")')
        self.check(status=1)
        self.assertEqual(set(self.lines("verdict", "passed", "failed_cases").values()), {"failed 0 (all)"})

    def test_a_skipped_case_must_pass_elsewhere_unless_it_lacks_pmxcfs(self):
        self.plan('py("old/x", "A.test_good", "A.test_new_debian", env={"OLD": "1"}),'
                  'py("new/x", "A.test_good", "A.test_new_debian"), py("old/peer", "A.test_peer")')
        self.assertIn("passed in no other stage: old/x A.test_new_debian", self.check("old", status=1))
        self.check()
        self.assertEqual(self.lines("verdict", "passed", "skipped", "without_pmxcfs"), {
            "old/x": "passed 1 1 0", "new/x": "passed 2 0 0", "old/peer": "no-pmxcfs 0 0 1"})
        self.ran()
        self.env["PMXCFS"] = "/bin/true"
        self.check()
        self.assertEqual(self.ran(), ["test_peer"])

    def test_labs_run_side_by_side_and_a_timed_case_alone(self):
        self.plan('sh("a/1", "%s; touch build/1-ended"), sh("a/2", "%s"), sh("a/timed", '
                  '"touch build/t; sleep 0.3; test ! -e build/1 -o -e build/1-ended", ALONE)'
                  % (MEET % (1, 2) + "; sleep 0.6", MEET % (2, 1)))
        self.check()
        self.assertEqual(set(self.lines("repeated_cases").values()), {"-"})

    def test_a_killed_run_leaves_no_process_and_the_next_goes_on(self):
        self.plan('py("a/quick", "A.test_good"), sh("a/slow", "[ -e build/pid ] || { sleep 600 & echo $! >build/p; '
                  'mv build/p build/pid; wait; }")')
        with self.start() as child:
            try:
                self.wait_for(lambda: (self.tree / "build/pid").exists() and self.lines("passed")["a/quick"] == "1")
                self.assertIn("another ./check --release runs", self.check(status=2))
            finally:
                child.send_signal(signal.SIGKILL)
        sleeper = Path("/proc", (self.tree / "build/pid").read_text().strip(), "cwd")
        self.wait_for(lambda: not os.path.exists(sleeper))
        self.assertEqual(self.lines("verdict"), {"a/quick": "passed", "a/slow": "not-run"})
        self.assertIn("1 of 2 units to run", self.check())

    def test_only_a_new_version_or_again_runs_what_has_passed(self):
        self.plan('py("a/one", "A.test_good")')
        self.check()
        self.file.write_bytes(b"\xef\xbb\xbf" + self.file.read_bytes().replace(b"\n", b"\r\n"))
        self.assertIn("0 of 1 units to run", self.check())
        self.check("--again", "a/*ne")
        self.set_version("1.1")
        self.check()
        self.assertEqual(self.ran(), ["test_good"] * 3)
        self.assertRegex(self.lines("commit")["a/one"], r"\+changes$")

    def test_a_lost_line_is_not_taken_for_a_pass(self):
        self.plan('py("a/one", "A.test_good"), py("b/two", "A.test_good")')
        self.check("a")
        self.file.write_text(self.file.read_text().partition("b/two")[0])
        done = subprocess.run([self.tree / "tests/release/results.py"], text=True, stdout=subprocess.PIPE)
        self.assertEqual(done.returncode, 1)
        self.assertIn("1 of 2 units have not passed", done.stdout)

    def test_bad_input_is_refused_and_changes_nothing(self):
        self.plan('py("a/one", "A.test_good")')
        self.assertIn("The parts are a;", self.check("b", status=2))
        self.assertIn("--again needs the name", self.check("--again", status=2))
        self.file.write_text("# version 1.0\n<<<<<<< HEAD\n")
        self.assertIn("release-results.tsv:2: expected a unit", self.check(status=2))
        self.assertEqual(self.file.read_text(), "# version 1.0\n<<<<<<< HEAD\n")
        self.env["QUORATE_ROUNDS"] = "1"
        self.assertIn("QUORATE_ROUNDS changes what the tests do", self.check(status=2))


if __name__ == "__main__":
    unittest.main()
