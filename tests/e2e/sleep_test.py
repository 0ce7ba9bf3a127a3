#!/usr/bin/env python3
"""pvecm sleep and wake on real daemons. booted_sleep_test.py has them under systemd and HA's load."""

import json
import re
import shlex
import unittest

import changes
import files
import harness
from changes import assert_one_cluster, refused, sealed_cluster
from corosync_conf import KEY_TEXT
from harness import wait_for
from lab import ClusterTest
from machines import CONF, KEY, SHARED_CONF, TOOLS
from sleep_lab import (assert_kept_quorum, listed_votes, put_to_sleep, pvecm_says, wait_votes,
                       wake_up, warning_causes, watch_quorum)

# As pmxcfs does, it copies a new corosync.conf to the host, and asks for a reload a second later.
INSTALLER = """while sleep 0.1; do
    cmp -s {0} {1} && continue
    cp {0} {1}.new && mv {1}.new {1} && sleep 1 && totemctl cfg -R
done""".format(SHARED_CONF, CONF)


class Sleeping(ClusterTest):
    def test_three_nodes_go_down_to_one_and_back(self):
        lab = sealed_cluster(self, 3, transport="knet", token=1000)
        watch_quorum(lab[1])
        lab[1].shell("""cd /etc/pve; mkdir -p ha nodes/node3/qemu-server nodes/node3/lxc nodes/node1/lxc
            touch ceph.conf nodes/node3/qemu-server/{100,102}.conf nodes/node3/lxc/10{1,4}.conf nodes/node1/lxc/103.conf
            printf 'vm: 100\\r\\n\\tstate started\\n\\nvm: 102\\n\\tstate ignored\\n' >ha/resources.cfg
            printf '\\nct: 104\\n\\tstate disabled\\n\\nct: 103\\n\\nct:101' >>ha/resources.cfg""")
        said = " ".join(refused(lab[1], "sleep", "node3").split())
        for text in ("No keeper is needed", "HA guests: vm:100, ct:101.", "HA fences node3", "Ceph", "give -yes"):
            self.assertIn(text, said)
        for line, text in (("ha: shutdown_policy=migrate", "HA moves them back"),
                           ("\ufeffha:shutdown_policy=freeze\r", "they stay off until node3 returns"),
                           ("ha: shutdown_policy=failover", "'failover', a poweroff stops them"),
                           ("ha: shutdown_policy=typo", "'conditional', a poweroff stops them"),
                           ("# ha: shutdown_policy=freeze", "'conditional', a poweroff stops them")):
            lab[1].write("/run/datacenter.cfg", line + "\nkeyboard: de\n")
            lab[1].shell("cp /run/datacenter.cfg /etc/pve")
            self.assertIn(text, pvecm_says(lab[1], "sleep", "node3"))
        for status, disarmed in (('{"disarm":{"mode":"freeze","state":"disarmed"}}', True),
                                 ('{"disarm":{"mode":"ignore","state":"disarming"}}', True),
                                 ('{"disarm":{"state":7}}', False), ('{"disarm', False), ("{}", False)):
            lab[1].shell("echo '%s' >/etc/pve/ha/manager_status" % status)
            said = pvecm_says(lab[1], "sleep", "node3")
            self.assertEqual(("they stay off" in said, "moves them" in said), (disarmed, not disarmed), said)
        self.assertEqual(listed_votes(lab[1]), "1 1 1")
        put_to_sleep(lab, 3)
        lab.wait_members([1, 2], 10)
        self.assertIn("first run: pvecm sleep node2", pvecm_says(lab[1], "explain", "-without", "node2"))
        self.assertIn("The keeper is node1", lab[2].succeed("pvecm", "sleep", "-yes"))
        lab[2].kill()
        assert_one_cluster(lab, [1])
        self.assertEqual(listed_votes(lab[1]), "4k 1z 1z")
        self.assertIn("last node that is awake", refused(lab[1], "sleep", "-yes"))
        self.assertIn("node2 is not running", refused(lab[1], "wake", "node2"))
        self.assertIn("last node that is awake", refused(lab[1], "leave", "-yes"))
        self.check_views()
        assert_kept_quorum(lab[1])

        lab[1].stop()
        waking = [wake_up(lab[3])]
        wait_for("the nodes to start", lambda: "Start node1 and node2," in pvecm_says(lab[3], "explain"), 15)
        waking.append(wake_up(lab[2]))
        lab.wait_members([2, 3], 20, quorate=False)
        for node in (2, 3):
            wait_for("the keeper to start", lambda: "Start node1." in pvecm_says(lab[node], "explain"), 15)
        waking.append(wake_up(lab[1]))
        harness.finish(waking, 60)
        assert_one_cluster(lab, [1, 2, 3])
        wait_votes(lab, [1, 2, 3], "1 1 1")
        for node in lab:
            self.assertNotRegex(node.cfsd.log(), "override|lowered")

    def check_views(self):
        wait_for("health", lambda: pvecm_says(self.lab[1], "health").startswith("OK: "), 15)
        self.assertIn("Asleep: node2 node3 Keeper: node1, with 4 votes", pvecm_says(self.lab[1], "status"))
        status = json.loads(self.lab[1].succeed("pvecm", "status", "-json"))
        self.assertEqual([[node["id"] for node in status[key]] for key in ("asleep", "keepers")], [[2, 3], [1]])
        self.assertIn("1 node1 this node, keeper 2 node2 asleep 3 node3 asleep",
                      pvecm_says(self.lab[1], "status", "-watch", "-count", "1"))

    def test_a_node_that_is_still_waking_is_put_to_sleep(self):
        lab = sealed_cluster(self, 2, token=1000)
        lab[1].pvecm("sleep", "node2", "-yes")
        lab[1].run("mkdir", "/etc/pve/priv/lock/nodelist")  # holds up the waking
        waking = wake_up(lab[2], [])
        wait_for("the waking", lambda: "quorate_waking" in lab[1].shell("totemctl cpg -n"), 30)
        sleeping = lab[1].popen("sh", "-c", "pvecm sleep node2 -yes 2>&1")
        self.assertIn("waiting until node2 has woken up", sleeping.stdout.readline())
        lab[1].run("rmdir", "/etc/pve/priv/lock/nodelist")
        harness.finish([waking, sleeping], 90)
        self.assertEqual(listed_votes(lab[1]), "3k 1z")

    def test_the_keeper_keeps_quorum_when_another_tool_lists_a_node(self):
        """As Proxmox's addnode does, it only writes the file. The new node starts later, or never."""
        lab = sealed_cluster(self, 3, transport="knet", token=1000)
        put_to_sleep(lab, 3, 2)
        watch_quorum(lab[1])
        entry = "  node {\n    name: node4\n    nodeid: 4\n    quorum_votes: 1\n    ring0_addr: 10.99.0.4\n  }\n"
        text = lab[1].read(SHARED_CONF).replace("nodelist {\n", "nodelist {\n" + entry)
        text = re.sub(r"(?<=config_version: )\d+", lambda old: str(int(old[0]) + 1), text)
        lab[1].write("/run/new.conf", text)
        lab[1].shell("cp /run/new.conf {0}.new; mv {0}.new {0}".format(SHARED_CONF))
        wait_for("the reload", lambda: "Expected votes: 7" in pvecm_says(lab[1], "status"), 30)
        assert_one_cluster(lab, [1])
        lab[1].pvecm("sleep", "node4", "-yes")
        self.assertEqual(listed_votes(lab[1]), "1z 5k 1z 1z")
        harness.finish([wake_up(lab[2])], 60)
        wait_votes(lab, [1, 2], "1z 2k 1 1z")
        assert_kept_quorum(lab[1])

    def test_two_nodes_sleep_at_once(self):
        lab = sealed_cluster(self, 3, token=1000)
        lab[1].shell("mkdir -p /etc/pve/priv/lock/nodelist")
        commands = [lab[node].popen("sh", "-c", "pvecm sleep -yes >/run/said 2>&1") for node in (2, 3)]
        for node in (2, 3):
            wait_for("the wait for the lock", lambda: "acquire" in lab[node].attempt("cat", "/run/said")[1], 30)
        lab[1].shell("rmdir /etc/pve/priv/lock/nodelist")
        harness.finish(commands, 90)
        plans = [re.findall(r"No keeper is needed|The keeper is \w+", lab[node].read("/run/said")) for node in (2, 3)]
        self.assertEqual(sorted(plans), [["No keeper is needed"], ["The keeper is node1"]])
        self.assertEqual(listed_votes(lab[1]), "4k 1z 1z")
        self.check_names_of_sleepers()

    def check_names_of_sleepers(self):
        lab = self.lab
        lab[1].shell("touch /etc/pve/pve-root-ca.pem")
        self.assertNotIn("hostname lookup", pvecm_says(lab[2], "sleep"))
        lab[1].shell("grep -v node3 /etc/hosts >/run/hosts; mount --bind /run/hosts /etc/hosts")
        for node in (1, 2):
            self.assertIn("node1 cannot resolve node3. ", pvecm_says(lab[node], "sleep", "node2"))
        lab[2].write(TOOLS + "/ssh", "#!/bin/sh\nexit 255\n", "755")
        self.assertRegex(pvecm_says(lab[2], "sleep"), "Could not ask node1 .* node2 is asleep")

    def test_an_outdated_plan_and_an_interrupted_command(self):
        lab = sealed_cluster(self, 3, token=1000)
        asked = lab[2].popen("sh", "-c", """(until [ -e /run/agree ]; do sleep 0.1; done; echo y) |
            script -qefc 'pvecm sleep' /run/said""")
        wait_for("the question", lambda: "to sleep?" in lab[2].attempt("cat", "/run/said")[1], 30)
        lab[3].pvecm("sleep", "-yes")
        lab[2].run("touch", "/run/agree")
        self.assertIn("this one changed nothing", asked.communicate(timeout=60)[0])
        self.assertEqual((asked.returncode, listed_votes(lab[1])), (255, "1 1 1z"))

        lab[2].shell("""pvecm sleep -yes >/run/said & until grep -q ^version /run/said; do sleep 0.02; done
            kill $!""")
        self.assertIn("If it is interrupted, repeat it", lab[2].read("/run/said"))
        wait_for("the warning", lambda: "unfinished_sleep" in warning_causes(lab[1]), 60)
        self.assertRegex(pvecm_says(lab[1], "explain"), "'pvecm sleep' was interrupted, repeat it .* pvecm wake")
        lab[1].pvecm("wake")
        self.assertEqual((listed_votes(lab[1]), warning_causes(lab[1])), ("1 1 1z", []))

    def test_refusals(self):
        lab = sealed_cluster(self, 2, token=1000, quorum="two_node: 1\nexpected_votes: 2\n")
        self.assertRegex(refused(lab[1], "sleep", "-yes"), "Remove two_node .*\n- Remove expected_votes")
        self.assertIn("which has node1, node2", refused(lab[1], "sleep", "node7"))
        self.assertIn("one node at a time", refused(lab[1], "sleep", "node1", "node2"))
        self.assertIn("stays awake", refused(lab[1], "sleep", "node2", "-keeper", "10.99.0.2"))
        lab[2].stop()
        lab[2].write(TOOLS + "/corosync", '#!/bin/sh\nexec %s "$@"\n' % shlex.join(lab.peer_command), "755")
        lab[1].stop()
        for node in (1, 2):
            text = changes.config_text(2, "knet", 1000).replace("config_version: 1", "config_version: 2")
            lab[node].write(CONF, text)
        lab[1].start()
        lab[2].start("corosync", "cfsd")
        assert_one_cluster(lab, [1, 2])
        self.assertIn("runs corosync or an older totemd", refused(lab[1], "sleep", "node2", "-yes"))

    def test_no_step_costs_quorum_under_another_installer(self):
        """pmxcfs fails a write at once without quorum."""
        lab = self.machines(3, networks=1)
        shared = lab.state + "/shared"
        lab[1].shell("mkdir " + shared)
        lab[1].write(shared + "/corosync.conf", changes.config_text(3, "knet", 1000))
        for node in lab:
            node.shell("mkdir /etc/pve; mount --bind %s /etc/pve; cp %s %s" % (shared, SHARED_CONF, CONF))
            node.write(KEY, KEY_TEXT, "400")
            node.totemd.start()
            node.popen("sh", "-c", INSTALLER)
        lab.wait_members([1, 2, 3], 20)
        watch_quorum(lab[2])
        lab[3].succeed("totemctl", "sleep", "--yes")
        lab[3].stop("totemd")
        for _ in range(10 if harness.FULL else 2):
            self.assertIn("corosync-quorumtool -e", lab[1].succeed("totemctl", "sleep", "--yes"))
            self.assertEqual(listed_votes(lab[2]), "1z 4k 1z")
            lab[2].succeed("totemctl", "wake", "node1")
        harness.finish([wake_up(lab[3], ["totemd"])], 30)
        wait_votes(lab, [1, 2, 3], "1 1 1")
        assert_kept_quorum(lab[2])


@harness.long_only
class Troubles(ClusterTest):
    def test_a_sleeper_that_is_not_switched_off(self):
        lab = sealed_cluster(self, 2, token=1000)
        lab[2].pvecm("sleep", "-yes")
        since = harness.now()
        wait_for("the warning", lambda: "still_asleep" in warning_causes(lab[1]), 700)
        self.assertGreater(harness.now() - since, 580)
        self.assertRegex(pvecm_says(lab[2], "explain"), "node2 went to sleep but still runs.* pvecm wake")
        lab[2].pvecm("wake")
        self.assertEqual(warning_causes(lab[1]), [])

    def test_slow_disks(self):
        lab = sealed_cluster(self, 3, token=3000, transport="knet", quorum="files_follow_quorum: yes\n")
        for node in (1, 2):
            lab[node].stop()
            for program in ("totemd", "cfsd"):
                lab[node].shell("setsid --fork env %s %s -f </dev/null >>/var/log/corosync/%s.log 2>&1"
                                % (" ".join(files.SLOW_SYNCS), program, program))
        assert_one_cluster(lab, [1, 2, 3])
        watch_quorum(lab[1])
        for node in (1, 2):
            lab[node].write("/run/sync_ms", "3000")
        put_to_sleep(lab, 3)
        lab[2].pvecm("sleep", "-yes")
        lab[2].kill()
        assert_one_cluster(lab, [1])
        assert_kept_quorum(lab[1])
        self.assertNotRegex(lab[1].cfsd.log(), "override|lowered")

    def test_changes_of_the_node_list(self):
        lab = sealed_cluster(self, 4, spare=1, token=1000)
        put_to_sleep(lab, 4, 3)
        self.assertEqual(listed_votes(lab[1]), "2k 1 1z 1z")
        lab[2].pvecm("delnode", "node1", "-yes")
        self.assertEqual(listed_votes(lab[2]), "4k 1z 1z")
        lab[2].pvecm("delnode", "node4", "-yes")
        self.assertEqual(listed_votes(lab[2]), "3k 1z")
        lab[2].pvecm("addnode", "node9", "-link0", "10.99.0.9")  # a join that ends before the node starts
        assert_one_cluster(lab, [2])
        self.assertEqual(listed_votes(lab[2]), "3k 1z 1")
        lab[2].pvecm("delnode", "node9", "-yes")
        self.assertEqual(listed_votes(lab[2]), "3k 1z")
        lab[5].pvecm("add", lab[2].address(), "-nodeid", "5", *lab[5].links())
        assert_one_cluster(lab, [2, 5])
        self.assertEqual(listed_votes(lab[2]), "1 1z 1")
        harness.finish([wake_up(lab[3])], 60)
        assert_one_cluster(lab, [2, 3, 5])

    def test_a_dead_keeper_is_removed(self):
        lab = sealed_cluster(self, 3, token=1000)
        put_to_sleep(lab, 3, 2)
        lab[1].kill()
        waking = [wake_up(lab[2]), wake_up(lab[3])]
        lab.wait_members([2, 3], 20, quorate=False)
        wait_votes(lab, [2, 3], "4k 1z 1z")
        lab[2].pvecm("delnode", "node1", "-yes")
        harness.finish(waking, 90)
        assert_one_cluster(lab, [2, 3])
        wait_votes(lab, [2, 3], "1 1")

    def test_two_nodes_and_a_device(self):
        lab = sealed_cluster(self, 2, spare=1, token=1000)
        changes.install_device_programs(lab)
        changes.start_arbiter(lab[3])
        lab[1].pvecm("qdevice", "setup", lab[3].address())
        wait_for("health", lambda: pvecm_says(lab[1], "health").startswith("OK: "), 30)
        self.assertIn("serve old files", " ".join(lab[1].succeed("pvecm", "sleep", "-yes").split()))
        lab[1].stop()
        assert_one_cluster(lab, [2])
        self.assertEqual(listed_votes(lab[2]), "1z 1")
        wait_for("health", lambda: pvecm_says(lab[2], "health").startswith("OK: "), 30)
        said = " ".join(refused(lab[2], "qdevice", "remove", "-yes").split())
        self.assertIn("needed while node1 is asleep", said)
        self.assertIn("device {", lab[2].read(SHARED_CONF))
        lab[2].pvecm("delnode", "node1", "-yes")
        lab[2].pvecm("qdevice", "remove", "-yes")
        assert_one_cluster(lab, [2])


if __name__ == "__main__":
    unittest.main()
