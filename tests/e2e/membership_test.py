#!/usr/bin/env python3
"""A cluster's life with pvecm create, add, delnode and leave: real daemons, mounts and sshd."""

import json
import re
import unittest

import harness
from changes import killed_at
from harness import wait_for
from lab import ClusterTest
from machines import CONF, KEY, SHARED_CONF, allow_password

SEPARATE_BY_HAND = """
    pmxcfs -l
    until rm /etc/pve/corosync.conf; do sleep 0.05; done
    rm -r /etc/corosync/* /var/lib/corosync/*
"""


class Membership(ClusterTest):
    def assert_cluster(self, lab, nodes):
        """Exactly `nodes` are listed and members, with one corosync.conf, and each can write."""
        names = ["node%d" % node for node in nodes]
        lab.wait_writable(nodes)
        for node in nodes:
            wait_for("members %s on node%d" % (names, node), lambda: names == sorted(
                member["name"] for member in json.loads(lab[node].succeed("pvecm", "nodes", "--json"))), 20)
            lab[node].shell("echo %d >/etc/pve/local/mark" % node)
        shared = lab[nodes[0]].read(SHARED_CONF)
        self.assertEqual(sorted(re.findall(r"^\s+name: (\S+)", shared, re.M)), names)
        for node in nodes:
            wait_for("the cluster's corosync.conf on node%d" % node, lambda: lab[node].read(CONF) == shared, 10)
        harness.wait_text("pvecm status", lambda: lab[nodes[-1]].succeed("pvecm", "status"),
                          "Expected votes:   %d\n" % len(nodes))

    def assert_refused(self, lab, node, words, text):
        status, out, err = lab[node].attempt("pvecm", *words)
        self.assertEqual(status, 255, out + err)
        self.assertIn(text, err)

    def assert_alone(self, lab, node):
        lab.wait_writable([node])
        self.assertTrue(lab[node].status()["local"])
        lab[node].shell("echo alone >/etc/pve/alone; ! ls %s; ! ls %s; ! ls %s" % (CONF, SHARED_CONF, KEY))


class Life(Membership):
    def test_create_join_remove(self):
        lab = self.machines(3, networks=1)
        lab[1].cfsd.start()
        lab.wait_writable([1])
        lab[1].shell("echo before >/etc/pve/kept")
        lab[1].pvecm("create", "lab")
        self.assertIn("config_version: 1\n", lab[1].read(SHARED_CONF))
        lab[1].shell("pvecm status; echo 'name: a' >/etc/pve/qemu-server/100.conf; test -d /etc/pve/priv/lock")

        self.assertIn("successfully added node 'node2' to cluster.\n", lab[2].succeed("pvecm", "add", "10.99.0.1"))
        self.assertEqual(lab[2].shell("cat /etc/pve/kept; stat -c %a " + KEY), "before\n400\n")
        joining = lab[3].popen("pvecm", "add", "node2")
        while joining.poll() is None:
            self.assertIn("Quorate:          Yes", lab[1].succeed("pvecm", "status"))
        self.assertEqual(joining.returncode, 0, joining.stdout.read())
        self.assert_cluster(lab, [1, 2, 3])

        self.assert_refused(lab, 2, ["add", "node1"], "* corosync is already running")
        self.assert_refused(lab, 1, ["delnode", "node1"], "Cannot delete myself from cluster!")
        self.assert_refused(lab, 1, ["delnode", "other"], "Node/IP: other is not a known host of the cluster.")
        lab[3].stop()
        self.assertEqual(lab[1].succeed("pvecm", "delnode", "node3"), "")
        self.assert_cluster(lab, [1, 2])
        self.assertEqual(lab[1].shell("ls /etc/pve/nodes; pvecm delnode node3 -purge; ls /etc/pve/nodes").split(),
                         ["node1", "node2", "node3", "node1", "node2"])

        lab[1].run("hostname", "renamed")
        self.assertIn("the cluster knows it as 'node1'", lab[1].attempt("pvecm", "status")[2])
        self.assert_refused(lab, 1, ["updatecerts"], "Change the host name back")
        lab[1].shell("""cd /etc/pve/nodes; mkdir -p former/lxc unused/lxc
            touch node1/lxc/901.conf node2/lxc/902.conf former/lxc/903.conf""")
        self.assertIn("keeping /etc/pve/nodes/node1: it has guests", lab[1].succeed("pvecm", "leave", "-yes", "-purge"))
        self.assertEqual(lab[1].shell("cd /etc/pve/nodes; echo * */lxc/*").split(),
                         ["former", "node1", "renamed", "former/lxc/903.conf", "node1/lxc/901.conf"])

    @harness.long_only
    def test_two_nodes_to_one_and_back(self):
        lab = self.machines(2, networks=1)
        lab.form()
        lab[1].pvecm("delnode", "10.99.0.2")
        self.assert_cluster(lab, [1])
        self.assertFalse(lab[2].runs("totemd"))
        lab[2].pvecm("leave")
        self.assert_alone(lab, 2)
        lab[2].pvecm("add", "node1")
        lab[2].pvecm("leave")
        self.assert_alone(lab, 2)
        self.assert_cluster(lab, [1])
        lab[2].pvecm("add", "node1")
        lab[2].kill()
        wait_for("the loss of quorum", lambda: lab[1].attempt("pvecm", "status")[0] == 2, 20)
        self.assert_refused(lab, 1, ["delnode", "node2"], "cluster not ready - no quorum?")
        lab[1].pvecm("delnode", "node2", "-yes")
        self.assertEqual(lab[1].succeed("pvecm", "delnode", "node2", "-yes"), "")
        self.assert_cluster(lab, [1])

    @harness.long_only
    def test_a_join_under_an_override(self):
        lab = self.machines(3, networks=1)
        lab.form([1, 2])
        lab[2].kill()
        lab.wait_members([1], 20, quorate=False)
        lab[1].pvecm("expected", "1", "-yes")
        lab[3].pvecm("add", "node1")
        lab[3].shell("echo joined >/etc/pve/joined")
        self.assertEqual(lab[1].shell("cat /etc/pve/joined"), "joined\n")

    @harness.long_only
    def test_separation_by_hand(self):
        lab = self.machines(2, networks=1)
        lab.form()
        lab[1].shell("echo shared >/etc/pve/kept")
        lab[2].stop()
        lab[2].succeed("timeout", "20", "bash", "-ec", SEPARATE_BY_HAND)
        lab[2].stop("pmxcfs")
        lab[2].cfsd.start()
        self.assert_alone(lab, 2)
        lab[1].pvecm("expected", "1", "-yes")
        lab[1].pvecm("delnode", "node2", "-purge")
        self.assert_cluster(lab, [1])
        # The separated node founds a cluster with its files, and that cluster grows.
        lab[2].pvecm("create", "second")
        lab[1].pvecm("leave")
        lab[1].pvecm("add", "node2")
        self.assert_cluster(lab, [1, 2])
        self.assertEqual(lab[1].shell("cat /etc/pve/kept /etc/pve/alone"), "shared\nalone\n")

    def test_reinstallation_when_only_the_state_directory_says_knet(self):
        """The file dates from corosync 2, and corosync 3 ran it. Without quorum, it cannot be changed."""
        lab = self.machines(2)
        nodes = "".join("node {\n name: nodeN\n nodeid: N\n ring0_addr: 10.99.0.N\n ring1_addr: 10.99.1.N\n}\n"
                        .replace("N", node) for node in "12")
        text = ("totem {\n version: 2\n cluster_name: lab\n config_version: 1\n secauth: off\n rrp_mode: passive\n"
                " interface {\n ringnumber: 0\n bindnetaddr: 10.99.0.0\n }\n}\n"
                "quorum {\n provider: corosync_votequorum\n}\nnodelist {\n%s}\n" % nodes)
        for node in (1, 2):
            lab[node].write(CONF, text)
            lab[node].write("/var/lib/corosync/totemd_reads_as", "corosync 3\n")
            lab[node].start()
        lab.wait_writable([1, 2])
        wait_for("the shared file", lambda: lab[1].attempt("test", "-e", SHARED_CONF)[0] == 0, 10)
        lab[1].pvecm("updatecerts")
        lab[2].stop()
        lab.wait_members([1], 20, quorate=False)
        lab[2].shell("rm -r /etc/corosync/* /var/lib/corosync /var/lib/pve-cluster")
        status, _, err = lab[2].attempt("pvecm", "add", "node1", "-force", *lab[2].links())
        self.assertEqual((status, err), (0, ""))
        self.assert_cluster(lab, [1, 2])

    def test_restore_says_how_to_get_a_deleted_configuration_back(self):
        lab = self.machines(1, networks=1)
        lab.form()
        lab[1].shell("pvecm backup /run/backup.db; rm " + SHARED_CONF)
        status, _, err = lab[1].attempt("pvecm", "restore", "/run/backup.db", "-yes")
        self.assertEqual(status, 0, err)
        remedy = "cp %s %s" % (CONF, SHARED_CONF)
        self.assertIn(remedy, err)
        lab[1].shell(remedy)
        self.assert_cluster(lab, [1])

    @harness.long_only
    def test_two_joins_at_once_reinstallation_and_cold_start(self):
        lab = self.machines(3, networks=1)
        lab.form([1])
        for child in [lab[node].popen("pvecm", "add", "node1") for node in (2, 3)]:
            said = child.communicate(timeout=120)[0]
            self.assertEqual(child.returncode, 0, said)
        self.assert_cluster(lab, [1, 2, 3])

        lab[3].stop()
        lab[3].shell("rm -r /etc/corosync/* /var/lib/corosync/* /var/lib/pve-cluster")
        self.assert_refused(lab, 3, ["add", "node1"], "can't add existing node 'node3'")
        lab[3].pvecm("add", "node1", "-force")
        self.assert_cluster(lab, [1, 2, 3])

        for node in (1, 2, 3):
            lab[node].kill()
        for node in (3, 1, 2):
            lab[node].start("cfsd", "totemd")
        self.assert_cluster(lab, [1, 2, 3])
        lab[3].pvecm("leave")
        self.assert_cluster(lab, [1, 2])


@harness.long_only
class Networks(Membership):
    def test_a_separate_network(self):
        lab = self.machines(3)
        lab[1].pvecm("create", "lab", "-start", "-ring0_addr", "10.99.1.1", "-bindnet0_addr", "10.99.1.0")
        self.assertNotIn("bindnetaddr", lab[1].shell("totemd -t 2>&1"))
        self.assert_refused(lab, 2, ["add", "node1", "-ring0_addr", "10.99.1.3"],
                            "* ring0: cannot use IP '10.99.1.3', it must be configured exactly once on local node!")
        lab[2].pvecm("add", "node1", "-ring0_addr", "10.99.1.2")
        lab[3].pvecm("add", "node1")
        lab.lab("network", "0", "blackout")
        self.assert_cluster(lab, [1, 2, 3])

    def test_two_rings(self):
        lab = self.machines(2)
        lab[1].pvecm("create", "lab", "-start", "-bindnet0_addr", "10.99.0.1", "-ring0_addr",
                     "10.99.0.1", "-bindnet1_addr", "fd99:1::1", "-ring1_addr", "fd99:1::1")
        self.assert_refused(lab, 2, ["add", "node1"], "'ring1_addr' parameter not defined!")
        add = ["add", "node1", "-ring1_addr", "fd99:1::2"]
        for node, path in ((1, "fd99:1::2 does not reach fd99:1::1"), (2, "fd99:1::1 does not reach fd99:1::2")):
            lab[node].shell("nft add table inet t; nft 'add chain inet t in { type filter hook input priority 0; }';"
                            "nft add rule inet t in iifname eth1 udp dport 5405 drop")
            self.assert_refused(lab, 2, add, "error(s):\n* ring1: UDP from %s port 5405. Check the address and "
                                             "the firewalls\nCheck if" % path)
            lab[node].shell("nft delete table inet t")
        self.assertEqual(lab[2].run("ls", "-A", "/etc/corosync"), "")
        lab[2].pvecm(*add)
        lab.lab("network", "0", "blackout")
        self.assert_cluster(lab, [1, 2])


@harness.long_only
class Failures(Membership):
    def test_refusals_change_nothing(self):
        lab = self.machines(2, networks=1)
        self.assert_refused(lab, 2, ["add", "node1"], "is this node part of a cluster?")
        lab.form([1])
        odd = "a;touch /run/ran"
        self.assert_refused(lab, 2, ["add", odd], "hostname: invalid format")
        self.assert_refused(lab, 2, ["add", "node1", "-ring0_addr", odd], "ring0_addr: invalid format")
        self.assert_refused(lab, 1, ["addnode", odd], "value does not look like a valid node name")
        self.assert_refused(lab, 2, ["add", "node1", "-nodeid", "1"], "nodeid 1 is already used by node 'node1'")
        self.assert_refused(lab, 1, ["addnode", "b", "-link0", "node1"], "already defined by node 'node1'")
        request = "7:request4:join4:name%d:%s" % (len(odd), odd)
        self.assertIn("invalid name", lab[2].succeed("ssh", "node1", "pvecm", "remote",
                                                     typed="pvecm-remote 1 %d\n%s" % (len(request), request)))
        lab[2].cfsd.start()
        lab.wait_writable([2])
        lab[2].shell("pvecm updatecerts; echo guest >/etc/pve/lxc/100.conf")
        lab[2].stop()
        self.assert_refused(lab, 2, ["add", "node1"],
                            "* this host already contains virtual guests: /etc/pve/nodes/node2/lxc/100.conf\n")
        self.assertIn("config_version: 1\n", lab[1].read(SHARED_CONF))

        # A totemd that cannot start fails the join after the node was listed.
        lab[2].cfsd.start()
        lab.wait_writable([2])
        lab[2].shell("mkdir /run/corosync.pid")
        self.assert_refused(lab, 2, ["add", "node1", "-force"], "This node and the node list are as they were")
        self.assert_cluster(lab, [1])
        self.assert_alone(lab, 2)
        self.assertEqual(lab[2].read("/etc/pve/lxc/100.conf"), "guest\n")

    def test_the_password_and_the_host_key_are_asked_for_once(self):
        lab = self.machines(2, networks=1)
        lab.form([1])
        lab[1].run("rm", "/etc/ssh/root_key.pub")
        allow_password(lab[1], "made up")
        lab[2].run("rm", "/etc/ssh/known_hosts")
        self.assert_refused(lab, 2, ["add", "node1"], "Host key verification failed")
        lab[2].write("/run/tools/answer", '#!/bin/sh\ncase $1 in *password*) echo "made up" ;; *) echo yes ;; esac |'
                     'tee -a /run/answers\n', "755")
        lab[2].shell("SSH_ASKPASS=/run/tools/answer SSH_ASKPASS_REQUIRE=force pvecm add node1")
        self.assertEqual(lab[2].read("/run/answers"), "yes\nmade up\n")

    def test_delnode_killed_after_each_step(self):
        lab = self.machines(2, networks=1)
        lab.form()
        # Before the second lock, the new file, the release of each lock, and within the directory.
        for calls, count in (("mkdir", 6), ("rename", 1), ("rmdir", 1), ("unlinkat", 2), ("unlink", 6)):
            self.assertTrue(killed_at(lab[1], calls, count, "delnode", "node2", "-purge"), calls)
            lab[1].pvecm("delnode", "node2", "-purge")
            self.assert_cluster(lab, [1])
            self.assertEqual(lab[1].shell("ls /etc/pve/nodes; ls /etc/pve/priv/lock"), "node1\n")
            lab[2].shell("pvecm leave; pvecm add node1")


if __name__ == "__main__":
    unittest.main()
