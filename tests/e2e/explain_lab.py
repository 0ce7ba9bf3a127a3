"""A ring without cfsd, and what pvecm explain says of its faults. With EXPLAIN_SHOW=1 each explanation is printed."""

import json
import os
import signal

from corosync_conf import UDPU
from harness import PVECM, checks, wait_for

RECORDS = "/var/lib/corosync/totemd_records"
ALL = (1, 2, 3)


def ids(nodes):
    return {node["id"] for node in nodes}


def explained_ring(test, daemons=3, start=True, **options):
    options = {"secauth": True, "totem": "config_version: 2", **options}
    return test.ring(daemons, UDPU, seconds=20, **options) if start else test.configured(daemons, UDPU, **options)


def explain(node):
    return json.loads(node.run(PVECM, "explain", "--json", "--last", "100", check=False))


def expect_cause(lab, observers, pick, cause, nodes, others=None, seconds=15):
    """On each observer, a finding of `pick(explanation)` has the cause and names `nodes`. `others` is for
    causes with a direction; without it, `nodes` may stand on either side."""
    def matches(finding):
        first, second = ids(finding["nodes"]), ids(finding["others"])
        if others is None:
            return finding["cause"] == cause and nodes <= first | second
        return finding["cause"] == cause and first <= nodes and second <= others
    for node in observers:
        try:
            wait_for("%s of %s, on node %d" % (cause, nodes, node), lambda: any(map(matches, pick(explain(lab[node])))),
                     seconds)
        finally:
            text = lab[node].run(PVECM, "explain", "--last", "3", check=False)
            if os.environ.get("EXPLAIN_SHOW"):
                print("---- %s, on node %d\n%s" % (cause, node, text), flush=True)
    return text


def expect_problem(lab, observers, *what, **options):
    return expect_cause(lab, observers, lambda said: said["problems"], *what, **options)


def expect_departure(lab, observers, *what, **options):
    """The cause of the last change in which a node left."""
    def last(said):
        return next((change["causes"] for change in said["changes"] if change["left"]), [])
    return expect_cause(lab, observers, last, *what, **options)


def wait_recorded(node):
    """Until the file has the node's present ring."""
    ring = "text=%s " % node.members()[1]
    wait_for("the records of node %d" % node, lambda: ring in node.read(RECORDS, check=False), 10)


def wait_whole(lab):
    lab.wait_members(lab, 30)


def firewall(node, hook, match):
    node.run("nft", "add table inet wall; add chain inet wall totem { type filter hook %s priority 0; };"
             "add rule inet wall totem %s udp dport 5405 drop" % (hook, match))


def check_crash(lab):
    wait_recorded(lab[3])
    lab[3].totemd.kill()
    checks.assertIn("last heard node3", expect_departure(lab, (1, 2), "silent", {3}))
    for node in 1, 2:
        lab[node].totemd.wait_log("A processor failed, forming new configuration")
    checks.assertIn("totemd is not running", expect_problem(lab, (3,), "crash", {3}))
    lab[3].totemd.start()
    expect_departure(lab, (1, 2), "crash", {3})
    expect_cause(lab, (3,), lambda said: [cause for change in said["changes"][:3] for cause in change["causes"]],
                 "crash", {3})


def check_pause(lab):
    lab[3].totemd.signal(signal.SIGSTOP)
    lab.wait_members((1, 2), 15)
    lab[3].totemd.signal(signal.SIGCONT)
    wait_whole(lab)
    expect_departure(lab, ALL, "pause", {3})


def check_clean_stop(lab):
    lab[3].totemd.stop()
    expect_departure(lab, (1, 2), "clean_stop", {3})
    expect_problem(lab, ALL, "clean_stop", {3})
