"""A cluster whose nodes go to sleep and wake up."""

import json
import re

import harness
from harness import checks, wait_for
from machines import CONF


def listed_votes(node):
    """Of each node in this host's file; "z" marks a sleeper and "k" the keeper."""
    entries = node.read(CONF).split("node {")[1:]
    return " ".join((re.findall(r"quorum_votes: (\d+)", entry) or ["1"])[0] + "z" * ("asleep: yes" in entry)
                    + "k" * ("own_votes" in entry) for entry in entries)


def wait_votes(lab, nodes, votes):
    for node in nodes:
        wait_for("the votes %s on node%d" % (votes, node), lambda: listed_votes(lab[node]) == votes, 30)


def put_to_sleep(lab, *nodes):
    for node in nodes:
        lab[node].pvecm("sleep", "-yes")
        lab[node].stop()


def wake_up(node, programs=("totemd", "cfsd")):
    """Returns what quorate-wake.service runs."""
    node.run("rm", "-f", "/run/pvecm.lock.wake-done")
    for name in programs:
        node.daemon(name).start()
    return node.popen("totemctl", "wake", "--boot")


def pvecm_says(node, *words):
    return " ".join(node.attempt("pvecm", *words)[1].split())


def warning_causes(node):
    return [warning["cause"] for warning in json.loads(pvecm_says(node, "explain", "-json"))["warnings"]]


def watch_quorum(node):
    node.spawn("watch", harness.client("quorum_watch"))
    harness.wait_text("the watcher", lambda: node.log_of("watch"), "quorate yes")


def assert_kept_quorum(node):
    checks.assertNotIn("quorate no", node.log_of("watch"))
