#!/usr/bin/env python3
"""Both daemons as services of a real systemd, which boots a copy of this machine: the installed units do
what their settings say."""

import unittest

import harness
from booted_machines import Machine
from harness import wait_for

FILE = "/etc/pve/hello"


class Units(unittest.TestCase):
    def setUp(self):
        self.machine = Machine()
        self.addCleanup(self.machine.close)
        self.machine.boot()
        self.addCleanup(self.show_journal)
        self.machine.run("pvecm", "create", "example", "-ring0_addr", "10.99.0.1")
        self.machine.run("systemctl", "enable", "--now", "totemd", "cfsd")

    def show_journal(self):
        if harness.failed(self):
            print(self.machine.run("journalctl", "--no-pager", "-n", "200", check=False), flush=True)

    def property(self, unit, name):
        return self.machine.run("systemctl", "show", "--value", "-p", name, unit)

    def wait_state(self, unit, state, seconds=10):
        wait_for("%s: %s" % (unit, state), lambda: self.property(unit, "ActiveState") == state, seconds)

    def wait_written(self, text):
        wait_for("a written file", lambda: self.machine.shell(
            "echo %s >%s && cat %s" % (text, FILE, FILE), check=False) == text, 10)

    def wait_journal(self, text, *which):
        harness.wait_text("the journal",
                          lambda: "\n%s\n" % self.machine.run("journalctl", "-o", "cat", *which), text)

    def test_service(self):
        """From the start to the stop, by the names that people and scripts know."""
        run = self.machine.run
        self.check_the_host_is_out_of_reach()
        self.wait_written("first")
        self.assertEqual(run("systemctl", "is-active", "totemd", "corosync", "cfsd").split(), ["active"] * 3)
        self.wait_journal("[QUORUM] Members[1]: 1", "-t", "corosync")
        # With severities that the journal knows, and no second time of day.
        self.wait_journal("\n[MAIN  ] /etc/pve is mounted\n", "-u", "cfsd", "-p", "notice")
        wait_for("its status", lambda: "writable" in self.property("cfsd", "StatusText"), 10)
        self.check_precedence()

        # A ring daemon that fails stays away until somebody has looked; the files can be read.
        run("systemctl", "kill", "-s", "KILL", "totemd")
        self.wait_state("corosync", "failed")
        wait_for("read-only files", lambda: "denied" in self.machine.shell(
            "echo no >%s" % FILE, check=False), 10)
        self.assertEqual(run("cat", FILE), "first")
        run("systemctl", "start", "corosync")
        self.wait_written("second")

        # The file system comes back by itself.
        run("systemctl", "kill", "-s", "KILL", "cfsd")
        wait_for("a restart", lambda: self.property("cfsd", "NRestarts") == "1", 10)
        self.wait_state("cfsd", "active")
        self.assertEqual(run("cat", FILE), "second")
        self.wait_written("third")

        run("systemctl", "stop", "cfsd", "totemd")
        for unit in ("cfsd", "totemd"):
            self.assertEqual(self.property(unit, "Result"), "success")
        self.assertNotIn("/etc/pve", run("cat", "/proc/mounts"))

    def check_precedence(self):
        """Guests are in siblings of these control groups, with the default weight of 100."""
        for unit in ("cfsd", "totemd"):
            self.assertEqual(self.property(unit, "ControlGroup"), "/%s.service" % unit)
        for weight in ("CPUWeight", "IOWeight"):
            self.assertTrue(100 < int(self.property("cfsd", weight)) < int(self.property("totemd", weight)))
        self.assertEqual(self.property("cfsd", "MemorySwapMax"), "0")

    def check_the_host_is_out_of_reach(self):
        for path in ("/proc/sys/fs/protected_regular", "/sys/kernel"):
            self.assertRegex(self.machine.run("findmnt", "-no", "OPTIONS", "--target", path), "^ro,")
        self.assertEqual(self.property("systemd-sysctl", "ConditionResult"), "no")

    @harness.long_only
    def test_pvecm_controls_the_units(self):
        run = self.machine.run
        self.wait_written("first")
        run("pvecm", "leave")
        self.assertEqual([self.property(unit, "ActiveState") for unit in ("totemd", "cfsd")], ["inactive", "active"])
        run("systemctl", "disable", "totemd")
        run("pvecm", "create", "second")
        self.assertEqual(run("systemctl", "is-active", "totemd", "cfsd").split(), ["active"] * 2)
        self.assertEqual(run("systemctl", "is-enabled", "totemd"), "enabled")
        self.assertEqual(run("cat", FILE), "first")
        self.machine.shell("systemctl disable --now cfsd totemd")
        self.assertEqual([(self.property(unit, "ActiveState"), self.property(unit, "UnitFileState"))
                          for unit in ("totemd", "cfsd")], [("inactive", "disabled")] * 2)

    @harness.long_only
    def test_knet_runs_in_the_hardened_unit(self):
        """OpenSSL must find its algorithms there."""
        self.machine.run("systemctl", "stop", "cfsd", "totemd")
        self.machine.shell(r"""sed -i '/crypto_model\|knet_/d
            s/transport: .*/transport: knet\nknet_compression_model: zstd/' /etc/corosync/corosync.conf
            printf 'nodelist {\nnode {\nnodeid: 2\nring0_addr:10.99.0.2\n}\n}\n' >>/etc/corosync/corosync.conf""")
        self.machine.run("systemctl", "start", "totemd")
        self.wait_journal("totemknet initialized with nss/aes256/sha256", "-t", "corosync")
        wait_for("encrypted pings", lambda: not self.machine.run(
            "totemctl", "cmap", "-m", "stats", "-g", "stats.knet.node2.link0.tx_ping_packets").endswith("= 0"), 10)
        self.assertNotIn("[KNET  ]", self.machine.run("journalctl", "-o", "cat", "-t", "corosync", "-p", "err"))

    def test_watchdog(self):
        """A cfsd that stands still is ended and started again."""
        self.machine.shell("mkdir /run/systemd/system/cfsd.service.d && printf '[Service]\n%s\n%s\n' "
                           "WatchdogSec=2 TimeoutAbortSec=1 >/run/systemd/system/cfsd.service.d/soon.conf")
        self.machine.run("systemctl", "daemon-reload")
        self.machine.run("systemctl", "restart", "cfsd")
        self.wait_written("before")
        self.machine.run("systemctl", "kill", "-s", "STOP", "cfsd")
        wait_for("a restart", lambda: self.property("cfsd", "NRestarts") == "1", 15)
        self.wait_state("cfsd", "active")
        self.wait_journal("Watchdog timeout", "-u", "cfsd")
        self.wait_written("after")


class FirstConfiguration(unittest.TestCase):
    def test_a_file_in_etc_pve_and_a_restart_of_both_units_make_a_cluster(self):
        """As Create Cluster does in Proxmox VE's web interface."""
        machine = Machine()
        self.addCleanup(machine.close)
        machine.boot()
        machine.shell("pvecm create example -ring0_addr 10.99.0.1 && mv /etc/corosync/corosync.conf /tmp")
        machine.shell("systemctl enable --now totemd cfsd && cp /tmp/corosync.conf /etc/pve/")
        machine.run("systemctl", "restart", "corosync", "cfsd")
        machine.run("pvecm", "wait-quorum", "--timeout", "30")

        # A ring daemon that was stopped stays so.
        machine.shell("systemctl stop corosync && systemctl restart cfsd")
        self.assertEqual(machine.run("systemctl", "show", "-p", "ActiveState,Job", "totemd").split(),
                         ["ActiveState=inactive", "Job="])


if __name__ == "__main__":
    unittest.main()
