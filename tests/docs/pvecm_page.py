#!/usr/bin/env python3
"""Run this after a build to copy each command's --help into pvecm(8). QUORATE_BUILD names the build folder.

The text between a command's comment "details" and the next command is written by hand, and stays.
"""

import itertools
import os
import re
import subprocess
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
PAGE = ROOT / "packaging/man/pvecm.8"
START = '.\\" tests/docs/pvecm_page.py writes each command from its --help, down to the comment "details".\n'
DETAILS = '.\\" details\n'
END = '.\\" end of the commands\n'
VALUES = {"<boolean>": "", "<integer>": " N", "<string>": " VALUE"}


def help_text() -> str:
    program = Path(os.environ.get("QUORATE_BUILD", ROOT / "build"), "bin/pvecm")
    return subprocess.check_output([program, "help", "-verbose"], text=True)


def roff(text: str) -> str:
    line = " ".join(text.split()).replace("\\", "\\e").replace("-", "\\-")
    return "\\&" + line if line.startswith((".", "'")) else line


def parameter_list(paragraphs: list[str]) -> str:
    """Neighbours with the same description, such as -link0 to -link7, share an entry."""
    text = ""
    parameters = [paragraph.split("\n", 1) for paragraph in paragraphs]
    for description, group in itertools.groupby(parameters, key=lambda parameter: parameter[1]):
        heads = [head.split() for head, _ in group]
        name, kind = heads[0][:2]
        value = VALUES.get(kind, " " + kind.strip("<>")) if name.startswith("-") else ""
        names = ", ".join(head[0] for head in heads)
        text += f".TP\n\\fB{roff(names)}\\fR{value}\n{roff(description)}\n"
    return text


def command_section(name: str, usages: list[str]) -> str:
    (usage,) = (each for each in usages if re.match(rf"pvecm {name}( [<\[]|\n)", each))
    synopsis, description, *parameters, example = usage.strip().split("\n\n")
    return (f".SS {roff(name)}\n.B {roff(synopsis)}\n.PP\n{roff(description)}\n"
            f"{parameter_list(parameters)}.PP\n{roff(example)}\n{DETAILS}")


def page(old: str, printed: str) -> str:
    """The page `old`, with the commands of the help text `printed` in the order of its index."""
    before, rest = old.split(START)
    commands, after = rest.split(END)
    details = dict(re.findall(rf"(?ms)^\.SS (.*?)\n.*?{re.escape(DETAILS)}(.*?)(?=^\.S[SH] |\Z)", commands))
    _, index, *usages = printed.split("USAGE: ")
    text = ""
    for title, entries in re.findall(r"(?m)^(\S.*):\n((?:  .*\n)+)", index):
        text += f".SH {roff(title.upper())}\n"
        for name in re.findall(r"(?m)^  (.+?)  ", entries):
            text += command_section(name, usages) + details.pop(roff(name), "")
    if details:
        raise ValueError(f"{PAGE} describes commands that pvecm lacks: {', '.join(details)}")
    return before + START + text + END + after


if __name__ == "__main__":
    PAGE.write_text(page(PAGE.read_text(), help_text()))
