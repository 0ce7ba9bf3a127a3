"""./quickstart without privileges: as whoever runs this test, and as other users beside a real node."""

import glob
import os
import shutil
import signal
import socket
import subprocess
import tempfile
import time
import unittest
from pathlib import Path

import harness
from lab import ClusterTest

NOBODY = ["setpriv", "--reuid=65534", "--regid=65534", "--clear-groups"]
# Docker's default capabilities.
CONTAINER = ["setpriv", "--bounding-set=-all,+chown,+dac_override,+fowner,+fsetid,+kill,+setgid,+setuid,+setpcap,"
             "+net_bind_service,+net_raw,+sys_chroot,+mknod,+audit_write,+setfcap"]


def folder(test):
    path = Path(tempfile.mkdtemp(prefix="quorate-", dir="/tmp")).resolve()
    test.addCleanup(shutil.rmtree, path)
    return path


def prebuilt(test):
    """A copy of the scripts, with the programs of this build. In its `tools`, cmake does nothing and sudo refuses."""
    tree = folder(test)
    subprocess.run(["cp", "-r", "--parents", "quickstart", "packaging", "tests/support", tree], cwd=harness.SOURCE,
                   check=True)
    (tree / "build/bin").mkdir(parents=True)
    for program in "totemd", "cfsd", "local_client":
        shutil.copy(harness.client(program), tree / "build/bin")
    (tree / "tools").mkdir()
    for name, script in (("cmake", '[ "$1" != --version ] || echo 4.4'), ("c++", "echo 16"),
                         ("sudo", "echo sudo refuses >&2; exit 1")):
        (tree / "tools" / name).write_text("#!/bin/sh\n%s\n" % script)
        (tree / "tools" / name).chmod(0o755)
    return tree


def left_behind(state):
    """Files, buffers, mounts and processes."""
    found = glob.glob("%s*" % state) + glob.glob("/dev/shm/qb-*/*@%s:*" % str(state).replace("/", ":"))
    for path in ["/proc/self/mounts", *glob.glob("/proc/[0-9]*/cmdline")]:
        try:
            found += [path] if bytes(state / "node") in Path(path).read_bytes() else []
        except OSError:
            pass  # it has ended
    return found


class AsCaller(unittest.TestCase):
    def setUp(self):
        self.tree = Path(harness.SOURCE) if harness.BUILD == os.path.join(harness.SOURCE, "build") else prebuilt(self)
        self.state = folder(self) / "local"
        self.env = dict(os.environ, QUORATE_LOCAL=str(self.state), PATH="%s/tools:%s" % (self.tree, os.environ["PATH"]))
        with socket.socket(type=socket.SOCK_DGRAM) as probe:
            probe.bind(("127.0.0.1", 0))
            self.port = probe.getsockname()[1]
        # No cleanup runs when a signal ends the test. The guard is no descendant, so it outlives that signal.
        guard = subprocess.Popen(["setsid", "--fork", "sh", "-c", 'read _ || { "$@" && rmdir "$0"; }',
                                  self.state.parent, *self.command("down")], env=self.env, stdin=subprocess.PIPE,
                                 stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        self.addCleanup(guard.communicate, b"closed\n")
        self.addCleanup(self.quickstart, "down")

    def command(self, *words):
        return [self.tree / "quickstart", "--local", "--port", str(self.port), *words]

    def quickstart(self, *words, status=0):
        done = subprocess.run(self.command(*words), env=self.env, text=True, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, timeout=900)
        self.assertEqual(done.returncode, status, done.stdout)
        return done.stdout

    def pid(self, node):
        return int((self.state / ("node%d/totemd.pid" % node)).read_text())

    def test_demo(self):
        self.quickstart()
        self.assertIn("up already", self.quickstart(status=1))
        self.assertEqual(self.quickstart("status").count("has quorum, members 1 2 3,"), 3)
        self.assertIn(str(self.state / "node2"), self.quickstart("shell", "1"))
        self.assertEqual(os.sched_getscheduler(self.pid(1)), os.sched_getscheduler(0))
        said = self.quickstart("demo")
        self.assertEqual(said.count("delivered 3000 messages"), 3)
        self.assertIn("has no quorum, members 1,", said)
        os.kill(self.pid(1), signal.SIGKILL)
        os.kill(self.pid(2), signal.SIGSTOP)
        self.assertIn("node2: totemd does not answer", self.quickstart("status"))
        self.assertIn("/proc/%d/cmdline" % self.pid(2), left_behind(self.state))
        self.quickstart("down")
        self.assertEqual(left_behind(self.state), [])

    def test_local_files(self):
        self.quickstart()
        if obstacle := (self.state / "fuse-obstacle").read_text():
            self.skipTest(obstacle)
        (self.state / "node1/etc/pve/local/hello").write_text("hello")
        copy = self.state / "node3/etc/pve/nodes/node1/hello"
        harness.wait_for("the file on node 3", lambda: copy.exists() and copy.read_text() == "hello", 60)
        self.assertEqual(copy.stat().st_uid, os.geteuid())

    def test_a_port_that_is_taken_or_wrong_is_refused_before_the_build(self):
        with socket.socket(type=socket.SOCK_DGRAM) as other:
            other.bind(("127.99.1.2", self.port))
            said = self.quickstart(status=1)
        self.assertIn("UDP port %d is taken" % self.port, said)
        self.assertNotIn("building", said)
        self.assertIn("--port 5405: use", self.quickstart("--port", "05405", status=1))
        for port in "5405", "80", "70000", "", "x[$(false)]":
            self.assertIn("use a number from 1024", self.quickstart("--port", port, status=1))
        self.assertEqual(left_behind(self.state), [])

    def test_a_folder_that_it_did_not_make_stays(self):
        self.state.mkdir()
        self.assertIn("is in the way", self.quickstart(status=1))
        self.quickstart("down")
        self.assertTrue(self.state.exists())

    def test_it_starts_again_after_a_reboot_and_ends_without_its_folder(self):
        self.quickstart()
        for file in self.state.glob("node?/*.pid"):
            os.kill(int(file.read_text()), signal.SIGKILL)
        harness.wait_for("the end of the nodes", lambda: "cmdline" not in str(left_behind(self.state)), 60)
        harness.wait_for("a free port", lambda: ":%04X " % self.port not in Path("/proc/net/udp").read_text(), 60)
        self.assertEqual(self.quickstart().count("has quorum, members 1 2 3,"), 3)
        shutil.rmtree(self.state, ignore_errors=True)
        self.quickstart("down")
        self.assertEqual(left_behind(self.state), [])

    def test_an_interrupted_start_leaves_nothing(self):
        with subprocess.Popen(["env", "--default-signal", *self.command()], env=self.env, stdout=subprocess.DEVNULL,
                              start_new_session=True) as child:
            deadline = harness.now() + 900
            while not (self.state / "node1/totemd.pid").exists():  # wait_for would miss so short a start
                self.assertTrue(child.poll() is None and harness.now() < deadline)
                time.sleep(0.001)
            os.killpg(child.pid, signal.SIGINT)
            self.assertNotEqual(child.wait(900), 0)
        self.assertEqual(left_behind(self.state), [])


class OnALabMachine(ClusterTest):
    def play(self, user, *words, fuse):
        """What ./quickstart and its demo print on a machine with a real node, which must notice nothing."""
        lab = self.machines(1, networks=1)
        lab.form()
        lab.wait_writable([1])
        tree = prebuilt(self)
        lab[1].shell("chown -R 65534 %s; mknod -m %s /run/fuse c 10 229; mount --bind /run/fuse /dev/fuse"
                     % (tree, "666" if fuse else "600"))
        state = tree / "local"

        def quickstart(*words):
            return lab[1].succeed(*user, "env", "QUORATE_LOCAL=%s" % state, "PATH=%s/tools:/usr/bin:/bin" % tree,
                                  "sh", "-c", '"$@" 2>&1', "sh", str(tree / "quickstart"), *words)

        def real_node():
            return lab[1].shell("""pgrep -x 'totemd|cfsd'; cat /proc/mounts /etc/corosync/corosync.conf; ls -R /etc/pve
                                   ls /dev/shm/*/ | grep @ || true; pvecm status | grep -E 'Ring ID|Quorate'""")

        before = real_node()
        said = quickstart(*words) + quickstart("demo")
        if "no filesystem" not in said:
            said += lab[1].succeed(*user, "stat", "-c", "owner %u", str(state / "node2/etc/pve/quickstart-demo"))
        self.assertNotEqual(real_node(), before)
        quickstart("down")
        harness.wait_for("the machine as it was", lambda: real_node() == before, 60)
        self.assertEqual(left_behind(state), [])
        self.assertNotIn("127.99.", lab[1].totemd.log())
        lab.wait_writable([1])
        return said

    def test_a_user_with_fuse(self):
        said = self.play(NOBODY, fuse=True)
        self.assertRegex(said, "(?s)Root is needed to.*sudo refuses.*loopback addresses.*building")
        self.assertIn("node2 reads: node 2 is dead", said)
        self.assertIn("owner 65534", said)

    def test_a_user_without_fuse(self):
        said = self.play(NOBODY, "--local", fuse=False)
        self.assertNotIn("sudo", said)
        self.assertRegex(said, "(?s)no filesystem: /dev/fuse cannot be opened.*building.*totem-sim run")

    def test_root_in_a_container(self):
        said = self.play(CONTAINER, fuse=True)
        self.assertRegex(said, "(?s)forbids new namespaces.*does not permit a FUSE mount.*building")

    def test_root(self):
        self.assertIn("owner 0", self.play([], "--local", fuse=True))


if __name__ == "__main__":
    unittest.main()
