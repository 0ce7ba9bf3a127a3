#!/usr/bin/env python3
"""A longer run of totem-sim keeps little more. bench/growth measures whole runs, and their time."""

import unittest

from simulator import cost


def bytes_a_second(command: str, short: int, long: int) -> float:
    """By the shorter run's end, the replicas' histories and the caches are full."""
    return (cost(command.format(long)).megabytes - cost(command.format(short)).megabytes) * 1e6 / (long - short)


class Growth(unittest.TestCase):
    PARTITION = "partition --nodes 3 --split 1/2,3 --writes 200/s --messages 100/s --seeds 1 "
    # So that a day of 20 writes a second fits into 1 GB.
    BYTES_A_WRITE = 1e9 / (24 * 3600 * 20)

    def test_a_whole_cluster(self) -> None:
        self.assertLess(bytes_a_second(self.PARTITION + "--for 5s --after {}s", 20, 140) / 200, self.BYTES_A_WRITE)

    def test_a_node_that_is_cut_off_for_most_of_the_run(self) -> None:
        self.assertLess(bytes_a_second(self.PARTITION + "--after 5s --for {}s", 40, 160) / 200, self.BYTES_A_WRITE)

    def test_random_faults_with_every_checker(self) -> None:
        self.assertLess(bytes_a_second("run --nodes 5 --seed 2 --faults files --seconds {}", 300, 600), 80_000)


if __name__ == "__main__":
    unittest.main()
