#!/usr/bin/env python3
"""Network interfaces whose state misleads: they work without a carrier, only stand by, or lose what they accept."""

import json
import re
import subprocess
import unittest

import harness
from corosync_conf import KNET, UDPU
from harness import OURS, PEERS
from lab import ClusterTest

NODES = (1, 2, 3)


def statistic(cluster, node, name):
    return cluster[node].tool("corosync-cmapctl", "-m", "stats", "-g", "stats." + name).split("= ")[-1].strip()


def findings(cluster, node):
    text = cluster[node].run(cluster[node].program("totemctl"), "explain", "--json", "--last", "0", check=False)
    return json.dumps(json.loads(text))


def set_cable(cluster, state):
    """That of node 3 on network 1. Its interface stays up, and only loses its carrier."""
    switch = cluster.holder("switch")
    subprocess.run(["nsenter", "-t", switch, "-n", "ip", "link", "set", "net1port3", state], check=True)


class NoCarrier(ClusterTest):
    """The ring's address is on a bridge whose only port is a guest's. A route leads over eth0."""

    def bridged(self, daemons, nodes, guest, **options):
        cluster = self.configured(daemons, UDPU, secauth=True, token=None, **options)
        for node in nodes:
            cluster[node].run("sh", "-ec", """
                ip link add vmbr type bridge; ip link add port type veth peer name guest
                ip link set port master vmbr up; ip link set guest {1}; ip link set vmbr up
                ip addr del {0}/24 dev eth0; ip addr add {0}/32 dev vmbr
                ip route add 10.99.0.0/24 dev eth0""".format(cluster[node].address(), guest))
        cluster.start_ring()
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

    @harness.long_only
    def test_the_route_is_chosen_by_port_or_mark(self):
        cluster = self.bridged([OURS] * 3, [3], "down", transport="knet")
        cluster[3].run("sh", "-ec", """
            sysctl -qw net.ipv4.conf.all.rp_filter=0 net.ipv4.conf.eth0.rp_filter=0
            nft 'add table ip t; add chain ip t c { type route hook output priority 0; }; add rule ip t c mark set 7'
            ip route add 10.99.0.0/24 dev eth0 table 7; ip route replace 10.99.0.0/24 dev vmbr""")
        for selector in "ipproto udp dport 5405", "fwmark 7":
            cluster[3].totemd.stop()
            cluster.wait_members((1, 2), 20)
            cluster[3].run("sh", "-ec", "ip rule add pref 7 %s table 7" % selector)
            cluster[3].totemd.start()
            cluster.wait_members(NODES, 20)
            harness.wait_for("no finding", lambda: '"interface_down"' not in findings(cluster, 3), 10)
            self.wait_path(cluster)
            cluster[3].run("ip", "rule", "del", "pref", "7")

    def test_the_last_guest_stops(self):
        for others in OURS, PEERS:
            cluster = self.bridged([others, others, OURS], [3], "up", transport="knet")
            ring = cluster[1].members()
            cluster[3].run("ip", "link", "set", "guest", "down")
            harness.finish([cluster[node].load(3, 60, 180, rate=10, deadline=20) for node in NODES], 30)
            self.assertEqual(cluster[1].members(), ring)
            cluster.close()


class SharedSwitch(ClusterTest):
    """Both networks are on one switch. So eth0 of node 3 answers ARP for eth1, and receives its frames."""

    def shared(self, transport):
        cluster = self.configured(3, UDPU, transport=transport, networks=2, secauth=True, token=None)
        for node in NODES:
            cluster[node].run("sysctl", "-qw", "net.ipv4.conf.all.rp_filter=0", "net.ipv4.conf.eth0.rp_filter=0",
                              "net.ipv4.conf.all.arp_ignore=0", "net.ipv4.conf.eth0.arp_ignore=0")
        cluster.start_ring()
        cluster.wait_members(NODES, 20)
        self.wait_up(cluster)
        return cluster

    def wait_up(self, cluster):
        harness.wait_for("a sound path", lambda: statistic(cluster, 1, "path.node3.link1.state") == "up", 60)

    def expect_the_interface(self, cluster, observers):
        """The others get the answer of eth0 at once, and not only when their ARP entries have expired."""
        hardware = json.loads(cluster[3].run("ip", "-j", "link", "show", "eth0"))[0]["address"]
        address = cluster[3].address(1)
        cluster[3].run("nft", "add table ip t; add chain ip t c { type filter hook input priority 0; }; "
                       "add rule ip t c iifname eth0 ip daddr %s counter" % address)
        for node in 1, 2:
            cluster[node].run("sh", "-ec", "ip route add {0} dev eth0; ip neigh replace {0} lladdr {1} dev eth0".format(
                address, hardware))
        harness.wait_for("frames through eth0", lambda: int(re.findall(
            r"packets (\d+)", cluster[3].run("nft", "list", "chain", "ip", "t", "c"))[0]) > 200, 60)
        for node in observers:
            harness.wait_for("the finding", lambda: '"interface_down"' in findings(cluster, node), 20)
            self.assertNotRegex(findings(cluster, node), '"(one_way|network_cut|no_route)"')

    @harness.long_only
    def test_a_cable_is_pulled(self):
        for transport in "knet", "udpu":
            cluster = self.shared(transport)
            set_cable(cluster, "down")
            self.expect_the_interface(cluster, (3, 1))
            set_cable(cluster, "up")
            self.wait_up(cluster)
            cluster.close()

    @harness.long_only
    def test_the_interface_is_set_down_and_a_default_route_leads_nowhere(self):
        cluster = self.shared("knet")
        cluster[3].run("sh", "-ec", "ip route add default via 10.99.0.254; ip link set eth1 down")
        self.expect_the_interface(cluster, (3,))


class IdleLink(ClusterTest):
    def test_heartbeats_are_not_counted_as_data(self):
        cluster = self.configured(3, KNET)
        cluster.start_ring()
        cluster.wait_members(NODES, 20)

        def packets(link, kind):
            return int(statistic(cluster, 1, "knet.node2.link%d.%s_packets" % (link, kind)))

        def growth():
            counters = [(0, "tx_data"), (1, "tx_data"), (1, "rx_data")]
            before, pings = [packets(*counter) for counter in counters], packets(1, "tx_ping")
            harness.wait_for("three pings", lambda: packets(1, "tx_ping") >= pings + 3, 10)
            return [packets(*counter) > old for counter, old in zip(counters, before)]
        harness.wait_for("data on link 0 alone", lambda: growth() == [True, False, False], 20)


class BrokenOffload(ClusterTest):
    """Node 3 sends large messages, while the others send small ones."""

    def started(self, others, transport, lost=None, **options):
        cluster = self.configured([others, others, OURS], UDPU, transport=transport, secauth=True,
                                  token=None, **options)
        if lost:
            cluster[3].totemd.env = ["LD_PRELOAD=" + harness.library("broken_offload"), "BROKEN_OFFLOAD=" + lost]
        cluster.start_ring()
        cluster.wait_members(NODES, 30)
        return cluster

    def send(self, cluster, count=400):
        ring, began = cluster[1].members(), harness.now()
        harness.finish([cluster[node].load(3, count, 3 * count, sizes=(200000,) * 2 if node == 3 else (64, 64))
                        for node in NODES], 70)
        harness.record("offload", self.id().split(".")[-1], "%.1f s" % (harness.now() - began))
        self.assertEqual(cluster[1].members(), ring)

    def falls_back(self, *ring):
        cluster = self.started(*ring)
        self.send(cluster)
        cluster[3].totemd.wait_log("UDP offload is turned off")
        self.assertIn('"udp_offload"', findings(cluster, 3))
        return cluster

    def test_equal_segments_beside_corosync(self):
        self.falls_back(PEERS, "knet", "equal")

    @harness.long_only
    def test_all_beside_corosync(self):
        self.falls_back(PEERS, "knet", "all")

    def test_all_on_knet(self):
        self.falls_back(OURS, "knet", "all")

    def test_all_on_udpu_and_then_the_remedy(self):
        cluster = self.falls_back(OURS, "udpu", "all")
        cluster.settings.totem = "udp_offload: no"
        for node in NODES:
            cluster[node].configure()
        cluster[3].tool("corosync-cfgtool", "-R", check=True)
        harness.wait_for("the end of the finding", lambda: '"udp_offload"' not in findings(cluster, 3), 10)

    def test_the_option_beside_corosync(self):
        cluster = self.started(PEERS, "knet", totem="udp_offload: no")
        self.send(cluster, 10)
        cluster[3].dump_state()
        self.assertIn(" segmented 0 coalesced 0 ", cluster[3].totemd.log())

    def test_a_lossy_network_is_not_blamed_on_offload(self):
        cluster = self.started(OURS, "knet")
        cluster.lab("loss", "3", "3")
        self.send(cluster)
        self.assertNotIn('"udp_offload"', findings(cluster, 3))


if __name__ == "__main__":
    unittest.main()
