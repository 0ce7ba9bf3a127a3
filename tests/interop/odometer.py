#!/usr/bin/env python3
"""Turns forward sequence numbers in the memory of a stopped daemon.

    odometer.py PID LOW HIGH STEP     adds STEP to every 32 bits that are LOW, HIGH or between them

On a ring that has been quiet, whatever a member knows of such numbers is the last one or
near it, in counters and in copies of the token alike. So no layout has to be known, and the daemon
is the packaged one. The numbers must be large enough to be nothing else.
"""

import re
import struct
import sys


def own_memory(pid):
    """(start, end) of what the process can write and shares with nobody."""
    with open("/proc/%d/maps" % pid) as maps:
        return [[int(address, 16) for address in line.split()[0].split("-")]
                for line in maps if line.split()[1] == "rw-p"]


def turn(pid, low, high, step):
    with open("/proc/%d/mem" % pid, "r+b", buffering=0) as memory:
        for start, end in own_memory(pid):
            memory.seek(start)
            content = memory.read(end - start)
            for value in range(low, high + 1):
                for found in re.finditer(re.escape(struct.pack("=I", value)), content):
                    memory.seek(start + found.start())
                    memory.write(struct.pack("=I", value + step))


if __name__ == "__main__":
    turn(*map(int, sys.argv[1:]))
