#!/usr/bin/env python3
"""Rings of totemd and Debian's corosync in a storm of kills, leaves, pauses, cuts and loss.

QUORATE_SEED=N: the faults of an earlier run; its times differ, so the outcome may.
QUORATE_RING="2 6 udp": only that one, as a failure names it. QUORATE_STORM=S: as many seconds on each
ring. QUORATE_DAEMON=corosync: only real ones, to see what is their fault; or totemd.
"""

import os
import sys
import unittest

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "e2e"))
import harness  # noqa: E402
import storm  # noqa: E402
from lab import ClusterTest  # noqa: E402

# (ours, peers, transport) of each ring: two in a moment, or a case for each shape, and for the large ones on both
# transports. The seed also says who has the lowest id and so speaks for the ring.
RINGS = [(1, 2, "udpu"), (2, 1, "udp")]
if harness.FULL:
    RINGS = [(1, 2, "udp"), (2, 1, "udpu"), (3, 2, "udpu"), (3, 2, "udp"), (2, 6, "udpu"), (2, 6, "udp")]
if "QUORATE_RING" in os.environ:
    ours_, peers_, transport_ = os.environ["QUORATE_RING"].split()
    RINGS = [(int(ours_), int(peers_), transport_)]
SECONDS = float(os.environ.get("QUORATE_STORM", "90" if harness.FULL else "10"))


class StormTest(ClusterTest):
    def storms(self, rings):
        value = harness.seed()
        for place, (ours, peers, transport) in enumerate(rings):
            with self.subTest(ours=ours, peers=peers, transport=transport, place=place):
                daemons = [harness.OURS] * ours + [harness.PEERS] * peers
                self.one_ring(daemons, transport, value + place)

    @harness.long_only
    def test_two_peers_that_exclude_each_other(self):
        """One reads old accusations after a pause while the other starts. That happens in some of the
        tries, and they go on with it for as long as a third gathers with both."""
        weather = storm.Storm(self, [harness.PEERS, harness.PEERS, harness.OURS], "udpu", 1, mixed=False)
        weather.mend()
        for _ in range(12):
            weather.pause(2)
            weather.sleep(1.7, 1.8)  # into the gather of the others
            weather.cut([3])
            weather.settle()
            weather.leave(1)
            weather.mend()
        self.assertLess(max(weather.slow_returns), 10)

    def one_ring(self, daemons, transport, value):
        if "QUORATE_DAEMON" in os.environ:
            daemons = [os.environ["QUORATE_DAEMON"]] * len(daemons)
        weather = storm.Storm(self, daemons, transport, value)
        try:
            weather.mend()
            end = harness.now() + SECONDS
            rounds = 0
            while harness.now() < end:
                weather.round()
                rounds += 1
            weather.finish()
        except BaseException as error:
            weather.keep_evidence(error)
            weather.lab.lab("down")  # the next ring needs the processors
            weather.lab.closed = True
            raise
        harness.record("storm", "%s %s" % (transport, "+".join(
            "%d %s" % (daemons.count(kind), kind) for kind in sorted(set(daemons), reverse=True))),
            "%d rounds, %d messages given, %d frames, one ring again after %.1f s at most, "
            "%d crashes and %d gaps of corosync" % (
                rounds, weather.messages, weather.frames, max(weather.slow_returns), weather.crashes,
                weather.gaps))
        weather.lab.close()


def add_case(name, rings):
    setattr(StormTest, name, harness.busy(lambda self: self.storms(rings)))


if harness.FULL:
    for ring in RINGS:
        add_case("test_%d_totemd_and_%d_corosync_on_%s" % ring, [ring])
else:
    add_case("test_storm", RINGS)


@harness.long_only
@harness.busy
class StormOnKnet(ClusterTest):
    one_ring = StormTest.one_ring

    def test_one_totemd(self):
        self.one_ring([harness.OURS, harness.PEERS, harness.PEERS], "knet", harness.seed())

    def test_two_totemd(self):
        self.one_ring([harness.OURS, harness.OURS, harness.PEERS], "knet", harness.seed())


if __name__ == "__main__":
    unittest.main()
