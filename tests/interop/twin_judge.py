"""The judge of the twin test: what each client went through in a scene, and where totemd's fared worse."""

from collections import Counter
from dataclasses import dataclass, field

# Losses, which are counted.
QUORUM, MEMBER, MESSAGE, CONNECTION = "lost quorum", "lost member", "lost a message of", "lost its connection"
# Waits, in seconds. The first three count from the start of the scene; the last is the longest gap in it.
ANSWER, QUORATE, JOINED, DELIVERY = ("waited for " + what for what in ("an answer", "quorum", "members", "delivery"))


def tolerated(seconds):
    """The longest wait that is not much longer than corosync's `seconds`."""
    return 1.25 * seconds + 3


@dataclass
class Experience:
    """Of one client in one scene."""
    losses: Counter = field(default_factory=Counter)  # by (kind, other node or None)
    waits: Counter = field(default_factory=Counter)  # by kind


class Client:
    """Follows the output of one twin_client.py."""

    def __init__(self, node):
        self.node = node
        self.forget()
        self.begin(0)

    def forget(self):
        self.connected, self.quorate, self.members = False, False, ()
        self.latest = {}  # by sender: the time and number of its last message
        self.served = 0  # when its own last message came back

    def begin(self, time):
        self.began, self.experience = time, Experience()

    def read(self, line):
        time, event, *numbers = line.split()
        getattr(self, "on_" + event)(float(time), *map(int, numbers))

    def on_connected(self, time):
        self.connected, self.served = True, time
        self.experience.waits[ANSWER] = time - self.began

    def on_gone(self, time):
        self.experience.losses[CONNECTION, None] += 1
        self.forget()

    def on_quorate(self, time, quorate):
        if self.quorate and not quorate:
            self.experience.losses[QUORUM, None] += 1
        if quorate and not self.quorate:
            self.experience.waits[QUORATE] = time - self.began
        self.quorate = bool(quorate)

    def on_members(self, time, *members):
        if set(members) - set(self.members):
            self.experience.waits[JOINED] = time - self.began
        self.members = members

    def on_left(self, time, node):
        self.experience.losses[MEMBER, node] += 1
        self.latest.pop(node, None)  # what it sends while away belongs to that loss

    def on_message(self, time, sender, number):
        if sender in self.latest and number != self.latest[sender][1] + 1:
            self.experience.losses[MESSAGE, sender] += 1
        self.latest[sender] = time, number
        if sender == self.node:
            waits = self.experience.waits
            waits[DELIVERY] = max(waits[DELIVERY], time - max(self.served, self.began))
            self.served = time

    def works(self, members, quorate, since):
        """Whether it has this view, and a message of every member that is newer than `since`."""
        return ((self.members, self.quorate) == (tuple(members), quorate)
                and all(node in self.latest and self.latest[node][0] > since for node in members))

    def __repr__(self):
        view = "%s %s quorum" % (list(self.members), "with" if self.quorate else "without")
        return view if self.connected else "not connected"


@dataclass(frozen=True)
class Difference:
    node: int
    kind: str
    other: int | None
    ours: float
    theirs: float

    def __str__(self):
        return "node %d %s%s: %.3g on totemd, %.3g on corosync" % (
            self.node, self.kind, " %d" % self.other if self.other else "", self.ours, self.theirs)


@dataclass(frozen=True)
class Allowed:
    """A deliberate difference. `entry` is its id under "What differs" in docs/admin/migration.md."""
    entry: str
    nodes: tuple  # those that may suffer; the others may only see them leave and return
    limits: dict  # by kind: the most times, or seconds

    def covers(self, difference):
        concerned = difference.node in self.nodes or difference.other in self.nodes or difference.kind == JOINED
        return concerned and difference.ours <= self.limits.get(difference.kind, 0)


def differences(ours, theirs):
    """Where the experiences `ours` are worse than `theirs`. Both are by node."""
    for node, mine in ours.items():
        twin = theirs[node]
        for loss, count in mine.losses.items():
            if count > twin.losses[loss]:
                yield Difference(node, *loss, count, twin.losses[loss])
        for kind, seconds in mine.waits.items():
            if seconds > tolerated(twin.waits[kind]):
                yield Difference(node, kind, None, seconds, twin.waits[kind])


def unmet(theirs, calm=(), excludes=(), delays=0, quorate_within=None):
    """Where corosync did not do what a scene supposes: that the nodes `calm` lose nothing but other nodes, that it
    `excludes` those nodes, that the fault `delays` a message by so many seconds, and that some node becomes
    `quorate_within` so many."""
    for node in calm:
        for kind, other in theirs[node].losses:
            if other is None or other in calm:
                yield "node %d %s %s" % (node, kind, other or "")
    for node in excludes:
        if not any(each.losses[MEMBER, node] for each in theirs.values()):
            yield "node %d was not excluded" % node
    if all(each.waits[DELIVERY] < delays for each in theirs.values()):
        yield "no message was delayed by %g s" % delays
    if quorate_within and not any(0 < each.waits[QUORATE] < quorate_within for each in theirs.values()):
        yield "no node gained quorum within %g s" % quorate_within


def longest_gap(writes, length, without_power=()):
    """The longest time without one of the `writes`, from 0 to `length`. A loss of power ends a gap."""
    spans = sorted([*((time, time) for time in writes), *without_power, (length, length)])
    longest = since = 0
    for start, end in spans:
        longest, since = max(longest, min(start, length) - since), max(since, end)
    return longest


def managers_gap(renewals, length, closed):
    """The manager's watchdog runs only from a renewal until it is `closed`."""
    ends = [*renewals, *closed, length]
    return max((min(end for end in ends if end > time) - time for time in renewals if time < length), default=0)


def verdict(gaps):
    """Of a story, from each node's longest gaps on Quorate and on corosync. Proxmox's HA resets a node at 60 s."""
    if any(ours >= 45 and theirs < 35 for ours, theirs in gaps):
        return "fails"
    if any(ours >= theirs + 20 for ours, theirs in gaps):
        return "worse"
    return "better" if any(theirs >= ours + 20 for ours, theirs in gaps) else "same"
