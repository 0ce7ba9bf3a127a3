"""Counts the cases in what a unit has printed: through unittest, GoogleTest, ctest -V or tests/mutants/run."""

import re
from dataclasses import dataclass, field

LONG_ONLY = "only in ./check --long"  # such a case is a unit of its own
NEEDS_PMXCFS = "needs PMXCFS="
CASE = r"\(__main__\.([\w.]+)\)"


@dataclass
class Tally:
    total: int = 0
    failed: set[str] = field(default_factory=set)
    skipped: dict[str, str] = field(default_factory=dict)  # the reason of each case
    reached_end: bool = False  # only then has each case run that is not named here

    def skipped_for(self, reason: str) -> set[str]:
        return {case for case, said in self.skipped.items() if reason in said}


def count(output: str, through_ctest: bool = False) -> Tally:
    tally, running = Tally(), ""
    for line in output.split("\n"):
        if through_ctest:
            line = re.sub(r"^\d+: ", "", line)
        if found := re.match(r"\w+ " + CASE, line):
            running = found[1]
        if found := re.search(r"(?:^|(\S*) \.\.\. )skipped ['\"](.*)['\"]$", line):
            tally.skipped[running or found[1]] = found[2]
        elif found := re.match(r"(?:FAIL|ERROR): \w+ " + CASE, line):
            tally.failed.add(found[1])
        elif found := re.match(r"Ran (\d+) tests? in |\[=+\] (\d+) tests? from .* ran\.|(\d+) planted bugs, ", line):
            tally.total, tally.reached_end = int(found[1] or found[2] or found[3]), True
        elif found := re.match(r"\[  FAILED  \] ([^ ,]+).* ms\)$|(\w+) +(?:SURVIVED|REAL VIOLATION)", line):
            tally.failed.add(found[1] or found[2])
        elif found := re.match(r"\[  SKIPPED \] (\S+) \(\d+ ms\)$", line):
            tally.skipped[found[1]] = ""
        elif (found := re.search(r"Test +#\d+: (\S+) .*\*\*\*Skipped", line)) and not tally.skipped:
            tally.skipped[found[1]] = ""
    return tally
