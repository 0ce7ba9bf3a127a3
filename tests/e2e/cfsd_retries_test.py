#!/usr/bin/env python3
"""A request that is not answered in time is repeated."""

import json
import signal
import subprocess
import unittest

import files
from files import MOUNT
from harness import OURS, wait_for
from scripts import SWEEP


class Retries(files.FilesTest):
    def test_a_ring_daemon_that_pauses_loads_the_new_file(self):
        self.ring([OURS], totem="config_version: 1")
        wait_for("the first file", lambda: "corosync.conf" in self.listing(1), 15)
        self.lab.totem = "config_version: 7"
        self.write(1, "corosync.conf.new", self.lab.conf())
        self.lab.run(1, "sh", "-ec", "cd %s; mv corosync.conf.new corosync.conf; kill -STOP %d"
                     % (MOUNT, self.lab.pid(1)))
        # On a busy machine the reload may come before the pause.
        wait_for("cfsd's request", lambda: "does not answer" in self.log(1) or "have read" in self.log(1), 20)
        self.lab.signal(1, signal.SIGCONT)
        wait_for("the reload", lambda: "= 7" in self.lab.tool(1, "corosync-cmapctl", "totem.config_version"), 20)

    def test_a_host_name_that_resolves_late(self):
        def address():
            return json.loads(self.read(1, ".members"))["nodelist"]["node1"]["ip"]
        self.lab = self.cluster([OURS])
        self.lab.write(1, "/etc/nsswitch.conf", "passwd: files\ngroup: files\nhosts: files\n")
        self.lab.run(1, "sed", "-i", "/node1/d", "/etc/hosts")
        self.lab.start()
        self.start(1)
        self.wait_writable([1])
        self.assertEqual(address(), "10.99.0.1")  # that of the node list
        self.lab.run(1, "sh", "-c", "echo 10.99.0.101 node1 >>/etc/hosts")
        wait_for("the host's address", lambda: address() == "10.99.0.101", 40)

    def test_the_history_is_listed_once_it_has_stored_a_burst(self):
        self.lab = self.cluster([OURS], quorum="files_follow_quorum: yes\nfiles_disk_wait: 0\n")
        self.lab.start()
        self.start(1, env=files.SLOW_SYNCS)
        self.wait_writable([1])
        self.lab.run(1, "sh", "-c", "echo 1000000 >/run/sync_ms")
        self.lab.run(1, "python3", "-c", SWEEP, "30", "200000")  # enough to make the history sync
        listing = self.lab.popen(1, self.lab.program(1, "pvecm"), "log")
        with self.assertRaises(subprocess.TimeoutExpired):
            listing.wait(3)  # cfsd waits for 2 s
        self.lab.run(1, "rm", "/run/sync_ms")
        self.assertIn("moved-here", listing.communicate(timeout=30)[0])


if __name__ == "__main__":
    unittest.main()
