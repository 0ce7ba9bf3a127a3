#!/usr/bin/env python3
"""pvecm on a busy machine: it leaves no lock behind, and does not take a slow answer for a failure."""

import os
import re
import unittest

from changes import assert_one_cluster, sealed_cluster
from harness import wait_for
from health_lab import health_cluster, until
from lab import ClusterTest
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


class Locks(ClusterTest):
    def test_a_node_leaves_and_joins_again_at_once(self):
        lab = sealed_cluster(self, 2)
        lab[2].succeed(*SLOW_RELEASE, "pvecm", "leave")
        self.assertEqual(lab[1].shell(LOCKS), "")
        self.assertNotIn("trying to acquire", lab[2].shell("pvecm add node1 2>&1"))
        assert_one_cluster(lab, [1, 2])

    def test_addnode_costs_the_quorum(self):
        lab = sealed_cluster(self, 1)
        lab[1].succeed(*SLOW_RELEASE, "pvecm", "addnode", "node2", "-link0", "10.99.0.2")
        lab.wait_members([1], 30, quorate=False)
        self.assertEqual(lab[1].shell(LOCKS), "")

    def test_a_change_overtakes_a_leave_that_has_released_its_locks(self):
        lab = sealed_cluster(self, 3)
        leaving = lab[3].popen("strace", "-o", "/dev/null", "-e", "trace=/^rename", "-e",
                               "inject=/^rename:delay_enter=300000000:when=1", "pvecm", "leave")
        unlocked = 'ls %s.pvecm-* && test ! "$(%s)"' % (SHARED_CONF, LOCKS)
        wait_for("its file without a lock", lambda: lab[1].attempt("sh", "-c", unlocked)[0] == 0, 60)
        lab[1].shell("sed 's/token: 3000/token: 4000/' %s >/run/new; pvecm config apply /run/new" % SHARED_CONF)
        lab[3].run("kill", "-KILL", lab[3].run("pgrep", "-x", "strace").strip())  # the rename goes on
        self.assertIn("was changed meanwhile", leaving.communicate(timeout=60)[0])
        assert_one_cluster(lab, [1, 2, 3])
        self.assertIn("token: 4000", lab[3].read(SHARED_CONF))

    def test_an_interrupted_command(self):
        """The signal comes with both locks held."""
        lab = sealed_cluster(self, 1)
        lab[1].shell("sed 's/token: 3000/token: 4000/' %s >/run/new" % SHARED_CONF)
        for name, number in ("INT", 2), ("TERM", 15), ("HUP", 1):
            status = lab[1].attempt("env", "--default-signal", "strace", "-o", "/dev/null",
                                    "-P", SHARED_CONF + ".pvecm-new", "-e", "inject=close:signal=" + name,
                                    "pvecm", "config", "apply", "/run/new")[0]
            self.assertIn(status, (-number, 128 + number))
            self.assertEqual(lab[1].shell(LOCKS + "; find /run /var/lib/pve-cluster -maxdepth 1 -name '*.held*'"), "")


class SlowAnswers(ClusterTest):
    def set_load(self, each_processor):
        load = each_processor * os.sysconf("SC_NPROCESSORS_ONLN")
        self.lab[1].shell("echo '%d.20 1.00 1.00 1/99 99' >/run/load; mountpoint -q /proc/loadavg || "
                          "mount --bind /run/load /proc/loadavg" % load)
        return load

    def pause(self, node, program, seconds):
        self.lab[node].shell("pid=$(cat /run/%s.pid); kill -STOP $pid; (sleep %d; kill -CONT $pid) &>/dev/null &"
                             % (program, seconds))

    def test_health_on_an_overloaded_host(self):
        lab = health_cluster(self, 1)
        self.set_load(22)
        for program in "corosync", "cfsd":
            self.pause(1, program, 5)
            self.assertNotRegex(lab[1].attempt("pvecm", "health")[1], "CRITICAL|answer")

        load = self.set_load(3)
        lab[1].shell("kill -STOP $(cat /run/corosync.pid)")
        self.assertRegex(lab[1].attempt("pvecm", "health")[1], "^CRITICAL: totemd on .* is frozen")
        lab[1].shell("kill -CONT $(cat /run/corosync.pid)")
        lab[1].popen("strace", "-o", "/dev/null", "-e", "inject=all:delay_exit=200000", "-p",
                     lab[1].read("/run/corosync.pid").strip())
        until(lab[1],
              "a warning", lambda: re.match(r"WARNING: totemd on .* is slow to answer, at a load of %d on \d+ processor"
                                            % load, lab[1].attempt("pvecm", "health")[1]))
        self.assertEqual(lab[1].attempt("pvecm", "wait-quorum", "-timeout", "0")[0], 2)

    def test_leave_waits_for_a_slow_cfsd(self):
        lab = health_cluster(self, 2)
        lab[2].write("/run/relay", RELAY)
        lab[2].run("mv", "/run/cfsd.sock", "/run/real.sock")
        self.assertEqual(lab[2].popen("python3", "/run/relay").stdout.readline(), "ready\n")
        self.assertNotIn("delnode", lab[2].succeed("pvecm", "leave"))
        self.assertNotIn("node2", lab[1].read(SHARED_CONF))


if __name__ == "__main__":
    unittest.main()
