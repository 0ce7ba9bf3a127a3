#!/usr/bin/env python3
"""Mixed rings whose numbers of messages, or of tokens, pass 2^32.

A ring needs half a day at full speed to get there, and corosync has no setting for the first number. So a
quiet ring is stopped, and its numbers are turned forward in every daemon's memory (odometer.py).
"""

import collections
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
from corosync_conf import UDPU  # noqa: E402
from harness import OURS, PEERS  # noqa: E402
from lab import ClusterTest  # noqa: E402

RINGS = [(transport, shape) for transport in ("udpu", "udp")
         for shape in ((OURS, PEERS, OURS), (PEERS, OURS, PEERS))]
WRAP = 1 << 32
WINDOW = 1 << 14  # frames lie in a daemon's window by their number modulo this
FRAME = 1400      # bytes of a message that go into one, about

Token = collections.namedtuple("Token", "ring seq token_seq")


def tokens_sent(cluster, node):
    """In the next second."""
    with tempfile.TemporaryDirectory() as folder:
        path = os.path.join(folder, "frames")
        cluster[node].run(sys.executable, frames.__file__, path, "1")
        return [Token(data[29:41], *struct.unpack_from("<II", data, 13))
                for data in frames.captured(path) if data[3] == frames.ORF]


def quiet_token(cluster):
    """The last of a second in which the token was held and no message passed."""
    def held():
        tokens = tokens_sent(cluster, 1)
        return len({(t.ring, t.seq) for t in tokens}) == 1 and len(tokens) < 20 and tokens[-1]
    return harness.wait_for("a quiet ring", held, 30)


def turn_forward(cluster, field, reach, step_from):
    """Adds `step_from(value)` to a field of the token, and to what is within `reach` of it; gives the token
    as it was turned."""
    quiet = quiet_token(cluster)
    # So it stands still and lies in no socket, and whoever passed it last says it again and again.
    cluster.lab("loss", "all", "100")
    value = max(getattr(token, field) for node in cluster for token in tokens_sent(cluster, node))
    for node in cluster:
        node.totemd.signal(signal.SIGSTOP)
        node.run(sys.executable, os.path.join(HERE, "odometer.py"),
                 *map(str, (node.totemd.pid(), value - reach, value + 1, step_from(value))))
        node.totemd.signal(signal.SIGCONT)
    cluster.heal()
    return quiet._replace(**{field: value + step_from(value)})


class Wrap(ClusterTest):
    def started(self, transport, shape, totem=""):
        return self.ring(list(shape), UDPU, transport=transport, token=20000,
                         totem="token_retransmit: 200\nhold: 150\n" + totem, seconds=10)

    def exchange(self, cluster, nodes, frames_in_all):
        each = frames_in_all // 10 // len(nodes)
        loads = [cluster[n].load(len(nodes), each, each * len(nodes), sizes=(10 * FRAME,) * 2) for n in nodes]
        self.assertEqual(len(harness.orders(harness.finish(loads, 70))), 1)

    def cross(self, cluster, turned, field, frames_in_all, below):
        """With frames lost on the way; and the ring that has wrapped gives way to the next."""
        before = quiet_token(cluster)
        self.assertEqual((before.ring, before.seq), (turned.ring, turned.seq))
        self.assertGreater(getattr(before, field), WRAP - WINDOW)
        cluster.lab("loss", "all", "2")
        self.exchange(cluster, cluster.nodes(), frames_in_all)
        cluster.heal()
        after = quiet_token(cluster)
        self.assertEqual(after.ring, before.ring)
        self.assertLess(getattr(after, field), below)
        cluster[3].totemd.stop()
        cluster.wait_members([1, 2], 60)
        self.exchange(cluster, [1, 2], 1000)
        harness.record("wrap", "%s, %s" % (cluster.settings.transport, ", ".join(cluster.daemons.values())),
                       "%s from %#x to %#x" % (field, getattr(before, field), getattr(after, field)))
        cluster.close()

    def test_of_message_numbers(self):
        for transport, shape in RINGS:
            with self.subTest(transport=transport, shape=shape):
                cluster = self.started(transport, shape)
                self.exchange(cluster, cluster.nodes(), 5 * WINDOW - 8000)
                turned = turn_forward(cluster, "seq", 1, lambda seq: (WRAP - seq) // WINDOW * WINDOW)
                self.cross(cluster, turned, "seq", WRAP - turned.seq + 1000, below=WINDOW)

    def test_of_token_numbers(self):
        for transport, shape in RINGS:
            with self.subTest(transport=transport, shape=shape):
                # It turns so often before it is held that its number is like nothing else.
                cluster = self.started(transport, shape, "seqno_unchanged_const: 25000")
                turned = turn_forward(cluster, "token_seq", len(shape), lambda seq: WRAP - 400 - seq)
                self.cross(cluster, turned, "token_seq", 8000, below=1 << 20)


if __name__ == "__main__":
    unittest.main()
