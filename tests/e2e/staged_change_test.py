#!/usr/bin/env python3
"""pvecm's changes while a node is unwell, and when pvecm is killed after each of its steps."""

import subprocess
import unittest

import changes
import harness
from changes import assert_one_cluster, killed_at, refused, sealed_cluster, version_of
from harness import wait_for
from lab import ClusterTest
from machines import CONF, KEY, SHARED_CONF

# Prints the longest time in ms that one successful write took, retries included.
WRITER = """longest=0
    until test -e /run/stop; do
        began=$(date +%s%3N)
        until echo $began 2>/dev/null >/etc/pve/load || test -e /run/stop; do sleep 0.05; done
        took=$(($(date +%s%3N) - began)); longest=$((took > longest ? took : longest)); sleep 0.05
    done; echo $longest"""


def addresses(network, count):
    return ["node%d=10.99.%d.%d" % (node, network, node) for node in range(1, count + 1)]


class Join(ClusterTest):
    def stop_cfsd(self):
        self.lab[3].stop("cfsd")

    def fill_disk(self):
        changes.fill_disk(self.lab[3])

        def noticed():
            self.lab[1].shell("head -c 900000 /dev/urandom >$(mktemp -u /etc/pve/largeXXXXXX)")
            return self.lab[3].status().get("obstacle") == "disk-full"
        wait_for("the full disk on node3", noticed, 30)

    def join_beside(self, fault, transport):
        lab = sealed_cluster(self, 3, spare=1, transport=transport)
        fault()
        writer = lab[2].popen("bash", "-c", WRITER)
        lab[4].pvecm("add", "node1")
        lab[2].run("touch", "/run/stop")
        # A ring that node 3 kept from forming would stop writes for most of a minute.
        self.assertLess(int(writer.communicate(timeout=60)[0]), 20000)
        lab.wait_members([1, 2, 3, 4], 30)
        changes.free_disk(lab[3])
        if not lab[3].runs("cfsd"):
            lab[3].cfsd.start()
        assert_one_cluster(lab, [1, 2, 3, 4])

    def test_beside_a_stopped_cfsd(self):
        self.join_beside(self.stop_cfsd, "udpu")

    @harness.long_only
    def test_beside_a_full_disk(self):
        self.join_beside(self.fill_disk, "udpu")

    @harness.long_only
    def test_beside_a_stopped_cfsd_on_knet(self):
        self.join_beside(self.stop_cfsd, "knet")

    @harness.long_only
    def test_beside_a_full_disk_on_knet(self):
        self.join_beside(self.fill_disk, "knet")

    @harness.long_only
    def test_a_member_that_cannot_fetch_the_file_is_named(self):
        lab = sealed_cluster(self, 3, spare=1)
        lab[1].shell("sed 's/secauth: on/secauth: off/' %s >/run/new; pvecm config apply /run/new" % CONF)
        for node in lab.listed:
            node.stop("totemd")
        for node in lab.listed:
            node.totemd.start()
        assert_one_cluster(lab, lab.listed)
        self.stop_cfsd()
        self.assertIn("node3 would not get the new corosync.conf", refused(lab[4], "add", "node1"))
        self.assertEqual(version_of(lab[1].read(SHARED_CONF)), 2)
        self.assertEqual(lab[4].run("ls", "-A", "/etc/corosync"), "")


class Votes(ClusterTest):
    def test_refusals_and_an_override_that_outlives_a_removal(self):
        lab = sealed_cluster(self, 3, token=1000)
        for option in ("two_node: 1", "expected_votes: 3"):
            lab[1].shell("sed 's/provider: .*/%s/' %s >/run/new" % (option, CONF))
            self.assertRegex(refused(lab[1], "config", "apply", "/run/new", "-force"),
                             "(?s)provider: corosync_votequorum.*Nothing was changed")
        lab[3].stop()
        lab.wait_members([1, 2], 20)
        lab[1].shell(r"sed 's/nodeid: 3/&\n    quorum_votes: 2/' %s >/run/new" % CONF)
        self.assertIn("only 2 of 4 votes. Missing: node3", refused(lab[1], "config", "apply", "/run/new"))
        self.assertIn("Missing: node3", refused(lab[1], "delnode", "node2"))
        self.assertEqual(version_of(lab[1].read(SHARED_CONF)), 1)

        lab[2].stop()
        lab.wait_members([1], 20, quorate=False)
        lab[1].pvecm("expected", "1", "-yes")
        lab[1].pvecm("delnode", "node3")
        lab[1].pvecm("delnode", "node2")
        assert_one_cluster(lab, [1])


@harness.long_only
class Move(ClusterTest):
    MOVE = ["link", "move", "0", *addresses(1, 3)]

    def move_and_cut(self, version, transport="udpu"):
        """Starts the move, and cuts node 3 off once it has stored `version`."""
        lab = sealed_cluster(self, 3, networks=2, transport=transport)
        moving = lab[1].popen("pvecm", *self.MOVE)
        lab[3].succeed("timeout", "60", "sh", "-c",
                       "until grep -q 'config_version: %d' %s; do sleep 0.02; done" % (version, CONF))
        lab.partition([1, 2], [3])
        return moving

    def assert_moved(self):
        self.assertNotIn("ring7", self.lab[1].read(SHARED_CONF))
        self.lab.lab("network", "0", "blackout")
        assert_one_cluster(self.lab, self.lab.listed)

    def short_cut(self, transport):
        moving = self.move_and_cut(2, transport)
        with self.assertRaises(subprocess.TimeoutExpired):
            moving.wait(12)
        self.lab.heal()
        said = moving.communicate(timeout=90)[0]
        self.assertEqual(moving.returncode, 0, said)
        self.assert_moved()

    def test_it_waits_for_a_node_that_is_cut_off(self):
        self.short_cut("udpu")

    def test_it_waits_on_knet(self):
        self.short_cut("knet")

    def long_cut(self, version, outcome):
        moving = self.move_and_cut(version)
        self.assertRegex(moving.communicate(timeout=120)[0], "(?s)node3 is offline.*" + outcome)
        self.assertEqual(moving.returncode, 255)
        self.lab.heal()
        assert_one_cluster(self.lab, self.lab.listed)
        self.lab[2].pvecm(*self.MOVE)
        self.assert_moved()

    def test_the_first_step_is_undone_if_the_node_stays_away(self):
        self.long_cut(2, "was undone")

    def test_it_stops_after_the_second_step_if_the_node_stays_away(self):
        self.long_cut(3, "Repeat the command")

    def test_a_node_with_a_full_disk_keeps_its_way_back(self):
        lab = sealed_cluster(self, 3, networks=2)
        changes.fill_disk(lab[3])
        self.assertRegex(refused(lab[1], *self.MOVE), "(?s)node3.*was undone")
        lab[3].kill()
        changes.free_disk(lab[3])
        lab[3].start()
        assert_one_cluster(lab, lab.listed)

    def test_the_key_stays_if_a_node_cannot_store_the_new_one(self):
        lab = sealed_cluster(self, 3)
        changes.fill_disk(lab[3])
        self.assertRegex(refused(lab[1], "rotate-key"), "(?s)node3.*The key was not changed")
        for node in lab.listed:
            self.assertEqual(node.shell("cat %s*" % KEY), "quorate test key " * 16)


class Override(ClusterTest):
    def test_a_script_can_write_right_after_it(self):
        lab = sealed_cluster(self, 3)
        for node in 2, 3:
            lab[node].kill("totemd", "cfsd")
        lab.wait_members([1], 60, quorate=False)
        # For the first 3 s of a ring, cfsd would make the write wait.
        lab[1].shell("sleep 4; pvecm expected 1 -yes; echo written >/etc/pve/note")
        self.assertEqual(lab[1].shell("cat /etc/pve/note"), "written\n")


@harness.long_only
class Device(ClusterTest):
    def start_with_device(self):
        lab = sealed_cluster(self, 2, spare=1)
        changes.install_device_programs(lab)
        changes.start_arbiter(lab[3])
        lab[1].pvecm("qdevice", "setup", "10.99.0.3")
        return lab

    def kill_node_2(self):
        self.lab[2].kill("corosync-qdevice", "cfsd", "totemd")
        self.lab.wait_members([1], 60)
        self.lab.wait_writable([1])

    def assert_no_device(self, nodes):
        assert_one_cluster(self.lab, nodes)
        for node in nodes:
            self.lab[node].shell("if grep device %s || ls /etc/corosync/qdevice; then exit 1; fi" % CONF)
            self.assertFalse(self.lab[node].runs("corosync-qdevic"))

    def test_a_dead_node_and_then_the_device_are_removed(self):
        lab = self.start_with_device()
        self.kill_node_2()
        lab[1].pvecm("delnode", "node2")
        lab[1].pvecm("qdevice", "remove")
        self.assert_no_device([1])

    def test_a_live_node_and_then_the_device_are_removed(self):
        lab = self.start_with_device()
        lab[1].pvecm("delnode", "node2")
        lab[1].pvecm("qdevice", "remove")
        self.assert_no_device([1])

    def test_the_device_is_removed_while_a_node_is_dead(self):
        lab = self.start_with_device()
        self.kill_node_2()
        self.assertIn("If node2 is switched off, or has run 'pvecm leave', run: pvecm qdevice remove -yes",
                      refused(self.lab[1], "qdevice", "remove"))
        lab[1].shell("grep -q device %s; echo still >/etc/pve/written" % SHARED_CONF)
        self.assertTrue(killed_at(lab[1], "rmdir", 1, "qdevice", "remove", "-yes"))
        lab[1].pvecm("qdevice", "remove", "-yes")
        self.assert_no_device([1])
        lab[2].start()
        assert_one_cluster(self.lab, [1, 2])
        lab[2].pvecm("qdevice", "remove")
        self.assert_no_device([1, 2])

    def test_a_single_node_gets_rid_of_a_dead_device(self):
        lab = self.start_with_device()
        lab[1].pvecm("delnode", "node2")
        lab[1].stop("corosync-qdevice")
        lab.wait_members([1], 60, quorate=False)
        status, _, err = lab[1].attempt("pvecm", "expected", "1", "-yes")
        self.assertEqual(status, 1)
        self.assertIn("pvecm qdevice remove", err)
        # There is no second rename if cfsd brings the host's file into /etc/pve first.
        if killed_at(lab[1], "rename", 2, "qdevice", "remove"):
            lab[1].pvecm("qdevice", "remove")
        self.assert_no_device([1])

    def test_two_survivors_get_rid_of_a_dead_device(self):
        lab = sealed_cluster(self, 3)
        changes.install_device_programs(lab)
        changes.start_arbiter(lab[3])
        lab[1].pvecm("qdevice", "setup", "10.99.0.3", "-force")
        lab[3].kill("corosync-qnetd", "corosync-qdevice", "totemd", "cfsd")
        lab.wait_members([1, 2], 90, quorate=False)
        self.assertIn("If node3 is switched off", refused(lab[1], "qdevice", "remove"))
        self.assertNotIn("writing to", lab[1].shell("cat /var/log/corosync/cfsd.log"))
        self.assertTrue(killed_at(lab[1], "mkdir", 1, "qdevice", "remove", "-yes"))
        lab[1].shell("test -d /etc/corosync/qdevice && ! grep device " + CONF)  # half done
        lab[1].pvecm("qdevice", "remove", "-yes")
        self.assert_no_device([1, 2])
        changes.start_arbiter(lab[3])
        lab[3].start()
        assert_one_cluster(lab, [1, 2, 3])

    def test_setup_and_removal_are_killed_after_each_step(self):
        lab = sealed_cluster(self, 2, spare=1)
        changes.install_device_programs(lab)
        changes.start_arbiter(lab[3])
        # With the certificates made, with the file written, and with the daemons started or stopped.
        for calls, count in (("rename", 1), ("rmdir", 1), ("rmdir", 2)):
            for words in (["qdevice", "setup", "10.99.0.3"], ["qdevice", "remove"]):
                self.assertTrue(killed_at(lab[1], calls, count, *words))
                lab[1].pvecm(*words)
                self.assertRegex(lab[2].succeed("pvecm", "status"), "Total votes: +%d" % len(words))
            self.assert_no_device([1, 2])


@harness.long_only
class Killed(ClusterTest):
    def finish(self, *words):
        self.lab[1].pvecm(*words)
        assert_one_cluster(self.lab, self.lab.listed)
        self.assertEqual(self.lab[2].shell("ls /etc/pve/priv/lock"), "")

    def test_link_move(self):
        lab = sealed_cluster(self, 2, networks=2)
        # A step ends by releasing the file's lock, and the command by releasing its own.
        for count in range(1, 5):
            words = ["link", "move", "0", *addresses(count % 2, 2)]
            self.assertTrue(killed_at(lab[1], "rmdir", count, *words))
            self.finish(*words)
            text = lab[2].read(CONF)
            self.assertEqual((version_of(text), text.count("_addr: 10.99.%d." % (count % 2))), (1 + 3 * count, 2))

    def test_link_add_link_remove_and_config_apply(self):
        lab = sealed_cluster(self, 2, networks=2)
        for token, (calls, count) in enumerate((("rename", 1), ("rmdir", 1), ("rmdir", 2)), 4000):
            for words, lines in ((["link", "add", "1", *addresses(1, 2)], 2), (["link", "remove", "1"], 0)):
                self.assertTrue(killed_at(lab[1], calls, count, *words))
                self.finish(*words)
                self.assertEqual(lab[2].read(CONF).count("ring1_addr"), lines)
            lab[1].shell("sed 's/token: .*/token: %d/' %s >/run/new" % (token, CONF))
            self.assertTrue(killed_at(lab[1], calls, count, "config", "apply", "/run/new"))
            self.finish("config", "apply", "/run/new")
            self.assertIn("= %d" % token, lab[2].succeed("totemctl", "cmap", "-g", "totem.token"))
        self.assertIn("does not exist", refused(lab[1], "link", "remove", "1"))

    def test_addresses_that_do_not_work_are_taken_back_by_the_next_run(self):
        lab = sealed_cluster(self, 2, networks=2)
        for verb, link in (("add", "1"), ("move", "0")):
            words = ["link", verb, link, "node1=10.99.1.1", "node2=10.99.1.9"]
            self.assertTrue(killed_at(lab[1], "rmdir", 1, *words))
            self.assertRegex(refused(lab[1], *words), "(?s)do not reach node2.*was undone")
            assert_one_cluster(lab, lab.listed)
            self.assertNotIn("10.99.1.", lab[2].read(CONF))

    def test_rotate_key(self):
        lab = sealed_cluster(self, 2)
        count = 1
        keys = {lab[1].run("sha1sum", KEY)}
        # Each request to a node is one system call.
        while killed_at(lab[1], "sendto", count, "rotate-key"):
            self.finish("rotate-key")
            now = {node.shell("sha1sum %s*" % KEY) for node in lab.listed}
            self.assertEqual([key.count("\n") for key in now - keys], [1])
            keys |= now
            count += 1
        self.assertGreater(count, 12)


@harness.long_only
class JoinBesideADeadNode(ClusterTest):
    def refused_until_an_override(self, count, option, reason):
        lab = sealed_cluster(self, count, spare=1, quorum="%s: 1\n" % option)
        rest = lab.listed[1:]
        lab[1].kill()
        assert_one_cluster(lab, rest)
        self.assertRegex(refused(lab[count + 1], "add", "node2"), reason + ".*Missing: node1.*pvecm expected")
        self.assertEqual(version_of(lab[2].read(SHARED_CONF)), 1)
        assert_one_cluster(lab, rest)
        lab[2].pvecm("expected", str(len(rest)), "-yes")
        lab[count + 1].pvecm("add", "node2")
        assert_one_cluster(lab, rest + [count + 1])

    def test_two_node(self):
        self.refused_until_an_override(2, "two_node", "would be read-only")

    def test_wait_for_all(self):
        self.refused_until_an_override(3, "wait_for_all", "wait_for_all")


class ApplyAndLocks(ClusterTest):
    def test_a_file_from_before_the_change_that_it_waited_for_is_refused(self):
        lab = sealed_cluster(self, 2, spare=1)
        lab[2].shell("sed 's/token:.*/token: 4000/' %s >/run/new" % CONF)
        # Behind a shell, since nsenter stops when its child does.
        joining = lab[3].popen("sh", "-c", "sh -c 'echo $$; exec pvecm add node1'; exit $?")
        pid = joining.stdout.readline().strip()
        self.assertTrue(any("Request addition" in line for line in joining.stdout))
        lab[3].run("kill", "-STOP", pid)
        applying = lab[2].popen("pvecm", "config", "apply", "/run/new")
        self.assertIn("trying to acquire", applying.stdout.readline())
        lab[3].run("kill", "-CONT", pid)
        self.assertRegex(applying.communicate(timeout=90)[0], "(?s)node3: removed.*another change ran meanwhile")
        self.assertEqual((applying.returncode, joining.wait(60)), (255, 0))
        assert_one_cluster(lab, [1, 2, 3])

    def test_a_node_does_not_wait_for_its_own_locks_after_a_power_cut(self):
        lab = sealed_cluster(self, 1)
        self.assertTrue(killed_at(lab[1], "/^rename", 1, "config", "apply", CONF))
        lab[1].kill()
        lab[1].shell("rm /run/pvecm.lock*")
        lab[1].start()
        lab.wait_writable([1])
        self.assertEqual(lab[1].shell("ls /etc/pve/priv/lock"), "file-corosync_conf\nnodelist\n")
        self.assertNotIn("trying to acquire", lab[1].shell("pvecm config apply %s 2>&1" % CONF))
        self.assertEqual(lab[1].shell("ls /etc/pve/priv/lock; find /var/lib/pve-cluster -name '.held*'"), "")


if __name__ == "__main__":
    unittest.main()
