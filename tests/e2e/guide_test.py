#!/usr/bin/env python3
"""The guide from top to bottom, as it is written, with the package on machines that systemd has booted."""

import json
import os
import re
import shutil
import sys
import unittest

import booted_machines
import harness
import machines
from guide_steps import follow
from harness import wait_for

sys.path.append(os.path.join(harness.SOURCE, "tests", "docs"))
import shown  # noqa: E402

# The files of the node that is renamed, and those that name it. NAME stands for its name.
NAMED_FILES = {
    "nodes/NAME/qemu-server/200.conf": "scsi0: tank:vm-200-disk-0\n",
    "nodes/NAME/lxc/201.conf": "hostname: node2\n",
    "nodes/NAME/config": "description: kept\n",
    "nodes/NAME/priv/own/key": "secret\n",
    "storage.cfg": "zfspool: tank\n\tpool node2\n\tcontent images\n\tnodes node2-b,NAME\n",
    "ha/rules.cfg": "node-affinity: home\n\tnodes NAME:2,node1:1\n\tresources vm:200\n",
    "jobs.cfg": "vzdump: nightly\n\tnode NAME\n\tall 1\n",
}
# It needs a fourth machine, and has a case of its own.
WITH_DEVICE = "Change a cluster that has a quorum device"
# It ends with a node of another name, and has a case of its own too.
RENAME = "Rename a node"


@harness.long_only
class Guide(booted_machines.BootedTest):
    """What happens to the cluster between the commands is in the methods before_SECTION and after_SECTION."""

    def test_every_section(self):
        self.lab = self.booted(3, networks=3)
        hooks = {name for name in dir(self) if name.startswith(("before_", "after_"))}
        for heading, text in shown.sections(shown.read(shown.GUIDE)).items():
            if heading in (WITH_DEVICE, RENAME):
                continue
            before, after = (when + heading.lower().replace(" ", "_") for when in ("before_", "after_"))
            hooks -= {before, after}
            getattr(self, before, lambda: None)()
            self.follow_all(text)
            getattr(self, after, lambda: None)()
        self.assertEqual(hooks, set(), "the guide has no such sections")

    def test_the_section_with_a_quorum_device(self):
        lab = self.lab = self.booted(4)
        lab.install(nodes=[1, 2, 4])
        lab.form([1, 2])
        sections = shown.sections(shown.read(shown.GUIDE))
        self.follow_all(sections["Add a quorum device"])
        lab.shell(3, "systemctl disable --now ssh")
        _, replace, grow, shrink = re.split(r"(?m)^### ", sections[WITH_DEVICE])

        def play(text, machines, flags):
            for step in shown.steps(text):
                follow(self, lab, step, renamed={})
            lab.wait_writable(machines)
            for machine in machines:
                self.assertRegex(lab.pvecm(machine, "status"), r"Total votes: +3\n.*\nFlags: +%s *\n" % flags)
                self.assertNotEqual(lab.unit(machine, "corosync-qdevice"), "failed")

        self.reinstall(2)
        self.wait_whole([1])
        play(replace, [1, 4], "Quorate Qdevice")
        play(grow, [1, 2, 4], "Quorate")
        lab.shell(4, "systemctl stop cfsd totemd")
        play(shrink, [1, 2], "Quorate Qdevice")

    def test_the_section_on_renaming(self):
        lab = self.lab = self.booted(2, networks=2)
        lab.install()
        lab.pvecm(1, "create", "lab", "-start", "-transport", "knet", *lab.links(1))
        lab.pvecm(2, "add", lab.address(1), *lab.links(2))
        lab.shell(2, "sed -i /^10.99.0.4/d /etc/hosts")
        for path, text in NAMED_FILES.items():
            lab.succeed(2, "install", "-D", "/dev/stdin", "/etc/pve/" + path.replace("NAME", "node2"),
                        typed=text.replace("NAME", "node2"))
        with_command, by_hand = re.split(r"(?m)^### ", shown.sections(shown.read(shown.GUIDE))[RENAME])
        self.follow_all(with_command)
        self.assert_named("node4")
        lab.pvecm(2, "rename", "node2", "-yes")
        lab.reboot(2, power_cut=True)
        self.assert_named("node2")
        self.follow_all(by_hand)
        self.assert_named("node4")

    def assert_named(self, name):
        self.wait_whole([1, 2])
        for path, text in NAMED_FILES.items():
            follow(self, self.lab, shown.Step(1, "cat /etc/pve/" + path.replace("NAME", name),
                                              text.replace("NAME", name)))
        self.assertEqual(self.lab.shell(1, "ls /etc/pve/nodes"), "node1\n%s\n" % name)
        guests = json.loads(self.lab.shell(1, "cat /etc/pve/.vmlist"))["ids"]
        self.assertEqual({vmid: guest["node"] for vmid, guest in guests.items()}, {"200": name, "201": name})
        self.assertEqual(self.lab.shell(2, "hostname; ls /etc/pve/qemu-server/"), name + "\n200.conf\n")
        self.assertRegex(self.lab.pvecm(1, "nodes"), r"2 +1 " + name)
        self.assertNotIn('"renamed"', self.lab.attempt(2, "pvecm", "explain", "-json")[1])

    def follow_all(self, text):
        for step in shown.steps(text):
            print("node%d# %s" % (step.node, step.command), flush=True)
            follow(self, self.lab, step)
            self.settle(step)

    def settle(self, step):
        """A reader types more slowly than the other nodes react."""
        if step == shown.Step(2, "systemctl stop cfsd totemd", ""):
            self.wait_alone(3)
        elif step.command.startswith("pvecm conflict keep"):
            self.lab.wait_writable(self.lab.nodes())
            wait_for("saved changes", lambda: "Changes were saved" in self.lab.pvecm(1, "status"), 20)
        elif step.command == "systemctl reboot":
            self.lab.booted[step.node].boot()
            self.lab.enter(step.node)
        elif "/etc/hostname" in step.command:
            self.lab.reboot(step.node)

    def wait_alone(self, node):
        wait_for("node%d alone" % node, lambda: self.lab.files_status(node).get("obstacle") == "no-quorum"
                 and re.search(r"Total votes: +1\b", self.lab.attempt(node, "pvecm", "status")[1]), 30)

    def wait_whole(self, nodes):
        self.lab.wait_members(nodes, 60)
        for node in nodes:
            wait_for("all replicas on node%d" % node, lambda: self.lab.files_status(node).get("synced") == nodes, 60)
        self.lab.wait_writable(nodes)

    def before_install_the_package(self):
        for machine in self.lab.booted.values():
            shutil.copy(booted_machines.packages()["quorate"], machine.path("/tmp"))

    def after_a_first_cluster(self):
        self.wait_whole([1, 2, 3])
        self.assertRegex(self.lab.shell(2, "pvecm status"), r"Nodes: +3")
        harness.wait_text("the journal", lambda: self.lab.shell(1, "journalctl -u corosync"), "Members[3]")

    def after_undo_an_edit(self):
        self.assertEqual(self.lab.shell(1, "cat /etc/pve/hello"), "together again\n")

    def before_all_addresses_have_changed(self):
        for node in self.lab.nodes():
            self.lab.shell(node, "systemctl stop totemd")

    def after_all_addresses_have_changed(self):
        self.wait_whole([1, 2, 3])
        self.assertIn("10.99.1.3", self.lab.shell(2, "cat " + machines.SHARED_CONF))

    def before_quorum_is_lost(self):
        self.lab.shell(3, "echo 'name: guest' >/etc/pve/qemu-server/100.conf")
        self.lab.lab("partition", "1", "2", "3")
        for node in 2, 3:
            self.lab.shell(node, "systemctl stop cfsd totemd")
        self.lab.lab("heal")
        self.wait_alone(1)
        self.assertIn("has no quorum", self.lab.attempt(1, "bash", "-c", "totemctl explain")[1])

    def after_quorum_is_lost(self):
        self.lab.reboot(2)
        self.wait_whole([1, 2])
        self.assertEqual(self.lab.shell(2, "cat /etc/pve/hello"), "alone\n")

    def reinstall(self, node):
        self.lab.shell(node, "dpkg --purge corosync-qdevice quorate\n"
                             "rm -rf /etc/corosync /var/lib/{corosync,pve-cluster}")
        self.lab.install(nodes=[node])

    def before_replace_a_dead_node(self):
        lab = self.lab
        self.old_key = lab.shell(1, "cat %s | sha256sum" % machines.KEY)
        self.reinstall(3)
        lab.shell(3, "rm /etc/ssh/ssh_host_*\n"
                     "ssh-keygen -q -t ed25519 -N '' -f /etc/ssh/ssh_host_ed25519_key; systemctl restart ssh")
        for node in 1, 2:
            lab.shell(node, "ssh-keygen -R node3")
            lab.shell(node, "ssh -o StrictHostKeyChecking=accept-new node3 true")  # the answer at a terminal
        lab.shell(1, "ssh -o StrictHostKeyChecking=accept-new 10.99.0.3 true")
        lab.succeed(3, "sh", "-c", "ssh root@10.99.0.1", typed="true\n")

    def after_replace_a_dead_node(self):
        self.wait_whole([1, 2, 3])
        self.assertEqual(self.lab.shell(3, "cd /etc/pve; cat hello nodes/node1/qemu-server/*"), "alone\nname: guest\n")
        self.assertRegex(self.lab.pvecm(3, "nodes"), r"3 +1 node3 \(local\)")
        self.assertNotEqual(self.lab.shell(3, "cat %s | sha256sum" % machines.KEY), self.old_key)

    def before_two_sides_have_written(self):
        lab = self.lab
        lab.lab("partition", "1", "2", "3")
        for node in 1, 2:
            self.wait_alone(node)
            lab.shell(node, "pvecm expected 1 -yes; pvecm wait-quorum; hostname >/etc/pve/hello")
        lab.lab("heal")
        for node in lab.nodes():
            wait_for("a conflict on node%d" % node, lambda: lab.files_status(node).get("obstacle") == "conflict", 60)

    def after_two_sides_have_written(self):
        self.assertEqual(self.lab.shell(1, "cat /etc/pve/hello /root/saved/hello"), "node1\nnode1\n")

    def before_start_a_node_that_was_off_during_a_change(self):
        self.lab.shell(3, "systemctl stop cfsd totemd")
        self.wait_whole([1, 2])
        self.lab.shell(1, "sed 's/token: 4000/token: 3000/' /etc/pve/corosync.conf >/root/new.conf\n"
                          "pvecm config apply /root/new.conf")

    def after_start_a_node_that_was_off_during_a_change(self):
        self.lab.reboot(3)
        self.wait_whole([1, 2, 3])
        self.assertIn("token: 3000", self.lab.shell(3, "cat " + machines.CONF))

    def before_remove_a_node(self):
        self.lab.shell(3, "systemctl stop cfsd totemd")
        self.wait_whole([1, 2])

    def after_remove_a_node(self):
        self.assertEqual(self.lab.shell(1, "ls /etc/pve/nodes; grep -c nodeid " + machines.CONF), "node1\nnode2\n2\n")

    def after_add_a_quorum_device(self):
        self.assertRegex(self.lab.pvecm(2, "status"), r"Total votes: +3")
        self.replace_a_node_beside_the_device()
        self.lab.shell(1, "pvecm qdevice remove")

    def replace_a_node_beside_the_device(self):
        lab = self.lab
        self.reinstall(2)
        self.wait_whole([1])
        lab.install("corosync-qdevice", [2])
        lab.shell(2, "pvecm add 10.99.0.1 -force -link0 10.99.2.2 -link1 10.99.1.2")
        self.wait_whole([1, 2])
        self.assertRegex(lab.pvecm(2, "status"), r"Total votes: +3")

    def before_rebuild_from_one_survivor(self):
        self.reinstall(2)
        self.wait_alone(1)
        text = re.sub(r" *node {[^}]*node2[^}]*}\n", "", self.lab.shell(1, "cat " + machines.CONF))
        self.lab.succeed(1, "tee", "/root/one.conf", typed=text)

    def after_rebuild_from_one_survivor(self):
        self.wait_whole([1, 2])
        self.assertEqual(self.lab.shell(2, "cat /etc/pve/hello"), "node1\n")

    def after_separate_a_node_without_reinstalling(self):
        self.wait_whole([1])
        self.lab.shell(2, "echo mine >/etc/pve/hello")

    def after_troubleshooting(self):
        self.lab.shell(1, "rm -r /etc/pve/nodes/node1; pvecm updatecerts")
        self.lab.shell(1, "ls /etc/pve/qemu-server/")

    def after_uninstall(self):
        for command in "apt remove quorate", "apt purge quorate":
            self.lab.succeed(1, "sh", "-c", command, typed="y\n")
            self.assertFalse(self.lab.runs(1, "totemd") or self.lab.runs(1, "cfsd"))
            self.lab.shell(1, "ls /var/lib/pve-cluster/cfs.db %s %s" % (machines.CONF, machines.KEY))


if __name__ == "__main__":
    unittest.main()
