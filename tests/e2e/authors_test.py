#!/usr/bin/env python3
"""Each change in the history has its author, on every node, and pvecm answers questions about them."""

import json
import os
import select
import signal
import unittest

import files
import harness
from corosync_conf import UDPU
from files import MOUNT, STATE
from harness import wait_for
from lab import ClusterTest

GUEST = "nodes/node1/qemu-server/100.conf"
PASSWORD = "hunter2secret"
# As pam_loginuid does for sshd and cron. sudo and su leave it as it is. 33 is www-data.
LOGIN = "echo 33 >/proc/self/loginuid; "
# TITLE FILE TEXT: replaces the file as a worker of Proxmox VE does. Its title is read meanwhile, and a worker ends
# only after it has written its log.
WORKER = r"""use Fcntl; my ($title, $file, $text) = @ARGV; $0 = $title;
sysopen(my $out, "$file.tmp.$$", O_WRONLY | O_CREAT | O_EXCL) or die; print $out $text; close $out;
rename("$file.tmp.$$", $file) or die; sleep 1"""
# One of pvedaemon's processes, which serves several users. Its threads have names of their own.
DAEMON = """
import os, sys, threading
sys.path.insert(0, sys.argv[1])
import pve2_client as pve2
def name(text):
    with open('/proc/thread-self/comm', 'w') as file:
        file.write(text)
def save(guest, text):
    with open('nodes/node1/qemu-server/%d.conf' % guest, 'w') as file:
        file.write(text)
def in_thread():
    name('pool')
    save(100, 'memory: 2\\n')
name('pvedaemon worker')
api = pve2.Connection()
api.ask(pve2.log_message(6, 'ops@pve!token', 'pvedaemon', 'update VM 100: -cipassword ' + sys.argv[2]))
os.system('echo memory: 1 >nodes/node1/qemu-server/100.conf')
thread = threading.Thread(target=in_thread)
thread.start()
thread.join()
save(1000, 'memory: 3\\n')
api.ask((pve2.VERSION, b''))
save(100, 'memory: 4\\n')
api.ask(pve2.log_message(6, 'eve@pve', 'pvedaemon', 'update VM 1000: -memory none'))  # this request fails
api.ask((pve2.VERSION, b''))
save(1000, 'memory: 5\\n')
"""
# 16 programs. Each has files of its own, and they share one. Every content names its writer.
CROWD = """
import os
for number in range(16):
    if os.fork() == 0:
        me = 'writer%d' % number
        with open('/proc/self/comm', 'w') as file:
            file.write(me)
        for turn in range(3):  # a file keeps 50 brief versions
            for target in ('crowd/%s.%d' % (me, turn), 'crowd/shared'):
                temporary = '%s.tmp.%d' % (target, os.getpid()) if turn % 2 else 'crowd/.tmp' + me
                with open(temporary, 'x') as file:
                    file.write('x' * number + str(turn))
                os.rename(temporary, target)
        os._exit(0)
for number in range(16):
    assert os.wait()[1] == 0
"""
# PID: a worker whose title cannot be read. It stops the daemon of the mount /run/other. One thread then waits for a
# page of that mount, and another, which maps the same file, waits for that page with the process's memory lock.
HUNG_WORKER = """
import ctypes, mmap, os, signal, sys, threading, time
libc = ctypes.CDLL(None)
libc.mmap.restype = ctypes.c_long
file = os.open('/run/other/etc/pve/page', os.O_RDONLY)
mapping = [ctypes.c_long(each) for each in (0, 100, mmap.PROT_READ, mmap.MAP_PRIVATE, file, 0)]
page = ctypes.c_long(libc.mmap(*mapping))
calls = [(threading.Event(), *each) for each in ((libc.strlen, [page]), (libc.mmap, mapping))]
threads = [threading.Thread(target=lambda go, call, words: go.wait() and call(*words), args=each) for each in calls]
for thread in threads:
    thread.start()
def hangs(thread):
    with open('/proc/self/task/%d/stat' % thread.native_id) as stat:
        return ') D ' in stat.read()
os.kill(int(sys.argv[1]), signal.SIGSTOP)
while any(') T ' not in open('/proc/%s/task/%s/stat' % (sys.argv[1], each)).read()
          for each in os.listdir('/proc/%s/task' % sys.argv[1])):
    time.sleep(0.01)
for (go, *_), thread in zip(calls, threads):
    go.set()
    while not hangs(thread):
        time.sleep(0.01)
libc.prctl(15, b'task UPID:node1')  # PR_SET_NAME
for number in range(40):
    with open('/etc/pve/hung%d' % number, 'w') as file:
        file.write('x')
print('written', flush=True)
held = open('/etc/pve/held', 'w')
os.kill(os.getpid(), signal.SIGSTOP)
"""


def title(task, user):
    return "task UPID:node1:0000ABCD:00001234:6789ABCD:%s:100:%s:" % (task, user)


def author(program, login="root", user=None, task=None):
    return {"program": program, "login": login, "user": user, "task": task}


class AuthorsTest(ClusterTest):
    def setUp(self):
        with open("/proc/self/loginuid") as file:
            if file.read() != "4294967295":  # the labs would inherit it
                self.logout()

    def logout(self):
        try:
            with open("/proc/self/loginuid", "w") as file:
                file.write("4294967295")
        except OSError:
            self.skipTest("this host lets no process change its loginuid")

    def changes(self, node, *words):
        return json.loads(self.lab[node].pvecm("log", "-json", "-limit", "0", *words))["changes"]

    def wait_authors(self, node, words, wanted):
        """Of the newest changes. A note follows its change within a tenth of a second."""
        def found():
            return [change["author"] for change in self.changes(node, *words)][:len(wanted)]
        try:
            wait_for("the authors", lambda: found() == wanted, 10)
        except AssertionError:
            self.assertEqual(found(), wanted)

    def check(self, script, path, *wanted):
        """Runs the script on node 1, and asks node 2."""
        with self.subTest(script):
            self.lab[1].in_mount(script)
            self.lab.spread(1, 2)
            self.wait_authors(2, [path], list(wanted))

    def work(self, task, user, path, text):
        self.lab[1].run("perl", "-e", WORKER, title(task, user), MOUNT + "/" + path, text)


class ThreeNodes(AuthorsTest):
    def everyday_programs(self):
        self.wait_authors(2, ["corosync.conf"], [author("cfsd")])
        self.check("echo 1 >a", "a", author("sh"))
        self.check("seq 3 >>a", "a", author("sh"))
        self.check(LOGIN + "printf '1d\\nw\\n' | ed -s a", "a", author("ed", "www-data"))
        self.check("echo 54321 >/proc/self/loginuid; sed -i 1ix a", "a", author("sed", "54321"))
        self.check("cp a b; chmod 600 b", "b", author("cp"))
        self.check("truncate -s 1 b", "b", author("truncate"))
        self.check("mv b c", MOUNT, author("mv"), author("mv"))
        self.check("mkdir d; cp a d; mv d e", "e", author("mv"))
        self.check("rm c", "c", author("rm"))
        self.lab[1].run("sh", "-ec",
                        "printf '#!/bin/sh\\ndate >/etc/pve/a\\n' >/run/nightly-clean-up.sh; chmod +x /run/nightly*")
        self.check(LOGIN + "/run/nightly-clean-up.sh", "a", author("nightly-clean-u", "www-data"))
        self.assertEqual(len(self.changes(2, "-by", "nightly-clean-up.sh")), 1)
        self.check("set -C; echo left >left.tmp.$$; sleep 2", MOUNT, author("sh"))
        self.check("%s revert a" % harness.PVECM, "a", author("pvecm revert"))
        self.check("%s backup /run/saved; echo 2 >a; %s restore -yes /run/saved a" % (harness.PVECM, harness.PVECM),
                   "a", author("pvecm restore"), author("sh"))
        self.check("printf 'o\\033[2J\\nd\\377' >/proc/self/comm; echo 3 >a", "a", author("o\033[2J\nd\ufffd"))
        self.assertRegex(self.lab[2].pvecm("log", "a", "-limit", "1"), r"a@\d+  \(2 bytes\)  by root, o\\x1b\[2J\\x0ad")

    def write_from_outside(self, text):
        """This process has no number in the pid namespace of cfsd."""
        root = "/proc/%s/root" % self.lab.holder("node1")
        with open(root + MOUNT + "/a", "w") as file:
            file.write(text)

    def a_caller_from_outside_is_unknown(self):
        self.write_from_outside("outside")
        self.assertRegex(self.lab[1].pvecm("log", "a", "-limit", "1"), r"\(7 bytes\)  by unknown\n")

    def proxmox(self):
        self.lab[1].in_mount("mkdir -p nodes/node1/qemu-server nodes/node2/qemu-server firewall")
        self.work("qmcreate", "anna@pve", GUEST, "memory: 0\n")
        self.lab[1].in_mount("python3 -c \"%s\" %s %s" % (DAEMON, os.path.dirname(files.__file__), PASSWORD))
        self.lab.spread(1, 2, 3)
        daemon = "pvedaemon worke"
        self.wait_authors(2, [], [*[author(daemon)] * 3, author(daemon, user="ops@pve!token"), author("sh"),
                                  author("task UPID:node1", user="anna@pve", task="qmcreate")])
        self.lab[1].run("perl", "-e", WORKER, "task UPID:node1 -password " + PASSWORD, MOUNT + "/forged", "x")
        self.lab[1].in_mount("sh -c 'echo 1 >firewall/100.fw' %s; mv %s nodes/node2/qemu-server" % (PASSWORD, GUEST))
        self.lab.spread(1, 2, 3)
        self.wait_authors(2, ["forged"], [author("task UPID:node1")])
        self.assertIn("  by anna@pve, task qmcreate\n", self.lab[2].pvecm("log", "-guest", "100"))
        for node in 1, 2:
            self.assertNotIn(PASSWORD, self.lab[node].pvecm("log", "-limit", "0", "-json") + self.lab[node].cfsd.log())
            self.assertEqual(self.lab[node].run("grep", "-rl", PASSWORD, STATE, check=False), "")

    def questions_combine(self):
        def actions(*words):
            return [change["action"] + " " + change["path"] for change in self.changes(3, *words)]
        self.wait_authors(3, [], [author("mv")])
        self.assertEqual(actions("-guest", "100"), [
            "moved-here /nodes/node2/qemu-server/100.conf", "moved-away /" + GUEST, "created /firewall/100.fw",
            *["changed /" + GUEST] * 3, "created /" + GUEST])
        self.assertEqual(actions("-guest", "100", "-by", "ops@pve", "-since", "1h", "nodes"), ["changed /" + GUEST])
        self.assertEqual(actions("-by", "qmcreate"), actions("-by", "anna"))
        self.assertEqual(actions("-since", "yesterday", "-until", "today"), actions())
        self.assertEqual(self.lab[3].pvecm("log", "c", "-until", "1d"), "No such changes are recorded.\n")
        self.assertIn("has no history", self.lab[3].pvecm("log", "typo", "-since", "1d", status=1))
        self.assertEqual(actions("-since", "-1h", "-until", "now"), actions())
        self.assertIn("is no time. Examples: 2027-01-05", self.lab[3].pvecm("log", "-since", "last night", status=255))
        self.assertIn("is before -since", self.lab[3].pvecm("log", "-since", "1h", "-until", "2h", status=255))

    def sixteen_programs_at_once(self):
        self.lab[1].in_mount("mkdir crowd; python3 -c \"%s\"" % CROWD)
        self.lab.spread(1, 2, 3)
        wait_for("all authors", lambda: all(change["author"] for change in self.changes(3, "crowd")), 10)
        changes = self.changes(3, "crowd")
        self.assertEqual(len(changes), 16 * 3 * 2)
        self.assertEqual([change["author"] for change in changes],
                         [author("writer%d" % (change["size"] - 1)) for change in changes])

    def a_script_asks_at_once(self):
        """Only a very busy machine may take longer than pvecm waits."""
        script = "for i in $(seq 20); do echo $i >quick; done; %s log quick -node node2 -limit 1" % harness.PVECM
        self.assertLess(sum("by unknown" in self.lab[1].in_mount(script) for _ in range(6)), 3)

    def the_authors_node_is_dead(self):
        self.lab[1].in_mount("for i in $(seq 30); do echo $i >a; done; kill $(pgrep -x cfsd)")
        wait_for("the end of cfsd", lambda: self.lab[1].cfsd.pid() is None, 10)
        self.wait_authors(3, ["a"], [author("sh")] * 30)
        self.lab[2].in_mount("rm a")
        self.lab[1].mount()
        self.lab.wait_writable([1], 20)
        self.lab[1].in_mount("cp e/a a")
        self.wait_authors(1, ["a", "-node", "01"], [author("cp"), None, author("sh")])
        self.wait_authors(1, ["a"], [author("cp"), author("rm"), author("sh")])
        self.wait_authors(3, ["a"], [author("cp")])
        self.lab[1].cfsd.kill()
        self.lab[3].cfsd.stop()
        self.lab[3].mount()
        self.wait_authors(3, ["a"], [author("cp"), author("rm"), author("sh")])

    def test_authors(self):
        self.cluster(3, UDPU)
        self.everyday_programs()
        self.a_caller_from_outside_is_unknown()
        self.proxmox()
        self.questions_combine()
        self.sixteen_programs_at_once()
        self.a_script_asks_at_once()
        self.the_authors_node_is_dead()

    def moment(self):
        """A time after all changes so far, which has come."""
        now = int(self.lab[1].run("sh", "-ec", "date +%s"))
        wait_for("the next second", lambda: int(self.lab[1].run("sh", "-ec", "date +%s")) > now, 5)
        return self.lab[1].run("sh", "-ec", "date -d @%d '+%%F %%T'" % (now + 1)).strip()

    def test_a_diff_names_what_it_cannot_show(self):
        lab = self.cluster(3, UDPU)
        lab[1].in_mount("mkdir -p d priv; for f in d/edited d/removed undone closed old priv/key; do echo 1 >$f; done")
        since = self.moment()
        self.assertIn("Nothing differs from " + since, lab[1].pvecm("diff", "-since", since))
        lab[3].cfsd.stop()
        lab[1].in_mount("""echo 2 >d/edited; echo 3 >d/edited; rm d/removed; echo 4 >d/new; echo 2 >undone
            echo 1 >undone; echo 5 >brief; rm brief; echo secret >priv/key; : >empty; sleep 2; chmod 600 closed
            mv old moved""")

        def diff(node, *words):
            found = json.loads(lab[node].pvecm("diff", "-json", "-since", since, *words))
            return ({each["to"]["path"]: each["diff"].split("@@\n")[1] for each in found["files"]},
                    {each["path"]: each["reason"] for each in found["not_shown"]})
        below = {"/d/edited": "-1\n+3\n", "/d/new": "+4\n", "/d/removed": "-1\n"}
        self.assertEqual(diff(2), ({**below, "/old": "-1\n", "/moved": "+1\n"},
                                   {"/closed": "mode", "/empty": "empty", "/priv/key": "priv"}))
        self.assertEqual(diff(2, "d"), (below, {}))
        self.assertEqual(diff(2, "d/new"), ({"/d/new": "+4\n"}, {}))
        text = lab[2].pvecm("diff", "-since", since)
        self.assertRegex(text, r"(?s)^--- d/edited@\d+\n\+\+\+ d/edited@.*keeps no old content:\n    priv/key\n$")
        self.assertNotIn("secret", text)
        self.assertIn("has no changes from before", lab[2].pvecm("diff", "-since", "1w"))
        lab[3].mount()
        lab.wait_writable([3], 20)
        self.assertEqual(diff(3, "d", "-node", "node3"), (below, dict.fromkeys(below, "gap")))
        self.assertEqual(diff(3, "moved", "-node", "node3"), ({}, {"/moved": "gap"}))
        self.assertEqual(diff(3), diff(2))
        self.assertEqual(diff(3, "-node", "node1"), diff(2))
        lab[2].cfsd.stop()
        lab[2].shell("rm %s/history.db*" % STATE)
        lab[2].mount()
        lab.wait_writable([2], 20)
        self.assertEqual(diff(2, "d", "-node", "node2"), ({}, {"/d/edited": "gap", "/d/new": "gap"}))
        self.assertEqual(diff(2, "d"), (below, {}))
        self.assertIn("name a file", lab[1].pvecm("diff", status=255))
        self.assertIn("without @N", lab[1].pvecm("diff", "-since", "1h", "moved@3", status=255))

    def run_release(self, node, programs):
        self.lab[node].cfsd.stop()
        self.lab.programs[node] = programs
        self.lab[node].mount()
        self.lab.wait_status([1, 2, 3], writable=True, synced=[1, 2, 3])

    @harness.long_only
    def test_beside_the_last_release_and_back(self):
        released = harness.released()
        lab = self.cluster(3, UDPU)
        self.check("echo 1 >a", "a", author("sh"))
        self.run_release(2, released)
        lab[3].shell("rm %s/history.db*" % STATE)
        self.run_release(3, released)
        lab[3].in_mount("mkdir firewall; echo 1 >firewall/100.fw; echo 2 >firewall/100.fw")
        listed = json.loads(lab[3].run(released + "/pvecm", "log", "-json", "firewall"))["changes"]
        self.run_release(3, harness.BIN)
        self.assertEqual(len(listed), 2)
        self.assertEqual(self.changes(3, "-guest", "100", "-since", "1h"), listed)
        self.write_from_outside("0\n")
        lab.spread(1, 2)
        lab[2].in_mount("echo 2 | dd of=a")
        lab.spread(2, 1)
        lab[1].in_mount("echo 3 | tee a; echo 1 >b")
        for node in 1, 2:
            self.wait_authors(node, ["a"], [author("tee"), author("dd"), None, author("sh")])
        self.wait_authors(3, ["a"], [author("tee"), author("dd"), None])
        self.assertIn("Some changes have no known author", lab[1].pvecm("log", "-by", "sed", "a"))
        self.assertTrue(json.loads(lab[1].pvecm("log", "-json", "-by", "sed", "a"))["unknown_authors"])
        self.assertNotIn("no known author", lab[1].pvecm("log", "-by", "sed", "b"))
        lab.spread(1, 2)
        for node in "1", "2":
            self.assertEqual(lab[2].run(released + "/pvecm", "log", "a", "-node", node).count(" a@"), 4)
        self.assertEqual(self.changes(1, "-node", "2", "-until", "1h"), [])
        self.assertRegex(lab[1].pvecm("diff", "-node", "2", "-since", "1h", "a"), r"\n\+3\n")
        lab[2].run(released + "/pvecm", "revert", "a")
        self.assertEqual(lab[2].read("a"), "2\n")
        self.assertNotRegex(lab[2].cfsd.log(), "history|ignoring|malformed")
        self.run_release(2, harness.BIN)
        self.wait_authors(2, ["a", "-since", "1h", "-node", "2"],
                          [author("pvecm revert"), author("tee"), author("dd"), None, author("sh")])
        lab[2].pvecm("revert", "a")
        self.assertEqual(lab[2].read("a"), "3\n")


class OneNode(AuthorsTest):
    def setUp(self):
        super().setUp()
        self.configured(1, UDPU)

    def test_a_stored_history_keeps_its_authors(self):
        fixture = os.path.join(harness.SOURCE, "tests", "data", "history_authors")
        self.lab[1].shell("mkdir %s; cp %s/history.db* %s" % (STATE, fixture, STATE))
        self.lab[1].mount("-l", "--history-days", "36500")
        changes = self.changes(1, "-guest", "100")
        self.assertEqual([change["author"] for change in changes],
                         [author("rm"), author("sed", "www-data"),
                          author("task UPID:node1", user="ops@pve", task="qmcreate")])
        self.assertEqual(self.lab[1].pvecm("show", "%s@%d" % (GUEST, changes[1]["version"])), "memory: 1024\n")

    def test_a_title_that_cannot_be_read_delays_nothing(self):
        self.lab[1].run("sh", "-ec", "mkdir -p /run/other/etc/pve")
        self.lab.lab("start", "1", "other", files.CFSD, "-f", "-l", "--root", "/run/other")
        harness.wait_text("the log of the other cfsd", lambda: self.lab.log_of("other"), " is mounted")
        other = str(self.lab[1].cfsd.pid())
        self.lab[1].run("sh", "-ec", "seq 1000 >/run/other/etc/pve/page")
        self.lab[1].mount("-l")
        self.addCleanup(self.lab[1].run, "kill", "-%d" % signal.SIGCONT, other)
        worker = self.lab[1].popen("python3", "-c", HUNG_WORKER, other)
        self.assertTrue(select.select([worker.stdout], [], [], 60)[0], "the worker's writes hang")
        if (said := worker.stdout.readline()) != "written\n":
            self.fail(said + worker.stdout.read())
        self.work("qmdestroy", "ops@pve", "other", "x")
        self.wait_authors(1, ["other"], [author("task UPID:node1", user="ops@pve", task="qmdestroy")])
        self.wait_authors(1, ["hung39"], [author("task UPID:node1")])
        ours = self.lab[1].run("sh", "-ec", "cat /run/cfsd.pid").strip()
        self.assertEqual(self.lab[1].run("sh", "-ec", "ls -l /proc/%s/fd" % ours).count("/cmdline"),
                         1)  # one read still hangs
        self.assertLess(float(self.lab[1].run("python3", "-c", files.STOPPER, ours)), 5)


if __name__ == "__main__":
    unittest.main()
