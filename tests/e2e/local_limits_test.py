#!/usr/bin/env python3
"""What the programs accept on one machine: whose ring daemon, how much input, and corosync's newer options."""

import os
import shutil
import unittest

import harness
import machines
import pmxcfs_db
from corosync_conf import UDPU
from harness import wait_for
from lab import ClusterTest

AS_NOBODY = "setpriv --reuid=65534 --regid=65534 --clear-groups"
TOOLS = ("totemctl quorum -s", "totemctl cmap", "totemctl cfg -s", "totemctl cpg", "pvecm status", "pvecm nodes")


class OneMachine(ClusterTest):
    def setUp(self):
        lab = self.machines(1, UDPU)
        lab[1].write(machines.CONF, lab.conf())

    def refused(self, script):
        status, out, err = self.lab[1].attempt("bash", "-c", script, timeout=30)
        self.assertIn(status, (1, 255), out + err)
        return err

    def test_the_ring_daemon_of_another_user_is_not_used(self):
        lab = self.lab
        lab[1].shell("install -d -o nobody /var/lib/theirs; cp $(which totemd totemctl) /var/lib/theirs")
        lab[1].write("/var/lib/theirs/conf",
                     lab.conf().replace("system {", "uidgid {\n uid: nobody\n}\nsystem {\n state_dir: /var/lib/theirs"))
        lab[1].shell("cd /var/lib/theirs; %s ./totemd -c conf -l pid" % AS_NOBODY)
        lab.wait_members([1], 10)  # corosync's tool believes any daemon
        self.assertIn("Quorate:", lab[1].shell(AS_NOBODY + " /var/lib/theirs/totemctl quorum -s"))
        for command in TOOLS:
            self.assertIn("it runs as neither root nor this user", self.refused(command), command)
        lab[1].cfsd.start()
        harness.wait_text("the log", lambda: lab[1].cfsd.log(), "it runs as neither root nor this user")
        self.assertNotIn("quorate_cfs", lab[1].tool("corosync-cpgtool"))
        self.assertFalse(lab[1].status().get("writable"))
        lab[1].stop("totemd")
        lab[1].totemd.start()
        lab.wait_writable([1])
        self.assertIn("quorate_cfs", lab[1].tool("corosync-cpgtool"))

    def test_a_huge_configuration_gets_a_short_answer(self):
        lab = self.lab
        nodes = "nodelist {\n" + "node {\n}\n" * 20_000 + "}\n"
        for extra, wanted in (("x\n" * 7_000_000, "6999980 more errors"),
                              ("abc: 1\n" * 2_000_000, "at most 50000 keys and sections"),
                              ("a {\n}\n" * 2_000_000, "at most 50000 keys and sections"),
                              ("totem {\n" + "join: x\n" * 1000 + "}\n", "980 more errors"),
                              ("abc: 1\n" * 1000, "1979 more warnings"),
                              (nodes, "more than the 384")):
            lab[1].write("/run/huge.conf", lab.conf() + extra)
            for command in ("totemd -t -c", "pvecm config check"):
                with self.subTest(wanted, command=command):
                    status, out, err = lab[1].attempt("bash", "-c", "ulimit -v 1000000; %s /run/huge.conf" % command)
                    self.assertIn(status, (0,) if "warnings" in wanted else (1, 8, 255), err[-500:])
                    self.assertLess(len((out + err).splitlines()), 30)
                    self.assertIn(wanted, out + err)

    def test_roots_corosync_is_used_also_with_ipc_over_sockets(self):
        lab = self.lab
        lab[1].write(machines.CONF, lab.conf().replace("system {", "system {\n qb_ipc_type: socket"))
        lab.daemons[1] = harness.PEERS
        lab[1].totemd.start()
        wait_for("an answer", lambda: lab[1].attempt("totemctl", "cmap", "-g", "totem.version")[0] == 0, 10)

    def test_the_lock_file_and_the_state_directory_can_be_named(self):
        lab = self.lab
        lab[1].write(machines.CONF, lab.conf().replace("  transport: udpu\n", ""))
        lab[1].shell("mkdir /var/lib/other; head -c 8 /dev/zero >/var/lib/other/ringid_1")
        self.assertIn("'transport: knet'", lab[1].shell("STATE_DIRECTORY=/var/lib/other totemd -t 2>&1"))
        lab[1].write(machines.CONF, lab.conf())
        # The health checks run this from other units.
        lab[1].shell("STATE_DIRECTORY=/missing totemd --start-check")
        lab[1].shell("rm /var/lib/other/*; STATE_DIRECTORY=/var/lib/other:/missing totemd -l /run/other.pid")
        lab.wait_members([1], 10)
        self.assertEqual(int(lab[1].shell("cat /run/other.pid; test ! -e /run/corosync.pid")), lab[1].totemd.pid())
        lab[1].shell("test -e /var/lib/other/ringid_1; test ! -e /var/lib/corosync/ringid_1")

    def test_oversized_input_is_refused_with_little_memory(self):
        lab = self.lab
        lab[1].totemd.start()
        lab.wait_members([1], 10)
        limited = "ulimit -v 200000; "
        lab[1].shell("head -c 262144 /dev/zero | totemctl cmap -s test.key bin -")
        for words, error in (("-s test.key bin /dev/zero", "/dev/zero: a value has at most 256 KiB"),
                             ("-s test.key bin - </dev/zero", "at most 256 KiB"),
                             ("-s test.key bin /etc", "/etc: cannot be read"),
                             ("-p /dev/zero", "/dev/zero:1: a line has at most")):
            self.assertIn(error, self.refused(limited + "totemctl cmap " + words))
        directory = os.path.join(lab.state, "input")
        for sizes, error in ([300], "more than 64 MiB"), ([60, 60], "memory"):
            os.mkdir(directory)
            pmxcfs_db.write(directory + "/db", [("file%d" % k, b"x" * size * 10**6) for k, size in enumerate(sizes)])
            self.assertIn(error, self.refused(limited + "pvecm restore %s/db -to /run/files" % directory))
            shutil.rmtree(directory)


if __name__ == "__main__":
    unittest.main()
