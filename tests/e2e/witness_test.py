#!/usr/bin/env python3
"""pvecm add -witness, what Proxmox VE and health then see, and each other command beside a witness."""

import errno
import itertools
import json
import os
import unittest

import changes
import harness
import machines
import pve2_client as pve2
import timeline
from api_lab import Client, install_package, wait_reply
from harness import checks, wait_for
from health_lab import expect_finding, wait_healthy
from lab import ClusterTest
from machines import CONF, KEY, SHARED_CONF, TOOLS
from witness_lab import ADD, entry_of, give_proxmox, proxmox_pair, refuses, with_witness

JOURNAL = "/var/lib/pve-cluster/unfinished-join"
ALL = [1, 2, 3]
FORGET_NAME = "cp /etc/hosts /run/hosts; grep -v node3 /run/hosts >/etc/hosts"


def assert_hidden(node, name="node3", nodes=("node1", "node2")):
    client = Client(node)
    for members in json.loads(node.read(".members")), client.json((pve2.CLUSTER_INFO, b"")):
        checks.assertEqual((tuple(members["nodelist"]), members["cluster"]["nodes"]), (nodes, len(nodes)))
    checks.assertEqual(client(pve2.get_status("note", name))[0], errno.ENOENT)
    for request in (pve2.VERSION, b""), (pve2.GUEST_LIST, b""), (pve2.RRD_DUMP, b""), pve2.get_log(500):
        checks.assertNotIn(name.encode(), client(request)[1])
    for path in ".version", ".vmlist", ".rrd", ".clusterlog":
        checks.assertNotIn(name, node.read(path))
    client.close()


def assert_witness_works(lab, nodes=ALL):
    changes.assert_one_cluster(lab, nodes)
    checks.assertEqual(entry_of(lab[1], "node3")["witness"], "yes")
    checks.assertEqual(lab[1].read("nodes/node3/pve-ssl.pem"), lab[1].read("pve-root-ca.pem"))
    assert_hidden(lab[1])
    wait_healthy(lab, nodes)


def run_release(node, directory, *programs):
    for program in programs:
        node.run("ln", "-sf", os.path.join(directory, program), TOOLS)


def edited(node, script):
    node.shell("sed '%s' %s >/run/new.conf" % (script, CONF))
    return "/run/new.conf"


class Join(ClusterTest):
    def test_a_machine_on_one_of_two_links_becomes_the_witness(self):
        one, two, three = lab = proxmox_pair(self)
        refuses(three, "or join with -witness", "add", "node1", "-force")
        refuses(three, "root on all nodes.\nnothing was changed: give -yes", "add", "node1", "-witness")
        self.assertNotIn("ring 1", three.pvecm(*ADD))
        self.assertEqual(entry_of(one, "node3"), {"name": "node3", "nodeid": "3", "quorum_votes": "1", "witness": "yes",
                                                  "ring0_addr": "10.99.0.3", "ring1_addr": "10.99.0.3"})
        # The status group keeps the order, so node1 has what the witness has sent once it has what node2 then sends.
        witness, second, first = map(Client, (three, two, one))
        witness(pve2.log_message(6, "root", "test", "from the witness"))
        witness(pve2.set_status("note", b"x"))
        witness(pve2.set_status("rrd/pve2-storage/marker/local", b"1:2:3"))
        wait_for("the witness's values", lambda: "marker" in two.read(".rrd"), 30)
        second(pve2.set_status("note", b"y"))
        wait_reply(first, pve2.get_status("note", "node2"), (0, b"y"))
        assert_witness_works(lab)
        for node in lab:
            status = json.loads(node.pvecm("status", "-json"))
            self.assertEqual(status["witnesses"], [{"id": 3, "name": "node3"}])
            self.assertEqual(status["files"]["follow_quorum"],
                             {"on": True, "why": "set in corosync.conf", "off_on": []})
        self.assertRegex(one.pvecm("status"), r"Witness: +node3")
        self.assertIn("Witness: node3.", two.pvecm("explain"))

    @harness.long_only
    def test_what_it_refuses(self):
        one, two, three, four = lab = proxmox_pair(self, spare=2)
        give_proxmox(four)
        refuses(four, "this machine has Proxmox VE", *ADD, "-force")
        refuses(three, "holds no guests", *ADD, "-keep-guests")
        refuses(three, "has one vote", *ADD, "-votes", "2", "-force")
        one.in_mount("mkdir -p nodes/node3/lxc; echo >nodes/node3/lxc/100.conf")
        refuses(three, "has guests: 100", *ADD, "-force")
        one.in_mount("rm -r nodes/node3")
        timeline.drop(lab, "iifname port3 meta l4proto udp")
        refuses(three, "ring0: UDP from 10.99.0.3 does not reach 10.99.0.1", *ADD)
        lab.heal()
        two.cfsd.stop()
        refuses(three, "cfsd on node2 cannot be asked", *ADD, "-force")
        two.totemd.stop()
        lab.wait_members([1], 60, quorate=False)
        refuses(three, "node2 is offline", *ADD, "-force")
        one.cfsd.stop()
        one.shell("mount -t tmpfs tmpfs /etc/pve; cp %s /etc/pve; touch /etc/pve/.members" % CONF)  # as pmxcfs has them
        refuses(three, "the cluster runs pmxcfs", *ADD, "-force")
        self.assertEqual(three.attempt("test", "-e", JOURNAL, "-o", "-e", KEY)[0], 1)

    @harness.long_only
    def test_on_udpu_it_needs_an_address_for_each_link(self):
        three = proxmox_pair(self, transport="udpu")[3]
        refuses(three, "-link1 ADDRESS", *ADD)
        refuses(three, "10.99.0.3", *ADD, "-link0", "10.99.0.3", "-link1", "10.99.0.3")

    @harness.long_only
    def test_a_machine_on_only_the_second_link_whose_name_does_not_resolve(self):
        one, two, three = lab = proxmox_pair(self)
        three.shell("ip address flush dev eth0; ip link set eth1 up; ip address add 10.99.1.3/24 dev eth1")
        two.shell(FORGET_NAME)
        said = " ".join(three.pvecm("add", "10.99.1.1", "-witness", "-yes", "-link1", "10.99.1.3").split())
        self.assertIn("Warning: node2 cannot resolve node3", said)
        self.assertNotIn("node1 cannot", said)
        expect_finding(two, "witness_name")
        two.shell("cat /run/hosts >/etc/hosts")
        assert_witness_works(lab)

    @harness.long_only
    def test_from_a_device_and_back_without_a_login_to_the_witness(self):
        one, two, three = lab = proxmox_pair(self)
        changes.install_device_programs(lab)
        changes.start_arbiter(three)
        self.assertIn("'A witness or a quorum device'", one.pvecm("qdevice", "setup", "10.99.0.3"))
        three.stop("sshd")
        three.shell("printf 'Host node2 10.99.?.2\\nPort 1\\n' >>/etc/ssh/ssh_config")
        said = three.pvecm(*ADD)
        self.assertIn("The QDevice is paused", said)
        self.assertNotIn("unfinished", said)
        self.assertFalse(two.runs("corosync-qdevice"))
        one.pvecm("qdevice", "repair")
        one.pvecm("qdevice", "remove")
        self.assertNotIn("device", one.read(SHARED_CONF))
        assert_witness_works(lab)
        refuses(one, "odd node count", "qdevice", "setup", "10.99.0.3")
        three.pvecm("leave", "-yes")
        machines.restart_sshd(three)
        one.pvecm("qdevice", "setup", "10.99.0.3")
        wait_healthy(lab, [1, 2])

    @harness.long_only
    def test_a_plain_repeat_finishes_an_interrupted_join_with_its_mark(self):
        one, two, three = lab = proxmox_pair(self)
        for count in itertools.count(1):
            if not changes.killed_at(three, "rename,renameat,renameat2", count, *ADD):
                break
            if entry := entry_of(one, "node3"):
                self.assertEqual(entry["witness"], "yes")
            if three.attempt("test", "-e", JOURNAL)[0] != 0:
                refuses(three, "or join with -witness", "add", "node1")
                continue
            three.pvecm("add", "node1", *["-force"] * (count % 2))
            assert_witness_works(lab)
            three.pvecm("leave", "-yes")
            changes.assert_one_cluster(lab, [1, 2])
        self.assertGreater(count, 4)

    @harness.long_only
    def test_a_reinstalled_witness_takes_its_place_only_as_a_witness(self):
        one, two, three = lab = with_witness(self)
        three.power_off()
        three.shell("rm -r /etc/corosync/* /var/lib/corosync/* /var/lib/pve-cluster/*")
        machines.restart_sshd(three)
        refuses(three, "give -force", *ADD)
        refuses(three, "or join with -witness", "add", "node1", "-force")
        refuses(one, "other values", "addnode", "node3", "-force", "-link0", "10.99.0.3", "-link1", "10.99.1.3")
        three.pvecm(*ADD, "-force")
        assert_witness_works(lab)

    @harness.long_only
    def test_beside_release_0_13(self):
        old = harness.released("427ce71")
        one, two, three, four = lab = proxmox_pair(self, spare=2)

        def restart_cfsd(directory, node=two):
            node.cfsd.stop()
            run_release(node, directory, "cfsd")
            node.mount()
            lab.wait_writable([1, node], 60)
        restart_cfsd(old)
        refuses(three, "cfsd on node2 is too old", *ADD, "-force")
        restart_cfsd(harness.BIN)
        run_release(one, old, "pvecm")
        refuses(three, "Install the same release", *ADD, "-force")
        refuses(three, "or join with -witness", "add", "node1", "-force")
        run_release(one, harness.BIN, "pvecm")
        run_release(three, old, "pvecm")
        with open(os.path.join(harness.SOURCE, "tests", "data", "released", "unfinished-join-witness")) as file:
            three.shell("mkdir -p " + os.path.dirname(JOURNAL))
            three.write(JOURNAL, file.read())
        refuses(three, "cannot read the progress", "add", "node1", "-force")
        run_release(three, harness.BIN, "pvecm")
        three.pvecm("add", "node1")
        assert_witness_works(lab)
        run_release(four, old, "pvecm")
        refuses(four, "too old for that", "add", "node1", "-force", *four.links())
        restart_cfsd(old)
        expect_finding(one, "witness_shown")
        restart_cfsd(old, three)
        expect_finding(one, "witness_release")


@harness.long_only
class Commands(ClusterTest):
    def test_health_without_its_cfsd_and_without_a_nodes_link_to_it(self):
        one, two, three = lab = with_witness(self)
        three.cfsd.stop()
        self.assertIn("an outdated node could write alone", expect_finding(one, "cfsd_down")["advice"])
        three.mount()
        lab.lab("link", "1", "down")
        expect_finding(three, "network_cut")
        one.write("note", "through node2")
        lab.lab("link", "1", "up")
        assert_witness_works(lab)

    def test_preflight_and_a_second_join_after_it_has_left(self):
        one, two, three = lab = with_witness(self)
        for node, peers in (one, ("node2", "node3")), (three, ("node1", "node2")):
            said = node.pvecm("preflight", *peers, check=False)  # a busy machine may warn of delays
            self.assertRegex(said, r"(?s)Only the links that the witness is on.*10\.99\.0\.0/24")
            self.assertNotRegex(said, r"blocked|10\.99\.1\.")
        self.assertIn("10.99.1.0/24", one.pvecm("preflight", "node2", check=False))
        one.write("nodes/node1/qemu-server/100.conf", "memory: 512")
        three.pvecm("leave", "-yes")
        three.pvecm(*ADD)
        assert_witness_works(lab)

    def test_links(self):
        one, two, three = lab = with_witness(self, networks=3)
        three.shell("ip address flush dev eth2; ip link set eth2 down")
        pair = "node1=10.99.2.1", "node2=10.99.2.2"
        one.pvecm("link", "remove", "2")
        refuses(three, "Run the command on a node", "link", "add", "2", *pair)
        one.pvecm("link", "add", "2", *pair)
        self.assertEqual(entry_of(one, "node3")["ring2_addr"], "10.99.0.3")
        three.pvecm("link", "remove", "2")
        two.pvecm("link", "move", "1", *pair)
        three.pvecm("link", "priority", "1", "20")
        assert_witness_works(lab)
        for node in one, three:  # it would cut the witness off
            refuses(node, "node", "link", "remove", "0")
        refuses(one, "node3", "link", "move", "0", "node1=10.99.1.1", "node2=10.99.1.2")
        three.shell("ip link set eth2 up; ip address add 10.99.2.3/24 dev eth2")
        one.pvecm("link", "move", "1", "node3=10.99.2.3")
        one.pvecm("link", "remove", "0")
        assert_witness_works(lab)

    def test_config_key_and_restore(self):
        one, two, three = lab = proxmox_pair(self)
        one.pvecm("backup", "/run/before.db")
        three.pvecm(*ADD)
        one.pvecm("restore", "/run/before.db", "-yes")
        assert_witness_works(lab)
        one.in_mount("echo >nodes/node2/qemu-server/100.conf")
        marked = edited(one, r"s/name: node2/&\n    witness: yes/")
        for words in ("check",), ("apply", "-force"), ("apply", "-offline"):
            refuses(one, "node2 cannot be a witness", "config", *words, marked)
        refuses(one, "lacks its line 'witness: yes'", "config", "apply", edited(one, "/witness/d"))
        refuses(three, "needs files_follow_quorum", "config", "apply", edited(three, "/files_follow_quorum/d"))
        for node, token in (one, 3100), (three, 3200):
            node.pvecm("config", "apply", edited(node, r"/token:/d; s/secauth: on/&\n  token: %d/" % token))
            node.pvecm("rotate-key")
        one.pvecm("config", "apply", "-offline", edited(one, "s/cluster_name: lab/cluster_name: other/"))
        three.in_mount("rm -r nodes/node3")
        three.pvecm("revert", "/etc/pve/nodes/node3", "-yes")
        three.in_mount("rm nodes/node3/pve-ssl.pem")
        three.pvecm("updatecerts")
        assert_witness_works(lab)
        key = one.read(KEY, check=False)
        three.stop("sshd")
        refuses(one, "node3", "rotate-key")
        self.assertEqual(one.read(KEY, check=False), key)

    def test_sleep_and_expected(self):
        one, two, three = lab = with_witness(self)
        for asleep, typist in (two, three), (three, one):
            self.assertNotIn("Could not ask", typist.pvecm("sleep", "node%d" % asleep, "-yes"))
            asleep.power_off()
            changes.assert_one_cluster(lab, set(ALL) - {asleep})
            assert_hidden(one)
            asleep.boot()
            asleep.pvecm("wake", "-boot")
        for node in one, two:
            three.pvecm("sleep", "node%d" % node, "-yes")
        self.assertIn("own_votes", entry_of(one, "node3"))
        for node in one, two:
            node.pvecm("wake")
        assert_witness_works(lab)
        lab.power_off(2, 3)
        lab.wait_members([1], 60, quorate=False)
        one.pvecm("expected", "1", "-yes")
        lab.wait_writable([1], 60)
        one.write("note", "alone")
        lab.boot(2, 3)
        assert_witness_works(lab)
        self.assertEqual(three.read("note"), "alone")

    def test_rename(self):
        one, two, three = lab = with_witness(self)
        for node, name in (three, "pi"), (two, "pve2"):
            node.write("/etc/hostname", "node%d\n" % node)
            node.pvecm("rename", name, "-yes")
            node.power_off()
            node.run("hostname", name)
            node.boot()
            changes.assert_one_cluster(lab, ALL)
        self.assertEqual(entry_of(one, "pi")["witness"], "yes")
        self.assertEqual(one.read("nodes/pi/pve-ssl.pem"), one.read("pve-root-ca.pem"))
        assert_hidden(one, '"pi"', ("node1", "pve2"))

    def test_a_third_node_joins_through_the_witness_and_nodes_are_removed(self):
        one, two, three, four, five = lab = with_witness(self, spare=3)
        refuses(five, "or join with -witness", "add", "node3", *five.links())
        give_proxmox(four)
        refuses(four, "10.99.0.4", "add", "node3", "-link0", "10.99.0.4", "-link1", "10.99.0.4")
        four.pvecm("add", "node3", *four.links())
        changes.assert_one_cluster(lab, [1, 2, 3, 4])
        assert_hidden(four, nodes=("node1", "node2", "node4"))
        expect_finding(one, "witness_even")
        three.pvecm("delnode", "node4", "-purge")
        three.pvecm("addnode", "node5", *five.links())
        one.pvecm("delnode", "node5", "-purge")
        assert_witness_works(lab)
        one.pvecm("delnode", "node3", "-purge")
        changes.assert_one_cluster(lab, [1, 2])
        wait_healthy(lab, [1, 2])

    def test_a_node_makes_the_cluster_id_if_the_witness_has_the_lowest_id(self):
        lab = self.machines(3, networks=1)
        lab[2].pvecm("create", "lab", "-start", "-nodeid", "2", *lab[2].links())
        lab[3].pvecm("add", "node2", "-nodeid", "3")
        lab[1].pvecm("add", "node2", "-witness", "-yes")
        self.assertNotIn("cluster-id", lab[2].listing())
        for node in 2, 3:
            install_package(lab[node], "pve-cluster", "9.1.17")
        wait_for("the cluster's id", lambda: "cluster-id" in lab[1].listing(), 60)


if __name__ == "__main__":
    unittest.main()
