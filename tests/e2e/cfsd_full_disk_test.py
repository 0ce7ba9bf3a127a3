#!/usr/bin/env python3
"""cfsd on a disk that is full at its start, or fills soon afterwards, and on one at its quota."""

import unittest

import admin_lab
import harness
from files import STATE
from harness import OURS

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


class FullDisk(admin_lab.AdminTest):
    def test_cfsd_starts_read_only_and_names_it(self):
        """With a database, and no room for its log. The same status also tells of a stopped cfsd."""
        self.lab = self.cluster([OURS])
        self.addCleanup(self.show_cfsd_logs, self.lab)
        self.lab.run(1, "sh", "-c", "mkdir -p {0} && mount -t tmpfs -o size=3m,nr_inodes=20 small {0}".format(STATE))
        self.boot(1)
        self.wait_writable([1])
        self.write(1, "a", "before")
        self.stop(1)
        self.assertRegex(self.pvecm(1, "status"),
                         r"cfsd is not running\nWhat to do: .*\n.* systemctl start cfsd\n$")
        self.lab.run(1, "sh", "-c", "cd %s; cat /dev/zero >full; touch $(seq -f full%%g 20)" % STATE, check=False)
        self.start(1)
        self.wait_status([1], obstacle="disk-full")
        self.wait_log(1, "(small, mounted at %s) is full" % STATE)
        self.assertEqual(self.read(1, "a"), "before")
        self.assertIn("No space left on device", self.cannot_write(1))
        self.assertRegex(self.pvecm(1, "status"), r"the disk is full\nDisk: +small, mounted at %s\nWhat to do" % STATE)
        self.assertEqual(self.lab.run(1, "stat", "-c", "%a %U", "/run/cfsd.sock"), "600 root\n")
        self.lab.run(1, "sh", "-c", "rm %s/full*" % STATE)
        self.assert_nothing_lost(a="before")

    def test_the_writes_of_ha_go_on_if_it_fills_soon_after_the_start(self):
        self.lab = self.cluster([OURS])
        self.addCleanup(self.show_cfsd_logs, self.lab)
        self.shell(1, "mkdir -p {0}; mount -t tmpfs -o size=4m small {0}".format(STATE))
        self.boot(1)
        self.wait_writable([1])
        self.write(1, "early", "without room for a reserve")
        self.shell(1, "mount -o remount,size=32m " + STATE)
        self.in_mount(1, "mkdir -p nodes/node1 priv/lock/ha_agent_node1_lock")
        self.lab.run(1, "python3", "-c", HA_BESIDE_A_BACKUP, STATE + "/full", timeout=300)
        self.assertEqual(self.read(1, "nodes/node1/lrm_status"), "%200d" % 2999)

    def test_an_exceeded_quota_counts_as_a_full_disk(self):
        self.lab = self.cluster([OURS] * 3)
        self.addCleanup(self.show_cfsd_logs, self.lab)
        self.lab.node_env[3] = QUOTA
        self.boot(1, 2)
        self.lab.start(3)
        self.start(3, env=QUOTA)
        self.wait_status([1, 2, 3], writable=True, synced=[1, 2, 3])
        self.shell(3, "touch " + QUOTA_REACHED)
        self.write(1, "a", "at the quota")
        self.wait_status([3], obstacle="disk-full")
        self.assertIn("disk is full", self.shell(3, "! env %s %s backup /var/lib/pve.db 2>&1" % (
            " ".join(QUOTA), harness.PVECM)))
        self.shell(3, "rm " + QUOTA_REACHED)
        self.assert_nothing_lost(a="at the quota")

    def test_cfsd_starts_at_its_quota(self):
        """After a crash, so that it has a log to write again, and with a stray file that it cannot move away."""
        self.ring([OURS])
        self.write(1, "a", "before")
        self.kill(1)
        self.shell(1, "umount -l /etc/pve; chattr -i /etc/pve || true; head -c 100000 /dev/zero >/etc/pve/stray")
        self.shell(1, "touch " + QUOTA_REACHED)
        self.start(1, env=QUOTA)
        self.wait_status([1], obstacle="disk-full")
        self.assertRegex(self.log(1), "cannot be moved to .*: Disk quota exceeded")
        self.assertEqual(self.read(1, "a"), "before")
        self.shell(1, "rm " + QUOTA_REACHED)
        self.assert_nothing_lost(a="before")


if __name__ == "__main__":
    unittest.main()
