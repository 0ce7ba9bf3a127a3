#!/usr/bin/env python3
"""Plants every kind of problem in a cluster of real daemons. status, explain, health and metrics must agree on it, and
it must be gone after the remedy that they print.

With EXPLAIN_SHOW=1 each explanation is printed.
"""

import dataclasses
import json
import os
import pathlib
import re
import shlex
import subprocess
import threading
import time
import unittest
from collections.abc import Callable

import changes
import harness
import health_lab
import timeline
from health_lab import is_kind, ongoing
from machines import CONF, KEY, SHARED_CONF, TOOLS
from scripts import DELAY


@dataclasses.dataclass
class Row:
    """`plant` causes the fault, and may return a function that lifts it. That runs before the remedy."""
    plant: Callable
    # What each node lists: a cause or cause/variant, with "!" if it is critical there. The first node's remedy is run.
    seen: dict[int, str]
    cluster: dict  # arguments of HealthTest.start
    remedy: bool  # a command is printed
    healthy: list[int] | None  # nodes that have no problem in the end; by default all
    sample: bool


ROWS = []
# An edit of corosync.conf that no node may have after the remedy.
MISTAKE = "token: 1234"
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
# Stops one thread of cfsd, as a debugger does, while the others run on.
HOLD_MOUNT_THREAD = """
import ctypes, os, pathlib, time
SEIZE, INTERRUPT = 0x4206, 0x4207
threads = pathlib.Path("/proc", open("/run/cfsd.pid").read().strip(), "task")
thread, = [int(each.name) for each in threads.iterdir() if (each / "comm").read_text() == "cfsd-mount\\n"]
assert [ctypes.CDLL(None).ptrace(request, thread, None, None) for request in (SEIZE, INTERRUPT)] == [0, 0]
print("held", flush=True)
while not os.path.exists("/run/enough"):
    time.sleep(0.1)
"""


def row(seen, remedy=True, healthy=None, sample=False, **cluster):
    def add(plant):
        ROWS.append(Row(plant, seen, cluster, remedy, healthy, sample))
        return plant
    return add


def signal(t, node, name, program):
    t.lab.shell(node, "kill -%s $(cat /run/%s.pid)" % (name, program))


def power_off(t, *nodes):
    for node in nodes:
        t.lab.stop_daemons(node, signal="KILL")


def boot(t, *nodes):
    for node in nodes:
        t.systemctl(node, "start", "totemd", "cfsd")


def heal(t):
    return lambda: t.lab.lab("heal")


def edit(t, node, script, version=2):
    t.lab.shell(node, "cd /etc/pve; sed '%s; s/config_version:.*/config_version: %d/' corosync.conf >new;"
                "mv new corosync.conf" % (script, version))


def isolate(t, node):
    t.lab.lab("partition", ",".join(str(other) for other in t.lab.nodes() if other != node), str(node))
    t.lab.wait_members([node], 20, quorate=False)


def write_alone(t, node):
    t.lab.pvecm(node, "expected", "1", "-yes")
    t.lab.wait_writable([node])
    t.lab.shell(node, "echo %d >/etc/pve/file" % node)


def repeat(t, node, script):
    """Runs `script` again and again. Returns the function that ends this."""
    t.lab.background(node, "bash", "-c", "until test -e /run/enough; do %s; sleep 0.1; done 2>/dev/null" % script)
    return lambda: t.lab.run(node, "touch", "/run/enough")


def hang_disks(t, nodes, milliseconds=600000):
    for node in nodes:
        t.slow_disk(node, "cfsd", "/var/lib/pve-cluster")
    for node in nodes:
        t.lab.write(node, "/run/slow_disk", "%d\n" % milliseconds)
    stop_writing = repeat(t, 1, "date >/etc/pve/file")
    return lambda: [stop_writing(), *(t.lab.run(node, "rm", "/run/slow_disk") for node in nodes)]


def assert_only_node3_may_reboot(t):
    for asked in 1, 3:
        t.until("no reboot of node2", asked, lambda: "would depend on node3" in t.lab.attempt(
            asked, "pvecm", "explain", "-without", "node2")[1])
        t.until("a reboot of node3", asked, lambda: t.lab.attempt(asked, "pvecm", "explain", "-without", "3")[0] == 0)


def add_device(t):
    changes.install_device_programs(t.lab)
    changes.start_arbiter(t.lab, 3)
    t.lab.pvecm(1, "qdevice", "setup", "10.99.0.3")
    t.wait_healthy()


# ---- the ring daemon ---------------------------------------------------------------------------

@row({3: "clean_stop!", 1: "clean_stop", 2: "low_redundancy/quorum"}, sample=True)
def totemd_stopped(t):
    t.systemctl(3, "stop", "totemd")
    t.assertIn("Reason:           totemd is not running\n", t.lab.attempt(3, "pvecm", "status")[1])


def wait_recorded(t, node):
    harness.wait_text("the records", lambda: t.lab.run(node, "cat", "/var/lib/corosync/totemd_records", check=False),
                      "members=1,2,3")


@row({3: "crash!", 1: "silent"})
def totemd_killed(t):
    wait_recorded(t, 3)
    signal(t, 3, "KILL", "corosync")


@row({3: "power_off!", 1: "silent"})
def power_failure(t):
    wait_recorded(t, 3)
    signal(t, 3, "KILL", "corosync")
    t.lab.shell(3, "cat /proc/sys/kernel/random/uuid >/run/id; mount --bind /run/id /proc/sys/kernel/random/boot_id")


@row({3: "totemd_down/invalid-config!", 1: "clean_stop"})
def totemd_cannot_start(t):
    t.systemctl(3, "stop", "totemd")
    t.lab.run(3, "sed", "-i", "s/token: 1000/token: soon/", CONF)
    return lambda: t.lab.run(3, "cp", SHARED_CONF, CONF)


@row({3: "totemd_hung!", 1: "silent"})
def totemd_frozen(t):
    signal(t, 3, "STOP", "corosync")


@row({1: "clean_stop/ordered", 2: "clean_stop/ordered"}, remedy=False, edit="s/secauth: on/secauth: off/")
def a_corosync_is_told_to_stop(t):
    t.systemctl(3, "stop", "totemd")
    t.lab.daemons[3] = harness.PEERS
    t.lab.start(3)
    t.lab.wait_members([1, 2, 3], 20)
    t.lab.succeed(2, "corosync-cfgtool", "-k", "3")
    t.lab.wait_members([1, 2], 20)
    t.assertNotIn("power", t.lab.attempt(1, "pvecm", "explain", "-last", "1")[1])
    t.lab.daemons[3] = harness.OURS
    return lambda: t.systemctl(3, "start", "totemd")


@row({3: "pause", 1: "pause"}, remedy=False)
def totemd_paused(t):
    signal(t, 3, "STOP", "corosync")
    t.lab.wait_members([1, 2], 20)
    signal(t, 3, "CONT", "corosync")


@row({3: "slow_disk"}, remedy=False)
def ring_id_cannot_be_stored(t):
    """A node that has booted makes all others store a new ring number."""
    t.slow_disk(3, "totemd", "/var/lib/corosync")
    t.systemctl(2, "stop", "totemd")
    t.lab.shell(2, "rm /run/totemd.ringid_*")
    t.lab.write(3, "/run/slow_disk", "600000\n")
    t.systemctl(2, "start", "totemd")
    return lambda: t.lab.run(3, "rm", "/run/slow_disk")


@row({3: "unchecked", 1: "mixed_releases/totemd"}, remedy=False, edit="s/secauth: on/secauth: off/")
def corosync_on_one_node(t):
    t.systemctl(3, "stop", "totemd")
    t.lab.daemons[3] = harness.PEERS
    t.lab.start(3)

    def upgrade():
        t.lab.stop(3)
        t.lab.daemons[3] = harness.OURS
        t.systemctl(3, "start", "totemd")
    return upgrade


# ---- the network -------------------------------------------------------------------------------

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


def delay_network_1(t, seconds):
    relay = subprocess.Popen(timeline.in_switch(t.lab, "python3", "-c", DELAY.replace("0.010", seconds)),
                             stdout=subprocess.PIPE)
    t.lab.children.append(relay)
    relay.stdout.readline()
    timeline.drop(t.lab, "iifname net1port3 meta l4proto udp")
    return lambda: [t.lab.lab("heal"), relay.kill()]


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


@row({3: "flapping", 1: "flapping"}, remedy=False)
def a_node_comes_and_goes(t):
    """It waits for longer each time, until there is time to compare the views."""
    enough = threading.Event()

    def flap():
        while not enough.is_set():
            t.lab.lab("partition", "1,2", "3")
            time.sleep(1.8)
            t.lab.lab("heal")
            harness.wait_for("its return", lambda: len(t.lab.members(3)[2]) == 3 or enough.is_set(), 60)
    thread = threading.Thread(target=flap)
    thread.start()
    t.addCleanup(lambda: [enough.set(), thread.join()])
    return enough.set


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


@row({3: "wrong_key", 1: "wrong_key"}, remedy=False)
def another_key(t):
    def restart_with(key):
        t.lab.write(3, KEY, key * 16, "400")
        t.systemctl(3, "restart", "totemd")
    restart_with("another key here ")
    t.expect(3, "wrong_key")
    t.assertIsNone(t.expect(3, "no_quorum")["remedy"])
    return lambda: restart_with("quorate test key ")


@row({4: "duplicate_id", 1: "duplicate_id"}, remedy=False, spare=1)
def a_clone(t):
    t.lab.write(4, CONF, t.lab.run(3, "cat", CONF).replace("10.99.0.3", "10.99.0.4"))
    t.lab.write(4, KEY, "quorate test key " * 16, "400")
    t.systemctl(4, "start", "totemd")
    return lambda: [t.systemctl(4, "stop", "totemd"), t.lab.run(4, "rm", CONF)]


# ---- quorum ------------------------------------------------------------------------------------

@row({1: "no_quorum/missing!"}, healthy=[])
def two_nodes_are_off(t):
    power_off(t, 2, 3)


@row({1: "override"}, remedy=False)
def expected_votes_lowered(t):
    power_off(t, 2, 3)
    t.lab.wait_members([1], 20, quorate=False)
    write_alone(t, 1)
    return lambda: boot(t, 2, 3)


@row({1: "votes_raised", 2: "low_redundancy/votes"})
def expected_votes_raised(t):
    t.lab.pvecm(3, "expected", "5")


@row({1: "low_redundancy/fewer", 2: "low_redundancy/fewer"}, remedy=False, count=5)
def one_of_five_is_off(t):
    power_off(t, 5)
    return lambda: boot(t, 5)


@row({1: "no_quorum_provider!", 2: "no_quorum_provider!"}, count=2, daemons=("totemd",),
     edit="s/provider: .*/two_node: 1/; /config_version/d")
def provider_added_without_a_restart(t):
    for node in t.nodes:
        t.lab.run(node, "sed", "-i", "s/two_node: 1/&\\n provider: corosync_votequorum/", CONF)
    return lambda: t.systemctl(2, "restart", "totemd")


@row({2: "qdevice_no_vote", 1: "low_redundancy/device"}, count=2, spare=1)
def qnetd_is_dead(t):
    add_device(t)
    t.systemctl(3, "stop", "corosync-qnetd")


@row({1: "qdevice_no_vote/repeated"}, remedy=False, count=2, spare=1)
def the_device_comes_and_goes(t):
    def votes():
        return "qdevice_no_vote" not in map(health_lab.kind_of, ongoing(t.explain(1)))
    add_device(t)
    for _ in range(3):
        t.systemctl(3, "stop", "corosync-qnetd")
        t.until("the loss of the vote", 1, lambda: not votes())
        time.sleep(2)  # the fault itself
        t.systemctl(3, "start", "corosync-qnetd")
        t.until("the vote", 1, votes)
        t.lab.wait_writable(t.nodes)
        time.sleep(2)  # and the time between two


@row({2: "qdevice_down", 1: "qdevice_down"}, count=2, spare=1)
def qdevice_is_stopped(t):
    add_device(t)
    t.systemctl(2, "stop", "corosync-qdevice")


@row({1: "no_quorum/missing!"}, healthy=[], count=2, spare=1)
def a_node_and_the_device_are_dead(t):
    add_device(t)
    t.systemctl(3, "stop", "corosync-qnetd")
    t.expect(1, "qdevice_no_vote")
    power_off(t, 2)


# ---- the configuration -------------------------------------------------------------------------

@row({3: "stale_config", 1: "stale_config"}, edit="s/secauth: on/secauth: off/", daemons=("totemd",))
def an_older_file_that_cannot_be_fetched(t):
    t.systemctl(3, "stop", "totemd")
    for node in 1, 2:
        t.lab.run(node, "sed", "-i", "s/config_version: 1/config_version: 2/", CONF)
    t.lab.succeed(1, "corosync-cfgtool", "-R")
    t.systemctl(3, "start", "totemd")


@row({3: "removed!", 1: "removed"}, healthy=[1, 2])
def removed_while_off(t):
    power_off(t, 3)
    t.lab.wait_members([1, 2], 20)
    t.lab.pvecm(1, "delnode", "node3")
    boot(t, 3)
    t.expect(3, "removed")
    t.assertNotIn("expected", t.text(3))


@row({3: "removed!"}, healthy=[1, 2])
def removed_while_running(t):
    t.lab.pvecm(1, "delnode", "node3")


@row({3: "removed!", 1: "removed"}, healthy=[1, 2])
def removed_with_a_quorum_of_its_own(t):
    isolate(t, 3)
    t.lab.pvecm(3, "expected", "1", "-yes")
    t.lab.wait_members([1, 2], 20)
    t.lab.pvecm(1, "delnode", "node3")
    t.lab.lab("heal")
    t.expect(3, "removed")
    t.assertEqual(t.lab.attempt(3, "pvecm", "wait-quorum", "-timeout", "0")[0], 2)


@row({3: "rival_config", 1: "rival_config", 2: "rival_config"}, healthy=[])
def votes_edited_apart(t):
    isolate(t, 3)
    write_alone(t, 3)
    edit(t, 3, "s/nodeid: 3/&\\n    quorum_votes: 2/", 10)
    harness.wait_text("node3's version", lambda: t.lab.succeed(3, "totemctl", "cmap", "totem.config_version"), "= 10")
    t.lab.lab("heal")
    t.until("the command", 3, lambda: "config apply" in t.text(3))
    for node in t.nodes:
        t.assertNotRegex(t.text(node) + t.lab.attempt(node, "pvecm", "status")[1], "Nothing is heard|pvecm expected")


@row({3: "config_not_in_use/rejected", 1: "config_not_in_use/rejected"})
def an_invalid_edit(t):
    edit(t, 1, "s/10.99.0.2/10.99.0.1/")


@row({3: "config_not_in_use/refused", 1: "config_not_in_use/refused"}, networks=2, edit="/ring1_addr/d")
def an_edit_that_cannot_be_loaded(t):
    edit(t, 1, "s/10.99.0./10.99.1./")


@row({1: "config_not_in_use/refused-again"}, remedy=False, networks=2, edit="/ring1_addr/d")
def two_edits_that_cannot_be_loaded(t):
    t.lab.run(1, "cp", CONF, "/run/old")  # these disks are too small for a history
    for version in 2, 3:
        edit(t, 1, "s/10.99.0./10.99.1./; s/token: 1000/%s/" % MISTAKE, version)
        t.until("the file", 1, lambda: "config_version: %d" % version in t.lab.run(1, "cat", CONF))
    return lambda: t.lab.pvecm(1, "config", "apply", "/run/old", "-force")


@row({3: "config_not_in_use/older", 1: "config_not_in_use/older"}, edit="s/config_version: 1/config_version: 5/")
def a_template_replaces_the_clusters_file(t):
    edit(t, 1, "s/token: 1000/%s/" % MISTAKE, 1)


@row({3: "config_not_in_use/edited"}, edit="s/config_version: 1/config_version: 5/")
def an_old_file_is_put_back_on_the_host(t):
    t.lab.shell(3, "sed 's/token: 1000/%s/; s/config_version: 5/config_version: 1/' %s >/run/old;"
                "touch -d yesterday /run/old; cp -p /run/old %s" % (MISTAKE, CONF, CONF))


@row({3: "config_not_in_use/edited"})
def the_cluster_is_renamed_on_one_host(t):
    t.lab.run(3, "sed", "-i", "s/token: 1000/%s/; s/cluster_name: .*/cluster_name: typo/" % MISTAKE, CONF)


@row({3: "config_not_in_use/edited"})
def the_hosts_file_edited_by_hand(t):
    t.lab.run(3, "sed", "-i", "s/token: 1000/token: 1100/", CONF)


@row({3: "config_not_in_use/edited"}, edit="s/udpu/knet/")
def restarted_with_a_typo(t):
    """The remedy must not spread it, or the cluster would not become healthy."""
    t.lab.run(3, "sed", "-i", "s/10.99.0.2/10.99.0.22/; s/config_version: 1/config_version: 2/", CONF)
    t.systemctl(3, "restart", "totemd")
    t.assertIn("cp /etc/pve/corosync.conf", t.expect(3, "config_not_in_use/edited")["advice"])
    t.assertNotIn("older totemd", t.text(3))
    for node in 1, 3:
        step, = t.expect(node, "rival_config/members")["remedy"]["steps"]
        t.assertEqual((step["host"], step["command"].split()[:2]), ("node3", ["cp", "/etc/pve/corosync.conf"]))


@row({3: "config_not_in_use/damaged"})
def the_hosts_file_damaged(t):
    t.lab.shell(3, "echo 'garbage {' >>" + CONF)


@row({3: "config_not_in_use/not-reloaded", 1: "config_not_in_use/not-reloaded"}, daemons=("totemd",))
def edited_and_not_reloaded(t):
    for node in t.nodes:
        t.lab.run(node, "sed", "-i", "s/config_version: 1/config_version: 2/", CONF)


@row({3: "stale_lock", 1: "stale_lock"}, remedy=False)
def a_lock_is_left(t):
    t.lab.run(2, "mkdir", "-p", "/etc/pve/priv/lock/nodelist")
    return lambda: t.lab.run(2, "rmdir", "/etc/pve/priv/lock/nodelist")


# ---- the files ---------------------------------------------------------------------------------

@row({3: "cfsd_down!", 1: "cfsd_down", 2: "low_redundancy/writes"}, sample=True)
def cfsd_stopped_beside_a_stray_file(t):
    t.systemctl(3, "stop", "cfsd")
    t.lab.shell(3, "chattr -i /etc/pve || true; echo x >/etc/pve/note")
    status, _, err = t.lab.attempt(3, "pvecm", "wait-quorum", "-timeout", "0")
    t.assertEqual((status, "cfsd is not running" in err), (2, True), err)
    t.assertEqual([t.lab.attempt(1, "pvecm", "explain", "-without", name)[0] for name in ("node2", "3", "nix")],
                  [2, 0, 255])
    t.assertEqual(t.lab.attempt(1, "pvecm", "explain", "-without", "2", "-without", "3")[0], 255)


@row({3: "cfsd_hung!", 1: "cfsd_hung"})
def cfsd_frozen(t):
    signal(t, 3, "STOP", "cfsd")


@row({3: "cfsd_hung/repeated", 1: "cfsd_hung/repeated"}, remedy=False)
def cfsd_stalls_again_and_again(t):
    for name, seconds in (("STOP", 6), ("CONT", 2)) * 3:
        signal(t, 3, name, "cfsd")
        time.sleep(seconds)  # the fault itself


@row({1: "read_only/insufficient!"})
def two_cfsds_killed(t):
    for node in 2, 3:
        signal(t, node, "KILL", "cfsd")


@row({1: "read_only/empty-replica!", 2: "read_only/empty-replica!"}, healthy=[])
def a_new_database_makes_no_majority(t):
    power_off(t, 1, 2, 3)
    t.lab.shell(2, "rm -r /var/lib/pve-cluster/*")
    boot(t, 1, 2)


@row({1: "read_only/conflict!", 2: "read_only/conflict!"}, healthy=[])
def both_sides_wrote(t):
    power_off(t, 3)
    isolate(t, 2)
    for node in 1, 2:
        t.lab.wait_members([node], 20, quorate=False)
        write_alone(t, node)
    t.lab.lab("heal")


@row({1: "read_only/earlier-votes!", 2: "read_only/earlier-votes!"}, healthy=[], count=5)
def most_nodes_removed_at_once(t):
    t.lab.shell(1, r"sed -z 's/  node {\n    name: node[345][^}]*}\n//g; s/config_version: 1/config_version: 2/'"
                " %s >/run/new" % CONF)
    text = t.lab.run(1, "cat", "/run/new")
    power_off(t, *t.nodes)
    for node in 1, 2:
        t.lab.write(node, CONF, text)
    boot(t, 1, 2)


@row({1: "read_only/foreign!", 3: "read_only/foreign!"}, remedy=False)
def pmxcfs_on_most_nodes(t):
    t.side_effects = {"pmxcfs"}
    for node in 2, 3:
        t.lab.popen(node, harness.client("cpg_member"), "pve_dcdb_v1")
    return lambda: [t.lab.end(node, "cpg_member") for node in (2, 3)]


@row({3: "read_only/disk-full!", 1: "read_only/disk-full"}, remedy=False)
def a_full_disk(t):
    changes.fill_disk(t.lab, 3)
    t.assertEqual(t.lab.attempt(1, "pvecm", "explain", "-without", "node2")[0], 2)
    t.lab.shell(1, "head -c 900000 /dev/urandom >/etc/pve/file")
    return lambda: changes.free_disk(t.lab, 3)


@row({1: "read_only/insufficient!"}, remedy=False)
def a_full_disk_while_a_node_is_off(t):
    """An override would not help."""
    free = a_full_disk(t)
    t.expect(3, "read_only/disk-full")
    power_off(t, 2)
    t.lab.wait_members([1, 3], 20)
    return lambda: [free(), boot(t, 2)]


@row({3: "disk_space", 1: "disk_space"}, remedy=False)
def a_nearly_full_disk(t):
    changes.fill_disk(t.lab, 3)
    t.lab.run(3, "truncate", "-s", "-3M", changes.DISK + "/filler")
    return lambda: changes.free_disk(t.lab, 3)


@row({3: "disk_space/inodes", 1: "disk_space/inodes"}, remedy=False)
def no_inodes_are_left(t):
    t.lab.shell(3, "cd %s; mount -o remount,nr_inodes=200 .; mkdir many; ! touch many/{1..200}" % changes.DISK)
    t.assertNotRegex(t.text(3), r"\b0 of \d+ MiB")
    return lambda: t.lab.run(3, "rm", "-r", changes.DISK + "/many")


@row({3: "catching_up!", 1: "catching_up"}, remedy=False)
def behind_on_a_slow_line(t):
    t.side_effects = {"loss", "unchecked", "writes_slow"}
    t.systemctl(3, "stop", "cfsd")
    t.lab.shell(1, "for i in $(seq 12); do head -c 1000000 /dev/urandom >/etc/pve/file$i; done")
    t.lab.lab("rate", "3", "2")
    t.systemctl(3, "start", "cfsd")
    return lambda: t.lab.lab("rate", "3", "10000")


@row({1: "lagging"}, remedy=False)
def one_disk_is_slow(t):
    t.slow_disk(3, "cfsd", "/var/lib/pve-cluster")
    stops = [repeat(t, 3, "echo 1000 >/run/slow_disk; sleep 0.95"), repeat(t, 1, "date >/etc/pve/file")]
    return lambda: [stop() for stop in stops]


@row({3: "slow_disk/cfsd", 1: "slow_disk/cfsd"}, remedy=False)
def one_disk_hangs(t):
    return hang_disks(t, [3])


@row({1: "writes_slow", 2: "writes_slow"}, remedy=False)
def writes_wait_for_two_disks(t):
    return hang_disks(t, [2, 3])


@row({1: "writes_fail", 2: "writes_fail"}, remedy=False)
def writes_time_out(t):
    return hang_disks(t, [2, 3])


@row({3: "local_mode!", 1: "cfsd_down"})
def left_in_local_mode(t):
    t.systemctl(3, "stop", "cfsd")
    t.lab.succeed(3, "pmxcfs", "-l")


@row({3: "local_mode/separated!", 1: "cfsd_down"}, healthy=[])
def half_separated_in_local_mode(t):
    left_in_local_mode(t)
    t.lab.wait_writable([3])
    t.lab.run(3, "rm", SHARED_CONF)
    t.systemctl(3, "restart", "cfsd")


@row({3: "saved_changes", 1: "saved_changes"})
def the_minority_wrote(t):
    isolate(t, 3)
    write_alone(t, 3)
    t.lab.wait_writable([1])
    t.lab.shell(1, "echo 1 >/etc/pve/file")
    t.lab.lab("heal")


# ---- the host ----------------------------------------------------------------------------------

@row({1: "mount/detached!", 2: "mount/detached"}, sample=True)
def unmounted_while_in_use(t):
    t.lab.shell(1, "cd /etc/pve; setsid --fork sleep 600 &>/dev/null; umount -l /etc/pve")
    t.assertIn("/etc/pve is not writable", t.text(1))


@row({1: "mount/covered!", 2: "mount/covered"}, remedy=False)
def another_mount_on_top(t):
    t.lab.shell(1, "mount -t tmpfs tmpfs /etc/pve")
    return lambda: t.lab.shell(1, "umount /etc/pve")


@row({2: "mount/read-only", 1: "mount/read-only!"})
def mounted_read_only(t):
    t.lab.shell(1, "mount -i -o remount,ro /etc/pve")


@row({2: "mount/hung", 1: "mount/hung!"})
def the_thread_of_the_mount_hangs(t):
    tracer = t.lab.background(1, "python3", "-c", HOLD_MOUNT_THREAD)
    t.assertEqual(tracer.stdout.readline(), "held\n")
    t.lab.background(1, "stat", "-f", "/etc/pve")
    return lambda: t.lab.run(1, "touch", "/run/enough")


@row({1: "disk_space"}, remedy=False)
def a_member_has_no_room_for_clients(t):
    t.lab.shell(3, "mount -t tmpfs -o size=1m tmpfs /dev/shm; fallocate -l 1M /dev/shm/filler")
    t.assertIn("On node3, 0 of 1 MiB are free on the disk of /dev/shm", t.text(1))
    return lambda: t.lab.shell(3, "umount -l /dev/shm")


@row({1: "renamed/cfsd"}, count=1)
def the_host_is_renamed(t):
    t.lab.shell(1, "pvecm updatecerts; hostname other")
    t.assertEqual(t.expect(1, "renamed")["readings"], ["The host name is now other."])
    t.systemctl(1, "restart", "cfsd")
    t.assertIn("back to node1", t.expect(1, "renamed")["advice"])
    t.lab.shell(1, "hostname node1")


@row({1: "file_missing/directory"}, count=1)
def the_nodes_directory_is_deleted(t):
    t.lab.shell(1, "pvecm updatecerts; rm -r /etc/pve/nodes/node1")


@row({1: "file_missing"}, count=1)
def all_node_directories_are_deleted(t):
    t.lab.pvecm(1, "updatecerts")
    t.systemctl(1, "restart", "cfsd")
    t.wait_healthy()
    t.lab.run(1, "rm", "-r", "/etc/pve/nodes")


@row({3: "file_missing/shared-config", 1: "file_missing/shared-config"})
def the_clusters_file_is_deleted(t):
    t.lab.run(2, "rm", SHARED_CONF)


@row({1: "unchecked/socket"}, count=1)
def the_control_socket_is_deleted(t):
    t.lab.run(1, "rm", "/run/cfsd.sock")


@row({1: "path_unusable"}, count=1, remedy=False)
def a_read_only_directory(t):
    t.lab.shell(1, "mount -o remount,bind,ro /etc/corosync")
    return lambda: t.lab.shell(1, "mount -o remount,bind,rw /etc/corosync")


@row({1: "path_unusable"}, count=1, remedy=False)
def ext4_has_aborted(t):
    t.lab.shell(1, "truncate -s 16M /run/ext4; mkfs.ext4 -q /run/ext4; mount -o loop /run/ext4 /var/lib/corosync;"
                "mount -o remount,abort /var/lib/corosync")
    return lambda: t.lab.shell(1, "umount -l /var/lib/corosync")


@row({3: "would_not_return/settings"}, remedy=False)
def the_key_is_replaced(t):
    t.lab.write(3, KEY, "another key here " * 16, "400")
    return lambda: t.lab.write(3, KEY, "quorate test key " * 16, "400")


@row({3: "settings_changed"}, remedy=False, edit="s/udpu/knet/")
def restarted_with_another_key_on_knet(t):
    restore = the_key_is_replaced(t)
    t.systemctl(3, "restart", "totemd")
    t.assertIsNone(t.expect(3, "no_quorum/own")["remedy"])
    return lambda: [restore(), t.systemctl(3, "restart", "totemd")]


@row({3: "interface_down/address", 1: "silent"}, remedy=False, edit="s/udpu/knet/")
def the_address_changed_on_knet(t):
    change = "ip address del 10.99.0.%d/24 dev eth0; ip address add 10.99.0.%d/24 dev eth0"
    t.lab.shell(3, change % (3, 33))
    t.expect(3, "no_quorum/own")
    t.assertNotRegex(t.text(3), "pvecm expected|Nothing is heard")
    return lambda: t.lab.shell(3, change % (33, 3))


# ---- the test ----------------------------------------------------------------------------------

class Table(health_lab.HealthTest):
    def check(self, row):
        self.start(**row.cluster)
        if "cfsd" in row.cluster.get("daemons", ["cfsd"]):
            self.wait_healthy()
        lift = row.plant(self)
        findings = {node: self.expect(node, kind.rstrip("!")) for node, kind in row.seen.items()}
        for node, kind in row.seen.items():
            if not findings[node]["past"] and not kind.startswith("writes_fail"):
                self.assertEqual(findings[node]["severity"] == "critical", kind.endswith("!"), findings[node])
        node = next(iter(row.seen))
        self.assertEqual(findings[node]["remedy"] is not None, row.remedy, findings[node])
        self.assertTrue(findings[node]["advice"] or findings[node]["severity"] == "warning")
        if lift:
            lift()
        if row.remedy:
            self.run_remedy(node, findings[node])
        for node, kind in row.seen.items():
            if self.lab.attempt(node, "test", "-e", CONF)[0] == 0:
                self.until("the end of " + kind, node, lambda: not any(
                    is_kind(finding, kind.rstrip("!")) for finding in ongoing(self.explain(node))), 90)
        for node in self.nodes:
            self.assertNotIn(MISTAKE, self.lab.attempt(node, "cat", CONF)[1], "the remedy has kept or spread it")
        if row.healthy == []:
            self.lab.wait_writable([next(iter(row.seen))])
        else:
            self.wait_healthy(row.healthy)

    def test_every_cause_is_planted(self):
        """By a row, or by another test that names it: some need stand-ins for Proxmox's programs, or a large disk."""
        source = pathlib.Path(harness.SOURCE)
        rows = "".join(path.read_text() for path in source.glob("health/catalogue/*.def"))
        causes = {found[1] for found in re.finditer(r'(?ms)^PROBLEM\(\w+, "(\w+)"(.*?)\)$', rows)
                  if "only as the cause of a change" not in found[2]}
        planted = {re.match(r"\w+", kind).group() for row in ROWS for kind in row.seen.values()}
        self.assertEqual(planted - causes, set())
        tests = "".join(path.read_text() for pattern in ("e2e/*_test.py", "cfs/daemon/*.cc")
                        for path in source.glob("tests/" + pattern))
        self.assertEqual({cause for cause in causes - planted if not re.search(r'"%s[/"]' % cause, tests)}, set())


for each in ROWS:
    def test(self, row=each):
        self.check(row)
    setattr(Table, "test_" + each.plant.__name__, test if each.sample else harness.long_only(test))


@harness.long_only
class Harmless(health_lab.HealthTest):
    def test_a_spare_link_that_is_far_away(self):
        lab = self.start(networks=2, edit="s/udpu/knet/; s/token: 1000/token: 3000/")
        delay_network_1(self, "0.040")
        for node in 1, 3:
            self.until("a slow path", node, lambda: 'state="degraded"} 1' in lab.pvecm(node, "metrics"))
        self.wait_healthy()

    def test_a_write_that_is_refused_during_the_start(self):
        lab = self.start(daemons=())
        boot(self, 1)
        self.expect(1, "no_quorum")
        self.until("a refusal", 1, lambda: lab.attempt(
            1, "sh", "-c", "test -e /etc/pve/.status && ! mkdir /etc/pve/early")[0] == 0)
        boot(self, 2, 3)
        lab.wait_writable(self.nodes)
        for node in self.nodes:
            self.assertNotIn("writes_fail", [finding["cause"] for finding in self.explain(node)["problems"]])


@harness.long_only
class QuorumReturnsByItself(health_lab.HealthTest):
    def assert_waits(self, kind, reason):
        said = self.until(kind, 1, lambda: [said for said in [self.explain(1)]
                                            if any(is_kind(each, kind) for each in said["problems"])])[0]
        self.assertIn(reason, said["text"])
        self.assertNotRegex(json.dumps(said), "pvecm expected|wait_for_all")

    def test_after_a_stall(self):
        lab = self.start(daemons=("totemd",), edit="s/token: 1000/token: 6000/; s/provider: .*/&\\n wait_for_all: 1/")
        lab.wait_members(self.nodes, 30)
        self.systemctl(3, "stop", "totemd")
        lab.wait_members([1, 2], 20)
        lab.lab("blackout")
        self.assert_waits("no_quorum/suspended", "suspended until contact")
        lab.lab("heal")
        lab.wait_members([1, 2], 30)

    def test_after_a_start_while_a_node_is_off(self):
        lab = self.start(daemons=("totemd",), edit="s/token: 1000/token: 10000/")
        for node in 3, 2:
            self.systemctl(node, "stop", "totemd")
        lab.wait_members([1], 20, quorate=False)
        self.systemctl(2, "start", "totemd")
        self.assert_waits("no_quorum/forming", "old leases")
        lab.wait_members([1, 2], 30)


@harness.long_only
class Busy(health_lab.HealthTest):
    def test_a_mount_with_a_waiting_write_is_not_called_hung(self):
        lab = self.start(3, edit="s/token: 1000/token: 20000/")
        lab.run(1, "mkdir", "-p", "/etc/pve/nodes")
        signal(self, 3, "STOP", "corosync")
        lab.background(1, "mkdir", "/etc/pve/nodes/waits")

        def kinds_while_it_waits():
            kinds = [health_lab.kind_of(each) for each in ongoing(self.explain(1))]
            return kinds if any(kind.startswith("writes_") for kind in kinds) else None
        self.assertNotIn("mount/hung", self.until("the waiting write", 1, kinds_while_it_waits))

    def test_a_daemon_that_runs_too_slowly_is_not_called_frozen(self):
        lab = self.start(1, daemons=("totemd",))
        lab.shell(1, "echo '0.10 0.10 0.10 1/99 99' >/run/load; mount --bind /run/load /proc/loadavg")  # an idle host
        lab.background(1, "strace", "-o", "/dev/null", "-e", "inject=all:delay_exit=200000", "-p",
                       lab.run(1, "cat", "/run/corosync.pid").strip())
        finding = self.until("no answer", 1, lambda: [
            each for each in self.explain(1)["problems"] if is_kind(each, "totemd_hung")])[0]
        self.assertEqual((finding["variant"], finding["remedy"]), ("busy", None))


@harness.long_only
class NoCluster(health_lab.HealthTest):
    def test_only_the_files_count(self):
        lab = self.start(0, spare=1, daemons=())
        lab.run(1, "mkdir", "-p", "/var/lib/corosync")
        status, line, _ = lab.attempt(1, "pvecm", "health")
        self.assertEqual((status, line.startswith("CRITICAL: This node is in no cluster")), (2, True), line)
        self.assertIn('quorate_problem{cause="no_cluster"', lab.pvecm(1, "metrics"))
        self.systemctl(1, "start", "cfsd")
        lab.pvecm(1, "wait-quorum", "-timeout", "20")
        self.assertRegex(lab.pvecm(1, "health"), "^OK: This node is in no cluster. /etc/pve is writable.")
        self.systemctl(1, "stop", "cfsd")
        self.assertRegex(lab.attempt(1, "pvecm", "health")[1], "^CRITICAL: cfsd is not running on this node")


class OnlyTheRingDaemon(health_lab.HealthTest):
    """As under pmxcfs or Pacemaker: totemctl has no cfsd beside it, and there is no pvecm."""
    tool = "/run/alone/totemctl"

    def test_totemctl_has_the_same_views(self):
        lab = self.start(daemons=("totemd",))
        lab.shell(1, "mkdir -p /run/alone /etc/pve; cp -L %s/totemctl /run/alone; rm %s/pvecm" % (TOOLS, TOOLS))
        self.wait_healthy([1])
        self.assertEqual(self.disagreement(1, self.explain(1)), "")
        self.assertEqual(lab.succeed(1, self.tool, "explain", "--without", "node2"),
                         "node2 can be rebooted now. The others keep quorum.\n")
        for node, checked in ("node1", True), ("node2", False):
            status, out, err = lab.attempt(1, self.tool, "explain", "--without", node, "--json")
            self.assertEqual((status, json.loads(out)["restart_checked"], "Not checked" in err),
                             (0, checked, not checked), out + err)
        for node in 2, 3:
            self.systemctl(node, "stop", "totemd")
        finding = self.expect(1, "no_quorum")
        self.assertNotRegex(self.text(1), "pvecm|cfsd")
        self.run_remedy(1, finding)
        lab.wait_members([1], 10)


@harness.long_only
class Reboots(health_lab.HealthTest):
    """The answer of explain -without is compared with what happens."""

    def compare(self, node, observer):
        status, out, _ = self.lab.attempt(observer, "pvecm", "explain", "-without", "node%d" % node, "-json")
        self.assertEqual(status, 0 if json.loads(out)["can_reboot"] else 2, out)
        members = [each["id"] for each in self.explain(observer)["members"] if each["id"] != node]
        self.systemctl(node, "stop", "corosync-qdevice", "cfsd", "totemd")
        self.until("the new ring", observer,
                   lambda: [each["id"] for each in self.explain(observer)["members"]] == members)
        self.until("a settled cfsd", observer, lambda: self.explain(observer)["files"]["reason"] != "exchange")
        wrote = self.lab.attempt(observer, "sh", "-c", "date >/etc/pve/file")[0] == 0
        self.assertEqual(wrote, status == 0, out + self.text(observer))
        return wrote

    def test_three_nodes(self):
        self.start(3)
        self.wait_healthy()
        self.assertEqual([self.compare(3, 1), self.compare(2, 1)], [True, False])

    def test_a_member_without_cfsd(self):
        self.start(3)
        self.systemctl(3, "stop", "cfsd")
        self.expect(1, "cfsd_down")
        self.assertFalse(self.compare(2, 1))

    def test_a_start_check_that_gets_no_answer_is_no_yes(self):
        lab = self.start(3)
        self.wait_healthy()
        ask = "pvecm", "explain", "-without", "node2"
        trace = "strace", "-o", "/run/calls", "-s", "200", "-e", "trace=sendto"
        lab.succeed(1, *trace, *ask)
        calls = lab.run(1, "grep", "^send", "/run/calls").splitlines()
        first = next(number for number, call in enumerate(calls, 1) if "start-check" in call)
        status, out, _ = lab.attempt(1, *trace, "-e", "inject=sendto:error=EPIPE:when=%d" % first, *ask)
        self.assertEqual((status, "did not finish" in out), (1, True), out)

    def test_two_node(self):
        self.start(2, edit="s/provider: .*/&\\n  two_node: 1/")
        self.wait_healthy()
        self.assertTrue(self.compare(1, 2))

    def test_a_tie_breaker(self):
        for node, survives in (2, True), (1, False):
            self.start(2, edit="s/provider: .*/&\\n  auto_tie_breaker: 1/")
            self.wait_healthy()
            self.assertEqual(self.compare(node, 3 - node), survives)
            self.lab.close()

    def test_a_device(self):
        for alive in True, False:
            self.start(2, spare=1)
            add_device(self)
            if not alive:
                self.systemctl(3, "stop", "corosync-qnetd")
                self.expect(2, "qdevice_no_vote")
            self.assertEqual(self.compare(1, 2), alive)
            self.lab.close()


class AlertRules(unittest.TestCase):
    def test_promtool(self):
        unpacked = os.path.join(harness.BUILD, "promtool")
        subprocess.run([os.path.join(harness.SOURCE, "packaging", "unpack-peer"), unpacked, "promtool"], check=True)
        for words in ("check", "rules", "quorate.rules.yml"), ("test", "rules", "quorate.rules_test.yml"):
            done = subprocess.run([os.path.join(unpacked, "usr/bin/promtool"), *words], text=True, capture_output=True,
                                  cwd=os.path.join(harness.SOURCE, "packaging", "prometheus"))
            self.assertEqual(done.returncode, 0, done.stdout + done.stderr)


if __name__ == "__main__":
    unittest.main()
