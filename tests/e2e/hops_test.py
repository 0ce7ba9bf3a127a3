#!/usr/bin/env python3
"""What the hop of a token costs the protocol thread of a loaded ring: one receive, one send, no timer.

Over udp there is a second receive: what was multicast lies in another socket and must be read before the
token is believed (docs/internals/architecture.md). bench/hops prints all calls, beside those of corosync.
"""

import unittest

import harness
import system_calls
from corosync_conf import UDPU
from lab import ClusterTest

SECONDS = 3
RECEIVES = {"udpu": 1, "udp": 2} if harness.FULL else {"udpu": 1}
# Of what happens now and then, not at each hop. Timers: some 15 calls a second, whatever the load.
ROOM = 0.15


@harness.runs_alone
class Hops(ClusterTest):
    def calls(self, cluster, sender):
        """Calls per hop of node 1's protocol thread while a client of node `sender` sends."""
        loads = [node.popen(harness.client("cpg_bench"), "rate", "--members", "3", "--seconds", str(SECONDS + 4),
                            "--size", "1000", *([] if node == sender else ["--silent"])) for node in cluster]
        harness.wait_for("load", lambda: cluster[1].tool("corosync-cpgtool").count("10.99.0.") == 3, 10)
        hops, threads = system_calls.per_hop(cluster, 1, SECONDS, all_threads=False)
        harness.finish(loads, SECONDS + 60)
        self.assertGreater(hops, 100)
        calls = threads["totemd"]
        harness.record("hops", "%s, node %d sends" % (cluster.settings.transport, sender), "%d hops: %s" % (
            hops, ", ".join("%s %.2f" % (name, calls[name])
                            for name in sorted(calls, key=calls.get, reverse=True) if calls[name] >= 0.01)))
        self.assertLess(calls["sendmmsg"], 1 + ROOM)
        self.assertLess(sum(calls[name] for name in calls if "timer" in name), 2 * ROOM)
        for name in ("sendmsg", "recvmsg"):  # of a client that connects meanwhile there may be one
            self.assertLess(calls.get(name, 0), ROOM)
        return calls

    def test_calls_of_a_hop(self):
        for transport, receives in RECEIVES.items():
            with self.subTest(transport=transport):
                cluster = self.ring(3, UDPU, transport=transport)
                # Only the token comes. When it has waited for the client, in ppoll, what came meanwhile is
                # read before it is passed on.
                calls = self.calls(cluster, 1)
                # One that comes too late for a receive takes another, more often on a busy machine.
                self.assertLess(calls["recvmmsg"] - calls.get("ppoll", 0), receives + 0.5)
                # Messages that come one by one may be read one by one; what is not there is not read.
                if transport == "udpu":
                    self.assertLess(self.calls(cluster, 2)[system_calls.IN_VAIN], ROOM)
                cluster.close()


if __name__ == "__main__":
    unittest.main()
