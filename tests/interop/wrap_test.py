#!/usr/bin/env python3
"""Mixed rings whose message numbers pass 2^32.

A ring needs half a day at full speed to get there, and corosync has no setting for the first number. So a
quiet ring is stopped, and its numbers are turned forward in every daemon's memory (odometer.py).
"""

import os
import signal
import struct
import sys
import tempfile
import unittest

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "..", "e2e"))
import frames  # noqa: E402
import harness  # noqa: E402
from harness import OURS, PEERS  # noqa: E402

RINGS = [(transport, shape) for transport in ("udpu", "udp")
         for shape in ((OURS, PEERS, OURS), (PEERS, OURS, PEERS))]
WRAP = 1 << 32
WINDOW = 1 << 14  # frames lie in a daemon's window by their number modulo this
FRAME = 1400      # bytes of a message that go into one, about


def last_token(cluster):
    """(ring id, highest message number) of a token that node 1 sends; None while messages pass."""
    with tempfile.TemporaryDirectory() as folder:
        path = os.path.join(folder, "frames")
        cluster.run(1, sys.executable, frames.__file__, path, "1")
        tokens = {(data[29:41], struct.unpack_from("<I", data, 13)[0])
                  for data in frames.captured(path) if data[3] == frames.ORF}
    return tokens.pop() if len(tokens) == 1 else None


def quiet_token(cluster):
    return harness.wait_for("a quiet ring", lambda: last_token(cluster), 30)


class Wrap(harness.LabTest):
    def exchange(self, cluster, nodes, frames_in_all):
        each = frames_in_all // 10 // len(nodes)
        loads = [cluster.load(n, len(nodes), each, each * len(nodes), sizes=(10 * FRAME,) * 2)
                 for n in nodes]
        self.assertEqual(len(harness.orders(harness.finish(loads, 70))), 1)

    def bring_near_the_wrap(self, cluster):
        self.exchange(cluster, cluster.nodes(), 5 * WINDOW - 8000)
        ring, number = quiet_token(cluster)
        step = (WRAP - number) // WINDOW * WINDOW
        # The representative first: it holds the token, so that none lies in a socket.
        for node in cluster.nodes():
            cluster.signal(node, signal.SIGSTOP)
        for node in cluster.nodes():
            cluster.run(node, sys.executable, os.path.join(HERE, "odometer.py"),
                        *map(str, (cluster.pid(node), number, step)))
        for node in cluster.nodes():
            cluster.signal(node, signal.SIGCONT)
        self.assertEqual(quiet_token(cluster), (ring, number + step))
        return ring, number + step

    def test_one_order_across_the_wrap(self):
        """With frames lost on the way; and the ring that has wrapped gives way to the next."""
        for transport, shape in RINGS:
            with self.subTest(transport=transport, shape=shape):
                cluster = self.cluster(list(shape), transport=transport, token=20000,
                                       totem="token_retransmit: 200\nhold: 150")
                cluster.start()
                cluster.wait_members(cluster.nodes(), 10)
                ring, before = self.bring_near_the_wrap(cluster)
                cluster.lab("loss", "all", "2")
                self.exchange(cluster, cluster.nodes(), WRAP - before + 1000)
                ring_after, after = quiet_token(cluster)
                self.assertEqual(ring_after, ring)
                self.assertLess(after, WINDOW)
                cluster.lab("loss", "all", "0")
                cluster.stop(3)
                cluster.wait_members([1, 2], 60)
                self.exchange(cluster, [1, 2], 1000)
                harness.record("wrap", "%s, %s" % (transport, ", ".join(shape)),
                               "from %#x to %#x" % (before, after))
                cluster.close()


if __name__ == "__main__":
    unittest.main()
