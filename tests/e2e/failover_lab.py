"""A ring whose every change of membership or quorum is seen, and the stalls and cuts that it must ride out."""

import time

import harness
import timeline
from corosync_conf import KNET
from files import MOUNT
from harness import checks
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


def timed_ring(test, daemons, conf, **options):
    """A ring without cfsd."""
    lab = test.configured(daemons, conf, **options)
    began = harness.now()
    timeline.watch_quorum(lab)
    lab.start_ring()
    timeline.quorate_ring(lab, lab.nodes(), began, 90)
    lab.wait_members(lab, 30)
    return lab


def ring_with_traffic(test, conf, **options):
    timed_ring(test, FIVE, conf, **options).mount()
    return Traffic(test.lab)


def base_token(lab):
    return (lab.settings.token or 3000) / 1000


def effective_token(lab):
    return base_token(lab) + (len(lab.nodes()) - 2) * COEFFICIENT / 1000


def assert_no_change(lab, fault, seconds, meanwhile=lambda: time.sleep(0.1), nodes=None):
    """From fault() until `seconds` later, no node reports a new membership or a change of quorum."""
    def reports():
        return {node: timeline.lines(lab, "quorum", node) for node in nodes or lab.nodes()}
    before = reports()
    fault()
    end = harness.now() + seconds
    while harness.now() < end:
        meanwhile()
        checks.assertEqual(reports(), before)


def assert_delivers(lab, count, sizes):
    nodes = lab.nodes()
    loads = [node.load(len(nodes), count, count * len(nodes), sizes, deadline=200) for node in nodes]
    checks.assertEqual(len(harness.orders(harness.finish(loads, 210))), 1)


def ride_out_cut(traffic, seconds, *words):
    assert_no_change(traffic.cluster, lambda: traffic.cluster.lab(*words), seconds, traffic.wait_progress)
    traffic.cluster.heal()


def stall_network(lab):
    token = base_token(lab)
    assert_no_change(lab, lambda: timeline.stall(lab, int(780 * token)), 1.5 * token)


def stall_host(node):
    token = base_token(node.lab)
    pause = ["python3", "-c", PAUSE, str(node.totemd.pid()), str(0.75 * token)]
    assert_no_change(node.lab, lambda: node.run(*pause), 0.75 * token)


def failover(lab, victim, members=None):
    """Silences `victim`. Returns that moment, and the seconds until the others have a quorate ring."""
    others = [node for node in members or lab.nodes() if node != victim]
    moment = timeline.silence(lab, victim)
    return moment, timeline.quorate_ring(lab, others, moment, 3 * effective_token(lab) + 10)


def assert_fast_failover(lab, victim, members=None):
    moment, seconds = failover(lab, victim, members)
    harness.record("failover", "%s, %d nodes, token %s"
                   % (lab.settings.transport, len(lab.nodes()), lab.settings.token or "default"), "%.2f s" % seconds)
    # Totem's timers need the effective token and then 1.2 times that for consensus.
    checks.assertLess(seconds, min(base_token(lab) + 2, 2 * effective_token(lab)))
    checks.assertLess(timeline.last_to_say(lab, "quorum", [victim], moment, ["quorate", "no"]), seconds)


def assert_slow_failover(lab, victim):
    checks.assertGreater(failover(lab, victim)[1], effective_token(lab))


def heal_ring(lab):
    moment = timeline.filter_frames(lab, "flush chain bridge lab cut; flush chain bridge lab loss")
    timeline.quorate_ring(lab, lab.nodes(), moment, 60)


class Writers:
    """WRITER on each node of a cluster on knet with default timers."""

    def __init__(self, test):
        self.lab = timed_ring(test, 3, KNET, realtime=True)
        self.lab.mount()
        self.children = [node.popen("python3", "-c", WRITER, "%s/from%d" % (MOUNT, node)) for node in self.lab]

    def assert_gaps_below(self, seconds):
        for node in self.lab:
            node.run("touch", "/run/stop")
        longest = max(map(float, harness.finish(self.children, 30)))
        harness.record("knet links", "test_" + self.lab.case, "longest gap %.2f s" % longest)
        checks.assertLess(longest, seconds)
