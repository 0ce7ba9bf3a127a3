#!/usr/bin/env python3
"""Network interfaces whose state misleads: they work without a carrier, or lose what they have accepted."""

import unittest

import harness
from harness import OURS, PEERS

NODES = (1, 2, 3)


def statistic(cluster, node, name):
    return cluster.tool(node, "corosync-cmapctl", "-m", "stats", "-g", "stats." + name).split("= ")[-1].strip()


def findings(cluster, node):
    return cluster.run(node, cluster.program(node, "totemctl"), "health", "--json", check=False)


class NoCarrier(harness.LabTest):
    """The ring's address is on a bridge whose only port is a guest's. A route leads over eth0."""

    def bridged(self, daemons, nodes, guest, **options):
        cluster = self.cluster(daemons, secauth=True, token=None, **options)
        for node in nodes:
            cluster.run(node, "sh", "-ec", """
                ip link add vmbr type bridge; ip link add port type veth peer name guest
                ip link set port master vmbr up; ip link set guest {1}; ip link set vmbr up
                ip addr del {0}/24 dev eth0; ip addr add {0}/32 dev vmbr
                ip route add 10.99.0.0/24 dev eth0""".format(cluster.address(node), guest))
        cluster.start()
        cluster.wait_members(NODES, 20)
        return cluster

    def wait_path(self, cluster):
        harness.wait_for("a sound path", lambda: statistic(cluster, 1, "path.node3.link0.state") == "up", 30)

    def test_on_all_nodes_from_the_start(self):
        for transport, networks in ("knet", 1), ("udpu", 2):
            cluster = self.bridged([OURS] * 3, NODES, "down", transport=transport, networks=networks)
            self.wait_path(cluster)
            harness.wait_for("no finding", lambda: '"interface_down"' not in findings(cluster, 3), 10)
            cluster.close()

    def test_the_last_guest_stops(self):
        for others in OURS, PEERS:
            cluster = self.bridged([others, others, OURS], [3], "up", transport="knet")
            ring = cluster.members(1)
            cluster.run(3, "ip", "link", "set", "guest", "down")
            harness.finish([cluster.load(node, 3, 60, 180, rate=10, deadline=20) for node in NODES], 30)
            self.assertEqual(cluster.members(1), ring)
            cluster.close()


if __name__ == "__main__":
    unittest.main()
