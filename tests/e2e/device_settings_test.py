#!/usr/bin/env python3
"""What the commands for a quorum device keep, refuse and ask. third_vote_test.py has the usual procedures."""

import json
import os
import re
import subprocess
import unittest

import changes
import harness
from harness import wait_for
from machines import CONF, SHARED_CONF, TOOLS
from third_vote_lab import CERTIFICATES, QDEVICE, ThirdVoteTest

ON_A_TERMINAL = 'script -qec "stty rows 24 cols 80; %s" /dev/null'


@harness.long_only
class DeviceSettings(ThirdVoteTest):
    def file(self, node=1):
        return self.lab.run(node, "cat", SHARED_CONF)

    def apply(self, *edits, options=()):
        text = self.file()
        for pattern, replacement in edits:
            text, count = re.subn(pattern, replacement, text, count=1)
            self.assertEqual(count, 1, pattern)
        self.lab.write(1, "/run/new.conf", text)
        self.pvecm(1, "config", "apply", "/run/new.conf", *options)

    def assert_refused_unchanged(self, node, *words, naming):
        before = self.file()
        self.assertRegex(self.refused(node, *words), naming)
        self.assertEqual(self.file(), before)

    def assert_add_and_repair_refuse(self, reason):
        naming = reason + ".*pvecm qdevice remove"
        self.assert_refused_unchanged(3, "add", self.lab.address(1), *self.lab.links(3), naming=naming)
        self.assert_refused_unchanged(1, "qdevice", "repair", naming=naming)
        self.lab.shell(3, "test ! -e " + CONF)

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
        self.begin()
        self.assert_simulated_alike(2)
        self.pvecm(1, "qdevice", "remove")
        self.add(3, 1)
        self.allow_ssh_to_qnetd()
        self.pvecm(1, "qdevice", "setup", self.lab.address(self.arbiter), "-force")
        self.assert_simulated_alike(3)

    def test_a_new_setup_keeps_the_other_settings(self):
        self.begin(spare=0)
        self.allow_ssh_to_qnetd()
        settings = "port: 5404", "tie_breaker: highest", "tls: Required"
        self.apply(("tls: on", "\n".join(settings)), ("model: net", "model: net\ntimeout: 3000"))
        self.power_off(self.arbiter)
        self.lab.shell(self.arbiter, """corosync-qnetd -p 5404 </dev/null >/dev/null 2>&1
            until corosync-qnetd-tool -s; do sleep 0.1; done""")
        self.pvecm(1, "qdevice", "setup", self.lab.address(self.arbiter), "-force")
        self.wait_votes([1, 2], 3, 3)
        for setting in *settings, "timeout: 3000":
            self.assertIn(setting, self.file())

    def test_a_paused_device_is_set_up_again_and_removed(self):
        self.begin()
        self.add(3, 1)
        self.allow_ssh_to_qnetd()
        self.power_off(self.arbiter)
        self.lab.shell(self.arbiter, "rm -r /etc/corosync/qnetd/nssdb")
        changes.start_arbiter(self.lab, self.arbiter)
        self.assertIn("stays paused", self.pvecm(2, "qdevice", "setup", self.lab.address(self.arbiter), "-force"))
        self.assert_device_is_paused([1, 2, 3])
        self.delnode_leaves_device_paused(3, 1)
        self.pvecm(1, "qdevice", "repair")
        self.assert_device_votes([1, 2])
        self.add(3, 1, "-force")
        self.lose(3, [1, 2])
        self.pvecm(1, "qdevice", "remove")
        self.assertNotIn("device", self.file())
        for node in 1, 2:
            self.lab.shell(node, "test ! -e /etc/corosync/qdevice")
        self.assertIn("No QDevice configured", self.refused(1, "qdevice", "repair"))

    def test_it_stays_paused_if_qnetd_has_a_new_database(self):
        self.begin()
        self.add(3, 1)
        self.allow_ssh_to_qnetd()
        self.power_off(self.arbiter)
        self.lab.shell(self.arbiter, "rm -r /etc/corosync/qnetd/nssdb")
        changes.start_arbiter(self.lab, self.arbiter)
        self.delnode_leaves_device_paused(3, 1)
        advice = re.search(r"pvecm (qdevice setup .*)\nThe QDevice stays paused", self.refused(1, "qdevice", "repair"))
        self.assert_device_is_paused([1, 2])
        self.pvecm(1, *advice.group(1).split())
        self.assert_device_votes([1, 2])

    def test_a_pair_does_not_grow_while_its_device_is_silent(self):
        self.begin()
        self.power_off(self.arbiter)
        self.wait_votes([1, 2], 3, 2)
        self.assert_refused_unchanged(3, "add", self.lab.address(1), *self.lab.links(3), naming="would lose quorum")

    def lose_a_node_during_add(self):
        """Returns the exit status and the output of the command."""
        command = self.lab.background(3, "pvecm", "add", self.lab.address(2), *self.lab.links(3))
        while "Join request OK" not in (line := command.stdout.readline()):
            self.assertTrue(line)
        self.power_off(1)
        said = command.communicate(timeout=200)[0]
        return command.returncode, said

    def test_a_node_of_the_pair_dies_during_add(self):
        self.begin()
        status, said = self.lose_a_node_during_add()
        self.assertEqual(status, 0, said)
        self.assertIn("pvecm delnode", said)
        self.wait_votes([2, 3], 4, 3)
        self.delnode(1, 2)
        self.assert_device_votes([2, 3])

    def test_the_same_while_the_new_node_lacks_the_package(self):
        self.begin()
        self.lab.shell(3, "mkdir /run/away; mv %s/corosync-qdevice* /run/away" % TOOLS)
        status, said = self.lose_a_node_during_add()
        self.assertEqual(status, 255, said)
        self.assertIn("This node stays", said)
        self.wait_votes([2], 4, 3)
        self.delnode(1, 2)
        self.lab.shell(3, "mv /run/away/* " + TOOLS)
        self.pvecm(3, "add", self.lab.address(2))
        self.assert_device_votes([2, 3])

    def test_a_node_that_leaves_a_pair_first_leaves_qnetd(self):
        self.begin(spare=0)
        check_writes = self.run_ha(2)
        command = self.lab.background(1, "pvecm", "leave", "-yes")
        wait_for("the end of its corosync-qdevice", lambda: not self.lab.runs(1, QDEVICE), 60)
        self.assertEqual(self.lab.members(1)[2], (1, 2), "it has stayed until the ring had changed")
        self.assertIn("pvecm qdevice repair", command.communicate(timeout=120)[0])
        check_writes()
        self.assert_device_votes([2])

    def test_it_stays_paused_for_the_last_of_three_nodes(self):
        self.begin()
        self.add(3, 1)
        self.power_off(1, 3)
        self.wait_votes([2], 3, 1)
        self.pvecm(2, "expected", "1", "-yes")
        self.delnode(1, 2, "-yes")
        self.assertIn("stays paused until a second node", self.delnode(3, 2, "-yes"))
        self.assert_device_is_paused([2])
        self.assertNotIn("qdevice_paused", self.problems(2))

    def test_certificates_of_another_authority_are_replaced(self):
        self.begin(spare=0)
        self.lab.stop_daemons(1, [QDEVICE])
        self.lab.shell(1, "cd %s; rm *.db; certutil -N --empty-password -d ." % CERTIFICATES)
        self.wait_votes([1], 3, 2)
        self.assertIn("from node2 to node1", self.pvecm(2, "qdevice", "repair"))
        self.assert_device_votes([1, 2])

    def test_an_offline_change_keeps_a_paused_device(self):
        self.begin()
        self.add(3, 1)
        self.apply(("version: 2\n}", "version: 2\n  crypto_hash: sha512\n}"), options=["-offline"])
        self.assert_device_is_paused([1, 2, 3])
        self.lab.write(1, "/run/new.conf", self.file().replace("cluster_name: lab", "cluster_name: other"))
        self.assert_refused_unchanged(1, "config", "apply", "-offline", "/run/new.conf", naming="qdevice remove")

    def test_lms_is_left_to_the_administrator(self):
        self.begin()
        self.apply(("ffsplit", "lms"))
        self.assert_add_and_repair_refuse("ffsplit")
        self.assertIn("pvecm qdevice remove", self.delnode(2, 1))
        self.assertRegex(self.file(), "(?s)model: net.*algorithm: lms")

    def test_so_are_a_sleeper_and_unequal_votes(self):
        self.begin()
        self.assert_refused_unchanged(3, "add", self.lab.address(1), "-votes", "2", *self.lab.links(3),
                                      naming="exactly one vote.*pvecm qdevice remove")
        self.pvecm(1, "sleep", "node2", "-yes")
        self.assert_add_and_repair_refuse("asleep")

    def test_one_node_remains_of_a_file_with_expected_votes(self):
        self.begin("expected_votes: 2")
        self.lose(1, [2])
        self.delnode(1, 2)
        self.assert_device_votes([2])
        self.assertIn("First add a node", self.refused(2, "qdevice", "setup", self.lab.address(4), "-force"))
        self.add(3, 2)
        self.assert_device_votes([2, 3])

    def test_lost_certificates_come_from_a_member(self):
        self.begin(spare=0)
        self.lab.stop_daemons(1, [QDEVICE])
        self.lab.shell(1, "rm %s/*" % CERTIFICATES)
        self.assertIn("from node2 to node1", self.pvecm(1, "qdevice", "repair"))
        self.assert_device_votes([1, 2])
        for node in 1, 2:
            self.lab.shell(node, "rm -r /etc/corosync/qdevice")
        self.assert_refused_unchanged(2, "qdevice", "repair", naming="pvecm qdevice setup 10.99.0.3 -force")

    def test_a_joining_node_drops_the_certificates_of_another_cluster(self):
        self.begin()
        self.lab.shell(3, "mkdir -p {0}; echo other | tee {0}/cert9.db {0}/key4.db".format(CERTIFICATES))
        self.lose(1, [2])
        self.delnode(1, 2)
        self.add(3, 2)
        self.assert_device_votes([2, 3])

    def test_a_device_without_tls_needs_no_certificates(self):
        self.begin()
        self.apply(("tls: on", "tls: OFF"))
        for node in 1, 2:
            self.lab.shell(node, "rm -r /etc/corosync/qdevice")
        self.assertIn("is paused", self.add(3, 1))
        self.delnode_leaves_device_paused(1, 2)
        self.assertIn("votes for all", self.pvecm(2, "qdevice", "repair"))
        self.wait_votes([2, 3], 3, 3)

    def test_repair_gives_a_survivor_its_quorum_back(self):
        self.begin(spare=0)
        self.lose(1, [2])
        self.lab.stop_daemons(2, [QDEVICE])
        wait_for("the loss of quorum", lambda: self.votes(2)[1] == 1, 30)
        self.pvecm(2, "qdevice", "repair")
        self.write(2, "repaired")

    def test_on_a_terminal_delnode_asks_whether_the_node_is_off(self):
        self.begin(spare=0)
        self.lose(2, [1])
        for answer, listed in ("no", True), ("yes", False):
            _, out, _ = self.lab.attempt(1, "sh", "-c", ON_A_TERMINAL % "pvecm delnode node2 -purge",
                                         typed=answer + "\n")
            self.assertIn("still reaches qnetd", out)
            self.assertEqual("node2" in self.file(), listed, out)

    def test_on_a_terminal_delnode_asks_before_it_resumes(self):
        self.begin()
        self.add(3, 1)
        self.assertNotIn(self.lab.address(self.arbiter), self.pvecm(1, "status"))
        # The node's directory stays, so the command can be repeated.
        for answer, says, check in (("no", "stays paused", self.assert_device_is_paused),
                                    ("yes", "web interface, run: pvecm qdevice repair", self.assert_device_votes)):
            status, out, _ = self.lab.attempt(1, "sh", "-c", ON_A_TERMINAL % "pvecm delnode node3 -purge 0",
                                              typed=answer + "\n", timeout=300)
            self.assertEqual(status, 0, out)
            self.assertRegex(out, "(?s)Answer no if a node is about to join.*Resume the QDevice.*" + says)
            check([1, 2])

    def test_it_stays_paused_while_qnetd_runs_on_a_node(self):
        self.begin(spare=0)
        self.allow_ssh_to_qnetd()
        self.add(self.arbiter, 1)
        self.assertIn("stays paused, because qnetd's host is the node node3", self.delnode(2, 1))
        self.assert_device_is_paused([1, 3])
        self.assertRegex(self.explained(1), "qnetd's host is the node node3.*pvecm qdevice remove")
        # By an address that the node list lacks.
        self.lab.shell(3, "ip address add 10.99.0.33/24 dev eth0")
        self.apply(("host: 10.99.0.3", "host: 10.99.0.33"))
        self.assert_refused_unchanged(1, "qdevice", "repair", naming="qnetd's host is the node node3")
        self.assertIn("qnetd's host is the node node3", self.explained(3))


if __name__ == "__main__":
    unittest.main()
