"""The commands that the README and the guide show.

In a console block, a line `nodeN# COMMAND` runs on machine N, and the lines up to the next prompt are its output.
A line `...` there stands for any lines, and `...` within a line for any text.
"""

import re
from dataclasses import dataclass
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
README = "README.md"
GUIDE = "docs/admin/guide.md"

BLOCK = re.compile(r"^```(\w*)\n(.*?)^```$", re.M | re.S)
PROMPT = re.compile(r"^node(\d)# (.*)\n", re.M)
PROGRAMS = r"apt|cfsd|cmake|journalctl|pvecm|scp|systemctl|corosync-\w+|(?:dpkg|quorate-|ssh|totem)[\w-]*"
# A code span is a command if it is a program with arguments, or a script of this repository.
INLINE = re.compile(rf"`((?:(?:{PROGRAMS})\s|\./|packaging/)[^`]+)`")


@dataclass(frozen=True)
class Step:
    node: int
    command: str
    output: str

    def matches(self, printed: str) -> bool:
        pattern = "".join(r"(?:.*\n)*" if line == "..." else ".*".join(map(re.escape, line.split("..."))) + r"\n"
                          for line in self.output.splitlines())
        return bool(re.fullmatch(pattern, "".join(line.rstrip() + "\n" for line in printed.splitlines())))


def read(page: str) -> str:
    return (ROOT / page).read_text(encoding="utf-8")


def sections(text: str) -> dict[str, str]:
    """The text under each heading of the second level, in the page's order."""
    return {section.split("\n", 1)[0]: section for section in text.split("\n## ")}


def steps(text: str) -> list[Step]:
    """What the console blocks show."""
    found = []
    for language, block in BLOCK.findall(text):
        if language == "console":
            before, *parts = PROMPT.split(block)
            if before:
                raise ValueError(f"a console block must begin with a prompt such as 'node1# ': {before}")
            found += [Step(int(parts[at]), parts[at + 1], parts[at + 2]) for at in range(0, len(parts), 3)]
    return found


def other_commands(text: str) -> list[str]:
    """The commands outside console blocks. In a block that has a `$ ` prompt, the other lines are output."""
    found = []
    for language, block in BLOCK.findall(text):
        if language != "console":
            found += re.findall(r"^\$ (.*)", block, re.M) or block.splitlines()
    prose = BLOCK.sub("", text)
    for indented in re.findall(r"\n\n((?: {4}.*\n)+)", prose):
        found += indented.splitlines()
    found += INLINE.findall(prose)
    return [" ".join(re.sub(r" # .*", "", command).split()) for command in found]
