#!/usr/bin/env python3
"""The priorities that pvecm gives to links decide which network carries the ring."""

import json
import unittest

import harness
import machines
from harness import long_only, wait_for
from lab import ClusterTest


class Links(ClusterTest):
    def in_use(self, lab, transport):
        """The networks over which node1 sends to node2."""
        if transport == "knet":
            return int(lab[1].totemd.log().rsplit("host: 2 (passive) best link: ", 1)[1].split()[0]),
        links = json.loads(lab[1].succeed("totemctl", "cfg", "-s", "--json"))["nodes"][1]["links"]
        return tuple(network for network, link in enumerate(links) if link["path"]["in_use"])

    def priorities(self, transport):
        lab = self.machines(2, networks=3)

        def uses(*networks):
            wait_for("the use of %s" % (networks,), lambda: self.in_use(lab, transport) == networks, 20)
        lab[1].pvecm("create", "lab", "-start", "-transport", transport, "--link0", "10.99.0.1,priority=10",
                     "--link1", "priority=20,address=10.99.1.1")
        self.assertIn("networks 0 and 1 both use the address",
                      lab[2].attempt("pvecm", "add", "node1", "--link0", "node2", "--link1", "10.99.0.2")[2])
        status, _, err = lab[2].attempt("pvecm", "add", "node1", "--link0", "10.99.0.2,priority=10",
                                        "--link1", "10.99.1.2,priority=5")
        self.assertEqual((status, err), (0, "ignoring priority=5: link 1 has priority 20 on all nodes. "
                                            "To change it: pvecm link priority 1 5\n"))
        uses(1)
        before = lab[1].members()
        lab[1].pvecm("link", "priority", "1", "5")
        uses(0)
        status, _, err = lab[1].attempt("pvecm", "link", "add", "2", "node1=10.99.2.1,priority=30",
                                        "node2=10.99.2.2,priority=40")
        self.assertEqual(status, 255)
        self.assertIn("A link has one, for all nodes", err)
        self.assertIn("networks 1 and 2 both use the address",
                      lab[1].attempt("pvecm", "link", "add", "2", "node1=10.99.2.1", "node2=10.99.1.2")[2])
        lab[1].pvecm("link", "add", "2", "node1=10.99.2.1,priority=30", "node2=10.99.2.2")
        uses(2)
        if transport != "knet":  # libknet is slow to give up a link that is only seconds old
            lab.lab("network", "2", "blackout")
            uses(0)
        lab[2].shell("echo written >/etc/pve/note")
        self.assertEqual(lab[1].members(), before)
        return lab

    def test_udpu(self):
        self.priorities("udpu")

    @long_only
    def test_knet_also_with_corosync(self):
        lab = self.priorities("knet")
        lab[2].stop()
        lab.daemons[2] = harness.PEERS
        lab[2].totemd.start()
        lab.wait_members([1, 2], 30)
        wait_for("the use of network 2", lambda: self.in_use(lab, "knet") == (2,), 20)

    @long_only
    def test_corosync_can_run_the_file_again_once_the_second_network_is_gone(self):
        lab = self.machines(2)
        lab[1].pvecm("create", "lab")
        lab[1].shell("sed -i 's/secauth: on/secauth: off/' /etc/corosync/corosync.conf")
        lab[1].start()
        lab.wait_writable([1])
        wait_for("the shared file", lambda: lab[1].attempt("test", "-e", machines.SHARED_CONF)[0] == 0, 10)
        lab[2].pvecm("add", "node1")
        lab[1].pvecm("link", "add", "1", "node1=10.99.1.1", "node2=10.99.1.2", "-priority", "10")
        wait_for("the use of network 1", lambda: self.in_use(lab, "udpu") == (1,), 20)
        lab[1].pvecm("link", "move", "0", "node1=10.99.0.1,priority=10")
        wait_for("the use of both networks", lambda: self.in_use(lab, "udpu") == (0, 1), 20)
        lab[1].pvecm("link", "remove", "1")
        lab[2].stop()
        lab.daemons[2] = harness.PEERS
        lab[2].totemd.start()
        lab.wait_members([1, 2], 30)


if __name__ == "__main__":
    unittest.main()
