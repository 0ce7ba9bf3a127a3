#!/usr/bin/env python3
"""The verbs of a Node mean the same on every kind of machine."""

import unittest

import harness
from files import BACKLOG
from lab import ClusterTest
from machines import CONF

BOOT_ID = "/proc/sys/kernel/random/boot_id"


def check_power_off(lab):
    one, two, three = lab
    harness.checks.assertRegex(one.read(CONF), r"(?s)transport: knet\n  secauth: on\n\}.*ring1_addr")
    three.write("/run/mark", "x")
    three.write("/etc/mark", "x")
    program = three.popen("sh", "-c", "echo; exec sleep 600")
    program.stdout.readline()
    three.power_off()
    program.wait(30)
    lab.wait_status([one, two], 60, writable=True, synced=[1, 2])
    one.write("note", "hello")
    three.boot()
    lab.wait_status(lab, 60, writable=True, synced=[1, 2, 3])
    harness.checks.assertEqual([three.read("note"), three.read("/etc/mark")], ["hello", "x"])
    harness.checks.assertNotIn("mark", three.listing("/run"))
    harness.checks.assertEqual(one.succeed("ssh", "node3", "hostname"), "node3\n")


class Verbs(ClusterTest):
    def test_power_off_on_machines_with_sshd(self):
        check_power_off(self.cluster(3, ssh=True))

    def test_only_power_off_loses_run_and_a_commit_that_waits_for_its_sync(self):
        one, = lab = self.cluster(1, slow_disks=True, quorum="files_follow_quorum: yes\nfiles_disk_wait: 0")
        first_boot = one.read(BOOT_ID)
        one.write("note", "synced")
        for end, text, kept in (one.kill, "first", "first"), (one.power_off, "second", "first"):
            harness.wait_for("the disk", lambda: one.attempt("test", "-e", BACKLOG)[0], 30)
            one.syncs_take(1000000)
            one.write("note", text)
            end()
            one.syncs_take(0)
            one.boot()
            lab.wait_writable(lab)
            self.assertEqual(one.read("note"), kept)
            self.assertEqual(one.read(BOOT_ID) == first_boot, end == one.kill)


@harness.long_only
class UnderSystemd(ClusterTest):
    systemd = True

    def test_power_off(self):
        check_power_off(self.cluster(3))


if __name__ == "__main__":
    unittest.main()
