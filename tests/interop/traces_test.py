#!/usr/bin/env python3
"""The judge of the storm sees every wrong that is planted in traces, and none elsewhere."""

import unittest

import traces

START = ["life {me} 5", "+ {me} 1", "ring 1.4 1,2,3 100"]
ONE, TWO, THREE = "1.7", "2.7", "3.7"


def trace(member, *lines):
    found = traces.Trace()
    found.read([line.format(me=member) for line in [*START, *lines]])
    return found


def message(sender, number):
    return "m %s 5 %d abc" % (sender, number)


def judged(*members, real=()):
    return traces.compare([stretch for member in members for stretch in member.over], real)


class Judge(unittest.TestCase):
    def wrong(self, word, *members, **more):
        found = judged(*members, **more)
        self.assertEqual(len(found), 1, found)
        self.assertIn(word, found[0])

    def test_equal(self):
        lines = [message(ONE, 0), message(TWO, 0), "- 3.7 3", "ring 1.8 1,2 200"]
        self.assertEqual(judged(trace(ONE, *lines), trace(TWO, *lines)), [])

    def test_one_message_less(self):
        end = ["- 3.7 3", "ring 1.8 1,2 200"]
        self.wrong("not the same", trace(ONE, message(ONE, 0), message(TWO, 0), *end),
                   trace(TWO, message(ONE, 0), *end))

    def test_another_order(self):
        """Also of a member whose daemon was killed."""
        end = ["- 3.7 3", "ring 1.8 1,2 200"]
        self.wrong("another order", trace(ONE, message(ONE, 0), message(TWO, 0), *end),
                   trace(THREE, message(TWO, 0), message(ONE, 0), "gone 2 150"))

    def test_who_parted_may_differ(self):
        self.assertEqual(judged(
            trace(ONE, message(ONE, 0), message(ONE, 1), "- 2.7 3", "ring 1.8 1 200"),
            trace(TWO, message(ONE, 0), "- 1.7 3", "ring 2.8 2 200")), [])

    def test_late_join(self):
        """Who joins in the middle is given everything from there."""
        end = ["- 3.7 3", "ring 1.8 1,2 200"]
        before = [message(ONE, 0), "+ 2.7 1"]
        whole = trace(ONE, *before, message(ONE, 1), message(ONE, 2), *end)
        self.assertEqual(judged(whole, trace(TWO, message(ONE, 1), message(ONE, 2), *end)), [])
        self.wrong("not the same", whole, trace(TWO, message(ONE, 2), *end))

    def test_return_under_the_old_name(self):
        """A real corosync that believes in the process of before says nothing of the one that joins."""
        before = ["- 3.7 3", "ring 1.6 1,2 150"]
        after = [message(THREE, 0), message(ONE, 1), "ring 1.12 1,2,3 300"]
        silent = trace(TWO, *before, "+ 3.7 4", "ring 1.8 1,2,3 200", message(ONE, 0), *after)
        told = trace(ONE, *before, "ring 1.8 1,2,3 200", message(ONE, 0), "+ 3.7 1", *after)
        new = traces.Trace()
        new.read(["life 3.7 6", "ring 1.8 1,2,3 200", "+ 3.7 1", *after])
        self.assertEqual(judged(silent, told, new, real=(2,)), [])
        self.assertTrue(judged(silent, told))  # ours would be wrong
        self.assertTrue(judged(silent, new))

    def test_message_cut_by_the_change_of_the_ring(self):
        """Excused for what shares a frame with it, to those that were elsewhere, of a sender on a real
        corosync."""
        def merged(member, *lines):
            other = ONE if member == TWO else TWO
            return trace(member, "- %s 3" % other, "ring %s.8 %s 200" % (member[0], member[0]),
                         "+ %s 4" % other, "ring 1.12 1,2 300", *lines, "ring 1.16 1,2 400")
        cut, second, third, *more = (message(ONE, n) for n in range(20))
        one = merged(ONE, cut, second, third, *more)
        self.assertEqual(judged(one, merged(TWO, second, third, *more), real=[1]), [])
        self.wrong("not the same", one, merged(TWO, second, third, *more), real=[2])
        self.assertEqual(judged(one, merged(TWO, third, *more), real=[1]), [])
        self.wrong("not the same", one, merged(TWO, more[-1]), real=[1])
        self.wrong("not the same", one, merged(TWO, cut, third, *more), real=[1])

    def test_who_came_back_unnoticed(self):
        """Excused on a real corosync: for it a node went along, for others it left and returned."""
        lines = [message(ONE, 0), "- 2.7 3", "+ 2.7 4", "ring 1.8 1,2,3 200"]
        two = trace(ONE, *lines), trace(THREE, lines[0], lines[3])
        self.wrong("not the same", *two)
        self.assertEqual(judged(*two, real=[3]), [])

    def test_who_died_with_a_node_that_was_away_unnoticed(self):
        end = "ring 1.8 1,2,3 200"
        ours, real = trace(ONE, "- 2.7 3", end), trace(THREE, "- 2.7 5", end)
        self.wrong("not the same", ours, real, real=[3])
        self.assertEqual(traces.compare(ours.over + real.over, [3], {("3", "2")}), [])

    def test_absences_of_a_real_corosync(self):
        """They end behind the time in which its client is told of the node again."""
        both = "(1.c) was formed. Members joined: 2 3 left: 2 3"
        told = trace(ONE, "- 2.7 3", "ring 1.8 1,2,3 200", "- 2.7 3", "ring 1.9 1,2,3 300").over
        absences = traces.Absences()
        self.assertEqual(absences.since([both, "Members joined: 2"], told[:1]), {"3"})
        self.assertEqual(absences.since([], []), {"3"})
        self.assertEqual(absences.since([both], []), {"2", "3"})
        self.assertEqual(absences.since([], told[1:]), {"2", "3"})
        self.assertEqual(absences.since([], []), {"3"})

    def test_gaps_behind_an_absence(self):
        gap = "BAD from 3.32: life %d number %d where life 5 number 7 was due"
        for line, excused in ((gap % (5, 8), True), (gap % (6, 2), True), (gap % (5, 6), False),
                              ("BAD from 3.32: other bytes", False)):
            self.assertEqual(traces.gap_behind_absence(line, {"3"}), excused, line)
            self.assertFalse(traces.gap_behind_absence(line, {"2"}))

    def test_told_by_the_client(self):
        self.assertEqual(trace(ONE, "BAD bytes").bad, ["BAD bytes"])


class FatalJoin(unittest.TestCase):
    def sender(self, *joins, function="orf_token_rtr"):
        line = "Dec 25 05:%s warning [TOTEM ] Discarding JOIN message during flush, nodeid=%d\n"
        return traces.fatal_join("".join(line % join for join in joins) +
                                 "corosync: totemsrp.c:2880: %s: Assertion" % function)

    def test_the_first_of_the_last_flush(self):
        self.assertEqual(self.sender(("00:59.791", 1), ("00:59.999", 5), ("01:00.003", 4)), 5)

    def test_a_ring_forms_between_two_flushes_within_84_ms(self):
        self.assertEqual(self.sender(("00:14.344", 5), ("00:14.344", 1), ("00:14.428", 3), ("00:14.428", 5)), 3)

    def test_other_ends(self):
        self.assertIsNone(self.sender())
        self.assertIsNone(self.sender(("00:01.000", 1), function="messages_free"))


if __name__ == "__main__":
    unittest.main()
