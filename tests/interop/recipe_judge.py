"""The outcome of a recipe, its recordings in tests/data/recipes, and when it is worse than those."""

import fcntl
import re
from collections import defaultdict
from dataclasses import dataclass
from pathlib import Path

RECORDINGS = Path(__file__).resolve().parents[1] / "data" / "recipes"
# The stacks. "mixed2" is this code with node 2 on the release.
THIS, RELEASE, PEER, MIXED = "this", "release", "peer", "mixed"
RECORDED = RELEASE, PEER
# Proxmox's HA resets a node that cannot write for 60 s.
LONGEST_GAP = 45


def digits(nodes):
    return "".join(map(str, sorted(nodes)))


@dataclass(frozen=True)
class Outcome:
    """Nodes are given as strings of digits."""
    sides: tuple  # the groups of nodes that write in the end
    kept: bool  # the files of the side that did the work
    stopped: str  # nodes that worked all along, and then could not write for LONGEST_GAP
    idle: str  # nodes that run in the end, and do not write

    def rank(self):
        """Higher is better. Two sides are even worse than none."""
        return len(self.sides) == 1, len(self.sides) < 2, self.kept, not self.stopped

    def __str__(self):
        return "sides=%s files=%s stopped=%s idle=%s" % (
            "|".join(self.sides) or "-", "kept" if self.kept else "lost", self.stopped or "-", self.idle or "-")

    @classmethod
    def parse(cls, text):
        sides, files, stopped, idle = (each.strip("-") for each in re.fullmatch(
            r"sides=(\S+) files=(kept|lost) stopped=(\S+) idle=(\S+)", text).groups())
        return cls(tuple(filter(None, sides.split("|"))), files == "kept", stopped, idle)


def sides_of(seen):
    """`seen` has, for each node that writes, the nodes whose writes reach it."""
    return tuple(sorted({digits({node} | others & seen.keys()) for node, others in seen.items()}))


def longest_gap(writes, begin, end):
    times = [begin, *(each for each in writes if begin < each < end), end]
    return max(later - earlier for earlier, later in zip(times, times[1:]))


def faults(row, stack, outcome, recorded):
    """`recorded` has the row's outcomes by stack. Where a race has given a stack several, its worst one counts."""
    rivals = [RELEASE] if stack.startswith(MIXED) else [stack] if stack != THIS else RECORDED
    found = []
    for rival in rivals:
        if not recorded.get(rival):
            found.append("no recording of %s" % rival)
        elif stack == rival:
            if outcome.rank() not in map(Outcome.rank, recorded[rival]):
                found.append("not as recorded")
        elif outcome.rank() < (worst := min(recorded[rival], key=Outcome.rank)).rank():
            if not (rival == PEER and row.differs):
                found.append("worse than %s (%s)" % (rival, worst))
    if stack == THIS and row.heals and (outcome.idle or not all(outcome.rank())):
        found.append("does not heal")
    return found


def judge(row, stack, outcome, recorded):
    """Returns whether the row passes, and the faults. A known fault never excuses a step back from a release."""
    found = faults(row, stack, outcome, recorded)
    if stack == THIS and row.known_fault and all(
            recorded.get(rival) and (rival == PEER or outcome.rank() >= min(map(Outcome.rank, recorded[rival])))
            for rival in RECORDED):
        return True, "known fault: " + ("; ".join(found) or "not seen, so remove the mark")
    return not found, "; ".join(found)


def recordings(table):
    """{row: {stack: outcomes}}"""
    found = defaultdict(lambda: defaultdict(list))
    path = RECORDINGS / (table + ".txt")
    for line in path.read_text().splitlines() if path.exists() else ():
        name, stack, outcome = line.split(None, 2)
        found[name][stack].append(Outcome.parse(outcome))
    return found


def record(table, name, stack, outcomes):
    with open(RECORDINGS / (table + ".txt"), "a+") as file:
        fcntl.flock(file, fcntl.LOCK_EX)
        file.seek(0)
        lines = {line for line in file if line.split()[:2] != [name, stack]}
        file.truncate(0)
        file.writelines(sorted(lines | {"%-60s %-7s %s\n" % (name, stack, each) for each in outcomes}))
