#!/usr/bin/env python3
"""The judge of the counter under a lock finds each kind of violation, and allows only what the manual does."""

import unittest

import lock_history
from lock_history import INITIAL

OK, REFUSED, UNCERTAIN = "acknowledged", "refused", "uncertain"
A, B, C = "1/1/1", "2/2/1", "3/3/1"


def call(kind, start, outcome=OK, detail="-", seconds=0.5):
    return "%s %s %s %s %s -\n" % (kind, start, start + seconds, outcome, detail)


def step(start, read, written=None, write=OK, unlock=OK, delay=0):
    """Its calls begin a second apart, and the write and the unlock `delay` seconds later still."""
    return (call("lock", start) + call("read", start + 1, detail=read) +
            (call("write", start + delay + 2, write, written) if written else "") +
            call("unlock", start + delay + 3, unlock))


class Case(unittest.TestCase):
    def finds(self, kinds, final, *logs):
        """The logs are those of nodes 1, 2 and so on. `kinds` are the beginnings of all violations."""
        calls = [lock_history.read_log(node, text) for node, text in enumerate(logs, 1)]
        found = lock_history.Judge(calls, final if isinstance(final, dict) else {1: final, 2: final}).violations()
        self.assertEqual([each.split(":")[0] for each in found], kinds, found)

    def passes(self, final, *logs):
        self.finds([], final, *logs)


class Violations(Case):
    def test_steps_in_turn_pass(self):
        self.passes(C, step(0, INITIAL, A), call("lock", 1, REFUSED) + step(10, A, B), step(20, B, C) + "lock 30")

    def test_two_holders(self):
        self.finds(["two holders"], INITIAL, step(0, INITIAL), step(2, INITIAL))

    def test_a_lock_may_be_asked_for_and_given_before_the_unlock_returns(self):
        self.passes(INITIAL, call("lock", 0) + call("unlock", 3, seconds=5), call("lock", 1, seconds=3))

    def test_a_stale_read(self):
        self.finds(["stale read"], A, step(0, INITIAL, A), step(10, INITIAL))
        self.finds(["stale read"], B, step(0, INITIAL, A), step(10, A, B), step(20, A))

    def test_a_stale_read_although_the_lock_was_asked_for_before_the_write(self):
        self.finds(["stale read"], A, step(0, INITIAL, A), call("lock", 1, seconds=4) + call("read", 6, detail=INITIAL))

    def test_a_step_that_was_overwritten(self):
        self.finds(["stale read", "lost step"], "1/2/1", step(0, INITIAL, A), step(10, INITIAL, "1/2/1"))

    def test_the_last_step_is_lost(self):
        self.finds(["at the end, stale read", "lost step"], A, step(0, INITIAL, A), step(10, A, B))

    def test_values_that_no_write_explains(self):
        for value in "ENOENT", "empty", B:
            self.finds(["a value that no write explains"], B, step(0, INITIAL, A) + step(5, value), step(10, A, B))

    def test_a_refused_write_takes_effect(self):
        self.finds(["at the end, a value that no write explains"], A, step(0, INITIAL, A, write=REFUSED))

    def test_nodes_differ(self):
        self.finds(["the nodes end with different counters"], {1: A, 2: INITIAL}, step(0, INITIAL, A))


class UncertainCalls(Case):
    WRITE = step(0, INITIAL, A, write=UNCERTAIN)

    def test_a_write_happens_or_not(self):
        self.passes(B, self.WRITE, step(10, A, B))
        self.passes("1/2/1", self.WRITE, step(10, INITIAL, "1/2/1"))

    def test_a_write_that_was_seen_stays(self):
        self.finds(["stale read"], A, self.WRITE, step(10, A), step(20, INITIAL))
        self.finds(["at the end, stale read"], INITIAL, self.WRITE, step(10, A))

    def test_a_write_does_not_happen_after_its_unlock(self):
        self.finds(["stale read"], A, self.WRITE, step(10, INITIAL), step(20, A))

    def test_a_write_excuses_no_older_value(self):
        self.finds(["stale read"], A, step(0, INITIAL, A), step(10, A, B, write=UNCERTAIN), step(20, INITIAL))

    def test_an_uncertain_unlock_may_release_and_a_refused_one_does_not(self):
        self.passes(B, step(0, INITIAL, A, unlock=UNCERTAIN), step(10, A, B))
        self.finds(["two holders"], B, step(0, INITIAL, A, unlock=REFUSED), step(10, A, B))

    def test_an_uncertain_lock_is_not_held(self):
        self.passes(A, step(2, INITIAL, A), call("lock", 0, UNCERTAIN))


class ExpiredLocks(Case):
    def test_a_lock_lasts_120_seconds_from_its_request(self):
        abandoned = step(0, INITIAL, A, unlock=REFUSED)
        self.passes(B, abandoned, step(119.5, A, B))
        self.finds(["two holders"], B, abandoned, step(119.4, A, B))

    def test_a_write_before_the_expiry_stays(self):
        self.finds(["stale read", "lost step"], "1/2/1", step(0, INITIAL, A, unlock=REFUSED),
                   step(130, INITIAL, "1/2/1"))

    def test_a_slow_holder_that_has_kept_its_lock_is_not_excused(self):
        self.finds(["stale read", "lost step"], "1/2/1", step(0, INITIAL, A, delay=200), step(210, INITIAL, "1/2/1"))

    def test_a_late_write_overwrites_the_next_holders(self):
        late = step(0, INITIAL, A, unlock=REFUSED, delay=140)
        self.passes("2/3/1", late, step(130, INITIAL, "1/2/1"), step(150, A, "2/3/1"))

    def test_the_next_holder_overwrites_a_late_write(self):
        self.passes("1/2/1", step(0, INITIAL, A, unlock=REFUSED, delay=135), step(130, INITIAL, "1/2/1", delay=10))

    def test_writes_that_have_raced_keep_one_order(self):
        race = step(0, INITIAL, A, unlock=REFUSED, delay=130), step(130, INITIAL, "1/2/1")
        self.passes(A, *race, step(140, A))
        self.passes("1/2/1", *race, step(140, "1/2/1"))
        self.finds(["at the end, stale read"], "1/2/1", *race, step(140, A))

    def test_a_late_write_is_seen_by_later_locks(self):
        late = step(0, INITIAL, A, unlock=REFUSED, delay=140)
        self.finds(["at the end, stale read"], "1/2/1", late, step(130, INITIAL, "1/2/1"))

    def test_a_late_write_excuses_no_later_loss(self):
        self.finds(["stale read", "lost step"], "2/3/2", step(0, INITIAL, A, unlock=REFUSED, delay=140),
                   step(130, INITIAL, "1/2/1"), step(150, A, "2/3/1") + step(160, A, "2/3/2"))

    def test_an_uncertain_write_may_happen_until_its_node_is_writable(self):
        cut_off = step(0, INITIAL, A, write=UNCERTAIN, unlock=REFUSED)
        others = step(130, INITIAL, "1/2/1") + step(150, "1/2/1") + step(160, A)
        self.passes(A, cut_off, others)
        self.finds(["stale read", "at the end, stale read"], A, cut_off + step(140, "1/2/1"), others)

    def test_an_uncertain_write_that_never_shows_excuses_nothing(self):
        self.finds(["stale read", "lost step"], "1/3/1", step(0, INITIAL, A, write=UNCERTAIN, unlock=REFUSED),
                   step(130, INITIAL, "1/2/1"), step(140, INITIAL, "1/3/1"))


if __name__ == "__main__":
    unittest.main()
