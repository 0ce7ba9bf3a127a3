"""Rings of totemd and corosync on kronosnet."""

import re

import harness
from corosync_conf import Conf
from harness import OURS, PEERS, checks, wait_for

CONF = "/etc/corosync/corosync.conf"
ON_KNET = Conf(token=1000)  # encrypted, with two links
SHAPES = [(OURS, PEERS, PEERS), (PEERS, OURS, OURS)]


def assert_delivers(cluster, count=50):
    nodes = cluster.nodes()
    loads = [n.load(len(nodes), count, count * len(nodes), sizes=(1, 100000)) for n in nodes]
    checks.assertEqual(len(harness.orders(harness.finish(loads, 70))), 1)


def wait_links(cluster, node, *statuses):
    """Until `corosync-cfgtool -sb` shows these, one for each link."""
    wait_for("the links of node %d to be %s" % (node, statuses), lambda: tuple(re.findall(
        r"status\t= (\S+)", cluster[node].tool("corosync-cfgtool", "-s", "-b"))) == statuses, 20)


def reload_all(cluster, asker=1):
    for node in cluster:
        node.write(CONF, cluster.conf())
    cluster[asker].tool("corosync-cfgtool", "-R", check=True)
