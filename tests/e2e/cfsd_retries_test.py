#!/usr/bin/env python3
"""A request that is not answered in time is repeated."""

import json
import signal
import subprocess
import unittest

import files
from corosync_conf import UDPU
from files import MOUNT
from harness import wait_for
from lab import ClusterTest
from scripts import SWEEP


class Retries(ClusterTest):
    def test_a_ring_daemon_that_pauses_loads_the_new_file(self):
        lab = self.cluster(1, UDPU, totem="config_version: 1")
        wait_for("the first file", lambda: "corosync.conf" in lab[1].listing(), 15)
        lab.settings.totem = "config_version: 7"
        lab[1].write("corosync.conf.new", lab.conf())
        lab[1].run("sh", "-ec", "cd %s; mv corosync.conf.new corosync.conf; kill -STOP %d"
                   % (MOUNT, lab[1].totemd.pid()))
        # On a busy machine the reload may come before the pause.
        wait_for("cfsd's request", lambda: "does not answer" in lab[1].cfsd.log()
                 or "have read" in lab[1].cfsd.log(), 20)
        lab[1].totemd.signal(signal.SIGCONT)
        wait_for("the reload", lambda: "= 7" in lab[1].tool("corosync-cmapctl", "totem.config_version"), 20)

    def test_a_host_name_that_resolves_late(self):
        def address():
            return json.loads(self.lab[1].read(".members"))["nodelist"]["node1"]["ip"]
        lab = self.configured(1, UDPU)
        lab[1].write("/etc/nsswitch.conf", "passwd: files\ngroup: files\nhosts: files\n")
        lab[1].run("sed", "-i", "/node1/d", "/etc/hosts")
        lab.start_ring()
        lab[1].mount()
        lab.wait_writable([1], 20)
        self.assertEqual(address(), "10.99.0.1")  # that of the node list
        lab[1].run("sh", "-c", "echo 10.99.0.101 node1 >>/etc/hosts")
        wait_for("the host's address", lambda: address() == "10.99.0.101", 40)

    def test_the_history_is_listed_once_it_has_stored_a_burst(self):
        lab = self.configured(1, UDPU, quorum="files_follow_quorum: yes\nfiles_disk_wait: 0\n")
        lab.start_ring()
        lab[1].mount(env=files.SLOW_SYNCS)
        lab.wait_writable([1], 20)
        lab[1].run("sh", "-c", "echo 1000000 >/run/sync_ms")
        lab[1].run("python3", "-c", SWEEP, "30", "200000")  # enough to make the history sync
        listing = lab[1].popen(lab[1].program("pvecm"), "log")
        with self.assertRaises(subprocess.TimeoutExpired):
            listing.wait(3)  # cfsd waits for 2 s
        lab[1].run("rm", "/run/sync_ms")
        self.assertIn("moved-here", listing.communicate(timeout=30)[0])


if __name__ == "__main__":
    unittest.main()
