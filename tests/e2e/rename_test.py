#!/usr/bin/env python3
"""pvecm rename on real daemons, also with a power cut after each step, and what delnode lists.

guide_test.py runs it from the package under systemd. QUORATE_CUTS=3,7 boots only from these cuts.
"""

import json
import os
import re
import sys
import unittest
from collections.abc import Iterable
from typing import Any

import changes
import harness
import health_lab
import power_cuts
from harness import long_only, wait_for
from health_lab import explanation, health_cluster, kind_of, ongoing, systemctl, until, wait_healthy
from lab import ClusterTest
from machines import CONF, SHARED_CONF, TOOLS
from rename_lab import FILES, KNET, MORE_FILES, NEW, OLD, QNETD, EveryStepRecorder, NamingPower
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


class Renaming(ClusterTest):
    def build(self, count: int, device: bool = False, files: dict[str, str] = FILES) -> None:
        """A count of 1 is machine 2 in no cluster."""
        lab = health_cluster(self, count if count > 1 else 0, 2 if count == 1 else int(device), 2, KNET, daemons=())
        lab.listed = lab.listed or [lab[2]]
        self.running = lab.listed + [QNETD] * device
        self.files = files
        changes.install_device_programs(lab)
        for machine in self.running:
            lab[machine].shell("mount -o remount,size=256m %s; hostname >/etc/hostname" % changes.DISK)
        self.power = NamingPower(lab)
        self.prepare_programs()
        self.power.boot(*self.running)
        lab.wait_writable(lab.listed, 90)
        for node in lab.listed:
            node.pvecm("updatecerts")
        if device:
            changes.start_arbiter(lab[QNETD])
            lab[1].pvecm("qdevice", "setup", lab[QNETD].address())
        self.start_proxmox()
        for path, text in files.items():
            lab[2].succeed("sh", "-ec", 'mkdir -p "${0%/*}"; cat >"$0"', "/etc/pve/" + path.replace("NAME", OLD),
                           typed=text.replace("NAME", OLD))
        self.wait_healthy()

    def prepare_programs(self) -> None:
        """For a test that runs other programs than this build's."""

    def start_proxmox(self) -> None:
        """What its services write at boot."""
        self.lab[2].shell("cd /etc/pve/nodes; mkdir -p $(hostname)/{lxc,qemu-server}; cd $(hostname); "
                          "test -e pve-ssl.pem || hostname | tee pve-ssl.pem >lrm_status")

    def explain(self, node: int) -> health_lab.Json:
        """A node in no cluster has a list only while it has a problem."""
        _, out, err = self.lab[node].attempt("pvecm", "explain", "-json", "-last", "0")
        if len(self.lab.listed) == 1 and "is this node part of a cluster?" in err:
            return {"problems": [], "warnings": []}
        return dict(json.loads(out))

    def wait_healthy(self) -> None:
        wait_healthy(self.lab, ask=self.explain)

    def findings(self, node: int) -> dict[str, Any]:
        return {kind_of(each): each for each in ongoing(self.explain(node))
                if each["cause"] not in health_lab.OF_THE_MACHINE}

    def wait_cluster(self) -> None:
        if len(self.lab.listed) > 1:
            self.lab.wait_members(self.lab.listed, 120)
        self.lab.wait_writable(self.lab.listed, 120)

    def reboot(self) -> None:
        systemctl(self.lab[2], "stop", "corosync-qdevice", "totemd", "cfsd")
        self.power.cut(2)
        self.power.boot(2)
        self.wait_cluster()

    def guests(self, node: int) -> list[str]:
        """The paths of their files."""
        return sorted(self.lab[node].shell("cd /etc/pve/nodes; find * -name '*.conf'").split())

    def assert_files(self, name: str, nodes: Iterable[int]) -> None:
        for node in nodes:
            wait_for("the guests on node%d"
                     % node, lambda: self.guests(node) == [name + "/lxc/201.conf", name + "/qemu-server/200.conf"], 30)
            for path, text in self.files.items():
                with open(self.power.roots[node] + "/etc/pve/" + path.replace("NAME", name), newline="") as file:
                    self.assertEqual(file.read(), text.replace("NAME", name), path)
            listed = json.loads(self.power.read(node, "/etc/pve/.vmlist"))["ids"]
            self.assertEqual({vmid: guest["node"] for vmid, guest in listed.items()}, {"200": name, "201": name})

    def assert_named(self, name: str) -> None:
        """After the reboot, everything has that name, and nothing is wrong."""
        lab = self.lab
        self.assert_files(name, lab.listed)
        self.assertEqual(lab[2].shell("hostname; ls /etc/pve/qemu-server/; getent hosts 10.99.0.2").split()[:4],
                         [name, "200.conf", "10.99.0.2", name])
        self.assertEqual(sorted(lab[2].shell("ls /etc/pve/nodes").split()),
                         sorted(name if node == 2 else "node%d" % node for node in lab.listed))
        self.assertNotRegex(self.power.read(2, "/etc/pve/local/pve-ssl.pem"), "^(?!%s$)." % name)
        for node in lab.listed if len(lab.listed) > 1 else ():
            wait_for("one corosync.conf", lambda: self.power.read(node, CONF) == self.power.read(node, SHARED_CONF), 60)
            self.assertIn("    name: %s\n    nodeid: 2\n" % name, self.power.read(node, CONF))
            self.assertEqual(self.power.read_json(node, "/etc/pve/.members")["nodelist"][name]["id"], 2)

    def ring_ids(self):
        return [re.search("Ring ID:.*", node.shell("totemctl quorum -s"))[0]
                for node in self.lab.listed if len(self.lab.listed) > 1]

    def rename(self, *words):
        """Until the reboot, the ring stays and the first node can write."""
        rings = self.ring_ids()
        self.lab.listed[0].run("rm", "-f", "/run/enough")
        writer = self.lab.listed[0].popen("bash", "-c", WRITER)
        said = self.lab[2].succeed("pvecm", "rename", *words, "-yes")
        self.assert_files(words[0], self.lab.listed)
        self.lab.listed[0].run("touch", "/run/enough")
        self.assertRegex(self.power.finish(writer), r"\Adone \d+\n\Z")
        self.assertEqual(self.ring_ids(), rings)
        return said

    def refused(self, *words):
        before = self.lab[2].shell(STATE)
        status, out, err = self.lab[2].attempt("pvecm", "rename", *words, "-yes")
        self.assertEqual((status, out), (255, ""), err)
        self.assertEqual(self.lab[2].shell(STATE), before)
        return err

    def finish(self, name):
        self.reboot()
        self.assert_named(name)
        self.wait_healthy()


class Rename(Renaming):
    def test_three_nodes(self):
        self.build(3, files=FILES | MORE_FILES)
        lab = self.lab
        container = lab[2].popen(sys.executable, "-c", CONTAINER)
        container.stdout.readline()
        self.assertIn("These guests run on this node: 201.", self.refused(NEW))
        lab[2].run("sh", "-c", "kill $(ss -Hxlp | sed -n 's/.*lxc.*pid=\\([0-9]*\\).*/\\1/p')")
        self.power.finish(container)
        self.assertIn("Another node is named node3", self.refused("Node3"))

        lab[2].shell("printf 'graphite: g\\n\\tserver node2.lan\\n' >/etc/pve/status.cfg")
        said = self.rename(NEW)
        self.assertIn("/etc/pve/storage.cfg:4: nodes node2-b,node2 (in node2)", said)
        self.assertRegex(said, r"still have the old name.*\n  /etc/pve/status.cfg:2: server node2.lan\n"
                               r"  /etc/hosts:\d+: 10.99.0.2 alpha node2\n")
        self.assertEqual(list(self.findings(2)), ["renamed/reboot"])
        self.assertIn("so reboot it", lab[2].attempt("pvecm", "status")[2])
        self.assertIn("already named alpha", lab[2].succeed("pvecm", "rename", NEW))
        backup = re.search(r"backup of /etc/pve to (\S+)\.\n", said)[1]
        lab[2].shell("pvecm restore %s -yes -to /run/old; test -s /run/old/nodes/node2/pve-ssl.pem" % backup)
        self.assertIn("node2-b,node2", lab[1].succeed("pvecm", "diff", "storage.cfg"))
        self.finish(NEW)

        self.power.cut(2)
        lab.wait_members([1, 3], 60)
        question = [("files, including the configuration of the guests 200, 201?", "no")]
        lab[1].succeed(sys.executable, "-c", EXPECT, json.dumps(question), "pvecm", "delnode", NEW)
        for command in ("delnode", NEW, "-purge"), ("delnode", NEW):
            status, out, err = lab[1].attempt("pvecm", *command)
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
            self.assertRegex(self.lab[2].succeed("pvecm", "status"), r"Total votes: +3")

    @long_only
    def test_a_node_in_no_cluster_at_a_terminal(self):
        self.build(1)
        self.lab[2].shell("sed -i '2i [[ $1 == reboot ]] && exec touch /run/rebooting' %s/systemctl" % TOOLS)
        steps = [("Rename node2 to alpha?", "yes"), ("Reboot it now?", "yes")]
        self.lab[2].succeed(sys.executable, "-c", EXPECT, json.dumps(steps), "pvecm", "rename", NEW)
        self.lab[2].run("test", "-e", "/run/rebooting")
        self.lab[2].shell("mkdir -p /etc/pve/nodes/node2/qemu-server")  # as each call of qm does
        self.assertEqual(list(self.findings(2))[:1], ["renamed/reboot"])
        self.lab[2].shell("rm -r /etc/pve/nodes/node2")
        self.assertIn("Run: pvecm rename other -from alpha", self.refused("other"))
        self.finish(NEW)

    @long_only
    def test_what_would_stop_a_later_step_is_refused_first(self):
        self.build(1)
        lab, longer = self.lab, "a-much-longer-name"
        lab[2].shell("(echo acl:1:/nodes/node2:anna@pve:PVEAdmin:; yes '#') | head -c 1048570 >/etc/pve/user.cfg")
        self.assertIn("user.cfg would have 1048583 bytes", self.refused(longer))
        lab[2].shell("rm /etc/pve/user.cfg; mount --bind /etc/hosts /etc/hosts")
        self.assertIn("/etc/hosts cannot be replaced: it is a mount point", self.refused(NEW))
        lab[2].shell("umount /etc/hosts; mkdir -p /etc/pve/priv/lock/file-storage_cfg")
        status, _, err = lab[2].attempt("pvecm", "rename", NEW, "-yes")
        self.assertEqual((status, "Nothing was changed" in err), (255, True), err)
        self.assert_files(OLD, [2])
        lab[2].shell("rmdir /etc/pve/priv/lock/file-storage_cfg")
        deep = "cd /etc/pve/nodes/node2; for _ in {1..16}; do mkdir %s; cd %s; done" % (("d" * 254,) * 2)
        lab[2].shell(deep)
        self.assertIn("would be too long", lab[2].attempt("pvecm", "rename", longer, "-yes")[2])
        self.assert_files(OLD, [2])

    @long_only
    def test_a_node_in_no_cluster_that_was_renamed_by_hand(self):
        self.build(1)
        self.lab[2].shell("sed -i s/node2/alpha/ /etc/hostname /etc/hosts")
        self.reboot()
        self.start_proxmox()
        self.assertIn("run: pvecm rename alpha -from node2", self.refused(NEW))
        self.rename(NEW, "-from", OLD)
        self.finish(NEW)

    @long_only
    def test_a_member_that_is_off_gets_the_name_later(self):
        self.build(3)
        self.power.cut(3)
        self.lab.listed = self.lab.each([1, 2])
        self.wait_cluster()
        self.assertIn("no quorum while this one reboots", self.rename(NEW))
        self.power.boot(3)
        self.lab.listed = self.lab.each([1, 2, 3])
        self.wait_cluster()
        self.finish(NEW)

    @long_only
    def test_a_host_that_was_renamed_beforehand(self):
        self.build(3)
        self.lab[2].shell("sed -i s/node2/alpha/ /etc/hostname /etc/hosts")
        self.reboot()
        self.start_proxmox()
        self.assertEqual(self.findings(2)["renamed"]["remedy"]["steps"][0]["command"], "pvecm rename alpha")
        self.rename(NEW)
        self.assertEqual(self.power.read(2, "/etc/pve/local/pve-ssl.pem"), "alpha\n")
        self.finish(NEW)

    @long_only
    def test_an_interrupted_rename_is_undone(self):
        self.build(3)
        self.lab[1].shell("mkdir -p /etc/pve/corosync.conf.pvecm-new/full")  # so the write of its draft fails
        status, _, err = self.lab[2].attempt("pvecm", "rename", NEW, "-yes")
        self.assertEqual(status, 255, err)
        self.assertIn("To finish it, run: pvecm rename alpha -from node2", err)
        self.assertNotIn("name: node2", self.power.read(2, CONF))
        self.lab[1].shell("rm -r /etc/pve/corosync.conf.pvecm-new")
        self.assertIn("pvecm rename node2 -from alpha", self.refused(OLD))
        self.rename(OLD, "-from", NEW)
        self.finish(OLD)


class BesideTheLastRelease(Renaming):
    def prepare_programs(self):
        for program in "totemd", "cfsd", "pvecm":
            self.lab[1].shell("ln -sf %s/%s %s" % (harness.released(), program, TOOLS))

    def wait_healthy(self):
        for node in self.lab.listed:
            until(self.lab[node],
                  "no problem", lambda: all(kind.startswith("mixed_releases") for kind in self.findings(node)), 90)

    @long_only
    def test_a_member_runs_the_release(self):
        self.build(3, files=FILES | MORE_FILES)
        self.assertEqual(self.lab[1].shell("readlink /proc/$(</run/cfsd.pid)/exe").strip(),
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
        for node in lab.listed:
            self.assertEqual(sorted(path.split("/", 1)[1] for path in self.guests(node)),
                             ["lxc/201.conf", "qemu-server/200.conf"])
            for name in cut.acknowledged:
                self.assertEqual(self.power.read(node, power_cuts.WRITTEN + "/" + name), name + "\n")
        if proxmox:
            self.start_proxmox()
        if cut.disks[2]["/etc/hostname"].content != b"alpha\n" or "/etc/hostname.pvecm-new" in cut.disks[2]:
            wait_for("the advice", lambda: list(self.findings(2))[:1] == ["renamed/unfinished"], 60)
            (step,) = self.findings(2)["renamed/unfinished"]["remedy"]["steps"]
            self.assertIn(step["command"], explanation(lab[2]))
            lab[2].shell(step["command"] + " -yes")
            self.assertEqual("renamed/reboot" in self.findings(2), lab[2].shell("hostname") != NEW + "\n")
            self.reboot()
        self.assert_named(NEW)
        self.wait_healthy()

    def play(self, count, device=False, renamed_host=False):
        self.build(count, device)
        if renamed_host:
            self.lab[2].shell("echo alpha >/etc/hostname")
            self.reboot()
            self.start_proxmox()
        # With both directories, the files move one by one.
        self.lab[2].shell("mkdir -p " + power_cuts.WRITTEN + " /etc/pve/nodes/alpha/lxc" * device)
        cuts = EveryStepRecorder(self.power, self.lab.listed[0]).record(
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
