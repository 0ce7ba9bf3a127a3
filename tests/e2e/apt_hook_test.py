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
        file = self.root / (f"{package}_9_all.deb" if package != "quorate" else "any name.deb")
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


class Upgrade(unittest.TestCase):
    """Of quorate 2, with stand-ins for what the node says of itself."""

    write = AptHook.write

    def upgrade(self, services, version=3, can_go=False, quorum=True, in_turn=False, witness=False):
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.write("hook", (PACKAGING / "scripts/apt-hook").read_text())
        self.write("usr/share/quorate/functions", "runs() { true; }; dpkg-query() { echo 2; }")
        self.write("usr/share/quorate/move/node/way-back.sh", "")
        self.write("usr/share/quorate/move/node.sh", f""". '{PACKAGING}/move/node.sh'
            state={self.root}
            cmap() {{ [[ $1 == nodelist.node.7.witness ]] && echo {"yes" if witness else ""} || echo 7; }}
            service_facts() {{ printf '%s=yes\\n' {services}; }}; has_quorum() {{ {str(quorum).lower()}; }}
            timeout() {{ echo "asked $*"; {str(can_go).lower()}; }}""")
        if in_turn:
            self.write("unfinished", "")
        self.write("new/DEBIAN/control", f"Package: quorate\nVersion: {version}\nArchitecture: all\n"
                                         "Maintainer: none\nDescription: a stand-in\n")
        file = self.root / "quorate_all.deb"
        subprocess.run(["dpkg-deb", "--build", self.root / "new", file], check=True, capture_output=True)
        done = subprocess.run(["bash", self.root / "hook"], input=f"{file}\n", capture_output=True, text=True,
                              timeout=900)
        return done.returncode, done.stderr

    def test_it_is_held_back_if_a_node_would_be_reset_or_fenced(self):
        for services, reason in (("ha_runs ha_resources", "HA runs. asked 60 totemctl explain --without 7"),
                                 ("pacemaker", "Pacemaker runs."), ("lockspaces", "Unmount GFS2")):
            status, said = self.upgrade(services, can_go=services == "lockspaces")
            self.assertEqual((status, reason in said, "quorate-move install quorate" in said), (1, True, True), said)

    def test_a_witness_is_held_back_for_the_ha_of_the_nodes(self):
        self.assertEqual(self.upgrade("ha_resources", witness=True)[0], 1)
        self.assertEqual(self.upgrade("ha_resources", witness=True, can_go=True), (0, ""))
        self.assertEqual(self.upgrade("ha_disarmed ha_resources", witness=True), (0, ""))

    def test_otherwise_it_passes_in_silence(self):
        for services in "ha_runs", "ha_resources", "ha_disarmed ha_resources", "pacemaker ignores_quorum":
            self.assertEqual(self.upgrade(services), (0, ""), services)
        for options in {"can_go": True}, {"quorum": False}, {"in_turn": True}, {"version": 2}, {"version": 1}:
            self.assertEqual(self.upgrade("ha_runs ha_resources", **options), (0, ""), options)
        self.assertEqual(self.upgrade("pacemaker lockspaces", can_go=True), (0, ""))


if __name__ == "__main__":
    unittest.main()
