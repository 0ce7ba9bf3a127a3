"""Faults of the network, and nodes that cannot understand each other."""

import re
import shlex
import time

import harness
import timeline
from health_lab import is_kind, ongoing
from health_rows.steps import delay_network_1, heal, isolate, repeat
from health_rows.table import row
from machines import CONF, KEY

# A TCP stream to node3, with a congestion control that fills the queue of the switch.
SINK = """
import socket
client = socket.create_server(("10.99.0.3", 5000)).accept()[0]
while client.recv(65536):
    pass
"""
SOURCE = """
import os, socket
stream = socket.socket()
stream.setsockopt(socket.IPPROTO_TCP, socket.TCP_CONGESTION, b"reno")
stream.connect(("10.99.0.3", 5000))
while not os.path.exists("/run/enough"):
    stream.sendall(bytes(65536))
"""


def assert_only_node3_may_reboot(t):
    for asked in 1, 3:
        t.until("no reboot of node2", asked, lambda: "would depend on node3" in t.lab.attempt(
            asked, "pvecm", "explain", "-without", "node2")[1])
        t.until("a reboot of node3", asked, lambda: t.lab.attempt(asked, "pvecm", "explain", "-without", "3")[0] == 0)


@row({3: "isolated", 1: "silent"}, remedy=False)
def cable_cut(t):
    isolate(t, 3)
    return heal(t)


@row({3: "interface_down", 1: "interface_down", 2: "last_network"}, remedy=False, networks=2)
def one_of_two_interfaces_down(t):
    t.lab.lab("network", "1", "link", "3", "down")
    return lambda: t.lab.lab("network", "1", "link", "3", "up")


@row({3: "network_cut/network", 1: "last_network"}, remedy=False, networks=2, edit="s/udpu/knet/")
def one_of_two_networks_dead_on_knet(t):
    t.lab.lab("network", "1", "blackout")
    return heal(t)


@row({3: "network_cut", 2: "network_cut"}, remedy=False)
def two_nodes_cut_apart(t):
    t.lab.lab("partition", "1", "3")
    t.until("the relay", 1, lambda: "It relays" in t.lab.attempt(1, "pvecm", "explain", "-without", "node2")[1])
    return heal(t)


@row({3: "one_way", 2: "one_way"}, remedy=False)
def one_direction_cut(t):
    t.lab.lab("firewall", "1", "3")
    return heal(t)


@row({3: "loss", 1: "loss"}, remedy=False)
def packet_loss(t):
    t.lab.lab("loss", "3", "12")
    assert_only_node3_may_reboot(t)
    return heal(t)


@row({1: "unsteady", 3: "unsteady"}, remedy=False)
def a_node_drops_out_again_and_again(t):
    t.side_effects = {"flapping"}
    for _ in range(3):
        isolate(t, 3)
        t.lab.wait_members([1, 2], 20)
        time.sleep(3)  # the fault itself
        t.lab.lab("heal")
        t.lab.wait_members([1, 2, 3], 30)
        t.lab.wait_writable([3])
    assert_only_node3_may_reboot(t)
    t.assertIn('quorate_node_exclusions{node_id="3",node="node3"} 3\n', t.lab.pvecm(1, "metrics"))


@row({1: "unsteady/all", 3: "unsteady/all"}, remedy=False, edit="s/udpu/knet/")
def the_switch_fails_again_and_again(t):
    t.side_effects = {"flapping"}
    for _ in range(3):
        t.lab.lab("blackout")
        for node in t.nodes:
            t.lab.wait_members([node], 20, quorate=False)
        time.sleep(3)  # the fault itself
        t.lab.lab("heal")
        t.lab.wait_members(t.nodes, 60)
        t.lab.wait_writable(t.nodes)


@row({1: "unsteady_network", 3: "unsteady_network"}, remedy=False, networks=2, edit="s/udpu/knet/")
def a_link_flaps(t):
    def listed(kind):
        return [any(is_kind(finding, kind) for finding in ongoing(t.explain(node))) for node in (1, 3)]

    def flap():
        t.lab.lab("network", "0", "partition", "1,2", "3")
        t.until("the cut", 1, lambda: all(listed("last_network")))
        t.lab.lab("heal")
        t.until("the end of the cut", 1, lambda: not any(listed("last_network")))
        return all(listed("unsteady_network"))
    t.until("a warning between two cuts", 1, flap, 180)


@row({3: "long_gap"}, remedy=False, healthy=[1, 2, 3])
def cut_off_for_half_a_minute(t):
    t.side_effects = {"writes_fail"}
    stop_writing = repeat(t, 3, "date >/etc/pve/file")
    isolate(t, 3)
    time.sleep(32)  # the fault itself
    t.lab.lab("heal")
    t.expect(1, "long_gap/writes")
    stop_writing()
    for name in "ring", "files":
        t.assertRegex(t.lab.pvecm(3, "metrics"), r"(?m)^quorate_%s_gap_max_seconds [34]\d\b" % name)


@row({3: "slow_round_trip", 1: "slow_round_trip"}, remedy=False, edit="s/udpu/knet/; s/token: 1000/token: 3000/")
def a_backup_fills_the_only_link(t):
    t.side_effects = {"loss", "slow_rotation", "writes_slow"}
    t.lab.lab("rate", "3", "8", "380")
    t.lab.background(3, "python3", "-c", SINK)
    stop = repeat(t, 1, "python3 -c " + shlex.quote(SOURCE))
    return lambda: [stop(), t.lab.lab("rate", "3", "10000")]


@row({1: "slow_rotation"}, remedy=False, edit="s/token: 1000/token: 6000/", daemons=("totemd",))
def the_network_stalls(t):
    t.side_effects = {"loss"}
    t.lab.lab("blackout")
    time.sleep(4.3)  # the fault itself: shorter than 0.8 of the detection time
    t.lab.lab("heal")


@row({3: "no_route", 1: "silent"}, remedy=False, edit="s/udpu/knet/")
def a_wrong_netmask(t):
    change = "ip address del 10.99.0.3/%d dev eth0; ip address add 10.99.0.3/%d dev eth0"
    t.lab.shell(3, change % (24, 32))
    t.expect(3, "no_quorum/own")
    t.assertRegex(t.text(3), "to 10.99.0.1: Network is unreachable")
    t.assertNotRegex(t.text(3), "pvecm expected|Nothing is heard|firewall")
    return lambda: t.lab.shell(3, change % (32, 24))


@row({3: "firewall", 1: "silent"}, remedy=False, edit="s/udpu/knet/")
def the_own_firewall_drops_frames(t):
    t.lab.run(3, "nft", "add table inet wall; add chain inet wall out { type filter hook output priority 0; };"
              "add rule inet wall out meta l4proto udp drop")
    t.assertIsNone(t.expect(3, "no_quorum")["remedy"])
    return lambda: t.lab.run(3, "nft", "delete table inet wall")


@row({2: "retransmits/missed"}, remedy=False, edit="s/token: 1000/token: 3000/")
def a_switch_drops_bursts(t):
    t.side_effects = {"mtu", "loss", "writes_slow"}
    timeline.drop(t.lab, "oifname port2 meta length gt 600 limit rate over 50/second burst 10 packets")
    stop_writing = repeat(t, 1, "head -c 60000 /dev/urandom >/etc/pve/file; sleep 0.4")
    return lambda: [stop_writing(), t.lab.lab("heal")]


@row({3: "silent"}, remedy=False, daemons=("totemd",), edit="s/udpu/udp/")
def another_multicast_port(t):
    def load(script):
        t.systemctl(3, "stop", "totemd")
        t.lab.shell(3, script + "; rm /var/lib/corosync/*")
        t.systemctl(3, "start", "totemd")
    load(r"cp {0} /run/conf; sed -i 's/^totem {{/&\n interface {{\n mcastport: 5999\n }}/' {0}".format(CONF))
    t.assertRegex(t.expect(3, "silent")["advice"], "compare mcastport and mcastaddr .* 5999 as the port of network 0")
    return lambda: load("cp /run/conf " + CONF)


@row({3: "other_transport"}, remedy=False, daemons=("totemd",), edit="s/udpu/knet/")
def a_file_of_corosync_2_is_read_as_udp(t):
    def load(script):
        t.lab.shell(3, script)
        t.systemctl(3, "restart", "totemd")
    load("cp %s /run/conf; sed -i 's/transport: knet/rrp_mode: none/' %s; rm /var/lib/corosync/*" % (CONF, CONF))
    t.expect(3, "other_transport")
    for node in t.nodes:
        t.assertNotRegex(t.text(node), "The key|another key")
    return lambda: load("cp /run/conf " + CONF)


@row({3: "mtu", 1: "mtu"}, remedy=False)
def small_mtu(t):
    t.lab.lab("mtu", "3", "1200")
    return lambda: t.lab.lab("mtu", "3", "1500")


@row({3: "mtu", 1: "mtu"}, remedy=False, edit="s/udpu/knet\\n  knet_pmtud_interval: 2/")
def one_switch_port_lacks_jumbo_frames(t):
    for node in t.nodes:
        t.lab.run(node, "ip", "link", "set", "eth0", "mtu", "9000")
    for node in "12":
        t.lab.lab("mtu", node, "9000")
    t.until("the size", 1, lambda: re.search(r"to node3: the largest packet that passes has 1(49|50)\d ", t.text(1)))
    return lambda: t.lab.lab("mtu", "3", "9000")


@row({3: "shared_interface"}, remedy=False, networks=2, edit="s/udpu/knet/")
def both_links_on_one_interface(t):
    def move(old, new):
        for node in t.nodes:
            t.lab.shell(node, "a=10.99.1.%d/24; ip address add $a dev %s; ip address del $a dev %s" % (node, new, old))
    move("eth1", "eth0")
    t.assertIn("to node2 and node3 use the interface eth0", t.expect(1, "shared_interface")["text"])
    return lambda: move("eth0", "eth1")


@row({3: "no_route/diverted", 1: "last_network"}, remedy=False, networks=2, edit="s/udpu/knet/")
def a_vpn_captures_a_link(t):
    t.lab.shell(3, "ip link add vpn0 up type veth peer vpn1; ip link set vpn1 up;"
                "ip route add 10.99.0.0/24 dev vpn0 table 52; ip rule add lookup 52")
    t.until("the route", 3, lambda: t.text(3).count("through vpn0 instead of eth0") == 2)
    t.assertNotIn("firewall", t.text(3))
    t.until("routes as a candidate", 1, lambda: "routes" in t.text(1))
    return lambda: t.lab.shell(3, "ip link del vpn0")


@row({1: "duplicate_id/address"}, remedy=False, edit="s/udpu/knet/")
def source_nat(t):
    t.lab.run(3, "ip", "address", "add", "10.99.0.33/24", "dev", "eth0")
    t.lab.run(3, "nft", "add table ip masq; add chain ip masq out { type filter hook postrouting priority 0; };"
              "add rule ip masq out udp dport 5405 ip saddr set 10.99.0.33")
    t.assertIn("source NAT", t.expect(1, "duplicate_id")["advice"])
    for node in t.nodes:
        t.assertNotRegex(t.text(node), "(?i)two machines|second machine|stop totemd")
    return lambda: t.lab.run(3, "nft", "delete table ip masq")


@row({3: "other_transport", 1: "other_transport"}, remedy=False, daemons=("totemd",), edit="s/udpu/knet/")
def encryption_is_off_on_one_node(t):
    def load(value):
        t.lab.run(3, "sed", "-i", "s/secauth: .*/secauth: %s/" % value, CONF)
        t.systemctl(3, "restart", "totemd")
    load("off")
    t.until("the cause", 3, lambda: "Encryption is off on node3" in t.text(3))
    t.assertNotRegex(t.text(3), "The key|another key")
    return lambda: load("on")


@row({3: "latency", 1: "latency"}, remedy=False, networks=2, edit="s/token: 1000/token: 3000/")
def one_network_is_late(t):
    return delay_network_1(t, "0.150")


@row({3: "no_multicast", 1: "no_multicast"}, remedy=False, networks=2, edit="s/udpu/udp/")
def multicast_is_dropped(t):
    timeline.drop(t.lab, "oifname net1port3 ip daddr 224.0.0.0/4")
    return heal(t)


@row({1: "network_missing"}, remedy=False, networks=2, daemons=("totemd",), edit="/config_version/d")
def a_network_is_not_configured(t):
    def load(script):
        t.lab.shell(3, script)
        t.systemctl(3, "restart", "totemd")
    load("cp %s /run/conf; sed -i /ring1_addr/d %s" % (CONF, CONF))
    return lambda: load("cp /run/conf " + CONF)


@row({1: "not_receiving"}, remedy=False, edit="s/secauth: on/secauth: off/")
def corosync_behind_a_firewall(t):
    """It sends no heartbeats, which would show the direction of the fault."""
    t.systemctl(3, "stop", "totemd")
    t.lab.daemons[3] = harness.PEERS
    t.lab.start(3)
    t.lab.wait_members([1, 2, 3], 20)
    timeline.drop(t.lab, "oifname port3 udp dport 5405")

    def mend():
        t.lab.lab("heal")
        t.lab.stop(3)
        t.lab.daemons[3] = harness.OURS
        t.systemctl(3, "start", "totemd")
    return mend


@row({3: "wrong_key", 1: "wrong_key"})
def another_key(t):
    t.lab.write(3, KEY, "another key here " * 16, "400")
    t.systemctl(3, "restart", "totemd")
    t.expect(3, "wrong_key")
    t.assertIsNone(t.expect(3, "no_quorum")["remedy"])


@row({4: "duplicate_id", 1: "duplicate_id"}, remedy=False, spare=1)
def a_clone(t):
    t.lab.write(4, CONF, t.lab.run(3, "cat", CONF).replace("10.99.0.3", "10.99.0.4"))
    t.lab.write(4, KEY, "quorate test key " * 16, "400")
    t.systemctl(4, "start", "totemd")
    return lambda: [t.systemctl(4, "stop", "totemd"), t.lab.run(4, "rm", CONF)]
