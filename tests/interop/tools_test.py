#!/usr/bin/env python3
"""Debian's administration tools and totemctl, side by side against the same live daemon, be it corosync or
totemd: every option prints the same, to the byte, and ends with the same status."""

import json
import os
import re
import shlex
import subprocess
import sys
import unittest

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "e2e"))
import harness  # noqa: E402
from corosync_conf import KNET, UDPU  # noqa: E402
from harness import wait_for  # noqa: E402
from lab import ClusterTest  # noqa: E402
from node import Daemon  # noqa: E402

TOTEMCTL = os.path.join(harness.BIN, "totemctl")
CLIENTS = os.path.join(os.path.dirname(os.path.abspath(__file__)), "clients.py")
CONF = "/etc/corosync/corosync.conf"
NOBODY = ["setpriv", "--reuid=65534", "--regid=65534", "--clear-groups"]

# What changes between two calls. Debian's quorumtool shows a scope that its library leaves unset.
CHANGES = [(re.compile(r"^Date: .*$", re.M), "Date:"),
           (re.compile(r"(?<=[0-9a-f])%\w+"), "")]
# The connections of the tools themselves, and everything that counts.
COUNTERS = [(re.compile(r"^(runtime\.services\.\S+\.[rt]x \(u64\)) = \d+$", re.M), r"\1"),
            (re.compile(r"^(stats\.ipcs\.service\d+)\.\d+\.0x\w+(\.\w+ \(\w+\)).*$", re.M), r"\1\2"),
            (re.compile(r"^(stats\.\S+ \(\w+\)) = .*$", re.M), r"\1")]

QUORUMTOOL = """
-s
-s -i
-s -a
-s -p
-s -H
-siH
-l
-l -i
-l -a
-l -ai
-l -p
-l -H
-l -o a
-l -o i
-l -o n
-l -o x
-V
-h
-z
-s --help
-o
-v x
-e 0
-e 3x
-n 0
-v 1 -n 9
-e 1
-f
-n 2
-e 3 -l
extra words
"""

CMAPCTL = """

nodelist.
nodelist.node.0 totem. nosuch.
nosuch.
-g totem.cluster_name
-q -g totem.cluster_name totem.version
-g nosuch.key
-g
-m stats
-m stats stats.srp
-m icmap totem.
-m bad
-s test.key u32 7
-g test.key
-s test.key u8 300
-s test.key u8 x
-s test.key int 3
-s test.key u8
-s test.str str 'hello world'
-s test.i8 i8 ' -5'
-s test.i64 i64 9223372036854775808
-s test.flt flt 1.5e3
-s test.dbl dbl 2.25x
-s test.bin bin /run/tools.bin
-s test.bin bin /nosuch
-s test.bin bin /dev/null
test.
-b test.
-q test.
-bqg test.bin
-d test.key test.key
-d nosuch.key
-D test.
-D nosuch.
-s runtime.config.totem.token u32 3
-s totem.version u32 3
-s x u32 3
-p /run/tools.settings
test.
-p /run/tools.half
-p /nosuch
-D test.
-b
-V
-h
-C totem
-C knet
-C bad
"""
SETTINGS = "# a comment\n\n  test.one u32 1\ntest.two str two words\ntest.gone u8 1\n^test.gone\n^^test.t\n^test.none\n"

CFGTOOL = """
-s
-s -b
-n
-b -n
--status --brief
-s -i 10.99.0.1
-a 2
-a 9
-a 0
-k x
-k 77
-L
-R
-h
-s -h

-z
--nonsense
"""

CPGTOOL = """

-n
-e
-d ;
-d ''
-e -n
-n -d ,
-h
-z
"""


class Tools(ClusterTest):
    def call(self, cluster, node, program, name, words, typed="", user=()):
        """(status, stdout, stderr) of a tool that is called `name`, whatever file it is."""
        done = cluster.lab("run", str(node), *user, *harness.PEER_ENV, "bash", "-c", 'exec -a "$0" "$@"',
                           name, program, *words, check=False, timeout=60, input=typed.encode(),
                           stdout=subprocess.PIPE, stderr=subprocess.PIPE)
        return done.returncode, done.stdout.decode(errors="replace"), done.stderr.decode(errors="replace")

    def steady(self, answer, counters):
        status, *texts = answer
        for pattern, instead in CHANGES + (COUNTERS if counters else []):
            texts = [pattern.sub(instead, text) for text in texts]
        return [status, *texts]

    def assert_same(self, cluster, name, *words, node=1, between=lambda: None, **options):
        """Calls Debian's tool, then ours."""
        theirs = self.call(cluster, node, os.path.join(harness.PEER, "usr/sbin", name), name, words, **options)
        between()
        ours = self.call(cluster, node, TOTEMCTL, name, words, **options)
        with self.subTest(daemon=cluster.daemons[node], tool=name, words=words):
            counters = name == "corosync-cmapctl"
            self.assertEqual(self.steady(ours, counters), self.steady(theirs, counters))
        return ours

    def assert_all_same(self, cluster, name, lines, **options):
        for line in lines[1:].splitlines():
            self.assert_same(cluster, name, *shlex.split(line), **options)

    def started(self, daemon, **options):
        return self.ring([daemon] * 3, UDPU, seconds=20, **options)

    def client(self, cluster, node, *words):
        """One of clients.py, once the daemon knows it."""
        child = cluster[node].popen("python3", CLIENTS, *words)
        self.assertEqual(child.stdout.readline(), "ready\n")
        return child


class EveryOption(Tools):
    def check(self, daemon):
        cluster = self.started(daemon, token=None)  # a busy machine must not mark a path as down between two calls
        for node, group in ((1, "lab_one"), (2, "lab_one"), (3, "lab_one"), (2, "back\\slash")):
            member = cluster[node].popen(harness.client("cpg_member"), group)
            self.assertEqual(member.stdout.readline(), "joined\n")
        cluster[1].write("/run/tools.settings", SETTINGS)
        cluster[1].write("/run/tools.half", "test.three u32\n")
        cluster[1].run("sh", "-c", r"printf 'a\\b\200\377\000z' >/run/tools.bin")
        self.assert_all_same(cluster, "corosync-quorumtool", QUORUMTOOL)
        self.assert_same(cluster, "corosync-quorumtool", "-s", node=2)
        self.assert_all_same(cluster, "corosync-cmapctl", CMAPCTL)
        self.assert_same(cluster, "corosync-cmapctl", "-s", "test.typed", "bin", "-", typed="typed\n")
        for line in "-t nosuch.key", "-T totem.", "-m stats -T stats.":
            self.assert_same(cluster, "corosync-cmapctl", *line.split(), typed="q\n")
        self.assert_all_same(cluster, "corosync-cfgtool", CFGTOOL)
        self.assert_all_same(cluster, "corosync-cpgtool", CPGTOOL)
        self.check_json(cluster)

    def check_json(self, cluster):
        def ask(*words):
            status, out, err = self.call(cluster, 1, TOTEMCTL, "totemctl", [*words, "--json"])
            self.assertEqual((status, err), (0, ""))
            return json.loads(out)
        status = ask("quorum")
        self.assertEqual((status["quorate"], status["total_votes"]), (True, 3))
        self.assertEqual([member["name"] for member in ask("quorum", "-l")], ["node1", "node2", "node3"])
        self.assertEqual(ask("cmap", "totem.")["totem.cluster_name"], {"type": "str", "value": "lab"})
        self.assertIn("stats.srp.mcast_tx", ask("cmap", "-m", "stats"))
        self.assertEqual([node["reachable"] for node in ask("cfg", "-s")["nodes"]], [True] * 3)
        self.assertEqual(ask("cfg", "-a", "2"), ["10.99.0.2"])
        self.assertEqual(len(ask("cpg")), len(ask("cpg", "-n")))

    @harness.long_only
    def test_corosync(self):
        self.check(harness.PEERS)

    def test_totemd(self):
        self.check(harness.OURS)


class Situations(Tools):
    """What not every ring shows, on one that does."""

    def test_no_daemon(self):
        cluster = self.configured([harness.PEERS], UDPU)
        for name, *options in (("corosync-quorumtool", "-s", "-l", "-m", "-e 1"),
                               ("corosync-cfgtool", "-s", "-n", "-R", "-L", "-H", "-a 1", "-k 1"),
                               ("corosync-cpgtool", "", "-n"),
                               ("corosync-cmapctl", "", "-g totem.version", "-t totem.version")):
            for line in options:
                self.assert_same(cluster, name, *line.split())

    def test_keygen(self):
        cluster = self.configured([harness.PEERS], UDPU)
        for line in ("", "-k /run/key", "-k /run/key -s 128", "--key-file=/run/key --size 4096", "-s 127",
                     "-s 4097", "-s x", "-k /nosuch/key", "-r /nosuch -k /run/key", "-l -k /run/key -r /dev/random",
                     "-h", "--json", "-x"):
            made = []

            def look():
                made.append(cluster[1].run("sh", "-c", "stat -c '%a %s %n' /run/key /etc/corosync/authkey; "
                                           "rm -f /run/key /etc/corosync/authkey", check=False))
            self.assert_same(cluster, "corosync-keygen", *line.split(), between=look)
            look()
            self.assertEqual(*made)

    def test_access(self):
        for daemon in (harness.PEERS, harness.OURS):
            cluster = self.started(daemon)
            tools = ("corosync-quorumtool", "corosync-cfgtool -s", "corosync-cmapctl", "corosync-cpgtool")
            for tool in tools:
                self.assert_same(cluster, *tool.split(), user=NOBODY)
            self.assert_same(cluster, "corosync-cmapctl", "-s", "uidgid.uid.65534", "u8", "1")
            for tool in tools:
                self.assert_same(cluster, *tool.split(), user=NOBODY)

    def test_no_quorum_provider(self):
        for daemon in (harness.PEERS, harness.OURS):
            cluster = self.configured([daemon], UDPU)
            cluster[1].write(CONF, cluster.conf().replace("  provider: corosync_votequorum\n", ""))
            cluster.start_ring()
            wait_for("the daemon", lambda: "Name" in cluster[1].tool("corosync-quorumtool", "-l"), 10)
            for line in ("-s", "-l", "-m", "-e 2", "-v 1", "-f"):
                self.assert_same(cluster, "corosync-quorumtool", *line.split())

    def test_links_of_knet(self):
        """Two links; then a node is gone, and then there is no quorum."""
        cluster = self.configured([harness.PEERS] * 3, KNET, secauth=False, networks=1, token=1000)
        text = re.sub(r"( +)ring0_addr: 10.99.0.(\d)\n", r"\g<0>\1ring1_addr: fd99::\2\n", cluster.conf())
        for node in cluster:
            node.write(CONF, text)
        cluster.start_ring()
        cluster.wait_members([1, 2, 3], 30)

        def compare():
            self.assert_all_same(cluster, "corosync-cfgtool", "\n-s\n-s -b\n-a 2")
            # The MTU of a link is found out some time after it has come up, maybe between two calls.
            wait_for("the same of cfgtool -n", lambda: (0, cluster[1].tool("corosync-cfgtool", "-n"), "") ==
                     self.call(cluster, 1, TOTEMCTL, "corosync-cfgtool", ["-n"]), 20)
            self.assert_all_same(cluster, "corosync-quorumtool", "\n-s\n-l\n-l -a\n-l -ai")

        def wait_links(status):
            """Each link comes up and goes down by itself."""
            wait_for(f"both links to be {status}", lambda: cluster[1].tool("corosync-cfgtool", "-s", "-b").count(
                f"= {status}\n") == 2, 20)
        wait_links("n33")
        compare()
        for gone, left, status in (3, [1, 2], "n31"), (2, [1], "n11"):
            cluster[gone].totemd.stop()
            cluster.wait_members(left, 20, quorate=len(left) > 1)
            wait_links(status)
            compare()

    @harness.long_only
    def test_quorum_device(self):
        for daemon in (harness.PEERS, harness.OURS):
            self.check_quorum_device(daemon)

    def check_quorum_device(self, daemon):
        cluster = self.started(daemon, quorum="device {\n    model: net\n    votes: 1\n  }")

        def compare():
            self.assert_all_same(cluster, "corosync-quorumtool", "\n-s\n-l\n-l -p\n-s -H")
            self.assert_same(cluster, "corosync-quorumtool", "-s", node=2)
        compare()
        # Unregistered by one tool, then by the other.
        for vote, program in ("1", os.path.join(harness.PEER, "usr/sbin/corosync-quorumtool")), ("0", TOTEMCTL):
            self.client(cluster, 1, "qdevice", "Qdevice", vote)
            state = " A,V,NMW" if vote == "1" else " A,NV,NMW"
            wait_for("its vote", lambda: state in cluster[2].tool("corosync-quorumtool", "-l"), 10)
            compare()
            answer = self.call(cluster, 1, program, "corosync-quorumtool", ["-f"])
            self.assertEqual(answer, (0, "", ""))
            self.assertNotIn(" Qdevice \n", cluster[1].tool("corosync-quorumtool", "-s"))
            cluster[1].kill("python3", wait=False)  # or it would go on to vote for the next one

    def test_shutdown_and_kill(self):
        for daemon in (harness.PEERS, harness.OURS):
            cluster = self.started(daemon)

            def again():
                """Whoever was ended is back."""
                wait_for("an end", lambda: any(node.totemd.pid() is None for node in cluster), 10)
                gone = [node for node in cluster if node.totemd.pid() is None]
                cluster.start_ring(*gone)
                cluster.wait_members([1, 2, 3], 20)
            for answer in ("no", "silent"):
                self.client(cluster, 2, "shutdown-tracker", answer)
                refused = self.assert_same(cluster, "corosync-cfgtool", "-H", node=2)
                self.assertEqual(refused[2], "Could not shutdown (error = 10)\n")
                cluster[2].kill("python3", wait=False)

            for answer, *options in ("yes",), ("no", "--force"):
                def ask():
                    self.client(cluster, 2, "shutdown-tracker", answer)
                ask()
                done = self.assert_same(cluster, "corosync-cfgtool", "-H", *options, node=2,
                                        between=lambda: (again(), ask()))
                self.assertEqual(done, (0, "Shutting down corosync\n", ""))
                again()
            self.assert_same(cluster, "corosync-cfgtool", "-k", "3", between=again)

    @harness.long_only
    def test_reload_of_a_broken_file(self):
        for daemon in (harness.PEERS, harness.OURS):
            cluster = self.started(daemon)
            cluster[1].write(CONF, cluster.conf().replace("totem {", "totem"))
            answer = self.assert_same(cluster, "corosync-cfgtool", "-R")
            self.assertEqual(answer[0], 7)


class Following(Tools):
    def follow(self, cluster, program, name, *words):
        command = ["stdbuf", "-oL", "bash", "-c", 'exec -a "$0" "$@"', name, program, *words]
        child = subprocess.Popen([harness.LAB, "run", "1", *harness.PEER_ENV, *command], text=True,
                                 env=dict(os.environ, QUORATE_LAB=cluster.state), stdin=subprocess.PIPE,
                                 stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        self.addCleanup(child.stdout.close)
        self.addCleanup(child.wait)
        self.addCleanup(child.kill)
        self.addCleanup(child.stdin.close)
        return child

    def both_follow(self, cluster, name, *words):
        return [self.follow(cluster, program, name, *words)
                for program in (os.path.join(harness.PEER, "usr/sbin", name), TOTEMCTL)]

    def test_keys(self):
        for daemon in (harness.PEERS, harness.OURS):
            cluster = self.started(daemon)
            for words in (("-T", "test."), ("-t", "test.one"), ("-b", "-T", "test.")):
                followers = self.both_follow(cluster, "corosync-cmapctl", *words)
                for child in followers:
                    self.assertEqual(child.stdout.readline(), 'Type "q" to finish\n')
                for change in ("-s test.one u32 1", "-s test.one u32 2", "-s test.one str x",
                               "-s test.two bin /etc/hostname", "-D test."):
                    cluster[1].tool("corosync-cmapctl", *change.split(), check=True)
                for child in followers:
                    child.stdin.write("q\n")
                    child.stdin.close()
                theirs, ours = [child.stdout.read() for child in followers]
                self.assertEqual(ours, theirs)
                self.assertIn("delete> test.one (str) = x\n", ours)

    def hear(self, followers, heard):
        """The tools print what is when they are told of a change: the next change waits for them."""
        for index, child in enumerate(followers):
            line = ""
            while "(local)" not in line:  # the table is printed when all of it has been asked for
                line = child.stdout.readline()
                self.assertTrue(line, heard[index])
                heard[index] += line

    def test_quorum(self):
        cluster = self.started(harness.PEERS)
        followers = self.both_follow(cluster, "corosync-quorumtool", "-m")
        heard = ["", ""]
        self.hear(followers, heard)
        for change, node in (Daemon.stop, 3), (Daemon.stop, 2), (Daemon.start, 2):
            change(cluster[node].totemd)
            self.hear(followers, heard)
        cluster[1].totemd.stop()
        for index, child in enumerate(followers):
            heard[index] += child.stdout.read()
        theirs, ours = [self.steady([0, text], False)[1] for text in heard]
        self.assertEqual(ours, theirs)
        self.assertEqual(ours.count("Quorum information"), 4)

    def test_quorum_of_the_present_ring(self):
        """Debian's tool never shows the ring before, whatever it has heard meanwhile."""
        for daemon in (harness.PEERS, harness.OURS):
            cluster = self.started(daemon)
            cluster.lab("start", "1", "monitor", *harness.PEER_ENV, "stdbuf", "-oL",
                        os.path.join(harness.PEER, "usr/sbin/corosync-quorumtool"), "-m")

            def wait_shown(members, quorate):
                cluster.wait_members(members, 20, quorate == "Yes")
                shown = [str(len(members)), quorate]
                wait_for("%s shown last" % shown, lambda: re.findall(
                    r"^(?:Nodes|Quorate): +(\w+)$", cluster.log_of("monitor"), re.M)[-2:] == shown, 5)
            wait_shown([1, 2, 3], "Yes")
            for expected in ("5", "3"):
                cluster[1].tool("corosync-quorumtool", "-e", expected, check=True)
            for change, node, members in ((Daemon.stop, 3, [1, 2]), (Daemon.kill, 2, [1]),
                                          (Daemon.start, 2, [1, 2]), (Daemon.start, 3, [1, 2, 3])):
                change(cluster[node].totemd)
                wait_shown(members, "Yes" if len(members) > 1 else "No")
            cluster.close()

    def test_quorum_at_once(self):
        """Who asks for changes is first told what is."""
        cluster = self.started(harness.OURS)
        heard = ["", ""]
        self.hear(self.both_follow(cluster, "corosync-quorumtool", "-m"), heard)
        theirs, ours = [self.steady([0, text], False)[1] for text in heard]
        self.assertEqual(ours, theirs)
        self.assertIn("Quorate:          Yes", ours)


if __name__ == "__main__":
    unittest.main()
