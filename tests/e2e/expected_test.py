#!/usr/bin/env python3
"""pvecm expected returns when the node can write, or says why it cannot."""

import unittest

import harness
from corosync_conf import UDPU
from lab import ClusterTest


class Expected(ClusterTest):
    def boot_alone(self):
        lab = self.cluster(3, UDPU, token=3000)
        lab.kill(1, 2, 3)
        lab[1].boot()
        lab.wait_members([1], 20, quorate=False)

    @harness.long_only
    def test_right_after_a_boot(self):
        self.boot_alone()
        self.assertEqual(self.lab[1].pvecm("expected", "1", "-yes").splitlines()[1:], [])
        self.lab[1].write("note", "at once")

    @harness.long_only
    def test_it_says_why_it_has_stopped_waiting(self):
        self.boot_alone()
        self.lab[1].cfsd.stop()
        self.assertIn("The expected votes are set, but /etc/pve is not writable: cfsd is not running.",
                      self.lab[1].pvecm("expected", "1", "-yes"))
        self.lab.wait_members([1], 10)

    @harness.long_only
    def test_a_reason_that_might_have_passed(self):
        lab = self.cluster(3, UDPU)
        lab[2].cfsd.stop()
        lab[3].cfsd.stop()
        lab.wait_status([1], obstacle="insufficient")
        self.assertRegex(lab[1].pvecm("expected", "3"), "/etc/pve is not writable: .*pvecm explain")
        lab[1].cannot_write()


if __name__ == "__main__":
    unittest.main()
