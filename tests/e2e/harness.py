"""A cluster of real daemons in the lab, and conditions to wait for.

Every wait has a deadline and says what it waited for; nothing sleeps and hopes. The daemon of each node
is ours or Debian's corosync, so the same test can run on either and on a mixture.

The programs are those of build/, or of $QUORATE_BUILD: with build-asan what a sanitizer says of any of them
fails the test.
"""

import glob
import os
import random
import re
import select
import shutil
import signal
import subprocess
import tempfile
import time
import unittest

SOURCE = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
BUILD = os.path.abspath(os.environ.get("QUORATE_BUILD", os.path.join(SOURCE, "build")))
LAB = os.path.join(SOURCE, "tests", "support", "lab")
BUILD_RELEASED = os.path.join(SOURCE, "tests", "support", "build-released")
LAST_RELEASE = "427ce71"  # 0.13.0
PEER = os.path.join(BUILD, "peer")
BIN = os.path.join(BUILD, "bin")
PVECM = os.path.join(BIN, "pvecm")
# Of a build with sanitizers: a library may be preloaded before theirs.
os.environ.setdefault("ASAN_OPTIONS", "verify_asan_link_order=0")
PEER_ENV = ["env", "LD_LIBRARY_PATH=" + os.path.join(PEER, "libs")]

# After KeyboardInterrupt, Python would wait for a test's threads. Each lab goes down when this process has ended.
if signal.getsignal(signal.SIGINT) is signal.default_int_handler:
    signal.signal(signal.SIGINT, signal.SIG_DFL)

OURS = "totemd"
PEERS = "corosync"

# The full sizes of every test, as ./check --long wants them.
FULL = os.environ.get("QUORATE_FULL") == "1"
# Decorator for a case or a class that ./check leaves to ./check --long.
long_only = unittest.skipUnless(FULL, "only in ./check --long")
# (transport, secauth) of all rings that there are.
CELLS = [("udpu", False), ("udp", False), ("udpu", True), ("udp", True)]
# The assertions of unittest, for functions outside a test's class.
checks = unittest.TestCase()


def runs_alone(test):
    """Decorator for a case or a class that judges time: ./check --release runs nothing beside it."""
    test.runs_alone = True
    return test


def busy(test):
    """Decorator for a case or a class that computes more than it waits: ./check --release gives it a processor."""
    test.busy = True
    return test


def cell_name(transport, secauth):
    return transport + (" sealed" if secauth else "")


def client(name):
    """Path of one of the programs of tests/clients."""
    return os.path.join(BIN, name)


def library(name):
    """Path of one of the libraries to preload of tests/clients."""
    path = os.path.join(BUILD, "tests", "clients", "lib%s.so" % name)
    os.stat(path)  # the loader would go on without it, and the fault would never happen
    return path


def now():
    """Seconds of the clock whose milliseconds the programs print."""
    return time.monotonic()


def record(test, case, figures):
    """One row of the table that is printed at the end of a full run."""
    row = "%-14s %-28s %s" % (test, case, figures)
    print(row, flush=True)
    if "QUORATE_TABLE" in os.environ:
        with open(os.environ["QUORATE_TABLE"], "a") as table:
            table.write(row + "\n")


def wait_for(what, condition, seconds):
    """Polls `condition` until it gives something true; fails with `what` after `seconds`."""
    deadline = time.monotonic() + seconds
    while True:
        began = time.monotonic()
        value = condition()
        if value:
            return value
        if time.monotonic() > deadline:
            raise AssertionError("not within %s s: %s" % (seconds, what))
        # A condition that starts programs must leave the processors to what it waits for.
        # The long cases run side by side, so their polls must give way further.
        waited = began - (deadline - seconds)
        time.sleep(min(max(0.02, 4 * (time.monotonic() - began)), max(0.15, waited / 6), 2 if FULL else 0.5,
                       max(0.02, deadline - time.monotonic())))


def wait_text(where, read, wanted, seconds=15):
    """Until `read()` holds `wanted`, a text or a compiled pattern. Daemons log from a thread of its own,
    so a line may come later than what it tells of."""
    pattern = re.escape(wanted) if isinstance(wanted, str) else wanted
    wait_for("%r in %s" % (wanted, where), lambda: re.search(pattern, read()), seconds)


def unpack_peer():
    subprocess.run([os.path.join(SOURCE, "packaging", "unpack-peer"), PEER], check=True)


def released(commit=LAST_RELEASE, optimised=False):
    """The directory with the programs of a release, which are built at the first call. Only optimised ones are a
    baseline for measurements."""
    return subprocess.check_output([BUILD_RELEASED, *["--optimised"] * optimised, commit], text=True).strip()


class Cluster:
    """`daemons` names the daemon of each node in order; node ids and addresses count from 1.

    `token` in ms; None: what a file without the option gives."""

    def __init__(self, daemons, transport="udpu", secauth=False, token=1000, totem="", quorum="",
                 ipv6=False, realtime=False, logging="", strangers=0, networks=1):
        self.daemons = dict(enumerate(daemons, 1))
        self.transport, self.secauth, self.token = transport, secauth, token
        self.totem, self.quorum, self.ipv6 = totem, quorum, ipv6
        self.realtime, self.logging = realtime, logging
        self.networks = list(range(networks))  # those that conf() lists
        self.programs = {}  # by node: the directory of its totemd and cfsd, if not BIN
        self.peer_command = PEER_ENV + [os.path.join(PEER, "usr/sbin/corosync")]
        self.node_env = {}  # NAME=value words for the daemon of a node
        self.hostile = False  # somebody sends malformed frames, and may be accused of it
        self.breaks_invariants = False  # the test gives a daemon a state that only a bug could
        self.state = tempfile.mkdtemp(prefix="quorate-lab-")
        self.closed = False
        self.children = []
        # No cleanup runs when a signal ends the test. The guard is no descendant, so it outlives that signal.
        watched, self.guard = os.pipe()
        subprocess.run(["setsid", "--fork", LAB, "guard"], env=dict(os.environ, QUORATE_LAB=self.state), check=True,
                       stdin=watched, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        os.close(watched)
        unpack_peer()
        self.lab("up", str(len(daemons) + strangers), str(networks))
        for node in self.nodes():
            self.write_files(node)

    # ---- the lab ---------------------------------------------------------------------------

    def nodes(self):
        return sorted(self.daemons)

    def lab(self, *words, **options):
        env = dict(os.environ, QUORATE_LAB=self.state)
        command = [LAB, *words]
        if words[0] == "run":  # the same without a shell, since tests poll with it
            with open(os.path.join(self.state, "node%s.pid" % words[1])) as pid:
                command = ["nsenter", "-t", pid.read().strip(), "-n", "-m", "-p", "-u", "-i", "--", *words[2:]]
        # Linux shares the processors among sessions. Each daemon has one, and all tests of a run have one together.
        options.setdefault("start_new_session", words[0] not in ("up", "down"))
        return subprocess.run(command, env=env, check=options.pop("check", True), **options)

    def run(self, node, *command, check=True, timeout=30):
        """Output of `command` on machine `node`."""
        done = self.lab("run", str(node), *command, check=False, timeout=timeout, errors="replace",
                        stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        if check and done.returncode != 0:
            raise AssertionError("%s on node %s: exit %s\n%s" %
                                 (command, node, done.returncode, done.stdout))
        return done.stdout

    def run_on_files(self, node, command, directory, names):
        """The output for all these files. Each hundred has its own deadline, so that their number does not matter."""
        paths = ["%s/%s" % (directory, name) for name in names]
        return "".join(self.run(node, command, *paths[at:at + 100]) for at in range(0, len(paths), 100))

    def popen(self, node, *command, stdin=None, own_share=False):
        """With `own_share`, the program gets as much of a busy machine as a daemon does."""
        child = subprocess.Popen([LAB, "run", str(node), *command], text=True, stdin=stdin,
                                 env=dict(os.environ, QUORATE_LAB=self.state), start_new_session=own_share,
                                 stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        self.children.append(child)
        return child

    def close(self):
        for child in self.children:
            if child.poll() is None:
                child.kill()
            child.wait()
            child.stdout.close()
        self.lab("down", check=False)
        if not self.closed:
            os.write(self.guard, b"closed\n")
            os.close(self.guard)
        self.closed = True
        said = self.sanitizers_said() or self.accusations() or self.broken_invariants()
        shutil.rmtree(self.state, ignore_errors=True)
        if said:
            raise AssertionError(said)

    def sanitizers_said(self):
        """Of any program that ran here: what was found in it."""
        for path in glob.glob(os.path.join(self.state, "log", "*.log")):
            with open(path, errors="replace") as file:
                text = file.read()
            found = re.search(r"^.*(ERROR: \w+Sanitizer|: runtime error: )", text, re.M)
            if found:
                return "%s:\n%s" % (os.path.basename(path), text[found.start():][:6000])
        return None

    def accusations(self):
        """Of correct members: none of them sends what another must refuse."""
        if self.hostile:
            return None
        done = subprocess.run(["grep", "-rhs", "Malformed frame", os.path.join(self.state, "log")],
                              text=True, stdout=subprocess.PIPE)
        return done.stdout

    def broken_invariants(self):
        """That a daemon has logged. It goes on, so the test may not have noticed."""
        if self.hostile or self.breaks_invariants:
            return None
        done = subprocess.run(["grep", "-rsi", "broken invariant: ", os.path.join(self.state, "log")],
                              text=True, stdout=subprocess.PIPE)
        return done.stdout

    # ---- configuration -----------------------------------------------------------------------

    def address(self, node, network=0):
        if self.ipv6:
            return "fd99:%s:%d" % ("%d:" % network if network else "", node)
        return "10.99.%d.%d" % (network, node)

    def conf(self):
        lines = ["totem {", "  version: 2", "  cluster_name: lab",
                 "  transport: " + self.transport]
        if self.token is not None:
            lines.append("  token: %d" % self.token)
        if self.secauth:
            lines.append("  secauth: on")
        if self.ipv6:
            lines.append("  ip_version: ipv6")
        lines += ["  " + line for line in self.totem.splitlines()]
        lines += ["}", "nodelist {"]
        for node in self.nodes():
            lines.append("  node {")
            lines += ["    ring%d_addr: %s" % (k, self.address(node, k)) for k in self.networks]
            lines += ["    name: node%d" % node, "    nodeid: %d" % node, "  }"]
        lines += ["}", "quorum {", "  provider: corosync_votequorum"]
        lines += ["  " + line for line in self.quorum.splitlines()]
        lines += ["}", "system {", "  sched_rr: " + ("yes" if self.realtime else "no"), "}",
                  "logging {", "  to_stderr: yes", "  to_syslog: no", "  timestamp: hires"]
        lines += ["  " + line for line in self.logging.splitlines()]
        lines += ["}", ""]
        return "\n".join(lines)

    def write(self, node, path, text, mode="644"):
        self.lab("run", str(node), "sh", "-c", "cat >%s && chmod %s %s" % (path, mode, path),
                 input=text.encode())

    def write_files(self, node):
        self.write(node, "/etc/corosync/corosync.conf", self.conf())
        if self.secauth:
            self.write(node, "/etc/corosync/authkey", "quorate test key " * 16, "400")

    # ---- daemons ------------------------------------------------------------------------------

    def program(self, node, name):
        return os.path.join(self.programs.get(node, BIN), name)

    def start(self, *nodes):
        for node in nodes or self.nodes():
            if self.daemons[node] == OURS:
                command = ["env", *self.node_env.get(node, []), self.program(node, "totemd"), "-f"]
            else:
                command = [*self.peer_command, "-f"]
            self.lab("start", str(node), "daemon%d" % node, *command)

    def pid(self, node):
        """The daemon's pid as machine `node` sees it, or None."""
        text = self.run(node, "pgrep", "-x", self.daemons[node], check=False).split()
        return int(text[0]) if text else None

    def signal(self, node, number):
        self.run(node, "kill", "-%d" % number, str(self.pid(node)))

    def kill(self, node):
        self.signal(node, signal.SIGKILL)
        wait_for("death of the daemon of node %d" % node, lambda: self.pid(node) is None, 5)

    def stop(self, node):
        self.signal(node, signal.SIGTERM)
        wait_for("end of the daemon of node %d" % node, lambda: self.pid(node) is None, 10)

    def memory_kb(self, node):
        """Kilobytes that the daemon holds, and held at most."""
        text = self.run(node, "cat", "/proc/%d/status" % self.pid(node))
        return tuple(int(re.search(r"^%s:\s+(\d+) kB" % name, text, re.M).group(1))
                     for name in ("VmRSS", "VmHWM"))

    def memory(self, node):
        """The same in megabytes."""
        return tuple(kb // 1024 for kb in self.memory_kb(node))

    def end(self, node, program):
        """Kills every process of that name on machine `node`."""
        self.run(node, "pkill", "-KILL", "-x", program[:15], check=False)

    def log_of(self, name):
        """What a program that was started under `name` has written."""
        with open(os.path.join(self.state, "log", name + ".log"), errors="replace") as file:
            return file.read()

    def log(self, node):
        return self.log_of("daemon%d" % node)

    def wait_log(self, node, wanted, seconds=15):
        wait_text("the log of node %d" % node, lambda: self.log(node), wanted, seconds)

    def rings_formed(self, node):
        """How many memberships the node has logged, up to its present one."""
        self.wait_log(node, "A new membership (%s)" % self.members(node)[1])
        return self.log(node).count("A new membership")

    # ---- what clients see ------------------------------------------------------------------------

    def tool(self, node, name, *words, check=False):
        """Output of one of Debian's unmodified tools on machine `node`."""
        return self.run(node, *PEER_ENV, os.path.join(PEER, "usr/sbin", name), *words, check=check)

    def dump_state(self, node):
        """Makes one of our daemons, if it lives, write what it has counted into its log."""
        if self.daemons[node] == OURS and self.pid(node):
            seen = self.log(node).count("frames in use")
            self.signal(node, signal.SIGUSR2)
            wait_for("the state of node %d" % node,
                     lambda: self.log(node).count("frames in use") > seen, 2)

    def members(self, node):
        """(quorate, ring id, member ids) as corosync-quorumtool prints them; None when it cannot.
        The quorum device, which stands there as node 0, is no member."""
        text = self.tool(node, "corosync-quorumtool", "-s")
        quorate = re.search(r"^Quorate:\s+(\w+)", text, re.M)
        ring = re.search(r"^Ring ID:\s+(\S+)", text, re.M)
        if not quorate or not ring:
            return None
        table = text.split("Membership information")[-1]
        ids = tuple(int(line.split()[0]) for line in table.splitlines()
                    if re.match(r"^\s+[1-9]\d*\s+\d+\s", line))
        return quorate.group(1) == "Yes", ring.group(1), ids

    def wait_members(self, nodes, seconds, quorate=True):
        """Waits until all of `nodes` see exactly each other on one ring."""
        nodes = tuple(sorted(nodes))

        def agreed():
            seen = [self.members(node) for node in nodes]
            if any(view is None for view in seen) or len({view[1] for view in seen}) != 1:
                return None
            return all(view[0] == quorate and view[2] == nodes for view in seen)
        try:
            wait_for("nodes %s on one ring" % (nodes,), agreed, seconds)
        except AssertionError as error:
            # A daemon that answers nobody has said something else.
            views = {node: self.members(node) or self.log(node)[-500:] for node in nodes}
            raise AssertionError("%s\n%s" % (error, views)) from None

    def load(self, node, members, send, expect, sizes=(64, 64), deadline=60, trace=None,
             rate=0, senders=(), own_share=False):
        command = [os.path.join(BIN, "cpg_load"), "--members", str(members), "--send", str(send),
                   "--expect", str(expect), "--size", str(sizes[0]), str(sizes[1]),
                   "--deadline", str(deadline), "--seed", str(node), "--rate", str(rate)]
        command += ["--from", ",".join(map(str, senders))] if senders else []
        return self.popen(node, *command, *(["--trace", trace] if trace else []), own_share=own_share)


def finish(children, seconds):
    """Waits for load programs; gives their outputs, fails as soon as one of them does."""
    said = {child: b"" for child in children}

    def listen(child):
        """Or it would wait at a full pipe: libcpg prints a line whenever it tries a part again."""
        while select.select([child.stdout], [], [], 0)[0] and (
                more := os.read(child.stdout.fileno(), 65536)):
            said[child] += more

    def over():
        codes = [child.poll() for child in children]
        for child in children:
            listen(child)
        return all(code is not None for code in codes) or any(codes)
    wait_for("end of the load programs", over, seconds)
    # Those that still run when one failed end with their machine.
    outputs = [child.communicate()[0] + said[child].decode()
               for child in children if child.returncode is not None]
    failed = [child.returncode for child in children if child.returncode]
    if failed:
        raise AssertionError("load programs: exit %s\n%s" % (failed, "\n".join(outputs)))
    return outputs


def orders(outputs):
    return {line for text in outputs for line in text.splitlines() if line.startswith("delivered")}


def seed():
    """QUORATE_SEED, or a new one; printed, so that a failure can be tried again."""
    value = int(os.environ.get("QUORATE_SEED", "0")) or random.SystemRandom().randrange(1, 10**9)
    print("QUORATE_SEED=%d" % value, flush=True)
    return value


def failed(test):
    """Whether `test`, which is being cleaned up, or a subtest of it has failed."""
    result = test._outcome.result
    return any(test in (each, getattr(each, "test_case", None))
               for each, _ in result.failures + result.errors)


class LabTest(unittest.TestCase):
    def cluster(self, *words, **options):
        cluster = Cluster(*words, **options)
        self.addCleanup(cluster.close)
        self.addCleanup(self.show_logs, cluster)
        return cluster

    def show_logs(self, cluster):
        if failed(self) and not cluster.closed:
            for node in cluster.nodes():
                try:
                    cluster.dump_state(node)
                    print("---- log of node %d\n%s" % (node, cluster.log(node)[-20000:]))
                except (OSError, AssertionError) as error:
                    print("---- node %d: %s" % (node, error))
