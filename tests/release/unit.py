#!/usr/bin/env python3
"""A unit of ./check --release: a command whose verdict is one line of the results.

ctest starts this as `unit.py FILE COMMIT`, where FILE has the unit as JSON. It runs the unit, or repeats what has
failed of it, and writes the line. If a signal ends it, the command ends too, and no line is written.
"""

import json
import os
import re
import signal
import subprocess
import sys
import time
from dataclasses import dataclass, field
from pathlib import Path

import admission
import results
import tally
from results import ROOT, WHOLE, Result

# What a unit needs of the machine.
WAITS = "waits"  # little, as most labs
ONE_PROCESSOR = "one processor"
ALL_PROCESSORS = "all processors"
ALONE = "alone"  # it judges time

FOLDER = ROOT / "build/release"
ENDS_WITH_PARENT = ["setpriv", "--pdeathsig", "TERM"]
THROUGH_CTEST = "tests/release/one-ctest"


@dataclass
class Unit:
    name: str  # PART/...
    command: list[str]  # runs in the root of the tree
    load: str = ONE_PROCESSOR
    needs: list[str] = field(default_factory=list)  # the names of preparations
    env: dict[str, str] = field(default_factory=dict)
    cases: list[str] = field(default_factory=list)  # follow the command; a repetition names only those that failed
    limit_s: int = 1800
    is_lab: bool = False  # it starts only while the processors keep up
    is_one_case: bool = False  # it prints the output of other tests, whose skips it has judged itself


def file_of(name: str, suffix: str) -> Path:
    return FOLDER / (name + suffix)


def execute(unit: Unit, cases: list[str], log: Path) -> int:
    # timeout passes a signal on to the whole process group. Labs must not wait for a unit that only computes.
    command = [*ENDS_WITH_PARENT, "timeout", "--verbose", "--kill-after=60", str(unit.limit_s),
               *(["nice"] if unit.load in (ONE_PROCESSOR, ALL_PROCESSORS) and not unit.is_lab else []),
               *unit.command, *cases]
    with open(log, "w") as output:
        print("$", *(f"{name}={value}" for name, value in unit.env.items()), *unit.command, *cases, file=output,
              flush=True)
        return subprocess.run(command, cwd=ROOT, env=os.environ | unit.env, stdin=subprocess.DEVNULL, stdout=output,
                              stderr=subprocess.STDOUT).returncode


def judge(name: str, status: int, counted: tally.Tally) -> Result:
    left_out = counted.skipped_for(tally.NEEDS_PMXCFS)
    skipped = counted.skipped.keys() - left_out - counted.skipped_for(tally.LONG_ONLY)
    failed = (counted.failed if counted.reached_end and counted.failed else {WHOLE}) if status else set()
    total = counted.total if counted.reached_end else 1  # a plain script is one case
    passed = 0 if WHOLE in failed else max(0, total - len(failed) - len(counted.skipped))
    if not (passed or failed or skipped or left_out):
        failed = {WHOLE}  # a filter that matches nothing must not pass
    verdict = (results.TO_REPEAT if failed else results.PASSED if passed else results.SKIPPED if skipped
               else results.NO_PMXCFS)
    return Result(name, verdict, passed, len(failed), len(skipped), len(left_out),
                  failed_cases=",".join(sorted(failed)), skipped_cases=",".join(sorted(skipped)))


def add_first_try(result: Result, first: Result) -> None:
    """To the repetition of only the failed cases."""
    result.passed += first.passed
    result.skipped += first.skipped
    result.without_pmxcfs += first.without_pmxcfs
    result.skipped_cases = ",".join(filter(None, (first.skipped_cases, result.skipped_cases)))
    if result.passed and not result.failed:
        result.verdict = results.PASSED


def run(unit: Unit, commit: str) -> Result:
    before = results.read().get(unit.name, Result(unit.name))
    repeats = before.verdict == results.TO_REPEAT
    failed = before.failed_cases.split(",")
    only_failed = repeats and set(failed) <= set(unit.cases)
    log = file_of(unit.name, ".repeated.log" if repeats else ".log")
    if unit.is_lab and not os.environ.get("CTEST_PARALLEL_LEVEL"):
        admission.wait_for_room(FOLDER / "admission")
    began = time.monotonic()
    status = execute(unit, failed if only_failed else unit.cases, log)
    output = log.read_text(errors="replace")
    counted = tally.Tally() if unit.is_one_case else tally.count(output, THROUGH_CTEST in unit.command)
    result = judge(unit.name, status, counted)
    result.seconds, result.commit = round(time.monotonic() - began), commit
    if result.failed:
        errors = re.findall(r"^(?:\d+: )?((?:FAIL: |ERROR: |[\w.]+(?:Error|Expired)\b|\[  FAILED  \] |timeout: ).*)",
                            output, re.M) or output.splitlines()[-5:]
        print(*(line[:300] for line in errors[:6]), f"See {log.relative_to(ROOT)}", sep="\n")
    if only_failed:
        add_first_try(result, before)
    if repeats:
        result.seconds += before.seconds
        result.repeated_cases = before.failed_cases
        result.verdict = results.FAILED if result.failed else result.verdict
    elif before.repeated_cases and results.has_present_code(before.commit):
        result.repeated_cases = before.repeated_cases  # a third try on the same code must not hide the first two
    return result


def main() -> int:
    signal.signal(signal.SIGINT, signal.SIG_DFL)
    result = run(Unit(**json.loads(Path(sys.argv[1]).read_text())), sys.argv[2])
    with results.editing() as lines:
        lines[result.unit] = result
    return 1 if result.failed else 0 if result.passed else 77


if __name__ == "__main__":
    sys.exit(main())
