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
import knet_lab  # noqa: E402
import storm  # noqa: E402
from harness import OURS, PEERS, wait_for  # noqa: E402
from knet_lab import CONF, SHAPES  # noqa: E402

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
class NodeByNode(knet_lab.OnKnet):
    totem_section = None  # in place of the lab's

    def cluster(self, daemons, **options):
        cluster = super().cluster(daemons, **options, token=None)
        if self.totem_section:
            rest = cluster.conf()[cluster.conf().index("nodelist {"):].replace("hires", "on")
            for node in cluster.nodes():
                cluster.write(node, CONF, self.totem_section + rest)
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
            self.wait_links(ring.lab, 1, "n33", "n33")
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
        self.assertIn("assuming 'transport: knet' because the state directory shows", cluster.log(1))


class Operation(knet_lab.OnKnet):
    def same_tools(self, ours, theirs, lines):
        """On node 1 of two clusters with the same file."""
        def printed(cluster):
            text = "".join("$ %s\n%s" % (line, cluster.tool(1, *("corosync-" + line).split())) for line in lines)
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
            both = cluster.tool(1, "corosync-cmapctl") + cluster.tool(1, "corosync-cmapctl", "-m", "stats")
            return {key: (kind, None if re.match(volatile, key) else value)
                    for key, (kind, value) in cmap_keys.parse(both).items() if not re.match(absent, key)}
        self.assertEqual(set(keys(ours).items()), set(keys(theirs).items()))

    def test_a_mixed_ring_delivers_and_survives_a_link(self):
        cluster = self.started([OURS, PEERS], totem="interface {\n  linknumber: 1\n  knet_link_priority: 5\n}")
        cluster.wait_log(1, "[KNET  ] host: host: 2 (passive) best link: 1 (pri: 5)")
        self.wait_links(cluster, 1, "n3", "n3")
        self.assert_delivers(cluster)
        stats = cmap_keys.parse(cluster.tool(1, "corosync-cmapctl", "-m", "stats", "stats.knet."))
        self.assertGreater(int(stats["stats.knet.handle.tx_crypt_packets"][1]), 100)
        self.assertGreater(int(stats["stats.knet.node2.link1.tx_data_bytes"][1]), 100000)
        cluster.lab("network", "1", "blackout")
        cluster.wait_log(1, "[KNET  ] link: host: 2 link: 1 is down")
        self.wait_links(cluster, 1, "n3", "n1")
        cluster.wait_members([1, 2], 20)
        self.assert_delivers(cluster, 5)

    def without_algorithms(self, cluster, node):
        """OpenSSL then offers no hash that is not approved for FIPS, and has no such provider."""
        cluster.write(node, "/etc/ssl/openssl.cnf",
                      "openssl_conf = init\n[init]\nalg_section = only\n[only]\ndefault_properties = fips=yes\n")

    def test_a_missing_algorithm_is_one_error(self):
        cluster = self.cluster([OURS])
        self.without_algorithms(cluster, 1)
        for option in ("-t", "-f"):
            text = cluster.run(1, "sh", "-c", '"$0" %s; echo status $?' % option, cluster.program(1, "totemd"))
            errors = [line for line in text.splitlines() if " error " in line and "exiting" not in line]
            self.assertEqual(len(errors), 1, text)
            self.assertRegex(errors[0], "OpenSSL cannot use crypto_cipher aes256.*openssl.cnf")
            self.assertIn("status 15", text)

    @harness.long_only
    def test_a_reload_without_the_algorithm_changes_nothing(self):
        cluster = self.cluster([OURS, OURS], secauth=False)
        for node in cluster.nodes():
            self.without_algorithms(cluster, node)
            cluster.write(node, KEY, "k" * 128, "400")
        cluster.start()
        cluster.wait_members([1, 2], 30)
        cluster.secauth = True
        with self.assertRaises(AssertionError):
            self.reload(cluster)
        cluster.wait_log(1, "Unable to reload config file: OpenSSL cannot use")
        self.assert_delivers(cluster)

    @harness.long_only
    def test_a_reload_whose_port_is_taken_changes_nothing(self):
        cluster = self.cluster([OURS, PEERS], secauth=False)
        cluster.networks = [0]
        for node in cluster.nodes():
            cluster.write_files(node)
        cluster.start()
        cluster.wait_members([1, 2], 30)
        holder = cluster.popen(1, "python3", "-uc", "import socket, time; s = socket.socket(type=socket.SOCK_DGRAM);"
                               "s.bind(('10.99.1.1', 5406)); print('bound'); time.sleep(60)")
        self.assertEqual(holder.stdout.readline(), "bound\n")
        cluster.networks = [0, 1]
        with self.assertRaises(AssertionError):
            self.reload(cluster)
        cluster.wait_log(1, re.compile("link 1: cannot open UDP socket 10.99.1.1 port 5406.*already in use"))
        self.wait_links(cluster, 1, "n3")
        cluster.wait_log(1, "data MTU changed to: 1446")
        self.assert_delivers(cluster)

    @harness.long_only
    def test_a_node_that_missed_a_change(self):
        """It fetches the file from a totemd, and restarts for it. corosync sends no file."""
        for other in (OURS, PEERS):
            cluster = self.cluster([OURS, other, other], totem="config_version: 1")
            cluster.totem = "config_version: 2\nnetmtu: 9000"
            for node in (2, 3):
                cluster.write_files(node)
            cluster.start(2, 3)
            cluster.wait_members([2, 3], 30)
            cluster.start(1)
            if other == OURS:
                cluster.wait_log(1, "Restarting for the newer corosync.conf")
                cluster.wait_members([1, 2, 3], 30)
            else:
                cluster.wait_log(1, re.compile("(?s)corosync.conf is out of date.*exiting normally"))
            cluster.close()

    @harness.long_only
    def test_debians_tools_print_the_same(self):
        options = "link_mode: passive\nknet_pmtud_interval: 5\ninterface {\n  linknumber: 1\n  knet_link_priority: 5\n"
        options += "  knet_ping_timeout: 900\n  knet_pong_count: 3\n  knet_transport: udp\n}"
        both = [self.started([daemon] * 3, totem=options) for daemon in (OURS, PEERS)]
        lines = ("cfgtool -s", "cfgtool -sb", "cfgtool -n", "cfgtool -a 2", "cfgtool -a 9", "cfgtool -s -i 10.99.1.1",
                 "quorumtool -s", "quorumtool -l -a", "cpgtool", "cmapctl -C knet", "cmapctl runtime.config.")
        self.same_tools(*both, lines)
        self.same_keys(*both)
        for cluster in both:
            cluster.lab("network", "0", "blackout")
            cluster.stop(3)
            self.wait_links(cluster, 1, "n11", "n31")
        self.same_tools(*both, lines)

    @harness.long_only
    def test_debians_default_file(self):
        both = [self.cluster([daemon], secauth=False, networks=1, totem="crypto_cipher: none\ncrypto_hash: none")
                for daemon in (OURS, PEERS)]
        for cluster in both:
            cluster.write(1, CONF, cluster.conf().replace("  transport: knet\n", "").replace("10.99.0.1", "127.0.0.1"))
            cluster.start()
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
                cluster = self.cluster([OURS, PEERS], **options)
                cluster.run(1, "chmod", "600", CONF)
                for node in cluster.nodes():
                    cluster.write(node, KEY, "k" * 4096, "400")
                cluster.start()
                cluster.wait_members([1, 2], 30)
                self.wait_links(cluster, 1, *["n3"] * len(cluster.networks))
                self.assert_delivers(cluster)
                compressed = cluster.tool(1, "corosync-cmapctl", "-m", "stats", "stats.knet.handle.tx_compressed_p")
                self.assertEqual(compressed.endswith("= 0\n"), "compression" not in options["totem"])
                cluster.close()

    @harness.long_only
    def test_another_key_or_none_stays_outside(self):
        cluster = self.cluster([OURS, PEERS, PEERS])
        cluster.write(2, KEY, "another key " * 20, "400")
        cluster.write(3, CONF, cluster.conf().replace("secauth: on", "secauth: off"))
        cluster.start()
        for other in (2, 3):
            cluster.wait_log(1, "Unable to decrypt packet from 10.99.0.%d:5405" % other)
        wait_for("more pings than bring a link up", lambda: cluster.log(2).count("packet from 10.99.0.1") > 8, 30)
        cluster.wait_members([1], 5, quorate=False)
        self.assertEqual(cluster.log(1).count("packet from 10.99.0.2"), 1)

    @harness.long_only
    def test_reloads_add_and_remove_nodes_and_links(self):
        cluster = self.cluster([OURS, PEERS, OURS])
        del cluster.daemons[3]
        cluster.networks = [0]
        for node in cluster.nodes():
            cluster.write_files(node)
        cluster.start()
        cluster.wait_members([1, 2], 30)
        cluster.daemons[3] = OURS
        self.reload(cluster)
        cluster.start(3)
        cluster.wait_members([1, 2, 3], 30)
        ring = cluster.members(1)
        cluster.networks = [0, 1]
        self.reload(cluster, asker=2)
        for node, status in (1, "n33"), (2, "3n3"), (3, "33n"):
            self.wait_links(cluster, node, status, status)
        cluster.networks = [1]
        self.reload(cluster)
        self.wait_links(cluster, 1, "n33")
        self.assert_delivers(cluster)
        self.assertEqual(cluster.members(1), ring)
        self.assertNotIn("node2.link0", cluster.tool(1, "corosync-cmapctl", "-m", "stats"))
        cluster.stop(3)
        del cluster.daemons[3]
        self.reload(cluster)
        self.wait_links(cluster, 1, "n3")
        self.assertNotIn("node3", cluster.tool(1, "corosync-cmapctl", "-m", "stats", "stats.knet."))

    @harness.long_only
    def test_reloads_change_the_key_without_a_new_ring(self):
        """Then the algorithms; then encryption goes off and on. A restart shows that the file's key is in use."""
        for shape in [*SHAPES, (OURS,) * 3]:
            with self.subTest(shape=shape):
                cluster = self.started(shape, token=3000)
                ring = cluster.members(1)
                ours = shape.index(OURS) + 1
                for step, (secauth, totem) in enumerate(((True, ""), (True, "crypto_hash: sha512"),
                                                         (False, ""), (True, "crypto_model: openssl"))):
                    for node in cluster.nodes():
                        cluster.write(node, KEY, "key number %d " % step * 20, "400")
                    cluster.secauth, cluster.totem = secauth, totem
                    self.reload(cluster, asker=step % 3 + 1)
                    self.assert_delivers(cluster, 10)
                    wait_for("the end of the change", lambda: cluster.log(ours).count("only the key of") > step, 20)
                    self.assertEqual(cluster.members(1), ring)
                cluster.stop(ours)
                cluster.start(ours)
                cluster.wait_members([1, 2, 3], 30)
                self.assertNotIn("unknown message", "".join(map(cluster.log, cluster.nodes())))
                cluster.close()


@harness.long_only
class BesideLibknet(knet_lab.OnKnet):
    """Messages of up to 1 MB, whose content and order each member checks."""

    def use_peer(self, cluster):
        pass

    def exchange(self, cluster, count, sizes):
        nodes = cluster.nodes()
        loads = [cluster.load(n, len(nodes), count, count * len(nodes), sizes, deadline=240) for n in nodes]
        self.assertEqual(len(harness.orders(harness.finish(loads, 250))), 1)

    def frames(self, cluster, node, key):
        return int(cluster.tool(node, "corosync-cmapctl", "-m", "stats", "-g", "stats.srp." + key).split()[-1])

    def mixed(self, **options):
        cluster = self.cluster([OURS, PEERS, OURS], token=None, **options)
        self.use_peer(cluster)
        cluster.start()
        cluster.wait_members([1, 2, 3], 30)
        return cluster

    @harness.busy
    def test_three_wraps_of_the_frame_numbers(self):
        """The token rests rarely, and every member sends a frame for each rotation."""
        cluster = self.mixed(totem="seqno_unchanged_const: 20000")
        ring = cluster.members(1)

        def wrapped():
            self.exchange(cluster, 2, (100000, 1000000))
            return self.frames(cluster, 1, "orf_token_rx") > 3 * 65536
        wait_for("three wraps", wrapped, 600)
        self.assertEqual(cluster.members(1), ring)

    def test_restarts_a_small_mtu_and_loss(self):
        cluster = self.mixed()
        for node, end in (1, cluster.kill), (2, cluster.kill), (3, cluster.stop), (2, cluster.stop):
            end(node)
            cluster.start(node)
            cluster.wait_members([1, 2, 3], 60)
            self.exchange(cluster, 20, (100000, 1000000))
        ring = cluster.members(1)
        for network in "01":  # corosync's kernel refuses larger packets, and ours are lost in silence
            cluster.run(2, "ip", "link", "set", "eth" + network, "mtu", "1000")
        wait_for("the smaller MTU", lambda: all(
            800 < int(re.findall(r"data MTU changed to: (\d+)", cluster.log(node))[-1]) < 1000
            for node in cluster.nodes()), 400)
        self.exchange(cluster, 10, (100000, 1000000))
        self.assertEqual(cluster.members(1), ring)
        cluster.lab("loss", "all", "5")
        self.exchange(cluster, 2, (1000000, 1000000))


class BesideDebian13(BesideLibknet):
    def use_peer(self, cluster):
        root = subprocess.run([os.path.join(harness.SOURCE, "packaging", "debian-root"), "trixie", "corosync"],
                              check=True, text=True, stdout=subprocess.PIPE).stdout.strip()
        libraries = root + "/usr/lib/x86_64-linux-gnu"
        # Under this name, the loader's process is found as corosync.
        cluster.run(2, "sh", "-c", "mount --bind $0/kronosnet /usr/lib/*/kronosnet && "
                    "ln -s $0/ld-linux-x86-64.so.2 /run/corosync", libraries)
        cluster.peer_command = ["/run/corosync", "--library-path", libraries, root + "/usr/sbin/corosync"]
        self.assertIn("3.1.9", cluster.run(2, *cluster.peer_command, "-v"))


if __name__ == "__main__":
    unittest.main()
