#!/usr/bin/env python3
"""Plays rows of the table of recipes on real daemons. tests/data/recipes/README.md describes it."""

import argparse
import contextlib
import fnmatch
import os
import subprocess
import sys
import tempfile
from collections import defaultdict
from concurrent.futures import ThreadPoolExecutor, as_completed
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "e2e"))
import harness  # noqa: E402
import recipe_files  # noqa: E402
import recipe_hosts  # noqa: E402
import recipe_public  # noqa: E402
import recipe_votes  # noqa: E402
from recipe_judge import MIXED, RECORDED, THIS, judge, record, recordings  # noqa: E402
from recipe_lab import Lab  # noqa: E402
from recipe_steps import perform  # noqa: E402

TABLES = {"votes": recipe_votes.ROWS, "hosts": recipe_hosts.ROWS, "files": recipe_files.ROWS,
          "public": recipe_public.ROWS}


def play(row, stack, wants_logs):
    """Returns the outcome or the error that prevented one, and the logs if `wants_logs(outcome)`."""
    with contextlib.closing(Lab(row.layout, stack)) as lab:
        try:
            lab.found_cluster()
            perform(lab, row.steps)
            outcome = lab.outcome()
            lab.assert_invariants()
        except (AssertionError, subprocess.SubprocessError) as error:
            return error, "%s%s\n%s" % (lab.diary, error, lab.logs())
        return outcome, lab.diary + lab.logs() if wants_logs(outcome) else ""


class Run:
    def __init__(self, options):
        self.options = options
        self.outcomes = defaultdict(set)

    def check(self, table, row, stack):
        """Returns whether the row passes, and its line of the report."""
        began, recording = harness.now(), self.options.record and stack in RECORDED

        def verdict(outcome):
            if isinstance(outcome, Exception):
                return False, ""
            return (True, "recorded") if recording else judge(row, stack, outcome, recordings(table)[row.name])
        outcome, logs = play(row, stack, lambda outcome: self.options.logs or not verdict(outcome)[0])
        passes, remark = verdict(outcome)
        if recording and passes:
            self.outcomes[row.name, stack].add(outcome)
            record(table, row.name, stack, self.outcomes[row.name, stack])
        if logs:
            folder = self.options.logs or Path(tempfile.mkdtemp(prefix="recipe-"))
            folder.mkdir(parents=True, exist_ok=True)
            path = folder / ("%s.%s.log" % (row.name, stack))
            path.write_text(logs)
            remark += "" if passes else "; see %s" % path
        return passes, "%-4s %s on %s (%d s): %s  %s" % (
            "ok" if passes else "FAIL", row.name, stack, harness.now() - began, outcome, remark)

    def plays(self, rows):
        for table, row in rows:
            if row.needs_pmxcfs and not os.environ.get("PMXCFS"):
                print("left out, since it needs PMXCFS=PROGRAM:", row.name)
                continue
            for stack in self.options.stack or [THIS]:
                for each in [MIXED + str(node) for node in row.mixed] if stack == MIXED else [stack]:
                    yield from [(table, row, each)] * self.options.times

    def failures(self, rows):
        with ThreadPoolExecutor(self.options.jobs) as pool:
            for done in as_completed([pool.submit(self.check, *each) for each in self.plays(rows)]):
                passes, line = done.result()
                print(line, flush=True)
                if not passes:
                    yield line


def main(words):
    """Returns a line for each failure."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("rows", nargs="*", default=["*"], help="names of rows or tables, with * and ?")
    parser.add_argument("-s", "--stack", action="append",
                        choices=[THIS, *RECORDED, MIXED, *(MIXED + node for node in "12345")],
                        help="may be repeated; the default is this code, and mixedN has node N on the release")
    parser.add_argument("-j", "--jobs", type=int, default=os.environ.get("QUORATE_TWINS", "4"), help="labs at once")
    parser.add_argument("--times", type=int, default=1, help="play each row that often")
    parser.add_argument("--record", action="store_true", help="store the outcomes of the releases and the peer")
    parser.add_argument("--logs", type=Path, metavar="FOLDER", help="keep the logs there, also of rows that pass")
    parser.add_argument("--list", action="store_true", help="only print the rows' names")
    options = parser.parse_intermixed_args(words)
    rows = {}
    for pattern in options.rows:
        matches = {row.name: (table, row) for table in TABLES for row in TABLES[table]
                   if fnmatch.filter([table, row.name], pattern)}
        rows.update(matches or parser.error("no row is called %s; --list names them" % pattern))
    if options.list:
        print(*rows, sep="\n")
        return []
    return list(Run(options).failures(rows.values()))


if __name__ == "__main__":
    sys.exit(bool(main(sys.argv[1:])))
