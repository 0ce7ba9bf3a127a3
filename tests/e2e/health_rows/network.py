"""Faults of the network, and nodes that cannot understand each other."""

import re
import shlex
import time

import harness
import timeline
from harness import checks
from health_lab import expect_finding, explain, explanation, is_kind, ongoing, systemctl, until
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


def assert_only_node3_may_reboot(lab):
    for asked in 1, 3:
        until(lab[asked], "no reboot of node2", lambda: "would depend on node3" in lab[asked].attempt(
            "pvecm", "explain", "-without", "node2")[1])
        until(lab[asked], "a reboot of node3", lambda: lab[asked].attempt("pvecm", "explain", "-without", "3")[0] == 0)


@row({3: "isolated", 1: "silent"}, remedy=False)
def cable_cut(lab):
    isolate(lab, 3)
    return heal(lab)


@row({3: "interface_down", 1: "interface_down", 2: "last_network"}, remedy=False, networks=2)
def one_of_two_interfaces_down(lab):
    lab.lab("network", "1", "link", "3", "down")
    return lambda: lab.lab("network", "1", "link", "3", "up")


@row({3: "network_cut/network", 1: "last_network"}, remedy=False, networks=2, edit="s/udpu/knet/")
def one_of_two_networks_dead_on_knet(lab):
    lab.lab("network", "1", "blackout")
    return heal(lab)


@row({3: "network_cut", 2: "network_cut"}, remedy=False)
def two_nodes_cut_apart(lab):
    lab.partition([1], [3])
    until(lab[1], "the relay", lambda: "It relays" in lab[1].attempt("pvecm", "explain", "-without", "node2")[1])
    return heal(lab)


@row({3: "one_way", 2: "one_way"}, remedy=False)
def one_direction_cut(lab):
    lab.lab("firewall", "1", "3")
    return heal(lab)


@row({3: "loss", 1: "loss"}, remedy=False)
def packet_loss(lab):
    lab.lab("loss", "3", "12")
    assert_only_node3_may_reboot(lab)
    return heal(lab)


@row({1: "unsteady", 3: "unsteady"}, remedy=False)
def a_node_drops_out_again_and_again(lab):
    lab.side_effects = {"flapping"}
    for _ in range(3):
        isolate(lab, 3)
        lab.wait_members([1, 2], 20)
        time.sleep(3)  # the fault itself
        lab.heal()
        lab.wait_members([1, 2, 3], 30)
        lab.wait_writable([3])
    assert_only_node3_may_reboot(lab)
    checks.assertIn('quorate_node_exclusions{node_id="3",node="node3"} 3\n', lab[1].succeed("pvecm", "metrics"))


@row({1: "unsteady/all", 3: "unsteady/all"}, remedy=False, edit="s/udpu/knet/")
def the_switch_fails_again_and_again(lab):
    lab.side_effects = {"flapping"}
    for _ in range(3):
        lab.lab("blackout")
        for node in lab.listed:
            lab.wait_members([node], 20, quorate=False)
        time.sleep(3)  # the fault itself
        lab.heal()
        lab.wait_members(lab.listed, 60)
        lab.wait_writable(lab.listed)


@row({1: "unsteady_network", 3: "unsteady_network"}, remedy=False, networks=2, edit="s/udpu/knet/")
def a_link_flaps(lab):
    def listed(kind):
        return [any(is_kind(finding, kind) for finding in ongoing(explain(lab[node]))) for node in (1, 3)]

    def flap():
        lab.lab("network", "0", "partition", "1,2", "3")
        until(lab[1], "the cut", lambda: all(listed("last_network")))
        lab.heal()
        until(lab[1], "the end of the cut", lambda: not any(listed("last_network")))
        return all(listed("unsteady_network"))
    until(lab[1], "a warning between two cuts", flap, 180)


@row({3: "long_gap"}, remedy=False, healthy=[1, 2, 3])
def cut_off_for_half_a_minute(lab):
    lab.side_effects = {"writes_fail"}
    stop_writing = repeat(lab, 3, "date >/etc/pve/file")
    isolate(lab, 3)
    time.sleep(32)  # the fault itself
    lab.heal()
    expect_finding(lab[1], "long_gap/writes")
    stop_writing()
    for name in "ring", "files":
        checks.assertRegex(lab[3].succeed("pvecm", "metrics"), r"(?m)^quorate_%s_gap_max_seconds [34]\d\b" % name)


@row({3: "slow_round_trip", 1: "slow_round_trip"}, remedy=False, edit="s/udpu/knet/; s/token: 1000/token: 3000/")
def a_backup_fills_the_only_link(lab):
    lab.side_effects = {"loss", "slow_rotation", "writes_slow"}
    lab.lab("rate", "3", "8", "380")
    lab[3].popen("python3", "-c", SINK)
    stop = repeat(lab, 1, "python3 -c " + shlex.quote(SOURCE))
    return lambda: [stop(), lab.lab("rate", "3", "10000")]


@row({1: "slow_rotation"}, remedy=False, edit="s/token: 1000/token: 6000/", daemons=("totemd",))
def the_network_stalls(lab):
    lab.side_effects = {"loss"}
    lab.lab("blackout")
    time.sleep(4.3)  # the fault itself: shorter than 0.8 of the detection time
    lab.heal()


@row({3: "no_route", 1: "silent"}, remedy=False, edit="s/udpu/knet/")
def a_wrong_netmask(lab):
    change = "ip address del 10.99.0.3/%d dev eth0; ip address add 10.99.0.3/%d dev eth0"
    lab[3].shell(change % (24, 32))
    expect_finding(lab[3], "no_quorum/own")
    checks.assertRegex(explanation(lab[3]), "to 10.99.0.1: Network is unreachable")
    checks.assertNotRegex(explanation(lab[3]), "pvecm expected|Nothing is heard|firewall")
    return lambda: lab[3].shell(change % (32, 24))


@row({3: "firewall", 1: "silent"}, remedy=False, edit="s/udpu/knet/")
def the_own_firewall_drops_frames(lab):
    lab[3].run("nft", "add table inet wall; add chain inet wall out { type filter hook output priority 0; };"
               "add rule inet wall out meta l4proto udp drop")
    checks.assertIsNone(expect_finding(lab[3], "no_quorum")["remedy"])
    return lambda: lab[3].run("nft", "delete table inet wall")


@row({2: "retransmits/missed"}, remedy=False, edit="s/token: 1000/token: 3000/")
def a_switch_drops_bursts(lab):
    lab.side_effects = {"mtu", "loss", "writes_slow"}
    timeline.drop(lab, "oifname port2 meta length gt 600 limit rate over 50/second burst 10 packets")
    stop_writing = repeat(lab, 1, "head -c 60000 /dev/urandom >/etc/pve/file; sleep 0.4")
    return lambda: [stop_writing(), lab.heal()]


@row({3: "silent"}, remedy=False, daemons=("totemd",), edit="s/udpu/udp/")
def another_multicast_port(lab):
    def load(script):
        systemctl(lab[3], "stop", "totemd")
        lab[3].shell(script + "; rm /var/lib/corosync/*")
        systemctl(lab[3], "start", "totemd")
    load(r"cp {0} /run/conf; sed -i 's/^totem {{/&\n interface {{\n mcastport: 5999\n }}/' {0}".format(CONF))
    checks.assertRegex(expect_finding(lab[3], "silent")["advice"],
                       "compare mcastport and mcastaddr .* 5999 as the port of network 0")
    return lambda: load("cp /run/conf " + CONF)


@row({3: "other_transport"}, remedy=False, daemons=("totemd",), edit="s/udpu/knet/")
def a_file_of_corosync_2_is_read_as_udp(lab):
    def load(script):
        lab[3].shell(script)
        systemctl(lab[3], "restart", "totemd")
    load("cp %s /run/conf; sed -i 's/transport: knet/rrp_mode: none/' %s; rm /var/lib/corosync/*" % (CONF, CONF))
    expect_finding(lab[3], "other_transport")
    for node in lab.listed:
        checks.assertNotRegex(explanation(node), "The key|another key")
    return lambda: load("cp /run/conf " + CONF)


@row({3: "mtu", 1: "mtu"}, remedy=False)
def small_mtu(lab):
    lab.lab("mtu", "3", "1200")
    return lambda: lab.lab("mtu", "3", "1500")


@row({3: "mtu", 1: "mtu"}, remedy=False, edit="s/udpu/knet\\n  knet_pmtud_interval: 2/")
def one_switch_port_lacks_jumbo_frames(lab):
    for node in lab.listed:
        node.run("ip", "link", "set", "eth0", "mtu", "9000")
    for node in "12":
        lab.lab("mtu", node, "9000")
    until(lab[1], "the size", lambda: re.search(r"to node3: the largest packet that passes has 1(49|50)\d ",
                                                explanation(lab[1])))
    return lambda: lab.lab("mtu", "3", "9000")


@row({3: "shared_interface"}, remedy=False, networks=2, edit="s/udpu/knet/")
def both_links_on_one_interface(lab):
    def move(old, new):
        for node in lab.listed:
            node.shell("a=10.99.1.%d/24; ip address add $a dev %s; ip address del $a dev %s" % (node, new, old))
    move("eth1", "eth0")
    checks.assertIn("to node2 and node3 use the interface eth0", expect_finding(lab[1], "shared_interface")["text"])
    return lambda: move("eth0", "eth1")


@row({3: "no_route/diverted", 1: "last_network"}, remedy=False, networks=2, edit="s/udpu/knet/")
def a_vpn_captures_a_link(lab):
    lab[3].shell("ip link add vpn0 up type veth peer vpn1; ip link set vpn1 up;"
                 "ip route add 10.99.0.0/24 dev vpn0 table 52; ip rule add lookup 52")
    until(lab[3], "the route", lambda: explanation(lab[3]).count("through vpn0 instead of eth0") == 2)
    checks.assertNotIn("firewall", explanation(lab[3]))
    until(lab[1], "routes as a candidate", lambda: "routes" in explanation(lab[1]))
    return lambda: lab[3].shell("ip link del vpn0")


@row({1: "duplicate_id/address"}, remedy=False, edit="s/udpu/knet/")
def source_nat(lab):
    lab[3].run("ip", "address", "add", "10.99.0.33/24", "dev", "eth0")
    lab[3].run("nft", "add table ip masq; add chain ip masq out { type filter hook postrouting priority 0; };"
               "add rule ip masq out udp dport 5405 ip saddr set 10.99.0.33")
    checks.assertIn("source NAT", expect_finding(lab[1], "duplicate_id")["advice"])
    for node in lab.listed:
        checks.assertNotRegex(explanation(node), "(?i)two machines|second machine|stop totemd")
    return lambda: lab[3].run("nft", "delete table ip masq")


@row({3: "other_transport", 1: "other_transport"}, remedy=False, daemons=("totemd",), edit="s/udpu/knet/")
def encryption_is_off_on_one_node(lab):
    def load(value):
        lab[3].run("sed", "-i", "s/secauth: .*/secauth: %s/" % value, CONF)
        systemctl(lab[3], "restart", "totemd")
    load("off")
    until(lab[3], "the cause", lambda: "Encryption is off on node3" in explanation(lab[3]))
    checks.assertNotRegex(explanation(lab[3]), "The key|another key")
    return lambda: load("on")


@row({3: "latency", 1: "latency"}, remedy=False, networks=2, edit="s/token: 1000/token: 3000/")
def one_network_is_late(lab):
    return delay_network_1(lab, "0.150")


@row({3: "no_multicast", 1: "no_multicast"}, remedy=False, networks=2, edit="s/udpu/udp/")
def multicast_is_dropped(lab):
    timeline.drop(lab, "oifname net1port3 ip daddr 224.0.0.0/4")
    return heal(lab)


@row({1: "network_missing"}, remedy=False, networks=2, daemons=("totemd",), edit="/config_version/d")
def a_network_is_not_configured(lab):
    def load(script):
        lab[3].shell(script)
        systemctl(lab[3], "restart", "totemd")
    load("cp %s /run/conf; sed -i /ring1_addr/d %s" % (CONF, CONF))
    return lambda: load("cp /run/conf " + CONF)


@row({1: "not_receiving"}, remedy=False, edit="s/secauth: on/secauth: off/")
def corosync_behind_a_firewall(lab):
    """It sends no heartbeats, which would show the direction of the fault."""
    systemctl(lab[3], "stop", "totemd")
    lab.daemons[3] = harness.PEERS
    lab[3].totemd.start()
    lab.wait_members([1, 2, 3], 20)
    timeline.drop(lab, "oifname port3 udp dport 5405")

    def mend():
        lab.heal()
        lab[3].totemd.stop()
        lab.daemons[3] = harness.OURS
        systemctl(lab[3], "start", "totemd")
    return mend


@row({3: "wrong_key", 1: "wrong_key"})
def another_key(lab):
    lab[3].write(KEY, "another key here " * 16, "400")
    systemctl(lab[3], "restart", "totemd")
    expect_finding(lab[3], "wrong_key")
    checks.assertIsNone(expect_finding(lab[3], "no_quorum")["remedy"])


@row({4: "duplicate_id", 1: "duplicate_id"}, remedy=False, spare=1)
def a_clone(lab):
    lab[4].configure(lab[3].read(CONF).replace("10.99.0.3", "10.99.0.4"))
    systemctl(lab[4], "start", "totemd")
    return lambda: [systemctl(lab[4], "stop", "totemd"), lab[4].run("rm", CONF)]
