#!/usr/bin/env python3
"""The cases of tests/e2e and tests/interop, with what a scheduler must know of each.

As a program, it prints them as JSON, for the value that QUORATE_FULL has. The programs must be built.
"""

import ast
import importlib
import json
import os
import subprocess
import sys
import unittest
from collections import defaultdict
from collections.abc import Iterator
from dataclasses import asdict, dataclass
from pathlib import Path

from results import ROOT
from tally import LONG_ONLY

FOLDERS = [ROOT / "tests/e2e", ROOT / "tests/interop"]
FUNCTIONS = ast.FunctionDef, ast.AsyncFunctionDef


@dataclass
class Case:
    file: str  # from the root of the tree
    name: str  # Class.test_case; empty for a file that cannot be imported, which then fails as a whole
    long_only: bool = False
    runs_alone: bool = False
    busy: bool = False
    booted: bool = False  # it installs the packages on machines that systemd has booted
    shares_set_up: bool = False  # with the other cases of its class
    grows: bool = False  # with harness.FULL
    starts_a_release: bool = False


def identifiers(node: ast.AST) -> set[str]:
    return {each.id if isinstance(each, ast.Name) else each.attr
            for each in ast.walk(node) if isinstance(each, (ast.Name, ast.Attribute))}


class Mentions:
    """What each name of a file leads to. It goes by names alone, so it may find too much."""

    def __init__(self, source: str) -> None:
        self.by_name: dict[str, set[str]] = defaultdict(set)
        self.loose: set[str] = set()  # in statements that may generate cases
        self.add(ast.parse(source).body)

    def add(self, body: list[ast.stmt]) -> None:
        for statement in body:
            if isinstance(statement, ast.ClassDef):
                self.add(statement.body)
            elif isinstance(statement, FUNCTIONS):
                self.by_name[statement.name] |= identifiers(statement)
            elif isinstance(statement, ast.ImportFrom):
                for alias in statement.names:
                    self.by_name[alias.asname or alias.name] |= {alias.name, str(statement.module)}
            else:
                mentioned = identifiers(statement)
                self.loose |= set() if isinstance(statement, ast.Assign) else mentioned
                for each in ast.walk(statement):
                    if isinstance(each, ast.Name) and isinstance(each.ctx, ast.Store):
                        self.by_name[each.id] |= mentioned

    def of(self, method: str) -> set[str]:
        found = {"setUp", "setUpClass", *([method] if method in self.by_name else self.loose)}
        while more := set().union(*(self.by_name.get(name, ()) for name in found)) - found:
            found |= more
        return found


def cases_of(path: Path, sizes: set[str]) -> Iterator[Case]:
    module = importlib.import_module(path.stem)
    mentions = Mentions(path.read_text())
    for class_name, cls in vars(module).items():
        if not (isinstance(cls, type) and issubclass(cls, unittest.TestCase)):
            continue
        for name in unittest.defaultTestLoader.getTestCaseNames(cls):
            marked = cls, getattr(cls, name)
            mentioned = mentions.of(name)
            yield Case(
                str(path.relative_to(ROOT)), f"{class_name}.{name}",
                long_only=any(getattr(each, "__unittest_skip_why__", "") == LONG_ONLY for each in marked),
                runs_alone=any(hasattr(each, "runs_alone") for each in marked),
                busy=any(getattr(each, "busy", None) is True for each in marked),
                booted=getattr(cls, "systemd", False),
                shares_set_up=any("setUpClass" in vars(base) for base in cls.__mro__ if base is not unittest.TestCase),
                grows=bool(sizes & mentioned), starts_a_release="released" in mentioned or "the_release" in name)


def all_cases() -> Iterator[Case]:
    sys.path[:0] = map(str, FOLDERS)
    paths = sorted(path for folder in FOLDERS for path in folder.glob("*.py"))
    tests = [path for path in paths if path.stem.endswith("_test")]
    sizes = {"FULL"} | {path.stem for path in paths
                        if path not in tests and path.stem != "harness" and "harness.FULL" in path.read_text()}
    for path in tests:
        try:
            yield from list(cases_of(path, sizes))
        except Exception as error:
            print(f"{path.relative_to(ROOT)} cannot be imported: {error!r}", file=sys.stderr)
            yield Case(str(path.relative_to(ROOT)), "", grows=True)


def listed(full: bool) -> list[Case]:
    """In a process of its own, since the tests read QUORATE_FULL when they are imported."""
    env = os.environ | ({"QUORATE_FULL": "1"} if full else {})
    return [Case(**case) for case in json.loads(subprocess.check_output([sys.executable, "-B", __file__], env=env))]


if __name__ == "__main__":
    json.dump([asdict(case) for case in all_cases()], sys.stdout)
