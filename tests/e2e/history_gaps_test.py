#!/usr/bin/env python3
"""pvecm log and diff take what their node has missed from the other nodes, and describe files as they are."""

import json
import re
import signal
import unittest

import harness
from admin_lab import override, reunite
from corosync_conf import UDPU
from files import STATE
from harness import PVECM, wait_for
from lab import ClusterTest

GUESTS = "nodes/node2/qemu-server"
SILENCE = "No other node's history can be read"


class HistoryTest(ClusterTest):
    def ask(self, node, *words):
        return json.loads(self.lab[node].pvecm(*words, "-json"))

    def moment(self):
        """A time after all changes so far, which has come."""
        now = int(self.lab[1].run("sh", "-ec", "date +%s"))
        wait_for("the next second", lambda: int(self.lab[1].run("sh", "-ec", "date +%s")) > now, 5)
        return "@%d" % (now + 1)


class Gaps(HistoryTest):
    def assert_as_on_node_2(self, node, *words):
        """Returns the answer."""
        wanted = self.ask(2, *words, "-node", "node2")
        self.assertEqual(self.ask(node, *words), wanted, words)
        return wanted

    def all_questions(self, node, before, during, after):
        destroyed = self.assert_as_on_node_2(node, "log", "-guest", "100")["changes"][0]
        self.assertEqual((destroyed["action"], destroyed["author"]["program"]), ("removed", "rm"))
        self.assertEqual(len(self.assert_as_on_node_2(node, "log", "-guest", "101")["changes"]), 2)
        for words in (["-limit", "0"], ["-limit", "3"], ["-by", "rm"], ["-since", during], ["-until", during],
                      ["-since", after], [GUESTS + "/101.conf"]):
            self.assert_as_on_node_2(node, "log", *words, *([] if "conf" in words[0] else [GUESTS]))
        for since, count in (before, 3), (during, 4), (after, 0):
            self.assertEqual(len(self.assert_as_on_node_2(node, "diff", "-since", since)["files"]), count)
        listed = re.findall(r"created +(\S+)", self.lab[node].pvecm("log", "-guest", "101"))
        self.assertEqual(self.lab[node].pvecm("show", *listed), "brief\n")

    def test_guests_are_destroyed_while_a_node_is_off(self):
        lab = self.cluster(3, UDPU)
        lab[2].in_mount("mkdir -p {0}; cd {0}; echo old | tee 100.conf 102.conf".format(GUESTS))
        lab.spread(2, 1, 3)
        before = self.moment()
        lab[1].cfsd.stop()
        lab[2].in_mount("cd %s; echo brief >101.conf; echo 1 >102.conf" % GUESTS)
        during = self.moment()
        lab[2].in_mount("cd %s; rm 100.conf 101.conf; echo 2 >102.conf; echo new >/etc/pve/note" % GUESTS)
        after = self.moment()
        lab[1].mount()
        lab.wait_status([1, 2, 3], writable=True, synced=[1, 2, 3])
        self.assertIn("by unknown", lab[1].pvecm("log", "-guest", "100", "-node", "node1"))
        self.all_questions(1, before, during, after)
        self.assertNotIn("rm", lab[1].pvecm("log", "-guest", "100", "-node", "node1"))  # nothing was copied

        # As a node that joins later.
        lab[3].cfsd.stop()
        lab[3].shell("rm %s/history.db*" % STATE)
        lab[3].mount()
        lab.wait_status([1, 2, 3], writable=True, synced=[1, 2, 3])
        self.all_questions(3, before, during, after)
        lab[3].pvecm("revert", GUESTS + "/100.conf")
        self.assertEqual(lab[3].read(GUESTS + "/100.conf"), "old\n")

        lab[1].cfsd.stop()
        lab[2].cfsd.signal(signal.SIGSTOP)
        self.addCleanup(lab[2].cfsd.signal, signal.SIGCONT)
        self.assertRegex(lab[3].pvecm("log", "-guest", "101"), r"(?s)%s.*node1: .*node2: " % SILENCE)
        self.assertTrue(self.ask(3, "diff", "-since", before)["only_own_history"])

    @harness.long_only
    def test_discarded_changes_stay_in_the_history_of_their_node(self):
        lab = self.cluster(3, UDPU)
        lab[1].in_mount("echo old | tee theirs both")
        lab.spread(1, 2, 3)
        since = self.moment()
        lab.partition([1, 2], [3])
        override(lab, [3])
        lab.wait_status([1, 2], writable=True, synced=[1, 2])
        lab[3].in_mount("echo lost | tee theirs both new")
        lab[1].in_mount("echo kept >both")
        reunite(lab)
        wait_for("the end of the split", lambda: lab[3].status().get("synced") == [1, 2, 3] or
                 lab[1].outcome(PVECM, "conflict", "keep", "node1", "-yes")[0] == 0, 40)
        lab.wait_status([1, 2, 3], writable=True, synced=[1, 2, 3])
        for words in ["log", "-since", since], ["diff", "-since", since]:
            self.assert_as_on_node_2(1, *words)
        changes = self.ask(3, "log", "theirs")["changes"]
        self.assertEqual([(each["exact"], each["discarded"]) for each in changes],
                         [(False, False), (True, True), (True, False)])

        lab[1].in_mount("chmod 600 theirs")
        lab.spread(1, 3)
        lab[3].pvecm("conflict", "restore", "-force", "theirs")
        self.assertEqual(lab[3].in_mount("cat theirs; stat -c %a theirs"), "lost\n600\n")


class OneNode(HistoryTest):
    def test_many_files_are_compared_by_few_processes(self):
        lab = self.cluster(1, UDPU)
        lab[1].in_mount(r"echo old | tee a b removed; printf 'x\0' >binary; seq 20 >z")
        since = self.moment()
        lab[1].in_mount(r"""for i in $(seq 150); do echo $i >new$i; done; rm removed; printf 'y\0' >binary
            printf 'diff -u\nBinary files\n\n--- end' >a; sed -i '1d;20d' z; echo new >b; echo old >b""")
        said = lab[1].run("sh", "-ec", "strace -f -e execve -o /run/calls %s diff -since %s" % (harness.PVECM, since))
        self.assertEqual(len(re.findall(r'/diff", .* = 0', lab[1].run("sh", "-ec", "cat /run/calls"))), 1)
        self.assertEqual(re.sub(r"@\d+", "", said), "".join([
            "--- a\n+++ a\n@@ -1 +1,4 @@\n-old\n+diff -u\n+Binary files\n+\n+--- end\n\\ No newline at end of file\n",
            "Binary files binary and binary differ\n",
            *sorted("--- /dev/null\n+++ new%d\n@@ -0,0 +1 @@\n+%d\n" % (i, i) for i in range(1, 151)),
            "--- removed\n+++ /dev/null\n@@ -1 +0,0 @@\n-old\n",
            "--- z\n+++ z\n@@ -1,4 +1,3 @@\n-1\n 2\n 3\n 4\n@@ -17,4 +16,3 @@\n 17\n 18\n 19\n-20\n"]))
        self.assertEqual(lab[1].run("sh", "-ec", "find /run -maxdepth 1 -name '*.diff.*'"), "")

    def assert_root_only(self, wanted):
        self.lab[1].in_mount("""mkdir -p nodes/node1; echo x | tee notes user.cfg key nodes/node1/pveproxy-ssl.key
            chmod 600 notes user.cfg key nodes/node1/*; mv key nodes/node1/pve-ssl.key""")
        self.assertCountEqual(self.lab[1].in_mount("find * -type f -perm 600").split(), wanted)
        self.assertEqual(set(re.findall(r"(\S+)@\d+ .*root only", self.lab[1].pvecm("log"))) - {"key"}, wanted)
        self.assertEqual({each["path"][1:] for each in self.ask(1, "log")["changes"] if each["owner_only"]} - {"key"},
                         wanted)

    def test_a_certificate_is_never_called_root_only(self):
        self.cluster(1, UDPU)
        self.assert_root_only({"notes", "user.cfg"})

    def test_nor_is_a_file_of_the_web_interface_of_proxmox(self):
        self.cluster(1, UDPU, quorum="files_follow_quorum: yes\n")
        self.assert_root_only({"notes"})


if __name__ == "__main__":
    unittest.main()
