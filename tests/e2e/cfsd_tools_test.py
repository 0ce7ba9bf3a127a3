#!/usr/bin/env python3
"""Everyday tools on /etc/pve under Proxmox VE: the modes they bring along, what backups see, and mistaken moves."""

import json
import unittest
from errno import EPERM

import pve2_client as pve2
from api_lab import WWW, Client
from corosync_conf import UDPU
from files import MOUNT
from lab import ClusterTest
from scripts import ANSIBLE

GUEST = "nodes/node1/qemu-server/100.conf"
# Everything in it is for its owner only.
PRIVATE_COPY = """umask 077; mkdir -p /run/src/sub /run/copy/nodes/node1/qemu-server /run/copy/priv; cd /run/copy
    for name in %s nodes/node1/notes priv/key storage.cfg notes ../src/sub/a; do echo text >$name; done""" % GUEST
OPENED = '"/etc/pve/%s" stays readable by www-data'


class Tools(ClusterTest):
    def expect(self, node, readable=(), closed=()):
        """For www-data, through the mount and through pve2."""
        client = Client(self.lab[node], WWW)
        for name in (*readable, *closed):
            said = self.lab[node].run("setpriv", "--reuid=%d" % WWW[0], "--regid=%d" % WWW[1],
                                      "--clear-groups", "cat", MOUNT + "/" + name, check=False)
            self.assertIn("text" if name in readable else "Permission denied", said, name)
            self.assertEqual(client(pve2.get_config(name)), (0, b"text\n") if name in readable else (EPERM, b""), name)

    def test_no_mode_locks_the_web_interface_out(self):
        lab = self.cluster(2, UDPU, quorum="files_follow_quorum: yes")
        lab[1].run("sh", "-ec", PRIVATE_COPY)
        lab[1].in_mount("t=$(mktemp -p /run); echo text >$t; mv $t user.cfg; "
                        "install -m 600 /run/copy/notes pve-www.key")
        lab[1].run("python3", "-c", ANSIBLE.replace("0o644", "0o600"), MOUNT + "/datacenter.cfg")
        lab.spread(1, 2)
        self.expect(2, ["user.cfg", "pve-www.key", "datacenter.cfg"])
        # tar leaves the mode of what it creates to open and mkdir, which ignore it.
        tar = "mkdir nodes; tar -C /run/copy -c . | tar -x; chmod 600 notes"
        for copy in "cp -a /run/copy/. .", "rsync -a /run/copy/ .", tar:
            with self.subTest(copy):
                lab[1].in_mount("rm -rf nodes priv storage.cfg notes; " + copy)
                lab.spread(1, 2)
                self.expect(2, [GUEST, "storage.cfg"], ["notes", "nodes/node1/notes", "priv/key"])
                self.assertEqual(Client(lab[2], WWW).json(pve2.guest_property(100, "name")), {})
        for name in "user.cfg", "pve-www.key", "datacenter.cfg", "nodes", GUEST:
            lab[2].cfsd.wait_log(OPENED % name)
        self.assertEqual(lab[2].cfsd.log().count(OPENED % "user.cfg"), 1)
        self.assertNotIn('notes" stays', lab[2].cfsd.log())
        # The flag is stored, and counts again under another name.
        lab[2].in_mount("mv datacenter.cfg datacenter.old")
        self.expect(2, closed=["datacenter.old"])
        # The rule does not depend on the ring daemon.
        lab[2].cfsd.stop()
        lab[2].totemd.stop()
        lab[2].mount()
        self.expect(2, ["user.cfg"], ["notes"])

    def test_proxmox_is_enough_without_the_option(self):
        lab = self.cluster(1, UDPU, quorum="files_follow_quorum: no")
        lab[1].in_mount("echo text >user.cfg; chmod 600 user.cfg")
        self.expect(1, closed=["user.cfg"])
        lab[1].cfsd.stop()
        lab[1].run("sh", "-ec", "mkdir /run/upper /run/work; mount -t overlay overlay -o "
                   "lowerdir=/usr/bin,upperdir=/run/upper,workdir=/run/work /usr/bin; touch /usr/bin/pmxcfs.distrib")
        lab[1].mount()
        lab.wait_writable([1], 20)
        self.expect(1, ["user.cfg"])
        lab[1].cfsd.wait_log(OPENED % "user.cfg")

    def test_an_incremental_backup_sees_a_rename(self):
        def restored_after(script, level, meanwhile=lambda: None):
            self.lab[1].in_mount(script)
            self.lab.spread(1, 2)
            meanwhile()
            self.lab[2].in_mount("tar -g /run/snapshot -cf /run/%d.tar d; tar -G -xf /run/%d.tar -C /run"
                                 % (level, level))
            return self.lab[2].in_mount("cat /run/d/user.cfg; stat -c %Y d/user.cfg").split()

        def restart():
            self.lab[2].cfsd.stop()
            self.lab[2].mount()
        lab = self.cluster(2, UDPU)
        first = "mkdir d; cd d; for n in cfg a b untouched; do echo $n >user.$n; done; touch -d @1000 user.*"
        self.assertEqual(restored_after(first, 0), ["cfg", "1000"])
        self.assertEqual(restored_after("mv d/user.a d/user.cfg", 1), ["a", "1000"])
        self.assertEqual(lab[2].in_mount("tar -tf /run/1.tar").split(), ["d/", "d/user.cfg"])
        self.assertEqual(restored_after("mv d/user.b d/user.cfg", 2, restart), ["b", "1000"])
        restored_after("mkdir d/old; echo carried >d/old/file; touch -d @1000 d/old/file d/old", 3)
        restored_after("mv d/old d/new", 4)
        self.assertEqual(lab[2].in_mount("cd /run/d; grep -r carried"), "new/file:carried\n")

    def test_the_writes_of_ha_change_no_ctime_that_tar_compares(self):
        def ctimes(names):
            self.lab.spread(1, 2)
            return [self.lab[node].in_mount("stat -c '%n %z' " + names) for node in (1, 2)]

        lab = self.cluster(2, UDPU, quorum="files_follow_quorum: yes")
        lab[1].in_mount("mkdir -p priv/lock/agent nodes/node1; echo old >nodes/node1/lrm_status")
        ancestors = ". priv priv/lock nodes nodes/node1"
        before, lock = ctimes(ancestors), ctimes("priv/lock/agent")
        # The replaced file is open, as if tar were reading it.
        opened, replaced = lab[1].in_mount("""touch priv/lock/agent; mkdir priv/lock/brief; rmdir priv/lock/brief
            cd nodes/node1; exec <lrm_status; stat -c %z -
            echo new >tmp; mv tmp lrm_status; stat --cached=never -c %z -""").splitlines()
        self.assertEqual(ctimes(ancestors), before)
        self.assertEqual(replaced, opened)
        self.assertEqual(set(ctimes("priv/lock/agent")) & set(lock), set())

    def test_moving_a_directory_hides_no_guest_and_exposes_no_key(self):
        def owners():
            self.lab.spread(1, 2)
            return [guest["node"] for guest in json.loads(self.lab[2].read(".vmlist")).get("ids", {}).values()]

        lab = self.cluster(2, UDPU, quorum="files_follow_quorum: yes")
        lab[1].in_mount("mkdir nodes; cd nodes; for n in old new; do mkdir -p $n/lxc $n/priv $n/qemu-server; done\n"
                        "echo text | tee old/qemu-server/100.conf old/lxc/101.conf old/priv/key")
        for move in "mv old new", "mv old/* new/*", "mv old ..":
            self.assertIn("Directory not empty", lab[1].in_mount("cd nodes; ! " + move))
            self.assertEqual(owners(), ["old", "old"])
            self.expect(2, closed=["nodes/old/priv/key"])
        lab[1].cfsd.wait_log(
            'nodes/new/old" failed: Directory not empty; moving the directory there would hide its guests')
        lab[1].cfsd.wait_log("would let www-data read private files")
        lab[1].in_mount("cd nodes; echo text >old/config; mv old old.bak\n"
                        "mkdir -p ../priv; mv old.bak ../priv; mv ../priv/old.bak free")
        self.assertEqual(owners(), ["free", "free"])
        lab[1].in_mount("cd nodes; mv free/priv/key free/key")
        self.expect(1, ["nodes/free/key"])


if __name__ == "__main__":
    unittest.main()
