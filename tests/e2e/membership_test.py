#!/usr/bin/env python3
"""A cluster's life with pvecm create, add, delnode and leave: real daemons, mounts and sshd."""

import json
import re
import unittest

import harness
import machines
from changes import killed_at
from harness import wait_for
from machines import CONF, KEY, SHARED_CONF

SEPARATE_BY_HAND = """
    pmxcfs -l
    until rm /etc/pve/corosync.conf; do sleep 0.05; done
    rm -r /etc/corosync/* /var/lib/corosync/*
"""


class Membership(machines.MachinesTest):
    def assert_cluster(self, lab, nodes):
        """Exactly `nodes` are listed and members, with one corosync.conf, and each can write."""
        names = ["node%d" % node for node in nodes]
        lab.wait_writable(nodes)
        for node in nodes:
            wait_for("members %s on node%d" % (names, node), lambda: names == sorted(
                member["name"] for member in json.loads(lab.pvecm(node, "nodes", "--json"))), 20)
            lab.shell(node, "echo %d >/etc/pve/local/mark" % node)
        shared = lab.run(nodes[0], "cat", SHARED_CONF)
        self.assertEqual(sorted(re.findall(r"^\s+name: (\S+)", shared, re.M)), names)
        for node in nodes:
            wait_for("the cluster's corosync.conf on node%d" % node, lambda: lab.run(node, "cat", CONF) == shared, 10)
        harness.wait_text("pvecm status", lambda: lab.pvecm(nodes[-1], "status"), "Expected votes:   %d\n" % len(nodes))

    def assert_refused(self, lab, node, words, text):
        status, out, err = lab.attempt(node, "pvecm", *words)
        self.assertEqual(status, 255, out + err)
        self.assertIn(text, err)

    def assert_alone(self, lab, node):
        lab.wait_writable([node])
        self.assertTrue(lab.files_status(node)["local"])
        lab.shell(node, "echo alone >/etc/pve/alone; ! ls %s; ! ls %s; ! ls %s" % (CONF, SHARED_CONF, KEY))


class Life(Membership):
    def test_create_join_remove(self):
        lab = self.machines(3)
        lab.start_daemons(1, ["cfsd"])
        lab.wait_writable([1])
        lab.shell(1, "echo before >/etc/pve/kept")
        lab.pvecm(1, "create", "lab")
        self.assertIn("config_version: 1\n", lab.run(1, "cat", SHARED_CONF))
        lab.shell(1, "pvecm status; echo 'name: a' >/etc/pve/qemu-server/100.conf; test -d /etc/pve/priv/lock")

        self.assertIn("successfully added node 'node2' to cluster.\n", lab.pvecm(2, "add", "10.99.0.1"))
        self.assertEqual(lab.shell(2, "cat /etc/pve/kept; stat -c %a " + KEY), "before\n400\n")
        joining = lab.background(3, "pvecm", "add", "node2")
        while joining.poll() is None:
            self.assertIn("Quorate:          Yes", lab.pvecm(1, "status"))
        self.assertEqual(joining.returncode, 0, joining.stdout.read())
        self.assert_cluster(lab, [1, 2, 3])

        self.assert_refused(lab, 2, ["add", "node1"], "* corosync is already running")
        self.assert_refused(lab, 1, ["delnode", "node1"], "Cannot delete myself from cluster!")
        self.assert_refused(lab, 1, ["delnode", "other"], "Node/IP: other is not a known host of the cluster.")
        lab.stop_daemons(3)
        self.assertEqual(lab.pvecm(1, "delnode", "node3"), "")
        self.assert_cluster(lab, [1, 2])
        self.assertEqual(lab.shell(1, "ls /etc/pve/nodes; pvecm delnode node3 -purge; ls /etc/pve/nodes").split(),
                         ["node1", "node2", "node3", "node1", "node2"])

        lab.run(1, "hostname", "renamed")
        self.assertIn("the cluster knows it as 'node1'", lab.attempt(1, "pvecm", "status")[2])
        self.assert_refused(lab, 1, ["updatecerts"], "Change the host name back")
        lab.shell(1, """cd /etc/pve/nodes; mkdir -p former/lxc unused/lxc
            touch node1/lxc/901.conf node2/lxc/902.conf former/lxc/903.conf""")
        self.assertIn("keeping /etc/pve/nodes/node1: it has guests", lab.pvecm(1, "leave", "-yes", "-purge"))
        self.assertEqual(lab.shell(1, "cd /etc/pve/nodes; echo * */lxc/*").split(),
                         ["former", "node1", "renamed", "former/lxc/903.conf", "node1/lxc/901.conf"])

    @harness.long_only
    def test_two_nodes_to_one_and_back(self):
        lab = self.machines(2)
        lab.form()
        lab.pvecm(1, "delnode", "10.99.0.2")
        self.assert_cluster(lab, [1])
        self.assertFalse(lab.runs(2, "totemd"))
        lab.pvecm(2, "leave")
        self.assert_alone(lab, 2)
        lab.pvecm(2, "add", "node1")
        lab.pvecm(2, "leave")
        self.assert_alone(lab, 2)
        self.assert_cluster(lab, [1])
        lab.pvecm(2, "add", "node1")
        lab.stop_daemons(2, signal="KILL")
        wait_for("the loss of quorum", lambda: lab.attempt(1, "pvecm", "status")[0] == 2, 20)
        self.assert_refused(lab, 1, ["delnode", "node2"], "cluster not ready - no quorum?")
        lab.pvecm(1, "delnode", "node2", "-yes")
        self.assertEqual(lab.pvecm(1, "delnode", "node2", "-yes"), "")
        self.assert_cluster(lab, [1])

    @harness.long_only
    def test_a_join_under_an_override(self):
        lab = self.machines(3)
        lab.form([1, 2])
        lab.stop_daemons(2, signal="KILL")
        lab.wait_members([1], 20, quorate=False)
        lab.pvecm(1, "expected", "1", "-yes")
        lab.pvecm(3, "add", "node1")
        lab.shell(3, "echo joined >/etc/pve/joined")
        self.assertEqual(lab.shell(1, "cat /etc/pve/joined"), "joined\n")

    @harness.long_only
    def test_separation_by_hand(self):
        lab = self.machines(2)
        lab.form()
        lab.shell(1, "echo shared >/etc/pve/kept")
        lab.stop_daemons(2)
        lab.succeed(2, "timeout", "20", "bash", "-ec", SEPARATE_BY_HAND)
        lab.stop_daemons(2, ["pmxcfs"])
        lab.start_daemons(2, ["cfsd"])
        self.assert_alone(lab, 2)
        lab.pvecm(1, "expected", "1", "-yes")
        lab.pvecm(1, "delnode", "node2", "-purge")
        self.assert_cluster(lab, [1])
        # The separated node founds a cluster with its files, and that cluster grows.
        lab.pvecm(2, "create", "second")
        lab.pvecm(1, "leave")
        lab.pvecm(1, "add", "node2")
        self.assert_cluster(lab, [1, 2])
        self.assertEqual(lab.shell(1, "cat /etc/pve/kept /etc/pve/alone"), "shared\nalone\n")

    def test_reinstallation_when_only_the_state_directory_says_knet(self):
        """The file dates from corosync 2, and corosync 3 ran it. Without quorum, it cannot be changed."""
        lab = self.machines(2, networks=2)
        nodes = "".join("node {\n name: nodeN\n nodeid: N\n ring0_addr: 10.99.0.N\n ring1_addr: 10.99.1.N\n}\n"
                        .replace("N", node) for node in "12")
        text = ("totem {\n version: 2\n cluster_name: lab\n config_version: 1\n secauth: off\n rrp_mode: passive\n"
                " interface {\n ringnumber: 0\n bindnetaddr: 10.99.0.0\n }\n}\n"
                "quorum {\n provider: corosync_votequorum\n}\nnodelist {\n%s}\n" % nodes)
        for node in (1, 2):
            lab.write(node, CONF, text)
            lab.write(node, "/var/lib/corosync/totemd_reads_as", "corosync 3\n")
            lab.start_daemons(node)
        lab.wait_writable([1, 2])
        wait_for("the shared file", lambda: lab.attempt(1, "test", "-e", SHARED_CONF)[0] == 0, 10)
        lab.pvecm(1, "updatecerts")
        lab.stop_daemons(2)
        lab.wait_members([1], 20, quorate=False)
        lab.shell(2, "rm -r /etc/corosync/* /var/lib/corosync /var/lib/pve-cluster")
        status, _, err = lab.attempt(2, "pvecm", "add", "node1", "-force", *lab.links(2))
        self.assertEqual((status, err), (0, ""))
        self.assert_cluster(lab, [1, 2])

    def test_restore_says_how_to_get_a_deleted_configuration_back(self):
        lab = self.machines(1)
        lab.form()
        lab.shell(1, "pvecm backup /run/backup.db; rm " + SHARED_CONF)
        status, _, err = lab.attempt(1, "pvecm", "restore", "/run/backup.db", "-yes")
        self.assertEqual(status, 0, err)
        remedy = "cp %s %s" % (CONF, SHARED_CONF)
        self.assertIn(remedy, err)
        lab.shell(1, remedy)
        self.assert_cluster(lab, [1])

    @harness.long_only
    def test_two_joins_at_once_reinstallation_and_cold_start(self):
        lab = self.machines(3)
        lab.form([1])
        for child in [lab.background(node, "pvecm", "add", "node1") for node in (2, 3)]:
            said = child.communicate(timeout=120)[0]
            self.assertEqual(child.returncode, 0, said)
        self.assert_cluster(lab, [1, 2, 3])

        lab.stop_daemons(3)
        lab.shell(3, "rm -r /etc/corosync/* /var/lib/corosync/* /var/lib/pve-cluster")
        self.assert_refused(lab, 3, ["add", "node1"], "can't add existing node 'node3'")
        lab.pvecm(3, "add", "node1", "-force")
        self.assert_cluster(lab, [1, 2, 3])

        for node in (1, 2, 3):
            lab.stop_daemons(node, signal="KILL")
        for node in (3, 1, 2):
            lab.start_daemons(node, ["cfsd", "totemd"])
        self.assert_cluster(lab, [1, 2, 3])
        lab.pvecm(3, "leave")
        self.assert_cluster(lab, [1, 2])


@harness.long_only
class Networks(Membership):
    def test_a_separate_network(self):
        lab = self.machines(3, networks=2)
        lab.pvecm(1, "create", "lab", "-start", "-ring0_addr", "10.99.1.1", "-bindnet0_addr", "10.99.1.0")
        self.assertNotIn("bindnetaddr", lab.shell(1, "totemd -t 2>&1"))
        self.assert_refused(lab, 2, ["add", "node1", "-ring0_addr", "10.99.1.3"],
                            "* ring0: cannot use IP '10.99.1.3', it must be configured exactly once on local node!")
        lab.pvecm(2, "add", "node1", "-ring0_addr", "10.99.1.2")
        lab.pvecm(3, "add", "node1")
        lab.lab("network", "0", "blackout")
        self.assert_cluster(lab, [1, 2, 3])

    def test_two_rings(self):
        lab = self.machines(2, networks=2)
        lab.pvecm(1, "create", "lab", "-start", "-bindnet0_addr", "10.99.0.1", "-ring0_addr", "10.99.0.1",
                  "-bindnet1_addr", "fd99:1::1", "-ring1_addr", "fd99:1::1")
        self.assert_refused(lab, 2, ["add", "node1"], "'ring1_addr' parameter not defined!")
        add = ["add", "node1", "-ring1_addr", "fd99:1::2"]
        for node, path in ((1, "fd99:1::2 does not reach fd99:1::1"), (2, "fd99:1::1 does not reach fd99:1::2")):
            lab.shell(node, "nft add table inet t; nft 'add chain inet t in { type filter hook input priority 0; }';"
                            "nft add rule inet t in iifname eth1 udp dport 5405 drop")
            self.assert_refused(lab, 2, add, "error(s):\n* ring1: UDP from %s port 5405. Check the address and "
                                             "the firewalls\nCheck if" % path)
            lab.shell(node, "nft delete table inet t")
        self.assertEqual(lab.run(2, "ls", "-A", "/etc/corosync"), "")
        lab.pvecm(2, *add)
        lab.lab("network", "0", "blackout")
        self.assert_cluster(lab, [1, 2])


@harness.long_only
class Failures(Membership):
    def test_refusals_change_nothing(self):
        lab = self.machines(2)
        self.assert_refused(lab, 2, ["add", "node1"], "is this node part of a cluster?")
        lab.form([1])
        odd = "a;touch /run/ran"
        self.assert_refused(lab, 2, ["add", odd], "hostname: invalid format")
        self.assert_refused(lab, 2, ["add", "node1", "-ring0_addr", odd], "ring0_addr: invalid format")
        self.assert_refused(lab, 1, ["addnode", odd], "value does not look like a valid node name")
        self.assert_refused(lab, 2, ["add", "node1", "-nodeid", "1"], "nodeid 1 is already used by node 'node1'")
        self.assert_refused(lab, 1, ["addnode", "b", "-link0", "node1"], "already defined by node 'node1'")
        request = "7:request4:join4:name%d:%s" % (len(odd), odd)
        self.assertIn("invalid name", lab.succeed(2, "ssh", "node1", "pvecm", "remote",
                                                  typed="pvecm-remote 1 %d\n%s" % (len(request), request)))
        lab.start_daemons(2, ["cfsd"])
        lab.wait_writable([2])
        lab.shell(2, "pvecm updatecerts; echo guest >/etc/pve/lxc/100.conf")
        lab.stop_daemons(2)
        self.assert_refused(lab, 2, ["add", "node1"],
                            "* this host already contains virtual guests: /etc/pve/nodes/node2/lxc/100.conf\n")
        self.assertIn("config_version: 1\n", lab.run(1, "cat", SHARED_CONF))

        # A totemd that cannot start fails the join after the node was listed.
        lab.start_daemons(2, ["cfsd"])
        lab.wait_writable([2])
        lab.shell(2, "mkdir /run/corosync.pid")
        self.assert_refused(lab, 2, ["add", "node1", "-force"], "This node and the node list are as they were")
        self.assert_cluster(lab, [1])
        self.assert_alone(lab, 2)
        self.assertEqual(lab.run(2, "cat", "/etc/pve/lxc/100.conf"), "guest\n")

    def test_the_password_and_the_host_key_are_asked_for_once(self):
        lab = self.machines(2)
        lab.form([1])
        lab.run(1, "rm", "/etc/ssh/root_key.pub")
        lab.allow_password(1, "made up")
        lab.run(2, "rm", "/etc/ssh/known_hosts")
        self.assert_refused(lab, 2, ["add", "node1"], "Host key verification failed")
        lab.write(2, "/run/tools/answer", '#!/bin/sh\ncase $1 in *password*) echo "made up" ;; *) echo yes ;; esac |'
                                          'tee -a /run/answers\n', "755")
        lab.shell(2, "SSH_ASKPASS=/run/tools/answer SSH_ASKPASS_REQUIRE=force pvecm add node1")
        self.assertEqual(lab.run(2, "cat", "/run/answers"), "yes\nmade up\n")

    def test_delnode_killed_after_each_step(self):
        lab = self.machines(2)
        lab.form()
        # Before the second lock, the new file, the release of each lock, and within the directory.
        for calls, count in (("mkdir", 6), ("rename", 1), ("rmdir", 1), ("unlinkat", 2), ("unlink", 6)):
            self.assertTrue(killed_at(lab, 1, calls, count, "delnode", "node2", "-purge"), calls)
            lab.pvecm(1, "delnode", "node2", "-purge")
            self.assert_cluster(lab, [1])
            self.assertEqual(lab.shell(1, "ls /etc/pve/nodes; ls /etc/pve/priv/lock"), "node1\n")
            lab.shell(2, "pvecm leave; pvecm add node1")


if __name__ == "__main__":
    unittest.main()
