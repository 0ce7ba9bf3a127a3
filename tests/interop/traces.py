"""What the members of one group were given, compared: extended virtual synchrony as clients see it.

Reads the traces of tests/clients/cpg_trace.cc. A *stretch* is what one member was given on one ring:
from the event that names the ring to the next such event. Two members that go from one ring to the
next together (neither was told that the other left) must have been given the same, in the same order;
of any two members of a ring, what both were given came in the same order.

Three things are excused where a real corosync does them, and never in ours:
- Of a message that changes of the ring cut, it sends the rest on the next ring. Who was not on the one
  before lacks the head, and drops the frame with the tail and the messages behind that; if that cuts
  one too, the next frame likewise, and so on until the sender has nothing more to send. Ours sends the
  whole again.
- Of rings whose synchronisation was not completed it tells its clients some changes, a ring early or
  late, and not others: a node may have been away unnoticed, and its processes are said to have ended by
  themselves. Ours says that such a node left and returned.
- With a new ring it tells of a process that was there before and has ended meanwhile; when another one of
  that name joins, as each first process of a machine started anew may, its clients hear nothing.
"""

import collections
import dataclasses
import os
import re

CUT_MAX = 1 + 2 * 8  # a tail, and two bursts of cpg_trace
CUT_MAX_KNET = CUT_MAX * 65446 // 1382  # what it drops are whole frames, and those of knet are that much larger
FLUSH_S = 0.04  # more than a corosync takes to empty its socket; a new ring can form in 80 ms
# Reasons of leaves and joins that come with a change of the ring, not by a message.
NODE_DOWN, NODE_UP, PROCESS_DOWN = "3", "4", "5"


@dataclasses.dataclass
class Stretch:
    member: str    # node.pid
    ring: str      # where it was given
    joined: bool   # begins with the member's own join, not with the ring
    events: list   # lines of the trace
    next: str = None   # the ring that followed; None: the member's daemon ended
    left: frozenset = frozenset()  # who did not come along to it
    known: frozenset = frozenset()  # whose messages came before, and who never left since
    came: frozenset = frozenset()  # who came with the ring, as was told just before it


class Tail:
    """The lines of a growing file, as they come."""

    def __init__(self, path):
        self.path, self.at, self.rest = path, 0, ""

    def lines(self):
        if not os.path.exists(self.path):
            return []
        with open(self.path, errors="replace") as file:
            file.seek(self.at)
            text = self.rest + file.read()
            self.at = file.tell()
        *whole, self.rest = text.split("\n")
        return whole


class Trace:
    """Of one node: stretches that are over, and what is known of the one that goes on."""

    def __init__(self):
        self.over, self.bad = [], []
        self.member = self.ring = self.now = self.stopped = None
        self.in_group = False
        self.known = set()
        self.lives = 0
        self.next = {}       # of a sender's (name, life): the number that is due
        self.heard = set()   # whose messages came on this ring
        self.came = frozenset()

    def read(self, lines):
        for line in lines:
            kind, *words = line.split(" ")
            if kind == "m":
                self.next[words[0], words[1]] = int(words[2]) + 1
                self.heard.add(words[0])
                self.known.add(words[0])
                self.now.events.append(line)
            elif kind == "+" and words[0] == self.member:
                self.in_group = True
                if self.ring:
                    self.begin(True)
            elif kind in "+-":
                self.known.discard(words[0])
                if self.now:
                    self.now.events.append(line)
            elif kind == "ring":
                self.on_ring(words[0], words[1])
            elif kind == "life":
                self.lives += 1
                self.member, self.life = words
            elif kind == "gone":
                self.close(None)
                self.ring, self.now, self.in_group, self.known = None, None, False, set()
            elif kind == "stop":
                self.stopped = tuple(words)
            else:
                self.bad.append(line)

    def on_ring(self, ring, members):
        """To a client that joins, daemons tell it before its own join, after it or twice."""
        if ring == self.ring:
            return
        first, self.ring = self.ring is None, ring
        if self.in_group:
            self.close(ring)
            self.begin(first)

    def begin(self, joined):
        self.now = Stretch(self.member, self.ring, joined, [], known=frozenset(self.known), came=self.came)
        self.heard = set()

    def close(self, following):
        if not self.now:
            return
        events = self.now.events
        # What the change of the ring itself says is one event, told one by one.
        start = len(events)
        while start > 0 and events[start - 1][0] != "m" and events[start - 1][-1] in (
                NODE_DOWN, NODE_UP, PROCESS_DOWN):
            start -= 1
        events[start:] = sorted(events[start:])
        self.came = frozenset(e.split(" ")[1] for e in events[start:] if e[0] == "+")
        if following:
            self.now.left = frozenset(e.split(" ")[1] for e in events[start:]
                                      if e[0] == "-" and e.endswith(" " + NODE_DOWN))
        self.now.next = following
        self.over.append(self.now)


class Absences:
    """Of one real corosync: who, says its log, has left more often than it told its clients, and so came
    back before the ring in between was complete."""

    def __init__(self):
        self.untold = set()

    def since(self, log, stretches):
        """Who was away unnoticed in some of `stretches`, which are over since the last call, as are the
        lines of `log`. Of those that were told of meanwhile it is still true before that."""
        told = collections.Counter(node_of(event[2:]) for stretch in stretches for event in stretch.events
                                   if event[0] == "-" and event[-1] == NODE_DOWN)
        left = collections.Counter(node for line in log
                                   for nodes in re.findall(r" was formed\..* left:([ \d]+)", line)
                                   for node in nodes.split())
        away = self.untold | {node for node in left if left[node] > told[node]}
        self.untold = {node for node in away if not told[node] or left[node] > told[node]}
        return away


GAP = re.compile(r"BAD from (\d+)\.\d+: life (\d+) number (\d+) where life (\d+) number (\d+) was due")


def gap_behind_absence(line, away):
    """Whether `line` of a client tells of nothing but messages that were sent while its node did not
    notice that the sender was away: of this life of the sender, or of a new one."""
    gap = GAP.match(line)
    if not gap or gap.group(1) not in away:
        return False
    _, life, number, last_life, due = gap.groups()
    return life != last_life or int(number) > int(due)


def since_join(one, other, real):
    """Of what `one` was given: what came behind the last join of `other`; None without one."""
    events = one.events
    for place in range(len(events) - 1, -1, -1):
        if events[place].startswith("+ %s " % other.member):
            return events[place + 1:]
    if returned(one, real) & {other.member}:  # it was not told; there is what `other` was given first
        return next((events[events.index(e):] for e in other.events if e in events), None)
    return None


def difference(a, b):
    """Where two stretches part, in words."""
    at = next((i for i, (x, y) in enumerate(zip(a.events, b.events)) if x != y),
              min(len(a.events), len(b.events)))
    return "%s -> %s: %s was given %d events, %s %d; first difference at %d:\n  %s\n  %s" % (
        a.ring, a.next, a.member, len(a.events), b.member, len(b.events), at,
        a.events[at:at + 3], b.events[at:at + 3])


def node_of(member):
    return member.split(".")[0]


def without_cut(events, member, other, real, unnoticed, cut_max):
    """`events` of `member` without what `other` lacks of the beginning of each sender on a real corosync
    that is new to it, or was away unnoticed."""
    heard = {s for s in other.known if (node_of(other.member), node_of(s)) not in unnoticed}
    theirs, cut = set(other.events), []
    for event in member.events:
        sender = event.split(" ")[1]
        if event[0] != "m" or sender in heard or node_of(sender) not in real:
            continue
        if event in theirs or sum(e.split(" ")[1] == sender for e in cut) == cut_max:
            heard.add(sender)
        else:
            cut.append(event)
    return [event for event in events if event not in cut]


def returned(one, real):
    """Who came with the ring, as a real corosync told `one`: it tells nothing of their later joins."""
    return one.came if node_of(one.member) in real else frozenset()


def without_joins(events, members):
    return [e for e in events if e[0] != "+" or e.split(" ")[1] not in members]


def fatal_join(log):
    """Sender of the first join of the flush that a corosync has not survived; None if it ended otherwise.
    Lines of earlier flushes may stand right before, and are told apart by their time."""
    found = re.search(r"(?:.*Discarding \w+ message during flush, nodeid=\d+\s*\n)+"
                      r"corosync: .* (?:orf_token_rtr|sq_item_add): Assertion", log)
    if not found:
        return None
    lines = re.findall(r":(\d\d\.\d+) .*nodeid=(\d+)", found.group())
    end = float(lines[-1][0])
    return next(int(sender) for second, sender in lines if (end - float(second)) % 60 < FLUSH_S)


def without_nodes(events):
    """`events` without those that tell of nodes that came or went."""
    return [e for e in events if e[0] == "m" or e[-1] not in (NODE_DOWN, NODE_UP)]


def with_true_reasons(events, member, unnoticed):
    """`events`, with the end of a process taken for that of its node where `member` missed that."""
    return [e[:-1] + NODE_DOWN if e[0] == "-" and e[-1] == PROCESS_DOWN and
            (node_of(member), node_of(e[2:])) in unnoticed else e for e in events]


def same_events(a, b, real, unnoticed, cut_max):
    """Of two members that went on together; who joined later is compared from there."""
    one, other = a.events, b.events
    if b.joined and (rest := since_join(a, b, real)) is not None:
        one = rest
    elif a.joined and (rest := since_join(b, a, real)) is not None:
        other = rest
    one, other = (without_cut(one, a, b, real, unnoticed, cut_max),
                  without_cut(other, b, a, real, unnoticed, cut_max))
    one, other = without_joins(one, returned(b, real)), without_joins(other, returned(a, real))
    if {node_of(a.member), node_of(b.member)} & real:
        for member in a.member, b.member:
            one, other = (without_nodes(with_true_reasons(e, member, unnoticed)) for e in (one, other))
    return one == other


def same_order(a, b):
    """Whether the messages that both were given came in one order."""
    common = {e for e in a.events if e[0] == "m"} & set(b.events)
    return [e for e in a.events if e in common] == [e for e in b.events if e in common]


def compare(stretches, real=(), unnoticed=(), cut_max=CUT_MAX):
    """Every pair of members of one ring; the violations, in words. `real`: nodes with a real corosync.
    `unnoticed`: pairs of one of them and a node that left and returned without its telling."""
    real = {str(node) for node in real}
    found = []
    rings = {}
    for stretch in stretches:
        rings.setdefault(stretch.ring, []).append(stretch)
    for members in rings.values():
        for place, a in enumerate(members):
            for b in members[:place]:
                if a.member == b.member or a.events == b.events:
                    continue
                pair = node_of(a.member), node_of(b.member)
                together = a.next is not None and a.next == b.next and not (
                    a.member in b.left or b.member in a.left or pair in unnoticed or pair[::-1] in unnoticed)
                if together and not same_events(a, b, real, unnoticed, cut_max):
                    found.append("not the same messages " + difference(a, b))
                elif not same_order(a, b):
                    found.append("another order " + difference(a, b))
    return found
