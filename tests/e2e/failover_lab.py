"""A ring whose every change of membership or quorum is seen, and the stalls and cuts that it must ride out."""

import time

import files
import harness
import timeline
from scripts import PAUSE
from traffic import Traffic

FIVE = [harness.OURS] * 5
COEFFICIENT = 650
NODES = [1, 2, 3]

# Replaces a file five times a second until /run/stop exists. Prints the longest time without a write.
WRITER = """
import os, sys, time
last, longest = time.monotonic(), 0
while not os.path.exists('/run/stop'):
    try:
        with open(sys.argv[1] + '.tmp', 'w') as file:
            file.write('x' * 3000)
        os.rename(sys.argv[1] + '.tmp', sys.argv[1])
        longest, last = max(longest, time.monotonic() - last), time.monotonic()
    except OSError:
        pass
    time.sleep(0.2)
print(max(longest, time.monotonic() - last))
"""


class FailoverTest(files.FilesTest):
    def begin(self, daemons, programs=None, **options):
        """A ring without cfsd."""
        self.lab = self.cluster(daemons, **options)
        self.lab.programs = programs or {}
        began = harness.now()
        timeline.watch_quorum(self.lab)
        self.lab.start()
        timeline.quorate_ring(self.lab, self.lab.nodes(), began, 90)
        self.lab.wait_members(self.lab.nodes(), 30)

    def begin_with_traffic(self, **options):
        self.begin(FIVE, **options)
        for node in self.lab.nodes():
            self.start(node)
        self.wait_writable(self.lab.nodes())
        self.traffic = Traffic(self, self.lab)

    def base_token(self):
        return (self.lab.token or 3000) / 1000

    def effective_token(self):
        return self.base_token() + (len(self.lab.nodes()) - 2) * COEFFICIENT / 1000

    def assert_no_change(self, fault, seconds, meanwhile=lambda: time.sleep(0.1), nodes=None):
        """From fault() until `seconds` later, no node reports a new membership or a change of quorum."""
        def reports():
            return {node: timeline.lines(self.lab, "quorum", node) for node in nodes or self.lab.nodes()}
        before = reports()
        fault()
        end = harness.now() + seconds
        while harness.now() < end:
            meanwhile()
            self.assertEqual(reports(), before)

    def assert_delivers(self, count, sizes):
        nodes = self.lab.nodes()
        loads = [self.lab.load(node, len(nodes), count, count * len(nodes), sizes, deadline=200) for node in nodes]
        self.assertEqual(len(harness.orders(harness.finish(loads, 210))), 1)

    def cut(self, seconds, *words):
        self.assert_no_change(lambda: self.lab.lab(*words), seconds, self.traffic.wait_progress)
        self.lab.lab("heal")

    def stall_network(self):
        token = self.base_token()
        self.assert_no_change(lambda: timeline.stall(self.lab, int(780 * token)), 1.5 * token)

    def stall_host(self, node):
        token = self.base_token()
        pause = ["python3", "-c", PAUSE, str(self.lab.pid(node)), str(0.75 * token)]
        self.assert_no_change(lambda: self.lab.run(node, *pause), 0.75 * token)

    def failover(self, victim, members=None):
        """Silences `victim`. Returns that moment, and the seconds until the others have a quorate ring."""
        others = [node for node in members or self.lab.nodes() if node != victim]
        moment = timeline.silence(self.lab, victim)
        return moment, timeline.quorate_ring(self.lab, others, moment, 3 * self.effective_token() + 10)

    def assert_fast_failover(self, victim, members=None):
        moment, seconds = self.failover(victim, members)
        harness.record("failover", "%s, %d nodes, token %s" % (
            self.lab.transport, len(self.lab.nodes()), self.lab.token or "default"), "%.2f s" % seconds)
        # Totem's timers need the effective token and then 1.2 times that for consensus.
        self.assertLess(seconds, min(self.base_token() + 2, 2 * self.effective_token()))
        self.assertLess(timeline.last_to_say(self.lab, "quorum", [victim], moment, ["quorate", "no"]), seconds)

    def assert_slow_failover(self, victim):
        self.assertGreater(self.failover(victim)[1], self.effective_token())

    def heal(self):
        moment = timeline.filter_frames(self.lab, "flush chain bridge lab cut; flush chain bridge lab loss")
        timeline.quorate_ring(self.lab, self.lab.nodes(), moment, 60)


class Writers(FailoverTest):
    def setUp(self):
        self.begin([harness.OURS] * 3, transport="knet", networks=2, secauth=True, token=None, realtime=True)
        for node in NODES:
            self.start(node)
        self.wait_writable(NODES)
        self.writers = [self.lab.popen(node, "python3", "-c", WRITER, "%s/from%d" % (files.MOUNT, node))
                        for node in NODES]

    def assert_gaps_below(self, seconds):
        for node in NODES:
            self.lab.run(node, "touch", "/run/stop")
        longest = max(map(float, harness.finish(self.writers, 30)))
        harness.record("knet links", self.id().split(".")[-1], "longest gap %.2f s" % longest)
        self.assertLess(longest, seconds)
