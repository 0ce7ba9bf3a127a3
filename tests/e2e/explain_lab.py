"""A ring without cfsd, and what pvecm explain says of its faults. With EXPLAIN_SHOW=1 each explanation is printed."""

import json
import os
import signal

import harness
from harness import PVECM, wait_for

RECORDS = "/var/lib/corosync/totemd_records"
ALL = (1, 2, 3)


def ids(nodes):
    return {node["id"] for node in nodes}


class Explain(harness.LabTest):
    def ring(self, daemons=(harness.OURS,) * 3, start=True, **options):
        options = {"secauth": True, "totem": "config_version: 2", **options}
        self.lab = self.cluster(list(daemons), **options)
        if start:
            self.lab.start()
            self.lab.wait_members(self.lab.nodes(), 20)
        return self.lab

    def explain(self, node):
        return json.loads(self.lab.run(node, PVECM, "explain", "--json", "--last", "100", check=False))

    def expect(self, observers, pick, cause, nodes, others=None, seconds=15):
        """On each observer, a finding of `pick(explanation)` has the cause and names `nodes`. `others` is for
        causes with a direction; without it, `nodes` may stand on either side."""
        def matches(finding):
            first, second = ids(finding["nodes"]), ids(finding["others"])
            if others is None:
                return finding["cause"] == cause and nodes <= first | second
            return finding["cause"] == cause and first <= nodes and second <= others
        for node in observers:
            try:
                wait_for("%s of %s, on node %d" % (cause, nodes, node),
                         lambda: any(map(matches, pick(self.explain(node)))), seconds)
            finally:
                text = self.lab.run(node, PVECM, "explain", "--last", "3", check=False)
                if os.environ.get("EXPLAIN_SHOW"):
                    print("---- %s, on node %d\n%s" % (cause, node, text), flush=True)
        return text

    def problem(self, observers, *what, **options):
        return self.expect(observers, lambda said: said["problems"], *what, **options)

    def departure(self, observers, *what, **options):
        """The cause of the last change in which a node left."""
        def last(said):
            return next((change["causes"] for change in said["changes"] if change["left"]), [])
        return self.expect(observers, last, *what, **options)

    def wait_recorded(self, node):
        """Until the file has the node's present ring."""
        ring = "text=%s " % self.lab.members(node)[1]
        wait_for("the records of node %d" % node, lambda: ring in self.lab.run(node, "cat", RECORDS, check=False), 10)

    def healthy(self):
        self.lab.wait_members(self.lab.nodes(), 30)

    def firewall(self, node, hook, match):
        self.lab.run(node, "nft", "add table inet wall; add chain inet wall totem { type filter hook %s priority 0; };"
                     "add rule inet wall totem %s udp dport 5405 drop" % (hook, match))

    def crash(self):
        lab = self.lab
        self.wait_recorded(3)
        lab.kill(3)
        self.assertIn("last heard node3", self.departure((1, 2), "silent", {3}))
        for node in 1, 2:
            lab.wait_log(node, "A processor failed, forming new configuration")
        self.assertIn("totemd is not running", self.problem((3,), "crash", {3}))
        lab.start(3)
        self.departure((1, 2), "crash", {3})
        self.expect((3,), lambda said: [cause for change in said["changes"][:3] for cause in change["causes"]],
                    "crash", {3})

    def pause(self):
        self.lab.signal(3, signal.SIGSTOP)
        self.lab.wait_members((1, 2), 15)
        self.lab.signal(3, signal.SIGCONT)
        self.healthy()
        self.departure(ALL, "pause", {3})

    def clean_stop(self):
        self.lab.stop(3)
        self.departure((1, 2), "clean_stop", {3})
        self.problem(ALL, "clean_stop", {3})
