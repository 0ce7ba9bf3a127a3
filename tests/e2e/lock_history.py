"""Judges the logs of clients that each take one lock, read a counter, replace it and release the lock.

No two nodes hold the lock, no read under it is stale, and no acknowledged step is lost. The manual allows two things:

- An uncertain call takes effect at most once, and before its node is writable again.
- A lock can be taken away after 120 s. The write of its former holder then races with the steps of the next ones.

Each node has one client, and all clients read one clock. Times are in seconds.
"""

import dataclasses
import itertools
import math
from collections.abc import Iterable, Mapping, Sequence
from typing import NamedTuple

from write_history import ACKNOWLEDGED, REFUSED

LOCK_LIFETIME = 120
# The counter's content is COUNT/NODE/STEP, so no two writes have the same. This is what it starts with.
INITIAL = "0/0/0"


class Call(NamedTuple):
    node: int
    kind: str  # lock, read, write or unlock
    start: float
    end: float
    outcome: str
    detail: str  # what was read or written


def read_log(node: int, text: str) -> list[Call]:
    """An unfinished last line is ignored."""
    return [Call(node, kind, float(start), float(end), outcome, detail)
            for kind, start, end, outcome, detail, *_ in map(str.split, text.split("\n")[:-1])]


@dataclasses.dataclass(eq=False)
class Step:
    """An acknowledged lock, and what its node did until it got the next one. Refused calls are left out."""

    lock: Call
    read: Call | None = None
    write: Call | None = None
    # The start of the first unlock that may have taken effect, and of the first that has.
    maybe_released: float = math.inf
    released: float = math.inf
    # If the write takes effect at all, it has by then.
    settled: float = math.inf
    # The next holder got the lock after its lifetime, and this one had not released it.
    expired: bool = False

    def held_until(self) -> float:
        return min(self.maybe_released, self.lock.start + LOCK_LIFETIME)

    def wrote_before(self, other: "Step", time: float) -> bool:
        """Whether this write comes before a call that `other` began at `time`."""
        return self.settled < time or (not self.expired and self.lock.end < other.lock.end)

    def __str__(self) -> str:
        parts = ["node %d locked at %.3f s" % (self.lock.node, self.lock.end)]
        if self.read:
            parts.append("read " + self.read.detail)
        if self.write:
            parts.append("wrote %s (%s)" % (self.write.detail, self.write.outcome))
        return ", ".join(parts)


def steps_of_one_node(calls: Iterable[Call]) -> list[Step]:
    steps: list[Step] = []
    for call in calls:
        if call.outcome == REFUSED:
            continue
        acknowledged = call.outcome == ACKNOWLEDGED
        if steps:
            step = steps[-1]
            if call.kind == "read" and acknowledged:
                step.read = call
            elif call.kind == "write":
                step.write = call
            elif call.kind == "unlock":
                step.maybe_released = min(step.maybe_released, call.start)
                step.released = min(step.released, call.start if acknowledged else math.inf)
            if step.write and acknowledged:
                step.settled = min(step.settled, call.end)
        if call.kind == "lock" and acknowledged:
            steps.append(Step(call))
    return steps


class Judge:
    """`logs` has the calls of each node, and `final` what each node shows at the end."""

    def __init__(self, logs: Iterable[Sequence[Call]], final: Mapping[int, str]) -> None:
        self.final = final
        self.steps = sorted((step for calls in logs for step in steps_of_one_node(calls)), key=lambda s: s.lock.end)
        for step, following in itertools.pairwise(self.steps):
            step.expired = step.lock.start + LOCK_LIFETIME <= following.lock.end < step.released
        self.expired = [step for step in self.steps if step.expired]
        self.acknowledged = [step for step in self.steps if step.write and step.write.outcome == ACKNOWLEDGED]
        self.writer_of = {step.write.detail: step for step in self.steps if step.write}
        # The steps whose write is known to have taken effect: it was acknowledged, or a node has shown it.
        self.effective = set(self.acknowledged)
        self.effective.update(self.writer_of[value] for value in final.values() if value in self.writer_of)
        for step in self.steps:
            if step.read and (writer := self.writer_of.get(step.read.detail)):
                self.effective.add(writer)
                writer.settled = min(writer.settled, step.read.end)

    def violations(self) -> list[str]:
        return self.double_holders() + self.wrong_reads() + self.wrong_end() + self.lost_steps()

    def double_holders(self) -> list[str]:
        found: list[str] = []
        holders: list[Step] = []
        for step in self.steps:
            holders = [holder for holder in holders if holder.held_until() > step.lock.end]
            if step.held_until() > step.lock.end:
                found += ["two holders: %s; %s" % (holder, step) for holder in holders]
                holders.append(step)
        return found

    def wrong_reads(self) -> list[str]:
        return [wrong for place, step in enumerate(self.steps) if (wrong := self.wrong_read(step, place))]

    def wrong_read(self, reader: Step, place: int) -> str | None:
        """`place` is the number of steps that got the lock before `reader`."""
        if reader.read is None:
            return None
        source = self.writer_of.get(reader.read.detail)
        if reader.read.detail != INITIAL and not (source and source.write and source.write.start < reader.read.end):
            return "a value that no write explains: %s" % reader
        # Only a later step can have overwritten the source, or one that had lost its lock.
        for earlier in self.steps[self.steps.index(source) + 1 if source else 0:place] + self.expired:
            if self.overwrote(earlier, source, reader) or self.saw_overwritten(earlier, source, reader):
                return "stale read: %s; before that, %s" % (reader, earlier)
        return None

    def overwrote(self, step: Step, source: Step | None, reader: Step) -> bool:
        """Whether the write of `step` lies between that of `source` and the lock of `reader`."""
        return (step.write is not None and step in self.effective and step.wrote_before(reader, reader.lock.start)
                and (source is None or source.wrote_before(step, step.write.start)))

    def saw_overwritten(self, step: Step, source: Step | None, reader: Step) -> bool:
        """Two writes that have raced may take either order, but the first read after both shows which."""
        if step.read is None or source is None or (step.expired and step.read.end >= reader.lock.start):
            return False
        seen = self.writer_of.get(step.read.detail, source)
        return seen is not source and (seen.expired or source.expired) and source.wrote_before(step, step.lock.start)

    def wrong_end(self) -> list[str]:
        """The final value is judged as a read under a lock that comes after all others."""
        if len(set(self.final.values())) != 1:
            return ["the nodes end with different counters: %s" % dict(self.final)]
        node, value = min(self.final.items())
        call = Call(node, "read", math.inf, math.inf, ACKNOWLEDGED, value)
        wrong = self.wrong_read(Step(lock=call, read=call), len(self.steps))
        return ["at the end, " + wrong] if wrong else []

    def lost_steps(self) -> list[str]:
        """The final value must descend from each acknowledged step, since each write follows from its read."""
        counted = set()
        step = self.writer_of.get(self.final[min(self.final)])
        while step and step not in counted:
            counted.add(step)
            step = self.writer_of.get(step.read.detail) if step.read else None
        return ["lost step: %s" % step for step in self.acknowledged if step not in counted and not self.raced(step)]

    def raced(self, step: Step) -> bool:
        """Whether its write met that of another step, because the earlier one's lock had expired."""
        def race(first: Step, second: Step) -> bool:
            return first.lock.end < second.lock.end and not first.wrote_before(second, second.lock.start)
        others = self.effective if step.expired else self.effective.intersection(self.expired)
        return any(race(step, other) or race(other, step) for other in others)
