#!/usr/bin/env python3
"""pvecm and cfsd on a cluster whose totemd run on knet."""

import json
import unittest

import harness
from corosync_conf import AS_PROXMOX, Conf, section
from lab import ClusterTest
from machines import CONF

# As Proxmox VE 5 wrote it. It means knet only on a host where corosync 3 ran.
FILE = Conf(None, networks=1, config_version=1, votes=1, log_to="", order=AS_PROXMOX,
            totem=section("interface", "bindnetaddr: 10.99.0.1", "ringnumber: 0") + "ip_version: ipv4")


@harness.long_only
class KnetCluster(ClusterTest):
    def start(self, count, spare=0):
        lab = self.machines(count + spare, networks=3)
        nodes = range(1, count + 1)
        for node in nodes:
            lab[node].configure(FILE.text(nodes))
            lab[node].shell("mkdir -p /var/lib/corosync; head -c 8 /dev/zero >/var/lib/corosync/ringid_%d" % node)
            lab[node].start()
        lab.wait_writable(nodes)
        lab.wait_shared_conf()
        self.assertIn("transport knet", lab[1].succeed("totemctl", "cfg", "-s"))
        return lab

    def test_nodes_links_and_the_key_change(self):
        lab = self.start(2, spare=1)
        survey = json.loads(lab[1].attempt("pvecm", "preflight", "10.99.0.2", "10.99.0.3", "-json")[1])
        self.assertEqual(len(survey["networks"]), 1)
        self.assertNotIn('"cause": "mtu"', json.dumps(survey))
        lab[3].pvecm("add", "10.99.0.1", "-link0", "10.99.0.3")
        self.assertIn("transport: knet", lab[3].read(CONF))
        self.assertNotIn("Modified entry", lab[2].totemd.log())
        lab.wait_members([1, 2, 3], 20)
        ring = lab[1].members()

        def addresses(network):
            return ["node%d=%s" % (node, node.address(network)) for node in lab]
        wrong = lab[1].attempt("pvecm", "link", "add", "1", *addresses(1)[:2], "node3=10.99.1.9")
        self.assertIn("do not reach node3", wrong[2])
        lab[1].pvecm("link", "move", "0", *addresses(2))
        lab[2].pvecm("link", "add", "1", *addresses(1))
        lab[3].pvecm("link", "remove", "0")
        for network in ("0", "2"):
            lab.lab("network", network, "blackout")
        lab[2].shell("echo still >/etc/pve/written")
        lab.heal()
        self.assertIn("All nodes use the new key", lab[1].succeed("pvecm", "rotate-key"))
        self.assertEqual(lab[1].members(), ring)

        lab[1].pvecm("delnode", "node3")
        lab.wait_members([1, 2], 20)
        self.assertNotIn("node3", lab[1].succeed("totemctl", "cmap", "-m", "stats", "stats.knet."))
        lab[2].stop()
        lab[2].start()
        lab.wait_writable([1, 2])
        self.assertEqual(lab[2].read("/etc/pve/written"), "still\n")

    def test_a_node_that_was_off_fetches_the_file(self):
        lab = self.start(3)
        lab[3].stop()
        lab.wait_members([1, 2], 20)
        lab[1].shell("sed 's/secauth: on/&\\n  token: 4000/' %s >/run/new" % CONF)
        self.assertIn("node3: offline", lab[1].succeed("pvecm", "config", "apply", "/run/new"))
        lab[3].start()
        lab.wait_members([1, 2, 3], 30)
        self.assertIn("Installed corosync.conf version 2", lab[3].totemd.log())
        lab.wait_writable([3])


if __name__ == "__main__":
    unittest.main()
