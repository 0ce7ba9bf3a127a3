#!/usr/bin/env python3
"""Messages of all sizes from all members at once arrive everywhere in one order, whatever happens.

QUORATE_FULL=1 adds a case for each row of MATRIX. QUORATE_DAEMON=corosync: on Debian's, which has no secauth on
these transports.
"""

import os
import signal
import time
import unittest

import corosync_conf
import harness
from lab import ClusterTest

DAEMON = os.environ.get("QUORATE_DAEMON", harness.OURS)
CELLS = [cell for cell in harness.CELLS if DAEMON == harness.OURS or not cell[1]]

SIZES = (1, 65536)
PIECE = 1024 * 1024 - 1024  # the longest that the library sends in one piece

# On a network that loses frames most of the time goes by waiting for lost tokens: it wants them repeated
# soon and often.
LOSSY_RING = {"token": 3000, "totem": "token_retransmits_before_loss_const: 50"}
# How many messages of SIZES and of 1 MiB it carries: more frames than the 16,384 of the receive window.
LOSSY, LOSSY_LARGE = 2000, 14


class LoadTest(ClusterTest):
    MESSAGES, LARGE = 1500, 12  # how many of SIZES, and of about 1 MiB
    DEADLINE_S = 110

    def on_ring(self, body, cell, count, *words, **options):
        """Calls body(cluster, *words) with a new ring, and records what it returns."""
        cluster = self.ring([DAEMON] * count, corosync_conf.UDPU, transport=cell[0], secauth=cell[1], **options)
        harness.record(body.__name__, "%d nodes %s" % (count, harness.cell_name(*cell)), body(cluster, *words))
        cluster.close()

    def one_order(self, cluster, total, sizes):
        """`total` messages shared out among all; seconds that they took."""
        nodes = cluster.nodes()
        each = -(-total // len(nodes))
        started = time.monotonic()
        loads = [n.load(len(nodes), each, each * len(nodes), sizes, self.DEADLINE_S) for n in nodes]
        outputs = harness.finish(loads, self.DEADLINE_S + 20)
        self.assertEqual(len(harness.orders(outputs)), 1, outputs)
        return time.monotonic() - started

    def all_sizes(self, cluster, total, exact):
        ring = cluster[1].members()
        said = ["%d in %.1f s" % (total, self.one_order(cluster, total, SIZES))]
        for size, count in exact:
            took = self.one_order(cluster, count, (size, size))
            said.append("%d of %d B in %.1f s" % (count, size, took))
        self.assertEqual(cluster[1].members()[2], ring[2])
        return ", ".join(said)

    def order(self, cluster):
        # Bytes of a message, and how many go. Longer than a piece, it is sent in parts: the last in nine.
        exact = ((1, self.MESSAGES // 5), (PIECE, self.LARGE), (PIECE + 1, self.LARGE // 2),
                 (1024 * 1024, self.LARGE), (8 * 1024 * 1024, 3))
        return self.all_sizes(cluster, self.MESSAGES, exact)

    def loss(self, cluster, percent):
        cluster.lab("loss", "all", str(percent))
        return "%s, %d %% loss" % (self.all_sizes(cluster, LOSSY, ((1024 * 1024, LOSSY_LARGE),)), percent)

    def kill_and_return(self, cluster, node, survivors):
        """`node`, which is sending, dies; comes back, and sends again."""
        before = cluster[survivors[0]].members()[1]
        cluster[node].totemd.kill()
        cluster.wait_members(survivors, 40)
        cluster[node].totemd.start()
        cluster.wait_members(cluster, 40)
        self.assertNotEqual(cluster[survivors[0]].members()[1], before)
        return cluster[node].load(1, self.MESSAGES, self.MESSAGES, SIZES, self.DEADLINE_S,
                                  senders=(node,), rate=self.MESSAGES / 20)

    def kills(self, cluster, percent):
        """Members die and return under load: the others see one order, without a gap."""
        cluster.lab("loss", "all", str(percent))
        *survivors, victim = cluster.nodes()
        each = -(-self.MESSAGES // len(survivors))
        started = time.monotonic()
        loads = [cluster[n].load(len(cluster.nodes()), each, each * len(survivors), SIZES,
                                 self.DEADLINE_S, senders=survivors, rate=each / 8) for n in survivors]
        doomed = cluster[victim].load(len(cluster.nodes()), self.MESSAGES, self.MESSAGES, SIZES,
                                      self.DEADLINE_S, rate=self.MESSAGES / 20)
        for _ in range(2):
            started_again = self.kill_and_return(cluster, victim, survivors)
            doomed.communicate(timeout=self.DEADLINE_S)
            doomed = started_again
        outputs = harness.finish(loads, self.DEADLINE_S + 20)
        self.assertEqual(len(harness.orders(outputs)), 1, outputs)
        return "%d in %.1f s, 2 deaths, %d %% loss" % (self.MESSAGES, time.monotonic() - started, percent)

    def partition(self, cluster):
        """A ring that was cut in two converges when the cut heals, and orders again."""
        nodes = cluster.nodes()
        half = len(nodes) // 2 + 1
        large, small = nodes[:half], nodes[half:]
        cluster.partition(large, small)
        cluster.wait_members(large, 20)
        cluster.wait_members(small, 20, quorate=False)
        started = time.monotonic()
        cluster.heal()
        cluster.wait_members(nodes, 20)
        took = time.monotonic() - started
        self.one_order(cluster, 300, SIZES)
        return "one ring %.2f s after it healed" % took


class Load(LoadTest):
    def test_order(self):
        for cell in CELLS:
            with self.subTest(cell=cell):
                self.on_ring(self.order, cell, 3)

    def test_offload(self):
        """Runs of frames reach a totemd in one piece and a corosync as single datagrams. A node whose MTU is too
        small for runs sends single datagrams, and says so."""
        cluster = self.configured([harness.OURS, harness.OURS, harness.PEERS], corosync_conf.UDPU)
        for node in cluster:
            cluster.lab("offload", str(node), "on")
        cluster[2].run("ip", "route", "change", "10.99.0.0/24", "dev", "eth0", "mtu", "1300")
        cluster.start_ring()
        cluster.wait_members(cluster, 15)
        self.one_order(cluster, 300, SIZES)
        cluster[2].totemd.wait_log("UDP offload is refused")
        cluster[1].dump_state()
        cluster[2].dump_state()
        self.assertRegex(cluster[1].totemd.log(), r"send errors 0 segmented [1-9]\d* coalesced \d+ offload refused 0 ")
        self.assertRegex(cluster[2].totemd.log(),
                         r"send errors 0 segmented \d+ coalesced [1-9]\d* offload refused [1-9]")

    def test_no_part_is_sent_in_vain(self):
        """libcpg gives a message up, to begin it anew, when one of its parts is turned away for a
        second. A ring that is so slow would carry first parts for ever."""
        cluster = self.ring([DAEMON] * 2, corosync_conf.UDPU, token=10000)

        def parts():
            text = cluster[1].tool("corosync-cmapctl", "-g", "runtime.services.cpg.6.tx")
            return int(text.split()[-1])
        load = cluster[1].load(1, 8, 8, (3 * PIECE,) * 2, rate=4)
        harness.wait_for("the first part", parts, 10)
        cluster[2].totemd.signal(signal.SIGSTOP)
        time.sleep(3)  # the fault
        cluster[2].totemd.signal(signal.SIGCONT)
        harness.finish([load], 60)
        self.assertEqual(parts(), 8 * 3)

    def test_kills_and_loss(self):
        self.on_ring(self.kills, CELLS[0], 3, 20, **dict(LOSSY_RING, token=1000))

    def test_partition(self):
        self.on_ring(self.partition, CELLS[-1], 3)


@harness.long_only
class Matrix(LoadTest):
    """Its cases are added below."""
    DEADLINE_S = 900


def add_case(kind, cell, count, percent=None):
    def case(self):
        options = {}
        if percent:
            options = dict(LOSSY_RING, token=1000) if kind == "kills" else LOSSY_RING
        else:
            self.MESSAGES, self.LARGE = 5000, 40
        self.on_ring(getattr(self, kind), cell, count, *[percent] * (percent is not None), **options)
    name = "test_%s_%d_nodes_%s" % (kind, count, harness.cell_name(*cell).replace(" ", "_"))
    setattr(Matrix, name + ("_%d_percent" % percent if percent else ""),
            case if percent or kind == "partition" else harness.busy(case))


UDPU, UDP, SEALED_UDPU, SEALED_UDP = harness.CELLS
# With the cases of Load, each kind runs on both transports, sealed and not, and with 3 and 5 nodes. Each cell has
# 20 % of loss, and 5 % with or without deaths.
MATRIX = [("order", UDPU, 5), ("order", UDP, 5), ("order", SEALED_UDPU, 5), ("order", SEALED_UDP, 5),
          ("loss", UDPU, 5, 20), ("loss", UDP, 3, 20), ("loss", SEALED_UDPU, 3, 20), ("loss", SEALED_UDP, 5, 20),
          ("loss", UDP, 5, 5), ("loss", SEALED_UDPU, 3, 5),
          ("kills", UDP, 3, 0), ("kills", SEALED_UDPU, 5, 0), ("kills", UDPU, 5, 5), ("kills", SEALED_UDP, 3, 5),
          ("kills", UDP, 5, 20), ("kills", SEALED_UDPU, 3, 20),
          ("partition", UDPU, 3), ("partition", UDP, 5), ("partition", SEALED_UDPU, 5)]
for row in MATRIX:
    if row[1] in CELLS:
        add_case(*row)

if __name__ == "__main__":
    unittest.main()
