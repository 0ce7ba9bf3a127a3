"""Turns what the probes report into facts that two runs can share, and reads and writes recordings of them.

The facts of a step are {(node, subject, field): text}. tests/data/oracle/README.md describes a recording."""

import shlex
from collections import defaultdict
from pathlib import Path
from typing import NamedTuple

RECORDINGS = Path(__file__).resolve().parent.parent / "data" / "oracle"
ABSENT = "-"
TIMES = "atime", "mtime", "ctime"
# These fields say what happened in one step. All others hold until they change.
EVENTS = {"result", "ino", "names", "cached", *TIMES}
# A scene sets only times below this one, and no clock shows them.
CLOCK_MIN = 10**9


class Observer:
    """Follows one node. While a source does not answer, its last report stands."""

    def __init__(self, node):
        self.node, self.last, self.silent = node, {}, set()

    def accept(self, report):
        self.silent = {source for source, seen in report.items() if isinstance(seen, str)}
        self.last.update({source: seen for source, seen in report.items() if source not in self.silent})

    def newest_time(self):
        return max((fields.get("mtime", 0) for fields in self.last.get("mount", {}).values()), default=0)

    def event(self, field, before, after):
        old, new = before.get(field), after[field]
        if field == "cached":  # a counter may move without need, but must move when the answer does
            return "stale" if old and old[0] == new[0] and old[1] != new[1] else None
        if old == new:
            return None
        if field in TIMES:
            return int(new) if new < CLOCK_MIN else "new"
        # After a restart or a change of an entry's type, pmxcfs's inode numbers depend on the kernel's cache.
        if field == "ino" and ("mount" in self.silent or ("names" in before) != ("names" in after)):
            return None
        return None if old is None else "new"

    def facts(self, report):
        facts = {}
        for source, seen in report.items():
            before, silent = self.last.get(source, {}), isinstance(seen, str)
            facts[self.node, "answers", source] = seen if silent else "ok"
            for subject, fields in (before if silent else seen).items():
                for field, value in fields.items():
                    if field in EVENTS:
                        value = self.event(field, before.get(subject, {}), fields)
                    if value is not None:
                        facts[self.node, subject, field] = str(value)
        return facts


def lasting(facts):
    return {key: value for key, value in facts.items() if key[2] not in EVENTS}


def format_steps(steps, before):
    """`steps` is {title: facts}. Only what differs from the step before is written."""
    lines = []
    for title, facts in steps.items():
        before, changes, nodes = lasting(before), defaultdict(list), defaultdict(str)
        present = {key[:2] for key in facts}
        for key in sorted(before.keys() | facts.keys()):
            if before.get(key) != facts.get(key):
                changes[key[:2]].append("%s=%s" % (key[2], shlex.quote(facts.get(key, ABSENT))))
        for (node, subject), words in changes.items():
            nodes[subject, " ".join(words) if (node, subject) in present else "gone"] += str(node)
        lines.append("== " + title)
        lines += ["%-3s | %s | %s" % (nodes[row], *row)
                  for row in sorted(nodes, key=lambda row: (not row[0].startswith("call "), row[0], nodes[row]))]
        lines.append("")
        before = facts
    return "\n".join(lines)


def parse_steps(text):
    steps, facts = {}, {}
    for line in filter(None, text.split("\n")):
        if line.startswith("== "):
            facts = steps[line[3:]] = lasting(facts)
            continue
        nodes, rest = line.split(" | ", 1)
        subject, words = rest.rsplit(" | ", 1)
        for node in map(int, nodes.strip()):
            fields = ({key[2]: ABSENT for key in facts if key[:2] == (node, subject)} if words == "gone"
                      else dict(word.split("=", 1) for word in shlex.split(words)))
            for field, value in fields.items():
                if value == ABSENT:
                    del facts[node, subject, field]
                else:
                    facts[node, subject, field] = value
    return steps


def recording(scene):
    return parse_steps("".join((RECORDINGS / (name + ".txt")).read_text("utf-8") for name in ("start", scene)))


class Difference(NamedTuple):
    node: int
    subject: str
    field: str
    recorded: str
    seen: str

    def __str__(self):
        return "node %d: %s: %s is %r in the recording, but %r here" % self


def differences(recorded, seen):
    return sorted(Difference(*key, recorded.get(key, ABSENT), seen.get(key, ABSENT))
                  for key in recorded.keys() | seen.keys() if recorded.get(key) != seen.get(key))
