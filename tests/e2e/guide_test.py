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
from harness import wait_for
from health_lab import wait_healthy
from lab import ClusterTest

sys.path.append(os.path.join(harness.SOURCE, "tests", "docs"))
import shown  # noqa: E402
from guide_steps import follow  # noqa: E402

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
# The same holds for this one.
WITNESS = "Add a witness"
# It ends with a node of another name, and has a case of its own too.
RENAME = "Rename a node"


@harness.long_only
class Guide(ClusterTest):
    """What happens to the cluster between the commands is in the methods before_SECTION and after_SECTION."""

    systemd = True

    def test_every_section(self):
        self.machines(3, networks=3)
        hooks = {name for name in dir(self) if name.startswith(("before_", "after_"))}
        for heading, text in shown.sections(shown.read(shown.GUIDE)).items():
            if heading in (WITH_DEVICE, WITNESS, RENAME):
                continue
            before, after = (when + heading.lower().replace(" ", "_") for when in ("before_", "after_"))
            hooks -= {before, after}
            getattr(self, before, lambda: None)()
            self.follow_all(text)
            getattr(self, after, lambda: None)()
        self.assertEqual(hooks, set(), "the guide has no such sections")

    def test_the_section_with_a_quorum_device(self):
        lab = self.machines(4, networks=1)
        lab.install(nodes=[1, 2, 4])
        lab.form([1, 2])
        sections = shown.sections(shown.read(shown.GUIDE))
        self.follow_all(sections["Add a quorum device"])
        lab[3].shell("systemctl disable --now ssh")
        _, replace, grow, shrink = re.split(r"(?m)^### ", sections[WITH_DEVICE])

        def play(text, machines, flags):
            for step in shown.steps(text):
                follow(self, lab, step, renamed={})
            lab.wait_writable(machines)
            for machine in machines:
                self.assertRegex(lab[machine].succeed("pvecm", "status"),
                                 r"Total votes: +3\n.*\nFlags: +%s *\n" % flags)
                self.assertNotEqual(lab[machine].unit("corosync-qdevice"), "failed")

        self.reinstall(2)
        self.wait_whole([1])
        play(replace, [1, 4], "Quorate Qdevice")
        play(grow, [1, 2, 4], "Quorate")
        lab[4].shell("systemctl stop cfsd totemd")
        play(shrink, [1, 2], "Quorate Qdevice")

    def test_the_section_on_a_witness(self):
        """The witnesses are on one of two links."""
        one, two, three, four = lab = self.machines(4)
        lab.install(nodes=[1, 2])
        one.pvecm("create", "lab", "-start", "-transport", "knet", *one.links())
        two.pvecm("add", one.address(), *two.links())
        one.write("qemu-server/100.conf", "name: guest\n")
        for node in three, four:
            node.shell("ip address flush dev eth1; ip link set eth1 down")
        self.before_install_the_package()
        sections = shown.sections(shown.read(shown.GUIDE))
        add, change_over, replace, remove = re.split(r"(?m)^### ", sections[WITNESS])

        def play(texts, witness):
            for step in shown.steps("".join(texts)):
                follow(self, lab, step, renamed={})
            for node in one, two, *witness:
                wait_for("all replicas", lambda: len(node.status().get("synced", [])) == 2 + len(witness), 60)
            self.assertRegex(two.succeed("pvecm", "status"),
                             r"Total votes: +3\n.*\nFlags: +Quorate %s*\n" % ("" if witness else "Qdevice "))
            self.assertEqual(list(json.loads(one.read(".members"))["nodelist"]), ["node1", "node2"])
            for node in witness:
                self.assertEqual(node.read("nodes/node1/qemu-server/100.conf"), "name: guest\n")
            wait_healthy(lab, [1, 2, *witness])

        play([add], [three])
        self.wipe(3)
        lab.wait_members([1, 2], 60)
        play([replace], [four])
        play([remove, sections["Add a quorum device"]], [])
        play([add, change_over], [three])
        self.assertFalse(any(node.runs("corosync-qdevice") for node in lab))

    def test_the_section_on_renaming(self):
        lab = self.machines(2)
        lab.install()
        lab[1].pvecm("create", "lab", "-start", "-transport", "knet", *lab[1].links())
        lab[2].pvecm("add", lab[1].address(), *lab[2].links())
        lab[2].shell("sed -i /^10.99.0.4/d /etc/hosts")
        for path, text in NAMED_FILES.items():
            lab[2].succeed("install", "-D", "/dev/stdin", "/etc/pve/" + path.replace("NAME", "node2"),
                           typed=text.replace("NAME", "node2"))
        with_command, by_hand = re.split(r"(?m)^### ", shown.sections(shown.read(shown.GUIDE))[RENAME])
        self.follow_all(with_command)
        self.assert_named("node4")
        lab[2].pvecm("rename", "node2", "-yes")
        lab[2].reboot(power_cut=True)
        self.assert_named("node2")
        self.follow_all(by_hand)
        self.assert_named("node4")

    def assert_named(self, name):
        self.wait_whole([1, 2])
        for path, text in NAMED_FILES.items():
            follow(self, self.lab, shown.Step(1, "cat /etc/pve/" + path.replace("NAME", name),
                                              text.replace("NAME", name)))
        self.assertEqual(self.lab[1].shell("ls /etc/pve/nodes"), "node1\n%s\n" % name)
        guests = json.loads(self.lab[1].shell("cat /etc/pve/.vmlist"))["ids"]
        self.assertEqual({vmid: guest["node"] for vmid, guest in guests.items()}, {"200": name, "201": name})
        self.assertEqual(self.lab[2].shell("hostname; ls /etc/pve/qemu-server/"), name + "\n200.conf\n")
        self.assertRegex(self.lab[1].succeed("pvecm", "nodes"), r"2 +1 " + name)
        self.assertNotIn('"renamed"', self.lab[2].attempt("pvecm", "explain", "-json")[1])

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
            self.lab.wait_writable(self.lab)
            wait_for("saved changes", lambda: "Changes were saved" in self.lab[1].succeed("pvecm", "status"), 20)
        elif step.command == "systemctl reboot":
            self.lab[step.node].machine.boot()
            self.lab.enter(step.node)
        elif "/etc/hostname" in step.command:
            self.lab[step.node].reboot()

    def wait_alone(self, node):
        wait_for("node%d alone" % node, lambda: self.lab[node].status().get("obstacle") == "no-quorum"
                 and re.search(r"Total votes: +1\b", self.lab[node].attempt("pvecm", "status")[1]), 30)

    def wait_whole(self, nodes):
        self.lab.wait_members(nodes, 60)
        for node in nodes:
            wait_for("all replicas on node%d" % node, lambda: self.lab[node].status().get("synced") == nodes, 60)
        self.lab.wait_writable(nodes)

    def before_install_the_package(self):
        for node in self.lab:
            shutil.copy(booted_machines.packages()["quorate"], node.machine.path("/tmp"))

    def after_a_first_cluster(self):
        self.wait_whole([1, 2, 3])
        self.assertRegex(self.lab[2].shell("pvecm status"), r"Nodes: +3")
        harness.wait_text("the journal", lambda: self.lab[1].shell("journalctl -u corosync"), "Members[3]")

    def after_undo_an_edit(self):
        self.assertEqual(self.lab[1].shell("cat /etc/pve/hello"), "together again\n")

    def before_all_addresses_have_changed(self):
        for node in self.lab:
            node.shell("systemctl stop totemd")

    def after_all_addresses_have_changed(self):
        self.wait_whole([1, 2, 3])
        self.assertIn("10.99.1.3", self.lab[2].shell("cat " + machines.SHARED_CONF))

    def before_quorum_is_lost(self):
        self.lab[3].shell("echo 'name: guest' >/etc/pve/qemu-server/100.conf")
        self.lab.partition([1], [2], [3])
        for node in 2, 3:
            self.lab[node].shell("systemctl stop cfsd totemd")
        self.lab.heal()
        self.wait_alone(1)
        self.assertIn("has no quorum", self.lab[1].attempt("bash", "-c", "totemctl explain")[1])

    def after_quorum_is_lost(self):
        self.lab[2].reboot()
        self.wait_whole([1, 2])
        self.assertEqual(self.lab[2].shell("cat /etc/pve/hello"), "alone\n")

    def wipe(self, node):
        self.lab[node].shell("dpkg --purge corosync-qdevice quorate\n"
                             "rm -rf /etc/corosync /var/lib/{corosync,pve-cluster}")

    def reinstall(self, node):
        self.wipe(node)
        self.lab.install(nodes=[node])

    def before_replace_a_dead_node(self):
        lab = self.lab
        self.old_key = lab[1].shell("cat %s | sha256sum" % machines.KEY)
        self.reinstall(3)
        lab[3].shell("rm /etc/ssh/ssh_host_*\n"
                     "ssh-keygen -q -t ed25519 -N '' -f /etc/ssh/ssh_host_ed25519_key; systemctl restart ssh")
        for node in 1, 2:
            lab[node].shell("ssh-keygen -R node3")
            lab[node].shell("ssh -o StrictHostKeyChecking=accept-new node3 true")  # the answer at a terminal
        lab[1].shell("ssh -o StrictHostKeyChecking=accept-new 10.99.0.3 true")
        lab[3].succeed("sh", "-c", "ssh root@10.99.0.1", typed="true\n")

    def after_replace_a_dead_node(self):
        self.wait_whole([1, 2, 3])
        self.assertEqual(self.lab[3].shell("cd /etc/pve; cat hello nodes/node1/qemu-server/*"), "alone\nname: guest\n")
        self.assertRegex(self.lab[3].succeed("pvecm", "nodes"), r"3 +1 node3 \(local\)")
        self.assertNotEqual(self.lab[3].shell("cat %s | sha256sum" % machines.KEY), self.old_key)

    def before_two_sides_have_written(self):
        lab = self.lab
        lab.partition([1], [2], [3])
        for node in 1, 2:
            self.wait_alone(node)
            lab[node].shell("pvecm expected 1 -yes; pvecm wait-quorum; hostname >/etc/pve/hello")
        lab.heal()
        for node in lab:
            wait_for("a conflict on node%d" % node, lambda: node.status().get("obstacle") == "conflict", 60)

    def after_two_sides_have_written(self):
        self.assertEqual(self.lab[1].shell("cat /etc/pve/hello /root/saved/hello"), "node1\nnode1\n")

    def before_start_a_node_that_was_off_during_a_change(self):
        self.lab[3].shell("systemctl stop cfsd totemd")
        self.wait_whole([1, 2])
        self.lab[1].shell("sed 's/token: 4000/token: 3000/' /etc/pve/corosync.conf >/root/new.conf\n"
                          "pvecm config apply /root/new.conf")

    def after_start_a_node_that_was_off_during_a_change(self):
        self.lab[3].reboot()
        self.wait_whole([1, 2, 3])
        self.assertIn("token: 3000", self.lab[3].shell("cat " + machines.CONF))

    def before_remove_a_node(self):
        self.lab[3].shell("systemctl stop cfsd totemd")
        self.wait_whole([1, 2])

    def after_remove_a_node(self):
        self.assertEqual(self.lab[1].shell("ls /etc/pve/nodes; grep -c nodeid " + machines.CONF), "node1\nnode2\n2\n")

    def after_add_a_quorum_device(self):
        self.assertRegex(self.lab[2].succeed("pvecm", "status"), r"Total votes: +3")
        self.replace_a_node_beside_the_device()
        self.lab[1].shell("pvecm qdevice remove")

    def replace_a_node_beside_the_device(self):
        lab = self.lab
        self.reinstall(2)
        self.wait_whole([1])
        lab.install("corosync-qdevice", [2])
        lab[2].shell("pvecm add 10.99.0.1 -force -link0 10.99.2.2 -link1 10.99.1.2")
        self.wait_whole([1, 2])
        self.assertRegex(lab[2].succeed("pvecm", "status"), r"Total votes: +3")

    def before_rebuild_from_one_survivor(self):
        self.reinstall(2)
        self.wait_alone(1)
        text = re.sub(r" *node {[^}]*node2[^}]*}\n", "", self.lab[1].shell("cat " + machines.CONF))
        self.lab[1].succeed("tee", "/root/one.conf", typed=text)

    def after_rebuild_from_one_survivor(self):
        self.wait_whole([1, 2])
        self.assertEqual(self.lab[2].shell("cat /etc/pve/hello"), "node1\n")

    def after_separate_a_node_without_reinstalling(self):
        self.wait_whole([1])
        self.lab[2].shell("echo mine >/etc/pve/hello")

    def after_troubleshooting(self):
        self.lab[1].shell("rm -r /etc/pve/nodes/node1; pvecm updatecerts")
        self.lab[1].shell("ls /etc/pve/qemu-server/")

    def after_uninstall(self):
        for command in "apt remove quorate", "apt purge quorate":
            self.lab[1].succeed("sh", "-c", command, typed="y\n")
            self.assertFalse(self.lab[1].runs("totemd") or self.lab[1].runs("cfsd"))
            self.lab[1].shell("ls /var/lib/pve-cluster/cfs.db %s %s" % (machines.CONF, machines.KEY))


if __name__ == "__main__":
    unittest.main()
