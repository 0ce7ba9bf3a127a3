#!/usr/bin/env python3
"""Daemons that start together are one quorate ring within 2 s, every time.

With the timeouts of a file that names none, of which a single one would break the limit, and with shorter
ones. Once for each transport, plain and sealed, with three or five nodes and one kind of timeouts;
QUORATE_FULL=1 adds each with the other number of nodes, ten times. Time counts from before the first daemon
is started until the last member's client heard of the ring of all of them.
"""

import concurrent.futures
import re
import statistics
import unittest

import harness
from corosync_conf import UDPU
from lab import ClusterTest

LIMIT_S = 2.0


def quorate_with(text, members):
    """(ring, time) of the last line of quorum_watch, when it tells of a ring of just `members`."""
    lines = [line for line in text.splitlines() if " quorate " in line]
    found = re.match(r"(\d+) quorate yes ring (\S+) members (\S+)$", lines[-1]) if lines else None
    if not found or found.group(3) != ",".join(map(str, members)):
        return None
    return found.group(2), int(found.group(1)) / 1000


@harness.runs_alone
class ColdStart(ClusterTest):
    def one_start(self, cluster, round_number):
        """Seconds until all know of one ring."""
        names = {node: "watch%d-%d" % (node, round_number) for node in cluster}
        for node, name in names.items():
            cluster.lab("start", str(node), name, harness.client("quorum_watch"))
        started = harness.now()
        with concurrent.futures.ThreadPoolExecutor() as hands:  # all at once, as after a power cut
            list(hands.map(cluster.start_ring, cluster.nodes()))

        def all_know():
            seen = [quorate_with(cluster.log_of(name), cluster.nodes()) for name in names.values()]
            if None in seen or len({ring for ring, _ in seen}) != 1:
                return None
            return max(when for _, when in seen)
        took = harness.wait_for("one ring", all_know, 15) - started
        for node in cluster:
            node.kill("quorum_watch", wait=False)
            node.totemd.kill()
            node.run("sh", "-c", "rm -f /var/lib/corosync/*")
        return took

    def cell(self, count, transport, secauth, token, rounds):
        cluster = self.configured(count, UDPU, transport=transport, secauth=secauth, token=token)
        times = sorted(self.one_start(cluster, i) for i in range(rounds))
        cluster.close()
        harness.record("cold start", "%d nodes %s, token %s" %
                       (count, harness.cell_name(transport, secauth), token or "default"),
                       "%d starts: %.2f / %.2f / %.2f s (least, median, most)" %
                       (rounds, times[0], statistics.median(times), times[-1]))
        self.assertLess(times[-1], LIMIT_S)

    def test_cold_start(self):
        for (transport, secauth), (count, token) in zip(harness.CELLS, ((3, 1000), (5, None), (5, None), (3, 1000))):
            with self.subTest(transport=transport, secauth=secauth, count=count, token=token):
                self.cell(count, transport, secauth, token, rounds=1)

    @harness.long_only
    def test_udpu(self):
        self.cell(5, "udpu", False, 1000, rounds=10)

    @harness.long_only
    def test_udp(self):
        self.cell(3, "udp", False, None, rounds=10)

    @harness.long_only
    def test_sealed_udpu(self):
        self.cell(3, "udpu", True, None, rounds=10)

    @harness.long_only
    def test_sealed_udp(self):
        self.cell(5, "udp", True, 1000, rounds=10)


if __name__ == "__main__":
    unittest.main()
