#!/usr/bin/env python3
"""pvecm and cfsd on a cluster whose totemd run on knet."""

import json
import unittest

import harness
import machines
from harness import wait_for
from machines import CONF, KEY, SHARED_CONF

# As Proxmox VE 5 wrote it. It means knet only on a host where corosync 3 ran.
FILE = """totem {
  cluster_name: lab
  config_version: 1
  interface {
    bindnetaddr: 10.99.0.1
    ringnumber: 0
  }
  ip_version: ipv4
  secauth: on
  version: 2
}
quorum {
  provider: corosync_votequorum
}
system {
  sched_rr: no
}
nodelist {
%s}
"""
NODE = "  node {\n    name: node{0}\n    nodeid: {0}\n    quorum_votes: 1\n    ring0_addr: 10.99.0.{0}\n  }\n"


@harness.long_only
class KnetCluster(machines.MachinesTest):
    def start(self, count, spare=0):
        lab = self.machines(count + spare, networks=3)
        nodes = range(1, count + 1)
        for node in nodes:
            lab.write(node, CONF, FILE % "".join(NODE.replace("{0}", str(n)) for n in nodes))
            lab.write(node, KEY, "quorate test key " * 16, "400")
            lab.shell(node, "mkdir -p /var/lib/corosync; head -c 8 /dev/zero >/var/lib/corosync/ringid_%d" % node)
            lab.start_daemons(node)
        lab.wait_writable(nodes)
        wait_for("the cluster's corosync.conf", lambda: lab.attempt(1, "test", "-e", SHARED_CONF)[0] == 0, 10)
        self.assertIn("transport knet", lab.succeed(1, "totemctl", "cfg", "-s"))
        return lab

    def test_nodes_links_and_the_key_change(self):
        lab = self.start(2, spare=1)
        survey = json.loads(lab.attempt(1, "pvecm", "preflight", "10.99.0.2", "10.99.0.3", "-json")[1])
        self.assertEqual(len(survey["networks"]), 1)
        self.assertNotIn('"cause": "mtu"', json.dumps(survey))
        lab.pvecm(3, "add", "10.99.0.1", "-link0", "10.99.0.3")
        self.assertIn("transport: knet", lab.run(3, "cat", CONF))
        self.assertNotIn("Modified entry", lab.log(2))
        lab.wait_members([1, 2, 3], 20)
        ring = lab.members(1)

        def addresses(network):
            return ["node%d=%s" % (node, lab.address(node, network)) for node in lab.nodes()]
        wrong = lab.attempt(1, "pvecm", "link", "add", "1", *addresses(1)[:2], "node3=10.99.1.9")
        self.assertIn("do not reach node3", wrong[2])
        lab.pvecm(1, "link", "move", "0", *addresses(2))
        lab.pvecm(2, "link", "add", "1", *addresses(1))
        lab.pvecm(3, "link", "remove", "0")
        for network in ("0", "2"):
            lab.lab("network", network, "blackout")
        lab.shell(2, "echo still >/etc/pve/written")
        lab.lab("heal")
        self.assertIn("All nodes use the new key", lab.pvecm(1, "rotate-key"))
        self.assertEqual(lab.members(1), ring)

        lab.pvecm(1, "delnode", "node3")
        lab.wait_members([1, 2], 20)
        self.assertNotIn("node3", lab.succeed(1, "totemctl", "cmap", "-m", "stats", "stats.knet."))
        lab.stop_daemons(2)
        lab.start_daemons(2)
        lab.wait_writable([1, 2])
        self.assertEqual(lab.run(2, "cat", "/etc/pve/written"), "still\n")

    def test_a_node_that_was_off_fetches_the_file(self):
        lab = self.start(3)
        lab.stop_daemons(3)
        lab.wait_members([1, 2], 20)
        lab.shell(1, "sed 's/secauth: on/&\\n  token: 4000/' %s >/run/new" % CONF)
        self.assertIn("node3: offline", lab.pvecm(1, "config", "apply", "/run/new"))
        lab.start_daemons(3)
        lab.wait_members([1, 2, 3], 30)
        self.assertIn("Installed corosync.conf version 2", lab.log(3))
        lab.wait_writable([3])


if __name__ == "__main__":
    unittest.main()
