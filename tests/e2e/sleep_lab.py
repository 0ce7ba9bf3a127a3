"""A cluster whose nodes go to sleep and wake up."""

import json
import re

import changes
import harness
from harness import wait_for
from machines import CONF


class SleepTest(changes.ChangeTest):
    def votes(self, node):
        """Of each node in this host's file; "z" marks a sleeper and "k" the keeper."""
        entries = self.lab.run(node, "cat", CONF).split("node {")[1:]
        return " ".join((re.findall(r"quorum_votes: (\d+)", entry) or ["1"])[0] + "z" * ("asleep: yes" in entry)
                        + "k" * ("own_votes" in entry) for entry in entries)

    def wait_votes(self, nodes, votes):
        for node in nodes:
            wait_for("the votes %s on node%d" % (votes, node), lambda: self.votes(node) == votes, 30)

    def switch_off(self, *nodes):
        for node in nodes:
            self.lab.pvecm(node, "sleep", "-yes")
            self.lab.stop_daemons(node)

    def boot(self, node, programs=("totemd", "cfsd")):
        """Returns what quorate-wake.service runs."""
        self.lab.run(node, "rm", "-f", "/run/pvecm.lock.wake-done")
        self.lab.start_daemons(node, programs)
        return self.lab.background(node, "totemctl", "wake", "--boot")

    def said(self, node, *words):
        return " ".join(self.lab.attempt(node, "pvecm", *words)[1].split())

    def warnings(self, node):
        return [warning["cause"] for warning in json.loads(self.said(node, "explain", "-json"))["warnings"]]

    def watch_quorum(self, node):
        self.lab.lab("start", str(node), "watch%d" % node, harness.client("quorum_watch"))
        harness.wait_text("the watcher", lambda: self.lab.log_of("watch%d" % node), "quorate yes")

    def assert_kept_quorum(self, node):
        self.assertNotIn("quorate no", self.lab.log_of("watch%d" % node))
