#!/usr/bin/env python3
"""The Debian package on a machine that systemd has booted: its unit names, quorum.target, and a purge."""

import os
import subprocess
import unittest

import harness
import systemd_test


@harness.long_only
class Package(unittest.TestCase):
    def install(self):
        built = subprocess.run([os.path.join(harness.SOURCE, "packaging", "build-deb"), "--from", harness.BUILD],
                               check=True, text=True, stdout=subprocess.PIPE)
        machine = systemd_test.Machine(install=False)
        self.addCleanup(machine.close)
        machine.boot()
        with open(built.stdout.splitlines()[-1], "rb") as package:
            with open("/proc/%d/root/tmp/quorate.deb" % machine.pid, "wb") as copy:
                copy.write(package.read())
        machine.shell("rm -f /usr/sbin/policy-rc.d; dpkg -i /tmp/quorate.deb")
        return machine

    def test_install_create_purge(self):
        machine = self.install()
        run = machine.run
        self.assertEqual(run("systemctl", "is-active", "pve-cluster"), "active")
        run("pvecm", "create", "example")
        self.assertEqual(run("systemctl", "is-active", "corosync", "totemd", "cfsd").split(), ["active"] * 3)
        harness.wait_text("the journal", lambda: run("journalctl", "-u", "corosync"), "Members[1]: 1")
        machine.shell("echo kept >/etc/pve/file")

        # Both names are one unit, so no other ring daemon can start at the next boot.
        run("systemctl", "disable", "corosync")
        run("systemctl", "enable", "totemd")
        self.assertEqual(run("systemctl", "is-enabled", "corosync"), "enabled")

        run("systemctl", "stop", "totemd")
        run("systemctl", "start", "--no-block", "quorum.target")
        harness.wait_text("the journal", lambda: run("journalctl", "-u", "wait-quorum"), "waiting: ")
        self.assertEqual(run("systemctl", "is-active", "quorum.target", check=False), "inactive")
        run("systemctl", "start", "totemd")
        harness.wait_for("quorum.target",
                         lambda: run("systemctl", "is-active", "quorum.target", check=False) == "active", 20)

        key = run("sha256sum", "/etc/corosync/authkey")
        run("dpkg", "--purge", "quorate")
        self.assertEqual(run("pgrep", "-x", "totemd|cfsd", check=False), "")
        self.assertEqual(run("sha256sum", "/etc/corosync/authkey"), key)
        run("dpkg", "-i", "/tmp/quorate.deb")
        run("pvecm", "wait-quorum", "--timeout", "20")
        self.assertEqual(run("cat", "/etc/pve/file"), "kept")


if __name__ == "__main__":
    unittest.main()
