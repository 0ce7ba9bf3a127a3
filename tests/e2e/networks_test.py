#!/usr/bin/env python3
"""Three nodes on two networks, under messages and file writes: a fault of one network changes no
membership and loses nothing, the log names it, and the repaired network is used again.
"""

import itertools
import json
import os
import re
import sys
import time
import unittest

import harness
from corosync_conf import UDPU
from harness import long_only, wait_for
from lab import ClusterTest
from traffic import Traffic

sys.path.append(os.path.join(harness.SOURCE, "tests", "docs"))
import shown  # noqa: E402

NODES = (1, 2, 3)
PAIRS = list(itertools.permutations(NODES, 2))
UP = "up in both directions"
DEAD = "down in both directions: no heartbeat arrives"

# The shape of a Proxmox VE 5 file: no transport line, and one interface section for each ring.
PROXMOX_TOTEM = """totem {
  cluster_name: lab
  config_version: 3
  interface {
    bindnetaddr: 10.99.0.1
    ringnumber: 0
  }
  interface {
    bindnetaddr: 10.99.1.1
    ringnumber: 1
  }
  ip_version: ipv4
  rrp_mode: passive
  secauth: on
  version: 2
}
"""


class NetworksTest(ClusterTest):
    def begin(self, edit=None, networks=2, listed=None, programs=(), **options):
        """A cluster under load. `edit` changes the text of its configuration."""
        lab = self.configured([harness.OURS] * len(NODES), UDPU, networks=networks, **options)
        lab.programs.update(programs)
        lab.networks = listed or lab.networks
        for node in NODES:
            lab[node].write("/etc/corosync/corosync.conf", (edit or str)(lab.conf()))
        lab.start_ring()
        lab.wait_members(NODES, 15)
        for node in NODES:
            lab[node].mount()
        lab.wait_writable(NODES, 20)
        self.wait_all_up()
        self.first_ring = lab[1].members()
        self.traffic = Traffic(lab)

    def end(self):
        self.traffic.finish()
        for node in NODES:
            self.assertEqual(self.lab[node].members(), self.first_ring)

    def on(self, network, *words):
        self.lab.lab("network", str(network), *map(str, words))

    def reports(self, node, peer, network):
        return re.findall(r"Path to node %d on network %d is (.*)" % (peer, network), self.lab[node].totemd.log())

    def wait_path(self, node, peer, network, pattern, seconds=30):
        wait_for("node %d reports its path to node %d on network %d as %r" % (node, peer, network, pattern),
                 lambda: re.fullmatch(pattern, "".join(self.reports(node, peer, network)[-1:])), seconds)

    def wait_network(self, network, pattern):
        for node, peer in PAIRS:
            self.wait_path(node, peer, network, pattern)

    def wait_all_up(self):
        for network in self.lab.networks:
            self.wait_network(network, UP)

    def bytes_sent(self, node):
        links = json.loads(self.lab[node].run("ip", "-j", "-s", "link"))
        sent = {link["ifname"]: link["stats64"]["tx"]["bytes"] for link in links}
        return [sent["eth%d" % network] for network in self.lab.networks]

    def assert_all_networks_carry_data(self):
        before = {node: self.bytes_sent(node) for node in NODES}
        for node in NODES:
            def sent():
                return [now - then for now, then in zip(self.bytes_sent(node), before[node])]
            wait_for("node %d sends 200 kB" % node, lambda: sum(sent()) > 200000, 15)
            shares = sent()
            self.assertGreater(min(shares) / sum(shares), 0.5 / len(shares), shares)

    def recover(self):
        """While the fault lasts the cluster works; after it, all networks are in use."""
        self.traffic.wait_progress()
        self.lab.heal()
        self.wait_all_up()
        self.assert_all_networks_carry_data()

    # ---- the faults -----------------------------------------------------------------------------

    def cut(self, network):
        self.on(network, "blackout")
        self.wait_network(network, DEAD)
        self.recover()

    def cut_one_direction(self, network):
        self.on(network, "firewall", 1, 2)
        self.wait_path(1, 2, network, "down to node 2: no heartbeat arrives")
        self.wait_path(2, 1, network, "down from node 1: no heartbeat arrives")
        self.wait_path(1, 3, network, UP)
        shown = json.loads(self.lab[1].run(harness.client("totemctl"), "cfg", "-s", "--json"))
        path = shown["nodes"][1]["links"][network]["path"]
        self.assertEqual((path["state"], path["in_use"], path["out"]["fault"]), ("down", False, "dead"))
        self.assertIn("addr\t= %s\n" % self.lab[1].address(network),
                      self.lab[1].run(harness.client("totemctl"), "cfg", "-s"))
        self.recover()

    def lose_frames(self, network):
        self.on(network, "loss", "all", 30)
        self.wait_network(network, r"degraded .* % of the heartbeats are lost")
        self.recover()

    def set_link_down(self, network):
        self.on(network, "link", 2, "down")
        self.wait_path(2, 1, network, "down in both directions: the local interface is down")
        self.wait_path(1, 2, network, "down in both directions: the interface of node 2 is down")
        self.traffic.wait_progress()
        self.on(network, "link", 2, "up")
        self.recover()

    def flap(self, network):
        self.on(network, "blackout")
        self.wait_network(network, DEAD)
        before = {pair: len(self.reports(*pair, network)) for pair in PAIRS}
        for _ in range(6 if harness.FULL else 2):
            self.on(network, "reopen", 1000)  # after 2 s without a loss, the path would rightly be readmitted
            time.sleep(2)  # the rhythm of the fault
        for pair in PAIRS:
            self.assertNotIn(UP, self.reports(*pair, network)[before[pair]:], "readmitted while it flaps")
        self.recover()

    def split(self):
        self.on(0, "partition", 1, 2)
        self.on(1, "partition", 2, 3)
        self.wait_path(1, 2, 0, DEAD)
        self.wait_path(2, 3, 1, DEAD)
        self.recover()

    def every_fault(self, **options):
        self.begin(**options)
        for network in (0, 1):
            self.cut(network)
        self.cut_one_direction(0)
        self.lose_frames(1)
        self.set_link_down(0)
        self.flap(1)
        self.split()
        self.end()


@long_only  # Files and Reload have a sample of these faults
class Faults(NetworksTest):
    def test_every_fault_over_sealed_udpu(self):
        self.every_fault(transport="udpu", secauth=True)

    def test_every_fault_over_plain_udp(self):
        self.every_fault(transport="udp")

    def test_every_fault_over_sealed_udp(self):
        self.every_fault(transport="udp", secauth=True)

    def test_every_fault_over_plain_udpu(self):
        self.every_fault(transport="udpu")

    def test_ipv6(self):
        for transport in ("udp", "udpu"):
            self.begin(transport=transport, secauth=True, ipv6=True)
            for network in (0, 1):
                self.cut(network)
            self.end()
            self.lab.close()

    def test_seven_of_eight_networks_fail(self):
        self.begin(networks=8)
        for network in range(7):
            self.on(network, "blackout")
        for network in range(7):
            self.wait_network(network, DEAD)
        self.recover()
        self.end()


class Files(NetworksTest):
    def test_a_proxmox_5_file_with_two_rings(self):
        def proxmox(text):  # only corosync 3 has `timestamp: hires`
            return text[text.index("nodelist {"):].replace("  timestamp: hires\n", "") + PROXMOX_TOTEM
        self.begin(proxmox, secauth=True)
        self.assertIn("UDP/IP Multicast", self.lab[1].totemd.log())
        self.assertIn("transport udp\n", self.lab[1].tool("corosync-cfgtool", "-s"))
        self.on(0, "blackout")
        self.wait_network(0, DEAD)
        self.assertIn("no heartbeat arrives", self.lab[1].run(harness.client("totemctl"), "cfg", "-s"))
        self.recover()
        self.cut(1)
        self.cut_one_direction(0)
        self.split()
        self.end()

    @long_only
    def test_a_second_ring_without_addresses_in_the_nodelist(self):
        rings = "".join("interface {\n ringnumber: %d\n bindnetaddr: 10.99.%d.0\n mcastaddr: 239.9.9.%d\n}\n"
                        % (k, k, k + 1) for k in (0, 1))
        self.begin(lambda text: re.sub(r" *ring1_addr: .*\n", "", text), transport="udp",
                   totem="rrp_mode: passive\nsecauth: off\n" + rings)
        self.cut(0)
        self.end()


class Manual(NetworksTest):
    """The file that the manual shows for RRP, word for word."""

    GROUPS = ("239.192.0.1", "239.192.1.1")

    def count_multicasts(self, node):
        """Counts those that arrive on each network with the manual's ports, and are too long for heartbeats."""
        rules = "".join("add rule ip rrp in iifname eth%d ip daddr %s udp sport 5404 udp dport 5405 "
                        "ip saddr != %s meta length > 1000 counter;" % (network, group, self.lab[node].address(network))
                        for network, group in enumerate(self.GROUPS))
        self.lab[node].run("nft", "add table ip rrp; add chain ip rrp in { type filter hook input priority 0; };"
                           + rules)

    def multicasts(self, node):
        return [int(count) for count in re.findall(r"packets (\d+)", self.lab[node].run("nft", "list table ip rrp"))]

    def wait_multicasts(self, *networks):
        before = {node: self.multicasts(node) for node in NODES}
        for node, network in itertools.product(NODES, networks):
            wait_for("node %d receives messages by multicast on network %d" % (node, network),
                     lambda: self.multicasts(node)[network] > before[node][network] + 200, 60)

    def wait_ring_status(self, faulty=None):
        """As a monitor for corosync 2 reads it."""
        wanted = ["Marking ringid %d interface %s FAULTY" % (k, self.lab[1].address(k)) if k == faulty
                  else "ring %d active with no faults" % k for k in (0, 1)]
        wait_for("the status %s" % wanted, lambda: wanted == re.findall(
            r"status\s*=\s*(\S.+)", self.lab[1].run(harness.client("totemctl"), "cfg", "-s")), 30)

    def test_both_rings_carry_frames_and_either_may_fail(self):
        [(_, text)] = shown.BLOCK.findall(shown.sections(shown.read("docs/admin/networks.md"))["RRP"])
        self.begin(lambda _: text, secauth=True)
        for node in NODES:
            self.count_multicasts(node)
        self.wait_multicasts(0, 1)
        for network in (0, 1):
            self.wait_ring_status()
            self.on(network, "blackout")
            self.wait_network(network, DEAD)
            self.wait_ring_status(faulty=network)
            self.wait_multicasts(1 - network)
            self.recover()
            self.wait_multicasts(0, 1)
        self.end()


class Priorities(NetworksTest):
    """Network 1 is preferred, and network 0 is its backup."""

    TOTEM = "interface {\n linknumber: 1\n knet_link_priority: 20\n}"
    ranked = NODES  # those that know priorities

    def assert_all_networks_carry_data(self):
        """The backup carries only heartbeats: fewer bytes than a tenth of the messages."""
        for node in self.ranked:
            before = self.bytes_sent(node)
            wait_for("node %d sends 1 MB" % node, lambda: self.bytes_sent(node)[1] - before[1] > 1000000, 60)
            backup, preferred = (now - then for now, then in zip(self.bytes_sent(node), before))
            self.assertLess(backup, preferred / 10)

    def fail_over_and_back(self, **options):
        self.begin(totem=self.TOTEM, **options)
        self.assert_all_networks_carry_data()
        self.on(1, "blackout")
        self.wait_network(1, DEAD)
        self.traffic.wait_progress()
        self.lab.heal()
        self.end()

    def test_the_backup_is_used_only_while_the_preferred_network_fails(self):
        self.fail_over_and_back(transport="udpu", secauth=True)

    @long_only
    def test_over_udp(self):
        self.fail_over_and_back(transport="udp")

    @long_only
    def test_with_a_node_of_the_last_release(self):
        self.ranked = (1, 2)
        self.fail_over_and_back(transport="udpu", secauth=True, programs={3: harness.released()})


class Reload(NetworksTest):
    def reload(self, text):
        """Through /etc/pve, as an administrator does it."""
        self.version += 1
        text = text.replace("config_version: 1\n", "config_version: %d\n" % self.version)
        self.lab[1].write("corosync.conf", text)
        for node in NODES:
            wait_for("node %d runs version %d" % (node, self.version), lambda: self.lab[node].tool(
                "corosync-cmapctl", "-g", "totem.config_version").endswith("= %d\n" % self.version), 20)

    def add_move_remove(self, **options):
        self.version = 1
        self.begin(listed=[0], totem="config_version: 1", **options)
        self.lab.networks = [0, 1]
        self.reload(self.lab.conf())
        self.recover()

        self.lab[2].run("ip", "addr", "add", "10.99.1.22/24", "dev", "eth1")

        def moved():
            return self.lab.conf().replace("10.99.1.2\n", "10.99.1.22\n")
        self.reload(moved())
        self.lab[2].totemd.wait_log("Configured link number 1: local addr: 10.99.1.22")
        self.recover()

        self.lab.networks = [1]
        self.reload(moved())
        self.on(0, "blackout")
        self.end()

    def test_a_network_is_added_moved_and_removed_over_udpu(self):
        self.add_move_remove(transport="udpu", secauth=True)

    @long_only
    def test_a_network_is_added_moved_and_removed_over_udp(self):
        self.add_move_remove(transport="udp")


class OneNetwork(NetworksTest):
    def test_a_short_loss_of_the_only_link_changes_no_membership(self):
        self.begin(networks=1, token=5000)
        self.on(0, "link", 2, "down")
        self.lab[2].totemd.wait_log("is now down")
        self.on(0, "link", 2, "up")
        self.end()

    def small_mtu(self, transport):
        self.begin(networks=1, transport=transport)
        self.on(0, "mtu", 3, 1400)
        self.lab[1].write("large", "x" * 20000)
        self.assertEqual(self.lab[3].read("large"), "x" * 20000)
        self.wait_path(1, 3, 0, r"degraded .*to node 3: its MTU is 140\d, .*")
        self.traffic.wait_progress()
        self.on(0, "mtu", 3, 1500)
        self.wait_all_up()
        self.end()

    def test_a_switch_port_with_a_small_mtu_excludes_no_node(self):
        self.small_mtu("udpu")

    @long_only
    def test_a_small_mtu_over_udp(self):
        self.small_mtu("udp")


if __name__ == "__main__":
    unittest.main()
