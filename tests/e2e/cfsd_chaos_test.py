#!/usr/bin/env python3
"""cfsd under writers while everything dies and is cut: nothing that was acknowledged is lost or forked.

QUORATE_FULL=1: all rounds. QUORATE_ROUNDS=N: as many. QUORATE_SEED=N: the faults of an earlier
run; its times differ, so the outcome may.
"""

import json
import os
import time
import unittest

import chaos
import files
import harness
import shell_appends
from files import hang_disk
from lab import ClusterTest

# With 3 nodes, and as many with 5.
ROUNDS = int(os.environ.get("QUORATE_ROUNDS", "60" if harness.FULL else "6"))
POWER_CUTS = 12 if harness.FULL else 3
OVERRIDES = 12 if harness.FULL else 1


@harness.busy
class Storm(ClusterTest):
    """Rounds of one random fault each, some mended before the next, some not."""

    def some(self, low, high):
        nodes = self.lab.nodes()
        return sorted(self.chaos.random.sample(nodes, self.chaos.random.randint(low, high)))

    def deaths(self):
        kinds = self.chaos.random.choice((["totemd"], ["cfsd"], ["totemd", "cfsd"]))
        nodes = self.some(1, 1) if self.chaos.random.random() < 0.6 else self.lab.nodes()
        self.chaos.kill_at_once((n, k) for n in nodes for k in kinds)

    def cut_one(self):
        self.chaos.cut(self.some(1, 1))

    def cut_minority(self):
        self.chaos.cut(self.some(1, (len(self.lab.nodes()) - 1) // 2))

    def cut_a_way(self):
        self.chaos.cut_one_way(*self.chaos.random.sample(self.lab.nodes(), 2))

    def deaths_in_a_cut(self):
        self.cut_minority()
        self.pause(0.1, 2)
        self.deaths()

    def flap(self):
        """Cuts shorter and longer than the time that it takes to see them."""
        for _ in range(3):
            self.cut_minority()
            self.pause(0.05, 1)
            self.chaos.heal()
            self.pause(0.05, 0.5)

    def pause(self, low, high):
        time.sleep(self.chaos.random.uniform(low, high))

    def mend(self):
        """Some of it, in any order, with the next fault soon behind it."""
        if self.chaos.random.random() < 0.7:
            self.chaos.heal()
        if self.chaos.random.random() < 0.7:
            self.chaos.revive(self.chaos.dead)
            return
        self.chaos.revive(self.chaos.random.sample(sorted(self.chaos.dead), len(self.chaos.dead) // 2))

    def one_round(self):
        fault = self.chaos.random.choice((self.deaths, self.deaths, self.cut_one, self.cut_minority,
                                          self.cut_a_way, self.deaths_in_a_cut, self.flap))
        self.chaos.tell(fault.__name__)
        fault()
        self.pause(0.1, 2)
        self.chaos.must_live()
        self.mend()
        self.pause(0, 1.5)

    def rounds(self, count, loss=0):
        self.cluster(count, chaos.QUICK)
        self.chaos = chaos.Chaos(self)
        for number in range(ROUNDS):
            if loss:
                self.chaos.heal()
                self.lab.lab("loss", "all", str(loss))
                self.pause(0.5, 1.5)
            self.one_round()
            if number % 5 == 4:
                self.chaos.all_well()
                self.pause(0.5, 1)
        counts = self.chaos.judge("%d nodes, %d rounds, %d %% loss" % (count, ROUNDS, loss))
        self.assertGreater(counts["acknowledged"], 20 * ROUNDS)

    def test_three_nodes(self):
        self.rounds(3)

    @harness.long_only
    def test_five_nodes(self):
        self.rounds(5)

    @harness.long_only
    def test_five_nodes_with_loss(self):
        self.rounds(5, loss=5)


@harness.busy
class PowerCuts(ClusterTest):
    def disks_stand_still(self):
        """What is acknowledged from now until the end of the daemons cannot have been stored."""
        self.chaos.tell("disks stand still")
        for node in self.lab:
            hang_disk(node, 1000)
        time.sleep(self.chaos.random.uniform(0.05, 0.3))

    def test_power_cuts(self):
        """Every daemon of every node ends at one moment, under load, and all return."""
        for node in self.configured(3, chaos.QUICK):
            node.cfsd.env = files.SLOW_DISK
        self.lab.bring_up()
        self.chaos = chaos.Chaos(self)
        everything = [(n, k) for n in self.lab for k in chaos.KINDS]
        for number in range(POWER_CUTS):
            time.sleep(self.chaos.random.uniform(0.3, 2))
            if number % 2 == 0:
                self.disks_stand_still()
            self.chaos.kill_at_once(everything)
            time.sleep(self.chaos.random.uniform(0, 0.3))
            self.chaos.all_well()
        self.chaos.judge("3 nodes, %d power cuts" % POWER_CUTS)


@harness.busy
class Overrides(ClusterTest):
    """One node is made to write alone. Whatever leaves the files is shown by pvecm status and can be restored."""

    def pvecm(self, node, *words, check=True):
        self.chaos.tell("pvecm %s on %d" % (" ".join(words), node))
        return self.lab[node].pvecm(*words, check=check)

    def override(self, node):
        self.lab.wait_members([node], 20, quorate=False)
        self.pvecm(node, "expected", "1", "-yes")
        self.lab.wait_writable([node], 20)
        time.sleep(self.chaos.random.uniform(0.1, 0.5))

    def part(self):
        alone = self.chaos.random.choice(self.lab.nodes())
        others = [(n, k) for n in self.lab for k in chaos.KINDS if n != alone]
        if self.chaos.random.random() < 0.6:
            self.chaos.cut([alone])
        else:
            self.chaos.kill_at_once(others)
        self.override(alone)
        victims = self.chaos.random.choice(([], [(alone, "cfsd")], [(alone, k) for k in chaos.KINDS], others))
        self.chaos.kill_at_once(victims)
        self.chaos.revive(self.chaos.random.choice((victims, others)))
        time.sleep(self.chaos.random.uniform(0, 1.5))

    def reunite(self):
        nodes = self.lab.nodes()
        self.chaos.heal()
        self.chaos.revive(self.chaos.dead)

        def settled():
            statuses = [node.status() for node in nodes]
            if all(status.get("obstacle") == "conflict" for status in statuses):
                self.pvecm(self.chaos.random.choice(nodes), "conflict", "keep", str(self.chaos.random.choice(nodes)),
                           check=False)  # the members may have changed since
            return all(status.get("writable") and status["synced"] == nodes for status in statuses)
        harness.wait_for("one history", settled, 40)
        self.chaos.must_live()

    def restore_what_is_shown(self, node):
        for saved in json.loads(self.pvecm(node, "status", "--json"))["files"]["saved"]:
            directory = "/run/saved-%s-%d" % (saved["id"], chaos.clock())
            # A set without files has nothing to restore; a line that is missing fails the test.
            self.pvecm(node, "conflict", "restore", "-set", str(saved["id"]), "-to", directory, check=False)
            self.saved.update(self.chaos.lines_below(node, directory))

    def test_overrides_and_restarts(self):
        self.cluster(3, chaos.QUICK)
        self.chaos = chaos.Chaos(self, only_shells=True)
        self.saved = set()
        for _ in range(OVERRIDES):
            self.part()
            self.reunite()
            told, node = self.chaos.told_to_shells(), self.chaos.random.choice(self.lab.nodes())
            harness.wait_for("every acknowledged line, in the files or among the saved changes", lambda: (
                self.restore_what_is_shown(node) or
                not shell_appends.lost(told, [*self.chaos.lines_below(node, chaos.APPENDS), *self.saved])), 15)
            self.pvecm(node, "conflict", "dismiss", "-yes", check=False)
        self.chaos.stop_writers()
        self.chaos.judge_shells("3 nodes, %d overrides" % OVERRIDES, self.saved)


if __name__ == "__main__":
    unittest.main()
