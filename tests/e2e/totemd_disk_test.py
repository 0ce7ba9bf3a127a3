#!/usr/bin/env python3
"""totemd on a stalled disk: rings, starts, stops and reloads go on, and nothing unsynced counts as stored."""

import os
import re
import unittest

import harness
from corosync_conf import KNET
from harness import wait_for
from lab import ClusterTest

NODES = (1, 2, 3)
STATE = "/var/lib/corosync"
CONF = "/etc/corosync/corosync.conf"
SWITCH = "/run/slow_disk"


class DiskTest(ClusterTest):
    def setUp(self):
        self.configured(3, KNET, totem="config_version: 1")

    def begin(self, slow=None):
        for node in NODES if slow else ():
            self.lab[node].totemd.env = ["LD_PRELOAD=" + harness.library("slow_disk"), "SLOW_DISK=" + slow,
                                         "SLOW_DISK_SWITCH=" + SWITCH]
        self.lab.start_ring()
        self.lab.wait_members(NODES, 20)
        wait_for("the first file to be confirmed", lambda: all(map(self.confirmed, NODES)), 20)

    def confirmed(self, node):
        return self.lab[node].run("sh", "-c", "cat %s/totemd_confirmed 2>/dev/null" % STATE, check=False)

    def stall(self, *nodes):
        for node in nodes:
            self.lab[node].write(SWITCH, "600000\n")

    def start_without_run(self, node):
        self.lab[node].run("sh", "-c", "rm /run/totemd.ringid_*")
        self.lab[node].totemd.start()

    def ring_number(self, node):
        return int(self.lab[node].members()[1].split(".")[1], 16)

    def stored_number(self, node):
        return int(self.lab[node].run("od", "-An", "-tu8", "%s/ringid_%d" % (STATE, node)))


class Lookups(DiskTest):
    def test_the_ring_thread_looks_up_no_name_on_a_disk(self):
        """On a host that is short of memory, that reads the disk. The thread waits 100 times while it is traced."""
        self.begin()
        trace = self.lab[1].run("sh", "-c", "touch /run/calls; strace -o /run/calls -p %d 2>/dev/null & "
                                "for _ in $(seq 600); do sleep .1; "
                                "[ $(grep -c ^epoll /run/calls) -lt 100 ] || break; done; "
                                "kill $!; wait; cat /run/calls" % self.lab[1].totemd.pid(), check=False)
        self.assertGreaterEqual(trace.count("epoll"), 100)
        self.assertEqual(re.findall(r'^\w+\((?:AT_FDCWD, )?"/(?:etc|var)/.*', trace, re.M), [])


class RingNumbers(DiskTest):
    def boot_and_restart(self):
        """While the disk of node 1 stands still."""
        for node in 3, 1, 3:
            self.lab[node].totemd.stop()
            self.start_without_run(node)
            self.lab.wait_members(NODES, 10)
        self.assertGreater(self.ring_number(1), self.stored_number(1))
        self.lab[1].totemd.wait_log("Still storing the ring id")

    def test_syncs_stall_and_then_the_power_fails(self):
        self.begin(slow=STATE)
        self.stall(1)
        self.boot_and_restart()
        last = self.ring_number(1)
        for node in NODES:
            self.lab[node].totemd.kill()
        self.start_without_run(1)
        self.lab.wait_members([1], 20, quorate=False)
        self.assertGreater(self.ring_number(1), last)

    def test_the_filesystem_is_frozen(self):
        image = os.path.join(self.lab.state, "disk")
        self.lab[1].run("sh", "-ec",
                        "truncate -s 16M {0}; mkfs.ext4 -q {0}; mount -o loop {0} {1}".format(image, STATE))
        self.begin()
        self.lab[1].run("fsfreeze", "--freeze", STATE)
        try:
            self.boot_and_restart()
        finally:
            self.lab[1].run("fsfreeze", "--unfreeze", STATE)
        wait_for("the number in the file", lambda: self.stored_number(1) >= self.ring_number(1), 10)
        wait_for("the end of the helpers", lambda: not self.lab[1].run("pgrep", "totemd-", check=False), 10)


class ConfigFile(DiskTest):
    def value(self, node, key):
        return self.lab[node].tool("corosync-cmapctl", "-g", key).split("= ")[-1].strip()

    def wait_stored(self, versions):
        wait_for("the stored versions " + versions, lambda: versions == "".join(
            self.value(1, "runtime.members.%d.config_stored_version" % node) for node in NODES), 10)

    def reload(self, nodes, old, new):
        for node in nodes:
            self.lab[node].write(CONF,
                                 self.lab.conf().replace("config_version: 1", "config_version: 2").replace(old, new))
        self.lab[1].tool("corosync-cfgtool", "-R", check=True)
        wait_for("the reload", lambda: all(self.value(node, "totem.config_version") == "2" for node in nodes), 10)

    def test_votes_are_confirmed_only_by_hosts_that_have_synced_them(self):
        self.begin(slow="/etc/corosync")
        first = self.confirmed(1)
        self.stall(2, 3)
        self.reload(NODES, "nodeid: 1", "nodeid: 1\n    quorum_votes: 2")
        self.wait_stored("211")
        self.lab[3].totemd.stop()
        self.lab[3].totemd.start()
        self.lab.wait_members(NODES, 10)
        self.wait_stored("211")
        self.assertEqual(self.confirmed(1), first)
        self.lab[2].run("rm", SWITCH)
        self.wait_stored("221")
        wait_for("the confirmation", lambda: self.confirmed(1) != first, 10)


if __name__ == "__main__":
    unittest.main()
