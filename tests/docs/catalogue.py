#!/usr/bin/env python3
"""Reads the rows of health/catalogue. Run it to rewrite their list in docs/reference/findings.md."""

import re
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
PAGE = ROOT / "docs/reference/findings.md"
START = "<!-- tests/docs/catalogue.py writes the rest of this page. -->\n"
ROW = re.compile(r'^(PROBLEM|VARIANT)\((k\w+), "([\w-]+)", k(\w+),(.*?)\)$(?!\n )', re.M | re.S)
FIELDS = {"%n": "NODE", "%N": "NODE", "%o": "OTHERS", "%e": "OTHERS", "%d": "...", "%t": "pvecm"}
PARTS = {"ring": "The ring and the network", "quorum": "Quorum and configuration", "files": "The files",
         "host": "The host"}


def field(fields: str, name: str) -> str:
    found = re.search(r'\.%s = ((?:"[^"]*"\s*)+)' % name, fields)
    text = "".join(re.findall(r'"([^"]*)"', found[1])) if found else ""
    text = re.sub(r"\[([^|]*)\|[^]]*]", r"\1", text)
    return re.sub("|".join(FIELDS), lambda each: FIELDS[each[0]], text).replace("....", "...")


def rows(part: str) -> list[tuple[str, str, str, str]]:
    """Of each row: its cause or cause/variant, severity, text, and when it is raised."""
    found = ROW.findall((ROOT / "health/catalogue" / (part + ".def")).read_text())
    names = {identifier: name for kind, identifier, name, _, _ in found if kind == "PROBLEM"}
    return [(name if kind == "PROBLEM" else names[identifier] + "/" + name,
             severity.lower() + (" everywhere" if "kEverywhere" in fields else ""),
             field(fields, "text"), field(fields, "when")) for kind, identifier, name, severity, fields in found]


def page() -> str:
    text = PAGE.read_text().split(START)[0] + START
    for part, title in PARTS.items():
        text += "\n## %s\n\n| `cause` or `cause/variant` | severity | text | raised when |\n" % title
        text += "| --- | --- | --- | --- |\n"
        text += "".join("| `%s` | %s | %s | %s |\n" % row for row in rows(part) if row[2] or row[3])
    return text


if __name__ == "__main__":
    PAGE.write_text(page())
