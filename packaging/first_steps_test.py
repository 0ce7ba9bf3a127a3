"""What ./check installs, skips and limits, among stand-ins for apt, sudo and the build."""

import os
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

SOURCE = Path(__file__).resolve().parent.parent
# It lists two tests of the lab, and any run has a case that skips itself.
CTEST = r"""
case "$*" in
    *-N*) printf '  Test  #1: e2e_one\n  Test  #2: e2e_two\n' ;;
    *-E*) printf 'a_test.cc:7: Skipped\nit needs root\n[  SKIPPED ] Suite.Case (0 ms)\n' >"$2" ;;
esac
"""


class FirstSteps(unittest.TestCase):
    def setUp(self):
        self.root = Path(tempfile.mkdtemp(prefix="quorate-steps-"))
        self.addCleanup(shutil.rmtree, self.root)
        subprocess.run(["cp", "--parents", "check", "packaging/need", "packaging/packages.txt", "packaging/compilers",
                        "tests/sim/campaigns.txt", self.root], cwd=SOURCE, check=True)
        self.script("tools/dpkg-query", '[ "$3" = dpkg ] && echo install ok installed')
        self.script("tools/apt-get", 'echo "apt-get $*" >&2')
        self.script("tools/sudo", '"$@"')
        self.script("tools/ctest", CTEST)
        self.script("tools/cmake", 'echo "cmake $*"')
        self.script("tools/nproc", "echo 8")
        self.script("tests/support/lab-obstacle", "echo namespaces need root")
        for name in "tools/apt-cache", "tools/python3", "build/bin/totem-sim":
            self.script(name, "")

    def write(self, name, text):
        (self.root / name).parent.mkdir(parents=True, exist_ok=True)
        (self.root / name).write_text(text + "\n")

    def script(self, name, text):
        self.write(name, "#!/bin/sh\n" + text)
        (self.root / name).chmod(0o755)

    def output(self, *command, status=0):
        env = dict(os.environ, PATH="%s/tools:%s" % (self.root, os.environ["PATH"]), QUORATE_BUILT="")
        done = subprocess.run(command, cwd=self.root, env=env, text=True, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, timeout=120)
        self.assertEqual(done.returncode, status, done.stdout)
        return done.stdout

    def test_list_installs_nothing(self):
        said = self.output("./check", "--list")
        self.assertIn("local-cluster", said)
        self.assertNotIn("apt-get", said)

    def test_fast_installs_only_what_it_needs_and_limits_its_compilers(self):
        self.script("packaging/compilers", "echo 3")
        said = self.output("./check", "--fast")
        self.assertRegex(said, "apt-get install .*libgtest-dev")
        self.assertNotRegex(said, "systemd|clang|nftables|debootstrap")
        self.assertRegex(said, "cmake --build .* -j3 ")

    def test_the_kind_test_installs_all_that_tests_need(self):
        self.assertRegex(self.output("packaging/need", "test"), "install .*ccache .*clang-tidy .*gtest-dev .*systemd")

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
        self.assertIn("skipped 3: namespaces need root\n    e2e_one e2e_two quickstart\n", said)
        self.assertIn("skipped 1: it needs root\n    Suite.Case\n", said)
        self.assertEqual(said.splitlines()[-1], "7 passed, 0 failed, 4 skipped")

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
