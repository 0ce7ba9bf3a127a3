#!/usr/bin/env python3
"""What a machine may be left with when the daemons start: stray files, Debian's example, other users' locks."""

import unittest

import harness
import machines
from harness import wait_for
from machines import CONF, SHARED_CONF

BACKUPS = "/var/lib/pve-cluster/backup"
AS_NOBODY = ("setpriv", "--reuid=65534", "--regid=65534", "--clear-groups")


class MountPoint(machines.MachinesTest):
    def restart(self, lab, script):
        lab.stop_daemons(1, ["cfsd"])
        lab.shell(1, script)
        lab.start_daemons(1, ["cfsd"])
        lab.wait_writable([1])

    def test_stray_files_are_moved_away_and_further_ones_fail(self):
        lab = self.machines(1)
        self.restart(lab, "mkdir -p /etc/pve/a; cd /etc/pve; echo x >note; echo y >a/.b; ln -s /etc/hosts link")
        self.assertEqual(lab.shell(1, "cd %s/stray-files.*; cat note a/.b; readlink link; stat -c %%a ." % BACKUPS),
                         "x\ny\n/etc/hosts\n700\n")
        self.assertRegex(lab.daemon_log(1, "cfsd"), "while it was not mounted. They are now in %s/stray" % BACKUPS)
        lab.shell(1, "test ! -e /etc/pve/note; echo kept >/etc/pve/kept")

        lab.stop_daemons(1, ["cfsd"])
        self.assertEqual(lab.shell(1, "ls -A /etc/pve"), "")
        if "will accept writes" in lab.daemon_log(1, "cfsd"):
            self.assertNotEqual(lab.attempt(1, "chattr", "+i", "/etc/pve")[0], 0)
        else:
            self.assertIn("Operation not permitted", lab.attempt(1, "sh", "-c", "echo x >/etc/pve/note")[2])
            self.restart(lab, "chattr -i /etc/pve; echo z >/etc/pve/note; chattr +i /etc/pve")
            self.assertEqual(lab.shell(1, "cat %s/stray-files.*/note /etc/pve/kept | sort" % BACKUPS), "kept\nx\nz\n")

    def test_files_that_cannot_be_moved_stay_and_cfsd_starts(self):
        lab = self.machines(1)
        self.restart(lab, "mkdir -p /etc/pve/disk; mount -t tmpfs tmpfs /etc/pve/disk; echo x >/etc/pve/disk/a")
        self.assertIn("They stay hidden below the mount", lab.daemon_log(1, "cfsd"))
        self.restart(lab, """chattr -i /etc/pve || true; test -s /etc/pve/disk/a; umount /etc/pve/disk
            head -c 100000 /dev/zero >/etc/pve/big
            mkdir -p {0}; mount -t tmpfs -o size=16k tmpfs {0}""".format(BACKUPS))
        self.assertRegex(lab.daemon_log(1, "cfsd"), "cannot be moved to .*: No space left")
        lab.stop_daemons(1, ["cfsd"])
        self.assertEqual(lab.shell(1, "ls %s; stat -c %%s /etc/pve/big" % BACKUPS), "100000\n")

    def test_a_directory_named_by_an_option_is_left_alone(self):
        lab = self.machines(1)
        lab.shell(1, "mkdir /etc/mine; echo x >/etc/mine/note")
        status, _, err = lab.attempt(1, "cfsd", "-f", "--mount", "/etc/mine")
        self.assertEqual(status, 255)
        self.assertIn("the mount point is not empty", err)
        lab.shell(1, "test -s /etc/mine/note; touch /etc/mine/other")


class Database(machines.MachinesTest):
    def test_an_overwritten_header_gets_the_advice_for_damage(self):
        lab = self.machines(1)
        lab.shell(1, "mkdir /var/lib/pve-cluster; yes | head -c 9999 >/var/lib/pve-cluster/cfs.db")
        status, _, err = lab.attempt(1, "cfsd", "-f")
        self.assertEqual(status, 255)
        self.assertIn("left as it is. If other nodes run, move /var/lib/pve-cluster/cfs.db* away", err)


class DebiansExample(machines.MachinesTest):
    def setUp(self):
        harness.unpack_peer()
        with open(harness.PEER + CONF) as file:
            self.example = file.read()

    def install(self, lab, node, text):
        """As the package does: both daemons start with the file that is there."""
        lab.write(node, CONF, text)
        lab.start_daemons(node)
        wait_for("totemd", lambda: lab.attempt(node, "totemctl", "cmap", "-g", "totem.cluster_name")[0] == 0, 15)
        lab.wait_writable([node])

    def assert_no_cluster(self, lab, node):
        self.assertTrue(lab.files_status(node)["local"])
        self.assertIn("is only Debian's example - is this node part of", lab.attempt(node, "pvecm", "status")[2])

    def create_and_add(self, lab):
        lab.shell(1, "echo mine >/etc/pve/kept")
        lab.pvecm(1, "create", "lab")
        lab.shell(2, "rm " + CONF)
        for node in lab.nodes()[1:]:
            lab.pvecm(node, "add", "node1")
            self.assertEqual(lab.shell(node, "cat /etc/pve/kept"), "mine\n")
            self.assertIn("cluster_name: lab", lab.shell(node, "cat " + SHARED_CONF))

    def test_it_is_no_cluster_whether_it_is_deleted_or_not(self):
        lab = self.machines(3)
        for node in lab.nodes():
            self.install(lab, node, self.example)
            self.assert_no_cluster(lab, node)
            lab.shell(node, "test ! -e " + SHARED_CONF)
        self.create_and_add(lab)

    @harness.long_only
    def test_nor_if_an_earlier_release_copied_it_into_the_files(self):
        lab = self.machines(2)
        for node in lab.nodes():
            lab.shell(node, "install -D -m 600 -t /var/lib/pve-cluster %s/tests/data/debian_example/cfs.db"
                      % harness.SOURCE)
            self.install(lab, node, self.example)
            self.assertIn("cluster_name: debian", lab.shell(node, "cat " + SHARED_CONF))
            self.assert_no_cluster(lab, node)
        self.create_and_add(lab)
        self.assertEqual(lab.shell(2, "cat /etc/pve/old"), "old\n")

    @harness.long_only
    def test_an_edited_one_is_a_cluster(self):
        lab = self.machines(1)
        self.install(lab, 1, self.example.replace("127.0.0.1", "10.99.0.1"))
        self.assertFalse(lab.files_status(1)["local"])
        self.assertIn("already exists", lab.attempt(1, "pvecm", "create", "lab")[2])
        self.assertIn("run 'pvecm leave'", lab.attempt(1, "pvecm", "add", "node2")[2])


class Locks(machines.MachinesTest):
    def test_no_other_user_can_hold_or_forge_them(self):
        lab = self.machines(1)
        lab.shell(1, "chmod 755 /run; chmod 1777 /run/lock")  # as on Debian
        lab.form()
        apply = "sed -i 's/^totem {/&\\n  token: %d/' /run/new; pvecm config apply /run/new"
        lab.shell(1, "cp %s /run/new; " % SHARED_CONF + apply % 4000)
        locks = lab.shell(1, "find /run -name 'pvecm.lock*'").split()
        self.assertGreaterEqual(len(locks), 3)
        for lock in locks:
            for command in (("flock", "-n", lock, "true"), ("touch", lock + ".held")):
                self.assertIn("Permission denied", lab.attempt(1, *AS_NOBODY, *command)[2])

        # A marker where release 0.1.0 kept it does not make pvecm take a lock that Proxmox holds.
        lab.succeed(1, *AS_NOBODY, "touch", "/run/lock/pvecm.lock.config.held")
        lab.shell(1, "mkdir /etc/pve/priv/lock/file-corosync_conf; sed -i s/4000/5000/ /run/new")
        applying = lab.background(1, "pvecm", "config", "apply", "/run/new")
        self.assertTrue(any("trying to acquire cfs lock" in line for line in applying.stdout))
        lab.shell(1, "rmdir /etc/pve/priv/lock/file-corosync_conf")
        self.assertEqual(applying.wait(30), 0, applying.stdout.read())


if __name__ == "__main__":
    unittest.main()
