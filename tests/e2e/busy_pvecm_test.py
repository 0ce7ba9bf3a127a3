#!/usr/bin/env python3
"""pvecm on a busy machine: it leaves no lock behind, and does not take a slow answer for a failure."""

import os
import re
import unittest

import changes
import health_lab
from harness import wait_for
from machines import SHARED_CONF

LOCKS = "ls /etc/pve/priv/lock"
SLOW_RELEASE = ["strace", "-o", "/dev/null", "-e", "trace=rmdir", "-e", "inject=rmdir:delay_enter=1000000"]
# Passes one request on to cfsd, 5 s late.
RELAY = """
import os, socket, time
server, cfsd = (socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET) for _ in "12")
server.bind("/run/cfsd.sock")
server.listen()
print("ready", flush=True)
client = server.accept()[0]
os.rename("/run/real.sock", "/run/cfsd.sock")
time.sleep(5)
cfsd.connect("/run/cfsd.sock")
cfsd.send(client.recv(65536))
client.send(cfsd.recv(65536))
"""


class Locks(changes.ChangeTest):
    def test_a_node_leaves_and_joins_again_at_once(self):
        lab = self.start(2)
        lab.succeed(2, *SLOW_RELEASE, "pvecm", "leave")
        self.assertEqual(lab.shell(1, LOCKS), "")
        self.assertNotIn("trying to acquire", lab.shell(2, "pvecm add node1 2>&1"))
        self.assert_one_cluster([1, 2])

    def test_addnode_costs_the_quorum(self):
        lab = self.start(1)
        lab.succeed(1, *SLOW_RELEASE, "pvecm", "addnode", "node2", "-link0", "10.99.0.2")
        lab.wait_members([1], 30, quorate=False)
        self.assertEqual(lab.shell(1, LOCKS), "")

    def test_a_change_overtakes_a_leave_that_has_released_its_locks(self):
        lab = self.start(3)
        leaving = lab.background(3, "strace", "-o", "/dev/null", "-e", "trace=/^rename", "-e",
                                 "inject=/^rename:delay_enter=300000000:when=1", "pvecm", "leave")
        unlocked = 'ls %s.pvecm-* && test ! "$(%s)"' % (SHARED_CONF, LOCKS)
        wait_for("its file without a lock", lambda: lab.attempt(1, "sh", "-c", unlocked)[0] == 0, 60)
        lab.shell(1, "sed 's/token: 3000/token: 4000/' %s >/run/new; pvecm config apply /run/new" % SHARED_CONF)
        lab.run(3, "kill", "-KILL", lab.run(3, "pgrep", "-x", "strace").strip())  # the rename goes on
        self.assertIn("was changed meanwhile", leaving.communicate(timeout=60)[0])
        self.assert_one_cluster([1, 2, 3])
        self.assertIn("token: 4000", lab.run(3, "cat", SHARED_CONF))

    def test_an_interrupted_command(self):
        """The signal comes with both locks held."""
        lab = self.start(1)
        lab.shell(1, "sed 's/token: 3000/token: 4000/' %s >/run/new" % SHARED_CONF)
        for name, number in ("INT", 2), ("TERM", 15), ("HUP", 1):
            status = lab.attempt(1, "env", "--default-signal", "strace", "-o", "/dev/null", "-P",
                                 SHARED_CONF + ".pvecm-new", "-e", "inject=close:signal=" + name,
                                 "pvecm", "config", "apply", "/run/new")[0]
            self.assertIn(status, (-number, 128 + number))
            self.assertEqual(lab.shell(1, LOCKS + "; find /run /var/lib/pve-cluster -maxdepth 1 -name '*.held*'"), "")


class SlowAnswers(health_lab.HealthTest):
    def set_load(self, each_processor):
        load = each_processor * os.sysconf("SC_NPROCESSORS_ONLN")
        self.lab.shell(1, "echo '%d.20 1.00 1.00 1/99 99' >/run/load; mountpoint -q /proc/loadavg || "
                          "mount --bind /run/load /proc/loadavg" % load)
        return load

    def pause(self, node, program, seconds):
        self.lab.shell(node, "pid=$(cat /run/%s.pid); kill -STOP $pid; (sleep %d; kill -CONT $pid) &>/dev/null &"
                       % (program, seconds))

    def test_health_on_an_overloaded_host(self):
        lab = self.start(1)
        self.set_load(22)
        for program in "corosync", "cfsd":
            self.pause(1, program, 5)
            self.assertNotRegex(lab.attempt(1, "pvecm", "health")[1], "CRITICAL|answer")

        load = self.set_load(3)
        lab.shell(1, "kill -STOP $(cat /run/corosync.pid)")
        self.assertRegex(lab.attempt(1, "pvecm", "health")[1], "^CRITICAL: totemd on .* is frozen")
        lab.shell(1, "kill -CONT $(cat /run/corosync.pid)")
        lab.background(1, "strace", "-o", "/dev/null", "-e", "inject=all:delay_exit=200000", "-p",
                       lab.run(1, "cat", "/run/corosync.pid").strip())
        self.until("a warning", 1, lambda: re.match(
            r"WARNING: totemd on .* is slow to answer, at a load of %d on \d+ processor" % load,
            lab.attempt(1, "pvecm", "health")[1]))
        self.assertEqual(lab.attempt(1, "pvecm", "wait-quorum", "-timeout", "0")[0], 2)

    def test_leave_waits_for_a_slow_cfsd(self):
        lab = self.start(2)
        lab.write(2, "/run/relay", RELAY)
        lab.run(2, "mv", "/run/cfsd.sock", "/run/real.sock")
        self.assertEqual(lab.background(2, "python3", "/run/relay").stdout.readline(), "ready\n")
        self.assertNotIn("delnode", lab.pvecm(2, "leave"))
        self.assertNotIn("node2", lab.run(1, "cat", SHARED_CONF))


if __name__ == "__main__":
    unittest.main()
