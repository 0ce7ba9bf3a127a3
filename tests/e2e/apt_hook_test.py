#!/usr/bin/env python3
"""What apt-hook says about the packages that apt is going to install. Its paths lead into a temporary directory."""

import pathlib
import re
import subprocess
import tempfile
import unittest

PACKAGING = pathlib.Path(__file__).resolve().parents[2] / "packaging"
WARNING = "WARNING: apt is about to remove Quorate"


class AptHook(unittest.TestCase):
    def write(self, path, text):
        file = self.root / path
        file.parent.mkdir(0o755, parents=True, exist_ok=True)
        file.write_text(re.sub(r"/usr/share/quorate|/etc/|/var/cache|/usr/sbin/totemd", rf"{self.root}\g<0>", text))
        file.chmod(0o755)

    def install(self, package, config, has="usr/sbin/corosync"):
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (self.root / "var/cache").mkdir(parents=True)
        self.write("hook", (PACKAGING / "scripts/apt-hook").read_text())
        self.write("usr/share/quorate/functions", (PACKAGING / "debian/functions").read_text())
        for part in "move/node/way-back.sh", "move/nodes.sh", "move/witness.sh":
            self.write("usr/share/quorate/" + part, (PACKAGING / part).read_text())
        if config:
            self.write("etc/corosync/corosync.conf", config)
        self.write("new/DEBIAN/control", f"Package: {package}\nVersion: 9\nArchitecture: all\n"
                                         "Maintainer: none\nDescription: a stand-in\n")
        self.write("new/" + has, "#!/bin/sh\n")
        file = self.root / f"{package}_9_all.deb"
        subprocess.run(["dpkg-deb", "--build", self.root / "new", file], check=True, capture_output=True)
        done = subprocess.run(["bash", self.root / "hook"], input=f"{file}\n", capture_output=True, text=True,
                              timeout=900)
        return done.returncode, done.stderr

    def test_corosync_passes_with_a_warning(self):
        for config in "transport: knet\n", None:
            status, said = self.install("corosync", config)
            self.assertEqual((status, WARNING in said), (0, True), said)

    def test_a_corosync_that_could_not_join_is_stopped(self):
        status, said = self.install("corosync", "transport: udpu\nsecauth: on\n")
        self.assertEqual((status, "quorate-move to-knet" in said), (1, True), said)

    def test_a_release_that_knows_no_witness_is_stopped_beside_one(self):
        config = "node {\n name: pi\n witness: yes\n}\n"
        status, said = self.install("quorate", config)
        self.assertEqual((status, "on pi: pvecm leave" in said), (1, True), said)
        self.assertEqual(self.install("quorate", config, has="usr/share/quorate/move/witness.sh"), (0, ""))
        self.assertEqual(self.install("quorate", config.replace("yes", "no")), (0, ""))

    def test_other_packages_pass_in_silence(self):
        self.assertEqual(self.install("corosync-qdevice", "transport: knet\n"), (0, ""))


if __name__ == "__main__":
    unittest.main()
