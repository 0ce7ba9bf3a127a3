#!/usr/bin/env python3
"""cfsd locks its memory and raises its disk priority where it may, and runs without them elsewhere.

The class Overload of tests/vms/kernels_test.py shows what that achieves."""

import re
import unittest

import files
from corosync_conf import UDPU
from lab import ClusterTest

WARNING = "an overloaded node may delay writes"


class Precedence(ClusterTest):
    def setUp(self):
        self.configured(1, UDPU)

    def permitted(self, command):
        return self.lab[1].run("sh", "-c", command + " 2>/dev/null && echo yes", check=False) == "yes\n"

    def locked_kb(self):
        return int(re.search(r"VmLck:\s+(\d+)", self.lab[1].read("/proc/%s/status" % self.lab[1].cfsd.pid()))[1])

    def disk_priorities(self):
        return set(self.lab[1].run("sh", "-c", "cd /proc/%s/task; ionice -p *" % self.lab[1].cfsd.pid()).splitlines())

    def test_it_takes_what_this_machine_permits(self):
        self.lab[1].mount("-l")
        may_lock, may_raise = self.permitted("ulimit -l unlimited"), self.permitted("ionice -c realtime true")
        sanitized = "san.so" in self.lab[1].run("ldd", files.CFSD)  # a sanitizer ignores mlockall
        self.assertEqual(self.locked_kb() > 0, may_lock and not sanitized)
        self.assertEqual(self.disk_priorities() == {"realtime: prio 7"}, may_raise)
        self.assertEqual(self.lab[1].cfsd.log().count(WARNING), 0 if may_lock and may_raise else 1)

    def test_it_runs_in_an_unprivileged_container_and_warns_once(self):
        self.lab[1].run("sed", "-i", "/^www-data:/d", "/etc/group")  # the container has only the id of root
        self.lab[1].mount("-l", env=["prlimit", "--memlock=65536", "unshare", "--map-root-user", "--mount"])
        inside = ["nsenter", "--target", str(self.lab[1].cfsd.pid()), "--user", "--mount", "--preserve-credentials"]
        self.assertEqual(self.lab[1].run(*inside, "sh", "-c", "cd /etc/pve; echo text >file; cat file"), "text\n")
        self.assertEqual(self.locked_kb(), 0)
        warning, = [line for line in self.lab[1].cfsd.log().splitlines() if WARNING in line]
        self.assertRegex(warning, "Could not raise the disk priority: .* not locking memory: ")


if __name__ == "__main__":
    unittest.main()
