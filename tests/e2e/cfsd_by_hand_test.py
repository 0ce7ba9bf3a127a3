#!/usr/bin/env python3
"""What administrators do to pmxcfs by hand has the same effect on cfsd."""

import re
import unittest

import harness
import health_lab
import proxmox_lab
from admin_lab import HOST_CONF
from files import STATE
from harness import wait_for
from machines import SHARED_CONF
from proxmox_lab import GUEST

CONFIG_DB = STATE + "/config.db"


class Recipes(proxmox_lab.ProxmoxTest):
    def test_members_without_config_db_take_the_only_good_copy(self):
        self.begin(3)
        for node in 1, 2:
            self.lab.run(node, "touch", CONFIG_DB)
        self.shut_down(3)
        self.wait_regular([1, 2])
        self.in_mount(1, "rm %s; echo x >later" % GUEST)
        for node in 1, 2:
            wait_for("the export", lambda n=node: self.lab.run(n, "grep", "-ls", "later", CONFIG_DB, check=False), 60)
        for node in 1, 2:
            self.shut_down(node)
            self.lab.run(node, "rm", CONFIG_DB)
        self.boot(1, 2, 3)
        self.assert_nothing_lost(**{GUEST: "memory: 512"})
        backup = re.search(r"config.db was deleted.* is now (\S+)", self.log(1))[1]
        self.assertRegex(self.problems(1)["files_reset"], "config.db was deleted")
        self.assertIn(backup, self.problems(1)["files_reset"])
        self.lab.run(1, "cp", backup, "/run/cfs.db")
        self.pvecm(1, "restore", "/run/cfs.db", "-yes")
        self.assertEqual(self.read(1, "later"), "x\n")

    def test_a_node_without_both_copies_of_corosync_conf_is_in_no_cluster(self):
        self.begin(2)
        self.shut_down(2)
        self.override([1])
        self.lab.run(1, "rm", SHARED_CONF, HOST_CONF)
        self.shut_down(1)
        self.start(1)
        self.wait_status([1], writable=True, local=True)
        self.assertEqual(self.read(1, GUEST), "memory: 512")

    def test_the_survivors_work_in_local_mode_stays(self):
        self.begin(2)
        self.shut_down(1)
        self.shut_down(2)
        self.start(2, "-l")
        self.write(2, GUEST, "memory: 1024")
        self.stop(2)
        self.boot(2, 1)
        self.assert_nothing_lost(**{GUEST: "memory: 1024"})


class StockReplacement(proxmox_lab.DeviceTest):
    @harness.long_only
    def test_the_survivor_of_a_pair_writes(self):
        self.begin_with_device()
        self.power_off(1)
        self.wait_status([2], 60, writable=True, synced=[2])
        self.lab.start(1)
        self.lab.wait_members([1, 2], 60)
        self.lab.lab("start", "1", "pmxcfs1", harness.client("pmxcfs_standin"))
        self.wait_log(2, "gets no quorum from its totemd")
        self.wait_writable([2], 30)
        self.write(2, GUEST, "memory: 1024")
        self.lab.end(3, "corosync-qnetd")
        self.wait_status([2], 60, obstacle="foreign")


class ClusterName(health_lab.HealthTest):
    def edit_and_restart(self):
        lab = self.start()
        self.wait_healthy()
        lab.shell(1, "sed 's/name: lab/name: other/; s/config_version: 1/config_version: 2/' {0} >/run/new;"
                     "cp /run/new {0}".format(SHARED_CONF))
        for node in self.nodes:
            self.systemctl(node, "restart", "cfsd")
        lab.wait_writable(self.nodes)
        finding = self.expect(1, "config_not_in_use/rejected")
        self.assertIn("pvecm config apply -offline renames", str(finding))
        return finding

    def test_explain_undoes_the_edit(self):
        self.run_remedy(1, self.edit_and_restart())
        self.wait_healthy()
        self.assertIn("name: lab", self.lab.run(1, "cat", SHARED_CONF))

    @harness.long_only
    def test_the_named_command_finishes_the_edit(self):
        self.edit_and_restart()
        self.lab.pvecm(1, "config", "apply", SHARED_CONF, "-offline", "-yes")
        self.wait_healthy()
        self.assertIn("name: other", self.lab.run(3, "cat", HOST_CONF))


if __name__ == "__main__":
    unittest.main()
