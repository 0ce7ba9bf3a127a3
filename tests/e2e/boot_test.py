#!/usr/bin/env python3
"""What a machine may be left with when the daemons start: stray files, Debian's example, other users' locks."""

import unittest

import harness
from harness import wait_for
from lab import ClusterTest
from machines import CONF, SHARED_CONF

BACKUPS = "/var/lib/pve-cluster/backup"
AS_NOBODY = ("setpriv", "--reuid=65534", "--regid=65534", "--clear-groups")


class MountPoint(ClusterTest):
    def restart(self, lab, script):
        lab[1].stop("cfsd")
        lab[1].shell(script)
        lab[1].cfsd.start()
        lab.wait_writable([1])

    def test_stray_files_are_moved_away_and_further_ones_fail(self):
        lab = self.machines(1, networks=1)
        self.restart(lab, "mkdir -p /etc/pve/a; cd /etc/pve; echo x >note; echo y >a/.b; ln -s /etc/hosts link")
        self.assertEqual(lab[1].shell("cd %s/stray-files.*; cat note a/.b; readlink link; stat -c %%a ." % BACKUPS),
                         "x\ny\n/etc/hosts\n700\n")
        self.assertRegex(lab[1].cfsd.log(), "while it was not mounted. They are now in %s/stray" % BACKUPS)
        lab[1].shell("test ! -e /etc/pve/note; echo kept >/etc/pve/kept")

        lab[1].stop("cfsd")
        self.assertEqual(lab[1].shell("ls -A /etc/pve"), "")
        if "will accept writes" in lab[1].cfsd.log():
            self.assertNotEqual(lab[1].attempt("chattr", "+i", "/etc/pve")[0], 0)
        else:
            self.assertIn("Operation not permitted", lab[1].attempt("sh", "-c", "echo x >/etc/pve/note")[2])
            self.restart(lab, "chattr -i /etc/pve; echo z >/etc/pve/note; chattr +i /etc/pve")
            self.assertEqual(lab[1].shell("cat %s/stray-files.*/note /etc/pve/kept | sort" % BACKUPS), "kept\nx\nz\n")

    def test_files_that_cannot_be_moved_stay_and_cfsd_starts(self):
        lab = self.machines(1, networks=1)
        self.restart(lab, "mkdir -p /etc/pve/disk; mount -t tmpfs tmpfs /etc/pve/disk; echo x >/etc/pve/disk/a")
        self.assertIn("They stay hidden below the mount", lab[1].cfsd.log())
        self.restart(lab, """chattr -i /etc/pve || true; test -s /etc/pve/disk/a; umount /etc/pve/disk
            head -c 100000 /dev/zero >/etc/pve/big
            mkdir -p {0}; mount -t tmpfs -o size=16k tmpfs {0}""".format(BACKUPS))
        self.assertRegex(lab[1].cfsd.log(), "cannot be moved to .*: No space left")
        lab[1].stop("cfsd")
        self.assertEqual(lab[1].shell("ls %s; stat -c %%s /etc/pve/big" % BACKUPS), "100000\n")

    def test_a_directory_named_by_an_option_is_left_alone(self):
        lab = self.machines(1, networks=1)
        lab[1].shell("mkdir /etc/mine; echo x >/etc/mine/note")
        status, _, err = lab[1].attempt("cfsd", "-f", "--mount", "/etc/mine")
        self.assertEqual(status, 255)
        self.assertIn("the mount point is not empty", err)
        lab[1].shell("test -s /etc/mine/note; touch /etc/mine/other")


class Database(ClusterTest):
    def test_an_overwritten_header_gets_the_advice_for_damage(self):
        lab = self.machines(1, networks=1)
        lab[1].shell("mkdir /var/lib/pve-cluster; yes | head -c 9999 >/var/lib/pve-cluster/cfs.db")
        status, _, err = lab[1].attempt("cfsd", "-f")
        self.assertEqual(status, 255)
        self.assertIn("left as it is. If other nodes run, move /var/lib/pve-cluster/cfs.db* away", err)


class DebiansExample(ClusterTest):
    def setUp(self):
        harness.unpack_peer()
        with open(harness.PEER + CONF) as file:
            self.example = file.read()

    def install(self, lab, node, text):
        """As the package does: both daemons start with the file that is there."""
        lab[node].write(CONF, text)
        lab[node].start()
        wait_for("totemd", lambda: lab[node].attempt("totemctl", "cmap", "-g", "totem.cluster_name")[0] == 0, 15)
        lab.wait_writable([node])

    def assert_no_cluster(self, lab, node):
        self.assertTrue(lab[node].status()["local"])
        self.assertIn("is only Debian's example - is this node part of", lab[node].attempt("pvecm", "status")[2])

    def create_and_add(self, lab):
        lab[1].shell("echo mine >/etc/pve/kept")
        lab[1].pvecm("create", "lab")
        lab[2].shell("rm " + CONF)
        for node in lab.nodes()[1:]:
            lab[node].pvecm("add", "node1")
            self.assertEqual(lab[node].shell("cat /etc/pve/kept"), "mine\n")
            self.assertIn("cluster_name: lab", lab[node].shell("cat " + SHARED_CONF))

    def test_it_is_no_cluster_whether_it_is_deleted_or_not(self):
        lab = self.machines(3, networks=1)
        for node in lab:
            self.install(lab, node, self.example)
            self.assert_no_cluster(lab, node)
            node.shell("test ! -e " + SHARED_CONF)
        self.create_and_add(lab)

    @harness.long_only
    def test_nor_if_an_earlier_release_copied_it_into_the_files(self):
        lab = self.machines(2, networks=1)
        for node in lab:
            node.shell("install -D -m 600 -t /var/lib/pve-cluster %s/tests/data/debian_example/cfs.db" % harness.SOURCE)
            self.install(lab, node, self.example)
            self.assertIn("cluster_name: debian", node.shell("cat " + SHARED_CONF))
            self.assert_no_cluster(lab, node)
        self.create_and_add(lab)
        self.assertEqual(lab[2].shell("cat /etc/pve/old"), "old\n")

    @harness.long_only
    def test_an_edited_one_is_a_cluster(self):
        lab = self.machines(1, networks=1)
        self.install(lab, 1, self.example.replace("127.0.0.1", "10.99.0.1"))
        self.assertFalse(lab[1].status()["local"])
        self.assertIn("already exists", lab[1].attempt("pvecm", "create", "lab")[2])
        self.assertIn("run 'pvecm leave'", lab[1].attempt("pvecm", "add", "node2")[2])


class Locks(ClusterTest):
    def test_no_other_user_can_hold_or_forge_them(self):
        lab = self.machines(1, networks=1)
        lab[1].shell("chmod 755 /run; chmod 1777 /run/lock")  # as on Debian
        lab.form()
        apply = "sed -i 's/^totem {/&\\n  token: %d/' /run/new; pvecm config apply /run/new"
        lab[1].shell("cp %s /run/new; " % SHARED_CONF + apply % 4000)
        locks = lab[1].shell("find /run -name 'pvecm.lock*'").split()
        self.assertGreaterEqual(len(locks), 3)
        for lock in locks:
            for command in (("flock", "-n", lock, "true"), ("touch", lock + ".held")):
                self.assertIn("Permission denied", lab[1].attempt(*AS_NOBODY, *command)[2])

        # A marker where release 0.1.0 kept it does not make pvecm take a lock that Proxmox holds.
        lab[1].succeed(*AS_NOBODY, "touch", "/run/lock/pvecm.lock.config.held")
        lab[1].shell("mkdir /etc/pve/priv/lock/file-corosync_conf; sed -i s/4000/5000/ /run/new")
        applying = lab[1].popen("pvecm", "config", "apply", "/run/new")
        self.assertTrue(any("trying to acquire cfs lock" in line for line in applying.stdout))
        lab[1].shell("rmdir /etc/pve/priv/lock/file-corosync_conf")
        self.assertEqual(applying.wait(30), 0, applying.stdout.read())


if __name__ == "__main__":
    unittest.main()
