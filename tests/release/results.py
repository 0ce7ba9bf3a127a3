#!/usr/bin/env python3
"""tests/release-results.tsv, which has a line for each unit of ./check --release.

As a program, it says what has not passed, and what has passed only on earlier code. Its exit status is 1 if a unit
has not passed. It needs nothing built.
"""

import fcntl
import functools
import os
import re
import subprocess
import sys
from collections import Counter
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from dataclasses import astuple, dataclass, fields
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
NAME = "tests/release-results.tsv"
CODE = [".", ":!" + NAME, ":!*.md", ":!packaging/man"]  # for git: all but the results and the manual
COUNT = r"# (\d+) units"
UNCOMMITTED = "+changes"

NOT_RUN, PASSED, FAILED, SKIPPED, NO_PMXCFS = "not-run", "passed", "failed", "skipped", "no-pmxcfs"
TO_REPEAT = "to-repeat"  # it has failed once, and has not yet been repeated alone
VERDICTS = NOT_RUN, PASSED, FAILED, SKIPPED, NO_PMXCFS, TO_REPEAT
WHOLE = "(all)"  # in place of the names of cases, if a unit has none or did not reach its end


class Refusal(Exception):
    """Its text is for the user."""


@dataclass
class Result:
    unit: str
    verdict: str = NOT_RUN
    passed: int = 0
    failed: int = 0
    skipped: int = 0
    without_pmxcfs: int = 0  # cases that were left out for want of the real one; not among `skipped`
    seconds: int = 0
    commit: str = ""
    # Names, separated by commas.
    repeated_cases: str = ""
    failed_cases: str = ""
    skipped_cases: str = ""


Results = dict[str, Result]
HEADER = [column.name for column in fields(Result)]


def part_of(unit: str) -> str:
    return unit.partition("/")[0]


def git(*words: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run(["git", "--no-optional-locks", *words], cwd=ROOT, text=True, capture_output=True)


def version() -> str:
    return str(re.findall(r"^project\(quorate VERSION (\S+)", (ROOT / "CMakeLists.txt").read_text(), re.M)[0])


def present_commit() -> str:
    head = git("rev-parse", "--short=8", "HEAD")
    if head.returncode:
        raise Refusal(f"each result names its commit, so {ROOT} must be a git clone: {head.stderr.strip()}")
    return head.stdout.strip() + (UNCOMMITTED if git("status", "--porcelain", "--", *CODE).stdout else "")


@functools.cache
def has_present_code(commit: str) -> bool:
    return bool(re.fullmatch("[0-9a-f]+", commit)) and not git("diff", "--quiet", commit, "--", *CODE).returncode


def parse(number: int, line: str) -> Result:
    words = line.split("\t")
    words += [""] * (len(HEADER) - len(words))  # an editor may have removed the tabs at the end
    unit, verdict, *counts = words[:7]
    if len(words) > len(HEADER) or verdict not in VERDICTS or not all(map(str.isdecimal, counts)):
        raise Refusal(f"{NAME}:{number}: expected a unit, a verdict ({', '.join(VERDICTS)}) and five numbers, "
                      "separated by tabs. Delete this line, and its unit runs again.")
    passed, failed, skipped, without_pmxcfs, seconds = map(int, counts)
    commit, *names = ("" if word == "-" else word for word in words[7:])
    return Result(unit, verdict, passed, failed, skipped, without_pmxcfs, seconds, commit, *names)


def read() -> Results:
    """The results of this version. Those of another one do not count."""
    path = ROOT / NAME
    text = path.read_text("utf-8-sig", errors="replace") if path.exists() else ""
    lines = [(number, line.rstrip()) for number, line in enumerate(text.split("\n"), 1) if line.strip()]
    if not lines:
        return {}
    if not (written_for := re.fullmatch(r"# version (\S+)", lines[0][1])):
        raise Refusal(f"{NAME}:{lines[0][0]}: expected '# version {version()}'. Restore that line, and remove the "
                      "markers of a merge.")
    if written_for[1] != version():
        return {}
    found: Results = {}
    for number, line in lines[1:]:
        if line.split("\t") != HEADER and not re.fullmatch(COUNT, line):
            result = parse(number, line)
            if found.setdefault(result.unit, result) is not result:
                raise Refusal(f"{NAME}:{number}: {result.unit} has two lines. Delete one.")
    return found


@contextmanager
def editing() -> Iterator[Results]:
    """The results, which are then written back. Other writers wait, and a power cut leaves the file whole."""
    folder = os.open((ROOT / NAME).parent, os.O_RDONLY)
    try:
        fcntl.flock(folder, fcntl.LOCK_EX)
        results = read()
        yield results
        rows = [HEADER, *([str(value) or "-" for value in astuple(results[unit])] for unit in sorted(results))]
        with open(ROOT / (NAME + ".new"), "w", encoding="utf-8") as new:
            new.write(f"# version {version()}\n# {len(results)} units\n")
            new.writelines("\t".join(row) + "\n" for row in rows)
            new.flush()
            os.fsync(new.fileno())
        os.replace(new.name, ROOT / NAME)
    finally:
        os.close(folder)


def passed_nowhere(result: Result, results: Results) -> list[str]:
    """The cases that a unit has skipped, and that no other stage has passed.

    Units of one test have the same name after the last slash. A shard, as in TEST@2, has only some of its cases."""
    if not result.skipped_cases:
        return []
    test = result.unit.rpartition("/")[2].partition("@")[0]
    others = [other for other in results.values() if other.verdict == PASSED and other.unit.endswith("/" + test)]
    return [case for case in result.skipped_cases.split(",")
            if all(other is result or case in other.skipped_cases.split(",") for other in others)]


def is_done(result: Result, results: Results) -> bool:
    return result.verdict in (PASSED, SKIPPED, NO_PMXCFS) and not passed_nowhere(result, results)


def by_part(results: Iterable[Result]) -> str:
    return ", ".join(f"{count} of {part}" for part, count in Counter(part_of(each.unit) for each in results).items())


def table(chosen: list[Result], results: Results) -> Iterator[str]:
    yield f"{'part':12}{'units':>7}{'done':>7}{'cases passed':>14}{'without pmxcfs':>16}{'hours, added up':>17}"
    for part in dict.fromkeys(part_of(each.unit) for each in chosen):
        own = [each for each in chosen if part_of(each.unit) == part]
        yield (f"{part:12}{len(own):7}{sum(is_done(each, results) for each in own):7}"
               f"{sum(each.passed for each in own):14}{sum(each.without_pmxcfs for each in own):16}"
               f"{sum(each.seconds for each in own) / 3600:17.2f}")


def summary(chosen: list[Result], results: Results) -> Iterator[str]:
    yield from table(chosen, results)
    for each in chosen:
        if each.verdict in (FAILED, TO_REPEAT):
            yield f"{'failed' if each.verdict == FAILED else 'failed once, not yet repeated'}: {each.unit}" + (
                "" if each.failed_cases == WHOLE or each.unit.endswith(each.failed_cases) else f" {each.failed_cases}")
        elif each.repeated_cases:
            yield f"passed only when repeated: {each.unit}" + (
                "" if each.repeated_cases == WHOLE or each.unit.endswith(each.repeated_cases)
                else f" {each.repeated_cases}")
        if cases := passed_nowhere(each, results):
            yield f"skipped, and passed in no other stage: {each.unit} {','.join(cases)}"
    if not_run := [each for each in chosen if each.verdict == NOT_RUN]:
        yield f"not run: {by_part(not_run)}"
    earlier = [each for each in chosen if each.verdict == PASSED and not has_present_code(each.commit)]
    for commit in dict.fromkeys(each.commit for each in earlier):
        yield f"passed only on earlier code, {commit}: {by_part(each for each in earlier if each.commit == commit)}"


def main() -> int:
    results = read()
    if not results:
        print(f"No test has passed for version {version()}. './check --release' runs them, and writes {NAME}.")
        return 1
    print(*summary(list(results.values()), results), sep="\n")
    total = max([len(results), *map(int, re.findall(COUNT, (ROOT / NAME).read_text(errors="replace")))])
    if total > len(results):
        print(f"lines that are missing from {NAME}: {total - len(results)}")
    left = total - sum(is_done(each, results) for each in results.values())
    earlier = sum(each.verdict == PASSED and not has_present_code(each.commit) for each in results.values())
    print(f"{left} of {total} units have not passed" if left else f"All {total} units have passed",
          f", and {earlier} have passed only on earlier code" if earlier else "", f". See {NAME}.", sep="")
    return int(left > 0)


if __name__ == "__main__":
    try:
        sys.exit(main())
    except Refusal as refusal:
        print(refusal, file=sys.stderr)
        sys.exit(2)
