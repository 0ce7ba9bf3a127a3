"""Lets a lab start only while the processors keep up.

One lab needs a fiftieth of a processor, and another a whole one, so no fixed number of them fits. On an overloaded
machine the daemons miss their timers, and each case that fails by that must be repeated alone. ctest's --test-load
follows the load average, which reacts a minute too late.
"""

import fcntl
import os
import re
import statistics
import time
from pathlib import Path

RUNNABLE_PER_PROCESSOR = 3
PROCESSORS = os.cpu_count() or 1
SAMPLE_S = 0.1
SAMPLES = max(5, 60 // max(2, PROCESSORS))  # on a small machine, until the last lab has started its daemons
LONGEST_WAIT_S = 60  # the load may be another program's


def runnable() -> int:
    """Without this process."""
    return int(re.findall(r"^procs_running (\d+)", Path("/proc/stat").read_text(), re.M)[0]) - 1


def has_room() -> bool:
    samples = []
    for _ in range(SAMPLES):
        time.sleep(SAMPLE_S)
        samples.append(runnable())
    return statistics.mean(samples) <= RUNNABLE_PER_PROCESSOR * PROCESSORS


def wait_for_room(lock: Path) -> None:
    """The callers pass one at a time."""
    with open(lock, "w") as turn:
        fcntl.flock(turn, fcntl.LOCK_EX)
        deadline = time.monotonic() + LONGEST_WAIT_S
        while not has_room() and time.monotonic() < deadline:
            pass
