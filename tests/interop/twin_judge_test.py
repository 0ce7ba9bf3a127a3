#!/usr/bin/env python3
"""The judge of the twin test sees each planted loss and wait, and excuses no more than is allowed."""

import unittest

import twin_judge
from twin_judge import ANSWER, CONNECTION, DELIVERY, JOINED, MEMBER, MESSAGE, QUORATE, QUORUM, Allowed, Difference

START = "1 connected; 1 quorate 1; 1 members 1 2; 1 message 1 0; 1 message 2 7"
CALM = "100.2 message 1 1; 100.3 message 2 8"


def client(events):
    """The client of node 1, in a scene that begins at 100 s."""
    found = twin_judge.Client(1)
    for began, lines in (0, START), (100, events):
        found.begin(began)
        for line in lines.split(";"):
            found.read(line)
    return found


def scene(events):
    return {1: client(events).experience}


def worse(ours, theirs=CALM):
    return [difference.kind for difference in twin_judge.differences(scene(ours), scene(theirs))]


class Judge(unittest.TestCase):
    def test_each_fault_counts_only_against_totemd(self):
        for events, kinds in {
            "101 quorate 0; 102 quorate 1": [QUORUM],
            "101 quorate 0; 109 quorate 1": [QUORUM, QUORATE],
            "101 left 2; 101 members 1; 102 members 1 2; 102 message 2 20": [MEMBER],
            "101 message 2 9": [MESSAGE],
            "101 message 2 7": [MESSAGE],
            "101 gone; 102 connected; 102 quorate 0; 102 message 1 0": [CONNECTION],
            "101 gone; 111 connected; 111 message 1 0": [CONNECTION, ANSWER],
            "105 message 1 1; 105 message 1 2": [DELIVERY],
            "109 members 1 2 3": [JOINED],
        }.items():
            with self.subTest(events):
                self.assertEqual(worse(events), kinds)
                self.assertEqual(worse(events, events), [])
                self.assertEqual(worse(CALM, events), [])

    def test_a_second_loss_or_another_member_is_worse(self):
        self.assertEqual(worse("101 left 2; 102 left 2", "101 left 2"), [MEMBER])
        self.assertEqual(worse("101 left 2", "101 left 3"), [MEMBER])

    def test_a_wait_is_measured_against_that_of_corosync(self):
        self.assertEqual(worse("112 message 1 1", "108 message 1 1"), [])
        self.assertEqual(worse("114 message 1 1", "108 message 1 1"), [DELIVERY])

    def test_a_ring_works_only_with_new_messages_of_all(self):
        self.assertTrue(client(CALM).works([1, 2], True, 100))
        self.assertFalse(client(CALM).works([1], True, 100))
        for events in "101 message 1 1", CALM + "; 101 quorate 0", CALM + "; 101 gone":
            self.assertFalse(client(events).works([1, 2], True, 100), events)

    def test_an_allowance_covers_only_its_nodes_kinds_and_limits(self):
        allowed = Allowed("entry", (3,), {QUORUM: 1, MEMBER: 1, QUORATE: 9})
        for covered in (3, QUORUM, None, 1), (3, MEMBER, 1, 1), (1, MEMBER, 3, 1), (3, QUORATE, None, 8):
            self.assertTrue(allowed.covers(Difference(*covered, 0)), covered)
        for other in ((1, QUORUM, None, 1), (1, MEMBER, 2, 1), (3, QUORUM, None, 2), (3, QUORATE, None, 10),
                      (3, CONNECTION, None, 1), (1, JOINED, None, 5)):
            self.assertFalse(allowed.covers(Difference(*other, 0)), other)

    def test_corosync_must_do_what_is_supposed(self):
        def unmet(events, **supposed):
            return len(list(twin_judge.unmet({**scene(events), 2: twin_judge.Experience()}, **supposed)))
        self.assertEqual(unmet("104 left 2; 104 message 1 1", calm=[1], excludes=[2], delays=3), 0)
        self.assertEqual(unmet(CALM, excludes=[2], delays=3, quorate_within=5), 3)
        self.assertEqual(unmet("101 quorate 0; 104 quorate 1", quorate_within=5), 0)
        self.assertEqual(unmet("101 left 2; 101 quorate 0", calm=[1, 2]), 2)


if __name__ == "__main__":
    unittest.main()
