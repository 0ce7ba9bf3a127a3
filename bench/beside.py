"""totemd beside Debian's corosync: what the scripts share that compare the two.

Both clusters are up at once, in namespaces of their own. A round is cut into slices that alternate between
them, and only one is loaded at a time, so what disturbs the machine disturbs both.
"""

import argparse
import contextlib
import glob
import os
import pathlib
import signal
import statistics
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "tests", "e2e"))
import harness  # noqa: E402
from corosync_conf import UDPU  # noqa: E402
from lab import Cluster  # noqa: E402


def parser(text, seconds, slices, nodes=True):
    """Of the options that all of them have."""
    options = argparse.ArgumentParser(description=text,
                                      formatter_class=argparse.RawDescriptionHelpFormatter)
    if nodes:
        options.add_argument("--nodes", type=int, default=3)
    options.add_argument("--rounds", type=int, default=7)
    options.add_argument("--seconds", type=float, default=seconds)
    options.add_argument("--slices", type=int, default=slices)
    options.add_argument("--realtime", action="store_true")
    options.add_argument("--cable", action="store_true",
                         help="cut segmented sends into packets before the switch, like a card without offloads")
    return options


@contextlib.contextmanager
def ring(daemon, transport, options, token=3000):
    """A ring with all its members. knet encrypts with aes256 and sha256. `sealed` is the encrypted ring that each
    daemon makes by default: ours on udpu, corosync's on knet."""
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("terminated"))  # so that the lab is taken down
    secauth = transport in ("knet", "sealed")
    if transport == "sealed":
        transport = "udpu" if daemon == harness.OURS else "knet"
    cluster = Cluster([daemon] * options.nodes, UDPU, transport=transport, token=token, realtime=options.realtime,
                      secauth=secauth)
    try:
        for node in cluster.nodes() if not options.cable else ():
            cluster.lab("offload", str(node), "on")
        cluster.start_ring()
        cluster.wait_members(cluster, 20 + 2 * options.nodes)
        yield cluster
    finally:
        cluster.close()


@contextlib.contextmanager
def both(transport, options):
    """(ours, theirs): a ring of each."""
    with ring(harness.OURS, transport, options) as ours, ring(harness.PEERS, transport, options) as theirs:
        yield [ours, theirs]


def processor_clock(cluster, node):
    """A function that gives the seconds for which the threads of a node's daemon have run, to the nanosecond."""
    threads = "/proc/%s/root/proc/%d/task/*/schedstat" % (cluster.holder("node%d" % node), cluster[node].totemd.pid())
    return lambda: sum(int(pathlib.Path(path).read_text().split()[0]) for path in glob.glob(threads)) / 1e9


def interleaved(clusters, options, measure, average):
    """[(ours, theirs)] of every round, each the averages of the figures that `measure` gives."""
    pairs = []
    for _ in range(options.rounds):
        seen = [[] for _ in clusters]
        for _ in range(options.slices):
            for cluster, figures in zip(clusters, seen):
                figures.append(measure(cluster, options.seconds / options.slices))
        pairs.append(tuple([average(column) for column in zip(*figures)] for figures in seen))
    return pairs


def cell(ratios):
    return "%.2f (%.2f-%.2f)" % (statistics.median(ratios), min(ratios), max(ratios))


def verdict(below):
    """Says which cells are slower than the peer's; the exit status."""
    print("below 1.0 by median: %s" % (", ".join(below) or "none"))
    return 1 if below else 0
