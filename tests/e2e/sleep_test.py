#!/usr/bin/env python3
"""pvecm sleep and wake on real daemons. booted_sleep_test.py has them under systemd and HA's load."""

import json
import re
import shlex
import unittest

import changes
import files
import harness
import sleep_lab
from harness import wait_for
from machines import CONF, KEY, SHARED_CONF, TOOLS

# As pmxcfs does, it copies a new corosync.conf to the host, and asks for a reload a second later.
INSTALLER = """while sleep 0.1; do
    cmp -s {0} {1} && continue
    cp {0} {1}.new && mv {1}.new {1} && sleep 1 && totemctl cfg -R
done""".format(SHARED_CONF, CONF)


class Sleeping(sleep_lab.SleepTest):
    def test_three_nodes_go_down_to_one_and_back(self):
        lab = self.start(3, transport="knet", token=1000)
        self.watch_quorum(1)
        lab.shell(1, """cd /etc/pve; mkdir -p ha nodes/node3/qemu-server nodes/node3/lxc nodes/node1/lxc
            touch ceph.conf nodes/node3/qemu-server/{100,102}.conf nodes/node3/lxc/10{1,4}.conf nodes/node1/lxc/103.conf
            printf 'vm: 100\\r\\n\\tstate started\\n\\nvm: 102\\n\\tstate ignored\\n' >ha/resources.cfg
            printf '\\nct: 104\\n\\tstate disabled\\n\\nct: 103\\n\\nct:101' >>ha/resources.cfg""")
        said = " ".join(self.refused(1, "sleep", "node3").split())
        for text in ("No keeper is needed", "HA guests: vm:100, ct:101.", "HA fences node3", "Ceph", "give -yes"):
            self.assertIn(text, said)
        for line, text in (("ha: shutdown_policy=migrate", "HA moves them back"),
                           ("\ufeffha:shutdown_policy=freeze\r", "they stay off until node3 returns"),
                           ("ha: shutdown_policy=failover", "'failover', a poweroff stops them"),
                           ("ha: shutdown_policy=typo", "'conditional', a poweroff stops them"),
                           ("# ha: shutdown_policy=freeze", "'conditional', a poweroff stops them")):
            lab.write(1, "/run/datacenter.cfg", line + "\nkeyboard: de\n")
            lab.shell(1, "cp /run/datacenter.cfg /etc/pve")
            self.assertIn(text, self.said(1, "sleep", "node3"))
        for status, disarmed in (('{"disarm":{"mode":"freeze","state":"disarmed"}}', True),
                                 ('{"disarm":{"mode":"ignore","state":"disarming"}}', True),
                                 ('{"disarm":{"state":7}}', False), ('{"disarm', False), ("{}", False)):
            lab.shell(1, "echo '%s' >/etc/pve/ha/manager_status" % status)
            said = self.said(1, "sleep", "node3")
            self.assertEqual(("they stay off" in said, "moves them" in said), (disarmed, not disarmed), said)
        self.assertEqual(self.votes(1), "1 1 1")
        self.switch_off(3)
        lab.wait_members([1, 2], 10)
        self.assertIn("first run: pvecm sleep node2", self.said(1, "explain", "-without", "node2"))
        self.assertIn("The keeper is node1", lab.pvecm(2, "sleep", "-yes"))
        lab.stop_daemons(2, signal="KILL")
        self.assert_one_cluster([1])
        self.assertEqual(self.votes(1), "4k 1z 1z")
        self.assertIn("last node that is awake", self.refused(1, "sleep", "-yes"))
        self.assertIn("node2 is not running", self.refused(1, "wake", "node2"))
        self.assertIn("last node that is awake", self.refused(1, "leave", "-yes"))
        self.check_views()
        self.assert_kept_quorum(1)

        lab.stop_daemons(1)
        waking = [self.boot(3)]
        wait_for("the nodes to start", lambda: "Start node1 and node2," in self.said(3, "explain"), 15)
        waking.append(self.boot(2))
        lab.wait_members([2, 3], 20, quorate=False)
        for node in (2, 3):
            wait_for("the keeper to start", lambda: "Start node1." in self.said(node, "explain"), 15)
        waking.append(self.boot(1))
        harness.finish(waking, 60)
        self.assert_one_cluster([1, 2, 3])
        self.wait_votes([1, 2, 3], "1 1 1")
        for node in lab.nodes():
            self.assertNotRegex(lab.daemon_log(node, "cfsd"), "override|lowered")

    def check_views(self):
        wait_for("health", lambda: self.said(1, "health").startswith("OK: "), 15)
        self.assertIn("Asleep: node2 node3 Keeper: node1, with 4 votes", self.said(1, "status"))
        status = json.loads(self.lab.pvecm(1, "status", "-json"))
        self.assertEqual([[node["id"] for node in status[key]] for key in ("asleep", "keepers")], [[2, 3], [1]])
        self.assertIn("1 node1 this node, keeper 2 node2 asleep 3 node3 asleep",
                      self.said(1, "status", "-watch", "-count", "1"))

    def test_a_node_that_is_still_waking_is_put_to_sleep(self):
        lab = self.start(2, token=1000)
        lab.pvecm(1, "sleep", "node2", "-yes")
        lab.run(1, "mkdir", "/etc/pve/priv/lock/nodelist")  # holds up the waking
        waking = self.boot(2, [])
        wait_for("the waking", lambda: "quorate_waking" in lab.shell(1, "totemctl cpg -n"), 30)
        sleeping = lab.background(1, "sh", "-c", "pvecm sleep node2 -yes 2>&1")
        self.assertIn("waiting until node2 has woken up", sleeping.stdout.readline())
        lab.run(1, "rmdir", "/etc/pve/priv/lock/nodelist")
        harness.finish([waking, sleeping], 90)
        self.assertEqual(self.votes(1), "3k 1z")

    def test_the_keeper_keeps_quorum_when_another_tool_lists_a_node(self):
        """As Proxmox's addnode does, it only writes the file. The new node starts later, or never."""
        lab = self.start(3, transport="knet", token=1000)
        self.switch_off(3, 2)
        self.watch_quorum(1)
        entry = "  node {\n    name: node4\n    nodeid: 4\n    quorum_votes: 1\n    ring0_addr: 10.99.0.4\n  }\n"
        text = lab.run(1, "cat", SHARED_CONF).replace("nodelist {\n", "nodelist {\n" + entry)
        text = re.sub(r"(?<=config_version: )\d+", lambda old: str(int(old[0]) + 1), text)
        lab.write(1, "/run/new.conf", text)
        lab.shell(1, "cp /run/new.conf {0}.new; mv {0}.new {0}".format(SHARED_CONF))
        wait_for("the reload", lambda: "Expected votes: 7" in self.said(1, "status"), 30)
        self.assert_one_cluster([1])
        lab.pvecm(1, "sleep", "node4", "-yes")
        self.assertEqual(self.votes(1), "1z 5k 1z 1z")
        harness.finish([self.boot(2)], 60)
        self.wait_votes([1, 2], "1z 2k 1 1z")
        self.assert_kept_quorum(1)

    def test_two_nodes_sleep_at_once(self):
        lab = self.start(3, token=1000)
        lab.shell(1, "mkdir -p /etc/pve/priv/lock/nodelist")
        commands = [lab.background(node, "sh", "-c", "pvecm sleep -yes >/run/said 2>&1") for node in (2, 3)]
        for node in (2, 3):
            wait_for("the wait for the lock", lambda: "acquire" in lab.attempt(node, "cat", "/run/said")[1], 30)
        lab.shell(1, "rmdir /etc/pve/priv/lock/nodelist")
        harness.finish(commands, 90)
        plans = [re.findall(r"No keeper is needed|The keeper is \w+", lab.run(node, "cat", "/run/said"))
                 for node in (2, 3)]
        self.assertEqual(sorted(plans), [["No keeper is needed"], ["The keeper is node1"]])
        self.assertEqual(self.votes(1), "4k 1z 1z")
        self.check_names_of_sleepers()

    def check_names_of_sleepers(self):
        lab = self.lab
        lab.shell(1, "touch /etc/pve/pve-root-ca.pem")
        self.assertNotIn("hostname lookup", self.said(2, "sleep"))
        lab.shell(1, "grep -v node3 /etc/hosts >/run/hosts; mount --bind /run/hosts /etc/hosts")
        for node in (1, 2):
            self.assertIn("node1 cannot resolve node3. ", self.said(node, "sleep", "node2"))
        lab.write(2, TOOLS + "/ssh", "#!/bin/sh\nexit 255\n", "755")
        self.assertRegex(self.said(2, "sleep"), "Could not ask node1 .* node2 is asleep")

    def test_an_outdated_plan_and_an_interrupted_command(self):
        lab = self.start(3, token=1000)
        asked = lab.background(2, "sh", "-c", """(until [ -e /run/agree ]; do sleep 0.1; done; echo y) |
            script -qefc 'pvecm sleep' /run/said""")
        wait_for("the question", lambda: "to sleep?" in lab.attempt(2, "cat", "/run/said")[1], 30)
        lab.pvecm(3, "sleep", "-yes")
        lab.run(2, "touch", "/run/agree")
        self.assertIn("this one changed nothing", asked.communicate(timeout=60)[0])
        self.assertEqual((asked.returncode, self.votes(1)), (255, "1 1 1z"))

        lab.shell(2, """pvecm sleep -yes >/run/said & until grep -q ^version /run/said; do sleep 0.02; done
            kill $!""")
        self.assertIn("If it is interrupted, repeat it", lab.run(2, "cat", "/run/said"))
        wait_for("the warning", lambda: "unfinished_sleep" in self.warnings(1), 60)
        self.assertRegex(self.said(1, "explain"), "'pvecm sleep' was interrupted, repeat it .* pvecm wake")
        lab.pvecm(1, "wake")
        self.assertEqual((self.votes(1), self.warnings(1)), ("1 1 1z", []))

    def test_refusals(self):
        lab = self.start(2, token=1000, quorum="  two_node: 1\n  expected_votes: 2\n")
        self.assertRegex(self.refused(1, "sleep", "-yes"), "Remove two_node .*\n- Remove expected_votes")
        self.assertIn("which has node1, node2", self.refused(1, "sleep", "node7"))
        self.assertIn("one node at a time", self.refused(1, "sleep", "node1", "node2"))
        self.assertIn("stays awake", self.refused(1, "sleep", "node2", "-keeper", "10.99.0.2"))
        lab.stop_daemons(2)
        lab.write(2, TOOLS + "/corosync", '#!/bin/sh\nexec %s "$@"\n' % shlex.join(lab.peer_command), "755")
        lab.stop_daemons(1)
        for node in (1, 2):
            text = changes.config_text(2, "knet", 1000).replace("config_version: 1", "config_version: 2")
            lab.write(node, CONF, text)
        lab.start_daemons(1)
        lab.start_daemons(2, ["corosync", "cfsd"])
        self.assert_one_cluster([1, 2])
        self.assertIn("runs corosync or an older totemd", self.refused(1, "sleep", "node2", "-yes"))

    def test_no_step_costs_quorum_under_another_installer(self):
        """pmxcfs fails a write at once without quorum."""
        self.lab = lab = self.machines(3)
        shared = lab.state + "/shared"
        lab.shell(1, "mkdir " + shared)
        lab.write(1, shared + "/corosync.conf", changes.config_text(3, "knet", 1000))
        for node in lab.nodes():
            lab.shell(node, "mkdir /etc/pve; mount --bind %s /etc/pve; cp %s %s" % (shared, SHARED_CONF, CONF))
            lab.write(node, KEY, "quorate test key " * 16, "400")
            lab.start_daemons(node, ["totemd"])
            lab.background(node, "sh", "-c", INSTALLER)
        lab.wait_members([1, 2, 3], 20)
        self.watch_quorum(2)
        lab.succeed(3, "totemctl", "sleep", "--yes")
        lab.stop_daemons(3, ["totemd"])
        for _ in range(10 if harness.FULL else 2):
            self.assertIn("corosync-quorumtool -e", lab.succeed(1, "totemctl", "sleep", "--yes"))
            self.assertEqual(self.votes(2), "1z 4k 1z")
            lab.succeed(2, "totemctl", "wake", "node1")
        harness.finish([self.boot(3, ["totemd"])], 30)
        self.wait_votes([1, 2, 3], "1 1 1")
        self.assert_kept_quorum(2)


@harness.long_only
class Troubles(sleep_lab.SleepTest):
    def test_a_sleeper_that_is_not_switched_off(self):
        lab = self.start(2, token=1000)
        lab.pvecm(2, "sleep", "-yes")
        since = harness.now()
        wait_for("the warning", lambda: "still_asleep" in self.warnings(1), 700)
        self.assertGreater(harness.now() - since, 580)
        self.assertRegex(self.said(2, "explain"), "node2 went to sleep but still runs.* pvecm wake")
        lab.pvecm(2, "wake")
        self.assertEqual(self.warnings(1), [])

    def test_slow_disks(self):
        lab = self.start(3, token=3000, transport="knet", quorum="  files_follow_quorum: yes\n")
        for node in (1, 2):
            lab.stop_daemons(node)
            for program in ("totemd", "cfsd"):
                lab.shell(node, "setsid --fork env %s %s -f </dev/null >>/var/log/corosync/%s.log 2>&1"
                          % (" ".join(files.SLOW_SYNCS), program, program))
        self.assert_one_cluster([1, 2, 3])
        self.watch_quorum(1)
        for node in (1, 2):
            lab.write(node, "/run/sync_ms", "3000")
        self.switch_off(3)
        lab.pvecm(2, "sleep", "-yes")
        lab.stop_daemons(2, signal="KILL")
        self.assert_one_cluster([1])
        self.assert_kept_quorum(1)
        self.assertNotRegex(lab.daemon_log(1, "cfsd"), "override|lowered")

    def test_changes_of_the_node_list(self):
        lab = self.start(4, spare=1, token=1000)
        self.switch_off(4, 3)
        self.assertEqual(self.votes(1), "2k 1 1z 1z")
        lab.pvecm(2, "delnode", "node1", "-yes")
        self.assertEqual(self.votes(2), "4k 1z 1z")
        lab.pvecm(2, "delnode", "node4", "-yes")
        self.assertEqual(self.votes(2), "3k 1z")
        lab.pvecm(2, "addnode", "node9", "-link0", "10.99.0.9")  # a join that ends before the node starts
        self.assert_one_cluster([2])
        self.assertEqual(self.votes(2), "3k 1z 1")
        lab.pvecm(2, "delnode", "node9", "-yes")
        self.assertEqual(self.votes(2), "3k 1z")
        lab.pvecm(5, "add", lab.address(2), "-nodeid", "5", *lab.links(5))
        self.assert_one_cluster([2, 5])
        self.assertEqual(self.votes(2), "1 1z 1")
        harness.finish([self.boot(3)], 60)
        self.assert_one_cluster([2, 3, 5])

    def test_a_dead_keeper_is_removed(self):
        lab = self.start(3, token=1000)
        self.switch_off(3, 2)
        lab.stop_daemons(1, signal="KILL")
        waking = [self.boot(2), self.boot(3)]
        lab.wait_members([2, 3], 20, quorate=False)
        self.wait_votes([2, 3], "4k 1z 1z")
        lab.pvecm(2, "delnode", "node1", "-yes")
        harness.finish(waking, 90)
        self.assert_one_cluster([2, 3])
        self.wait_votes([2, 3], "1 1")

    def test_two_nodes_and_a_device(self):
        lab = self.start(2, spare=1, token=1000)
        changes.install_device_programs(lab)
        changes.start_arbiter(lab, 3)
        lab.pvecm(1, "qdevice", "setup", lab.address(3))
        wait_for("health", lambda: self.said(1, "health").startswith("OK: "), 30)
        self.assertIn("serve old files", " ".join(lab.pvecm(1, "sleep", "-yes").split()))
        lab.stop_daemons(1)
        self.assert_one_cluster([2])
        self.assertEqual(self.votes(2), "1z 1")
        wait_for("health", lambda: self.said(2, "health").startswith("OK: "), 30)
        said = " ".join(self.refused(2, "qdevice", "remove", "-yes").split())
        self.assertIn("needed while node1 is asleep", said)
        self.assertIn("device {", lab.run(2, "cat", SHARED_CONF))
        lab.pvecm(2, "delnode", "node1", "-yes")
        lab.pvecm(2, "qdevice", "remove", "-yes")
        self.assert_one_cluster([2])


if __name__ == "__main__":
    unittest.main()
