"""totemd beside Debian's corosync: what the scripts share that compare the two.

Both clusters are up at once, in namespaces of their own. A round is cut into slices that alternate between
them, and only one is loaded at a time, so what disturbs the machine disturbs both.
"""

import argparse
import contextlib
import os
import statistics
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "tests", "e2e"))
import harness  # noqa: E402


def parser(text, seconds, slices):
    """Of the options that all of them have."""
    options = argparse.ArgumentParser(description=text,
                                      formatter_class=argparse.RawDescriptionHelpFormatter)
    options.add_argument("--nodes", type=int, default=3)
    options.add_argument("--rounds", type=int, default=7)
    options.add_argument("--seconds", type=float, default=seconds)
    options.add_argument("--slices", type=int, default=slices)
    options.add_argument("--realtime", action="store_true")
    return options


@contextlib.contextmanager
def both(transport, options):
    """(ours, theirs): a ring of each, all members there. On knet both encrypt, with aes256 and sha256."""
    clusters = []
    try:
        for name in (harness.OURS, harness.PEERS):
            clusters.append(harness.Cluster([name] * options.nodes, transport=transport, token=3000,
                                            realtime=options.realtime, secauth=transport == "knet"))
        for cluster in clusters:
            cluster.start()
            cluster.wait_members(cluster.nodes(), 20)
        yield clusters
    finally:
        for cluster in clusters:
            cluster.close()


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
