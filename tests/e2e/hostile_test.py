#!/usr/bin/env python3
"""Requests and datagrams that nobody should send, at real daemons under load.

No daemon ends, no membership changes, and the load arrives in one order. QUORATE_FULL=1: for longer,
and on both transports. The pure parts have fuzz tests of their own; this is for what lies between.

Clients print their seed; QUORATE_SEED=N has the same requests made again.
"""

import collections
import os
import re
import statistics
import unittest

import harness
from corosync_conf import UDPU
from lab import ClusterTest

SECONDS = 20 if harness.FULL else 6
SERVICES = ("cmap", "cfg", "cpg", "quorum", "votequorum")
SEED = int(os.environ.get("QUORATE_SEED") or int.from_bytes(os.urandom(4), "little"))
KINDS = ("random", "mutated", "dying")
# How often hostile clients come, and how long they stay.
VISITS, VISIT_SECONDS = (12, 8) if harness.FULL else (3, 2)
# What more a daemon may hold in the last third of the visits than in the one before. In the first its heap
# still grows to what so many clients need at once.
GROWTH_KB = 4096 if harness.FULL else 8192
RATE = 200
SANITIZED = "asan" in os.path.basename(harness.BUILD)
TRANSPORTS = ("udpu", "udp") if harness.FULL else ("udp",)
PAIRS = 7 if harness.FULL else 1


def grows(resident):
    """Pools grow by a step whenever more is needed at once than ever before; only a leak goes on."""
    if SANITIZED:  # that keeps what has been freed, and says in the end what was not
        return False
    third = VISITS // 3
    return max(resident[-third:]) - max(resident[-2 * third:-third]) >= GROWTH_KB


class Hostile(ClusterTest):
    def stands(self, name, cluster, attackers):
        """Loads the ring while `attackers` run; what they say at their end."""
        before, pids = cluster[1].members(), [n.totemd.pid() for n in cluster]
        count = RATE * SECONDS
        loads = [n.load(3, count, 3 * count, sizes=(64, 4096), deadline=SECONDS + 60, rate=RATE) for n in cluster]
        said = harness.finish([start() for start in attackers], SECONDS + 60)
        self.assertEqual(len(harness.orders(harness.finish(loads, SECONDS + 90))), 1)
        self.assertEqual(cluster[1].members(), before)
        self.assertEqual([n.totemd.pid() for n in cluster], pids)
        harness.record("hostile", name, ", ".join(text.strip() for text in said))

    def held(self, cluster):
        """What node 2's daemon has open, and the memory that it shares with clients."""
        proc = "/proc/%d" % cluster[2].totemd.pid()
        return sorted(cluster[2].run("sh", "-c", """
            readlink %s/fd/* | tr -d 0-9
            find /dev/shm -mindepth 1
            grep /dev/shm %s/maps""" % (proc, proc), check=False).splitlines())

    def left(self, cluster, before):
        """What it still has beyond `before` when its clients have been gone for some time."""
        try:
            harness.wait_for("", lambda: self.held(cluster) == before, 10)
        except AssertionError:
            return list((collections.Counter(self.held(cluster)) - collections.Counter(before)).elements())
        return []

    def visit(self, cluster, seed):
        """Hostile clients of each kind at every door of node 2, beside honest ones and a load on all nodes.

        How many requests and killed clients there were."""
        honest = [n.popen(harness.client("honest_client"), "--members", "3", "--seconds", str(VISIT_SECONDS))
                  for n in cluster]
        count = RATE * VISIT_SECONDS
        loads = [n.load(3, count, 3 * count, sizes=(64, 4096), deadline=VISIT_SECONDS + 60, rate=RATE) for n in cluster]
        hostile = [cluster[2].popen("nice", harness.client("hostile_client"), kind, service,
                                    str(seed), str(VISIT_SECONDS)) for kind in KINDS for service in SERVICES]
        said = harness.finish(honest + hostile, VISIT_SECONDS + 60)
        self.assertEqual(len(harness.orders(harness.finish(loads, VISIT_SECONDS + 90))), 1)
        return sum(int(text.split()[-1]) for text in said[len(honest):])

    @harness.busy
    def test_requests(self):
        """Nobody else notices, and afterwards the daemon holds what it held before."""
        print("QUORATE_SEED=%d" % SEED, flush=True)
        cluster = self.ring(3, UDPU, token=5000)  # so many busy clients may keep a daemon from its processor
        before = cluster[1].members(), [n.totemd.pid() for n in cluster]
        held, resident, sent = self.held(cluster), [], 0
        while len(resident) < VISITS or (grows(resident) and len(resident) < 2 * VISITS):
            sent += self.visit(cluster, SEED + len(resident))
            self.assertEqual(self.left(cluster, held), [], "clients left this behind")
            resident.append(cluster[2].totemd.memory_kb()[0])
        self.assertEqual((cluster[1].members(), [n.totemd.pid() for n in cluster]), before)
        harness.record("hostile", "requests", "%d, resident %s KB" % (sent, resident))
        self.assertFalse(grows(resident), resident)
        for node in cluster:
            node.totemd.stop()

    def throw(self, cluster, machine, kind, seconds=SECONDS, at=()):
        cluster.hostile = True
        return lambda: cluster[machine].popen(harness.client("hostile_sender"), "1", str(seconds),
                                              kind, *[cluster[n].address() for n in at or cluster.nodes()])

    def named(self, cluster, sender):
        """The others' logs name the sender of what was dropped, and nobody else; once a minute."""
        for node in set(cluster.nodes()) - {sender}:
            found = re.findall(r"Malformed frame of (.+) dropped", cluster[node].totemd.log())
            self.assertEqual(set(found), {"node %d" % sender})
            self.assertLessEqual(len(found), 2 + SECONDS // 60)

    @harness.long_only
    @harness.busy
    def test_malformed_frames_from_a_member(self):
        for transport in TRANSPORTS:
            cluster = self.ring(3, UDPU, transport=transport)
            self.stands("malformed, member, " + transport, cluster,
                        [self.throw(cluster, 2, "malformed")])
            self.named(cluster, 2)
            cluster.close()

    @harness.busy
    def test_frames_of_a_member_that_lie_about_their_size(self):
        """Good to the last count: a member's address and id, and more entries than are there."""
        frames = os.path.join(harness.SOURCE, "tests", "data", "frames")
        for transport in TRANSPORTS:
            cluster = self.ring(3, UDPU, transport=transport)
            self.stands("lying, member, " + transport, cluster,
                        [self.throw(cluster, 2, "lying:2:" + frames)])
            text = cluster[1].tool("corosync-cmapctl", "-m", "stats", "-g", "stats.srp.rx_msg_dropped")
            self.assertGreater(int(text.split("=")[-1]), 100, "they came through to the protocol")
            self.named(cluster, 2)
            cluster.close()

    def die_and_return(self, cluster):
        """Seconds from the death of node 3 until it is back: two rings are formed."""
        started = harness.now()
        cluster[3].totemd.kill()
        cluster.wait_members((1, 2), 60)
        cluster[3].totemd.start()
        cluster.wait_members((1, 2, 3), 60)
        return harness.now() - started

    @harness.long_only
    @harness.runs_alone
    def test_rings_form_under_a_flood(self):
        """As many frames of rubbish as a member can send make it at most twice as slow."""
        cluster = self.ring(3, UDPU, realtime=True)
        quiet, flooded = [], []
        for _ in range(3):  # in turns: the machine itself is not equally busy all the time
            quiet.append(self.die_and_return(cluster))
            flood = self.throw(cluster, 2, "flood", 600)()
            flooded.append(self.die_and_return(cluster))
            cluster[2].kill("hostile_sender", wait=False)
            flood.communicate(timeout=10)
        harness.record("hostile", "flood", "death and return %.2f s, flooded %.2f s" %
                       (sum(quiet) / 3, sum(flooded) / 3))
        self.assertLess(sum(flooded), 2 * sum(quiet))

    def pace(self, cluster):
        """Turns of the token in a second, and the median round trip of messages in us."""
        def turns():
            text = cluster[1].tool("corosync-cmapctl", "-m", "stats", "-g", "stats.srp.orf_token_rx")
            return int(text.split("=")[-1]), harness.now()
        (first, start), said = turns(), harness.finish(
            [cluster[1].popen(harness.client("cpg_bench"), "trip", "--members", "1", "--seconds", "1")], 20)
        last, end = turns()
        return (last - first) / (end - start), float(said[0].split()[1])

    @harness.runs_alone
    def test_pace_of_a_sealed_ring_under_a_flood(self):
        """Frames that are not the ring's, as many as go, make token and messages at most twice as slow.

        They come from a member's address, so that the seal has to look at each. The normal pace is that
        of the same flood at a machine without a daemon: sending it takes as much of this machine.
        Only the long stage compares the times, since another program on the machine changes them as much."""
        for transport in TRANSPORTS:
            cluster = self.ring(3, UDPU, transport=transport, secauth=True, realtime=True, strangers=1)
            seen = {"quiet": [], "aside": [], "flooded": []}
            for _ in range(PAIRS):
                for name, at in (("quiet", None), ("aside", (4,)), ("flooded", (1, 3))):
                    flood = self.throw(cluster, 2, "any-flood", 600, at)() if at else None
                    seen[name].append(self.pace(cluster))
                    if flood:
                        cluster[2].kill("hostile_sender", wait=False)
                        flood.communicate(timeout=10)
            turns, trip = ({name: statistics.median(column) for name, column in zip(seen, columns)}
                           for columns in zip(*(zip(*pairs) for pairs in seen.values())))
            cluster[1].dump_state()
            refused = int(re.findall(r"seal refused (\d+)", cluster[1].totemd.log())[-1]) / PAIRS
            harness.record("hostile", "flood, %s sealed" % transport, ", ".join(
                "%s %.0f turns/s %.0f us" % (name, turns[name], trip[name]) for name in seen) +
                ", %.0f refused each time" % refused)
            self.assertGreater(refused, 0, "they came through to the seal")
            self.assertGreater(turns["flooded"], 0)
            if harness.FULL:
                self.assertGreater(2 * refused, turns["flooded"], "they came through to the seal")
                self.assertGreater(2 * turns["flooded"], turns["aside"])
                self.assertLess(trip["flooded"], 2 * trip["aside"])
            cluster.close()

    @harness.long_only
    @harness.busy
    def test_any_frames_from_a_stranger(self):
        """It hears all that is multicast, and changes it as it likes."""
        for transport in TRANSPORTS:
            cluster = self.ring(3, UDPU, transport=transport, strangers=1)
            self.stands("any, stranger, " + transport, cluster, [self.throw(cluster, 4, "any")])
            cluster.close()

    @harness.long_only
    @harness.busy
    def test_any_frames_on_a_sealed_ring(self):
        for transport in TRANSPORTS:
            cluster = self.ring(3, UDPU, transport=transport, secauth=True)
            self.stands("any, member, %s sealed" % transport, cluster,
                        [self.throw(cluster, 2, "any")])
            cluster.close()


if __name__ == "__main__":
    unittest.main()
