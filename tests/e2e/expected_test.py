#!/usr/bin/env python3
"""pvecm expected returns when the node can write, or says why it cannot."""

import unittest

import admin_lab
import harness
from harness import OURS


class Expected(admin_lab.AdminTest):
    def boot_alone(self):
        self.ring([OURS] * 3, token=3000)
        self.power_off(1, 2, 3)
        self.boot(1)
        self.lab.wait_members([1], 20, quorate=False)

    @harness.long_only
    def test_right_after_a_boot(self):
        self.boot_alone()
        self.assertEqual(self.pvecm(1, "expected", "1", "-yes").splitlines()[1:], [])
        self.write(1, "note", "at once")

    @harness.long_only
    def test_it_says_why_it_has_stopped_waiting(self):
        self.boot_alone()
        self.stop(1)
        self.assertIn("The expected votes are set, but /etc/pve is not writable: cfsd is not running.",
                      self.pvecm(1, "expected", "1", "-yes"))
        self.lab.wait_members([1], 10)

    @harness.long_only
    def test_a_reason_that_might_have_passed(self):
        self.ring([OURS] * 3)
        self.stop(2)
        self.stop(3)
        self.wait_status([1], obstacle="insufficient")
        self.assertRegex(self.pvecm(1, "expected", "3"), "/etc/pve is not writable: .*pvecm explain")
        self.cannot_write(1)


if __name__ == "__main__":
    unittest.main()
