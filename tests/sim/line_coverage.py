#!/usr/bin/env python3
"""Runs the campaigns of campaigns.txt, and reports by gcov what they reach of the cores.

It fails if a function is never called that unreached.txt does not list with a reason, or if fewer
lines are reached than that file demands. BUILD/unreached-lines.txt gets every line that was missed.
"""

import argparse
import fnmatch
import json
import math
import os
import subprocess
import sys
from collections import defaultdict
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

HERE = Path(__file__).resolve().parent
ROOT = HERE.parent.parent
# The cores that decide what a cluster does. The others parse files or answer a tool's requests.
CORES = ("totem/core", "totem/link", "totem/group", "reconfig/rejoin", "reconfig/change",
         "votequorum/core", "cfs/core")


@dataclass
class Source:
    """Whether each line, branch and function of a file was reached, in any of its objects."""

    lines: dict[int, bool] = field(default_factory=lambda: defaultdict(bool))
    branches: dict[tuple[int, int], bool] = field(default_factory=lambda: defaultdict(bool))
    functions: dict[int, bool] = field(default_factory=lambda: defaultdict(bool))  # by first line
    names: dict[int, str] = field(default_factory=dict)

    def add(self, report: dict[str, Any]) -> None:
        for line in report["lines"]:
            self.lines[line["line_number"]] |= line["count"] > 0
            for index, branch in enumerate(line["branches"]):
                self.branches[line["line_number"], index] |= branch["count"] > 0
        for function in report["functions"]:
            if "{lambda" not in function["demangled_name"]:
                self.functions[function["start_line"]] |= function["execution_count"] > 0
                self.names[function["start_line"]] = function["demangled_name"]


def rows(name: str) -> list[list[str]]:
    lines = (HERE / name).read_text().splitlines()
    return [line.split() for line in lines if line.strip() and not line.startswith("#")]


def run_campaigns(build: Path, share: float, jobs: int) -> None:
    def run(row: list[str]) -> None:
        profile, nodes, seeds, *options = (word for word in row if word != "--enforce")
        subprocess.run([str(build / "bin/totem-sim"), "run", "--faults", profile, "--nodes", nodes,
                        "--seeds", str(math.ceil(int(seeds) * share)), "--jobs", "1", "--keep-going",
                        *options], check=False, stdout=subprocess.DEVNULL)

    for counters in build.rglob("*.gcda"):
        counters.unlink()
    with ThreadPoolExecutor(jobs) as pool:
        list(pool.map(run, rows("campaigns.txt")))


def measure(build: Path) -> dict[str, Source]:
    sources: dict[str, Source] = defaultdict(Source)
    for notes in build.rglob("*.gcno"):
        said = subprocess.run(["gcov", "--json-format", "--stdout", "--branch-probabilities", notes],
                              check=True, capture_output=True).stdout
        for report in json.loads(said)["files"]:
            path = os.path.normpath(report["file"]).removeprefix(f"{ROOT}/").removeprefix("../")
            if path.startswith(CORES):
                sources[path].add(report)
    return sources


def percent(reached: list[bool]) -> float:
    return 100 * sum(reached) / len(reached)


def print_table(sources: dict[str, Source]) -> float:
    """Returns the percentage of all lines that were reached."""
    lines: list[bool] = []
    for core in (*CORES, ""):
        files = [source for path, source in sources.items() if path.startswith(core)]
        lines = [reached for source in files for reached in source.lines.values()]
        branches = [taken for source in files for taken in source.branches.values()]
        print(f"{core or 'all':16} {percent(lines):5.1f} % of {len(lines):5} lines, "
              f"{percent(branches):5.1f} % of {len(branches):5} branches")
    return percent(lines)


def write_missed_lines(sources: dict[str, Source], target: Path) -> None:
    with target.open("w") as out:
        for path, source in sorted(sources.items()):
            text = (ROOT / path).read_text().splitlines()
            out.writelines(f"{path}:{number}: {text[number - 1].strip()}\n"
                           for number, reached in sorted(source.lines.items()) if not reached)


def is_listed(path: str, signature: str, listed: list[list[str]]) -> bool:
    name = signature.replace("(anonymous namespace)", "unnamed").split("(")[0]
    return any(fnmatch.fnmatch(path, row[0]) and fnmatch.fnmatch(name, f"*{pattern}*")
               for row in listed for pattern in row[1:])


def unexplained(sources: dict[str, Source], listed: list[list[str]]) -> list[str]:
    return [f"{path}:{line}: {source.names[line]}"
            for path, source in sorted(sources.items())
            for line, called in sorted(source.functions.items())
            if not called and not is_listed(path, source.names[line], listed)]


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build", metavar="BUILD", type=Path, help="of the preset coverage")
    parser.add_argument("--share", type=float, default=1, help="of each campaign's seeds; 0: report the last run")
    parser.add_argument("--jobs", type=int, default=os.cpu_count())
    arguments = parser.parse_args()
    if arguments.share > 0:
        run_campaigns(arguments.build, arguments.share, arguments.jobs)
    sources = measure(arguments.build)
    if not sources:
        parser.error(f"{arguments.build} has no counters; build totem-sim with the preset coverage")
    reached = print_table(sources)
    write_missed_lines(sources, arguments.build / "unreached-lines.txt")
    (_, least), *listed = rows("unreached.txt")
    problems = [f"never called, and not in unreached.txt: {each}" for each in unexplained(sources, listed)]
    if reached < float(least):
        problems.append(f"less than {least} % of the lines were reached")
    print(*problems, sep="\n")
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main())
