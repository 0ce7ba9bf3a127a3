#!/usr/bin/env python3
"""Both daemons outlast a host that can start no thread, and their busy threads need nothing from its disk."""

import re
import unittest

import harness
from corosync_conf import KNET
from files import DATABASE, MOUNT
from harness import wait_for
from lab import ClusterTest

NODES = [1, 2, 3]
SWITCH = "/run/no_threads"


class HostTest(ClusterTest):
    limits = ["LD_PRELOAD=" + harness.library("host_limits"), "NO_THREADS=" + SWITCH]

    def limited(self, count, **options):
        return self.cluster(count, KNET, totem="config_version: 1", env=self.limits, **options)

    def edit(self, version, nodes, change=lambda text: text):
        wait_for("the shared file", lambda: "corosync.conf" in self.lab[1].listing(), 30)
        self.lab[1].write("new", change(self.lab.conf()).replace("config_version: 1", "config_version: %d" % version))
        self.lab[1].in_mount("mv new corosync.conf")
        self.wait_version(version, nodes)

    def wait_version(self, version, nodes):
        wait_for("version %d on %s" % (version, nodes), lambda: all("= %d" % version in self.lab[node].tool(
            "corosync-cmapctl", "-g", "totem.config_version") for node in nodes), 40)


class NoThreads(HostTest):
    def setUp(self):
        self.limited(3, quorum="files_follow_quorum: yes")

    def test_edits_work_and_a_request_is_refused(self):
        self.lab[3].write(SWITCH, "")
        self.edit(2, NODES, lambda text: re.sub(r".*ring1_addr.*\n", "", text))
        self.edit(3, NODES)
        self.assertIn("cfsd cannot start a thread", self.lab[1].pvecm("log", "-node", "node3", check=False))
        self.lab[3].write("note", "written")
        self.assertIn("node3 has quorum", self.lab[3].run("env", *self.limits, harness.PVECM, "health", check=False))
        self.lab.lab("network", "1", "link", "3", "down")
        self.lab[3].run("rm", SWITCH)
        self.lab[3].totemd.wait_log("[%s] is now down" % self.lab[3].address(1))
        self.assertIn("note", self.lab[1].pvecm("log", "-node", "node3"))

    @harness.long_only
    def test_a_restart_for_a_fetched_file_waits_for_threads(self):
        self.lab.partition([1, 2], [3])
        self.lab.wait_status([1, 2], 30, writable=True, synced=[1, 2])
        self.lab[3].write(SWITCH, "")
        self.edit(2, [1, 2], lambda text: text.replace("totem {", "totem {\n  netmtu: 1400"))
        self.lab.heal()
        self.lab[3].totemd.wait_log("Cannot start a thread", 60)
        self.lab[3].run("rm", SWITCH)
        self.wait_version(2, [3])
        self.lab.wait_status(NODES, 60, writable=True, synced=NODES)

    @harness.long_only
    def test_fetched_files_are_served_once_there_are_threads(self):
        self.lab[3].write("note", "kept")
        self.lab[3].cfsd.stop()
        self.lab.partition([1, 2], [3])
        self.lab[3].run("truncate", "-s", "5000", DATABASE)
        self.lab[3].cfsd.start()
        self.lab[3].cfsd.wait_log(MOUNT + " is not mounted until")
        self.lab[3].write(SWITCH, "")
        self.lab.heal()
        harness.wait_text("the log of cfsd", lambda: self.lab[3].cfsd.log(), "cannot start a thread", 60)
        self.lab[3].run("rm", SWITCH)
        self.lab.wait_writable([3], 20)
        self.assertEqual(self.lab[3].read("note"), "kept")


class NoDisk(HostTest):
    limits = HostTest.limits + ["ANY_MEMLOCK=1"]

    def test_all_code_is_in_memory_from_the_start(self):
        lab = self.limited(1)
        for pid in lab[1].totemd.pid(), lab[1].cfsd.pid():
            parts = re.findall(r"^\S+ r-xp .* (/.*)\nSize: +(\d+)(?s:.*?)^Rss: +(\d+)(?s:.*?)^VmFlags:(.*)",
                               lab[1].read("/proc/%s/smaps" % pid), re.M)
            self.assertGreater(len(parts), 3)
            self.assertEqual([path for path, size, resident, flags in parts
                              if size != resident or "lo" not in flags.split()], [])

    def test_a_reload_and_a_failure_make_the_busy_threads_look_up_no_name(self):
        lab = self.limited(3)
        threads = re.findall(r"(\d+) (?:totemd|cfsd-group)$", lab[1].run("ps", "-eLo", "tid,comm"), re.M)
        self.assertEqual(len(threads), 2)
        lab.lab("start", "1", "calls", "strace", "-e", "trace=%file", "-p", ",".join(threads))
        wait_for("strace", lambda: lab.log_of("calls").count(" attached") == 2, 30)
        self.edit(2, NODES)
        lab.kill(3)
        lab.wait_status([1, 2], 30, writable=True, synced=[1, 2])
        self.assertEqual(re.findall(r'.*"/(?:etc|usr|var)/.*', lab.log_of("calls")), [])


if __name__ == "__main__":
    unittest.main()
