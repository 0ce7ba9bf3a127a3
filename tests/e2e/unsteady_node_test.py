#!/usr/bin/env python3
"""A node whose trouble repeats for two minutes writes often enough that Proxmox's HA would not reset it."""

import time
import unittest

import failover_lab
import harness
from scripts import PAUSE


@harness.long_only
@harness.busy
class UnsteadyNode(failover_lab.Writers):
    def test_its_host_freezes_for_half_of_the_time(self):
        for _ in range(40):
            self.lab.run(3, "python3", "-c", PAUSE, str(self.lab.pid(3)), "1.5")
            time.sleep(1.5)
        self.assert_gaps_below(30)

    def test_it_is_silent_for_8_seconds_of_every_18(self):
        for _ in range(7):
            for network in "01":
                self.lab.lab("network", network, "partition", "1,2", "3")
            time.sleep(8)
            self.lab.lab("heal")
            time.sleep(10)
        self.assert_gaps_below(30)


if __name__ == "__main__":
    unittest.main()
