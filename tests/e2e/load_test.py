#!/usr/bin/env python3
"""Messages of all sizes from all members at once arrive everywhere in one order, whatever happens.

QUORATE_FULL=1: every case on every transport, sealed and not, with rings of 3 and of 5 and the full number
of messages. QUORATE_DAEMON=corosync: on Debian's, which has no secauth on these transports.
"""

import os
import signal
import time
import unittest

import harness

DAEMON = os.environ.get("QUORATE_DAEMON", harness.OURS)
CELLS = [cell for cell in harness.CELLS if DAEMON == harness.OURS or not cell[1]]
COUNTS = (3, 5) if harness.FULL else (3,)
# What takes long runs on one combination only.
SOME_CELLS = CELLS if harness.FULL else [CELLS[-1]]

MESSAGES = 20000 if harness.FULL else 1500
LARGE = 200 if harness.FULL else 12
LOSSY = 20000 if harness.FULL else 300
LOSSY_LARGE = 200 if harness.FULL else 3
DEADLINE_S = 1800 if harness.FULL else 110

SIZES = (1, 65536)
PIECE = 1024 * 1024 - 1024  # the longest that the library sends in one piece
# Bytes of a message, and how many go. Longer than a piece, it is sent in parts: the last in nine.
EXACT = ((1, MESSAGES // 5), (PIECE, LARGE), (PIECE + 1, LARGE // 2), (1024 * 1024, LARGE))
PARTS = ((8 * 1024 * 1024, 3),)

# On a network that loses frames most of the time goes by waiting for lost tokens: it wants them repeated
# soon and often.
LOSSY_RING = {"token": 3000, "totem": "token_retransmits_before_loss_const: 50"}


class Load(harness.LabTest):
    def each_ring(self, body, cells=None, **options):
        """Calls body(name, cluster) with a ring of every cell and size."""
        for transport, secauth in cells or SOME_CELLS:
            for count in COUNTS:
                with self.subTest(transport=transport, secauth=secauth, count=count):
                    cluster = self.cluster([DAEMON] * count, transport=transport, secauth=secauth,
                                           **options)
                    cluster.start()
                    cluster.wait_members(cluster.nodes(), 15)
                    body("%d nodes %s" % (count, harness.cell_name(transport, secauth)), cluster)
                    cluster.close()

    def one_order(self, cluster, total, sizes):
        """`total` messages shared out among all; seconds that they took."""
        nodes = cluster.nodes()
        each = -(-total // len(nodes))
        started = time.monotonic()
        loads = [cluster.load(n, len(nodes), each, each * len(nodes), sizes, DEADLINE_S)
                 for n in nodes]
        outputs = harness.finish(loads, DEADLINE_S + 20)
        self.assertEqual(len(harness.orders(outputs)), 1, outputs)
        return time.monotonic() - started

    def all_sizes(self, cluster, total, exact):
        ring = cluster.members(1)
        said = ["%d in %.1f s" % (total, self.one_order(cluster, total, SIZES))]
        for size, count in exact:
            took = self.one_order(cluster, count, (size, size))
            said.append("%d of %d B in %.1f s" % (count, size, took))
        self.assertEqual(cluster.members(1)[2], ring[2])
        return ", ".join(said)

    def test_order(self):
        self.each_ring(lambda name, cluster: harness.record(
            "order", name, self.all_sizes(cluster, MESSAGES, EXACT + PARTS)), CELLS)

    def test_offload(self):
        """Runs of frames reach a totemd in one piece and a corosync as single datagrams. A node whose MTU is too
        small for runs sends single datagrams, and says so."""
        cluster = self.cluster([harness.OURS, harness.OURS, harness.PEERS])
        for node in cluster.nodes():
            cluster.lab("offload", str(node), "on")
        cluster.run(2, "ip", "route", "change", "10.99.0.0/24", "dev", "eth0", "mtu", "1300")
        cluster.start()
        cluster.wait_members(cluster.nodes(), 15)
        self.one_order(cluster, 300, SIZES)
        cluster.wait_log(2, "UDP offload is refused")
        cluster.dump_state(1)
        cluster.dump_state(2)
        self.assertRegex(cluster.log(1), r"send errors 0 segmented [1-9]\d* coalesced \d+ offload refused 0 ")
        self.assertRegex(cluster.log(2), r"send errors 0 segmented \d+ coalesced [1-9]\d* offload refused [1-9]")

    def test_no_part_is_sent_in_vain(self):
        """libcpg gives a message up, to begin it anew, when one of its parts is turned away for a
        second. A ring that is so slow would carry first parts for ever."""
        cluster = self.cluster([DAEMON] * 2, token=10000)
        cluster.start()
        cluster.wait_members(cluster.nodes(), 15)

        def parts():
            text = cluster.tool(1, "corosync-cmapctl", "-g", "runtime.services.cpg.6.tx")
            return int(text.split()[-1])
        load = cluster.load(1, 1, 8, 8, (3 * PIECE,) * 2, rate=4)
        harness.wait_for("the first part", parts, 10)
        cluster.signal(2, signal.SIGSTOP)
        time.sleep(3)  # the fault
        cluster.signal(2, signal.SIGCONT)
        harness.finish([load], 60)
        self.assertEqual(parts(), 8 * 3)

    def lossy(self, percent):
        def body(name, cluster):
            cluster.lab("loss", "all", str(percent))
            harness.record("%d %% loss" % percent, name,
                           self.all_sizes(cluster, LOSSY, ((1024 * 1024, LOSSY_LARGE),)))
        self.each_ring(body, **LOSSY_RING)

    @harness.long_only
    def test_loss_5(self):
        self.lossy(5)

    @harness.long_only
    def test_loss_20(self):
        self.lossy(20)

    def kill_and_return(self, cluster, node, survivors):
        """`node`, which is sending, dies; comes back, and sends again."""
        before = cluster.members(survivors[0])[1]
        cluster.kill(node)
        cluster.wait_members(survivors, 40)
        cluster.start(node)
        cluster.wait_members(cluster.nodes(), 40)
        self.assertNotEqual(cluster.members(survivors[0])[1], before)
        return cluster.load(node, 1, MESSAGES, MESSAGES, SIZES, DEADLINE_S, senders=(node,),
                            rate=MESSAGES / 20)

    def kills(self, percent, cells=None, **options):
        """Members die and return under load: the others see one order, without a gap."""
        def body(name, cluster):
            cluster.lab("loss", "all", str(percent))
            *survivors, victim = cluster.nodes()
            each = -(-MESSAGES // len(survivors))
            started = time.monotonic()
            loads = [cluster.load(n, len(cluster.nodes()), each, each * len(survivors), SIZES,
                                  DEADLINE_S, senders=survivors, rate=each / 8) for n in survivors]
            doomed = cluster.load(victim, len(cluster.nodes()), MESSAGES, MESSAGES, SIZES,
                                  DEADLINE_S, rate=MESSAGES / 20)
            for _ in range(2):
                started_again = self.kill_and_return(cluster, victim, survivors)
                doomed.communicate(timeout=DEADLINE_S)
                doomed = started_again
            outputs = harness.finish(loads, DEADLINE_S + 20)
            self.assertEqual(len(harness.orders(outputs)), 1, outputs)
            harness.record("kills", name, "%d in %.1f s, 2 deaths, %d %% loss" %
                           (MESSAGES, time.monotonic() - started, percent))
        self.each_ring(body, cells, **options)

    @harness.long_only
    def test_kills(self):
        self.kills(0)

    def test_kills_and_loss(self):
        for percent in (5, 20) if harness.FULL else (20,):
            self.kills(percent, None if harness.FULL else CELLS[:1],
                       **dict(LOSSY_RING, token=1000))

    def test_partition(self):
        """A ring that was cut in two converges when the cut heals, and orders again."""
        def body(name, cluster):
            nodes = cluster.nodes()
            half = len(nodes) // 2 + 1
            large, small = nodes[:half], nodes[half:]
            cluster.lab("partition", ",".join(map(str, large)), ",".join(map(str, small)))
            cluster.wait_members(large, 20)
            cluster.wait_members(small, 20, quorate=False)
            started = time.monotonic()
            cluster.lab("heal")
            cluster.wait_members(nodes, 20)
            took = time.monotonic() - started
            self.one_order(cluster, LOSSY, SIZES)
            harness.record("partition", name, "one ring %.2f s after it healed" % took)
        self.each_ring(body)


if __name__ == "__main__":
    unittest.main()
