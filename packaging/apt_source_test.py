"""packaging/apt-source on empty packages, read by an apt that has its state in a temporary folder."""

import os
import subprocess
import tempfile
import unittest
from pathlib import Path

APT_SOURCE = Path(__file__).resolve().with_name("apt-source")
APT_CONF = """Dir "{0}/apt"; Dir::State::status "/dev/null"; Debug::NoLocking "true";
APT::Sandbox::User "root"; APT::Architecture "{1}"; APT::Architectures {{ "{1}"; }};
"""


class AptSource(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        (self.folder / "keys").mkdir(0o700)
        self.addCleanup(self.shell, "gpgconf --kill gpg-agent")
        self.make_key("publisher")

    def shell(self, script, status=0):
        done = subprocess.run(["bash", "-ec", script, APT_SOURCE], cwd=self.folder, text=True, capture_output=True,
                              env=os.environ | {"GNUPGHOME": str(self.folder / "keys"), "LC_ALL": "C",
                                                "APT_CONFIG": str(self.folder / "apt.conf")})
        self.assertEqual(done.returncode, status, done.stdout + done.stderr)
        return done.stdout + done.stderr

    def make_key(self, name):
        self.shell(f"gpg --batch --passphrase '' --quick-generate-key '{name}' ed25519 sign never")

    def package(self, file, version, architecture):
        self.shell(f"umask 022; mkdir -p tree/DEBIAN; printf '%s: %s\\n' Package quorate Version {version} Architecture"
                   f" {architecture} Maintainer none Description empty >tree/DEBIAN/control; dpkg-deb -b tree {file}")

    def update(self, suite="bookworm", architecture="amd64", status=0):
        (self.folder / "apt.conf").write_text(APT_CONF.format(self.folder, architecture))
        return self.shell(f"""rm -rf apt; mkdir -p apt/{{etc/apt/{{apt.conf,preferences}}.d,var/{{lib,cache}}/apt}}
            echo "deb [signed-by=$PWD/source/quorate.asc] copy:$PWD/source {suite} main" >apt/etc/apt/sources.list
            apt-get update --error-on=any""", status)

    def test_each_debian_and_architecture_gets_its_own_package(self):
        kinds = [(suite, f"1.2.3+deb{number}", architecture) for suite, number in (("bookworm", 12), ("trixie", 13))
                 for architecture in ("amd64", "arm64")]
        for suite, version, architecture in kinds:
            self.package(f"{suite}-{architecture}.deb", version, architecture)
        self.shell("umask 077; $0 publisher source *.deb")
        self.assertEqual(self.shell("find source ! -perm -o=r"), "")
        self.assertEqual(self.shell("gpg --list-packets source/quorate.asc").count("secret"), 0)
        for suite, version, architecture in kinds:
            self.update(suite, architecture)
            self.shell(f"apt-get download quorate; cmp quorate_{version}_{architecture}.deb {suite}-{architecture}.deb")

    def test_apt_refuses_what_was_changed_after_the_signing(self):
        self.package("good.deb", "1+deb12", "amd64")
        self.shell("$0 publisher source good.deb")
        self.update()
        self.assertIn("Hash Sum mismatch", self.shell(
            "printf X | dd of=$(echo source/pool/*/*) bs=1 seek=300 conv=notrunc; apt-get download quorate", 100))
        self.shell("sed -i 's/^Label: .*/Label: other/' source/dists/bookworm/InRelease")
        self.assertIn("is not signed", self.update(status=100))

    def test_bad_input_gets_one_error_and_leaves_nothing(self):
        self.package("good.deb", "1+deb12", "amd64")
        self.package("ubuntu.deb", "1+ubuntu24.04", "amd64")
        self.package("i386.deb", "1+deb12", "i386")
        self.make_key("another publisher")
        for words, error in (("nobody source good.deb", "no secret key 'nobody'"), ("nobody", "no secret key"),
                             ("publisher source good.deb", "several keys fit"), ("another source", "usage"),
                             ("another source good.deb ubuntu.deb", "must end in +deb12 or +deb13"),
                             ("another source i386.deb", "is for i386"), ("another source missing", "is no package"),
                             ("another source good.deb good.deb", "second file"), ("another tree good.deb", "exists")):
            with self.subTest(words):
                self.assertIn(error, self.shell("$0 " + words, 1))
                self.assertEqual(list(self.folder.glob("source*")), [])


if __name__ == "__main__":
    unittest.main()
