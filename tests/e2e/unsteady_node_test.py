#!/usr/bin/env python3
"""A node whose trouble repeats for two minutes writes often enough that Proxmox's HA would not reset it."""

import time
import unittest

import harness
from failover_lab import Writers
from lab import ClusterTest
from scripts import PAUSE


@harness.long_only
@harness.busy
class UnsteadyNode(ClusterTest):
    def setUp(self):
        self.writers = Writers(self)

    def test_its_host_freezes_for_half_of_the_time(self):
        for _ in range(40):
            self.lab[3].run("python3", "-c", PAUSE, str(self.lab[3].totemd.pid()), "1.5")
            time.sleep(1.5)
        self.writers.assert_gaps_below(30)

    def test_it_is_silent_for_8_seconds_of_every_18(self):
        for _ in range(7):
            for network in "01":
                self.lab.lab("network", network, "partition", "1,2", "3")
            time.sleep(8)
            self.lab.heal()
            time.sleep(10)
        self.writers.assert_gaps_below(30)


if __name__ == "__main__":
    unittest.main()
