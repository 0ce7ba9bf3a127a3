#!/usr/bin/env python3
"""pvecm rename on real daemons, also with a power cut after each step, and what delnode lists.

guide_test.py runs it from the package under systemd. QUORATE_CUTS=3,7 boots only from these cuts.
"""

import json
import os
import re
import sys
import unittest

import harness
import power_cuts
from harness import long_only, wait_for
from machines import CONF, TOOLS
from rename_lab import FILES, MORE_FILES, NEW, OLD, EveryStepRecorder, RenameTest
from scripts import EXPECT

WRITER = """until [[ -e /run/enough ]]; do echo $((++count)) >/etc/pve/mark || echo failed; sleep 0.05; done
    echo done $count"""
STATE = """grep -rs "" /etc/host{s,name*} /etc/corosync; ls -R /etc/pve/nodes /var/lib/pve-cluster
    grep -w version /etc/pve/.status"""
CONTAINER = """import socket, time
listener = socket.socket(socket.AF_UNIX)
listener.bind("\\0/var/lib/lxc/201/command")
listener.listen()
print("running", flush=True)
time.sleep(600)"""


class Renaming(RenameTest):
    def ring_ids(self):
        return [re.search("Ring ID:.*", self.lab.shell(node, "totemctl quorum -s"))[0]
                for node in self.nodes if len(self.nodes) > 1]

    def rename(self, *words):
        """Until the reboot, the ring stays and the first node can write."""
        rings = self.ring_ids()
        self.lab.run(self.nodes[0], "rm", "-f", "/run/enough")
        writer = self.lab.background(self.nodes[0], "bash", "-c", WRITER)
        said = self.lab.pvecm(2, "rename", *words, "-yes")
        self.assert_files(words[0], self.nodes)
        self.lab.run(self.nodes[0], "touch", "/run/enough")
        self.assertRegex(self.power.finish(writer), r"\Adone \d+\n\Z")
        self.assertEqual(self.ring_ids(), rings)
        return said

    def refused(self, *words):
        before = self.lab.shell(2, STATE)
        status, out, err = self.lab.attempt(2, "pvecm", "rename", *words, "-yes")
        self.assertEqual((status, out), (255, ""), err)
        self.assertEqual(self.lab.shell(2, STATE), before)
        return err

    def finish(self, name):
        self.reboot()
        self.assert_named(name)
        self.wait_healthy()


class Rename(Renaming):
    def test_three_nodes(self):
        self.build(3, files=FILES | MORE_FILES)
        lab = self.lab
        container = lab.background(2, sys.executable, "-c", CONTAINER)
        container.stdout.readline()
        self.assertIn("These guests run on this node: 201.", self.refused(NEW))
        lab.run(2, "sh", "-c", "kill $(ss -Hxlp | sed -n 's/.*lxc.*pid=\\([0-9]*\\).*/\\1/p')")
        self.power.finish(container)
        self.assertIn("Another node is named node3", self.refused("Node3"))

        lab.shell(2, "printf 'graphite: g\\n\\tserver node2.lan\\n' >/etc/pve/status.cfg")
        said = self.rename(NEW)
        self.assertIn("/etc/pve/storage.cfg:4: nodes node2-b,node2 (in node2)", said)
        self.assertRegex(said, r"still have the old name.*\n  /etc/pve/status.cfg:2: server node2.lan\n"
                               r"  /etc/hosts:\d+: 10.99.0.2 alpha node2\n")
        self.assertEqual(list(self.findings(2)), ["renamed/reboot"])
        self.assertIn("so reboot it", lab.attempt(2, "pvecm", "status")[2])
        self.assertIn("already named alpha", lab.pvecm(2, "rename", NEW))
        backup = re.search(r"backup of /etc/pve to (\S+)\.\n", said)[1]
        lab.shell(2, "pvecm restore %s -yes -to /run/old; test -s /run/old/nodes/node2/pve-ssl.pem" % backup)
        self.assertIn("node2-b,node2", lab.pvecm(1, "diff", "storage.cfg"))
        self.finish(NEW)

        self.power.cut(2)
        lab.wait_members([1, 3], 60)
        question = [("files, including the configuration of the guests 200, 201?", "no")]
        lab.succeed(1, sys.executable, "-c", EXPECT, json.dumps(question), "pvecm", "delnode", NEW)
        for command in ("delnode", NEW, "-purge"), ("delnode", NEW):
            status, out, err = lab.attempt(1, "pvecm", *command)
            self.assertEqual((status, out), (0 if "-purge" in command else 255, ""), err)
            self.assertCountEqual(re.findall(r"(?m)^  /etc/pve/(\S+):\d+: ", err),
                                  [path for path in self.files if "NAME" not in path], err)
        self.assertEqual(self.power.read(1, "/etc/pve/storage.cfg"), FILES["storage.cfg"].replace("NAME", NEW))

    @long_only
    def test_a_pair_with_a_device_and_back(self):
        self.build(2, device=True)
        self.power.cut(1)
        self.lab.wait_members([2], 90)
        self.lab.wait_writable([2], 90)
        self.assertIn("Start or remove node1", self.refused(NEW))
        self.power.boot(1)
        self.wait_cluster()
        self.wait_healthy()
        for name in NEW, OLD:
            self.rename(name)
            self.finish(name)
            self.assertRegex(self.lab.pvecm(2, "status"), r"Total votes: +3")

    @long_only
    def test_a_node_in_no_cluster_at_a_terminal(self):
        self.build(1)
        self.lab.shell(2, "sed -i '2i [[ $1 == reboot ]] && exec touch /run/rebooting' %s/systemctl" % TOOLS)
        steps = [("Rename node2 to alpha?", "yes"), ("Reboot it now?", "yes")]
        self.lab.succeed(2, sys.executable, "-c", EXPECT, json.dumps(steps), "pvecm", "rename", NEW)
        self.lab.run(2, "test", "-e", "/run/rebooting")
        self.lab.shell(2, "mkdir -p /etc/pve/nodes/node2/qemu-server")  # as each call of qm does
        self.assertEqual(list(self.findings(2))[:1], ["renamed/reboot"])
        self.lab.shell(2, "rm -r /etc/pve/nodes/node2")
        self.assertIn("Run: pvecm rename other -from alpha", self.refused("other"))
        self.finish(NEW)

    @long_only
    def test_what_would_stop_a_later_step_is_refused_first(self):
        self.build(1)
        lab, longer = self.lab, "a-much-longer-name"
        lab.shell(2, "(echo acl:1:/nodes/node2:anna@pve:PVEAdmin:; yes '#') | head -c 1048570 >/etc/pve/user.cfg")
        self.assertIn("user.cfg would have 1048583 bytes", self.refused(longer))
        lab.shell(2, "rm /etc/pve/user.cfg; mount --bind /etc/hosts /etc/hosts")
        self.assertIn("/etc/hosts cannot be replaced: it is a mount point", self.refused(NEW))
        lab.shell(2, "umount /etc/hosts; mkdir -p /etc/pve/priv/lock/file-storage_cfg")
        status, _, err = lab.attempt(2, "pvecm", "rename", NEW, "-yes")
        self.assertEqual((status, "Nothing was changed" in err), (255, True), err)
        self.assert_files(OLD, [2])
        lab.shell(2, "rmdir /etc/pve/priv/lock/file-storage_cfg")
        deep = "cd /etc/pve/nodes/node2; for _ in {1..16}; do mkdir %s; cd %s; done" % (("d" * 254,) * 2)
        lab.shell(2, deep)
        self.assertIn("would be too long", lab.attempt(2, "pvecm", "rename", longer, "-yes")[2])
        self.assert_files(OLD, [2])

    @long_only
    def test_a_node_in_no_cluster_that_was_renamed_by_hand(self):
        self.build(1)
        self.lab.shell(2, "sed -i s/node2/alpha/ /etc/hostname /etc/hosts")
        self.reboot()
        self.start_proxmox()
        self.assertIn("run: pvecm rename alpha -from node2", self.refused(NEW))
        self.rename(NEW, "-from", OLD)
        self.finish(NEW)

    @long_only
    def test_a_member_that_is_off_gets_the_name_later(self):
        self.build(3)
        self.power.cut(3)
        self.nodes = [1, 2]
        self.wait_cluster()
        self.assertIn("no quorum while this one reboots", self.rename(NEW))
        self.power.boot(3)
        self.nodes = [1, 2, 3]
        self.wait_cluster()
        self.finish(NEW)

    @long_only
    def test_a_host_that_was_renamed_beforehand(self):
        self.build(3)
        self.lab.shell(2, "sed -i s/node2/alpha/ /etc/hostname /etc/hosts")
        self.reboot()
        self.start_proxmox()
        self.assertEqual(self.findings(2)["renamed"]["remedy"]["steps"][0]["command"], "pvecm rename alpha")
        self.rename(NEW)
        self.assertEqual(self.power.read(2, "/etc/pve/local/pve-ssl.pem"), "alpha\n")
        self.finish(NEW)

    @long_only
    def test_an_interrupted_rename_is_undone(self):
        self.build(3)
        self.lab.shell(1, "mkdir -p /etc/pve/corosync.conf.pvecm-new/full")  # so the write of its draft fails
        status, _, err = self.lab.attempt(2, "pvecm", "rename", NEW, "-yes")
        self.assertEqual(status, 255, err)
        self.assertIn("To finish it, run: pvecm rename alpha -from node2", err)
        self.assertNotIn("name: node2", self.power.read(2, CONF))
        self.lab.shell(1, "rm -r /etc/pve/corosync.conf.pvecm-new")
        self.assertIn("pvecm rename node2 -from alpha", self.refused(OLD))
        self.rename(OLD, "-from", NEW)
        self.finish(OLD)


class BesideTheLastRelease(Renaming):
    def prepare_programs(self):
        for program in "totemd", "cfsd", "pvecm":
            self.lab.shell(1, "ln -sf %s/%s %s" % (harness.released(), program, TOOLS))

    def wait_healthy(self, nodes=None):
        for node in self.nodes:
            self.until("no problem", node, lambda: all(
                kind.startswith("mixed_releases") for kind in self.findings(node)), 90)

    @long_only
    def test_a_member_runs_the_release(self):
        self.build(3, files=FILES | MORE_FILES)
        self.assertEqual(self.lab.shell(1, "readlink /proc/$(</run/cfsd.pid)/exe").strip(),
                         harness.released() + "/cfsd")
        self.rename(NEW)
        self.finish(NEW)


@long_only
class PowerCuts(Renaming):
    def recover(self, cut, proxmox):
        lab = self.lab
        self.power.load(cut.disks)
        self.power.boot(*self.running)
        self.wait_cluster()
        for node in self.nodes:
            self.assertEqual(sorted(path.split("/", 1)[1] for path in self.guests(node)),
                             ["lxc/201.conf", "qemu-server/200.conf"])
            for name in cut.acknowledged:
                self.assertEqual(self.power.read(node, power_cuts.WRITTEN + "/" + name), name + "\n")
        if proxmox:
            self.start_proxmox()
        if cut.disks[2]["/etc/hostname"].content != b"alpha\n" or "/etc/hostname.pvecm-new" in cut.disks[2]:
            wait_for("the advice", lambda: list(self.findings(2))[:1] == ["renamed/unfinished"], 60)
            (step,) = self.findings(2)["renamed/unfinished"]["remedy"]["steps"]
            self.assertIn(step["command"], self.text(2))
            lab.shell(2, step["command"] + " -yes")
            self.assertEqual("renamed/reboot" in self.findings(2), lab.shell(2, "hostname") != NEW + "\n")
            self.reboot()
        self.assert_named(NEW)
        self.wait_healthy()

    def play(self, count, device=False, renamed_host=False):
        self.build(count, device)
        if renamed_host:
            self.lab.shell(2, "echo alpha >/etc/hostname")
            self.reboot()
            self.start_proxmox()
        # With both directories, the files move one by one.
        self.lab.shell(2, "mkdir -p " + power_cuts.WRITTEN + " /etc/pve/nodes/alpha/lxc" * device)
        cuts = EveryStepRecorder(self.power, self.nodes[0]).record(
            2, "pvecm rename alpha -yes" + " -from node2" * renamed_host)
        if count > 1:
            nameless = next(cut for cut in cuts if b"name: node2" not in cut.disks[2][CONF].content)
            self.assertNotIn(b"name: alpha", nameless.disks[2][CONF].content)
            cuts.append(power_cuts.Cut("only the others got the new file", cuts[-1].disks | {2: nameless.disks[2]},
                                       nameless.acknowledged))
        self.assertGreaterEqual(len(cuts), 9)
        chosen = os.environ.get("QUORATE_CUTS")
        for number, cut in enumerate(cuts, 1):
            if not chosen or str(number) in chosen.split(","):
                print("cut %d of %d, after %s" % (number, len(cuts), cut.after), flush=True)
                with self.subTest(cut=number):
                    self.recover(cut, proxmox=number % 2 == 0)

    def test_three_nodes(self):
        self.play(3)

    def test_a_pair_with_a_device(self):
        self.play(2, device=True)

    def test_a_node_in_no_cluster(self):
        self.play(1)

    def test_a_host_in_no_cluster_that_was_renamed_beforehand(self):
        self.play(1, renamed_host=True)


if __name__ == "__main__":
    unittest.main()
