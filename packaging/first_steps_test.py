"""What ./check installs, skips and limits, among stand-ins for apt, sudo and the build."""

import os
import re
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

SOURCE = Path(__file__).resolve().parent.parent
# It lists two tests. Those of its runs whose options contain $SKIP_IN report $SKIPPED.
CTEST = r"""
case "$*" in
    *-N*) printf '  Test  #1: e2e_one\n  Test  #2: e2e_two\n' ;;
    *"$SKIP_IN"*) echo "$SKIPPED" >"$2" ;;
esac
"""
CASE_SKIPS_ITSELF = "a_test.cc:7: Skipped\nit needs root\n[  SKIPPED ] Suite.Case (0 ms)"


class FirstSteps(unittest.TestCase):
    def setUp(self):
        self.root = Path(tempfile.mkdtemp(prefix="quorate-steps-"))
        self.addCleanup(shutil.rmtree, self.root)
        subprocess.run(["cp", "--parents", "check", "packaging/need", "packaging/packages.txt", "packaging/compilers",
                        "tests/sim/campaigns.txt", "tests/support/skipped-tests", "tests/support/failed-tests",
                        self.root], cwd=SOURCE, check=True)
        self.script("tools/dpkg-query", '[ "$3" = dpkg ] && echo install ok installed')
        self.script("tools/apt-get", 'echo "apt-get $*" >&2')
        self.script("tools/sudo", '"$@"')
        self.script("tools/ctest", CTEST)
        self.script("tools/cmake", 'echo "cmake $*"')
        self.script("tools/nproc", "echo 8")
        self.script("packaging/check-toolchain", "")
        self.script("tests/support/lab-obstacle", "echo namespaces need root")
        for name in "tools/apt-cache", "tools/dpkg", "tools/python3":
            self.script(name, "")
        self.script("build/bin/totem-sim", 'echo "totem-sim $*"')
        # The background keeps its priority, or a busy machine would starve it.
        self.write("check", (SOURCE / "check").read_text().replace("/autogroup", "/none"))
        self.script("tools/chrt", '[ "$1" = --idle ] && shift 2 && exec "$@"')
        self.env = {"QUORATE_BUILT": "", "SKIP_IN": " -E ", "SKIPPED": CASE_SKIPS_ITSELF}

    def write(self, name, text):
        (self.root / name).parent.mkdir(parents=True, exist_ok=True)
        (self.root / name).write_text(text + "\n")

    def script(self, name, text):
        self.write(name, "#!/bin/sh\n" + text)
        (self.root / name).chmod(0o755)

    def output(self, *command, status=0):
        env = dict(os.environ, PATH="%s/tools:%s" % (self.root, os.environ["PATH"]), **self.env)
        done = subprocess.run(command, cwd=self.root, env=env, text=True, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, timeout=900)
        self.assertEqual(done.returncode, status, done.stdout)
        return done.stdout

    def with_labs_and_two_compilers(self, free_mb):
        self.script("tests/support/lab-obstacle", "")
        self.script("packaging/compilers", '[ "$1" = --free ] && echo %d || echo 2' % free_mb)

    def test_list_installs_nothing(self):
        said = self.output("./check", "--list")
        self.assertIn("local-cluster", said)
        self.assertNotIn("apt-get", said)

    def test_fast_installs_only_what_it_needs_and_limits_its_compilers(self):
        self.script("packaging/compilers", "echo 3")
        said = self.output("./check", "--fast")
        self.assertRegex(said, "apt-get install .*libgtest-dev")
        self.assertNotRegex(said, r"(?<!lib)systemd|clang|nftables|debootstrap")
        self.assertRegex(said, "cmake --build .* -j3 ")

    def with_toolchain(self, gcc, cmake):
        shutil.copy(SOURCE / "packaging/check-toolchain", self.root / "packaging")
        self.script("tools/c++", "echo " + gcc)
        self.script("tools/cmake", "echo cmake version " + cmake)
        self.env["CXX"] = ""

    def test_an_old_toolchain_is_named_before_anything_is_installed(self):
        subprocess.run(["cp", "--parents", "packaging/build-deb", self.root], cwd=SOURCE, check=True)
        for gcc, cmake, named in ("12", "4.10.1", r"c\+\+ is version 12\."), ("16.2.0", "3.25.1", "cmake is .* 3.25.1"):
            self.with_toolchain(gcc, cmake)
            for command in ["./check", "--fast"], ["./check"], ["packaging/build-deb"]:
                said = self.output(*command, status=1)
                self.assertRegex(said, r"needs GCC 16 and CMake 4.4, but \S+/%s.* first on PATH" % named)
                self.assertEqual(said.count("needs GCC"), 1)
                self.assertNotIn("apt-get", said)

    def test_a_build_folder_of_an_old_toolchain_is_named(self):
        self.with_toolchain("16.2.0", "4.4.0")
        self.output("./check", "--fast")
        self.script("old/c++", "echo 12")
        self.write("build/CMakeCache.txt", "CMAKE_CXX_COMPILER:FILEPATH=old/c++\nCMAKE_COMMAND:INTERNAL=gone/cmake")
        self.assertIn("old/c++ is version 12, and gone/cmake is missing. The folder build was made with that, so del",
                      self.output("./check", "--fast", status=1))

    def test_the_kind_test_installs_all_that_tests_need(self):
        self.assertRegex(self.output("packaging/need", "test"),
                         "install .*ccache .*clang-tidy-22 .*gtest-dev .*systemd")

    def test_a_mistyped_kind_or_option_installs_nothing(self):
        for words in ["biuld"], ["--help", "unit"]:
            self.assertIn("'%s' is unknown" % words[0], self.output("packaging/need", *words, status=2))

    def test_a_distribution_without_dpkg_builds(self):
        self.script("tools/dpkg-query", "exit 127")
        said = self.output("./check", "--fast")
        self.assertRegex(said, "(?s)no package is checked.*libqb-dev.*cmake --build")
        self.assertNotIn("apt-get", said)

    def test_without_privileges_it_names_and_counts_what_it_skips(self):
        said = self.output("./check")
        self.assertIn("==== local-cluster: passed", said)
        self.assertIn("skipped 2: namespaces need root\n    e2e_one e2e_two\n", said)
        self.assertIn("skipped 1: it needs root\n    Suite.Case\n", said)
        self.assertNotIn("in the background", said)
        self.assertEqual(said.splitlines()[-1], "7 passed, 0 failed, 3 skipped")

    def test_the_cores_come_first_and_the_end_says_what_is_left(self):
        profiles = set(re.findall(r"^[a-z]\S*", (SOURCE / "tests/sim/campaigns.txt").read_text(), re.M))
        for free_mb, in_background in (3500, False), (16000, True):
            self.with_labs_and_two_compilers(free_mb)
            said = self.output("./check")
            self.assertEqual("in the background" in said, in_background)
            self.assertEqual(re.findall("==== (.*): passed", said), [
                "packages", "cores", "programs", "local-cluster", "main-features", "quick-build", "few-seeds", "unit"])
            self.assertRegex(said[-300:], r"(?s)left to './check --all': 2 more tests of real daemons.*lint.*8 passed")
            self.assertCountEqual(re.findall(r"totem-sim run --faults (\S+) .*--seeds [23]\b", said), profiles)

    def test_unit_tests_that_could_not_be_built_fail_and_are_not_run(self):
        self.script("tools/cmake", 'case "$*" in *quick_tests*) exit 1 ;; esac')
        for free_mb in 3500, 16000:
            self.with_labs_and_two_compilers(free_mb)
            said = self.output("./check", status=1)
            self.assertIn("failed: quick-build\n", said)
            self.assertNotIn("==== unit", said)

    def test_the_end_names_the_tests_that_failed_and_why(self):
        self.write("fails.py", "import unittest\nclass A(unittest.TestCase):\n"
                   "    def test_b(self): self.assertLess(2, 1, 'x < y')\nunittest.main()")
        self.write("build/CTestTestfile.cmake", "add_test(e2e_one true)\nadd_test(e2e_two %s %s/fails.py)"
                   % (sys.executable, self.root))
        self.script("tools/ctest", 'exec %s "$@"' % shutil.which("ctest"))
        self.assertRegex(self.output("./check", "--fast", status=1),
                         r"==== unit: FAILED.*\nfailed test: e2e_two\n    FAIL: test_b .*\n.*line 3, in test_b\n"
                         r"    AssertionError: 2 not less than 1 : x < y\ntotal time")

    def test_a_red_search_hides_no_seed_or_partition(self):
        self.script("tools/ctest", "exit 8")
        self.script("build/bin/sim_partition_schedule_test", 'echo "partitions $RC_PARAMS"')
        self.assertRegex(self.output("./check", "--only", "long-simulator", status=1),
                         "(?s)partitions max_success=1000.*totem-sim run .*long-simulator: FAILED")

    def test_the_forecast_grows_on_a_slow_machine(self):
        self.env["SECONDS"] = str(114 * 60)
        forecasts = re.findall(r"after (\d+) of about (\d+) minutes", self.output("./check"))
        self.assertEqual([114 <= int(past) < int(total) for past, total in forecasts], [True] * 5)
        self.assertGreater(int(forecasts[1][1]), 2 * 114)

    def test_a_folder_of_plain_cmake_keeps_its_generator(self):
        self.write("build/CMakeCache.txt", "CMAKE_GENERATOR:INTERNAL=Unix Makefiles")
        self.script("tools/cmake", 'printf "<%s>" "$@" >&2')
        self.assertIn("<--preset><release><-G><Unix Makefiles>", self.output("./check", "--fast"))

    def test_an_interrupted_installation_is_finished_first(self):
        self.script("tools/dpkg", 'echo "dpkg $*" >&2; echo half installed')
        self.assertRegex(self.output("packaging/need", "unit"), "(?s)dpkg --configure.*--fix-broken.*install .*gtest")

    @unittest.skipUnless(os.geteuid() == 0, "./check --all needs root")
    def test_all_runs_every_campaign_and_fails_if_ctest_skips_a_test(self):
        self.script("packaging/debian-root", "echo /")
        for name in ("tests/support/lab-obstacle", "tests/e2e/quickstart_test", "packaging/fresh_root_test", ".ci/lint",
                     "tools/clang-format", "packaging/need", "packaging/in-root"):
            self.script(name, "")
        self.env.update(SKIP_IN="nowhere", SKIPPED='<testcase name="e2e_one" time="0" status="notrun">',
                        XDG_CACHE_HOME=str(self.root))
        campaigns = re.findall(r"^([a-z]\S*) (\d+) (.*)", (SOURCE / "tests/sim/campaigns.txt").read_text(), re.M)
        self.assertCountEqual(re.findall(r"run --faults (\S+) --nodes (\d+) --seeds (.*)",
                                         self.output("./check", "--all")), campaigns)
        for self.env["SKIP_IN"] in "-L lab", "build-asan":
            self.assertRegex(self.output("./check", "--all", status=1), "(?s)    e2e_one\n.*failed: skipped-tests")

    def test_all_skips_nothing(self):
        said = self.output("./check", "--all", status=1)
        self.assertIn("because namespaces need root", said)
        self.assertNotIn("apt-get", said)

    def test_compilers_fit_into_the_memory_of_machine_and_container(self):
        self.write("proc/self/cgroup", "0::/outer/inner")
        self.write("sys/fs/cgroup/outer/inner/memory.max", "max")
        for name, text, count in (("proc/meminfo", "MemAvailable: 64000000 kB", 8),
                                  ("proc/meminfo", "MemAvailable: 8200000 kB", 5),
                                  ("sys/fs/cgroup/memory/memory.limit_in_bytes", str(5 << 30), 3),
                                  ("sys/fs/cgroup/outer/memory.max", str(4 << 30), 2),
                                  ("sys/fs/cgroup/memory.max", str(1 << 30), 1)):
            self.write(name, text)
            self.assertEqual(int(self.output("packaging/compilers", self.root)), count, name)


if __name__ == "__main__":
    unittest.main()
