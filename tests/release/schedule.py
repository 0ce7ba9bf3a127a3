"""Lets ctest run units side by side, each after the preparations that it needs."""

import json
import os
import shutil
import subprocess
import sys
import zlib
from dataclasses import asdict
from pathlib import Path

from results import ROOT
from unit import ALL_PROCESSORS, ALONE, ENDS_WITH_PARENT, FOLDER, ONE_PROCESSOR, WAITS, Unit, file_of

PROCESSORS = len(os.sched_getaffinity(0))
# In ctest's jobs. Units that compute leave a quarter of them to labs, which also wait for admission.
JOBS = 8 * PROCESSORS
WEIGHT = {WAITS: 1, ONE_PROCESSOR: 6, ALL_PROCESSORS: 6 * PROCESSORS, ALONE: 1}
# ctest starts a heavy test only when enough jobs are free at once, which never happens among light ones.
ORDER = [ALL_PROCESSORS, ONE_PROCESSOR, WAITS, ALONE]


def entry(unit: Unit, command: list[str], **properties: object) -> str:
    properties |= {"PROCESSORS": WEIGHT[unit.load], "RUN_SERIAL": unit.load == ALONE, "WORKING_DIRECTORY": ROOT,
                   "FIXTURES_REQUIRED": ";".join(unit.needs), "TIMEOUT": 0}
    if unit.load == ALL_PROCESSORS:
        properties["RESOURCE_LOCK"] = "build-folders"
    return "add_test(%s)\nset_tests_properties([==[%s]==] PROPERTIES %s)\n" % (
        " ".join(f"[==[{word}]==]" for word in (unit.name, *ENDS_WITH_PARENT, *command)), unit.name,
        " ".join(f"{name} [==[{value}]==]" for name, value in properties.items()))


def rank(unit: Unit) -> tuple[int, int]:
    """Labs are shuffled, since the cases of one file would all load the machine in the same way."""
    return ORDER.index(unit.load), zlib.crc32(unit.name.encode()) if unit.load == WAITS else 0


def run(units: list[Unit], preparations: list[Unit], commit: str, alone: bool = False) -> None:
    """A unit whose preparation fails does not run. The others do."""
    needed = {name for unit in units for name in unit.needs}
    for each in reversed(preparations):
        needed.update(each.needs if each.name in needed else [])
    # timeout sets no limit here. It passes a signal on to the compilers.
    text = "".join(entry(each, ["timeout", "0", "nice", *each.command], FIXTURES_SETUP=each.name,
                         COST=len(units) + WEIGHT[each.load])
                   for each in preparations if each.name in needed)
    for place, unit in enumerate(sorted(units, key=rank)):
        described = file_of(unit.name, ".json")
        described.parent.mkdir(parents=True, exist_ok=True)
        described.write_text(json.dumps(asdict(unit)))
        text += entry(unit, [sys.executable, "-B", str(Path(__file__).with_name("unit.py")), str(described), commit],
                      SKIP_RETURN_CODE=77, COST=len(units) - place)
    shutil.rmtree(FOLDER / "Testing", ignore_errors=True)  # ctest would begin with the failures that it remembers
    (FOLDER / "CTestTestfile.cmake").write_text(text)
    jobs = "1" if alone else os.environ.get("CTEST_PARALLEL_LEVEL") or str(JOBS)
    subprocess.run([*ENDS_WITH_PARENT, "ctest", "--test-dir", str(FOLDER), "--output-on-failure", "-j", jobs])
