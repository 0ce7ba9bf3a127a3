#!/usr/bin/env python3
"""What the commands for a quorum device keep, refuse and ask. third_vote_test.py has the usual procedures."""

import json
import os
import re
import subprocess
import unittest

import changes
import harness
from changes import refused
from harness import wait_for
from lab import ClusterTest
from machines import CONF, SHARED_CONF, TOOLS
from sides_lab import kill_services, write_until_done
from third_vote_lab import (CERTIFICATES, QDEVICE, add_node, allow_ssh_to_qnetd, assert_device_is_paused,
                            assert_device_votes, cluster_with_device, delnode, delnode_leaves_device_paused,
                            explained, lasting_causes, lose_node, vote_counts, wait_votes, watch_ha)

ON_A_TERMINAL = 'script -qec "stty rows 24 cols 80; %s" /dev/null'


@harness.long_only
class DeviceSettings(ClusterTest):
    def file(self, node=1):
        return self.lab[node].read(SHARED_CONF)

    def apply(self, *edits, options=()):
        text = self.file()
        for pattern, replacement in edits:
            text, count = re.subn(pattern, replacement, text, count=1)
            self.assertEqual(count, 1, pattern)
        self.lab[1].write("/run/new.conf", text)
        self.lab[1].pvecm("config", "apply", "/run/new.conf", *options, timeout=300)

    def assert_refused_unchanged(self, node, *words, naming):
        before = self.file()
        self.assertRegex(refused(self.lab[node], *words), naming)
        self.assertEqual(self.file(), before)

    def assert_add_and_repair_refuse(self, reason):
        naming = reason + ".*pvecm qdevice remove"
        self.assert_refused_unchanged(3, "add", self.lab[1].address(), *self.lab[3].links(), naming=naming)
        self.assert_refused_unchanged(1, "qdevice", "repair", naming=naming)
        self.lab[3].shell("test ! -e " + CONF)

    def assert_simulated_alike(self, nodes):
        def answer(*cluster):
            done = subprocess.run([os.path.join(harness.BIN, "totem-sim"), "partition", "--all", "--json", *cluster],
                                  input=self.file(), text=True, capture_output=True, check=True)
            return json.loads(done.stdout)

        real = answer("--config", "/dev/stdin", "--files-follow-quorum", "no")
        imagined = answer("--nodes", str(nodes), "--networks", "2", "--device")
        for field in "nodes", "device_votes", "grade":
            self.assertEqual(real[field], imagined[field])
        self.assertEqual(*([(case["name"], case["quorate"]) for case in one["cases"]] for one in (real, imagined)))
        for ours, theirs in zip(real["cases"], imagined["cases"]):
            for field in "writable_s", "overlap_s":  # the transport and the seal differ
                self.assertAlmostEqual(ours[field], theirs[field], delta=0.5, msg=ours["name"])

    def test_the_simulator_makes_the_same_device(self):
        lab = cluster_with_device(self)
        self.assert_simulated_alike(2)
        lab[1].pvecm("qdevice", "remove", timeout=300)
        add_node(lab[3], 1)
        allow_ssh_to_qnetd(lab)
        lab[1].pvecm("qdevice", "setup", lab[lab.arbiter].address(), "-force", timeout=300)
        self.assert_simulated_alike(3)

    def test_a_new_setup_keeps_the_other_settings(self):
        lab = cluster_with_device(self, spare=0)
        allow_ssh_to_qnetd(lab)
        settings = "port: 5404", "tie_breaker: highest", "tls: Required"
        self.apply(("tls: on", "\n".join(settings)), ("model: net", "model: net\ntimeout: 3000"))
        kill_services(lab, lab.arbiter)
        lab[lab.arbiter].shell("""corosync-qnetd -p 5404 </dev/null >/dev/null 2>&1
            until corosync-qnetd-tool -s; do sleep 0.1; done""")
        lab[1].pvecm("qdevice", "setup", lab[lab.arbiter].address(), "-force", timeout=300)
        wait_votes(lab, [1, 2], 3, 3)
        for setting in *settings, "timeout: 3000":
            self.assertIn(setting, self.file())

    def test_a_paused_device_is_set_up_again_and_removed(self):
        lab = cluster_with_device(self)
        add_node(lab[3], 1)
        allow_ssh_to_qnetd(lab)
        kill_services(lab, lab.arbiter)
        lab[lab.arbiter].shell("rm -r /etc/corosync/qnetd/nssdb")
        changes.start_arbiter(lab[lab.arbiter])
        self.assertIn("stays paused",
                      lab[2].pvecm("qdevice", "setup", lab[lab.arbiter].address(), "-force", timeout=300))
        assert_device_is_paused(lab, [1, 2, 3])
        delnode_leaves_device_paused(lab[3], 1)
        lab[1].pvecm("qdevice", "repair", timeout=300)
        assert_device_votes(lab, [1, 2])
        add_node(lab[3], 1, "-force")
        lose_node(lab[3], [1, 2])
        lab[1].pvecm("qdevice", "remove", timeout=300)
        self.assertNotIn("device", self.file())
        for node in 1, 2:
            lab[node].shell("test ! -e /etc/corosync/qdevice")
        self.assertIn("No QDevice configured", refused(lab[1], "qdevice", "repair"))

    def test_it_stays_paused_if_qnetd_has_a_new_database(self):
        lab = cluster_with_device(self)
        add_node(lab[3], 1)
        allow_ssh_to_qnetd(lab)
        kill_services(lab, lab.arbiter)
        lab[lab.arbiter].shell("rm -r /etc/corosync/qnetd/nssdb")
        changes.start_arbiter(lab[lab.arbiter])
        delnode_leaves_device_paused(lab[3], 1)
        advice = re.search(r"pvecm (qdevice setup .*)\nThe QDevice stays paused", refused(lab[1], "qdevice", "repair"))
        assert_device_is_paused(lab, [1, 2])
        lab[1].pvecm(*advice.group(1).split(), timeout=300)
        assert_device_votes(lab, [1, 2])

    def test_a_pair_does_not_grow_while_its_device_is_silent(self):
        lab = cluster_with_device(self)
        kill_services(lab, lab.arbiter)
        wait_votes(lab, [1, 2], 3, 2)
        self.assert_refused_unchanged(3, "add", lab[1].address(), *lab[3].links(), naming="would lose quorum")

    def lose_a_node_during_add(self):
        """Returns the exit status and the output of the command."""
        command = self.lab[3].popen("pvecm", "add", self.lab[2].address(), *self.lab[3].links())
        while "Join request OK" not in (line := command.stdout.readline()):
            self.assertTrue(line)
        kill_services(self.lab, 1)
        said = command.communicate(timeout=200)[0]
        return command.returncode, said

    def test_a_node_of_the_pair_dies_during_add(self):
        lab = cluster_with_device(self)
        status, said = self.lose_a_node_during_add()
        self.assertEqual(status, 0, said)
        self.assertIn("pvecm delnode", said)
        wait_votes(lab, [2, 3], 4, 3)
        delnode(lab[1], 2)
        assert_device_votes(lab, [2, 3])

    def test_the_same_while_the_new_node_lacks_the_package(self):
        lab = cluster_with_device(self)
        lab[3].shell("mkdir /run/away; mv %s/corosync-qdevice* /run/away" % TOOLS)
        status, said = self.lose_a_node_during_add()
        self.assertEqual(status, 255, said)
        self.assertIn("This node stays", said)
        wait_votes(lab, [2], 4, 3)
        delnode(lab[1], 2)
        lab[3].shell("mv /run/away/* " + TOOLS)
        lab[3].pvecm("add", lab[2].address(), timeout=300)
        assert_device_votes(lab, [2, 3])

    def test_a_node_that_leaves_a_pair_first_leaves_qnetd(self):
        lab = cluster_with_device(self, spare=0)
        check_writes = watch_ha(lab[2])
        command = lab[1].popen("pvecm", "leave", "-yes")
        wait_for("the end of its corosync-qdevice", lambda: not lab[1].runs(QDEVICE), 60)
        self.assertEqual(lab[1].members()[2], (1, 2), "it has stayed until the ring had changed")
        self.assertIn("pvecm qdevice repair", command.communicate(timeout=120)[0])
        check_writes()
        assert_device_votes(lab, [2])

    def test_it_stays_paused_for_the_last_of_three_nodes(self):
        lab = cluster_with_device(self)
        add_node(lab[3], 1)
        kill_services(lab, 1, 3)
        wait_votes(lab, [2], 3, 1)
        lab[2].pvecm("expected", "1", "-yes", timeout=300)
        delnode(lab[1], 2, "-yes")
        self.assertIn("stays paused until a second node", delnode(lab[3], 2, "-yes"))
        assert_device_is_paused(lab, [2])
        self.assertNotIn("qdevice_paused", lasting_causes(lab[2]))

    def test_certificates_of_another_authority_are_replaced(self):
        lab = cluster_with_device(self, spare=0)
        lab[1].stop(QDEVICE)
        lab[1].shell("cd %s; rm *.db; certutil -N --empty-password -d ." % CERTIFICATES)
        wait_votes(lab, [1], 3, 2)
        self.assertIn("from node2 to node1", lab[2].pvecm("qdevice", "repair", timeout=300))
        assert_device_votes(lab, [1, 2])

    def test_an_offline_change_keeps_a_paused_device(self):
        lab = cluster_with_device(self)
        add_node(lab[3], 1)
        self.apply(("version: 2\n}", "version: 2\n  crypto_hash: sha512\n}"), options=["-offline"])
        assert_device_is_paused(lab, [1, 2, 3])
        lab[1].write("/run/new.conf", self.file().replace("cluster_name: lab", "cluster_name: other"))
        self.assert_refused_unchanged(1, "config", "apply", "-offline", "/run/new.conf", naming="qdevice remove")

    def test_lms_is_left_to_the_administrator(self):
        cluster_with_device(self)
        self.apply(("ffsplit", "lms"))
        self.assert_add_and_repair_refuse("ffsplit")
        self.assertIn("pvecm qdevice remove", delnode(self.lab[2], 1))
        self.assertRegex(self.file(), "(?s)model: net.*algorithm: lms")

    def test_so_are_a_sleeper_and_unequal_votes(self):
        lab = cluster_with_device(self)
        self.assert_refused_unchanged(3, "add", lab[1].address(), "-votes", "2", *lab[3].links(),
                                      naming="exactly one vote.*pvecm qdevice remove")
        lab[1].pvecm("sleep", "node2", "-yes", timeout=300)
        self.assert_add_and_repair_refuse("asleep")

    def test_one_node_remains_of_a_file_with_expected_votes(self):
        lab = cluster_with_device(self, "expected_votes: 2")
        lose_node(lab[1], [2])
        delnode(lab[1], 2)
        assert_device_votes(lab, [2])
        self.assertIn("First add a node", refused(lab[2], "qdevice", "setup", lab[4].address(), "-force"))
        add_node(lab[3], 2)
        assert_device_votes(lab, [2, 3])

    def test_lost_certificates_come_from_a_member(self):
        lab = cluster_with_device(self, spare=0)
        lab[1].stop(QDEVICE)
        lab[1].shell("rm %s/*" % CERTIFICATES)
        self.assertIn("from node2 to node1", lab[1].pvecm("qdevice", "repair", timeout=300))
        assert_device_votes(lab, [1, 2])
        for node in 1, 2:
            lab[node].shell("rm -r /etc/corosync/qdevice")
        self.assert_refused_unchanged(2, "qdevice", "repair", naming="pvecm qdevice setup 10.99.0.3 -force")

    def test_a_joining_node_drops_the_certificates_of_another_cluster(self):
        lab = cluster_with_device(self)
        lab[3].shell("mkdir -p {0}; echo other | tee {0}/cert9.db {0}/key4.db".format(CERTIFICATES))
        lose_node(lab[1], [2])
        delnode(lab[1], 2)
        add_node(lab[3], 2)
        assert_device_votes(lab, [2, 3])

    def test_a_device_without_tls_needs_no_certificates(self):
        lab = cluster_with_device(self)
        self.apply(("tls: on", "tls: OFF"))
        for node in 1, 2:
            lab[node].shell("rm -r /etc/corosync/qdevice")
        self.assertIn("is paused", add_node(lab[3], 1))
        delnode_leaves_device_paused(lab[1], 2)
        self.assertIn("votes for all", lab[2].pvecm("qdevice", "repair", timeout=300))
        wait_votes(lab, [2, 3], 3, 3)

    def test_repair_gives_a_survivor_its_quorum_back(self):
        lab = cluster_with_device(self, spare=0)
        lose_node(lab[1], [2])
        lab[2].stop(QDEVICE)
        wait_for("the loss of quorum", lambda: vote_counts(lab[2])[1] == 1, 30)
        lab[2].pvecm("qdevice", "repair", timeout=300)
        write_until_done(lab[2], "repaired")

    def test_on_a_terminal_delnode_asks_whether_the_node_is_off(self):
        lab = cluster_with_device(self, spare=0)
        lose_node(lab[2], [1])
        for answer, listed in ("no", True), ("yes", False):
            _, out, _ = lab[1].attempt("sh", "-c", ON_A_TERMINAL % "pvecm delnode node2 -purge", typed=answer + "\n")
            self.assertIn("still reaches qnetd", out)
            self.assertEqual("node2" in self.file(), listed, out)

    def test_on_a_terminal_delnode_asks_before_it_resumes(self):
        lab = cluster_with_device(self)
        add_node(lab[3], 1)
        self.assertNotIn(lab[lab.arbiter].address(), lab[1].pvecm("status", timeout=300))
        # The node's directory stays, so the command can be repeated.
        for answer, says, check in (("no", "stays paused", assert_device_is_paused),
                                    ("yes", "web interface, run: pvecm qdevice repair", assert_device_votes)):
            status, out, _ = lab[1].attempt("sh", "-c", ON_A_TERMINAL % "pvecm delnode node3 -purge 0",
                                            typed=answer + "\n", timeout=300)
            self.assertEqual(status, 0, out)
            self.assertRegex(out, "(?s)Answer no if a node is about to join.*Resume the QDevice.*" + says)
            check(lab, [1, 2])

    def test_it_stays_paused_while_qnetd_runs_on_a_node(self):
        lab = cluster_with_device(self, spare=0)
        allow_ssh_to_qnetd(lab)
        add_node(lab[lab.arbiter], 1)
        self.assertIn("stays paused, because qnetd's host is the node node3", delnode(lab[2], 1))
        assert_device_is_paused(lab, [1, 3])
        self.assertRegex(explained(lab[1]), "qnetd's host is the node node3.*pvecm qdevice remove")
        # By an address that the node list lacks.
        lab[3].shell("ip address add 10.99.0.33/24 dev eth0")
        self.apply(("host: 10.99.0.3", "host: 10.99.0.33"))
        self.assert_refused_unchanged(1, "qdevice", "repair", naming="qnetd's host is the node node3")
        self.assertIn("qnetd's host is the node node3", explained(lab[3]))


if __name__ == "__main__":
    unittest.main()
