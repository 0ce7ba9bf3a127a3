"""Draws the stories of twin_sides_test.py: a file as people leave it, commands, nodes that stop and boot, and a cut.

A step is the name of a method of twin_sides.Lab, and its arguments.
"""

import random
from dataclasses import dataclass, replace

from twin_runner import File

WINDOW_SECONDS = 2
OPTIONS = ("two_node", "wait_for_all", "auto_tie_breaker", "last_man_standing", "allow_downscale",
           "expected_votes_tracking")
# Short, and the same for any number of nodes.
TIMERS = "token: 1500, token_coefficient: 0"


@dataclass(frozen=True)
class Settings:
    """What may differ between the files of two nodes."""
    votes: tuple
    expected: int = 0
    options: tuple = ()
    version: int = 1

    def file(self, transport):
        quorum = ["%s: 1" % option for option in self.options]
        quorum += ["expected_votes: %d" % self.expected] if self.expected else []
        quorum += ["last_man_standing_window: %d" % (1000 * WINDOW_SECONDS)] * ("last_man_standing" in self.options)
        return File(transport, tuple(range(1, len(self.votes) + 1)), "%s, config_version: %d" % (TIMERS, self.version),
                    ", ".join(quorum), votes=self.votes)

    def edited(self, changes):
        """`changes` has new values of the fields, but a node and a number for `votes`, and a step for `version`."""
        node, number = changes.get("votes", (1, self.votes[0]))
        return replace(self, **{**changes, "votes": (*self.votes[:node - 1], number, *self.votes[node:]),
                                "version": self.version + changes.get("version", 0)})


@dataclass(frozen=True)
class Draw:
    number: int
    transport: str
    settings: Settings
    steps: tuple

    def __str__(self):
        return "draw %d: %s on %s" % (self.number, self.settings, self.transport)


def draw_options(dice):
    options = set(dice.sample(OPTIONS, dice.choice((0, 0, 1, 1, 1, 2))))
    if {"auto_tie_breaker", "last_man_standing"} <= options:
        options.add("wait_for_all")  # or neither daemon starts with an odd number of votes
    return tuple(sorted(options))


def draw_expected(dice, votes):
    """Mostly a number from a time with fewer nodes."""
    return dice.choice((1, dice.randint(1, sum(votes)), max(1, sum(votes) - 1), dice.randint(1, sum(votes) + 2)))


def draw_settings(dice):
    votes = [1] * dice.choice((2, 3, 3, 3, 4, 4, 5))
    for _ in range(dice.choice((0, 0, 0, 1, 2))):
        votes[dice.randrange(len(votes))] = dice.choice((0, 2, 2, 3))
    votes[0] += not any(votes)
    return Settings(tuple(votes), draw_expected(dice, votes) if dice.random() < 0.55 else 0, draw_options(dice))


def draw_command(dice, settings, running):
    node = dice.choice(running)
    expected, votes = draw_expected(dice, settings.votes), dice.choice((0, 2, 3, 3))
    change = dice.choice(({}, {"expected": expected}, {"expected": 0}, {"options": draw_options(dice)},
                          *[{"votes": (dice.randint(1, len(settings.votes)), votes)}] * 2))
    return dice.choice((
        ("ask", node, "corosync-quorumtool -e %d" % expected),
        ("ask", node, "corosync-quorumtool -v %d -n %d" % (votes, dice.choice(running))),
        ("ask", node, "corosync-cmapctl -s quorum.expected_votes u32 %d" % expected),
        ("ask", node, "corosync-cfgtool -R"),
        ("edit_own_file", node, {**change, "version": dice.randint(0, 1)}),
        ("edit_shared_file", node, {**change, "version": 1})))


def draw(number):
    dice = random.Random(number)
    settings = draw_settings(dice)
    nodes = list(range(1, len(settings.votes) + 1))
    running = sorted(dice.sample(nodes, len(nodes) - (len(nodes) > 2 and dice.random() < 0.3)))
    steps = [("switch_on", *running)]
    kinds = ["command"] * dice.choice((0, 1, 1, 2, 2)) + ["power"] * dice.choice((0, 1, 2, 2, 3))
    dice.shuffle(kinds)
    kinds.insert(max(0, len(kinds) - dice.choice((0, 0, 1, 1, 2))), "cut")
    for kind in kinds:
        off = [node for node in nodes if node not in running]
        if kind == "command":
            steps.append(draw_command(dice, settings, running))
        elif kind == "cut":
            steps.append(("cut", *draw_sides(dice, running, off)))
        elif off and (len(running) < 3 or dice.random() < 0.7):
            steps.append(("switch_on", dice.choice(off)))
            running.append(steps[-1][1])
        else:
            steps.append((dice.choice(("shut_down", "crash")), dice.choice(running)))
            running.remove(steps[-1][1])
    # A cut with one side empty would judge nothing.
    sides = next(step[1:] for step in steps if step[0] == "cut")
    steps += [("switch_on", dice.choice(side)) for side in sides if not set(side) & set(running)]
    return Draw(number, dice.choice(("knet", "knet", "knet", "udpu")), settings, tuple(steps))


def draw_sides(dice, running, off):
    """Each has a running node, if there are two."""
    first, second, *others = dice.sample(running, len(running)) + off
    sides = [first], [second]
    for node in others:
        dice.choice(sides).append(node)
    return [tuple(sorted(side)) for side in sides]
