#!/usr/bin/env python3
"""totemd and Debian's corosync on kronosnet: changing a cluster node by node, mixed rings, tools and reloads."""

import os
import re
import subprocess
import sys
import unittest

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "e2e"))
import cmap_keys  # noqa: E402
import harness  # noqa: E402
import storm  # noqa: E402
from corosync_conf import KNET  # noqa: E402
from harness import OURS, PEERS, wait_for  # noqa: E402
from knet_lab import CONF, ON_KNET, SHAPES, assert_delivers, reload_all, wait_links  # noqa: E402
from lab import ClusterTest  # noqa: E402
from node import Daemon  # noqa: E402

KEY = "/etc/corosync/authkey"
PORT_KEY = r"runtime\.config\.totem\.interface\.\d\.mcastport"  # corosync has it from 3.1.10 on
# No transport line, and options of corosync 2 only. corosync 3 runs it on knet.
PROXMOX_5 = """totem {
  cluster_name: lab
  config_version: 9
  ip_version: ipv4
  rrp_mode: passive
  secauth: on
  version: 2
  interface {
    bindnetaddr: 10.99.0.1
    ringnumber: 0
  }
  interface {
    bindnetaddr: 10.99.1.1
    ringnumber: 1
  }
}
"""


@harness.long_only
class NodeByNode(ClusterTest):
    totem_section = None  # in place of the lab's

    def configured(self, daemons, _conf, **options):
        """Also for storm.Storm."""
        cluster = super().configured(daemons, KNET, **options)
        if self.totem_section:
            rest = cluster.conf()[cluster.conf().index("nodelist {"):].replace("hires", "on")
            for node in cluster:
                node.write(CONF, self.totem_section + rest)
        return cluster

    def replace(self, ring, node, daemon):
        ring.leave(node)
        ring.settle()
        ring.lab.daemons[node] = daemon
        ring.start(node)
        ring.settle()
        for other in set(ring.nodes) - {node}:
            ring.views[other].read()
            history = ring.views[other].history
            self.assertTrue(history and all(quorate for _, quorate, _ in history), (other, history))
        ring.mend()  # compares the order of all messages so far, and clears the histories

    def there_and_back(self):
        ring = storm.Storm(self, [PEERS] * 3, "knet", 1, mixed=False)
        ring.mend()
        for daemon in (OURS, PEERS):
            for node in ring.nodes:
                self.replace(ring, node, daemon)
            wait_links(ring.lab, 1, "n33", "n33")
        ring.finish()
        self.assertEqual((ring.gaps, ring.crashes), (0, 0))
        self.assertGreater(ring.messages, 1000)
        harness.record("knet", self.id().split(".")[-1], "%d messages given, none lost" % ring.messages)
        return ring.lab

    def test_two_encrypted_links(self):
        self.there_and_back()

    def test_a_file_of_proxmox_5(self):
        self.totem_section = PROXMOX_5
        cluster = self.there_and_back()
        self.assertIn("assuming 'transport: knet' because the state directory shows", cluster[1].totemd.log())


class Operation(ClusterTest):
    def same_tools(self, ours, theirs, lines):
        """On node 1 of two clusters with the same file."""
        def printed(cluster):
            text = "".join("$ %s\n%s" % (line, cluster[1].tool(*("corosync-" + line).split())) for line in lines)
            return re.sub(r"^((Date|Ring ID):|%s).*\n" % PORT_KEY, "", text, flags=re.M)
        try:  # links come up, and find their MTU, one by one
            wait_for("the same output", lambda: printed(ours) == printed(theirs), 60)
        except AssertionError:
            self.maxDiff = None
            self.assertEqual(printed(ours), printed(theirs))

    def same_keys(self, ours, theirs):
        volatile = r"stats\.(?!knet\.node\d+\.link\d\.(enabled|connected|mtu))|runtime\.services\..*x$|.*join_count"
        only_ours = [r"runtime\.seal\.key_ids", r"runtime\.sleep_supported$", r"stats\.path\."]
        absent = "|".join([keys for _, keys in cmap_keys.ABSENT] + only_ours + [r"stats\.schedmiss", PORT_KEY])

        def keys(cluster):
            both = cluster[1].tool("corosync-cmapctl") + cluster[1].tool("corosync-cmapctl", "-m", "stats")
            return {key: (kind, None if re.match(volatile, key) else value)
                    for key, (kind, value) in cmap_keys.parse(both).items() if not re.match(absent, key)}
        self.assertEqual(set(keys(ours).items()), set(keys(theirs).items()))

    def test_a_mixed_ring_delivers_and_survives_a_link(self):
        cluster = self.ring([OURS, PEERS], ON_KNET, totem="interface {\n  linknumber: 1\n  knet_link_priority: 5\n}",
                            seconds=30)
        cluster[1].totemd.wait_log("[KNET  ] host: host: 2 (passive) best link: 1 (pri: 5)")
        wait_links(cluster, 1, "n3", "n3")
        assert_delivers(cluster)
        stats = cmap_keys.parse(cluster[1].tool("corosync-cmapctl", "-m", "stats", "stats.knet."))
        self.assertGreater(int(stats["stats.knet.handle.tx_crypt_packets"][1]), 100)
        self.assertGreater(int(stats["stats.knet.node2.link1.tx_data_bytes"][1]), 100000)
        cluster.lab("network", "1", "blackout")
        cluster[1].totemd.wait_log("[KNET  ] link: host: 2 link: 1 is down")
        wait_links(cluster, 1, "n3", "n1")
        cluster.wait_members([1, 2], 20)
        assert_delivers(cluster, 5)

    def without_algorithms(self, cluster, node):
        """OpenSSL then offers no hash that is not approved for FIPS, and has no such provider."""
        cluster[node].write("/etc/ssl/openssl.cnf",
                            "openssl_conf = init\n[init]\nalg_section = only\n[only]\ndefault_properties = fips=yes\n")

    def test_a_missing_algorithm_is_one_error(self):
        cluster = self.configured(1, ON_KNET)
        self.without_algorithms(cluster, 1)
        for option in ("-t", "-f"):
            text = cluster[1].run("sh", "-c", '"$0" %s; echo status $?' % option, cluster[1].program("totemd"))
            errors = [line for line in text.splitlines() if " error " in line and "exiting" not in line]
            self.assertEqual(len(errors), 1, text)
            self.assertRegex(errors[0], "OpenSSL cannot use crypto_cipher aes256.*openssl.cnf")
            self.assertIn("status 15", text)

    @harness.long_only
    def test_a_reload_without_the_algorithm_changes_nothing(self):
        cluster = self.configured([OURS, OURS], ON_KNET, secauth=False)
        for node in cluster:
            self.without_algorithms(cluster, node)
            node.write(KEY, "k" * 128, "400")
        cluster.start_ring()
        cluster.wait_members([1, 2], 30)
        cluster.settings.secauth = True
        with self.assertRaises(AssertionError):
            reload_all(cluster)
        cluster[1].totemd.wait_log("Unable to reload config file: OpenSSL cannot use")
        assert_delivers(cluster)

    @harness.long_only
    def test_a_reload_whose_port_is_taken_changes_nothing(self):
        cluster = self.configured([OURS, PEERS], ON_KNET, secauth=False)
        cluster.networks = [0]
        for node in cluster:
            node.configure()
        cluster.start_ring()
        cluster.wait_members([1, 2], 30)
        holder = cluster[1].popen("python3", "-uc", "import socket, time; s = socket.socket(type=socket.SOCK_DGRAM);"
                                  "s.bind(('10.99.1.1', 5406)); print('bound'); time.sleep(60)")
        self.assertEqual(holder.stdout.readline(), "bound\n")
        cluster.networks = [0, 1]
        with self.assertRaises(AssertionError):
            reload_all(cluster)
        cluster[1].totemd.wait_log(re.compile("link 1: cannot open UDP socket 10.99.1.1 port 5406.*already in use"))
        wait_links(cluster, 1, "n3")
        cluster[1].totemd.wait_log("data MTU changed to: 1446")
        assert_delivers(cluster)

    @harness.long_only
    def test_a_node_that_missed_a_change(self):
        """It fetches the file from a totemd, and restarts for it. corosync sends no file."""
        for other in (OURS, PEERS):
            cluster = self.configured([OURS, other, other], ON_KNET, totem="config_version: 1")
            cluster.settings.totem = "config_version: 2\nnetmtu: 9000"
            for node in (2, 3):
                cluster[node].configure()
            cluster.start_ring(2, 3)
            cluster.wait_members([2, 3], 30)
            cluster[1].totemd.start()
            if other == OURS:
                cluster[1].totemd.wait_log("Restarting for the newer corosync.conf")
                cluster.wait_members([1, 2, 3], 30)
            else:
                cluster[1].totemd.wait_log(re.compile("(?s)corosync.conf is out of date.*exiting normally"))
            cluster.close()

    @harness.long_only
    def test_debians_tools_print_the_same(self):
        options = "link_mode: passive\nknet_pmtud_interval: 5\ninterface {\n  linknumber: 1\n  knet_link_priority: 5\n"
        options += "  knet_ping_timeout: 900\n  knet_pong_count: 3\n  knet_transport: udp\n}"
        both = [self.ring([daemon] * 3, ON_KNET, totem=options, seconds=30) for daemon in (OURS, PEERS)]
        lines = ("cfgtool -s", "cfgtool -sb", "cfgtool -n", "cfgtool -a 2", "cfgtool -a 9", "cfgtool -s -i 10.99.1.1",
                 "quorumtool -s", "quorumtool -l -a", "cpgtool", "cmapctl -C knet", "cmapctl runtime.config.")
        self.same_tools(*both, lines)
        self.same_keys(*both)
        for cluster in both:
            cluster.lab("network", "0", "blackout")
            cluster[3].totemd.stop()
            wait_links(cluster, 1, "n11", "n31")
        self.same_tools(*both, lines)

    @harness.long_only
    def test_debians_default_file(self):
        both = [self.configured([daemon], ON_KNET, secauth=False, networks=1,
                                totem="crypto_cipher: none\ncrypto_hash: none") for daemon in (OURS, PEERS)]
        for cluster in both:
            cluster[1].write(CONF, cluster.conf().replace("  transport: knet\n", "").replace("10.99.0.1", "127.0.0.1"))
            cluster.start_ring()
            cluster.wait_members([1], 20)
        self.same_tools(*both, ("cfgtool -s", "cfgtool -sb", "cfgtool -n", "quorumtool -s"))
        self.same_keys(*both)

    @harness.long_only
    def test_options(self):
        for options in (dict(secauth=False, totem="link_mode: active"),
                        dict(ipv6=True, totem="link_mode: rr\ncrypto_model: openssl\ncrypto_cipher: aes128"),
                        dict(networks=8, totem="knet_compression_model: zlib\nknet_compression_level: 1"),
                        dict(secauth=False, totem="crypto_hash: sha512\nknet_mtu: 1000\nnetmtu: 1500"),
                        dict(totem="key: " + "inline" * 30)):
            with self.subTest(**options):
                cluster = self.configured([OURS, PEERS], ON_KNET, **options)
                cluster[1].run("chmod", "600", CONF)
                for node in cluster:
                    node.write(KEY, "k" * 4096, "400")
                cluster.start_ring()
                cluster.wait_members([1, 2], 30)
                wait_links(cluster, 1, *["n3"] * len(cluster.networks))
                assert_delivers(cluster)
                compressed = cluster[1].tool("corosync-cmapctl", "-m", "stats", "stats.knet.handle.tx_compressed_p")
                self.assertEqual(compressed.endswith("= 0\n"), "compression" not in options["totem"])
                cluster.close()

    @harness.long_only
    def test_another_key_or_none_stays_outside(self):
        cluster = self.configured([OURS, PEERS, PEERS], ON_KNET)
        cluster[2].write(KEY, "another key " * 20, "400")
        cluster[3].write(CONF, cluster.conf().replace("secauth: on", "secauth: off"))
        cluster.start_ring()
        for other in (2, 3):
            cluster[1].totemd.wait_log("Unable to decrypt packet from 10.99.0.%d:5405" % other)
        wait_for("more pings than bring a link up", lambda: cluster[2].totemd.log().count("packet from 10.99.0.1") > 8,
                 30)
        cluster.wait_members([1], 5, quorate=False)
        self.assertEqual(cluster[1].totemd.log().count("packet from 10.99.0.2"), 1)

    @harness.long_only
    def test_reloads_add_and_remove_nodes_and_links(self):
        cluster = self.configured([OURS, PEERS, OURS], ON_KNET)
        del cluster.daemons[3]
        cluster.networks = [0]
        for node in cluster:
            node.configure()
        cluster.start_ring()
        cluster.wait_members([1, 2], 30)
        cluster.daemons[3] = OURS
        reload_all(cluster)
        cluster[3].totemd.start()
        cluster.wait_members([1, 2, 3], 30)
        ring = cluster[1].members()
        cluster.networks = [0, 1]
        reload_all(cluster, asker=2)
        for node, status in (1, "n33"), (2, "3n3"), (3, "33n"):
            wait_links(cluster, node, status, status)
        cluster.networks = [1]
        reload_all(cluster)
        wait_links(cluster, 1, "n33")
        assert_delivers(cluster)
        self.assertEqual(cluster[1].members(), ring)
        self.assertNotIn("node2.link0", cluster[1].tool("corosync-cmapctl", "-m", "stats"))
        cluster[3].totemd.stop()
        del cluster.daemons[3]
        reload_all(cluster)
        wait_links(cluster, 1, "n3")
        self.assertNotIn("node3", cluster[1].tool("corosync-cmapctl", "-m", "stats", "stats.knet."))

    @harness.long_only
    def test_reloads_change_the_key_without_a_new_ring(self):
        """Then the algorithms; then encryption goes off and on. A restart shows that the file's key is in use."""
        for shape in [*SHAPES, (OURS,) * 3]:
            with self.subTest(shape=shape):
                cluster = self.ring(shape, ON_KNET, token=3000, seconds=30)
                ring = cluster[1].members()
                ours = shape.index(OURS) + 1
                for step, (secauth, totem) in enumerate(((True, ""), (True, "crypto_hash: sha512"),
                                                         (False, ""), (True, "crypto_model: openssl"))):
                    for node in cluster:
                        node.write(KEY, "key number %d " % step * 20, "400")
                    cluster.settings.secauth, cluster.settings.totem = secauth, totem
                    reload_all(cluster, asker=step % 3 + 1)
                    assert_delivers(cluster, 10)
                    wait_for(
                        "the end of the change", lambda: cluster[ours].totemd.log().count("only the key of") > step, 20)
                    self.assertEqual(cluster[1].members(), ring)
                cluster[ours].totemd.stop()
                cluster[ours].totemd.start()
                cluster.wait_members([1, 2, 3], 30)
                self.assertNotIn("unknown message", "".join(node.totemd.log() for node in cluster))
                cluster.close()


@harness.long_only
class BesideLibknet(ClusterTest):
    """Messages of up to 1 MB, whose content and order each member checks."""

    def use_peer(self, cluster):
        pass

    def exchange(self, cluster, count, sizes):
        nodes = cluster.nodes()
        loads = [n.load(len(nodes), count, count * len(nodes), sizes, deadline=240) for n in nodes]
        self.assertEqual(len(harness.orders(harness.finish(loads, 250))), 1)

    def frames(self, cluster, node, key):
        return int(cluster[node].tool("corosync-cmapctl", "-m", "stats", "-g", "stats.srp." + key).split()[-1])

    def mixed(self, **options):
        cluster = self.configured([OURS, PEERS, OURS], ON_KNET, token=None, **options)
        self.use_peer(cluster)
        cluster.start_ring()
        cluster.wait_members([1, 2, 3], 30)
        return cluster

    @harness.busy
    def test_three_wraps_of_the_frame_numbers(self):
        """The token rests rarely, and every member sends a frame for each rotation."""
        cluster = self.mixed(totem="seqno_unchanged_const: 20000")
        ring = cluster[1].members()

        def wrapped():
            self.exchange(cluster, 2, (100000, 1000000))
            return self.frames(cluster, 1, "orf_token_rx") > 3 * 65536
        wait_for("three wraps", wrapped, 600)
        self.assertEqual(cluster[1].members(), ring)

    def test_restarts_a_small_mtu_and_loss(self):
        cluster = self.mixed()
        for node, end in (1, Daemon.kill), (2, Daemon.kill), (3, Daemon.stop), (2, Daemon.stop):
            end(cluster[node].totemd)
            cluster[node].totemd.start()
            cluster.wait_members([1, 2, 3], 60)
            self.exchange(cluster, 20, (100000, 1000000))
        ring = cluster[1].members()
        for network in "01":  # corosync's kernel refuses larger packets, and ours are lost in silence
            cluster[2].run("ip", "link", "set", "eth" + network, "mtu", "1000")
        wait_for("the smaller MTU", lambda: all(800 < int(
            re.findall(r"data MTU changed to: (\d+)", node.totemd.log())[-1]) < 1000 for node in cluster), 400)
        self.exchange(cluster, 10, (100000, 1000000))
        self.assertEqual(cluster[1].members(), ring)
        cluster.lab("loss", "all", "5")
        self.exchange(cluster, 2, (1000000, 1000000))


class BesideDebian13(BesideLibknet):
    def use_peer(self, cluster):
        root = subprocess.run([os.path.join(harness.SOURCE, "packaging", "debian-root"), "trixie", "corosync"],
                              check=True, text=True, stdout=subprocess.PIPE).stdout.strip()
        libraries = root + "/usr/lib/x86_64-linux-gnu"
        # Under this name, the loader's process is found as corosync.
        cluster[2].run("sh", "-c", "mount --bind $0/kronosnet /usr/lib/*/kronosnet && "
                       "ln -s $0/ld-linux-x86-64.so.2 /run/corosync", libraries)
        cluster.peer_command = ["/run/corosync", "--library-path", libraries, root + "/usr/sbin/corosync"]
        self.assertIn("3.1.9", cluster[2].run(*cluster.peer_command, "-v"))


if __name__ == "__main__":
    unittest.main()
