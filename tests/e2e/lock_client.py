#!/usr/bin/env python3
"""lock_client.py NODE LOG SEED: counts in /etc/pve as Proxmox changes a file, until the file LOG.stop exists.

A step takes a lock, reads the counter, replaces it and releases the lock. Each call becomes a line of LOG, which
lock_history.py judges: KIND START END OUTCOME DETAIL ERROR. Two more files steer the client:

  LOG.hold   it stops between its next read and the write, creates LOG.held, and goes on when LOG.hold is gone
  LOG.stale  it plants one stale read, by reading the file that it had open in its last step, and removes LOG.stale
"""

import contextlib
import errno
import os
import random
import sys
import time
from collections.abc import Callable
from pathlib import Path

from proxmox_load import put
from write_history import ACKNOWLEDGED, REFUSED, UNCERTAIN

MOUNT, LOCK, COUNTER = "/etc/pve", "priv/lock/file-counter", "counter"
# The manual's one error that leaves the result open, and those of the kernel for a cfsd that has died.
UNCERTAIN_ERRORS = (errno.ETIMEDOUT, errno.ECONNABORTED, errno.ENOTCONN)


class Client:
    def __init__(self, node: int, log: str, seed: int) -> None:
        self.node, self.log, self.random = node, log, random.Random(seed * 1000 + node)
        self.steps = 0
        self.may_own_lock = False
        self.last_file: int | None = None

    def flag(self, name: str) -> Path:
        return Path("%s.%s" % (self.log, name))

    def pause(self, low: float, high: float) -> None:
        time.sleep(self.random.uniform(low, high))

    def note(self, kind: str, start: float, outcome: str, detail: str, error: str) -> None:
        line = "%s %.6f %.6f %s %s %s\n" % (kind, start, time.monotonic(), outcome, detail, error)
        with open(self.log, "a") as file:
            file.write(line)

    def change(self, kind: str, call: Callable[[], None], detail: str = "-") -> str:
        """Returns the outcome."""
        start, outcome, name = time.monotonic(), ACKNOWLEDGED, "-"
        try:
            call()
        except OSError as error:
            # Only the rename, which has two paths, can change the counter.
            decisive = kind != "write" or error.filename2 is not None
            outcome = UNCERTAIN if decisive and error.errno in UNCERTAIN_ERRORS else REFUSED
            name = errno.errorcode[error.errno or 0]
        self.note(kind, start, outcome, detail, name)
        return outcome

    def read(self) -> str | None:
        """None if cfsd has died. Any other error counts as the value, which no write explains."""
        start = time.monotonic()
        try:
            if self.last_file is not None and self.flag("stale").exists():
                self.flag("stale").unlink()
            else:
                self.close()
                self.last_file = os.open(COUNTER, os.O_RDONLY)
            value = "_".join(os.pread(self.last_file, 100, 0).decode().split()) or "empty"
        except OSError as error:
            value = errno.errorcode[error.errno or 0]
            if error.errno in (errno.ECONNABORTED, errno.ENOTCONN):
                self.note("read", start, REFUSED, "-", value)
                return None
        self.note("read", start, ACKNOWLEDGED, value, "-")
        return value

    def close(self) -> None:
        file, self.last_file = self.last_file, None
        if file is not None:
            with contextlib.suppress(OSError):  # of a mount that has died
                os.close(file)

    def count(self) -> None:
        value = self.read()
        if value is None or not value[0].isdigit():
            return
        self.pause(0, 0.1)
        if self.flag("hold").exists():
            self.flag("held").touch()
            while self.flag("hold").exists():
                time.sleep(0.02)
        self.steps += 1
        new = "%d/%d/%d" % (int(value.split("/")[0]) + 1, self.node, self.steps)
        self.change("write", lambda: put(COUNTER, new), new)

    def step(self) -> None:
        try:
            os.chdir(MOUNT)  # so that no call of this step reaches the bare directory after cfsd has died
        except OSError:
            return
        outcome = self.change("lock", lambda: os.mkdir(LOCK))
        self.may_own_lock |= outcome != REFUSED
        if outcome == ACKNOWLEDGED:
            self.count()
        else:
            with contextlib.suppress(OSError):  # the request to release an expired lock is always refused
                os.utime(LOCK, (0, 0))
        # Proxmox would leave a lock that it failed to remove to expire. That would stop most rounds for two minutes.
        if self.may_own_lock and self.change("unlock", lambda: os.rmdir(LOCK)) == ACKNOWLEDGED:
            self.may_own_lock = False

    def run(self) -> None:
        while not self.flag("stop").exists():
            self.step()
            self.pause(0.1, 0.5)


if __name__ == "__main__":
    Client(int(sys.argv[1]), sys.argv[2], int(sys.argv[3])).run()
