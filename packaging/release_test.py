"""packaging/release in a small repository, with stand-ins for build-deb and apt-source."""

import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

BUILD_DEB = """#!/bin/sh -e
cd "$(dirname "$0")/.."
test ! -e .git
test ! -e "fails-on-$2"
mkdir -p "build/$2${3#-}"
for package in quorate quorate-totemd; do echo "$package" >"build/$2${3#-}/${package}_$2${3#-}.deb"; done
"""
APT_SOURCE = """#!/bin/sh -e
[ "$1" = good ] || { echo "no key $1" && exit 1; }
[ $# = 1 ] || { mkdir "$2" && folder=$2 && shift 2 && cp "$@" "$folder"; }
"""


@unittest.skipUnless(shutil.which("git"), "git is not installed")
class Release(unittest.TestCase):
    def setUp(self):
        self.tree = Path(tempfile.mkdtemp(prefix="quorate release "))
        self.addCleanup(shutil.rmtree, self.tree)
        (self.tree / "packaging").mkdir()
        shutil.copy(Path(__file__).with_name("release"), self.tree / "packaging")
        (self.tree / "tests/release").mkdir(parents=True)
        shutil.copy(Path(__file__).resolve().parent.parent / "tests/release/results.py", self.tree / "tests/release")
        (self.tree / "packaging/build-deb").write_text(BUILD_DEB)
        (self.tree / "packaging/apt-source").write_text(APT_SOURCE)
        self.commit("git init -q; chmod +x packaging/*; echo /build >.gitignore;"
                    "echo 'project(quorate VERSION 1.2.3 LANGUAGES CXX)' >CMakeLists.txt")

    def shell(self, script, status=0):
        done = subprocess.run(["sh", "-ec", script], cwd=self.tree, text=True, capture_output=True,
                              env={"PATH": "/usr/local/bin:/usr/bin:/bin"})
        self.assertEqual(done.returncode, status, done.stderr)
        return done.stdout + done.stderr

    def commit(self, script):
        self.shell(script + "; git add .; git -c user.name=test -c user.email=test commit -qm test")

    def test_one_folder_has_all_files_and_is_never_overwritten(self):
        self.assertIn("No apt source was made", self.shell("packaging/release"))
        self.assertEqual(self.shell("cd build/quorate-1.2.3; sha256sum -c SHA256SUMS").count(": OK"), 9)
        self.assertIn("quorate-1.2.3/CMakeLists.txt", self.shell("tar -tf build/*/quorate-1.2.3.tar.gz"))
        self.assertIn("exists", self.shell("packaging/release", 1))

    def test_with_a_key_all_packages_go_into_the_source(self):
        self.shell("packaging/release --key good out")
        self.assertEqual(sorted(self.shell("ls out/apt").split()), sorted(
            f"{package}_{suite}{arch}.deb" for package in ("quorate", "quorate-totemd")
            for suite in ("bookworm", "trixie") for arch in ("", "-arm64")))

    def test_a_bad_key_is_refused_before_the_builds(self):
        self.commit("touch fails-on-bookworm")
        self.assertIn("no key bad", self.shell("packaging/release --key bad", 1))
        self.assertIn("usage", self.shell("packaging/release --key", 1))

    def commit_results(self, version, *lines):
        head = self.shell("git rev-parse --short=8 HEAD").strip()
        (self.tree / "tests/release-results.tsv").write_text("# version %s\n" % version + "".join(
            "%s\t%s\t1\t0\t0\t0\t60\t%s\t-\t(all)\t-\n" % (*line.split(), head) for line in lines))
        self.commit("true")
        return head

    def test_it_says_what_has_not_passed_and_takes_the_results_along(self):
        head = self.commit_results("1.2.3", "daemons/good passed", "daemons/bad failed", "soak/soak not-run")
        self.commit("echo words >README.md")
        said = self.shell("packaging/release; cmp tests/release-results.tsv build/*/quorate-1.2.3-results.tsv;"
                          "grep results.tsv build/*/SHA256SUMS")
        self.assertIn("failed: daemons/bad\nnot run: 1 of soak\n2 of 3 units have not passed", said)
        self.commit("touch new.cc")
        self.assertIn("passed only on earlier code, %s: 1 of daemons" % head, self.shell("packaging/release build/2"))

    def test_the_results_of_another_version_do_not_count(self):
        self.commit_results("1.2.2", "daemons/good passed")
        self.assertIn("No test has passed for version 1.2.3", self.shell("packaging/release"))
        self.assertNotIn("results", self.shell("ls build/*"))

    def test_a_changed_tree_is_refused(self):
        self.assertIn("?? new", self.shell("touch new; packaging/release", 1))
        self.assertIn("M CMakeLists.txt", self.shell("rm new; echo >>CMakeLists.txt; packaging/release", 1))

    def test_a_failed_build_leaves_nothing(self):
        self.commit("touch fails-on-trixie")
        self.shell("packaging/release", 1)
        self.assertEqual(self.shell("ls -A build"), "")


if __name__ == "__main__":
    unittest.main()
