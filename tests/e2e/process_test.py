#!/usr/bin/env python3
"""totemd as a process: exit statuses, background, systemd, signals, several on one host, IPv6."""

import os
import re
import signal
import sys
import time
import unittest

import harness
from corosync_conf import UDPU
from harness import wait_for
from lab import ClusterTest
from scripts import NOTIFIED

TOTEMD = os.path.join(harness.BIN, "totemd")
CONF = "/etc/corosync/corosync.conf"

# Holds a UDP port, or an abstract socket, until it is killed.
HOLD = """
import os, socket, sys, time
if sys.argv[1] == 'udp':
    s = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
    s.bind((sys.argv[2], 5405))
else:
    s = socket.socket(socket.AF_UNIX, socket.SOCK_STREAM)
    s.bind((chr(0) + sys.argv[2]).ljust(108, chr(0)))  # as libqb names it
    s.listen()
print(os.getpid(), flush=True)
time.sleep(1000)
"""


class Process(ClusterTest):
    def status(self, cluster, *words):
        """Exit status and output of a totemd that should end by itself."""
        return cluster[1].outcome(TOTEMD, *words, timeout=20)

    def change(self, cluster, old, new):
        text = cluster.conf()
        self.assertIn(old, text)
        cluster[1].write(CONF, text.replace(old, new, 1))

    def refused(self, cluster, status, text, *words):
        got, output = self.status(cluster, *(words or ["-f"]))
        self.assertEqual(got, status, output)
        self.assertIn(text, output)
        if status not in (0, 1):
            self.assertRegex(output, r"exiting with status %d at " % status)

    def hold(self, cluster, *words):
        child = cluster[1].popen(sys.executable, "-c", HOLD, *words)
        return child.stdout.readline().strip()  # the holder's pid


class ExitStatus(Process):
    def test_of_the_command_line(self):
        cluster = self.configured(1, UDPU)
        self.refused(cluster, 1, "usage:", "--nonsense")
        self.refused(cluster, 0, "usage:", "-h")
        self.refused(cluster, 0, "Corosync Cluster Engine, version", "-v")
        self.refused(cluster, 0, "transports knet, udp and udpu", "-v")
        self.refused(cluster, 0, "", "-t")

    def test_of_the_configuration(self):
        cluster = self.configured(1, UDPU, secauth=True)
        for old, new, status, text in (
                ("token: 1000", "token: abc", 8, "expected to be integer"),
                ("token: 1000", "token: 10", 8, "may not be less than"),
                ("transport: udpu", "transport: iba", 8, "Invalid transport type"),
                ("timestamp: hires", "timestamp: never", 7, "unknown value for timestamp"),
                ("provider: corosync_votequorum", "provider: corosync_votequorum\n  two_node: 1\n"
                 "  device {\n    model: net\n  }", 20, "quorum"),
                ("timestamp: hires", "to_logfile: yes\n  logfile: /none/log", 7,
                 "Can't open logfile '/none/log'"),
                ("sched_rr: no", "sched_rr: no\n  state_dir: /none", 16,
                 "Cannot chdir to state directory /none")):
            self.change(cluster, old, new)
            self.refused(cluster, status, text)
            self.refused(cluster, status, text, "-t")
        cluster[1].run("rm", CONF)
        self.refused(cluster, 8, "Can't read file " + CONF)
        cluster[1].run("mkfifo", CONF)
        self.refused(cluster, 8, "Can't read file %s: not a regular file" % CONF, "-t")

    def test_of_the_host(self):
        cluster = self.configured(1, UDPU, secauth=True)
        cluster[1].run("truncate", "-s", "10", "/etc/corosync/authkey")
        self.refused(cluster, 8, "/etc/corosync/authkey")
        self.refused(cluster, 8, "/etc/corosync/authkey", "-t")
        cluster[1].run("rm", "/etc/corosync/authkey")
        self.refused(cluster, 8, "/etc/corosync/authkey")
        self.refused(cluster, 8, "/etc/corosync/authkey", "-t")
        cluster[1].configure()
        cluster[1].run("mkdir", "/var/lib/corosync/ringid_1")
        self.refused(cluster, 21, "ringid_1")
        cluster[1].run("rmdir", "/var/lib/corosync/ringid_1")
        for status, text, what in ((15, "port 5405", ("udp", "10.99.0.1")),
                                   (13, "Can't listen on the IPC socket cmap", ("unix", "cmap"))):
            holder = self.hold(cluster, *what)
            self.refused(cluster, status, text)
            cluster[1].run("kill", "-9", holder)
            wait_for("the end of the holder", lambda h=holder: h not in cluster[1].run("ls", "/proc").split(), 5)
        cluster[1].run("mkdir", "/run/corosync.pid")
        self.refused(cluster, 17, "couldn't open lock file")
        cluster[1].run("rmdir", "/run/corosync.pid")
        cluster.start_ring()
        cluster.wait_members((1,), 10)
        self.refused(cluster, 18, "Another Corosync instance is already running")


# Listens where syslog(3) sends to; prints each line.
SYSLOG = """
import socket
s = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
s.bind('/dev/log')
print('listening', flush=True)
while True:
    print(s.recv(8192).decode(errors='replace').strip(), flush=True)
"""


class FailedStart(Process):
    def test_a_group_with_many_members_is_found(self):
        cluster = self.configured(1, UDPU)
        members = ",".join("member%03d" % n for n in range(700))
        cluster[1].run("sh", "-c", "echo 'haclient:x:4711:%s' >>/etc/group" % members)
        cluster[1].write(CONF, cluster.conf() + "uidgid {\n  gid: haclient\n}\n")
        self.refused(cluster, 0, "", "-t")

    def test_is_told_to_syslog(self):
        """Also before the configuration has said where to: a service's stderr leads nowhere."""
        cluster = self.configured(1, UDPU, secauth=True)
        cluster[1].run("sh", "-c", "mkdir /run/dev && cp -a /dev/null /dev/zero /dev/random "
                       "/dev/urandom /run/dev && mount --bind /run/dev /dev")
        heard = cluster[1].popen(sys.executable, "-c", SYSLOG)
        self.assertEqual(heard.stdout.readline().strip(), "listening")
        self.change(cluster, "token: 1000", "token: abc")
        self.refused(cluster, 8, "expected to be integer", "-t")  # asked by hand: not for the log
        self.refused(cluster, 8, "expected to be integer", "-f")
        self.assertRegex(heard.stdout.readline(), r"corosync.*\[MAIN  \] .*expected to be integer")
        self.assertIn("exiting with status 8", heard.stdout.readline())
        self.change(cluster, "timestamp: hires", "to_logfile: yes\n  logfile: /none/log")
        self.refused(cluster, 7, "Can't open logfile '/none/log'", "-f")
        self.assertIn("Can't open logfile '/none/log'", heard.stdout.readline())


class Background(Process):
    def test_start_and_end(self):
        """The command returns when the daemon serves; its status is that of the start."""
        cluster = self.configured(1, UDPU)
        cluster[1].run(TOTEMD)
        pid = int(cluster[1].read("/run/corosync.pid"))
        self.assertEqual(cluster[1].totemd.pid(), pid)
        fields = cluster[1].run("ps", "-o", "sid=,tty=,ppid=", "-p", str(pid)).split()
        self.assertEqual(fields, [str(pid), "?", "1"])
        for stream in "012":
            self.assertEqual(cluster[1].run("readlink", "/proc/%d/fd/%s" % (pid, stream)).strip(), "/dev/null")
        cluster.wait_members((1,), 10)
        self.assertEqual(self.status(cluster)[0], 18)
        cluster[1].totemd.stop()
        self.assertEqual(cluster[1].run("ls", "/run").count("corosync.pid"), 0)
        # By whoever has closed its own streams: the pid file keeps its lock.
        cluster[1].run("sh", "-c", TOTEMD + " <&- >&- 2>&-")
        cluster.wait_members((1,), 10)
        self.assertEqual(self.status(cluster)[0], 18)

    def test_a_start_that_fails_is_seen(self):
        cluster = self.configured(1, UDPU)
        self.hold(cluster, "udp", "10.99.0.1")
        status, output = self.status(cluster)
        self.assertEqual(status, 15)
        self.assertIn("port 5405", output)

    def test_systemd_is_told(self):
        """READY when clients are served, STOPPING at the end."""
        cluster = self.configured(1, UDPU)
        listener = cluster[1].popen(sys.executable, "-c", NOTIFIED)
        self.assertEqual(listener.stdout.readline(), "listening\n")
        daemon = cluster[1].popen("env", "NOTIFY_SOCKET=/run/notify", TOTEMD, "-f")
        self.assertEqual(listener.stdout.readline(), "READY=1\n")
        self.assertIsNotNone(cluster[1].members())
        cluster[1].totemd.signal(signal.SIGTERM)
        self.assertEqual(listener.stdout.readline(), "STOPPING=1\n")
        daemon.communicate(timeout=10)
        self.assertEqual(daemon.returncode, 0)


class Signals(Process):
    def test_hangup_follows_a_rotated_log(self):
        cluster = self.configured(1, UDPU)
        self.change(cluster, "to_stderr: yes", "to_stderr: no\n  to_logfile: yes\n  logfile: /run/log")
        cluster.start_ring()
        cluster.wait_members((1,), 10)
        cluster[1].run("mv", "/run/log", "/run/log.1")
        cluster[1].totemd.signal(signal.SIGHUP)
        wait_for("a new log", lambda: "Log files opened anew" in cluster[1].read("/run/log", check=False), 5)
        self.assertIn("ready to provide service", cluster[1].read("/run/log.1"))

    def test_usr2_shows_the_state(self):
        cluster = self.configured(1, UDPU)
        cluster.start_ring()
        cluster.wait_members((1,), 10)
        cluster[1].totemd.signal(signal.SIGUSR2)
        wait_for("the state", lambda: re.search(r"state 0 ring 1\.\w+ ", cluster[1].totemd.log()), 5)
        wait_for("what the ring did", lambda: "s ago: installed peer " in cluster[1].totemd.log(), 5)
        self.assertRegex(cluster[1].totemd.log(), r"\[MAIN  \] (memory is locked|Could not \w+ )")
        self.assertIsNotNone(cluster[1].totemd.pid())

    def test_each_signal_that_ends_it(self):
        for number in (signal.SIGTERM, signal.SIGINT, signal.SIGQUIT):
            cluster = self.configured(1, UDPU)
            daemon = cluster[1].popen(TOTEMD, "-f")
            cluster.wait_members((1,), 10)
            cluster[1].totemd.signal(number)
            output, _ = daemon.communicate(timeout=10)
            self.assertEqual(daemon.returncode, 0)
            self.assertIn("Node was shut down by a signal", output)
            self.assertIn("exiting normally", output)
            cluster.close()


class Settings(Process):
    def test_a_key_that_everybody_can_read(self):
        """Proxmox VE leaves it so on each node that it joins."""
        key = "/etc/corosync/authkey"
        cluster = self.configured(1, UDPU, transport="knet", secauth=True)
        cluster[1].run("chmod", "644", key)
        status, said = self.status(cluster, "-t")
        self.assertEqual(status, 0, said)
        self.assertIn("(mode 0644). totemd removes their access when it starts", said)
        self.assertEqual(cluster[1].run("stat", "-c", "%a", key), "644\n")
        cluster.start_ring()
        cluster.wait_members([1], 10)
        cluster[1].totemd.wait_log("(mode 0644). Removed their access")
        self.assertEqual(cluster[1].run("stat", "-c", "%a", key), "600\n")

    def test_packets_carry_the_dscp(self):
        for options, field in ({}, "tos:0xb8"), ({"ipv6": True, "transport": "udp"}, "tclass:0xb8"):
            cluster = self.configured(1, UDPU, totem="ip_dscp: ef", **options)
            cluster.start_ring()
            cluster.wait_members([1], 10)
            sockets = cluster[1].run("ss", "-Huan", "--tos").splitlines()
            self.assertEqual({field in line and "class_id:0x6" in line for line in sockets}, {True}, sockets)
            cluster.close()

    def test_knet_asks_for_low_delay(self):
        cluster = self.configured(1, UDPU, transport="knet")
        cluster.start_ring()
        cluster.wait_members([1], 10)
        self.assertRegex(cluster[1].run("ss", "-Huan", "--tos"), "tos:0x10 .*class_id:0x6")


class Clients(Process):
    def test_no_memory_to_share_with_them(self):
        """As in a container with a small /dev/shm: the client hears an error, the log says why."""
        cluster = self.configured(1, UDPU)
        cluster.start_ring()
        cluster.wait_members((1,), 10)
        # A new one, because the old one cannot shrink until the last client's buffers are freed.
        cluster[1].run("mount", "-t", "tmpfs", "-o", "size=1m", "tmpfs", "/dev/shm")
        self.assertIn("CS_ERR_NO_SPACE", cluster[1].tool("corosync-cmapctl"))
        wait_for("the reason", lambda: "/dev/shm has no room" in cluster[1].totemd.log(), 5)
        cluster[1].run("umount", "--lazy", "/dev/shm")
        self.assertIn("totem.version", cluster[1].tool("corosync-cmapctl"))


class Scheduling(Process):
    def seconds_used(self, cluster):
        """Processor time of the daemon and all its threads."""
        fields = cluster[1].read("/proc/%d/stat" % cluster[1].totemd.pid()).rpartition(")")[2].split()
        return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")

    def share_used(self, cluster):
        before, start = self.seconds_used(cluster), harness.now()
        time.sleep(3)
        return (self.seconds_used(cluster) - before) / (harness.now() - start)

    def test_priority_is_the_nice_value_without_real_time(self):
        cluster = self.configured(1, UDPU)
        for priority, nice in ("-5", -5), ("max", -20), ("min", 19), (None, os.nice(0)):
            line = "\n  priority: " + priority if priority else ""
            cluster[1].write(CONF, cluster.conf().replace("sched_rr: no", "sched_rr: no" + line))
            cluster.start_ring()
            cluster.wait_members([1], 30)
            self.assertEqual(int(cluster[1].run("ps", "-o", "ni=", str(cluster[1].totemd.pid()))), nice)
            cluster[1].totemd.stop()

    def test_real_time_priority_is_said_and_leaves_the_processor_to_others(self):
        cluster = self.configured(1, UDPU, realtime=True)
        cluster.start_ring()
        cluster.wait_members((1,), 10)
        cluster[1].totemd.wait_log(
            re.compile(r"running with SCHED_RR priority \d+|"
                       r"Could not set SCHED_RR at priority \d+: .*; running with \w+ scheduling"))
        self.assertLess(self.share_used(cluster), 0.2)
        cluster.lab("link", "1", "down")
        wait_for("a look at the network", lambda: "is now down" in cluster[1].totemd.log(), 10)
        self.assertLess(self.share_used(cluster), 0.2)


class RingNumbers(Process):
    def number(self, cluster):
        """Of the ring that the only node is in."""
        cluster.start_ring()
        cluster.wait_members([1], 10)
        ring = cluster[1].members()[1]
        cluster[1].totemd.kill()
        return int(ring.split(".")[1], 16)

    def test_no_number_comes_back_with_an_old_file(self):
        cluster = self.configured(1, UDPU)
        first = self.number(cluster)
        self.assertLess(self.number(cluster) - first, 100, "a restart goes on where it was")
        old = "printf '\\134\\0\\0\\0\\0\\0\\0\\0' >/var/lib/corosync/ringid_1"
        cluster[1].run("sh", "-c", old)
        second = self.number(cluster)
        self.assertGreater(second, first, "the file is put back while the machine runs")
        cluster[1].run("sh", "-c", "rm /run/totemd.ringid_1; " + old)
        self.assertGreater(self.number(cluster), second, "the machine has booted since")


class OneHost(Process):
    def test_three_daemons_without_namespaces(self):
        """--root keeps files and doors apart, --node says who is who."""
        cluster = self.configured(1, UDPU)
        for node in (1, 2, 3):
            root = "/run/n%d" % node
            cluster[1].run("mkdir", "-p", root + "/etc/corosync", root + "/var/lib/corosync", root + "/run")
            text = re.sub(r"nodelist \{.*?\n\}\n", "nodelist {\n%s}\n" % "".join(
                "  node {\n    ring0_addr: 127.0.0.%d\n    nodeid: %d\n  }\n" % (n, n)
                for n in (1, 2, 3)), cluster.conf(), flags=re.S)
            cluster[1].write(root + CONF, text)
            cluster.lab("start", "1", "root%d" % node, TOTEMD, "-f", "--root", root, "--node",
                        str(node))

        def log(node):
            with open(os.path.join(cluster.state, "log", "root%d.log" % node)) as file:
                return file.read()
        for node in (1, 2, 3):
            wait_for("node %d on the ring of three" % node,
                     lambda n=node: "Members[3]: 1 2 3" in log(n), 10)
            self.assertIn("server name: cmap@:run:n%d" % node, log(node))
            cluster[1].run("test", "-s", "/run/n%d/var/lib/corosync/ringid_%d" % (node, node))
        pid = cluster[1].read("/run/n2/run/corosync.pid").strip()
        before = len(log(1))
        cluster[1].run("kill", pid)
        wait_for("the leave of node 2", lambda: "Members[2]: 1 3" in log(1)[before:], 5)
        wait_for("its end", lambda: "corosync.pid" not in cluster[1].run("ls", "/run/n2/run"), 5)


class IpVersion6(Process):
    def test_udpu_without_ip_version(self):
        cluster = self.configured(3, UDPU, ipv6=True)
        for node in cluster:
            node.write(CONF, cluster.conf().replace("  ip_version: ipv6\n", ""))
        cluster.start_ring()
        cluster.wait_members(cluster, 10)
        self.assertIn("ip(fd99::2)", cluster[1].tool("corosync-cmapctl", "runtime.members."))

    def test_udp_sealed(self):
        self.ring(3, UDPU, ipv6=True, transport="udp", secauth=True, seconds=10)


if __name__ == "__main__":
    unittest.main()
