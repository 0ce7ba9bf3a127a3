#!/usr/bin/env python3
"""What administrators do to pmxcfs by hand has the same effect on cfsd."""

import re
import unittest

import harness
from admin_lab import HOST_CONF, assert_nothing_lost, override, shut_down
from files import STATE
from harness import wait_for
from health_lab import expect_finding, health_cluster, run_remedy, systemctl, wait_healthy
from lab import ClusterTest
from machines import SHARED_CONF
from proxmox_lab import GUEST, problems_of, proxmox_cluster, proxmox_with_device, wait_regular

CONFIG_DB = STATE + "/config.db"


class Recipes(ClusterTest):
    def test_members_without_config_db_take_the_only_good_copy(self):
        lab = proxmox_cluster(self, 3)
        for node in 1, 2:
            lab[node].run("touch", CONFIG_DB)
        shut_down(lab[3])
        wait_regular(lab, [1, 2])
        lab[1].in_mount("rm %s; echo x >later" % GUEST)
        for node in 1, 2:
            wait_for("the export", lambda n=node: lab[n].run("grep", "-ls", "later", CONFIG_DB, check=False), 60)
        for node in 1, 2:
            shut_down(lab[node])
            lab[node].run("rm", CONFIG_DB)
        lab.boot(1, 2, 3)
        assert_nothing_lost(lab, **{GUEST: "memory: 512"})
        backup = re.search(r"config.db was deleted.* is now (\S+)", lab[1].cfsd.log())[1]
        self.assertRegex(problems_of(lab[1])["files_reset"], "config.db was deleted")
        self.assertIn(backup, problems_of(lab[1])["files_reset"])
        lab[1].run("cp", backup, "/run/cfs.db")
        lab[1].pvecm("restore", "/run/cfs.db", "-yes")
        self.assertEqual(lab[1].read("later"), "x\n")

    def test_a_node_without_both_copies_of_corosync_conf_is_in_no_cluster(self):
        lab = proxmox_cluster(self, 2)
        shut_down(lab[2])
        override(lab, [1])
        lab[1].run("rm", SHARED_CONF, HOST_CONF)
        shut_down(lab[1])
        lab[1].mount()
        lab.wait_status([1], writable=True, local=True)
        self.assertEqual(lab[1].read(GUEST), "memory: 512")

    def test_the_survivors_work_in_local_mode_stays(self):
        lab = proxmox_cluster(self, 2)
        shut_down(lab[1])
        shut_down(lab[2])
        lab[2].mount("-l")
        lab[2].write(GUEST, "memory: 1024")
        lab[2].cfsd.stop()
        lab.boot(2, 1)
        assert_nothing_lost(lab, **{GUEST: "memory: 1024"})


class StockReplacement(ClusterTest):
    @harness.long_only
    def test_the_survivor_of_a_pair_writes(self):
        lab = proxmox_with_device(self)
        lab.kill(1)
        lab.wait_status([2], 60, writable=True, synced=[2])
        lab[1].totemd.start()
        lab.wait_members([1, 2], 60)
        lab[1].spawn("pmxcfs", harness.client("pmxcfs_standin"))
        lab[2].cfsd.wait_log("gets no quorum from its totemd")
        lab.wait_writable([2], 30)
        lab[2].write(GUEST, "memory: 1024")
        lab[3].kill("corosync-qnetd", wait=False)
        lab.wait_status([2], 60, obstacle="foreign")


class ClusterName(ClusterTest):
    def edit_and_restart(self):
        lab = health_cluster(self)
        wait_healthy(lab)
        lab[1].shell("sed 's/name: lab/name: other/; s/config_version: 1/config_version: 2/' {0} >/run/new;"
                     "cp /run/new {0}".format(SHARED_CONF))
        for node in lab.listed:
            systemctl(node, "restart", "cfsd")
        lab.wait_writable(lab.listed)
        finding = expect_finding(lab[1], "config_not_in_use/rejected")
        self.assertIn("pvecm config apply -offline renames", str(finding))
        return finding

    def test_explain_undoes_the_edit(self):
        finding = self.edit_and_restart()
        run_remedy(self.lab[1], finding)
        wait_healthy(self.lab)
        self.assertIn("name: lab", self.lab[1].read(SHARED_CONF))

    @harness.long_only
    def test_the_named_command_finishes_the_edit(self):
        self.edit_and_restart()
        self.lab[1].pvecm("config", "apply", SHARED_CONF, "-offline", "-yes")
        wait_healthy(self.lab)
        self.assertIn("name: other", self.lab[3].read(HOST_CONF))


if __name__ == "__main__":
    unittest.main()
