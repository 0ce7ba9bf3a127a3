"""Rings on networks as they are set up in practice: link-local addresses, nodes that are off, a typo."""

import unittest

import harness
from corosync_conf import UDPU
from lab import ClusterTest

CONF = "/etc/corosync/corosync.conf"


class RealNetworks(ClusterTest):
    def exchange(self, cluster, nodes, messages=100, size=64):
        loads = [cluster[node].load(len(nodes), messages, messages * len(nodes), sizes=(size, size)) for node in nodes]
        self.assertEqual(len(harness.orders(harness.finish(loads, 70))), 1)

    def link_local_ring(self, zone, **options):
        cluster = self.configured(3, UDPU, ipv6=True, **options)
        conf = cluster.conf()
        for node in cluster:
            conf = conf.replace(node.address(), "fe80::%d%s" % (node, zone))
        for node in cluster:
            node.run("ip", "addr", "add", "fe80::%d/64" % node, "dev", "eth0", "nodad")
            node.write(CONF, conf)
        cluster.start_ring()
        cluster.wait_members((1, 2, 3), 20)
        self.exchange(cluster, (1, 2, 3))

    def test_link_local_addresses(self):
        self.link_local_ring("")

    def test_link_local_addresses_with_an_interface(self):
        self.link_local_ring("%eth0", transport="udp", secauth=True)

    def test_link_local_group(self):
        cluster = self.configured(3, UDPU, transport="udp", ipv6=True,
                                  totem="interface {\n  linknumber: 0\n  mcastaddr: ff02::77\n}")
        cluster.start_ring()
        cluster.wait_members((1, 2, 3), 20)
        self.assertIn("ff02::77", cluster[1].run("ip", "-6", "maddr", "show", "dev", "eth0"))
        self.exchange(cluster, (1, 2, 3))

    def test_nodes_that_are_off(self):
        """Frames that wait for a neighbour's hardware address are charged to the sending socket. A test
        cannot lower the host's limit on its buffer, so it lengthens the neighbours' queues instead."""
        cluster = self.configured(7, UDPU, token=3000)
        running = (1, 2, 3, 4)
        for node in (5, 6, 7):
            cluster.lab("link", str(node), "down")
        for node in running:
            cluster[node].run("sh", "-c", "echo 12000000 >/proc/sys/net/ipv4/neigh/eth0/unres_qlen_bytes")
        cluster.start_ring(*running)
        cluster.wait_members(running, 30)
        ring = cluster[1].members()
        self.exchange(cluster, running, messages=20000, size=1300)
        self.assertEqual(cluster[1].members(), ring)
        for node in running:
            self.assertNotIn("no room", cluster[node].totemd.log())

    def test_another_cluster_name(self):
        cluster = self.configured(2, UDPU, secauth=True)
        cluster[2].write(CONF, cluster.conf().replace("cluster_name: lab", "cluster_name: lap"))
        cluster.start_ring()
        cluster[1].totemd.wait_log("node 2 are sealed with a key", 20)
        self.assertRegex(cluster[1].totemd.log(), "node 2 are sealed with a key.*key file.*cluster_name")


if __name__ == "__main__":
    unittest.main()
