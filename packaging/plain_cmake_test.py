"""What a plain cmake and ctest do with this tree. Nothing is compiled."""

import json
import os
import re
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

SOURCE = Path(__file__).resolve().parent.parent


@unittest.skipUnless(shutil.which("ninja"), "ninja is not installed")
class PlainCMake(unittest.TestCase):
    def setUp(self):
        self.build = Path(tempfile.mkdtemp(prefix="quorate-cmake-"))
        self.addCleanup(shutil.rmtree, self.build)
        (self.build / "tools").mkdir()

    def stand_in(self, name, script):
        (self.build / "tools" / name).write_text("#!/bin/sh\n%s\n" % script)
        (self.build / "tools" / name).chmod(0o755)

    def output(self, *command, status=0):
        done = subprocess.run(command, cwd=self.build, text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                              env=dict(os.environ, PATH="%s/tools:%s" % (self.build, os.environ["PATH"])), timeout=900)
        self.assertEqual(done.returncode, status, done.stdout)
        return done.stdout

    def configure(self, *options, status=0):
        return self.output("cmake", "-G", "Ninja", SOURCE, *options, status=status)

    def names(self, *options):
        return {test["name"] for test in json.loads(self.output("ctest", "--show-only=json-v1", *options))["tests"]}

    def test_tests_come_with_their_library_and_the_long_ones_stay_out(self):
        self.assertIn("not built, since GTest is missing", self.configure("-DCMAKE_DISABLE_FIND_PACKAGE_GTest=ON"))
        self.assertEqual(self.names(), set())
        self.configure("-DQUORATE_TESTS=ON", status=1)
        self.configure("-UQUORATE_TESTS", "-UCMAKE_DISABLE_FIND_PACKAGE_GTest")
        self.assertLess({"totem_core_test", "e2e_ring"}, self.names())
        self.assertEqual(self.names("-C", "long") - self.names(),
                         {"sim_compare_compilers", "cfs_replica_mutants_test", "cfs_explorer_mutants_test",
                          "fuzz_seeds_test", "sim_flapping_line", "planted_lint", "votequorum_option_table_test"})
        self.assertNotIn("mutants/plant ", self.output("ninja", "-t", "commands", "all"))
        self.assertIn("mutants/plant ", self.output("ninja", "-t", "commands", "cfs_replica_mutants_test"))
        # ./check builds the test programs that it runs, and no others.
        built = set(re.findall(r" -o bin/(\w+_test) ", self.output("ninja", "-t", "commands", "quick_tests")))
        programs = set(re.findall(r" -o bin/(\w+_test) ", self.output("ninja", "-t", "commands", "all")))
        self.assertEqual(built, programs & self.names("-LE", "lab|search"))
        self.assertIn("totem_core_test", built)
        self.assertLess({"sim_world_test", "move_transcripts"}, self.names("-L", "search"))

    def test_either_switch_leaves_out_the_tests_and_their_clients(self):
        for off, on in ("BUILD_TESTING", "QUORATE_TESTS"), ("QUORATE_TESTS", "BUILD_TESTING"):
            self.assertIn("since %s is off" % off, self.configure("-D%s=OFF" % off, "-D%s=ON" % on))
            self.assertEqual(self.names(), set())
            self.assertNotIn(" tests/", self.output("ninja", "-t", "commands", "all"))
            self.assertIn(" tests/", self.output("ninja", "-t", "commands", "local_client"))

    def test_ctest_skips_with_a_reason(self):
        said = self.configure("-DCMAKE_DISABLE_FIND_PACKAGE_rapidcheck=ON")
        self.assertIn("cfs_model_test is not built, since rapidcheck is missing", said)
        self.stand_in("unshare", "exit 1")
        self.stand_in("dpkg-query", '[ "$3" = dpkg ] && echo install ok installed')
        said = self.output("ctest", "-C", "long", "-R", "^(cfs_model_test|cfs_fuse_mount_test|e2e_ring|planted_lint)$")
        self.assertEqual(said.count("(Skipped)"), 4, said)
        self.assertIn("skipped 1: rapidcheck is missing\n    cfs_model_test\n", said)
        self.assertRegex(said, "skipped 2: .*namespaces.*\n    cfs_fuse_mount_test e2e_ring\n")
        self.assertRegex(said, "skipped 1: .*missing.*\n    planted_lint\n")

    def test_an_older_compiler_is_refused_with_the_remedy(self):
        self.stand_in("old", 'exec g++ -U__GNUC__ -D__GNUC__=15 "$@"')
        said = self.configure("-DCMAKE_CXX_COMPILER=%s/tools/old" % self.build, status=1)
        self.assertRegex(" ".join(said.split()), r"needs GCC 16 or newer, but \S+/old is GNU 15\..* CXX")

    def test_compilers_fit_into_the_memory_that_guests_leave(self):
        (self.build / "meminfo").write_text("MemTotal: 256000000 kB\nMemAvailable: 2000000 kB\n")
        self.stand_in("awk", 'exec %s "$1" %s/meminfo' % (shutil.which("awk"), self.build))
        self.configure("-DBUILD_TESTING=OFF")
        self.assertIn("pool compilers\n  depth = 1\n", (self.build / "CMakeFiles/rules.ninja").read_text())


if __name__ == "__main__":
    unittest.main()
