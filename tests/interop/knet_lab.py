"""Rings of totemd and corosync on kronosnet. As a first base class, OnKnet moves a test of udp and udpu there."""

import re

import harness
from harness import OURS, PEERS, wait_for

CONF = "/etc/corosync/corosync.conf"
SHAPES = [(OURS, PEERS, PEERS), (PEERS, OURS, OURS)]


class OnKnet(harness.LabTest):
    """Every cluster of the test is on encrypted knet with two links, whatever transport it asks for."""

    networks = 2

    def cluster(self, daemons, **options):
        return super().cluster(daemons, **{"secauth": True, "networks": self.networks, **options, "transport": "knet"})

    def started(self, daemons, **options):
        cluster = self.cluster(daemons, **options)
        cluster.start()
        cluster.wait_members(cluster.nodes(), 30)
        return cluster

    def assert_delivers(self, cluster, count=50):
        nodes = cluster.nodes()
        loads = [cluster.load(n, len(nodes), count, count * len(nodes), sizes=(1, 100000)) for n in nodes]
        self.assertEqual(len(harness.orders(harness.finish(loads, 70))), 1)

    def wait_links(self, cluster, node, *statuses):
        """Until `corosync-cfgtool -sb` shows these, one for each link."""
        wait_for("the links of node %d to be %s" % (node, statuses), lambda: tuple(re.findall(
            r"status\t= (\S+)", cluster.tool(node, "corosync-cfgtool", "-s", "-b"))) == statuses, 20)

    def reload(self, cluster, asker=1):
        for node in cluster.nodes():
            cluster.write(node, CONF, cluster.conf())
        cluster.tool(asker, "corosync-cfgtool", "-R", check=True)
