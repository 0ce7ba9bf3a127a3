#!/usr/bin/env python3
"""cfsd on a disk that is full at its start, or fills soon afterwards, and on one at its quota."""

import unittest

import harness
from admin_lab import assert_nothing_lost
from corosync_conf import UDPU
from files import STATE
from lab import ClusterTest

QUOTA_REACHED = "/run/quota_reached"
QUOTA = ["LD_PRELOAD=" + harness.library("disk_quota"), "DISK_QUOTA=/var/lib", "DISK_QUOTA_SWITCH=" + QUOTA_REACHED]

HA_BESIDE_A_BACKUP = """
import os, sys
os.system('cat /dev/zero >' + sys.argv[1])
os.chdir('/etc/pve/nodes/node1')
for count in range(3000):
    os.utime('../../priv/lock/ha_agent_node1_lock', (0, 1800000000 + count))
    with open('lrm_status.tmp.7', 'x') as file:
        file.write('%200d' % count)
    os.rename('lrm_status.tmp.7', 'lrm_status')
"""


class FullDisk(ClusterTest):
    def test_cfsd_starts_read_only_and_names_it(self):
        """With a database, and no room for its log. The same status also tells of a stopped cfsd."""
        lab = self.configured(1, UDPU)
        lab[1].run("sh", "-c", "mkdir -p {0} && mount -t tmpfs -o size=3m,nr_inodes=20 small {0}".format(STATE))
        lab[1].boot()
        lab.wait_writable([1], 20)
        lab[1].write("a", "before")
        lab[1].cfsd.stop()
        self.assertRegex(lab[1].pvecm("status"), r"cfsd is not running\nWhat to do: .*\n.* systemctl start cfsd\n$")
        lab[1].run("sh", "-c", "cd %s; cat /dev/zero >full; touch $(seq -f full%%g 20)" % STATE, check=False)
        lab[1].mount()
        lab.wait_status([1], obstacle="disk-full")
        lab[1].cfsd.wait_log("(small, mounted at %s) is full" % STATE)
        self.assertEqual(lab[1].read("a"), "before")
        self.assertIn("No space left on device", lab[1].cannot_write())
        self.assertRegex(lab[1].pvecm("status"), r"the disk is full\nDisk: +small, mounted at %s\nWhat to do" % STATE)
        self.assertEqual(lab[1].run("stat", "-c", "%a %U", "/run/cfsd.sock"), "600 root\n")
        lab[1].run("sh", "-c", "rm %s/full*" % STATE)
        assert_nothing_lost(lab, a="before")

    def test_the_writes_of_ha_go_on_if_it_fills_soon_after_the_start(self):
        lab = self.configured(1, UDPU)
        lab[1].shell("mkdir -p {0}; mount -t tmpfs -o size=4m small {0}".format(STATE))
        lab[1].boot()
        lab.wait_writable([1], 20)
        lab[1].write("early", "without room for a reserve")
        lab[1].shell("mount -o remount,size=32m " + STATE)
        lab[1].in_mount("mkdir -p nodes/node1 priv/lock/ha_agent_node1_lock")
        lab[1].run("python3", "-c", HA_BESIDE_A_BACKUP, STATE + "/full", timeout=300)
        self.assertEqual(lab[1].read("nodes/node1/lrm_status"), "%200d" % 2999)

    def test_an_exceeded_quota_counts_as_a_full_disk(self):
        lab = self.configured(3, UDPU)
        lab[3].totemd.env = QUOTA
        lab.boot(1, 2)
        lab[3].totemd.start()
        lab[3].mount(env=QUOTA)
        lab.wait_status([1, 2, 3], writable=True, synced=[1, 2, 3])
        lab[3].shell("touch " + QUOTA_REACHED)
        lab[1].write("a", "at the quota")
        lab.wait_status([3], obstacle="disk-full")
        self.assertIn("disk is full", lab[3].run("sh", "-ec", "! env %s %s backup /var/lib/pve.db 2>&1"
                                                 % (" ".join(QUOTA), harness.PVECM)))
        lab[3].shell("rm " + QUOTA_REACHED)
        assert_nothing_lost(lab, a="at the quota")

    def test_cfsd_starts_at_its_quota(self):
        """After a crash, so that it has a log to write again, and with a stray file that it cannot move away."""
        lab = self.cluster(1, UDPU)
        lab[1].write("a", "before")
        lab[1].cfsd.kill()
        lab[1].run("sh", "-ec",
                   "umount -l /etc/pve; chattr -i /etc/pve || true; head -c 100000 /dev/zero >/etc/pve/stray")
        lab[1].shell("touch " + QUOTA_REACHED)
        lab[1].mount(env=QUOTA)
        lab.wait_status([1], obstacle="disk-full")
        self.assertRegex(lab[1].cfsd.log(), "cannot be moved to .*: Disk quota exceeded")
        self.assertEqual(lab[1].read("a"), "before")
        lab[1].shell("rm " + QUOTA_REACHED)
        assert_nothing_lost(lab, a="before")


if __name__ == "__main__":
    unittest.main()
