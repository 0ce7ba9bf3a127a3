"""A ring under everything that can happen to it, by one random seed, while a client of every node
sends."""

import glob
import os
import random
import shutil
import signal
import time

import frames
import harness
import traces
from corosync_conf import UDPU
from harness import wait_for
from knet_lab import ON_KNET

CAPTURE_S = 3   # of what one of our nodes sends, in some rounds
# For what takes a moment when the processors are free. An hour's run shares them with who knows
# what.
PATIENCE_S = 120 if harness.FULL else 40
RATE, SIZE = 200, 20000  # of each client: messages a second, and the largest in bytes


class View:
    """What quorum_watch says of one node."""

    def __init__(self, path):
        self.tail = traces.Tail(path)
        self.now = None      # (quorate, ring, members); None: no daemon answers
        self.history = []    # (ms, quorate, members)

    def read(self):
        for line in self.tail.lines():
            words = line.split(" ")
            if words[1] == "gone":
                self.now = None
            elif words[1] == "quorate":
                members = tuple(sorted(map(int, words[6].split(",")))) if words[6] != "-" else ()
                self.now = (words[2] == "yes", words[4], members)
                self.history.append((int(words[0]), words[2] == "yes", members))
        return self.now


class Storm:
    """`test` owns the cluster and is told of every violation. `mixed`: the seed says which node runs
    which of `daemons`."""

    def __init__(self, test, daemons, transport, value, mixed=True):
        self.test, self.random = test, random.Random(value)
        if mixed:  # so that either kind may be the representative
            daemons = self.random.sample(daemons, len(daemons))
        self.seed, self.story = value, []
        self.dead, self.paused = set(), set()
        self.slow_returns, self.messages, self.frames, self.captures = [], 0, 0, 0
        self.crashes = self.gaps = 0  # of real ones, by their own fault
        conf = ON_KNET if transport == "knet" else UDPU
        self.lab = test.configured(daemons, conf, transport=transport,
                                   totem="token_coefficient: 100\nfast_exclusion: no")
        self.nodes = self.lab.nodes()
        self.side = dict.fromkeys(self.nodes, ())  # equal: they hear each other
        self.lossy = False
        self.folder = os.path.join(self.lab.state, "traces")
        os.mkdir(self.folder)
        self.views = {n: View(os.path.join(self.lab.state, "log", "watch%d.log" % n))
                      for n in self.nodes}
        self.logs = {n: traces.Tail(os.path.join(self.lab.state, "log", "daemon%d.log" % n))
                     for n in self.nodes}
        self.tails = {n: traces.Tail(self.trace_path(n)) for n in self.nodes}
        self.traces = {n: traces.Trace() for n in self.nodes}
        self.absences = {n: traces.Absences() for n in self.nodes
                         if self.lab.daemons[n] == harness.PEERS}
        self.starts = dict.fromkeys(self.nodes, 1)
        self.lab.start_ring()
        for node in self.nodes:
            wait_for("daemon %d" % node, lambda n=node: self.pid(n), 10)
            self.lab[node].spawn("watch", harness.client("quorum_watch"))
            self.lab[node].spawn("trace", harness.client("cpg_trace"), self.trace_path(node),
                                 str(value % 10**6 + node), str(RATE), str(SIZE))

    def trace_path(self, node):
        return os.path.join(self.folder, "trace%d" % node)

    def tell(self, text):
        self.story.append("%.3f %s" % (harness.now(), text))

    def keep_evidence(self, why):
        """What was done, all that was seen and every log, in a directory that stays."""
        self.tell(str(why)[:2000])
        kept = "%s-%d" % (self.lab.state.replace("quorate-lab", "quorate-storm"), self.seed)
        shutil.copytree(os.path.join(self.lab.state, "log"), os.path.join(kept, "log"))
        shutil.copytree(self.folder, os.path.join(kept, "traces"))
        with open(os.path.join(kept, "story"), "w") as file:
            file.write("\n".join(self.story) + "\n")
        kinds = list(self.lab.daemons.values())
        print("---- QUORATE_SEED=%d QUORATE_RING='%d %d %s'; evidence is kept in %s\n%s"
              % (self.seed, kinds.count(harness.OURS), kinds.count(harness.PEERS), self.lab.settings.transport,
                 kept, "\n".join(self.story[-40:])), flush=True)

    def pid(self, node):
        """The daemon's pid on this host, or None: a child of its machine's first process."""
        with open(os.path.join(self.lab.state, "node%d.pid" % node)) as file:
            first = file.read().strip()
        with open("/proc/%s/task/%s/children" % (first, first)) as file:
            children = file.read().split()
        for child in children:
            try:
                with open("/proc/%s/stat" % child) as file:
                    _, name, state = file.read().replace("(", ")").split(")")[:3]
            except OSError:
                continue  # ended meanwhile
            if name == self.lab.daemons[node] and state.split()[0] != "Z":
                return int(child)
        return None

    def signal(self, node, number):
        os.kill(self.pid(node), number)

    # ---- faults ----------------------------------------------------------------------------

    def some(self, nodes, most=None):
        nodes = sorted(nodes)
        return self.random.sample(nodes, self.random.randint(1, most or len(nodes)))

    def running(self):
        return set(self.nodes) - self.dead - self.paused

    def kill(self, victims=None):
        if not victims:
            victims = self.some(set(self.nodes) - self.dead, self.random.choice((1, 1, None)))
        self.tell("kill %s" % victims)
        for node in victims:
            self.signal(node, signal.SIGKILL)
        self.dead |= set(victims)
        self.paused -= set(victims)
        wait_for("deaths", lambda: all(self.pid(n) is None for n in victims), 10)

    def leave(self, node=None):
        node = node or self.some(self.running(), 1)[0]
        self.tell("leave %d" % node)
        self.signal(node, signal.SIGTERM)
        self.dead.add(node)
        wait_for("end of node %d" % node, lambda: self.pid(node) is None, 30)

    def give_back(self):
        for node in self.some(self.dead):
            self.start(node)

    def start(self, node):
        self.tell("start %d" % node)
        self.lab[node].totemd.start()
        wait_for("daemon %d" % node, lambda: self.pid(node), 10)
        self.dead.discard(node)
        self.starts[node] += 1

    def pause(self, node=None):
        node = node or self.some(self.running(), 1)[0]
        self.tell("pause %d" % node)
        self.signal(node, signal.SIGSTOP)
        self.paused.add(node)

    def resume(self):
        for node in sorted(self.paused):
            self.tell("resume %d" % node)
            self.signal(node, signal.SIGCONT)
        self.paused = set()

    def cut(self, group=None):
        group = group or self.some(self.nodes, self.random.choice((1, len(self.nodes) - 1)))
        rest = [n for n in self.nodes if n not in group]
        self.tell("cut %s from %s" % (group, rest))
        self.lab.partition(group, rest)
        for node in self.nodes:
            self.side[node] += (node in group,)

    def lose(self):
        where = self.random.choice(["all", *map(str, self.nodes)])
        percent = self.random.randint(1, 20)
        self.tell("lose %d %% of %s" % (percent, where))
        self.lab.lab("loss", where, str(percent))
        self.lossy = True

    def heal(self):
        self.tell("heal")
        self.lab.heal()
        self.side = dict.fromkeys(self.nodes, ())
        self.lossy = False

    def possible(self):
        """The faults that can happen now, the likely ones more than once."""
        self.crashed()
        found = [self.cut, self.cut, self.lose, self.heal]
        found += [self.kill] * 3 if len(self.dead) < len(self.nodes) else []
        found += [self.leave, self.pause] if self.running() else []
        found += [self.give_back] * 2 if self.dead else []
        found += [self.resume] * 2 if self.paused else []
        return found

    def sleep(self, low, high):
        time.sleep(self.random.uniform(low, high))

    def round(self):
        """A few faults, soon behind each other, perhaps time to see them; then all is mended."""
        self.capture()
        for _ in range(self.random.randint(1, 4)):
            self.random.choice(self.possible())()
            self.sleep(0.05, self.random.choice((0.3, 3)))
        if self.random.random() < 0.5 and not self.lossy:
            self.resume()
            self.settle()
        self.mend()

    # ---- what must hold --------------------------------------------------------------------

    def crashed(self):
        """Nodes whose daemon has ended by itself since the last call. Only one fault is excused: a
        real corosync on udp that holds the token in RECOVERY and reads a join of another member,
        which has gone on to GATHER, goes on with that token on its old ring and ends with one of two
        assertions. Ours sends no such join, so the sender, which the log names, must be real too."""
        found = [n for n in sorted(self.running()) if self.pid(n) is None]
        for node in found:
            sender = traces.fatal_join(self.lab[node].totemd.log())
            self.test.assertTrue(sender and self.lab.daemons[sender] == harness.PEERS,
                                 "%s of node %d died by itself" % (self.lab.daemons[node], node))
            self.tell("corosync of node %d ends by a join of node %s" % (node, sender))
            self.dead.add(node)
            self.crashes += 1
        return found

    def settle(self):
        """Whoever hears each other is a ring, and the one with most votes is quorate."""
        rings = {}
        for node in self.running():
            rings.setdefault(self.side[node], []).append(node)
        started = harness.now()
        wanted = {n: (2 * len(ring) > len(self.nodes), tuple(sorted(ring)))
                  for ring in rings.values() for n in ring}
        self.wait("rings %s" % sorted(rings.values()), lambda: self.crashed() or self.told(wanted))
        self.tell("settled after %.1f s: %s" % (harness.now() - started, sorted(rings.values())))

    def told(self, wanted):
        """Whether all of `wanted` (node to quorate and members) have these views, each of one ring."""
        now = {n: self.views[n].read() for n in wanted}
        return all(now[n] and (now[n][0], now[n][2]) == wanted[n] for n in wanted) and all(
            now[a][1] == now[b][1] for a in wanted for b in wanted if wanted[a] == wanted[b])

    def wait(self, what, condition):
        try:
            wait_for(what, condition, PATIENCE_S)
        except AssertionError as error:
            views = {node: view.now for node, view in self.views.items()}
            raise AssertionError("%s: %s" % (error, views)) from None

    def mend(self):
        """Everything is repaired: one ring of all, in time, on which all hear all; and then what
        everybody was given until now is compared."""
        self.crashed()
        self.heal()
        self.resume()
        self.random.shuffle(dead := sorted(self.dead))
        for node in dead:
            self.start(node)
        started = harness.now()
        everybody = dict.fromkeys(self.nodes, (True, tuple(self.nodes)))
        self.wait("one ring", lambda: not self.revived() and self.told(everybody))
        took = harness.now() - started
        self.slow_returns.append(took)
        self.tell("one ring after %.1f s" % took)
        self.wait("messages of all at all", lambda: not self.revived() and self.all_hear_all())
        self.judge()

    def revived(self):
        found = self.crashed()
        for node in found:
            self.start(node)
        return found

    def read(self):
        for node in self.nodes:
            self.traces[node].read(self.tails[node].lines())

    def all_hear_all(self):
        self.read()
        rings = {t.ring for t in self.traces.values()}
        return len(rings) == 1 and None not in rings and all(
            len(t.heard) == len(self.nodes) for t in self.traces.values())

    def capture(self):
        """For a moment, what one of ours sends."""
        ours = [n for n in self.nodes if self.lab.daemons[n] == harness.OURS]
        node = self.random.choice([*ours, None])
        if node and self.lab.settings.transport != "knet":  # libknet wraps and encrypts the frames
            self.captures += 1
            self.lab.lab("start", str(node), "capture", "python3", frames.__file__,
                         os.path.join(self.folder, "frames%d.%d" % (self.captures, node)),
                         str(CAPTURE_S), *(self.lab[n].address() for n in ours))

    def judge_frames(self):
        found = []
        for path in glob.glob(os.path.join(self.folder, "frames*[0-9]")):
            sender = frames.Sender(int(path.split(".")[-1]), len(self.nodes))
            for frame in frames.captured(path):
                try:
                    sender.frame(frame)
                except frames.Wrong as error:
                    found.append("frame %d of %s: %s\n%s" % (
                        sender.frames, os.path.basename(path), error, frame[:300].hex()))
            self.frames += sender.frames
            if not found:
                os.unlink(path)
        return found

    def unnoticed(self):
        """Pairs of a node with a real corosync and one that was away without its telling."""
        return {(str(node), other) for node, absences in self.absences.items()
                for other in absences.since(self.logs[node].lines(), self.traces[node].over)}

    def judge_clients(self, unnoticed):
        """What clients say of gaps and repeats. A gap is excused where a node was away unnoticed."""
        found = []
        for node, trace in self.traces.items():
            away = {other for one, other in unnoticed if one == str(node)}
            excused = [line for line in trace.bad if traces.gap_behind_absence(line, away)]
            found += ["node %d: %s" % (node, line) for line in trace.bad if line not in excused]
            self.gaps += len(excused)
            trace.bad = []
        return found

    def judge(self):
        unnoticed = self.unnoticed()
        found = self.judge_clients(unnoticed) + self.judge_frames()
        over = [stretch for trace in self.traces.values() for stretch in trace.over]
        real = [n for n in self.nodes if self.lab.daemons[n] == harness.PEERS]
        cut_max = traces.CUT_MAX_KNET if self.lab.settings.transport == "knet" else traces.CUT_MAX
        found += traces.compare(over, real, unnoticed, cut_max)
        for node, trace in self.traces.items():
            self.messages += sum(e[0] == "m" for s in trace.over for e in s.events)
            trace.over = []
            if trace.lives > self.starts[node]:
                found.append("node %d: a client lost its connection to a daemon that lives" % node)
        for node, view in self.views.items():
            for ms, quorate, members in view.history:
                # Quorum is lost at once and gained when a ring is complete, which settle() waits for.
                if quorate and 2 * len(members) <= len(self.nodes):
                    found.append("%d: node %d is quorate with %s" % (ms, node, members))
            view.history = []
        if found:
            self.test.fail("%d violations\n%s" % (len(found), "\n".join(found[:10])))

    def finish(self):
        """The clients stop; everything that was sent has come to everybody."""
        for node in self.nodes:
            with open(self.trace_path(node) + ".stop", "w"):
                pass

        def all_came():
            ends = {t.member: t.stopped for t in self.traces.values()}
            return None not in ends.values() and all(
                trace.next.get((member, life), 0) == int(sent)
                for trace in self.traces.values() for member, (life, sent) in ends.items())

        def given():
            self.read()
            return sum(sum(trace.next.values()) for trace in self.traces.values())
        while not all_came():  # what was queued may take long
            before = given()
            wait_for("every message at everybody",
                     lambda n=before: given() > n or all_came(), PATIENCE_S)
        for trace in self.traces.values():
            trace.close("the end")
        self.judge()
