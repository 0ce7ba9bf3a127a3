"""Writers on every mount of a cluster while daemons die and networks are cut, by one random seed."""

import contextlib
import dataclasses
import json
import os
import random
import signal
import time

import files
import harness
import shell_appends
import write_history
from corosync_conf import UDPU
from harness import checks, wait_for

QUICK = dataclasses.replace(UDPU, token=500)
KINDS = ("totemd", "cfsd")
WRITERS = 16
APPENDS = files.MOUNT + "/appends"
# Prints {path: digest} of what is below the argument, without what the mount makes up.
WALKER = """
import hashlib, json, os, sys
found = {}
for folder, _, names in os.walk(sys.argv[1]):
    for name in names:
        path = os.path.join(folder, name)
        with open(path, 'rb') as file:
            found[os.path.relpath(path, sys.argv[1])] = hashlib.sha256(file.read()).hexdigest()
print(json.dumps(found))
"""


def clock():
    """The writers' clock."""
    return time.clock_gettime_ns(time.CLOCK_MONOTONIC)


def sufficient(nodes, count):
    return 2 * len(nodes) > count or (2 * len(nodes) == count and 1 in nodes)


class Chaos:
    def __init__(self, test, only_shells=False, writer_pause_us=5000, shell_pause=0.05):
        """The test's cluster with writers and appending shells on every node, and nothing wrong yet."""
        self.lab, self.writer_pause_us, self.shell_pause = test.lab, writer_pause_us, shell_pause
        self.seed = harness.seed()
        self.random = random.Random(self.seed)
        self.cuts, self.open_cuts, self.dead, self.story = [], [], set(), []
        self.logs, self.writers = {}, []
        test.addCleanup(self.keep_evidence, test)
        for name in ("", "/shared", "/claims", *("/w%d" % i for i in range(WRITERS))):
            self.lab[1].run("mkdir", files.MOUNT + "/chaos" + name)
        self.start_shells()
        if not only_shells:
            self.start_writers()

    def tell(self, text):
        self.story.append("%.3f %s" % (clock() / 1e9, text))

    def keep_evidence(self, test):
        """Of a test that failed: what was done, and every log, in a directory that stays."""
        if not harness.failed(test):
            return
        kept = "%s-%s-%d" % (self.lab.state.replace("quorate-lab", "quorate-chaos"), "test_" + self.lab.case, self.seed)
        os.makedirs(kept)
        harness.subprocess.run(["cp", "-r", os.path.join(self.lab.state, "log"), kept], check=True)
        for node in self.lab:
            node.run("cp", "-r", files.MOUNT + "/chaos", os.path.join(kept, "files%d" % node), check=False)
        with open(os.path.join(kept, "story"), "w") as file:
            file.write("\n".join(self.story) + "\n")
        print("---- seed %d; logs are kept in %s\n%s" % (
            self.seed, kept, "\n".join(self.story[-40:])), flush=True)

    # ---- writers ---------------------------------------------------------------------------

    def start_shells(self):
        self.lab[1].run("mkdir", APPENDS)
        self.shell_logs = [os.path.join(self.lab.state, "log", "shell%d" % n) for n in self.lab]
        for node, log in zip(self.lab.nodes(), self.shell_logs):
            open(log, "w").close()
            self.writers.append(self.lab[node].popen("sh", "-c", shell_appends.SCRIPT, "sh",
                                                     str(node), APPENDS, log, str(self.shell_pause)))

    def told_to_shells(self):
        told = {}
        for log in self.shell_logs:
            with open(log) as file:
                told.update(shell_appends.read_log(file.read()))
        return told

    def lines_below(self, node, directory):
        script = 'find "$0" -type f -name "lines*" | sort -V | xargs -r cat'
        return self.lab[node].run("sh", "-c", script, directory).splitlines()

    def judge_shells(self, name, saved=()):
        """After the writers' end. `saved`: lines that could be restored."""
        found = {}
        wait_for("equal appends", lambda: found.update({n: self.lines_below(n, APPENDS) for n in self.lab})
                 or all(lines == found[1] for lines in found.values()), 10)
        told = self.told_to_shells()
        violations = shell_appends.violations(told, found[1], saved)
        harness.record("cfsd chaos", name, "%d of %d appends acknowledged, %d of them only saved, %d violations" % (
            sum(told.values()), len(told), len(shell_appends.lost(told, found[1])), len(violations)))
        checks.assertEqual(violations, [], "\n".join(violations[:20]))
        checks.assertGreater(sum(told.values()), 10)

    def start_writers(self):
        nodes = self.lab.nodes()
        first = 0
        for place, node in enumerate(nodes):
            share = WRITERS // len(nodes) + (place < WRITERS % len(nodes))
            self.logs[node] = os.path.join(self.lab.state, "log", "writers%d" % node)
            self.writers.append(self.lab[node].popen(harness.client("file_writer"), files.MOUNT, self.logs[node],
                                                     str(first), str(share), str(self.seed), str(self.writer_pause_us)))
            first += share
        wait_for("writers at work on every node", lambda: all(
            write_history.counts(self.attempts([n]))[write_history.ACKNOWLEDGED] > 5
            for n in nodes), 60)

    @contextlib.contextmanager
    def writers_paused(self):
        def send(name):
            for node in self.lab:
                node.run("pkill", name, "-f", "^(sh|.*/file_writer) ")
        send("-STOP")
        yield
        send("-CONT")
        for writer in self.writers:  # nsenter stops with its child
            writer.send_signal(signal.SIGCONT)

    def stop_writers(self):
        for path in [*self.logs.values(), *self.shell_logs]:
            with open(path + ".stop", "w"):
                pass
        wait_for("the writers' end", lambda: all(w.poll() is not None for w in self.writers), 40)
        for writer in self.writers:
            checks.assertEqual(writer.returncode, 0, writer.stdout.read())

    def attempts(self, nodes=None):
        found = []
        for node in nodes or self.lab.nodes():
            if os.path.exists(self.logs[node]):
                with open(self.logs[node]) as file:
                    text = file.read()
                whole = text[:text.rfind("\n") + 1]
                found += write_history.read_log(node, whole.splitlines())
        return found

    # ---- faults ----------------------------------------------------------------------------

    def host_pids(self, wanted):
        """Pids on this host of `wanted`: pairs of a machine and the name of a program."""
        spaces = {}
        for node, name in wanted:
            space = os.readlink("/proc/%s/ns/pid" % self.lab.holder("node%d" % node))
            spaces.setdefault(space, set()).add(name)
        found = []
        for pid in filter(str.isdigit, os.listdir("/proc")):
            try:
                with open("/proc/%s/comm" % pid) as file:
                    name = file.read().strip()
                if name in KINDS and name in spaces.get(os.readlink("/proc/%s/ns/pid" % pid), ()):
                    found.append(int(pid))
            except OSError:
                pass  # ended meanwhile
        return found

    def kill_at_once(self, wanted):
        """kill -9, within a millisecond; what the kernel has of them is gone when this returns."""
        wanted = set(wanted) - self.dead
        pids = self.host_pids(wanted)
        self.tell("kill %s" % sorted(wanted))
        checks.assertEqual(len(pids), len(wanted), "a daemon died by itself: of %s" % sorted(wanted))
        for pid in pids:
            os.kill(pid, signal.SIGKILL)
        self.dead |= wanted
        wait_for("deaths", lambda: not self.host_pids(wanted), 60)

    def revive(self, wanted):
        wanted = sorted(set(wanted) & self.dead)
        self.random.shuffle(wanted)
        self.tell("start %s" % wanted)
        for node, name in wanted:
            if name == "cfsd":
                self.lab[node].cfsd.start()
            else:
                self.lab[node].totemd.start()
            wait_for("%s of node %d" % (name, node), lambda w=(node, name): self.host_pids([w]), 60)
            self.dead.discard((node, name))

    def cut(self, group):
        rest = [n for n in self.lab if n not in group]
        self.tell("cut %s from %s" % (group, rest))
        self.lab.partition(group, rest)
        minority = rest if sufficient(group, len(self.lab.nodes())) else group
        self.open_cuts.append((minority, clock()))

    def cut_one_way(self, a, b):
        self.tell("cut from %d to %d" % (a, b))
        self.lab.lab("cut", str(a), str(b))

    def heal(self):
        self.tell("heal")
        self.cuts += [write_history.Cut(nodes, start, clock()) for nodes, start in self.open_cuts]
        self.open_cuts = []
        self.lab.heal()

    # ---- what must hold --------------------------------------------------------------------

    def must_live(self):
        """Nobody is dead who was not killed."""
        alive = {(n, k) for n in self.lab for k in KINDS} - self.dead
        for node, name in sorted(alive):
            checks.assertEqual(len(self.host_pids([(node, name)])), 1, "%s of node %d died by itself" % (name, node))

    def all_well(self, seconds=40):
        """After everything was mended: every node is writable, in time."""
        start = time.monotonic()
        self.heal()
        self.revive(self.dead)
        self.lab.wait_writable(self.lab, seconds)
        self.must_live()
        self.tell("all well after %.1f s" % (time.monotonic() - start))

    def walk(self, node):
        return json.loads(self.lab[node].run("python3", "-c", WALKER, files.MOUNT + "/chaos", timeout=300))

    def judge(self, name):
        """Everything is mended, the writers end; what they were told is true."""
        self.all_well()
        time_left = time.monotonic() + 60
        before = len(self.attempts())
        wait_for("writes after the last fault", lambda: len(self.attempts()) > before + 50,
                 time_left - time.monotonic())
        self.stop_writers()
        attempts = self.attempts()
        trees = {}
        # What writers do not wait for may come a moment later.
        wait_for("equal replicas", lambda: trees.update({n: self.walk(n) for n in self.lab})
                 or all(trees[n] == trees[1] for n in trees), 10)
        violations = write_history.Judge(attempts, trees, self.cuts).violations()
        counts = write_history.counts(attempts)
        harness.record("cfsd chaos", name, "%d acknowledged, %d refused, %d uncertain, %d files, "
                       "%d violations" % (*(counts[o] for o in (
                           write_history.ACKNOWLEDGED, write_history.REFUSED,
                           write_history.UNCERTAIN)), len(trees[1]), len(violations)))
        checks.assertEqual(violations, [], "\n".join(violations[:20]))
        self.judge_shells(name)
        return counts
